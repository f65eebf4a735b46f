
/*
 * Finds the replicas of a cluster that are retired, which means that they
 * cannot be elected.  Under Redis's default cluster-replica-validity-factor,
 * that includes one that has restarted, until it has synced.
 *
 * The worker keeps an idle connection to each replica.  A replica is retired
 * once one of these has held for 1 s:
 *
 * - It has closed that connection with an end of file.
 * - It has not synced since its start.
 * - It has moved to another shard.
 *
 * With a factor of 0, only the last applies.  The worker reads the factor once
 * per connection, and assumes the default if CONFIG is denied.
 *
 * Any other reply ends that state.  So does staying in service, because CLIENT
 * KILL and Redis's timeout also close connections.  A refusal, a reset or a
 * timeout proves nothing: a firewall causes those while the replica lives.
 */

#ifndef _NGX_QUEUES_REDIS_MONITOR_H_INCLUDED_
#define _NGX_QUEUES_REDIS_MONITOR_H_INCLUDED_


#include "../ngx_queues_redis_shard.h"


typedef struct {
    ngx_queue_t  queue;
    uint32_t     history;       /* a hash of the primary's replication id */
    ngx_uint_t   may_config;    /* the inspection sets it, from the ACL */
} ngx_queues_redis_monitors_t;


#pragma GCC visibility push(hidden)

/* The primary has replied to INFO. */
void ngx_queues_redis_monitor_primary(ngx_queues_redis_shard_t *shard,
    ngx_str_t *info);

/* Opens and closes connections, and queries the replicas that are missing. */
void ngx_queues_redis_monitor_poll(ngx_queues_redis_shard_t *shard);

/* Sets "retired" in the verdict's replicas. */
void ngx_queues_redis_monitor_mark(ngx_queues_redis_shard_t *shard);

void ngx_queues_redis_monitor_close(ngx_queues_redis_shard_t *shard);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_MONITOR_H_INCLUDED_ */
