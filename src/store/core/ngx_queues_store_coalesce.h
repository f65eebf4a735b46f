
/* What the two halves of coalescing share. */

#ifndef _NGX_QUEUES_STORE_COALESCE_H_INCLUDED_
#define _NGX_QUEUES_STORE_COALESCE_H_INCLUDED_


#include "ngx_queues_store_call.h"


/* limits of a batch; the number of calls is even, so that pairs fit */
#define NGX_QUEUES_COALESCE_CALLS      64
#define NGX_QUEUES_COALESCE_MESSAGES   128
#define NGX_QUEUES_COALESCE_BYTES      65536


typedef struct ngx_queues_coalesce_batch_s  ngx_queues_coalesce_batch_t;

/* a function of a project; exists while it has a batch */

typedef struct {
    ngx_str_node_t                node;         /* str is the project's root */
    const char                   *function;
    ngx_uint_t                    durable;      /* unsigned  durable:1; */
    ngx_queues_coalesce_batch_t  *open;
    ngx_uint_t                    outstanding;
    ngx_event_t                   flush;
} ngx_queues_coalescer_t;


typedef struct {
    ngx_queues_store_call_t      *call;
    ngx_uint_t                    merged;       /* into the previous entry */
    ngx_uint_t                    nargs;
    ngx_str_t                     args[];
} ngx_queues_coalesce_entry_t;


struct ngx_queues_coalesce_batch_s {
    ngx_queues_coalescer_t       *coalescer;
    ngx_pool_t                   *pool;
    ngx_msec_t                    started;
    size_t                        bytes;
    ngx_uint_t                    nargs;
    ngx_uint_t                    messages;
    ngx_uint_t                    ncalls;
    ngx_uint_t                    nleading;     /* the first entries */
    ngx_uint_t                    polled;       /* ncalls at the last poll */
    ngx_queues_coalesce_entry_t  *entries[NGX_QUEUES_COALESCE_CALLS];
};


#pragma GCC visibility push(hidden)


/* Copies a call's arguments, of so many bytes, into the open or a new batch. */
ngx_int_t ngx_queues_coalesce_add(ngx_queues_coalescer_t *coalescer,
    ngx_queues_store_call_t *call, ngx_str_t *args, ngx_uint_t nargs,
    size_t bytes);

/* "done" gets the batch.  A lone call is sent as its ordinary function. */
ngx_int_t ngx_queues_coalesce_send(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_redis_done_pt done);

/* Ends each of several calls with its part of the reply, or sends it again. */
void ngx_queues_coalesce_dispatch(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_redis_reply_t *reply);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_COALESCE_H_INCLUDED_ */
