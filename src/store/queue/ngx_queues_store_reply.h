
/* Stored replies: see docs/internals/replies.md. */

#ifndef _NGX_QUEUES_STORE_REPLY_H_INCLUDED_
#define _NGX_QUEUES_STORE_REPLY_H_INCLUDED_


#include "ngx_queues_store_queue.h"
#include "../../base/message/ngx_queues_base_reply.h"


#define NGX_QUEUES_STORE_REPLY_NAME_MAX  80


typedef enum {
    NGX_QUEUES_STORE_REPLY_READY = 0,
    NGX_QUEUES_STORE_REPLY_TOO_LARGE,    /* the response was not stored */
    NGX_QUEUES_STORE_REPLY_PENDING,      /* the message is in the queue */
    NGX_QUEUES_STORE_REPLY_GONE,         /* neither a reply nor the message */
    NGX_QUEUES_STORE_REPLY_FOREIGN       /* either has another tag, or none */
} ngx_queues_store_reply_state_e;


/* A message and its owner.  The first three are those of the send's result. */
typedef struct {
    ngx_queues_store_place_t  place;
    ngx_queues_base_spot_t    spot;
    uint64_t                  seq;       /* 0: no FIFO queue */
    ngx_str_t                 group;     /* FIFO only: as in the send */
    u_char                    tag[NGX_QUEUES_BASE_REPLY_TAG_SIZE];
} ngx_queues_store_reply_ref_t;


typedef struct {
    uint64_t                  state;     /* ngx_queues_store_reply_state_e */
    ngx_str_t                 text;      /* the stored form */
    ngx_queues_base_reply_t   reply;     /* if ready; its headers are checked */
} ngx_queues_store_reply_t;


#pragma GCC visibility push(hidden)


/*
 * Reads without writing or scanning; result->reply is ngx_queues_store_reply_t.
 * A missing or purged queue gives GONE.  To check the owner of a duplicate,
 * pass the first message's position and the duplicate's tag.
 */
ngx_queues_store_declare(ngx_queues_store_reply_get,
                         ngx_queues_store_reply_ref_t);

/*
 * Prints the name that is published on root:w when the message gets its reply,
 * is dead-lettered or is deleted by id.  It has no colon, and is no queue's id.
 * A plain ack, a purge and expiry publish nothing, so read again when a wait
 * ends.
 */
u_char *ngx_queues_store_reply_name(u_char *p,
    const ngx_queues_store_reply_ref_t *ref);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_REPLY_H_INCLUDED_ */
