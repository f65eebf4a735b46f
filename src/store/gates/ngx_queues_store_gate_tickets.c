
/*
 * A worker's tickets, and what Redis has yet to learn about them.
 *
 * A ticket gets a new id each time that it is sent.  So a grant from an earlier
 * registration, or for an earlier wait, finds no ticket.
 */

#include "ngx_queues_store_gate.h"

#include <ngx_sha1.h>


/* a group that floods a gate is among this many of its newest waiters */
#define NGX_QUEUES_GATE_RECENT  256

/* ms between the calls that failed connects cause */
#define NGX_QUEUES_GATE_REPORT  200


/* unique across gates, because a grant's message names no gate */
static ngx_rbtree_key_t  ngx_queues_ticket_last_id;


static void
ngx_queues_gate_changed(ngx_queues_gate_t *gate)
{
    if (gate->offline || gate->recovering) {
        ngx_post_event(&gate->local, &ngx_posted_events);
    }

    if (!gate->offline && gate->failure == NULL) {
        ngx_post_event(&gate->sync, &ngx_posted_events);
    }
}


void
ngx_queues_gate_connect_failed(ngx_queues_gate_t *gate)
{
    gate->connect_failed = 1;

    if (ngx_current_msec - gate->reported_at >= NGX_QUEUES_GATE_REPORT) {
        gate->reported_at = ngx_current_msec;
        ngx_queues_gate_changed(gate);
    }
}


static void
ngx_queues_ticket_add_unsent(ngx_queues_ticket_t *ticket)
{
    ticket->is_sent = 0;

    if (ticket->state == NGX_QUEUES_TICKET_RUNNING) {
        ngx_queue_insert_head(&ticket->gate->unsent, &ticket->unsent);

    } else {
        ngx_queue_insert_tail(&ticket->gate->unsent, &ticket->unsent);
    }
}


/* Has Redis remove the ticket, or keeps it from being sent. */

static void
ngx_queues_ticket_withdraw(ngx_queues_ticket_t *ticket)
{
    ngx_queues_gate_t *gate = ticket->gate;

    u_char      *grown;
    ngx_uint_t   capacity;

    if (!ticket->is_sent) {
        ngx_queue_remove(&ticket->unsent);
        return;
    }

    ngx_rbtree_delete(&gate->sent, &ticket->node);

    if (gate->nfinished == gate->finished_capacity) {
        capacity = 2 * gate->finished_capacity + 16;
        grown = realloc(gate->finished, capacity * NGX_QUEUES_GATE_TICKET_LEN);

        if (grown == NULL) {
            gate->must_replace = 1;
            return;
        }

        gate->finished = grown;
        gate->finished_capacity = capacity;
    }

    ngx_memcpy(gate->finished + gate->nfinished++ * NGX_QUEUES_GATE_TICKET_LEN,
               ticket->name, NGX_QUEUES_GATE_TICKET_LEN);
}


/* A ticket that waits again is among the oldest, so the search is short. */

static void
ngx_queues_ticket_insert_waiting(ngx_queues_ticket_t *ticket)
{
    ngx_queue_t *waiting = &ticket->gate->waiting;

    ngx_queue_t          *q;
    ngx_queues_ticket_t  *other;

    for (q = ticket->has_place ? ngx_queue_head(waiting) : waiting;
         q != ngx_queue_sentinel(waiting);
         q = ngx_queue_next(q))
    {
        other = ngx_queue_data(q, ngx_queues_ticket_t, queue);

        if (!other->has_place
            || (ngx_msec_int_t) (other->since - ticket->since) > 0)
        {
            break;
        }
    }

    ngx_queue_insert_tail(q, &ticket->queue);
}


static void
ngx_queues_ticket_set_state(ngx_queues_ticket_t *ticket,
    ngx_queues_ticket_state_e state)
{
    ngx_queues_gate_t *gate = ticket->gate;

    int  slots;

    if (ticket->state != NGX_QUEUES_TICKET_NONE) {
        ngx_queue_remove(&ticket->queue);
    }

    slots = (state == NGX_QUEUES_TICKET_RUNNING)
            - (ticket->state == NGX_QUEUES_TICKET_RUNNING);

    gate->row->running += slots;
    gate->row->local += (ticket->outcome == NGX_QUEUES_GATE_LOCAL) ? slots : 0;
    gate->row->waiting += (state == NGX_QUEUES_TICKET_WAITING)
                          - (ticket->state == NGX_QUEUES_TICKET_WAITING);

    ticket->state = state;

    if (state == NGX_QUEUES_TICKET_RUNNING) {
        ngx_queue_insert_tail(&gate->running, &ticket->queue);

    } else if (state == NGX_QUEUES_TICKET_WAITING) {
        ngx_queues_ticket_insert_waiting(ticket);
    }
}


