
/* This worker's findings about Redis, for diagnostics and metrics. */

#ifndef _NGX_QUEUES_REDIS_FINDINGS_H_INCLUDED_
#define _NGX_QUEUES_REDIS_FINDINGS_H_INCLUDED_


#include "../ngx_queues_redis.h"
#include "../../conf/ngx_queues_conf.h"
#include "../../conf/ngx_queues_conf_findings.h"


typedef enum {
    NGX_QUEUES_REDIS_SENDS_WORK = 0,
    NGX_QUEUES_REDIS_SENDS_UNCONFIRMED,     /* they wait, and can fail */
    NGX_QUEUES_REDIS_SENDS_REJECTED
} ngx_queues_redis_sends_e;


/* The shard is NULL for a finding about the whole setup. */
typedef void (*ngx_queues_redis_finding_pt)(void *data,
    const ngx_queues_check_t *check, ngx_str_t *shard, ngx_str_t *message);

typedef void (*ngx_queues_redis_memory_pt)(void *data, ngx_str_t *shard,
    off_t used, off_t max);


#pragma GCC visibility push(hidden)

extern const ngx_queues_redis_checks_t  ngx_queues_redis_checks;

/*
 * To get current findings, take a ticket and poll with it.  Polling inspects
 * the shards, and returns NGX_OK once all have responded since the ticket was
 * taken, NGX_DECLINED if the rest are known to be down, or else NGX_AGAIN.
 */
ngx_uint_t ngx_queues_redis_inspect_ticket(void);
ngx_int_t ngx_queues_redis_inspect_poll(ngx_uint_t ticket);

/*
 * Visits the findings that are not accepted, the most serious first.  A shard
 * that has not responded since the ticket was taken counts as unavailable.
 */
void ngx_queues_redis_visit_findings(ngx_queues_conf_main_t *qmcf,
    ngx_uint_t ticket, ngx_queues_redis_finding_pt visit, void *data);

/*
 * 1 if the check has failed for any shard, 0 if it has passed for all, and
 * otherwise NGX_DECLINED.  Ignores queues_redis_accept.
 */
ngx_int_t ngx_queues_redis_risk(ngx_queues_conf_main_t *qmcf,
    ngx_queues_check_e check);

/* Whether the check stops the sends to any shard. */
ngx_uint_t ngx_queues_redis_stops_sends(ngx_queues_check_e check);

/* What happens to all sends to the key's shard, as of the last inspection. */
ngx_queues_redis_sends_e ngx_queues_redis_sends_state(ngx_str_t *key);

/*
 * NGX_OK if all shards that respond have been able to keep sends at one time
 * since nginx started.  NGX_AGAIN until a shard's first verdict.
 */
ngx_int_t ngx_queues_redis_passed(void);

/* Whether any shard has another policy than noeviction. */
ngx_uint_t ngx_queues_redis_may_evict(void);

/* Visits the shards whose memory use is known. */
void ngx_queues_redis_visit_memory(ngx_queues_redis_memory_pt visit,
    void *data);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_FINDINGS_H_INCLUDED_ */
