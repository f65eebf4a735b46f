
/*
 * A worker's calls of gate_sync.  It has one in flight per gate, so changes
 * coalesce under load.  After a failure, the next call replaces everything that
 * Redis knows of this worker.
 *
 * Unless the gate is idle, a worker calls at least once a second, to renew its
 * 6-second lease.  A grant for another worker goes to that worker's channel,
 * and also into its next reply.
 */

#include "ngx_queues_store_gate.h"
#include "../core/ngx_queues_store_call.h"


/* in ms */
#define NGX_QUEUES_GATE_RENEW    1000
#define NGX_QUEUES_GATE_RETRY    200    /* after a failed call */
#define NGX_QUEUES_GATE_POLL     50     /* while grants have no channel */
#define NGX_QUEUES_GATE_LEASE    6000   /* as in redis/gates/sync.lua */
#define NGX_QUEUES_GATE_TRUST    3000   /* in a grant: half the lease */


static void ngx_queues_gate_sync_handler(ngx_event_t *ev);
static void ngx_queues_gate_sync_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_gate_silence_handler(ngx_event_t *ev);


static ngx_queues_gate_t  *ngx_queues_gates;


void
ngx_queues_gates_start(ngx_queues_gate_t *gates)
{
    ngx_queues_gate_t  *gate;

    ngx_queues_gates = gates;

    for (gate = gates; gate; gate = gate->next) {
        ngx_queue_init(&gate->waiting);
        ngx_queue_init(&gate->running);
        ngx_queue_init(&gate->unsent);
        ngx_rbtree_init(&gate->sent, &gate->sentinel, ngx_rbtree_insert_value);

        ngx_queues_net_event_init(&gate->sync, ngx_queues_gate_sync_handler,
                                  gate, ngx_cycle->log);
        ngx_queues_net_event_init(&gate->local, ngx_queues_gate_local_handler,
                                  gate, ngx_cycle->log);
        ngx_queues_net_event_init(&gate->silence,
                                  ngx_queues_gate_silence_handler, gate,
                                  ngx_cycle->log);

        /* an exiting worker stays until Redis has its last release */

        gate->silence.cancelable = 0;
        gate->must_replace = 1;

        ngx_queues_gate_join(gate);
        ngx_add_timer(&gate->sync, 0);
    }
}


void
ngx_queues_gates_exit(ngx_queues_gate_t *gates)
{
    ngx_queues_gate_t  *gate;

    for (gate = gates; gate && gate->row; gate = gate->next) {
        ngx_shmtx_lock(gate->mutex);
        ngx_memzero(gate->row, sizeof(ngx_queues_gate_row_t));
        ngx_shmtx_unlock(gate->mutex);

        ngx_free(gate->finished);
    }
}


static void
ngx_queues_gate_sync_in(ngx_queues_gate_t *gate, ngx_msec_t delay)
{
    ngx_queues_net_event_cancel(&gate->sync);

    if (delay) {
        ngx_add_timer(&gate->sync, delay);

    } else {
        ngx_post_event(&gate->sync, &ngx_posted_events);
    }
}


static void
ngx_queues_gate_sync_failed(ngx_queues_gate_t *gate, const char *reason)
{
    gate->failure = reason;
    gate->must_replace = 1;

    ngx_queues_gate_sync_in(gate, NGX_QUEUES_GATE_RETRY);
}


static ngx_int_t
ngx_queues_gate_call(ngx_queues_gate_t *gate)
{
    ngx_queues_store_gate_sync_t  call;

    gate->declaring = gate->shared->loaded == gate->generation
                      && gate->shared->declared < gate->generation;

    call = (ngx_queues_store_gate_sync_t) {
        .name = gate->name,
        .worker = ngx_queues_redis_worker,
        .number = ++gate->number,
        .confirmed = gate->confirmed,
        .replaces = gate->must_replace,
        .connect_failed = gate->connect_failed,
        .directive = gate->declaring ? gate->directive.declared : 0,
        .settings = gate->known.settings
    };

    gate->must_replace = 0;
    gate->connect_failed = 0;
    gate->call_again = 0;
    gate->called_at = ngx_current_msec;

    ngx_queues_gate_collect(gate, &call);

    /* Other workers have started requests too, and must report them first. */

    gate->holding = gate->needs_hold && ngx_queues_gate_totals(gate).running;
    call.is_partial |= gate->holding;

    return ngx_queues_store_gate_sync(&gate->root, &call,
                                      ngx_queues_gate_sync_done, gate);
}


/* Running tickets keep their lease, since the application may still work. */

void
ngx_queues_gates_withdraw(ngx_queues_gate_t *gates)
{
    ngx_queues_gate_t  *gate;

    for (gate = gates; gate && gate->row; gate = gate->next) {

        while (!ngx_queue_empty(&gate->waiting)) {
            ngx_queues_ticket_leave(ngx_queue_data(
                   ngx_queue_head(&gate->waiting), ngx_queues_ticket_t, queue));
        }

        if (gate->nfinished) {
            gate->must_replace = 1;
            (void) ngx_queues_gate_call(gate);
        }
    }
}


static void
ngx_queues_gate_sync_handler(ngx_event_t *ev)
{
    ngx_queues_gate_t *gate = ev->data;

    if (gate->calling) {
        gate->call_again = 1;
        return;
    }

    /* another worker may have learned newer settings, or Redis's clock */

    if (gate->offline
        || ngx_current_msec - gate->called_at > NGX_QUEUES_GATE_RENEW)
    {
        ngx_queues_gate_recall(gate);
    }

    if (gate->offline) {
        ngx_queues_gate_prune(gate);

    } else if (!gate->silence.timer_set) {
        ngx_add_timer(&gate->silence, NGX_QUEUES_GATE_SILENCE);
    }

    if (ngx_queues_gate_call(gate) != NGX_OK) {
        ngx_queues_gate_sync_failed(gate, "out of memory");
        return;
    }

    gate->calling = 1;
}


