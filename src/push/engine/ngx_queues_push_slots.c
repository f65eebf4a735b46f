
#include "ngx_queues_push_engine.h"


/* the total limit, as a multiple of queues_push_max_deliveries */
#define NGX_QUEUES_PUSH_TOTAL_FACTOR   8

#define NGX_QUEUES_PUSH_STALLED_BYTES  (32 * 1024 * 1024)


static ngx_uint_t  ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_USES];
static ngx_uint_t  ngx_queues_push_total_limit;
static ngx_uint_t  ngx_queues_push_connection_limit;
static size_t      ngx_queues_push_stalled_bytes;


void
ngx_queues_push_slots_init(ngx_cycle_t *cycle)
{
    ngx_uint_t  max, half;

    ngx_queues_push_connection_limit = ngx_queues_push_max_connections(cycle);

    max = ngx_queues_push_engine.conf->max;
    half = ngx_max(ngx_queues_push_connection_limit / 2, 1);

    ngx_queues_push_total_limit = ngx_min(NGX_QUEUES_PUSH_TOTAL_FACTOR * max,
                                          half);

    if (half < max) {
        ngx_log_error(NGX_LOG_NOTICE, cycle->log, 0,
                      "push deliveries are limited to %ui per worker, half of "
                      "its connections; for \"queues_push_max_deliveries "
                      "%ui\", raise \"worker_connections\" and "
                      "\"worker_rlimit_nofile\" to %ui", half, max, 2 * max);
    }
}


void
ngx_queues_push_slot_take(ngx_queues_push_slot_e use)
{
    ngx_queues_push_slot_counts[use]++;

    if (use == NGX_QUEUES_PUSH_SLOT_ATTEMPT) {
        ngx_queues_stat_gauge(NGX_QUEUES_STAT_DELIVERIES, 1);
    }
}


void
ngx_queues_push_slot_release(ngx_queues_push_slot_e use)
{
    ngx_queues_push_slot_counts[use]--;

    if (use == NGX_QUEUES_PUSH_SLOT_ATTEMPT) {
        ngx_queues_stat_gauge(NGX_QUEUES_STAT_DELIVERIES, -1);
    }

    ngx_queues_push_line_run();
}


ngx_uint_t
ngx_queues_push_slots_taken(ngx_queues_push_slot_e use)
{
    return ngx_queues_push_slot_counts[use];
}


ngx_uint_t
ngx_queues_push_slots_used(void)
{
    ngx_uint_t  use, used;

    used = 0;

    for (use = 0; use < NGX_QUEUES_PUSH_SLOT_USES; use++) {
        used += ngx_queues_push_slot_counts[use];
    }

    return used;
}


ngx_uint_t
ngx_queues_push_slots_total(void)
{
    return ngx_queues_push_total_limit;
}


ngx_uint_t
ngx_queues_push_slots_free(void)
{
    ngx_uint_t  used, limit, connections;

    used = ngx_queues_push_slots_used();

    limit = ngx_queues_push_engine.conf->max
            + ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_STALLED];
    limit = ngx_min(limit, ngx_queues_push_total_limit);

    if (used >= limit) {
        return 0;
    }

    connections = ngx_queues_push_slots_connections();

    return ngx_min(limit - used, connections);
}


/* Without a connection, nothing is claimed: that is no fault of an endpoint. */

ngx_uint_t
ngx_queues_push_slots_connections(void)
{
    ngx_uint_t  available, withheld, limit;

    available = ngx_cycle->free_connection_n
                + ngx_cycle->reusable_connections_n;
    withheld = ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_CLAIM]
               + ngx_queues_push_wait_unconnected();

    /* beyond the configured limit, a busy site keeps the last quarter */

    if (ngx_queues_push_slots_used() >= ngx_queues_push_engine.conf->max) {
        limit = ngx_queues_push_connection_limit;
        withheld += ngx_cycle->connection_n - limit + limit / 4;
    }

    return available > withheld ? available - withheld : 0;
}


static void
ngx_queues_push_stall_handler(ngx_event_t *ev)
{
    ngx_queues_push_delivery_t *d = ev->data;

    if ((d->job && !ngx_queues_push_job_is_silent(d->job))
        || ngx_queues_push_stalled_bytes + d->body.len
           > NGX_QUEUES_PUSH_STALLED_BYTES)
    {
        ngx_add_timer(ev, NGX_QUEUES_PUSH_STALL);
        return;
    }

    d->stalled = 1;
    ngx_queues_push_stalled_bytes += d->body.len;

    ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_ATTEMPT]--;
    ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_STALLED]++;

    ngx_queues_push_line_run();
}


void
ngx_queues_push_stall_watch(ngx_queues_push_delivery_t *d)
{
    d->timer.handler = ngx_queues_push_stall_handler;
    d->timer.data = d;
    d->timer.log = ngx_cycle->log;

    ngx_add_timer(&d->timer, NGX_QUEUES_PUSH_STALL);
}


void
ngx_queues_push_stall_end(ngx_queues_push_delivery_t *d)
{
    ngx_queues_net_event_cancel(&d->timer);

    if (!d->stalled) {
        return;
    }

    d->stalled = 0;
    ngx_queues_push_stalled_bytes -= d->body.len;

    ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_STALLED]--;
    ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_ATTEMPT]++;
}
