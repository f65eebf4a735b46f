
/* Peek, and operations by id or job key.  Each call is one bounded step. */

#ifndef _NGX_QUEUES_STORE_LOOKUP_H_INCLUDED_
#define _NGX_QUEUES_STORE_LOOKUP_H_INCLUDED_


#include "ngx_queues_store_queue.h"


#define NGX_QUEUES_STORE_LOOKUP_MAX  100     /* ids per call */
#define NGX_QUEUES_STORE_CURSOR_MAX  320     /* bytes */


typedef enum {
    NGX_QUEUES_STORE_LOOKUP_PENDING = '?',
    NGX_QUEUES_STORE_LOOKUP_DONE = '+',
    NGX_QUEUES_STORE_LOOKUP_EXPIRED = 'x',
    NGX_QUEUES_STORE_LOOKUP_NO_SOURCE = 's',
    NGX_QUEUES_STORE_LOOKUP_FINISHED = 'e',
    NGX_QUEUES_STORE_LOOKUP_VISIBLE = 'v',
    NGX_QUEUES_STORE_LOOKUP_IN_FLIGHT = 'f',
    NGX_QUEUES_STORE_LOOKUP_RETRYING = 'w',     /* only as a peek's state */
    NGX_QUEUES_STORE_LOOKUP_RUNNING = 'r',      /* likewise */
    NGX_QUEUES_STORE_LOOKUP_DELAYED = 'd'
} ngx_queues_store_lookup_outcome_e;


typedef struct {
    ngx_str_t                     ref;
    ngx_str_t                     state;        /* one of the letters above */
    uint64_t                      limit;        /* up to 100 */
    ngx_str_t                     cursor;       /* empty at first */
} ngx_queues_store_peek_t;


/* the reply to a step; a peek has only the cursor and the messages */
typedef struct {
    ngx_queues_store_received_t   received;     /* must be first */
    ngx_str_t                     cursor;       /* empty at the end */
    ngx_str_t                     outcomes;     /* a letter per pending id */
    ngx_uint_t                    more;
    int64_t                       remaining;    /* visible messages */
    ngx_str_t                     retries;      /* parsed into the messages */
    ngx_str_t                     redriven;     /* a UUID, in a get by key */
} ngx_queues_store_scan_t;


typedef struct {
    ngx_str_t                     ref;
    ngx_str_t                     cursor;       /* empty at first */
    uint64_t                      limit;
    uint64_t                      remaining;    /* of the previous step */
} ngx_queues_store_run_now_t;


typedef struct {
    ngx_str_t                     cursor;       /* empty at the end */
    uint64_t                      due;
    uint64_t                      remaining;    /* so far */
} ngx_queues_store_run_now_reply_t;


typedef struct {
    ngx_str_t                     ref;
    ngx_str_t                     key;
} ngx_queues_store_key_get_t;


typedef struct {
    ngx_str_t                     ref;
    ngx_queues_list_t             keys;         /* distinct strings */
} ngx_queues_store_key_delete_t;


typedef struct {
    int64_t                       remaining;    /* visible messages */
    ngx_queues_list_t             outcomes;     /* see redis/keyed/calls.lua */
} ngx_queues_store_keys_deleted_t;


/* a search in progress; it starts zeroed */
typedef struct {
    const ngx_queues_function_t  *function;
    ngx_str_t                     destination;  /* a ref; empty: the source */
    ngx_uint_t                    nids;
    u_char                        ids[NGX_QUEUES_STORE_LOOKUP_MAX]
                                     [NGX_QUEUES_BASE_UUID_LEN];
    u_char                        outcomes[NGX_QUEUES_STORE_LOOKUP_MAX];
    size_t                        cursor_len;
    u_char                        cursor[NGX_QUEUES_STORE_CURSOR_MAX];
} ngx_queues_store_lookup_t;


#pragma GCC visibility push(hidden)


/* An invalid cursor gives NGX_QUEUES_STORE_LIMIT. */
ngx_queues_store_declare(ngx_queues_store_peek, ngx_queues_store_peek_t);

/* Makes up to "limit" waiting retries due, and counts the others. */
ngx_queues_store_declare(ngx_queues_store_run_now, ngx_queues_store_run_now_t);

/* The reply of the first is that of a peek, without a cursor. */
ngx_queues_store_declare(ngx_queues_store_key_get, ngx_queues_store_key_get_t);
ngx_queues_store_declare(ngx_queues_store_key_delete,
    ngx_queues_store_key_delete_t);

/* the functions of a search */
extern const ngx_queues_function_t  ngx_queues_store_message_get_function;
extern const ngx_queues_function_t  ngx_queues_store_message_delete_function;
extern const ngx_queues_function_t  ngx_queues_store_message_redrive_function;
extern const ngx_queues_function_t  ngx_queues_store_message_run_now_function;

/* Adds an id unless it repeats.  NGX_ERROR if it is no UUID or does not fit. */
ngx_int_t ngx_queues_store_lookup_add(ngx_queues_store_lookup_t *lookup,
    ngx_str_t *id);

/* Restarts a search for one id, at the place where it has found the message. */
void ngx_queues_store_lookup_pin(ngx_queues_store_lookup_t *lookup,
    ngx_queues_base_spot_t *spot);

/* Starts a step.  Only the reply of a get has messages. */
ngx_int_t ngx_queues_store_lookup(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_lookup_t *lookup, ngx_queues_store_done_pt done,
    void *data);

/*
 * Records a successful step.  NGX_AGAIN if another is needed; after NGX_OK, the
 * ids that are still pending are not in the queue.
 */
ngx_int_t ngx_queues_store_lookup_advance(ngx_queues_store_lookup_t *lookup,
    ngx_queues_store_scan_t *scan);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_LOOKUP_H_INCLUDED_ */
