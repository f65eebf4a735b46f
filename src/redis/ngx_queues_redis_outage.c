
/*
 * When a shard's latest outage began: the time at which a working connection
 * broke.  Every worker of every node sees that at the same time.  Failed
 * attempts to connect do not count, and a new primary inherits the time.
 */

#include "ngx_queues_redis_shard.h"
#include "ngx_queues_redis_status.h"


/* ms; the connections of a shard break one after the other */
#define NGX_QUEUES_REDIS_SAME_OUTAGE  1000


void
ngx_queues_redis_outage_begin(ngx_queues_redis_shard_t *shard)
{
    if (shard->outage.began
        && ngx_current_msec - shard->outage.began
           < NGX_QUEUES_REDIS_SAME_OUTAGE)
    {
        return;
    }

    shard->outage.began = ngx_current_msec;
    shard->outage.calm = shard->failed ? ngx_current_msec - shard->failed
                                       : NGX_TIMER_INFINITE;
    shard->failed = ngx_current_msec;

    ngx_queues_stat_node->outage = shard->outage;
}


ngx_queues_stat_outage_t
ngx_queues_redis_outage(ngx_str_t *key)
{
    ngx_queues_redis_shard_t  *shard;

    shard = ngx_queues_redis_owner(ngx_queues_redis_map_slot(key));

    if (shard && (shard->outage.began || shard->commands.link->made)) {
        return shard->outage;
    }

    /* the worker has started during the outage, as after a reload */

    return ngx_queues_stat_node->outage;
}
