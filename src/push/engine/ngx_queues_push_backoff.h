
/* A subscription's backoff and circuit breaker: ngx_queues_push_rest.c. */

#ifndef _NGX_QUEUES_PUSH_BACKOFF_H_INCLUDED_
#define _NGX_QUEUES_PUSH_BACKOFF_H_INCLUDED_


#include "../../store/push/ngx_queues_store_push.h"


typedef struct ngx_queues_push_job_s       ngx_queues_push_job_t;
typedef struct ngx_queues_push_delivery_s  ngx_queues_push_delivery_t;


typedef struct {
    ngx_uint_t  failures;        /* consecutive */
    ngx_uint_t  allowance;       /* failures tolerated beyond the threshold */
    uint64_t    succeeded_at;    /* ms, by Redis's clock */
    ngx_msec_t  probe_at;        /* only sweeps run before this */

    unsigned    open:1;
    unsigned    requested:1;     /* the pause is that of a Retry-After */
} ngx_queues_push_breaker_t;


#define ngx_queues_push_has_breaker(config)                                   \
    ((config)->retry.ndelays                                                  \
     || (config)->format == &ngx_queues_push_format_unwrap)


#pragma GCC visibility push(hidden)


/* Starts, extends or ends the backoff after a response.  Sets d->backoff. */
void ngx_queues_push_job_rest(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d);

/* The handler of job->rest. */
void ngx_queues_push_rest_end(ngx_event_t *ev);

/* Ends the backoff. */
void ngx_queues_push_job_rested(ngx_queues_push_job_t *job);

/* Which messages the next claim may take. */
ngx_queues_store_selection_e ngx_queues_push_job_selection(
    ngx_queues_push_job_t *job);

ngx_uint_t ngx_queues_push_unavailable(ngx_queues_push_delivery_t *d);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_BACKOFF_H_INCLUDED_ */
