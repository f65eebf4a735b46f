
/*
 * Pub/Sub: pulls, and the lease checks of streams (redis/pubsub/stream.lua).
 */

#ifndef _NGX_QUEUES_STORE_PULL_H_INCLUDED_
#define _NGX_QUEUES_STORE_PULL_H_INCLUDED_


#include "ngx_queues_store_pubsub.h"


/* the pulls of a stream have consecutive tokens, and so the same tag */
#define ngx_queues_store_stream_tag(token)  ((token) >> 20)


typedef struct {
    ngx_uint_t                max;
    int64_t                   wait;          /* seconds */
    size_t                    bytes;         /* stop after these; 0: default */

    /* streams only; a deadline of 0 means another kind of pull */
    int64_t                   deadline;      /* seconds */
    uint64_t                  token;
    uint64_t                  owner;         /* of the tag's mailbox */
} ngx_queues_store_pull_t;


typedef enum {
    NGX_QUEUES_STORE_MAILBOX_KEPT = 0,
    NGX_QUEUES_STORE_MAILBOX_CREATED,
    NGX_QUEUES_STORE_MAILBOX_TAKEN
} ngx_queues_store_mailbox_e;


#pragma GCC visibility push(hidden)


/*
 * Leases messages, which are in the result as those of a receive are.  The
 * messageId is made from message->origin.spot.  Messages that arrive after a
 * timeout are released here.
 */
ngx_int_t ngx_queues_store_sub_pull(ngx_str_t *root, ngx_str_t *name,
    ngx_queues_store_pull_t *pull, ngx_queues_store_done_pt done, void *data);

/* Gives a stream a random first token and owner. */
ngx_int_t ngx_queues_store_stream_init(ngx_queues_store_pull_t *pull);

/* result->values has the reply of sub_leases. */
ngx_int_t ngx_queues_store_sub_leases(ngx_str_t *root, ngx_str_t *name,
    ngx_queues_store_pull_t *pull, ngx_queues_store_receipt_t *receipts,
    ngx_uint_t n, ngx_queues_store_done_pt done, void *data);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_PULL_H_INCLUDED_ */
