
/*
 * What the other files of src/redis do around the verdict.  This worker never
 * moves to the new primary, the worst that a real one can do.
 */

#include "model.h"


#define SLOW_POLL   500
#define FAST_POLL   200
#define MAP_AGE     30000
#define RETIREMENT  1000
#define LIMIT       4750    /* 95% of queues_redis_timeout */


static void
worker_ask_sentinels(model_t *m)
{
    ngx_uint_t                 i;
    ngx_queues_redis_report_t  report;

    for (i = 0; i < m->listed; i++) {
        if (reaches(m, WORKER, FIRST_WITNESS + i)) {
            sentinel_report(m, FIRST_WITNESS + i, &report);
            ngx_queues_redis_testify(&m->worker.testimonies[i], &report);

        } else if (m->links[WORKER][FIRST_WITNESS + i] != LINK_DROPS) {
            ngx_queues_redis_testimony_lost(&m->worker.testimonies[i]);
        }
    }
}


/* The last testimony is the primary's own.  The others pass on its probes. */

static void
worker_ask_primaries(model_t *m)
{
    ngx_uint_t                     i, host, is_published;
    ngx_queues_redis_testimony_t  *testimony;

    is_published = reaches(m, WORKER, PRIMARY)
                   && ngx_queues_redis_verdict_needs_witnesses(
                                       &m->worker.verdict, m->worker.mapped);

    for (i = 0; i <= m->nwitnesses; i++) {
        testimony = &m->worker.testimonies[i];
        testimony->witnesses = 1;

        host = FIRST_WITNESS + i;

        if (i == m->nwitnesses
            || (is_published && reaches(m, PRIMARY, host)
                && reaches(m, WORKER, host)))
        {
            testimony->supports = 1;
            testimony->seen = m->now;
        }
    }

    m->worker.testimonies[m->nwitnesses].replicas = m->worker.mapped;
}


/* A replica that exits closes the worker's connection, if that works. */

static void
worker_monitor_replicas(model_t *m)
{
    worker_t *worker = &m->worker;

    ngx_uint_t                   i, host;
    ngx_queues_redis_replica_t  *replica;

    for (i = 0; i < worker->verdict.replicas.nelts; i++) {
        replica = &worker->verdict.replicas.elts[i];
        host = replica->address;

        if (m->links[WORKER][host] != LINK_UP) {
            worker->monitors[host] = 0;

        } else if (m->alive[host]) {
            worker->monitors[host] |= replica->in_service;

        } else if (worker->monitors[host] && worker->closed_at[host] == 0) {
            worker->closed_at[host] = m->now;
        }

        replica->retired = worker->closed_at[host] && !replica->in_service
                           && m->now - worker->closed_at[host] >= RETIREMENT;
    }
}


static void
worker_poll(model_t *m)
{
    worker_t                    *worker;
    ngx_uint_t                   urgent;
    ngx_queues_redis_census_t    census;
    ngx_queues_redis_listing_t   listing;

    worker = &m->worker;

    if (reaches(m, WORKER, PRIMARY)) {
        replication_list(m, &listing);
        ngx_queues_redis_replicas_observe(&worker->verdict.replicas, &listing,
                                          m->now, m->now);
    }

    if (is_cluster(m)) {
        worker_monitor_replicas(m);
        worker_ask_primaries(m);

    } else {
        worker_ask_sentinels(m);
    }

    ngx_queues_redis_verdict_update(&worker->verdict, worker->testimonies,
                                    is_cluster(m) ? m->nwitnesses + 1
                                                  : m->listed,
                                    m->now);

    census = ngx_queues_redis_replicas_census(&worker->verdict.replicas);

    urgent = worker->verdict.sends == NGX_QUEUES_REDIS_GATE_PENDING
             || census.confirming < census.counted;

    worker->polls_at = m->now + (urgent ? FAST_POLL : SLOW_POLL);
}


/* Confirms the held sends that these replies show on enough replicas. */

static void
worker_confirm(model_t *m, ngx_uint_t acks, ngx_queues_redis_listing_t *listing)
{
    worker_t  *worker;

    worker = &m->worker;

    while (worker->held
           && ngx_queues_redis_verdict_reached(&worker->verdict,
                                               m->offset - worker->held + 1,
                                               acks, listing, m->now))
    {
        m->confirmed = m->offset - --worker->held;
    }
}


/* INFO, WAIT and ROLE */

static void
worker_round(model_t *m)
{
    ngx_uint_t                  wanted, acks;
    ngx_queues_redis_listing_t  listing;

    wanted = ngx_queues_redis_verdict_wanted(&m->worker.verdict);

    replication_list(m, &listing);
    m->worker.lacks_replica = (listing.nelts < wanted);
    worker_confirm(m, 0, &listing);

    acks = replication_wait(m, wanted);

    replication_list(m, &listing);
    worker_confirm(m, acks, &listing);
}


/* NGX_OK: this tick's send is confirmed without delay. */

static ngx_int_t
worker_send(model_t *m)
{
    worker_t    *worker;
    ngx_uint_t   is_sent, i;

    worker = &m->worker;

    is_sent = worker->verdict.calls == NGX_QUEUES_REDIS_GATE_OPEN
              && worker->verdict.sends == NGX_QUEUES_REDIS_GATE_OPEN
              && reaches(m, WORKER, PRIMARY) && m->serving
              && !(worker->lacks_replica && worker->held);

    if (is_sent) {
        worker->sent_at[++m->offset % MAX_HELD] = m->now;
        worker->held++;
        worker->verdict.served = m->now;
    }

    /* a second round follows if a new replica has ended the first one's WAIT */

    for (i = 0; i < 2 && worker->held && reaches(m, WORKER, PRIMARY); i++) {
        worker_round(m);
    }

    if (is_sent && worker->held == 0) {
        return NGX_OK;
    }

    while (worker->held
           && m->now - worker->sent_at[(m->offset - worker->held + 1) % MAX_HELD]
              >= LIMIT)
    {
        worker->held--;
        m->expired++;
    }

    return NGX_DECLINED;
}


void
worker_start(model_t *m, ngx_uint_t reload)
{
    worker_t                    *worker;
    ngx_queues_stat_replicas_t   saved;

    worker = &m->worker;

    ngx_queues_redis_verdict_save(&worker->verdict, &saved);

    ngx_memzero(worker, sizeof(worker_t));
    ngx_queues_redis_verdict_init(&worker->verdict, &m->conf, m->now);

    if (reload && !is_cluster(m)) {
        ngx_queues_redis_verdict_restore(&worker->verdict, &saved, m->now);
    }

    worker->started_at = m->now;
    worker->polls_at = m->now;
}


void
worker_tick(model_t *m)
{
    worker_t  *worker;

    worker = &m->worker;

    if (is_cluster(m) && (m->now - worker->started_at) % MAP_AGE == 0) {
        worker->mapped = cluster_listed_replicas(m);
    }

    if (m->now >= worker->polls_at) {
        worker_poll(m);
    }

    if (worker_send(m) != NGX_OK) {
        m->failed_at = m->now;
    }
}
