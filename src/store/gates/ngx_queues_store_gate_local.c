
/*
 * A gate without Redis.  The node applies max_concurrency alone, and its
 * workers take the free slots in the order of their oldest waiters.
 *
 * It continues until 200 ms before the end of the hold that follows the outage,
 * and reports each start.  Redis thus knows them all when it grants again.  A
 * grant can precede the hold, so a worker returns one that would exceed the
 * limit together with its node's local starts.
 */

#include "ngx_queues_store_gate.h"


/* ms; a worker is not notified when another one frees a slot */
#define NGX_QUEUES_GATE_LOCAL_POLL  5

/* ms before a hold ends, in which Redis learns of the last local starts */
#define NGX_QUEUES_GATE_HANDOVER    200


/* Gives the ticket a slot, unless older waiters need all that are free. */

static ngx_uint_t
ngx_queues_gate_local_take(ngx_queues_gate_t *gate, ngx_queues_ticket_t *ticket)
{
    ngx_uint_t              i, taken, is_free;
    ngx_queues_gate_row_t  *row;

    ngx_shmtx_lock(gate->mutex);

    gate->known = gate->shared->known;
    gate->row->oldest = ticket->since;
    gate->row->competes = 1;

    for (taken = 0, i = 0; i < gate->shared->nrows; i++) {
        row = &gate->shared->rows[i];

        taken += row->running
                 + (row->competes
                    && (ngx_msec_int_t) (row->oldest - ticket->since) < 0);
    }

    is_free = taken < gate->known.settings.max_concurrency
              && !ngx_queues_gate_is_paused(gate);

    if (is_free) {
        ngx_queues_ticket_decide(ticket, NGX_QUEUES_GATE_LOCAL);
    }

    ngx_shmtx_unlock(gate->mutex);

    return is_free;
}


/* Rejects the new tickets, the newest first, that exceed max_waiting. */

static void
ngx_queues_gate_local_admit(ngx_queues_gate_t *gate)
{
    ngx_uint_t            waiting;
    ngx_queue_t          *q;
    ngx_queues_ticket_t  *ticket;

    waiting = ngx_queues_gate_totals(gate).waiting;

    for (q = ngx_queue_last(&gate->waiting); q != &gate->waiting; /* void */ ) {
        ticket = ngx_queue_data(q, ngx_queues_ticket_t, queue);
        q = ngx_queue_prev(q);

        if (ticket->has_place) {
            break;
        }

        ticket->stalled = ngx_current_msec - ticket->since;
        ngx_queues_ticket_place(ticket);

        if (waiting > gate->known.settings.max_waiting) {
            ngx_queues_ticket_decide(ticket, NGX_QUEUES_GATE_FULL);
            waiting--;
        }
    }
}


void
ngx_queues_gate_local_handler(ngx_event_t *ev)
{
    ngx_queues_gate_t *gate = ev->data;

    ngx_queues_ticket_t  *ticket;

    if ((ngx_msec_int_t) (gate->local_until - ngx_current_msec) <= 0) {
        gate->recovering = 0;
    }

    while ((gate->offline || gate->recovering)
           && !ngx_queue_empty(&gate->waiting))
    {
        ticket = ngx_queue_data(ngx_queue_head(&gate->waiting),
                                ngx_queues_ticket_t, queue);

        if (gate->rejects) {
            ngx_queues_ticket_decide(ticket, NGX_QUEUES_GATE_UNAVAILABLE);

        } else if (!ngx_queues_gate_local_take(gate, ticket)) {
            ngx_queues_gate_local_admit(gate);

            if (!ev->timer_set) {
                ngx_add_timer(ev, NGX_QUEUES_GATE_LOCAL_POLL);
            }

            return;

        } else if (!gate->offline && gate->failure == NULL) {
            ngx_post_event(&gate->sync, &ngx_posted_events);
        }
    }

    gate->row->competes = 0;
}


void
ngx_queues_gate_recover(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_synced_t *reply)
{
    if (gate->offline) {
        gate->offline = 0;
        gate->needs_hold = 0;

        /* also for the node's idle workers, which have noticed no outage */

        if (reply->hold_until) {
            gate->shared->outage_hold = reply->hold_until;
        }

        ngx_log_error(NGX_LOG_NOTICE, ngx_cycle->log, 0,
                      "gate \"%V\" uses Redis again", &gate->path);
    }

    gate->recovering = reply->hold_until && !gate->rejects
                       && reply->hold_until == gate->shared->outage_hold;

    if (gate->recovering) {
        gate->local_until = gate->called_at - NGX_QUEUES_GATE_HANDOVER
                            + (ngx_msec_t) (reply->hold_until - reply->now_ms);

        ngx_post_event(&gate->local, &ngx_posted_events);

    } else {
        gate->row->competes = 0;
    }
}
