
/*
 * search all | default ROUNDS [first [clusters]]
 *
 * A round is a random history of faults for each number of sentinels and each
 * quorum, and for clusters of one to seven primaries.  Prints the count of each
 * outcome, and the events of the first history that is not explained.  With
 * "first", it ends there.  "clusters" skips Sentinel.  NGX_QUEUES_SEED selects
 * the histories.
 *
 * A loss is explained only by what happened to the servers and the network,
 * never by the state of the verdict.
 */

#include "faults.h"


#define FIRST_EVENT  (START + 3000)
#define FENCE_DELAY  10000      /* as the manual promises */
#define CALM         12000      /* for sends to resume, without a cluster */


typedef enum {
    NO_FAILOVER = 0, NO_LOSS, STALE_REPLICA, NEW_WORKER, UNLISTED,
    UNSEEN_LEADER, SAME_ADDRESS, UNEXPLAINED, STUCK, OUTCOMES
} outcome_e;


static const char  *outcome_names[] = {
    "no_failover", "no_loss", "stale_replica", "new_worker", "unlisted",
    "unseen_leader", "same_address", "unexplained", "stuck"
};

static uint64_t    random_state;
static ngx_uint_t  is_default;


ngx_uint_t
draw(ngx_uint_t limit)
{
    random_state = random_state * 6364136223846793005ULL
                   + 1442695040888963407ULL;

    return (random_state >> 33) % limit;
}


static void
set_up(history_t *h, ngx_uint_t witnesses, ngx_uint_t quorum,
    ngx_uint_t replicas)
{
    model_t     *m;
    ngx_uint_t   host;

    static const ngx_msec_t  timeouts[] = { 1000, 3000, 8000, 15000 };

    ngx_memzero(h, sizeof(history_t));

    m = &h->model;

    m->conf.mode = quorum ? NGX_QUEUES_CONF_SENTINEL : NGX_QUEUES_CONF_CLUSTER;
    m->conf.replicas = 1;
    m->conf.replicas_all = 1;
    m->conf.replicas_default = is_default;
    m->conf.node_timeout = m->timeout = timeouts[draw(4)];

    /* the operator has not told nginx the cluster's node timeout */

    if (quorum == 0 && draw(4) == 0) {
        m->conf.node_timeout /= 2 + draw(3);
    }

    m->nwitnesses = m->listed = witnesses;
    m->quorum = quorum;
    m->now = START;
    m->offset = 1;
    m->serving = 1;
    m->alive[WORKER] = m->alive[PRIMARY] = 1;

    for (host = FIRST_REPLICA; host < FIRST_REPLICA + replicas; host++) {
        replication_add(m, host, 0);
        m->replicas[host].joined_at = 1;
    }

    each_witness(host, m) {
        m->alive[host] = 1;
        m->witnesses[host].phase = TICK * draw(100);
        m->witnesses[host].replied_at = START - TICK * draw(5);
    }

    each_witness(host, m) {
        sentinel_start(m, host);
    }

    worker_start(m, 0);
}


/* Whether enough running witnesses have lost the primary to replace it. */

static ngx_uint_t
is_electable(history_t *h)
{
    model_t     *m;
    ngx_uint_t   host, cut_off;

    m = &h->model;
    cut_off = 0;

    each_witness(host, m) {
        cut_off += m->alive[host] && !reaches(m, host, PRIMARY);

        if (host == h->forced && m->witnesses[host].promotes_at) {
            return 1;
        }
    }

    return cut_off >= (is_cluster(m) ? (m->nwitnesses + 1) / 2 + 1 : m->quorum);
}


