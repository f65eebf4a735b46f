
/* How a new replica affects sends. */

#include "unit.h"

/* NOLINTBEGIN(bugprone-suspicious-include): only src/base is linked */
#include "../../src/redis/durability/ngx_queues_redis_confirm.c"
#include "../../src/redis/durability/ngx_queues_redis_replicas.c"
#include "../../src/redis/durability/ngx_queues_redis_verdict.c"
/* NOLINTEND(bugprone-suspicious-include) */


#define POLL           200
#define SILENCE_SHOWS  3000
#define NODE_TIMEOUT   15000
#define WITNESSES      3


static ngx_queues_conf_redis_t     conf;
static ngx_queues_redis_verdict_t  verdict;
static ngx_queues_redis_listing_t  listing;
static ngx_msec_t                  now;
static ngx_uint_t                  leader_elected;

/* what each sentinel, or each primary of a cluster, says */
static ngx_queues_redis_testimony_t  said = {
    .witnesses = 1, .supports = 1, .announces = 1
};


static void
start_worker(ngx_uint_t mode, ngx_uint_t is_default, off_t offset)
{
    conf.mode = mode;
    conf.replicas = 1;
    conf.replicas_all = 1;
    conf.replicas_default = is_default;
    conf.node_timeout = NODE_TIMEOUT;

    ngx_memzero(&listing, sizeof(listing));
    listing.offset = offset;

    ngx_queues_redis_verdict_init(&verdict, &conf, now);
}


static void
attach_replica(void)
{
    listing.elts[listing.nelts].address = listing.nelts + 1;
    listing.nelts++;
}


static void
poll_for(ngx_msec_t duration)
{
    ngx_uint_t                    i, count;
    ngx_msec_t                    end;
    ngx_queues_redis_testimony_t  testimonies[WITNESSES];

    count = (conf.mode == NGX_QUEUES_CONF_STANDALONE) ? 0 : WITNESSES;

    for (end = now + duration; now < end; now += POLL) {

        for (i = 0; i < count; i++) {
            testimonies[i] = said;
            testimonies[i].seen = now;
        }

        if (leader_elected) {
            testimonies[0].supports = 0;
            testimonies[0].failing_over = 1;
        }

        ngx_queues_redis_replicas_observe(&verdict.replicas, &listing, now,
                                          now);
        ngx_queues_redis_verdict_update(&verdict, testimonies, count, now);
    }
}


static void
sends_wait_for(ngx_uint_t replicas, const char *name)
{
    unit_ok(verdict.sends == NGX_QUEUES_REDIS_GATE_OPEN
            && ngx_queues_redis_verdict_wanted(&verdict) == replicas,
            name, NULL);
}


static ngx_uint_t
is_confirmed(off_t offset)
{
    return ngx_queues_redis_verdict_reached(&verdict, offset, 0, &listing, now);
}


/* A replica that is in sync can take two seconds to report its offset. */

static void
test_new_cluster(ngx_uint_t is_default)
{
    start_worker(NGX_QUEUES_CONF_CLUSTER, is_default, 100);
    attach_replica();
    attach_replica();
    poll_for(2000 + POLL);

    unit_ok(verdict.sends == NGX_QUEUES_REDIS_GATE_PENDING,
            is_default ? "the default holds a new cluster's sends"
                       : "so does \"all\"",
            NULL);

    listing.elts[0].offset = listing.elts[1].offset = 100;
    poll_for(POLL);
    sends_wait_for(2, "... until both replicas have reported");
}


static void
test_new_sentinels(void)
{
    start_worker(NGX_QUEUES_CONF_SENTINEL, 1, 100);
    ngx_queues_redis_replicas_observe(&verdict.replicas, &listing, now, now);
    attach_replica();
    poll_for(2000 + POLL);

    unit_ok(verdict.sends == NGX_QUEUES_REDIS_GATE_PENDING,
            "with Sentinel, a new worker holds sends too", NULL);

    listing.elts[0].offset = 100;
    poll_for(POLL);
    sends_wait_for(1, "... until the replica has reported");
}


