
/* What a worker knows about its shards without asking Redis. */

#ifndef _NGX_QUEUES_REDIS_STATUS_H_INCLUDED_
#define _NGX_QUEUES_REDIS_STATUS_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include "../stat/ngx_queues_stat_metrics.h"


typedef void (*ngx_queues_redis_visit_pt)(void *data, ngx_str_t *shard,
    const ngx_str_t *kind, ngx_uint_t ready);


#pragma GCC visibility push(hidden)

/* Whether projects can be on different servers. */
ngx_uint_t ngx_queues_redis_sharded(void);

/* Whether another primary is expected to take over if the current one fails. */
ngx_uint_t ngx_queues_redis_fails_over(void);

/* The latest outage of the key's shard, which may be over. */
ngx_queues_stat_outage_t ngx_queues_redis_outage(ngx_str_t *key);

/* In a cluster, whether a call with the key is known to fail or to be held. */
ngx_uint_t ngx_queues_redis_blocked(ngx_str_t *key);

/*
 * Sets key to one that does not exist and, if possible, is not blocked.  It is
 * valid until the next call of this function.
 */
void ngx_queues_redis_any_key(ngx_str_t *key);

/* Visits each connection of each shard that has slots. */
void ngx_queues_redis_visit_links(ngx_queues_redis_visit_pt visit, void *data);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_STATUS_H_INCLUDED_ */