static void
tick(history_t *h)
{
    model_t     *m;
    ngx_uint_t   host, electable;

    m = &h->model;

    faults_tick(h);

    electable = is_electable(h);

    if (electable && !h->electable && !m->promoted) {
        h->electable_at = m->now;
    }

    h->electable = electable;

    replication_tick(m);

    if (is_cluster(m)) {
        cluster_tick(m);

    } else {
        sentinel_tick(m);
    }

    worker_tick(m);

    each_replica(host) {
        if (m->confirmed <= m->replicas[host].offset) {
            h->passed_at[host] = 0;

        } else if (h->passed_at[host] == 0) {
            h->passed_at[host] = m->now;
        }
    }

    if (m->promoted && m->leader && m->now <= m->witnesses[m->leader].names_at
        && (m->leader >= FIRST_WITNESS + m->listed
            || !reaches(m, WORKER, m->leader)))
    {
        h->leader_unseen = 1;
    }

    m->now += TICK;
}


static void
run_for(history_t *h, ngx_msec_t duration)
{
    ngx_msec_t  end;

    for (end = h->model.now + duration; h->model.now < end; /* void */ ) {
        tick(h);
    }
}


/*
 * Whether the promoted replica had fallen behind before the failover became
 * possible.  In a cluster, sends must have paused for it meanwhile, unless the
 * worker is too new to know it.
 */

static ngx_uint_t
was_stale(history_t *h)
{
    model_t *m = &h->model;
    replica_t *promoted = &m->replicas[m->promoted];

    ngx_uint_t  i;
    ngx_msec_t  passed_at;

    if (promoted->synced_from + MAX_SPREAD > promoted->synced_until) {
        return 1;
    }

    if (promoted->synced_until + MAX_SPREAD + TICK >= h->electable_at) {
        return 0;
    }

    passed_at = h->passed_at[m->promoted];

    for (i = 0; i < h->nstarts; i++) {
        if (h->starts[i] + MAX_SPREAD >= promoted->synced_until
            && h->starts[i] <= passed_at)
        {
            return 1;
        }
    }

    return !is_cluster(m)
           || passed_at > promoted->synced_until + m->conf.node_timeout;
}


/* Each explanation is a row of a table in docs/operate/availability.md. */

static outcome_e
explain(history_t *h)
{
    model_t     *m;
    replica_t   *promoted;
    ngx_msec_t   window;
    ngx_uint_t   i, unlisted;

    m = &h->model;
    promoted = &m->replicas[m->promoted];
    unlisted = m->nwitnesses - m->listed;

    if (m->confirmed <= promoted->offset) {
        return NO_LOSS;
    }

    if (was_stale(h)) {
        return STALE_REPLICA;
    }

    if (unlisted && (unlisted >= m->quorum || unlisted > m->listed
                     || h->was_reset))
    {
        return UNLISTED;
    }

    if (h->leader_unseen) {
        return UNSEEN_LEADER;
    }

    if (h->reused_at
        && h->reused_at <= ngx_max(h->electable_at, promoted->synced_until)
                           + FENCE_DELAY)
    {
        return SAME_ADDRESS;
    }

    /* for so long, the witnesses can still seem to confirm the primary */

    window = is_cluster(m) ? m->timeout * 3 / 2 + MAX_SPREAD : 2500;

    for (i = 0; i < h->nstarts; i++) {
        if ((h->was_added || h->was_reset)
            && h->starts[i] + MAX_SPREAD >= h->electable_at
            && h->starts[i] <= h->electable_at + window)
        {
            return NEW_WORKER;
        }
    }

    return UNEXPLAINED;
}


/*
 * With a sound network and all witnesses, sends must resume.  "all" also needs
 * a replica, and every sentinel in its list.
 */

static outcome_e
recover(history_t *h)
{
    model_t     *m;
    ngx_uint_t   host, replicas;

    m = &h->model;
    replicas = 0;

    faults_apply(h, HEAL);

    each_replica(host) {
        replicas += m->alive[host];
    }

    each_witness(host, m) {
        if (!m->alive[host]) {
            sentinel_restart(m, host);
        }
    }

    run_for(h, CALM + (is_cluster(m) ? 2 * m->timeout : 0));

    if (m->promoted) {
        return explain(h);
    }

    return (is_default || (replicas && m->listed == m->nwitnesses))
           && m->alive[PRIMARY]
           && m->now - m->failed_at <= 1000 ? STUCK : NO_FAILOVER;
}