static void
ngx_queues_gate_decide_all(ngx_queues_gate_t *gate, ngx_queues_list_t *list,
    ngx_queues_gate_outcome_e outcome)
{
    uint64_t *ids = list->elts;

    ngx_uint_t  i;

    for (i = 0; i < list->nelts; i++) {
        ngx_queues_gate_decide(gate, ids[i], outcome);
    }
}


static void
ngx_queues_gate_sync_accepted(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_synced_t *reply)
{
    ngx_msec_t  delay;
    ngx_uint_t  is_subscribed;

    gate->confirmed = gate->number;
    gate->confirmed_at = gate->called_at;
    gate->interrupted_at = reply->interrupted_at;

    ngx_queues_net_event_cancel(&gate->silence);
    ngx_queues_gate_recover(gate, reply);

    ngx_queues_gate_decide_all(gate, &reply->granted, NGX_QUEUES_GATE_PASSED);
    ngx_queues_gate_decide_all(gate, &reply->rejected, NGX_QUEUES_GATE_FULL);
    ngx_queues_gate_place_sent(gate);

    is_subscribed = (ngx_queues_store_watch(&gate->root) == NGX_OK);

    delay = (!is_subscribed && gate->row->waiting) ? NGX_QUEUES_GATE_POLL
                                                   : NGX_QUEUES_GATE_RENEW;

    if (gate->call_again || gate->sync.posted || gate->nfinished
        || !ngx_queue_empty(&gate->unsent))
    {
        delay = 0;

    } else if (reply->next > NGX_QUEUES_GATE_LEASE && is_subscribed) {

        /* the gate is idle, and a notification announces any change */

        delay = (ngx_msec_t) reply->next;

    } else if (reply->next >= 0) {
        delay = ngx_min(delay, (ngx_msec_t) reply->next);
    }

    ngx_queues_gate_sync_in(gate, delay);
}


static void
ngx_queues_gate_sync_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_gate_t *gate = data;
    ngx_queues_store_gate_synced_t *reply = result->reply;

    ngx_msec_t  limit;

    gate->calling = 0;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_gate_sync_failed(gate, ngx_queues_store_reason(result));
        return;
    }

    gate->failure = NULL;
    gate->latency = ngx_current_msec - gate->called_at;

    /* only once, or a node with a slow connection would stop all others */

    if (gate->holding) {
        gate->needs_hold = 0;
    }

    if (reply->extended) {
        ngx_queues_store_hooks->maintain(&gate->root);
    }

    /* the slots of a late reply may have gone to others, and its time is old */

    limit = gate->offline ? NGX_QUEUES_GATE_SILENCE : NGX_QUEUES_GATE_TRUST;

    if (gate->latency > limit) {
        gate->must_replace = 1;

    } else {
        ngx_queues_gate_learn(gate, reply);
    }

    if (reply->accepted && !gate->must_replace) {
        ngx_queues_gate_sync_accepted(gate, reply);
        return;
    }

    /* Redis has responded, so the next call gets its full time */

    ngx_queues_net_event_cancel(&gate->silence);

    gate->must_replace = 1;
    ngx_queues_gate_sync_in(gate, 0);
}


static void
ngx_queues_gate_silence_handler(ngx_event_t *ev)
{
    ngx_queues_gate_t *gate = ev->data;

    const char  *reason;

    gate->offline = 1;
    gate->needs_hold = !gate->rejects;
    gate->must_replace = 1;

    reason = gate->failure ? gate->failure : "no response in 1s";

    if (gate->rejects) {
        ngx_log_error(NGX_LOG_ERR, ev->log, 0,
                      "gate \"%V\" cannot use Redis: %s; it rejects requests "
                      "until Redis is back", &gate->path, reason);

    } else {
        ngx_log_error(NGX_LOG_WARN, ev->log, 0,
                      "gate \"%V\" cannot use Redis: %s; this node applies the "
                      "limit alone until Redis is back", &gate->path, reason);
    }

    ngx_queues_gate_prune(gate);
    ngx_queues_gate_local_handler(&gate->local);
}


/* The message is "gate ID" for a grant, "gate changed", or empty. */

ngx_int_t
ngx_queues_gates_wake(ngx_str_t *root, ngx_str_t *message)
{
    off_t               id;
    ngx_str_t           rest = ngx_null_string;
    ngx_queues_gate_t  *gate;

    if (message->len && !ngx_queues_conf_after(message, "gate ", &rest)) {
        return NGX_DECLINED;
    }

    id = ngx_atoof(rest.data, rest.len);

    for (gate = ngx_queues_gates; gate; gate = gate->next) {

        if (!ngx_queues_same_name(&gate->root, root)
            || (id != NGX_ERROR && gate->row->waiting == 0))
        {
            continue;
        }

        if (id != NGX_ERROR && !gate->must_replace && !gate->offline
            && ngx_current_msec - gate->confirmed_at < NGX_QUEUES_GATE_TRUST)
        {
            ngx_queues_gate_decide(gate, id, NGX_QUEUES_GATE_PASSED);

        } else if (gate->failure == NULL) {
            ngx_post_event(&gate->sync, &ngx_posted_events);
        }
    }

    return message->len ? NGX_OK : NGX_DECLINED;
}
