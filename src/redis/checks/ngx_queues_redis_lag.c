
/* The check replica_lag, from INFO and from the waits of sends. */

#include "ngx_queues_redis_inspect.h"
#include "../durability/ngx_queues_redis_listing.h"


#define NGX_QUEUES_REDIS_MAX_LAG   5        /* seconds */
#define NGX_QUEUES_REDIS_LAG_HOLD  60       /* seconds after a failed wait */


/* Returns the offset that a replica without lag has reached by now. */

static off_t
ngx_queues_redis_risks_due_offset(ngx_queues_redis_inspect_t *inspect,
    off_t offset)
{
    if (ngx_current_msec - inspect->offset_at
        >= NGX_QUEUES_REDIS_MAX_LAG * 1000)
    {
        inspect->due_offset = inspect->offset;
        inspect->offset_at = ngx_current_msec;
        inspect->offset = offset;
    }

    return inspect->due_offset;
}


/* Returns whether a wait for the shard's replicas has timed out recently. */

static ngx_uint_t
ngx_queues_redis_risks_recent_wait(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_stat_wait_t *wait = &ngx_queues_stat_node->failed_wait;

    if (ngx_abs(ngx_time() - wait->at) >= NGX_QUEUES_REDIS_LAG_HOLD
        || wait->shard != ngx_queues_redis_shard_hash(shard))
    {
        return 0;
    }

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_REPLICA_LAG, 1,
                                 "in the last minute, %s%s did not confirm a "
                                 "send in time",
                                 *wait->replica ? "replica " : "a replica",
                                 wait->replica);
    return 1;
}


void
ngx_queues_redis_risks_wait_failed(ngx_queues_redis_shard_t *shard,
    const ngx_str_t *replica)
{
    ngx_queues_stat_wait_t *wait = &ngx_queues_stat_node->failed_wait;

    *ngx_snprintf(wait->replica, sizeof(wait->replica) - 1, "%V", replica)
        = '\0';

    wait->shard = ngx_queues_redis_shard_hash(shard);
    wait->at = ngx_time();

    (void) ngx_queues_redis_risks_recent_wait(shard);
}


ngx_uint_t
ngx_queues_redis_risks_lag(ngx_queues_redis_shard_t *shard, ngx_str_t *info)
{
    off_t                        due;
    ngx_uint_t                   i;
    ngx_queues_redis_listed_t   *lagging;
    ngx_queues_redis_listing_t   listing;

    if (ngx_queues_redis_listing_from_info(info, &listing) != NGX_OK) {
        return 0;
    }

    shard->inspect->has_placeholder = listing.has_placeholder;

    due = ngx_queues_redis_risks_due_offset(shard->inspect, listing.offset);
    lagging = listing.syncing ? &listing.last_syncing : NULL;

    for (i = 0; i < listing.nelts; i++) {
        if (listing.elts[i].offset < due
            || listing.elts[i].lag > NGX_QUEUES_REDIS_MAX_LAG)
        {
            lagging = &listing.elts[i];
        }
    }

    if (lagging) {
        ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_REPLICA_LAG, 1,
                                     "replica %V:%ui is behind",
                                     &lagging->host, lagging->port);

    } else if (!ngx_queues_redis_risks_recent_wait(shard)) {
        ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_REPLICA_LAG, 0,
                                     "");
    }

    /* a proxy's placeholder stands for one replica */

    return listing.nelts + listing.has_placeholder;
}