static outcome_e
run_history(history_t *h, ngx_uint_t witnesses, ngx_uint_t quorum)
{
    model_t     *m;
    ngx_uint_t   i, events;

    static const ngx_msec_t  pauses[] = { 1000, 4000, 12000 };

    set_up(h, witnesses, quorum, is_default ? draw(4) : 1 + draw(3));

    m = &h->model;

    if (quorum && draw(5) == 0) {
        m->listed = 1 + draw(witnesses);
    }

    faults_note(h, "witnesses, quorum, listed, timeout in s:",
                witnesses << 12 | quorum << 8 | m->listed << 4
                | m->timeout / 1000);

    run_for(h, FIRST_EVENT - START + TICK * draw(10));

    events = 1 + draw(MAX_EVENTS);

    for (i = 0; i < events; i++) {
        faults_apply(h, i == 0 && draw(2) ? PARTITION : faults_choose());
        run_for(h, TICK * draw(pauses[draw(3)] / TICK));
    }

    run_for(h, 2 * m->timeout + 4000);

    return m->promoted ? explain(h) : recover(h);
}


/* With three sentinels and quorum 2: the longest pause, and the failed sends. */

static void
print_pauses(history_t *h)
{
    model_t     *m;
    ngx_msec_t   began, longest;
    ngx_uint_t   change, i, expired;

    static const char  *changes[] = { "added", "killed", "replaced", "hung" };

    m = &h->model;

    for (change = 0; change < 4; change++) {
        longest = 0;
        expired = 0;

        for (i = 0; i < 100; i++) {
            set_up(h, 3, 2, 2);
            run_for(h, FIRST_EVENT - START + TICK * draw(20));

            began = m->failed_at = m->now;

            if (change == 0 || change == 2) {
                faults_apply(h, ADD_REPLICA);
            }

            if (change == 1 || change == 2) {
                m->alive[FIRST_REPLICA] = 0;

            } else if (change == 3) {
                m->links[FIRST_REPLICA][PRIMARY] = LINK_DROPS;
            }

            run_for(h, CALM);

            longest = ngx_max(longest, m->failed_at - began);
            expired += m->expired;
        }

        printf("pause_%s %lu\n", changes[change], (unsigned long) longest);
        printf("failed_%s %lu\n", changes[change], (unsigned long) expired);
    }
}


int
main(int argc, char **argv)
{
    outcome_e    outcome;
    ngx_uint_t   round, witnesses, quorum, counts[OUTCOMES] = { 0 };
    const char  *seed;

    static history_t  history;

    seed = getenv("NGX_QUEUES_SEED");
    random_state = seed ? strtoul(seed, NULL, 10) : 1;

    if (argc < 3) {
        return 2;
    }

    is_default = (strcmp(argv[1], "default") == 0);

    for (round = strtoul(argv[2], NULL, 10); round; round--) {
        for (witnesses = 1; witnesses <= MAX_WITNESSES; witnesses++) {

            /* quorum 0 stands for a cluster with that many primaries */

            for (quorum = 0; quorum <= (argc > 4 ? 0 : witnesses); quorum++) {
                outcome = run_history(&history, witnesses - !quorum, quorum);

                if (counts[outcome]++ == 0 && outcome >= UNEXPLAINED) {
                    printf("%s# %s; host %lu was promoted at %.1f s\n",
                           history.log, outcome_names[outcome],
                           (unsigned long) history.model.promoted,
                           ((double) history.model.promoted_at - START) / 1000);
                }

                if (argc > 3 && outcome == UNEXPLAINED) {
                    printf("unexplained 1\n");
                    return 0;
                }
            }
        }
    }

    for (outcome = 0; outcome < OUTCOMES; outcome++) {
        printf("%s %lu\n", outcome_names[outcome],
               (unsigned long) counts[outcome]);
    }

    print_pauses(&history);

    return 0;
}
