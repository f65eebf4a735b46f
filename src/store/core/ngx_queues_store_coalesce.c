
/*
 * Combines concurrent calls of one function on one project into one call of
 * FUNCTION_many.  redis/lib/coalesce.lua describes its arguments and reply.
 *
 * A batch is sent at the end of the event loop iteration.  While an earlier
 * batch is outstanding, it collects more calls until that reply arrives.
 *
 * Redis pays for each argument and reply element, so calls that differ only in
 * their last argument can be merged into one request.
 */

#include "ngx_queues_store_call.h"
#include "../../net/ngx_queues_net_buffer.h"


/* limits of a batch */
#define NGX_QUEUES_COALESCE_CALLS      64
#define NGX_QUEUES_COALESCE_MESSAGES   128
#define NGX_QUEUES_COALESCE_BYTES      65536

/* messages from which a larger batch saves little */
#define NGX_QUEUES_COALESCE_SMALL      32

/* per call: the number is sent as one byte */
#define NGX_QUEUES_COALESCE_ARGS       255

/* ms after which a batch stops waiting for a slow or distant Redis */
#define NGX_QUEUES_COALESCE_HOLD       2

#define NGX_QUEUES_COALESCE_NAME_MAX   64

/* markers in the reply */
#define NGX_QUEUES_COALESCE_DEFERRED   (-1)
#define NGX_QUEUES_COALESCE_INTEGER    (-2)
#define NGX_QUEUES_COALESCE_SHARED     (-3)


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
    ngx_uint_t                    polled;       /* ncalls at the last poll */
    ngx_queues_coalesce_entry_t  *entries[NGX_QUEUES_COALESCE_CALLS];
};


static ngx_queues_coalescer_t *ngx_queues_coalesce_find(
    ngx_queues_store_call_t *call, const char *function);
static void ngx_queues_coalesce_schedule(ngx_queues_coalescer_t *coalescer);
static ngx_queues_coalesce_batch_t *ngx_queues_coalesce_open(
    ngx_queues_coalescer_t *coalescer);
static ngx_int_t ngx_queues_coalesce_add(ngx_queues_coalescer_t *coalescer,
    ngx_queues_store_call_t *call, ngx_str_t *args, ngx_uint_t nargs,
    size_t bytes);
static void ngx_queues_coalesce_insert(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_coalesce_entry_t *entry);
static ngx_uint_t ngx_queues_coalesce_can_merge(
    ngx_queues_coalesce_entry_t *one, ngx_queues_coalesce_entry_t *other);
static void ngx_queues_coalesce_flush_handler(ngx_event_t *ev);
static ngx_int_t ngx_queues_coalesce_flush(ngx_queues_coalescer_t *coalescer);
static ngx_int_t ngx_queues_coalesce_send_many(
    ngx_queues_coalesce_batch_t *batch);
static void ngx_queues_coalesce_close(ngx_queues_coalescer_t *coalescer);
static ngx_int_t ngx_queues_coalesce_send(ngx_queues_coalesce_batch_t *batch,
    const char *function, ngx_str_t *args, ngx_uint_t nargs,
    ngx_queues_redis_done_pt done, void *data);
static void ngx_queues_coalesce_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);
static void ngx_queues_coalesce_dispatch(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_redis_reply_t *reply);
static ngx_int_t ngx_queues_coalesce_next(ngx_queues_redis_reply_t *reply,
    ngx_uint_t *position, ngx_queues_redis_reply_t *part);
static void ngx_queues_coalesce_reply(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *part);


static ngx_rbtree_node_t  ngx_queues_coalesce_sentinel;

static ngx_rbtree_t  ngx_queues_coalescers = {
    &ngx_queues_coalesce_sentinel,
    &ngx_queues_coalesce_sentinel,
    ngx_str_rbtree_insert_value
};


