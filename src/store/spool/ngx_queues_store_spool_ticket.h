
/* Tickets let Redis store a request once: see redis/lib/ticket.lua. */

#ifndef _NGX_QUEUES_STORE_SPOOL_TICKET_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_TICKET_H_INCLUDED_


#include "ngx_queues_store_spool_format.h"


/* the tickets that keep a batch in order; each has the serial 0 if unused */
typedef struct {
    ngx_queues_spool_ticket_t  previous;    /* must be stored */
    ngx_queues_spool_ticket_t  own;         /* is then stored too */
} ngx_queues_spool_turn_t;


#pragma GCC visibility push(hidden)

ngx_int_t ngx_queues_spool_ticket_issue(ngx_queues_spool_ticket_t *ticket);

/* Replaces a ticket with a later one of its slot. */
void ngx_queues_spool_ticket_advance(ngx_queues_spool_ticket_t *ticket);

/* Lets a later ticket use the slot.  Never for one that may be in a file. */
void ngx_queues_spool_ticket_release(ngx_queues_spool_ticket_t *ticket);

/*
 * Sends a record to Redis with its ticket.  It must live until done is called.
 * Only a replay has a turn.  It gets NGX_AGAIN until the worker has reached Redis.
 */
ngx_int_t ngx_queues_spool_call(ngx_queues_spool_record_t *record,
    ngx_queues_spool_turn_t *turn, ngx_queues_store_done_pt done, void *data);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_TICKET_H_INCLUDED_ */
