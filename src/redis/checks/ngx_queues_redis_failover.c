
/* The checks of what fencing knows about replicas and sentinels. */

#include "ngx_queues_redis_inspect.h"
#include "../durability/ngx_queues_redis_fence.h"


void
ngx_queues_redis_risks_failover(ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t   listed, unlisted;
    const char  *off;

    off = ngx_queues_redis_mode_is(STANDALONE) ? NULL : shard->fence->off;
    listed = ngx_queues_redis_map.conf->nseeds;
    unlisted = ngx_queues_redis_witness_unlisted();

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_FENCING_OFF,
                                 off != NULL, "%s", off ? off : "");

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_UNLISTED_SENTINELS,
                                 unlisted && !off,
                                 "queues_redis lists %ui of %ui sentinels",
                                 listed, listed + unlisted);
}
