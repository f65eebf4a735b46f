
/* The checks of what fencing knows about replicas and sentinels. */

#include "ngx_queues_redis_inspect.h"
#include "../durability/ngx_queues_redis_fence.h"


static void
ngx_queues_redis_risks_paused(ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t                   wanted, confirming;
    ngx_queues_redis_verdict_t  *verdict;

    verdict = &shard->fence->verdict;

    if (verdict->sends == NGX_QUEUES_REDIS_GATE_CLOSED) {
        ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_SENDS_PAUSED, 1,
                                     "the %s have yet to confirm the primary",
                                     ngx_queues_redis_mode_is(SENTINEL)
                                     ? "sentinels" : "other primaries");
        return;
    }

    wanted = ngx_queues_redis_verdict_wanted(verdict);
    confirming = ngx_queues_redis_replicas_census(&verdict->replicas)
                     .confirming;

    /* replicas behind a proxy's placeholder confirm without being listed */

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_SENDS_PAUSED,
                                 verdict->conf->replicas_all
                                 && !shard->inspect->has_placeholder
                                 && verdict->sends == NGX_QUEUES_REDIS_GATE_OPEN
                                 && verdict->replicas.observed
                                 && confirming < wanted,
                                 "%ui of the %ui replicas that sends wait for "
                                 "are in sync", confirming, wanted);
}


static void
ngx_queues_redis_risks_sentinels(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_verdict_t  *verdict;

    verdict = &shard->fence->verdict;

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_FEW_SENTINELS,
                                 verdict->understaffed,
                                 "%ui of %ui listed sentinels respond and see "
                                 "the primary, which %ui must confirm",
                                 verdict->present, verdict->listed,
                                 verdict->needed);

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_LOW_QUORUM,
                                 verdict->quorum
                                 && verdict->quorum <= verdict->total / 2,
                                 "the quorum is %ui of %ui sentinels",
                                 verdict->quorum, verdict->total);

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_UNLISTED_SENTINELS,
                                 verdict->total > verdict->listed
                                 && !verdict->off,
                                 "queues_redis lists %ui of %ui sentinels",
                                 verdict->listed, verdict->total);
}


ngx_uint_t
ngx_queues_redis_risks_knows_quorum(void)
{
    ngx_queues_redis_shard_t *shard = ngx_queues_redis_next_owner(NULL);

    return shard && shard->fence->verdict.quorum
           && shard->fence->verdict.total == shard->fence->verdict.listed;
}


void
ngx_queues_redis_risks_failover(ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t                   following, known;
    ngx_queues_redis_verdict_t  *verdict;

    static const char  *reasons[] = {
        [NGX_QUEUES_REDIS_FENCING_ON] = "",
        [NGX_QUEUES_REDIS_FENCING_NO_INFO] = "Redis denies INFO (+info)",
        [NGX_QUEUES_REDIS_FENCING_DENIED] =
            "a sentinel denies SENTINEL MASTER (+sentinel|master)",
        [NGX_QUEUES_REDIS_FENCING_UNLISTED] =
            "queues_redis lists fewer than half of the sentinels"
    };

    ngx_queues_redis_risks_paused(shard);

    if (ngx_queues_redis_mode_is(STANDALONE)) {
        return;
    }

    if (ngx_queues_redis_mode_is(SENTINEL)) {
        ngx_queues_redis_risks_sentinels(shard);
    }

    verdict = &shard->fence->verdict;

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_FENCING_OFF,
                                 verdict->off, "%s", reasons[verdict->off]);

    following = ngx_queues_redis_replicas_census(&verdict->replicas).following;
    known = ngx_queues_redis_known_replicas(verdict);

    /* without INFO, the replicas are listed only for "all" */

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_MISSING_REPLICA,
                                 verdict->replicas.observed
                                 && following < known,
                                 "%ui of %ui known replicas follow the primary",
                                 following, known);
}
