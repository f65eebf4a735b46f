
#include "ngx_queues_store_log_call.h"
#include "../../base/message/ngx_queues_base_segment.h"


/* elements of the reply before the partitions: Q, next, now */
#define NGX_QUEUES_STORE_LOG_POP_HEAD  3


/* messages of a partition, from first to last */
typedef struct {
    ngx_queues_store_lane_t    place;
    ngx_str_t                  name;
    uint64_t                   first;
    uint64_t                   last;
    uint64_t                   offset;     /* of the next one to be read */
    ngx_queues_redis_reply_t  *segments;
    uint64_t                   nsegments;
} ngx_queues_store_log_run_t;


static const ngx_queues_column_t  ngx_queues_log_claim_columns[] = {
    ngx_queues_column(ngx_queues_log_claim_t, group, TEXT),
    ngx_queues_column(ngx_queues_log_claim_t, batch, UINT),
    ngx_queues_column(ngx_queues_log_claim_t, partitions, UINT),
    ngx_queues_column(ngx_queues_log_claim_t, auto_ack, FLAG),
    ngx_queues_column(ngx_queues_log_claim_t, seconds, INT),
    ngx_queues_column(ngx_queues_log_claim_t, mode, TEXT),
    ngx_queues_column(ngx_queues_log_claim_t, from, INT),
    ngx_queues_column(ngx_queues_log_claim_t, wait, FLAG),
    ngx_queues_column(ngx_queues_log_claim_t, lease, TEXT),
    ngx_queues_null_column
};


static ngx_int_t
ngx_queues_store_log_pop_segment(ngx_queues_log_popped_t *log, ngx_str_t *text,
    ngx_queues_store_log_run_t *run)
{
    ngx_int_t                           rc;
    ngx_queues_base_segment_t           segment;
    ngx_queues_store_log_message_t     *m;
    ngx_queues_base_segment_message_t   message;

    if (ngx_queues_base_segment_open(&segment, text) != NGX_OK) {
        return NGX_ERROR;
    }

    for ( /* void */ ; run->offset <= run->last; run->offset++) {
        rc = ngx_queues_base_segment_next(&segment, &message);

        if (rc == NGX_DONE) {
            break;
        }

        if (rc != NGX_OK) {
            return NGX_ERROR;
        }

        if (run->offset < run->first) {
            continue;
        }

        m = &log->messages[log->nmessages++];

        m->place = run->place;
        m->lane = run->name;
        m->offset = run->offset;
        m->ms = segment.ms;
        m->producer = segment.producer;
        m->id = message.id;
        m->trace = message.trace;
        m->payload = message.payload;
        m->sealed = segment.sealed;
    }

    return NGX_OK;
}


/* all of the messages are there, and each segment has some of them */

static ngx_int_t
ngx_queues_store_log_pop_segments(ngx_queues_log_popped_t *log,
    ngx_queues_store_log_run_t *run)
{
    uint64_t    i;
    ngx_str_t   text;
    ngx_uint_t  n;

    for (i = 0; i < run->nsegments; i++) {
        n = log->nmessages;

        if (ngx_queues_store_string(&run->segments[i], &text) != NGX_OK
            || ngx_queues_store_log_pop_segment(log, &text, run) != NGX_OK
            || log->nmessages == n)
        {
            return NGX_ERROR;
        }
    }

    return run->offset == run->last + 1 ? NGX_OK : NGX_ERROR;
}


/* "Q:l:first:last:start:n", the partition's name and n segments */

static ngx_int_t
ngx_queues_store_log_pop_run(ngx_queues_redis_reply_t **elt,
    ngx_queues_redis_reply_t *end, ngx_queues_store_log_run_t *run)
{
    ngx_str_t                  text;
    ngx_queues_redis_reply_t  *e;

    e = *elt;

    if (end - e < 2
        || ngx_queues_store_string(&e[0], &text) != NGX_OK
        || ngx_queues_store_string(&e[1], &run->name) != NGX_OK
        || ngx_queues_store_log_lane(&text, &run->place) != NGX_OK
        || ngx_queues_store_number(&text, ':', &run->first) != NGX_OK
        || ngx_queues_store_number(&text, ':', &run->last) != NGX_OK
        || ngx_queues_store_number(&text, ':', &run->offset) != NGX_OK
        || ngx_queues_base_decimal_parse(&text, &run->nsegments) != NGX_OK)
    {
        return NGX_ERROR;
    }

    run->segments = e + 2;

    if (run->offset > run->first
        || run->first > run->last
        || run->last == UINT64_MAX
        || run->nsegments > (uint64_t) (end - run->segments))
    {
        return NGX_ERROR;
    }

    *elt = run->segments + run->nsegments;

    return NGX_OK;
}


