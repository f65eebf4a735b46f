
/*
 * What a node's workers share about a gate.  Each gate has a zone of its own,
 * so nginx keeps it across reloads and frees it with the directive.
 *
 * A reload can thus add gates without space in queues_zone.  Each worker has
 * its own row, so a crash leaks no slot.
 */

#include "ngx_queues_store_gate.h"


/* ms by which both clocks can be rounded */
#define NGX_QUEUES_GATE_CLOCK_SLACK  2


const ngx_str_t  ngx_queues_gate_outcomes[NGX_QUEUES_GATE_NOUTCOMES] = {
    [NGX_QUEUES_GATE_PASSED] = ngx_string("passed"),
    [NGX_QUEUES_GATE_LOCAL] = ngx_string("local"),
    [NGX_QUEUES_GATE_FULL] = ngx_string("full"),
    [NGX_QUEUES_GATE_TIMEOUT] = ngx_string("timeout"),
    [NGX_QUEUES_GATE_UNAVAILABLE] = ngx_string("unavailable"),
    [NGX_QUEUES_GATE_UNREACHABLE] = ngx_string("unreachable"),
    [NGX_QUEUES_GATE_ABANDONED] = ngx_string("abandoned")
};


static ngx_int_t
ngx_queues_gate_init_zone(ngx_shm_zone_t *zone, void *data)
{
    ngx_queues_gate_t *old = data;
    ngx_queues_gate_t *gate = zone->data;
    ngx_slab_pool_t *shpool = (ngx_slab_pool_t *) zone->shm.addr;

    gate->mutex = &shpool->mutex;
    gate->generation = old ? old->generation + 1 : 1;
    gate->shared = old ? old->shared
                       : ngx_slab_calloc(shpool,
                                         sizeof(ngx_queues_gate_shared_t));

    return gate->shared ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_gate_add_zone(ngx_conf_t *cf, ngx_queues_gate_t *gate)
{
    size_t           size;
    ngx_str_t        name;
    ngx_shm_zone_t  *zone;

    if (ngx_queues_format(cf->pool, &name, "queues_gate %V", &gate->path)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    size = ngx_align(sizeof(ngx_queues_gate_shared_t), ngx_pagesize)
           + 8 * ngx_pagesize;

    zone = ngx_shared_memory_add(cf, &name, size, &ngx_queues_module);
    if (zone == NULL) {
        return NGX_ERROR;
    }

    zone->init = ngx_queues_gate_init_zone;
    zone->data = gate;

    return NGX_OK;
}


/* A changed directive applies to the node even while Redis is unreachable. */

static void
ngx_queues_gate_load(ngx_queues_gate_t *gate)
{
    ngx_queues_gate_shared_t *shared = gate->shared;
    ngx_queues_gate_settings_t *settings = &shared->known.settings;

    shared->loaded = gate->generation;

    if (shared->directive != gate->directive.declared) {
        shared->directive = gate->directive.declared;

        settings->declared = gate->directive.declared;
        settings->max_concurrency = gate->directive.max_concurrency;
        settings->group_limit = gate->directive.group_limit;
        settings->max_waiting = gate->directive.max_waiting;
    }
}


void
ngx_queues_gate_join(ngx_queues_gate_t *gate)
{
    ngx_queues_gate_shared_t *shared = gate->shared;

    ngx_uint_t  i;

    ngx_queues_gate_prune(gate);

    ngx_shmtx_lock(gate->mutex);

    /* nginx cannot have more processes than there are rows */

    for (i = 0; i < NGX_QUEUES_GATE_WORKERS - 1; i++) {
        if (shared->rows[i].pid == 0 || shared->rows[i].pid == ngx_pid) {
            break;
        }
    }

    shared->rows[i] = (ngx_queues_gate_row_t) { .pid = ngx_pid };
    shared->nrows = ngx_max(shared->nrows, i + 1);
    gate->row = &shared->rows[i];

    if (shared->loaded < gate->generation) {
        ngx_queues_gate_load(gate);
    }

    gate->known = shared->known;

    ngx_shmtx_unlock(gate->mutex);
}


void
ngx_queues_gate_prune(ngx_queues_gate_t *gate)
{
    ngx_pid_t               pid;
    ngx_uint_t              i;
    ngx_queues_gate_row_t  *row;

    for (i = 0; i < gate->shared->nrows; i++) {
        row = &gate->shared->rows[i];
        pid = row->pid;

        if (pid == 0 || getpgid(pid) == getpgrp()) {
            continue;
        }

        ngx_shmtx_lock(gate->mutex);

        if (row->pid == pid) {
            ngx_memzero(row, sizeof(ngx_queues_gate_row_t));
        }

        ngx_shmtx_unlock(gate->mutex);
    }
}


ngx_queues_gate_totals_t
ngx_queues_gate_totals(ngx_queues_gate_t *gate)
{
    ngx_uint_t                i;
    ngx_queues_gate_totals_t  totals = { 0, 0, 0 };

    for (i = 0; i < gate->shared->nrows; i++) {
        totals.running += gate->shared->rows[i].running;
        totals.local += gate->shared->rows[i].local;
        totals.waiting += gate->shared->rows[i].waiting;
    }

    return totals;
}


void
ngx_queues_gate_recall(ngx_queues_gate_t *gate)
{
    ngx_shmtx_lock(gate->mutex);
    gate->known = gate->shared->known;
    ngx_shmtx_unlock(gate->mutex);
}


void
ngx_queues_gate_learn(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_synced_t *reply)
{
    ngx_queues_gate_known_t *known = &gate->known;

    int64_t  earliest, latest;

    ngx_shmtx_lock(gate->mutex);

    *known = gate->shared->known;

    if (reply->settings.version >= known->settings.version) {
        known->settings = reply->settings;
    }

    known->unreachable_until = reply->unreachable_until;

    /* during a hold, another node can still restore older values */

    if (gate->declaring && reply->hold_until == 0) {
        gate->shared->declared = ngx_max(gate->shared->declared,
                                         gate->generation);
    }

    /* the offset moves only when it is wrong, so arrivals stay in order */

    earliest = ngx_queues_gate_time(gate, gate->called_at);
    latest = ngx_queues_gate_time(gate, ngx_current_msec);

    if (known->redis_ms == 0
        || reply->now_ms < earliest - NGX_QUEUES_GATE_CLOCK_SLACK
        || reply->now_ms > latest + NGX_QUEUES_GATE_CLOCK_SLACK)
    {
        latest = reply->now_ms;
    }

    known->redis_ms = latest;
    known->redis_seen = ngx_current_msec;

    gate->shared->known = *known;

    ngx_shmtx_unlock(gate->mutex);
}


int64_t
ngx_queues_gate_time(ngx_queues_gate_t *gate, ngx_msec_t at)
{
    if (gate->known.redis_ms == 0) {
        return 0;
    }

    return gate->known.redis_ms
           + (ngx_msec_int_t) (at - gate->known.redis_seen);
}