void
ngx_queues_ticket_enter(ngx_queues_ticket_t *ticket, ngx_queues_gate_t *gate,
    ngx_str_t *group)
{
    u_char      digest[20];
    ngx_sha1_t  sha1;

    /* a group can be long, or a credential */

    ngx_sha1_init(&sha1);

    if (group->len) {
        ngx_sha1_update(&sha1, group->data, group->len);
    }

    ngx_sha1_final(digest, &sha1);
    ngx_hex_dump(ticket->name, digest, NGX_QUEUES_GATE_GROUP_LEN / 2);

    ticket->gate = gate;
    ticket->since = ngx_current_msec;
    ticket->stalled = 0;
    ticket->has_place = 0;

    ngx_queues_ticket_set_state(ticket, NGX_QUEUES_TICKET_WAITING);
    ngx_queues_ticket_add_unsent(ticket);
    ngx_queues_gate_changed(gate);
}


void
ngx_queues_ticket_leave(ngx_queues_ticket_t *ticket)
{
    if (ticket->state != NGX_QUEUES_TICKET_NONE) {
        ngx_queues_ticket_withdraw(ticket);
        ngx_queues_ticket_set_state(ticket, NGX_QUEUES_TICKET_NONE);
        ngx_queues_gate_changed(ticket->gate);
    }
}


void
ngx_queues_ticket_requeue(ngx_queues_ticket_t *ticket)
{
    ngx_queues_ticket_withdraw(ticket);
    ngx_queues_ticket_set_state(ticket, NGX_QUEUES_TICKET_WAITING);
    ngx_queues_ticket_add_unsent(ticket);
    ngx_queues_gate_changed(ticket->gate);
}


ngx_uint_t
ngx_queues_ticket_follows_group(ngx_queues_ticket_t *ticket)
{
    ngx_uint_t            n;
    ngx_queue_t          *q;
    ngx_queues_ticket_t  *other;

    for (n = 0, q = ngx_queue_prev(&ticket->queue);
         n < NGX_QUEUES_GATE_RECENT && q != &ticket->gate->waiting;
         n++, q = ngx_queue_prev(q))
    {
        other = ngx_queue_data(q, ngx_queues_ticket_t, queue);

        if (ngx_memcmp(other->name, ticket->name, NGX_QUEUES_GATE_GROUP_LEN)
            == 0)
        {
            return 1;
        }
    }

    return 0;
}


void
ngx_queues_ticket_place(ngx_queues_ticket_t *ticket)
{
    ticket->has_place = 1;

    ngx_post_event(&ticket->event, &ngx_posted_events);
}


void
ngx_queues_gate_place_sent(ngx_queues_gate_t *gate)
{
    ngx_queue_t *waiting = &gate->waiting;

    ngx_queue_t          *q;
    ngx_queues_ticket_t  *ticket;

    for (q = ngx_queue_last(waiting); q != waiting; q = ngx_queue_prev(q)) {
        ticket = ngx_queue_data(q, ngx_queues_ticket_t, queue);

        if (ticket->has_place) {
            break;
        }

        if (ticket->is_sent) {
            ngx_queues_ticket_place(ticket);
        }
    }
}


void
ngx_queues_ticket_decide(ngx_queues_ticket_t *ticket,
    ngx_queues_gate_outcome_e outcome)
{
    ticket->outcome = outcome;
    ticket->has_place = 1;

    if (outcome == NGX_QUEUES_GATE_PASSED) {
        ngx_queues_ticket_set_state(ticket, NGX_QUEUES_TICKET_RUNNING);

    } else if (outcome == NGX_QUEUES_GATE_LOCAL) {
        ngx_queues_ticket_withdraw(ticket);
        ngx_queues_ticket_set_state(ticket, NGX_QUEUES_TICKET_RUNNING);
        ngx_queues_ticket_add_unsent(ticket);

    } else {
        ngx_queues_ticket_withdraw(ticket);
        ngx_queues_ticket_set_state(ticket, NGX_QUEUES_TICKET_NONE);
    }

    ngx_post_event(&ticket->event, &ngx_posted_events);
}


/* After an outage, Redis may not know yet what other workers have started. */

static ngx_uint_t
ngx_queues_gate_is_full_locally(ngx_queues_gate_t *gate)
{
    ngx_queues_gate_totals_t totals = ngx_queues_gate_totals(gate);

    return totals.local
           && totals.running >= gate->known.settings.max_concurrency;
}


