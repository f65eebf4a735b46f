
/* Peek, and operations on messages by id.  Each call is one bounded step. */

#ifndef _NGX_QUEUES_STORE_LOOKUP_H_INCLUDED_
#define _NGX_QUEUES_STORE_LOOKUP_H_INCLUDED_


#include "../core/ngx_queues_store.h"


#define NGX_QUEUES_STORE_LOOKUP_MAX  100     /* ids per call */
#define NGX_QUEUES_STORE_CURSOR_MAX  320     /* bytes */

/* where the next step starts */
#define ngx_queues_store_cursor(result)  (&(result)->values[0].text)


typedef enum {
    NGX_QUEUES_STORE_LOOKUP_GET = 0,
    NGX_QUEUES_STORE_LOOKUP_DELETE,
    NGX_QUEUES_STORE_LOOKUP_REDRIVE
} ngx_queues_store_lookup_e;


typedef enum {
    NGX_QUEUES_STORE_LOOKUP_PENDING = '?',
    NGX_QUEUES_STORE_LOOKUP_DONE = '+',
    NGX_QUEUES_STORE_LOOKUP_EXPIRED = 'x',
    NGX_QUEUES_STORE_LOOKUP_NO_SOURCE = 's',
    NGX_QUEUES_STORE_LOOKUP_VISIBLE = 'v',
    NGX_QUEUES_STORE_LOOKUP_IN_FLIGHT = 'f',
    NGX_QUEUES_STORE_LOOKUP_DELAYED = 'd'
} ngx_queues_store_lookup_outcome_e;


/* a search in progress; it starts zeroed */
typedef struct {
    ngx_queues_store_lookup_e  action;
    ngx_str_t                  destination;  /* a ref; empty: the source */
    ngx_uint_t                 nids;
    u_char                     ids[NGX_QUEUES_STORE_LOOKUP_MAX]
                                  [NGX_QUEUES_BASE_UUID_LEN];
    u_char                     outcomes[NGX_QUEUES_STORE_LOOKUP_MAX];
    size_t                     cursor_len;
    u_char                     cursor[NGX_QUEUES_STORE_CURSOR_MAX];
} ngx_queues_store_lookup_t;


#pragma GCC visibility push(hidden)


/*
 * Up to 100 messages.  The cursor is empty at the start and at the end; an
 * invalid one gives NGX_QUEUES_STORE_LIMIT.
 */
ngx_int_t ngx_queues_store_peek(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_peek_e state, ngx_uint_t limit, ngx_str_t *cursor,
    ngx_queues_store_done_pt done, void *data);

/* Adds an id unless it repeats.  NGX_ERROR if it is no UUID or does not fit. */
ngx_int_t ngx_queues_store_lookup_add(ngx_queues_store_lookup_t *lookup,
    ngx_str_t *id);

/* Starts a step.  Its result has "remaining" and, for a get, the messages. */
ngx_int_t ngx_queues_store_lookup(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_lookup_t *lookup, ngx_queues_store_done_pt done,
    void *data);

/*
 * Records a successful step.  NGX_AGAIN if another is needed; after NGX_OK, the
 * ids that are still pending are not in the queue.
 */
ngx_int_t ngx_queues_store_lookup_advance(ngx_queues_store_lookup_t *lookup,
    ngx_queues_store_result_t *result);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_LOOKUP_H_INCLUDED_ */
