
/* What the health check and the metrics report of the verdicts in _safety.c. */

#include "ngx_queues_redis_inspect.h"
#include "../durability/ngx_queues_redis_fence.h"


/* A new node's sends also wait until the sentinels confirm the primary. */

static ngx_queues_redis_gate_e
ngx_queues_redis_readiness_gate(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_verdict_t *verdict = &shard->fence->verdict;

    return ngx_queues_redis_mode_is(SENTINEL) && !verdict->started
           ? verdict->sends : NGX_QUEUES_REDIS_GATE_OPEN;
}


/*
 * Every shard that responds must pass once.  queues_zone remembers that, so a
 * later failure does not affect the health check, even after a reload.
 */

ngx_int_t
ngx_queues_redis_passed(void)
{
    ngx_uint_t                  passed, awaited;
    ngx_queues_redis_gate_e     gate;
    ngx_queues_redis_shard_t   *shard;
    ngx_queues_redis_safety_t  *safety;

    if (ngx_queues_stat_node->has_passed) {
        return NGX_OK;
    }

    passed = 0;
    awaited = 0;

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        safety = &shard->inspect->safety;
        gate = ngx_queues_redis_readiness_gate(shard);

        if (safety->stopping || gate == NGX_QUEUES_REDIS_GATE_CLOSED) {
            return NGX_DECLINED;
        }

        passed += safety->passed;
        awaited += (!safety->decided || gate == NGX_QUEUES_REDIS_GATE_PENDING)
                   && !shard->commands.link->failed;
    }

    if (awaited) {
        return NGX_AGAIN;
    }

    if (passed == 0) {
        return NGX_DECLINED;
    }

    ngx_queues_stat_node->has_passed = 1;

    return NGX_OK;
}


ngx_uint_t
ngx_queues_redis_stops_sends(ngx_queues_check_e check)
{
    ngx_queues_redis_shard_t  *shard;

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        if (shard->inspect->safety.stopping & ngx_queues_check_bit(check)) {
            return 1;
        }
    }

    return 0;
}
