
/* Tickets let Redis store a request once: see redis/lib/ticket.lua. */

#ifndef _NGX_QUEUES_STORE_SPOOL_TICKET_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_TICKET_H_INCLUDED_


#include "ngx_queues_store_spool_format.h"


#pragma GCC visibility push(hidden)

ngx_int_t ngx_queues_spool_ticket_issue(ngx_queues_spool_ticket_t *ticket);

/* Lets a later ticket use the slot.  Never for one that may be in a file. */
void ngx_queues_spool_ticket_release(ngx_queues_spool_ticket_t *ticket);

/*
 * Sends a record to Redis with its ticket.  It must live until done is called.
 * A replay can name a ticket that must be stored first.  It gets NGX_AGAIN until
 * this worker has reached Redis.
 */
ngx_int_t ngx_queues_spool_call(ngx_queues_spool_record_t *record,
    ngx_uint_t is_replay, ngx_queues_spool_ticket_t *predecessor,
    ngx_queues_store_done_pt done, void *data);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_TICKET_H_INCLUDED_ */
