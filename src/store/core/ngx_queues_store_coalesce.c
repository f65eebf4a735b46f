
/*
 * Combines concurrent calls of one function on one project into one call of
 * FUNCTION_many, and decides when to send it.
 *
 * A batch is sent at the end of the event loop iteration.  While an earlier
 * batch is outstanding, it collects more calls until that reply arrives.
 *
 * A batch collects for at most 2 ms.  Requests for one queue share its reads
 * and writes, but Pub/Sub requests share only the call.
 */

#include "ngx_queues_store_coalesce.h"
#include "../../net/ngx_queues_net_buffer.h"


/* messages from which a larger batch saves little */
#define NGX_QUEUES_COALESCE_SMALL      32

/* per call: the number is sent as one byte */
#define NGX_QUEUES_COALESCE_ARGS       255

/* ms after which a batch stops waiting for a slow or distant Redis */
#define NGX_QUEUES_COALESCE_HOLD       2


static ngx_queues_coalescer_t *ngx_queues_coalesce_find(
    ngx_queues_store_call_t *call, const char *function);
static void ngx_queues_coalesce_schedule(ngx_queues_coalescer_t *coalescer);
static void ngx_queues_coalesce_flush_handler(ngx_event_t *ev);
static ngx_int_t ngx_queues_coalesce_flush(ngx_queues_coalescer_t *coalescer);
static void ngx_queues_coalesce_close(ngx_queues_coalescer_t *coalescer);
static void ngx_queues_coalesce_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);


static ngx_rbtree_node_t  ngx_queues_coalesce_sentinel;

static ngx_rbtree_t  ngx_queues_coalescers = {
    &ngx_queues_coalesce_sentinel,
    &ngx_queues_coalesce_sentinel,
    ngx_str_rbtree_insert_value
};


ngx_int_t
ngx_queues_store_call_coalesce(ngx_queues_store_call_t *call, ngx_str_t *args,
    ngx_uint_t nargs)
{
    ngx_uint_t messages = call->messages;

    size_t                        bytes;
    ngx_int_t                     rc;
    ngx_uint_t                    i, alone;
    ngx_queues_coalescer_t       *coalescer;
    ngx_queues_coalesce_batch_t  *batch;

    coalescer = ngx_queues_coalesce_find(call,
                              call->follows ? call->follows->name
                                            : ngx_queues_store_call_name(call));
    if (coalescer == NULL) {
        ngx_queues_store_call_free(call);
        return NGX_ERROR;
    }

    bytes = 0;

    for (i = 0; i < nargs; i++) {
        bytes += args[i].len;
    }

    /* an exiting worker does not wait for posted events */

    alone = (bytes > NGX_QUEUES_COALESCE_BYTES / 2
             || messages > NGX_QUEUES_COALESCE_MESSAGES / 2
             || nargs > NGX_QUEUES_COALESCE_ARGS
             || ngx_exiting || ngx_terminate);

    batch = coalescer->open;

    if (batch
        && (alone
            || batch->ncalls == NGX_QUEUES_COALESCE_CALLS
            || batch->messages + messages > NGX_QUEUES_COALESCE_MESSAGES
            || batch->bytes + bytes > NGX_QUEUES_COALESCE_BYTES)
        && ngx_queues_coalesce_flush(coalescer) != NGX_OK)
    {
        ngx_queues_store_call_free(call);
        return NGX_ERROR;
    }

    if (alone) {
        rc = ngx_queues_store_call_start(call, args, nargs);

    } else {
        rc = ngx_queues_coalesce_add(coalescer, call, args, nargs, bytes);

        if (rc == NGX_OK) {
            coalescer->open->messages += messages;

        } else {
            ngx_queues_store_call_free(call);
        }
    }

    ngx_queues_coalesce_schedule(coalescer);

    return rc;
}


