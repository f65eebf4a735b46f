
/*
 * Which subscriptions this node can deliver.
 */

#ifndef _NGX_QUEUES_PUSH_ABILITY_H_INCLUDED_
#define _NGX_QUEUES_PUSH_ABILITY_H_INCLUDED_


#include "ngx_queues_push_engine.h"
#include "../../store/backlog/ngx_queues_store_faults.h"


/* declined for no obstacle in its settings */
#define ngx_queues_push_job_is_unreadable(job)                                \
    ((job)->broken && (job)->config->ready && (job)->config->obstacle == NULL)


#pragma GCC visibility push(hidden)


/* Writes the marks of this worker's signatures and keys, for its name. */
u_char *ngx_queues_push_signing_print(u_char *p);

/* 1 if any of these workers may have a signature or key that this one lacks. */
ngx_uint_t ngx_queues_push_others_may_sign(ngx_str_t *workers, ngx_uint_t n);

/*
 * Leaves a delivery's first message to other nodes, without using a receive,
 * and sets d->postponed.  lack is a signature's name or a key's id.
 */
ngx_int_t ngx_queues_push_postpone(ngx_queues_push_delivery_t *d,
    ngx_str_t *lack, ngx_str_t *reason);

/* Writes the end of this worker's name. */
u_char *ngx_queues_push_ability_print(u_char *p);

/* 1 if any of these workers has other abilities than this one. */
ngx_uint_t ngx_queues_push_abilities_differ(ngx_str_t *workers, ngx_uint_t n);

/* Why this node cannot deliver a subscription, or NULL. */
const char *ngx_queues_push_obstacle(ngx_str_t *root,
    ngx_queues_store_job_t *owned);

/* Logs a job's new obstacle, ends its claims and declines it. */
void ngx_queues_push_job_stall(ngx_queues_push_job_t *job);

/* Reports a job's obstacle, and sets its timer to repeat that. */
void ngx_queues_push_decline(ngx_queues_push_job_t *job);

/*
 * This node could not read a claim's messages.  Backs off, and declines the
 * subscription if that keeps happening.
 */
void ngx_queues_push_job_unreadable(ngx_queues_push_job_t *job);

/* Adopts that subscription again, unless another node has done so. */
void ngx_queues_push_job_readopt(ngx_queues_push_job_t *job);

/* Adopts a stalled subscription in the next sync, if it has no obstacle. */
void ngx_queues_push_offered(ngx_queues_push_project_t *p,
    ngx_queues_store_job_t *offer);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_ABILITY_H_INCLUDED_ */
