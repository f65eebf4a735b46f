
/*
 * Turns the calls of a batch into the arguments of FUNCTION_many, and its reply
 * into their results.  redis/lib/coalesce.lua describes both.
 *
 * Redis pays for each argument and reply element, so calls that differ only in
 * their last argument can be merged into one request.
 */

#include "ngx_queues_store_coalesce.h"
#include "../../net/ngx_queues_net_buffer.h"


#define NGX_QUEUES_COALESCE_NAME_MAX   64

/* markers in the reply */
#define NGX_QUEUES_COALESCE_DEFERRED   (-1)
#define NGX_QUEUES_COALESCE_INTEGER    (-2)
#define NGX_QUEUES_COALESCE_SHARED     (-3)


static ngx_queues_coalesce_batch_t *ngx_queues_coalesce_open(
    ngx_queues_coalescer_t *coalescer);
static void ngx_queues_coalesce_insert(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_coalesce_entry_t *entry);
static ngx_uint_t ngx_queues_coalesce_same_args(
    ngx_queues_coalesce_entry_t *one, ngx_queues_coalesce_entry_t *other,
    ngx_uint_t n);
static ngx_int_t ngx_queues_coalesce_call(ngx_queues_coalesce_batch_t *batch,
    const char *function, ngx_str_t *args, ngx_uint_t nargs,
    ngx_queues_redis_done_pt done, void *data);
static ngx_int_t ngx_queues_coalesce_next(ngx_queues_redis_reply_t *reply,
    ngx_uint_t *position, ngx_queues_redis_reply_t *part);
static void ngx_queues_coalesce_reply(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *part);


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


ngx_int_t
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

    coalescer->open = batch;

    return NGX_OK;
}


/*
 * Adds an entry at the end, or merges it with the last one for its queue, which
 * is the first argument.  Long polls rely on the order within a queue.
 *
 * Entries that lead a pair stay ahead of all others.  Their own order does not
 * matter, so each merges with any that fits.
 */

static void
ngx_queues_coalesce_insert(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_coalesce_entry_t *entry)
{
    ngx_uint_t                     at, first, end, n;
    ngx_queues_coalesce_entry_t  **entries;

    entries = batch->entries;

    if (entry->call->leads) {
        first = 0;
        end = batch->nleading++;
        n = entry->nargs - 1;

    } else {
        first = batch->nleading;
        end = batch->ncalls;
        n = 1;
    }

    at = entry->call->merge ? end : first;

    while (at > first
           && !ngx_queues_coalesce_same_args(entries[at - 1], entry, n))
    {
        at--;
    }

    entry->merged = (at > first
                     && entries[at - 1]->call->merge
                     && entries[at - 1]->nargs == entry->nargs
                     && ngx_queues_coalesce_same_args(entries[at - 1], entry,
                                                      entry->nargs - 1));
    if (!entry->merged) {
        at = end;
    }

    if (at < batch->ncalls) {
        ngx_memmove(&entries[at + 1], &entries[at],
                    (batch->ncalls - at) * sizeof(void *));
    }

    entries[at] = entry;
    batch->ncalls++;
}


/* Compares the first n arguments.  The later ones differ more often. */

static ngx_uint_t
ngx_queues_coalesce_same_args(ngx_queues_coalesce_entry_t *one,
    ngx_queues_coalesce_entry_t *other, ngx_uint_t n)
{
    if (one->nargs < n) {
        return 0;
    }

    while (n--) {
        if (ngx_memn2cmp(one->args[n].data, other->args[n].data,
                         one->args[n].len, other->args[n].len)
            != 0)
        {
            return 0;
        }
    }

    return 1;
}


ngx_int_t
ngx_queues_coalesce_send(ngx_queues_coalesce_batch_t *batch,
    ngx_queues_redis_done_pt done)
{
    u_char                       *p;
    u_char                        name[NGX_QUEUES_COALESCE_NAME_MAX];
    u_char                        counts[NGX_QUEUES_COALESCE_CALLS];
    ngx_str_t                    *args, *last, *value;
    ngx_uint_t                    i, first;
    ngx_queues_coalesce_entry_t  *entry;

    static u_char  joined[NGX_QUEUES_COALESCE_BYTES
                          + NGX_QUEUES_COALESCE_CALLS];

    if (batch->ncalls == 1) {
        entry = batch->entries[0];

        return ngx_queues_coalesce_call(batch,
                                        ngx_queues_store_call_name(entry->call),
                                        entry->args, entry->nargs, done, batch);
    }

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

    return ngx_queues_coalesce_call(batch, (char *) name, args, last - args + 1,
                                    done, batch);
}


static ngx_int_t
ngx_queues_coalesce_call(ngx_queues_coalesce_batch_t *batch,
    const char *function, ngx_str_t *args, ngx_uint_t nargs,
    ngx_queues_redis_done_pt done, void *data)
{
    return ngx_queues_redis_call(function, &batch->coalescer->node.str, args,
                                 nargs, batch->coalescer->durable,
                                 &batch->started, done, data);
}


void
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
            call->batch_reply = reply;

            ngx_queues_coalesce_reply(call, &part);
            continue;
        }

        /* the batch reached its work limit before this call ran */

        if (call->answered
            || ngx_queues_coalesce_call(batch, ngx_queues_store_call_name(call),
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