void
ngx_queues_gate_decide(ngx_queues_gate_t *gate, uint64_t id,
    ngx_queues_gate_outcome_e outcome)
{
    ngx_rbtree_node_t    *node;
    ngx_queues_ticket_t  *ticket;

    node = gate->sent.root;

    while (node != &gate->sentinel && node->key != id) {
        node = (id < node->key) ? node->left : node->right;
    }

    if (node == &gate->sentinel) {
        return;
    }

    ticket = ngx_rbtree_data(node, ngx_queues_ticket_t, node);

    if (ticket->state != NGX_QUEUES_TICKET_WAITING) {
        return;
    }

    if (outcome == NGX_QUEUES_GATE_PASSED
        && ngx_queues_gate_is_full_locally(gate))
    {
        /* the next call returns the grant; a dead worker must not block it */

        gate->must_replace = 1;
        ngx_queues_gate_prune(gate);
        return;
    }

    ngx_queues_ticket_decide(ticket, outcome);
}


static void
ngx_queues_gate_unsend(ngx_queue_t *tickets)
{
    ngx_queue_t          *q;
    ngx_queues_ticket_t  *ticket;

    for (q = ngx_queue_head(tickets); q != tickets; q = ngx_queue_next(q)) {
        ticket = ngx_queue_data(q, ngx_queues_ticket_t, queue);

        ngx_queues_ticket_add_unsent(ticket);
    }
}


/* Marks the ticket as sent, and writes its kind and its name. */

static void
ngx_queues_ticket_send(ngx_queues_ticket_t *ticket, u_char *text)
{
    ngx_queues_gate_t *gate = ticket->gate;

    ngx_queue_remove(&ticket->unsent);

    ticket->is_sent = 1;
    ticket->node.key = ++ngx_queues_ticket_last_id;
    ngx_rbtree_insert(&gate->sent, &ticket->node);

    ngx_snprintf(ticket->name + NGX_QUEUES_GATE_GROUP_LEN,
                 NGX_QUEUES_GATE_TICKET_LEN - NGX_QUEUES_GATE_GROUP_LEN,
                 "%014L%014ui", ngx_queues_gate_time(gate, ticket->since),
                 ticket->node.key);

    text[0] = (ticket->state == NGX_QUEUES_TICKET_RUNNING) ? 'r'
              : ticket->has_place ? 'w' : 'n';

    ngx_memcpy(&text[1], ticket->name, NGX_QUEUES_GATE_TICKET_LEN);
}


void
ngx_queues_gate_collect(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_sync_t *call)
{
    ngx_uint_t            n;
    ngx_queues_ticket_t  *ticket;

    static ngx_str_t  finished[NGX_QUEUES_GATE_PER_CALL];
    static ngx_str_t  added[NGX_QUEUES_GATE_PER_CALL];
    static u_char     texts[NGX_QUEUES_GATE_PER_CALL]
                           [1 + NGX_QUEUES_GATE_TICKET_LEN];

    if (call->replaces) {
        gate->nfinished = 0;

        ngx_rbtree_init(&gate->sent, &gate->sentinel, ngx_rbtree_insert_value);
        ngx_queue_init(&gate->unsent);

        ngx_queues_gate_unsend(&gate->running);
        ngx_queues_gate_unsend(&gate->waiting);
    }

    for (n = 0; n < NGX_QUEUES_GATE_PER_CALL && gate->nfinished; n++) {
        finished[n].len = NGX_QUEUES_GATE_TICKET_LEN;
        finished[n].data = gate->finished
                           + --gate->nfinished * NGX_QUEUES_GATE_TICKET_LEN;
    }

    call->finished = (ngx_queues_list_t) { finished, n };

    for (n = 0; !ngx_queue_empty(&gate->unsent); n++) {
        ticket = ngx_queue_data(ngx_queue_head(&gate->unsent),
                                ngx_queues_ticket_t, unsent);

        if (n == NGX_QUEUES_GATE_PER_CALL) {
            call->is_partial = (ticket->state == NGX_QUEUES_TICKET_RUNNING);
            break;
        }

        /* a place depends on Redis's clock, which the first reply brings */

        if (gate->known.redis_ms == 0
            && ticket->state == NGX_QUEUES_TICKET_WAITING)
        {
            break;
        }

        ngx_queues_ticket_send(ticket, texts[n]);
        added[n] = (ngx_str_t) { sizeof(texts[n]), texts[n] };
    }

    call->added = (ngx_queues_list_t) { added, n };
}
