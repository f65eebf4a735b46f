
/*
 * Failure detection and election, as in Redis's sentinel.c.  Where the real
 * sentinels could fail to promote a replica, or demote the old primary, these
 * do the worse.
 */

#include "model.h"


#define PING_PERIOD      1000
#define HELLO_PERIOD     2000
#define INFO_PERIOD      10000
#define REPORT_VALIDITY  5000

#define REPLICA_SET      (((1U << MAX_REPLICAS) - 1) << FIRST_REPLICA)


static ngx_uint_t
sentinel_knows(model_t *m, ngx_uint_t host, ngx_uint_t other)
{
    return m->witnesses[host].known >> other & 1;
}


static ngx_uint_t
sentinel_sees_down(model_t *m, ngx_uint_t host)
{
    witness_t  *sentinel;

    sentinel = &m->witnesses[host];

    return sentinel->primary == PRIMARY && sentinel->pinged_at
           && m->now - sentinel->pinged_at > m->timeout;
}


void
sentinel_start(model_t *m, ngx_uint_t host)
{
    ngx_uint_t  other;

    m->witnesses[host].primary = PRIMARY;

    for (other = FIRST_REPLICA; other < HOSTS; other++) {
        m->witnesses[host].known |= (uint32_t) m->alive[other] << other;
    }
}


/* It keeps its configuration file. */

void
sentinel_restart(model_t *m, ngx_uint_t host)
{
    witness_t  *sentinel;

    sentinel = &m->witnesses[host];

    /* some time passes before it responds */

    sentinel->replied_at = m->now - 1;
    sentinel->pinged_at = m->now - 1;
    sentinel->promotes_at = 0;
    sentinel->names_at = 0;

    ngx_memzero(sentinel->reported_at, sizeof(sentinel->reported_at));

    m->alive[host] = 1;
}


void
sentinel_reset(model_t *m, ngx_uint_t host)
{
    if (m->alive[host]) {
        sentinel_restart(m, host);
        m->witnesses[host].known = 1U << host;
    }
}


/* SENTINEL FAILOVER, or the end of an election */

void
sentinel_fail_over(model_t *m, ngx_uint_t host)
{
    m->witnesses[host].promotes_at = m->now + TICK * (1 + draw(3));
}


/* A hello goes to known sentinels, and through the servers that both use. */

static ngx_uint_t
sentinel_hears(model_t *m, ngx_uint_t host, ngx_uint_t sender)
{
    ngx_uint_t  server;

    if (sentinel_knows(m, sender, host) && reaches(m, sender, host)) {
        return 1;
    }

    for (server = PRIMARY; server < FIRST_WITNESS; server++) {
        if ((server == m->witnesses[host].primary
             || sentinel_knows(m, host, server))
            && (server == m->witnesses[sender].primary
                || sentinel_knows(m, sender, server))
            && reaches(m, host, server) && reaches(m, sender, server))
        {
            return 1;
        }
    }

    return 0;
}


static void
sentinel_hello(model_t *m, ngx_uint_t sender)
{
    witness_t   *sentinel;
    ngx_uint_t   host;

    each_witness(host, m) {
        sentinel = &m->witnesses[host];

        if (!sentinel_hears(m, host, sender)) {
            continue;
        }

        sentinel->known |= 1U << sender;

        if (m->witnesses[sender].epoch > sentinel->epoch) {
            sentinel->epoch = m->witnesses[sender].epoch;
            sentinel->primary = m->promoted;
        }
    }
}


/*
 * Only the quorum must see the primary as down.  Every sentinel that is then
 * asked gives its vote.
 */

