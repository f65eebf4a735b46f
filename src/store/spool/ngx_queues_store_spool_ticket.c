
#include "ngx_queues_store_spool_ticket.h"


/* seconds for which a worker keeps its id, so that old tickets can expire */
#define NGX_QUEUES_SPOOL_ID_LIFETIME  86400

/* slots in one hash, which Redis stores compactly up to this size */
#define NGX_QUEUES_SPOOL_PAGE         128

#define NGX_QUEUES_SPOOL_TICKET_MAX   (4 * (NGX_INT64_LEN + 1))


typedef struct {
    uint64_t      worker;
    time_t        since;
    uint64_t      serial;
    uint64_t      nslots;
    ngx_array_t  *free_slots;       /* uint64_t */
} ngx_queues_spool_issuer_t;


static ngx_queues_spool_issuer_t  ngx_queues_spool_issuer;


static ngx_int_t
ngx_queues_spool_renew_id(ngx_queues_spool_issuer_t *issuer)
{
    if (issuer->free_slots == NULL) {
        issuer->free_slots = ngx_array_create(ngx_cycle->pool,
                                              NGX_QUEUES_SPOOL_PAGE,
                                              sizeof(uint64_t));
    }

    if (issuer->free_slots == NULL
        || ngx_queues_store_random((u_char *) &issuer->worker, sizeof(uint64_t))
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    issuer->since = ngx_time();
    issuer->nslots = 0;
    issuer->free_slots->nelts = 0;

    return NGX_OK;
}


ngx_int_t
ngx_queues_spool_ticket_issue(ngx_queues_spool_ticket_t *ticket)
{
    ngx_queues_spool_issuer_t *issuer = &ngx_queues_spool_issuer;

    uint64_t  *slots;

    if ((issuer->nslots == 0
         || ngx_abs(ngx_time() - issuer->since) >= NGX_QUEUES_SPOOL_ID_LIFETIME)
        && ngx_queues_spool_renew_id(issuer) != NGX_OK)
    {
        return NGX_ERROR;
    }

    slots = issuer->free_slots->elts;

    ticket->worker = issuer->worker;
    ticket->serial = ++issuer->serial;
    ticket->slot = issuer->free_slots->nelts
                   ? slots[--issuer->free_slots->nelts] : issuer->nslots++;

    return NGX_OK;
}


void
ngx_queues_spool_ticket_advance(ngx_queues_spool_ticket_t *ticket)
{
    ticket->serial = ++ngx_queues_spool_issuer.serial;
}


void
ngx_queues_spool_ticket_release(ngx_queues_spool_ticket_t *ticket)
{
    uint64_t  *slot;

    if (ticket->worker != ngx_queues_spool_issuer.worker) {
        return;
    }

    slot = ngx_array_push(ngx_queues_spool_issuer.free_slots);

    if (slot) {
        *slot = ticket->slot;
    }
}


static u_char *
ngx_queues_spool_ticket_print(u_char *p, ngx_queues_spool_ticket_t *ticket)
{
    return ngx_sprintf(p, "%016xL%xL:%uL:%uL", ticket->worker,
                       ticket->slot / NGX_QUEUES_SPOOL_PAGE,
                       ticket->slot % NGX_QUEUES_SPOOL_PAGE, ticket->serial);
}


ngx_int_t
ngx_queues_spool_call(ngx_queues_spool_record_t *record,
    ngx_queues_spool_turn_t *turn, ngx_queues_store_done_pt done, void *data)
{
    ngx_uint_t is_replay = (turn != NULL);

    u_char                      *p, text[4 * NGX_QUEUES_SPOOL_TICKET_MAX];
    time_t                       offset;
    int64_t                      arrived, age;
    ngx_time_t                  *now;
    ngx_queues_store_send_t      message = record->message;
    ngx_queues_store_sending_t   send = record->send;
    ngx_queues_store_log_push_t  push = record->push;

    /* all files of a replay need the same offset, for their deduplication */

    if (ngx_queues_redis_clock_offset(&send.root, &offset) != NGX_OK
        && is_replay)
    {
        return NGX_AGAIN;
    }

    arrived = (int64_t) record->arrived + (int64_t) offset * 1000;

    p = ngx_queues_spool_ticket_print(text, &record->ticket);
    p = ngx_sprintf(p, " %L%s", ngx_max(arrived, 0), is_replay ? " r" : "");

    if (turn && turn->previous.serial) {
        p = ngx_queues_spool_ticket_print(p, &turn->previous);
    }

    if (turn && turn->own.serial) {
        *p++ = ' ';
        p = ngx_queues_spool_ticket_print(p, &turn->own);
    }

    send.ticket = (ngx_queues_store_ticket_t) { { p - text, text }, is_replay };

    if (push.nitems) {
        push.ticket = send.ticket;

        return ngx_queues_store_log_push(&send.root, &push, done, data);
    }

    /* a location's delay counts from the request */

    now = ngx_timeofday();
    age = ((int64_t) now->sec * 1000 + (int64_t) now->msec
           - (int64_t) record->arrived) / 1000;

    if (message.delay.kind == NGX_QUEUES_DELAY_SECONDS && age > 0) {
        message.delay.value -= ngx_min(age, message.delay.value);
    }

    send.messages = &message;
    send.n = 1;
    send.done = done;
    send.data = data;
    send.reserve = 1;
    send.random_tokens = 1;

    return ngx_queues_store_send(&send);
}