/* Q next now, then what of each partition: counted, and then taken */

static ngx_int_t
ngx_queues_store_log_pop_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_str_t                    id;
    ngx_uint_t                   n;
    ngx_queues_log_popped_t     *log;
    ngx_queues_redis_reply_t    *elt, *end;
    ngx_queues_store_log_run_t   run = { .segments = NULL };

    log = ngx_pcalloc(reply->pool, sizeof(ngx_queues_log_popped_t));

    if (log == NULL
        || reply->type != NGX_QUEUES_REDIS_ARRAY
        || reply->nelts < NGX_QUEUES_STORE_LOG_POP_HEAD
        || ngx_queues_store_string(&reply->elts[0], &id) != NGX_OK
        || ngx_queues_store_integer(&reply->elts[1], &log->next) != NGX_OK
        || (id.len && ngx_queues_base_short_parse(&id, &log->queue) != NGX_OK))
    {
        return NGX_ERROR;
    }

    result->reply = log;
    result->place.queue = log->queue;

    n = 0;
    end = reply->elts + reply->nelts;

    for (elt = reply->elts + NGX_QUEUES_STORE_LOG_POP_HEAD; elt < end; ) {

        if (ngx_queues_store_log_pop_run(&elt, end, &run) != NGX_OK
            || run.last - run.first >= call->messages - n)
        {
            return NGX_ERROR;
        }

        n += run.last - run.first + 1;
        log->nlanes++;
    }

    if (n == 0) {
        return NGX_OK;
    }

    log->messages = ngx_palloc(reply->pool,
                               n * sizeof(ngx_queues_store_log_message_t));
    if (log->messages == NULL) {
        return NGX_ERROR;
    }

    if (log->nlanes == 1) {
        return ngx_queues_store_log_pop_segments(log, &run);
    }

    for (elt = reply->elts + NGX_QUEUES_STORE_LOG_POP_HEAD; elt < end; ) {

        if (ngx_queues_store_log_pop_run(&elt, end, &run) != NGX_OK
            || ngx_queues_store_log_pop_segments(log, &run) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static const ngx_queues_function_t  ngx_queues_store_log_pop_function = {
    .name = "log_pop",
    .flags = NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_log_pop_t, log,
                                 ngx_queues_log_identity_columns),
        ngx_queues_column(ngx_queues_store_log_pop_t, partition_name, TEXT),
        ngx_queues_column_struct(ngx_queues_store_log_pop_t, claim,
                                 ngx_queues_log_claim_columns)),
    .parse = ngx_queues_store_log_pop_parse
};


static const ngx_queues_function_t  ngx_queues_store_log_find_function = {
    .name = "log_find",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_log_pop_t, namespace, TEXT),
        ngx_queues_column(ngx_queues_store_log_pop_t, task, TEXT),
        ngx_queues_column_struct(ngx_queues_store_log_pop_t, claim,
                                 ngx_queues_log_claim_columns)),
    .parse = ngx_queues_store_log_pop_parse
};


/* The call's context is its lease. */

static void
ngx_queues_store_log_pop_late(ngx_queues_store_call_t *call,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_popped_t *popped = result->reply;

    ngx_str_t  lease = { NGX_QUEUES_BASE_UUID_LEN, call->context };

    if (popped->nmessages) {
        ngx_queues_store_log_undo(&call->root, &lease);
    }
}


ngx_int_t
ngx_queues_store_log_pop(ngx_str_t *root, ngx_queues_store_log_pop_t *pop,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_queues_store_call_t  *call;

    if (ngx_queues_store_log_identify(&pop->log) != NGX_OK
        || ngx_queues_store_new_id(NULL, pop->buf) != NGX_OK)
    {
        return NGX_ERROR;
    }

    pop->claim.lease = (ngx_str_t) { sizeof(pop->buf), pop->buf };

    call = ngx_queues_store_prepare(pop->log.name.data
                                    ? &ngx_queues_store_log_pop_function
                                    : &ngx_queues_store_log_find_function,
                                    root, sizeof(pop->buf), done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    call->late = ngx_queues_store_log_pop_late;
    call->messages = pop->claim.batch;
    ngx_memcpy(call->context, pop->buf, sizeof(pop->buf));

    return ngx_queues_store_start(call, pop);
}