ngx_int_t
ngx_queues_store_call_coalesce(ngx_queues_store_call_t *call,
    const char *function, ngx_str_t *args, ngx_uint_t nargs,
    ngx_uint_t messages)
{
    size_t                        bytes;
    ngx_int_t                     rc;
    ngx_uint_t                    i, alone;
    ngx_queues_coalescer_t       *coalescer;
    ngx_queues_coalesce_batch_t  *batch;

    coalescer = ngx_queues_coalesce_find(call, function);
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
        rc = ngx_queues_store_call_start(call, function, args, nargs);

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


static ngx_queues_coalesce_batch_t *
ngx_queues_coalesce_open(ngx_queues_coalescer_t *coalescer)
{
    ngx_pool_t                   *pool;
    ngx_queues_coalesce_batch_t  *batch;

    pool = ngx_create_pool(ngx_pagesize, ngx_cycle->log);
    if (pool == NULL) {
        return NULL;
    }

    batch = ngx_pcalloc(pool, sizeof(ngx_queues_coalesce_batch_t));

    if (batch == NULL) {
        ngx_destroy_pool(pool);
        return NULL;
    }

    batch->coalescer = coalescer;
    batch->pool = pool;
    batch->started = ngx_current_msec;

    return batch;
}


static ngx_int_t
ngx_queues_coalesce_add(ngx_queues_coalescer_t *coalescer,
    ngx_queues_store_call_t *call, ngx_str_t *args, ngx_uint_t nargs,
    size_t bytes)
{
    u_char                       *p;
    ngx_uint_t                    i;
    ngx_queues_coalesce_entry_t  *entry;
    ngx_queues_coalesce_batch_t  *batch;

    batch = coalescer->open ? coalescer->open
                            : ngx_queues_coalesce_open(coalescer);
    if (batch == NULL) {
        return NGX_ERROR;
    }

    entry = ngx_palloc(batch->pool, sizeof(ngx_queues_coalesce_entry_t)
                                    + nargs * sizeof(ngx_str_t) + bytes);
    if (entry == NULL) {

        if (batch->ncalls == 0) {
            ngx_destroy_pool(batch->pool);
        }

        return NGX_ERROR;
    }

    entry->call = call;
    entry->merged = 0;
    entry->nargs = nargs;

    p = (u_char *) &entry->args[nargs];

    for (i = 0; i < nargs; i++) {
        entry->args[i].data = p;
        entry->args[i].len = args[i].len;

        if (args[i].len) {
            p = ngx_cpymem(p, args[i].data, args[i].len);
        }
    }

    ngx_queues_coalesce_insert(batch, entry);

    batch->nargs += nargs;
    batch->bytes += bytes;

    ngx_queues_net_buffer_add(bytes);

    call->shares_reply = 1;
    coalescer->open = batch;

    return NGX_OK;
}


/* Adds an entry after the last one that it can merge with, or at the end. */

static void
ngx_queues_coalesce_insert(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_coalesce_entry_t *entry)
{
    ngx_uint_t                     at;
    ngx_queues_coalesce_entry_t  **entries;

    entries = batch->entries;
    at = entry->call->merge ? batch->ncalls : 0;

    while (at && !ngx_queues_coalesce_can_merge(entries[at - 1], entry)) {
        at--;
    }

    if (at) {
        entry->merged = 1;

        ngx_memmove(&entries[at + 1], &entries[at],
                    (batch->ncalls - at) * sizeof(entries[0]));

    } else {
        at = batch->ncalls;
    }

    entries[at] = entry;
    batch->ncalls++;
}


static ngx_uint_t
ngx_queues_coalesce_can_merge(ngx_queues_coalesce_entry_t *one,
    ngx_queues_coalesce_entry_t *other)
{
    ngx_uint_t  i;

    if (!one->call->merge || one->nargs != other->nargs) {
        return 0;
    }

    for (i = 0; i + 1 < one->nargs; i++) {
        if (one->args[i].len != other->args[i].len) {
            return 0;
        }
    }

    /* the arguments of an entry are contiguous */

    return ngx_memcmp(one->args[0].data, other->args[0].data,
                      one->args[i].data - one->args[0].data)
           == 0;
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

    if ((batch->ncalls > 1 || ev->timer_set)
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
    ngx_int_t                     rc;
    ngx_queues_coalesce_entry_t  *first;
    ngx_queues_coalesce_batch_t  *batch;

    batch = coalescer->open;
    first = batch->entries[0];

    if (batch->ncalls == 1) {
        rc = ngx_queues_coalesce_send(batch, coalescer->function, first->args,
                                      first->nargs, ngx_queues_coalesce_done,
                                      batch);

    } else {
        rc = ngx_queues_coalesce_send_many(batch);
    }

    if (rc == NGX_OK) {
        ngx_queues_coalesce_close(coalescer);
    }

    return rc;
}


static ngx_int_t
ngx_queues_coalesce_send_many(ngx_queues_coalesce_batch_t *batch)
{
    u_char                       *p;
    u_char                        name[NGX_QUEUES_COALESCE_NAME_MAX];
    u_char                        counts[NGX_QUEUES_COALESCE_CALLS];
    ngx_str_t                    *args, *last, *value;
    ngx_uint_t                    i, first;
    ngx_queues_coalesce_entry_t  *entry;

    static u_char  joined[NGX_QUEUES_COALESCE_BYTES
                          + NGX_QUEUES_COALESCE_CALLS];

    args = ngx_palloc(batch->pool, (1 + batch->nargs) * sizeof(ngx_str_t));
    if (args == NULL) {
        return NGX_ERROR;
    }

    args[0].data = counts;
    args[0].len = batch->ncalls;

    last = args;
    p = joined;
    first = 0;

    for (i = 0; i < batch->ncalls; i++) {
        entry = batch->entries[i];

        if (!entry->merged) {
            first = i;
            counts[i] = (u_char) entry->nargs;

            ngx_memcpy(last + 1, entry->args, entry->nargs * sizeof(ngx_str_t));
            last += entry->nargs;
            continue;
        }

        counts[i] = 0;
        value = &entry->args[entry->nargs - 1];

        if (entry->call->merge == NGX_QUEUES_STORE_MERGE_ARGS) {
            counts[first]++;
            *++last = *value;
            continue;
        }

        if (i == first + 1) {
            p = ngx_cpymem(p, last->data, last->len);
            last->data = p - last->len;
        }

        *p++ = ' ';
        p = ngx_cpymem(p, value->data, value->len);

        last->len = p - last->data;
    }

    *ngx_snprintf(name, sizeof(name) - 1, "%s_many", batch->coalescer->function)
        = '\0';

    return ngx_queues_coalesce_send(batch, (char *) name, args, last - args + 1,
                                    ngx_queues_coalesce_done, batch);
}


static void
ngx_queues_coalesce_close(ngx_queues_coalescer_t *coalescer)
{
    coalescer->open = NULL;
    coalescer->outstanding++;

    if (coalescer->flush.timer_set) {
        ngx_del_timer(&coalescer->flush);
    }

    if (coalescer->flush.posted) {
        ngx_delete_posted_event(&coalescer->flush);
    }
}


static ngx_int_t
ngx_queues_coalesce_send(ngx_queues_coalesce_batch_t *batch,
    const char *function, ngx_str_t *args, ngx_uint_t nargs,
    ngx_queues_redis_done_pt done, void *data)
{
    return ngx_queues_redis_call_since(function, &batch->coalescer->node.str,
                                       args, nargs, batch->coalescer->durable,
                                       batch->started, done, data);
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

    if (reply) {
        ngx_queues_redis_reply_free(reply);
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


static void
ngx_queues_coalesce_dispatch(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_redis_reply_t *reply)
{
    ngx_int_t                     rc;
    ngx_uint_t                    i, position;
    ngx_queues_store_call_t      *call;
    ngx_queues_redis_reply_t      part;
    ngx_queues_store_shared_t     shared;
    ngx_queues_coalesce_entry_t  *entry;

    ngx_queues_store_damage(&batch->coalescer->node.str, reply);

    rc = NGX_AGAIN;
    position = 0;

    for (i = 0; i < batch->ncalls; i++) {
        entry = batch->entries[i];
        call = entry->call;

        if (entry->merged
            && position < reply->nelts
            && reply->elts[position].type == NGX_QUEUES_REDIS_INTEGER
            && reply->elts[position].integer == NGX_QUEUES_COALESCE_SHARED)
        {
            position++;

        } else {
            rc = ngx_queues_coalesce_next(reply, &position, &part);

            part.pool = reply->pool;
            shared.taken = 0;
        }

        if (rc == NGX_OK) {
            call->shared = call->merge ? &shared : NULL;

            ngx_queues_coalesce_reply(call, &part);
            continue;
        }

        /* the batch reached its work limit before this call ran */

        call->shares_reply = 0;

        if (call->answered
            || ngx_queues_coalesce_send(batch, batch->coalescer->function,
                                        entry->args, entry->nargs,
                                        ngx_queues_store_call_done, call)
               != NGX_OK)
        {
            ngx_queues_store_call_done(call, NGX_QUEUES_REDIS_DOWN, NULL);
        }
    }
}


/*
 * Takes one call's part of the reply, or returns NGX_AGAIN if the call did not
 * run.  A malformed part becomes nil, which the call's parser rejects.
 */

static ngx_int_t
ngx_queues_coalesce_next(ngx_queues_redis_reply_t *reply, ngx_uint_t *position,
    ngx_queues_redis_reply_t *part)
{
    ngx_uint_t                 left;
    ngx_queues_redis_reply_t  *head;

    ngx_memzero(part, sizeof(ngx_queues_redis_reply_t));

    if (*position == reply->nelts) {
        return NGX_OK;
    }

    head = &reply->elts[(*position)++];
    left = reply->nelts - *position;

    if (head->type != NGX_QUEUES_REDIS_INTEGER) {
        *part = *head;

    } else if (head->integer == NGX_QUEUES_COALESCE_DEFERRED) {
        return NGX_AGAIN;

    } else if (head->integer == NGX_QUEUES_COALESCE_INTEGER && left) {
        *part = reply->elts[(*position)++];

    } else if ((uint64_t) head->integer <= left) {
        part->type = NGX_QUEUES_REDIS_ARRAY;
        part->elts = head + 1;
        part->nelts = (ngx_uint_t) head->integer;
        *position += part->nelts;

    } else {
        *position = reply->nelts;
    }

    return NGX_OK;
}


static void
ngx_queues_coalesce_reply(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *part)
{
    ngx_queues_redis_reply_t  error;

    static time_t     logged;
    static ngx_str_t  prefix = ngx_string("QUEUES ");

    if (part->type != NGX_QUEUES_REDIS_ERROR) {
        ngx_queues_store_call_done(call, NGX_QUEUES_REDIS_OK, part);
        return;
    }

    if (part->str.len > prefix.len
        && ngx_memcmp(part->str.data, prefix.data, prefix.len) == 0)
    {
        error = *part;
        error.str.data += prefix.len;
        error.str.len -= prefix.len;

        ngx_queues_store_call_done(call, NGX_QUEUES_REDIS_APP, &error);
        return;
    }

    if (logged != ngx_time()) {
        logged = ngx_time();

        ngx_log_error(NGX_LOG_ALERT, ngx_cycle->log, 0, "%s: \"%V\"",
                      ngx_queues_redis_result_text(NGX_QUEUES_REDIS_SCRIPT),
                      &part->str);
    }

    ngx_queues_store_call_done(call, NGX_QUEUES_REDIS_SCRIPT, NULL);
}
