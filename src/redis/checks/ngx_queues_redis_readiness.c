
/* Whether sends work, for the health check, the metrics and the problems. */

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


/* A Redis that evicts stays at maxmemory, and can be slightly above it. */

static ngx_uint_t
ngx_queues_redis_readiness_is_full(ngx_queues_redis_inspect_t *inspect)
{
    return ngx_queues_redis_memory_known(inspect)
           && inspect->max_memory && inspect->used_memory > inspect->max_memory
           && !inspect->can_make_room;
}


ngx_queues_redis_sends_e
ngx_queues_redis_sends_state(ngx_str_t *key)
{
    ngx_queues_redis_shard_t    *shard;
    ngx_queues_redis_inspect_t  *inspect;

    shard = ngx_queues_redis_owner(ngx_queues_redis_map_slot(key));

    if (shard == NULL) {
        return NGX_QUEUES_REDIS_SENDS_WORK;
    }

    inspect = shard->inspect;

    if (inspect->safety.stopping
        || ngx_queues_redis_readiness_is_full(inspect))
    {
        return NGX_QUEUES_REDIS_SENDS_REJECTED;
    }

    if ((inspect->failed & ngx_queues_check_bit(NGX_QUEUES_CHECK_SENDS_PAUSED))
        || inspect->safety.lacks_replicas
        || (ngx_queues_redis_sends_failed(shard)
            && ngx_queues_redis_await_needed(shard)))
    {
        return NGX_QUEUES_REDIS_SENDS_UNCONFIRMED;
    }

    return NGX_QUEUES_REDIS_SENDS_WORK;
}