static void
test_loading_replica(void)
{
    start_worker(NGX_QUEUES_CONF_CLUSTER, 1, 100);
    attach_replica();
    poll_for(3000);
    sends_wait_for(0, "the hold ends although a replica is still loading");

    start_worker(NGX_QUEUES_CONF_STANDALONE, 1, 100);
    poll_for(POLL);
    attach_replica();

    /* as _fence.c does when an inspection finds the first replica */

    verdict.sends = NGX_QUEUES_REDIS_GATE_PENDING;
    verdict.informed = now;

    poll_for(POLL);
    sends_wait_for(0, "a standalone server's loading replica holds nothing");
}


/* A primary's offset stays 0 until it writes after its first replica came. */

static void
attach_to_idle_primary(void)
{
    start_worker(NGX_QUEUES_CONF_CLUSTER, 1, 0);
    poll_for(5000);
    attach_replica();
    poll_for(5000);
}


static void
test_idle_primary(void)
{
    attach_to_idle_primary();
    listing.offset = 100;
    poll_for(2000 + POLL);
    sends_wait_for(1, "an idle primary's first replica may be in sync");
    poll_for(1800);
    sends_wait_for(0, "... but is loading if it reports no offset");

    attach_to_idle_primary();
    listing.offset = 100;
    poll_for(SILENCE_SHOWS);
    listing.elts[0].silent = 1;
    poll_for(NODE_TIMEOUT);
    sends_wait_for(1, "if it is silent, it may have been promoted");

    attach_to_idle_primary();
    listing.offset = 100;
    listing.nelts = 0;
    poll_for(POLL);
    attach_replica();
    poll_for(NODE_TIMEOUT);
    sends_wait_for(1, "... also if its address has reconnected");

    attach_to_idle_primary();
    listing.offset = listing.elts[0].offset = 100;
    poll_for(POLL);
    listing.elts[0].offset = 0;
    poll_for(NODE_TIMEOUT);
    sends_wait_for(1, "... or is back at offset 0 after a report");
}


/* ROLE, which stands in for INFO, lists a silent replica like any other. */

static void
test_without_info(void)
{
    attach_to_idle_primary();
    verdict.no_info = 1;
    listing.offset = 100;
    poll_for(NODE_TIMEOUT * 3 / 2);
    sends_wait_for(1, "without INFO, one at offset 0 may have been promoted");
    poll_for(2000);
    sends_wait_for(0, "... until an isolated primary would have stopped");
}


static void
test_reused_address(void)
{
    start_worker(NGX_QUEUES_CONF_SENTINEL, 1, 100);
    attach_replica();
    listing.elts[0].offset = 100;
    poll_for(1000);

    listing.nelts = 0;
    said.supports = 0;
    poll_for(10000);

    attach_replica();
    said.supports = 1;
    leader_elected = 1;
    poll_for(1000);

    unit_ok(verdict.sends == NGX_QUEUES_REDIS_GATE_CLOSED,
            "a partition that heals during a failover resumes no send", NULL);
    unit_ok(!is_confirmed(100), "... and confirms none that was held", NULL);

    leader_elected = 0;
    poll_for(POLL);
    sends_wait_for(1, "... until the sentinel has given up");
    unit_ok(is_confirmed(100), "... which confirms the held one", NULL);
}


/* A primary that may have been replaced rejects new sends, but not old ones. */

static void
test_held_through_pause(void)
{
    start_worker(NGX_QUEUES_CONF_CLUSTER, 1, 100);
    attach_replica();
    listing.elts[0].offset = 100;
    poll_for(1000);

    listing.nelts = 0;
    verdict.served = now;
    poll_for(2 * NODE_TIMEOUT);

    sends_wait_for(0, "a cluster releases a replica after its pause");
    unit_ok(!is_confirmed(101), "... which confirms no earlier send", NULL);

    verdict.served = now;
    unit_ok(is_confirmed(101), "... until the primary stores another", NULL);
}


static void
test_offset_zero(void)
{
    start_worker(NGX_QUEUES_CONF_STANDALONE, 0, 0);
    attach_replica();
    poll_for(POLL);

    sends_wait_for(1, "an idle primary's first replica counts");
    unit_ok(!is_confirmed(0), "... but offset 0 confirms nothing", NULL);
}


int
main(void)
{
    test_new_cluster(1);
    test_new_cluster(0);
    test_new_sentinels();
    test_loading_replica();
    test_idle_primary();
    test_without_info();
    test_reused_address();
    test_held_through_pause();
    test_offset_zero();

    return unit_done();
}
