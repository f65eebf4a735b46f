
/*
 * Failure detection and election, as in Redis's cluster.c.  Gossip takes no
 * time here, so a replica is promoted as early as it can be.
 */

#include "model.h"


#define GOSSIP_DELAY  1000
#define REJOIN_DELAY  5000


/*
 * A node pings half a node timeout after the last reply, or as soon as the
 * connection breaks.  The timeout then runs from that ping.
 */

static ngx_uint_t
cluster_suspects(model_t *m, ngx_uint_t host)
{
    witness_t  *node;

    node = &m->witnesses[host];

    return node->pinged_at && m->now - node->pinged_at > m->timeout;
}


static void
cluster_ping(model_t *m, ngx_uint_t host)
{
    witness_t  *node;

    node = &m->witnesses[host];

    if (reaches(m, host, PRIMARY)) {
        if (node->pinged_at || m->now - node->replied_at >= m->timeout / 2) {
            node->replied_at = m->now;
            node->pinged_at = 0;
        }

    } else if (node->pinged_at == 0
               && (m->links[host][PRIMARY] != LINK_DROPS
                   || m->now - node->replied_at >= m->timeout / 2))
    {
        node->pinged_at = m->now;
    }
}


/* A replica needs the votes of a majority of the primaries. */

static void
cluster_elect(model_t *m, ngx_uint_t majority)
{
    uint32_t    candidates;
    ngx_uint_t  host, replica, votes;

    candidates = 0;

    each_replica(replica) {
        votes = 0;

        each_witness(host, m) {
            votes += reaches(m, replica, host);
        }

        candidates |= (uint32_t) (votes >= majority) << replica;
    }

    replication_promote(m, candidates);

    each_witness(host, m) {
        m->witnesses[host].epoch = m->promoted && reaches(m, m->promoted, host);
    }
}


void
cluster_tick(model_t *m)
{
    witness_t   *node;
    ngx_uint_t   host, replica, majority, reports, reachable;

    majority = (m->nwitnesses + 1) / 2 + 1;
    reports = 0;
    reachable = 1;

    each_witness(host, m) {
        node = &m->witnesses[host];

        cluster_ping(m, host);

        reachable += !cluster_suspects(m, host);

        /* a report lasts for two node timeouts, unless it is withdrawn */

        if (m->alive[host]) {
            node->reported_at[PRIMARY] = cluster_suspects(m, host) ? m->now : 0;
        }

        reports += (m->now - node->reported_at[PRIMARY] <= 2 * m->timeout);

        each_replica(replica) {
            if (reaches(m, host, replica)) {
                m->replicas[replica].seen_at = m->now;
            }
        }

        /* the old primary receives the higher epoch, and becomes a replica */

        if (node->epoch && reaches(m, host, PRIMARY)) {
            m->alive[PRIMARY] = 0;
        }
    }

    /* after a partition, a primary waits to learn whether it was replaced */

    if (reachable < majority) {
        m->isolated_at = m->now;
    }

    m->serving = m->now - m->isolated_at >= ngx_min(m->timeout, REJOIN_DELAY);

    /* Redis clears the flag of a primary that responds after two timeouts */

    if (reports >= majority) {
        m->failed_since = m->failed_since ? m->failed_since : m->now;

    } else if (m->now - m->failed_since > 2 * m->timeout) {
        m->failed_since = 0;
    }

    if (m->failed_since && !m->promoted) {
        cluster_elect(m, majority);
    }
}


/* CLUSTER SLOTS omits a replica that has failed, or has no offset yet. */

ngx_uint_t
cluster_listed_replicas(model_t *m)
{
    replica_t   *replica;
    ngx_uint_t   host, count;

    count = 0;

    each_replica(host) {
        replica = &m->replicas[host];

        count += replica->joined_at
                 && m->now - replica->joined_at >= GOSSIP_DELAY
                 && (m->now - replica->seen_at <= m->timeout
                     || reaches(m, host, PRIMARY));
    }

    return count;
}