static void
sentinel_elect(model_t *m, ngx_uint_t host)
{
    witness_t   *sentinel;
    ngx_uint_t   other, known, reports, votes;

    sentinel = &m->witnesses[host];

    known = 1;
    reports = 1;
    votes = 1;

    each_witness(other, m) {
        if (other == host || !sentinel_knows(m, host, other)) {
            continue;
        }

        known++;

        if (reaches(m, host, other)) {
            votes++;
            sentinel->reported_at[other] = sentinel_sees_down(m, other)
                                           ? m->now : 0;
        }

        reports += (m->now - sentinel->reported_at[other] <= REPORT_VALIDITY);
    }

    if (reports >= m->quorum && votes >= m->quorum && votes > known / 2) {
        sentinel_fail_over(m, host);
    }
}


static void
sentinel_lead(model_t *m, ngx_uint_t host)
{
    uint32_t     candidates;
    witness_t   *leader;
    ngx_uint_t   replica;

    leader = &m->witnesses[host];

    if (m->now == leader->promotes_at) {
        candidates = 0;

        each_replica(replica) {
            candidates |= (uint32_t) reaches(m, host, replica) << replica;
        }

        if (m->promoted == 0) {
            replication_promote(m, candidates & leader->known);
            m->leader = host;
        }

        if (m->promoted && m->leader == host) {
            leader->names_at = m->now + PING_PERIOD;

        } else {
            leader->promotes_at = 0;
        }

    } else if (m->now == leader->names_at) {
        leader->promotes_at = 0;
        leader->primary = m->promoted;
        leader->epoch++;

        sentinel_hello(m, host);
    }
}


/* If the leader fails before it names the new primary, the old one stays. */

static ngx_uint_t
sentinel_abandoned(model_t *m)
{
    ngx_uint_t  host;

    each_witness(host, m) {
        if (m->witnesses[host].epoch
            || (m->alive[host] && m->witnesses[host].names_at))
        {
            return 0;
        }
    }

    return 1;
}


void
sentinel_tick(model_t *m)
{
    witness_t   *sentinel;
    ngx_uint_t   host, replica;

    if (m->promoted && sentinel_abandoned(m)) {
        m->promoted = 0;
    }

    each_witness(host, m) {
        sentinel = &m->witnesses[host];

        if (!m->alive[host]) {
            continue;
        }

        if (sentinel->pinged_at || is_due(m, PING_PERIOD, sentinel->phase)) {
            if (reaches(m, host, sentinel->primary)) {
                sentinel->replied_at = m->now;
                sentinel->pinged_at = 0;

            } else if (sentinel->pinged_at == 0) {
                sentinel->pinged_at = m->now;
            }
        }

        if (is_due(m, INFO_PERIOD, sentinel->phase)
            && sentinel->primary == PRIMARY && reaches(m, host, PRIMARY))
        {
            each_replica(replica) {
                sentinel->known |= (uint32_t) m->replicas[replica].connected
                                   << replica;
            }
        }

        if (is_due(m, HELLO_PERIOD, sentinel->phase)) {
            sentinel_hello(m, host);
        }

        if (sentinel->promotes_at) {
            sentinel_lead(m, host);

        } else if (is_due(m, PING_PERIOD, sentinel->phase)
                   && sentinel_sees_down(m, host))
        {
            sentinel_elect(m, host);
        }
    }
}


void
sentinel_report(model_t *m, ngx_uint_t host, ngx_queues_redis_report_t *report)
{
    witness_t  *sentinel;

    sentinel = &m->witnesses[host];

    ngx_memzero(report, sizeof(ngx_queues_redis_report_t));

    report->asked = m->now;
    report->reply_age = (ngx_int_t) (m->now - sentinel->replied_at);
    report->ping_age = sentinel->pinged_at
                       ? (ngx_int_t) (m->now - sentinel->pinged_at) : 0;

    report->epoch = sentinel->epoch;
    report->quorum = m->quorum;
    report->replicas = __builtin_popcount(sentinel->known & REPLICA_SET);
    report->sentinels = __builtin_popcount(sentinel->known & ~REPLICA_SET);

    report->names = (sentinel->primary == PRIMARY);
    report->describes = report->names;
    report->failing_over = (sentinel->promotes_at != 0);
    report->healthy = !report->failing_over && !sentinel_sees_down(m, host);
}