static ngx_queues_coalescer_t *
ngx_queues_coalesce_find(ngx_queues_store_call_t *call, const char *function)
{
    uint32_t                 hash;
    ngx_str_t               *root;
    ngx_queues_coalescer_t  *coalescer;

    root = &call->root;

    /* the address of the literal keeps the functions of one root apart */

    hash = ngx_murmur_hash2(root->data, root->len)
           ^ (uint32_t) (uintptr_t) function;

    coalescer = (ngx_queues_coalescer_t *)
                    ngx_str_rbtree_lookup(&ngx_queues_coalescers, root, hash);
    if (coalescer) {
        return coalescer;
    }

    coalescer = ngx_calloc(sizeof(ngx_queues_coalescer_t) + root->len,
                           ngx_cycle->log);
    if (coalescer == NULL) {
        return NULL;
    }

    coalescer->node.node.key = hash;
    coalescer->node.str.len = root->len;
    coalescer->node.str.data = (u_char *) &coalescer[1];
    ngx_memcpy(coalescer->node.str.data, root->data, root->len);

    coalescer->function = function;
    coalescer->durable = call->durable;

    coalescer->flush.handler = ngx_queues_coalesce_flush_handler;
    coalescer->flush.data = coalescer;
    coalescer->flush.log = ngx_cycle->log;

    ngx_rbtree_insert(&ngx_queues_coalescers, &coalescer->node.node);

    return coalescer;
}


/* Arranges for the open batch to be sent, or frees an idle coalescer. */

static void
ngx_queues_coalesce_schedule(ngx_queues_coalescer_t *coalescer)
{
    if (coalescer->outstanding) {

        if (coalescer->open && !coalescer->flush.timer_set) {
            ngx_add_timer(&coalescer->flush, NGX_QUEUES_COALESCE_HOLD);
        }

    } else if (coalescer->open) {
        ngx_post_event(&coalescer->flush, &ngx_posted_events);

    } else {
        ngx_rbtree_delete(&ngx_queues_coalescers, &coalescer->node.node);
        ngx_free(coalescer);
    }
}


static void
ngx_queues_coalesce_flush_handler(ngx_event_t *ev)
{
    ngx_queues_coalescer_t       *coalescer;
    ngx_queues_coalesce_batch_t  *batch;

    coalescer = ev->data;
    batch = coalescer->open;

    /*
     * Under load, more requests have arrived during this iteration.  A small
     * batch that is still growing polls for them once more, without blocking.
     */

    if ((batch->ncalls - batch->nleading > 1 || ev->timer_set)
        && batch->ncalls > batch->polled
        && batch->messages < NGX_QUEUES_COALESCE_SMALL
        && ngx_current_msec - batch->started < NGX_QUEUES_COALESCE_HOLD
        && !ngx_exiting && !ngx_terminate)
    {
        batch->polled = batch->ncalls;

        /* only a timer keeps the worker from exiting meanwhile */

        ngx_add_timer(ev, NGX_QUEUES_COALESCE_HOLD);
        ngx_post_event(ev, &ngx_posted_next_events);
        return;
    }

    if (ngx_queues_coalesce_flush(coalescer) != NGX_OK) {
        ngx_queues_coalesce_close(coalescer);
        ngx_queues_coalesce_done(batch, NGX_QUEUES_REDIS_DOWN, NULL);
    }
}


/* Sends the open batch.  After NGX_ERROR, it is still open and scheduled. */

static ngx_int_t
ngx_queues_coalesce_flush(ngx_queues_coalescer_t *coalescer)
{
    if (ngx_queues_coalesce_send(coalescer->open, ngx_queues_coalesce_done)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_coalesce_close(coalescer);

    return NGX_OK;
}


static void
ngx_queues_coalesce_close(ngx_queues_coalescer_t *coalescer)
{
    coalescer->open = NULL;
    coalescer->outstanding++;

    ngx_queues_net_event_cancel(&coalescer->flush);
}


static void
ngx_queues_coalesce_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_coalesce_batch_t *batch = data;

    ngx_uint_t               i;
    ngx_queues_coalescer_t  *coalescer;

    coalescer = batch->coalescer;

    if (rc == NGX_QUEUES_REDIS_OK && batch->ncalls > 1) {
        ngx_queues_coalesce_dispatch(batch, reply);

    } else {
        for (i = 0; i < batch->ncalls; i++) {
            ngx_queues_store_call_done(batch->entries[i]->call, rc, reply);
        }
    }

    if (rc == NGX_QUEUES_REDIS_TIMEOUT) {
        return;                         /* the late reply or LOST follows */
    }

    ngx_queues_net_buffer_release(batch->bytes);
    ngx_destroy_pool(batch->pool);

    coalescer->outstanding--;

    if (coalescer->open && (ngx_exiting || ngx_terminate)) {
        coalescer->flush.handler(&coalescer->flush);
        return;
    }

    ngx_queues_coalesce_schedule(coalescer);
}
