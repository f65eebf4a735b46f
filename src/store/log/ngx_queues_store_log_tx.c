
/* The calls of a transaction, and of its two parts alone: a push and an ack. */

#include "ngx_queues_store_log_call.h"


#define NGX_QUEUES_STORE_LOG_POOL     1024
#define NGX_QUEUES_STORE_LOG_SCRATCH  4096


typedef struct {
    ngx_queues_list_t               leases;
    ngx_queues_log_push_args_t      push;
    ngx_str_t                       group;   /* of an ack alone */
    ngx_queues_list_t               sets;
} ngx_queues_log_tx_args_t;


typedef struct {
    ngx_str_t                       code;
    ngx_queues_store_log_outcome_e  outcome;
} ngx_queues_store_log_reason_t;


static ngx_queues_store_log_reason_t  ngx_queues_store_log_reasons[] = {
    { ngx_string("LEASE"), NGX_QUEUES_STORE_LOG_LEASE_OVER },
    { ngx_string("DUPLICATE"), NGX_QUEUES_STORE_LOG_DUPLICATE },
    { ngx_string("ACK"), NGX_QUEUES_STORE_LOG_ACK_REFUSED },
    { ngx_null_string, NGX_QUEUES_STORE_LOG_DONE }
};


static const ngx_queues_column_t  ngx_queues_log_tx_set_columns[] = {
    ngx_queues_column(ngx_queues_log_acks_t, group, TEXT),
    ngx_queues_column_struct(ngx_queues_log_acks_t, group,
                             ngx_queues_log_acks_columns),
    ngx_queues_null_column
};


/* SEAL is followed by the number of a log among those of the call. */

static ngx_int_t
ngx_queues_store_log_push_error(ngx_queues_store_call_t *call, ngx_str_t *text,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_log_work_t *work = call->context;

    uint64_t  n;

    if (result->code != NGX_QUEUES_STORE_LOG_SEAL) {
        return NGX_OK;
    }

    if (ngx_queues_base_decimal_parse(text, &n) != NGX_OK
        || n == 0
        || n > work->nqueues)
    {
        return NGX_ERROR;
    }

    result->index = work->queues[n - 1];
    result->limit = !work->push.items[result->index].sealed;

    return NGX_OK;
}


/* from an element on: one for each partition, then one for each set of acks */

static ngx_int_t
ngx_queues_store_log_read(ngx_queues_store_log_work_t *work,
    ngx_queues_redis_reply_t *reply, ngx_uint_t from)
{
    if (reply->type != NGX_QUEUES_REDIS_ARRAY
        || reply->nelts != from + work->nlanes + work->nsets
        || ngx_queues_store_log_push_read(work, reply->elts + from) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_log_ack_read(work,
                                         reply->elts + from + work->nlanes);
}


static ngx_int_t
ngx_queues_store_log_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    return ngx_queues_store_log_read(call->context, reply, 0);
}


/* "failed" CODE detail */

static ngx_int_t
ngx_queues_store_log_tx_failed(ngx_queues_store_log_work_t *work,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_log_committed_t *committed = result->reply;

    ngx_str_t                       code, *detail;
    ngx_queues_store_log_reason_t  *reason;

    detail = &committed->detail;

    if (reply->nelts != 3
        || !ngx_queues_text_is(&reply->elts[0].str, "failed")
        || ngx_queues_store_string(&reply->elts[1], &code) != NGX_OK
        || ngx_queues_store_string(&reply->elts[2], detail) != NGX_OK)
    {
        return NGX_ERROR;
    }

    reason = ngx_queues_store_log_reasons;

    while (reason->code.len && !ngx_queues_text_equal(&reason->code, &code)) {
        reason++;
    }

    if (reason->code.len == 0) {
        return NGX_ERROR;
    }

    committed->outcome = reason->outcome;

    if (reason->outcome == NGX_QUEUES_STORE_LOG_ACK_REFUSED) {
        return ngx_queues_store_log_ack_refused(work, detail, &result->index);
    }

    return NGX_OK;
}


/* "ok", those of the partitions and of the acks; or why not */

static ngx_int_t
ngx_queues_store_log_tx_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_str_t  text;

    if (reply->type != NGX_QUEUES_REDIS_ARRAY
        || reply->nelts == 0
        || ngx_queues_store_string(&reply->elts[0], &text) != NGX_OK)
    {
        return NGX_ERROR;
    }

    result->reply = ngx_pcalloc(reply->pool,
                                sizeof(ngx_queues_log_committed_t));
    if (result->reply == NULL) {
        return NGX_ERROR;
    }

    if (!ngx_queues_text_is(&text, "ok")) {
        return ngx_queues_store_log_tx_failed(call->context, reply, result);
    }

    return ngx_queues_store_log_read(call->context, reply, 1);
}


static const ngx_queues_function_t  ngx_queues_store_log_tx_function = {
    .name = "log_tx",
    .args = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_log_tx_args_t, leases, LIST,
            ngx_queues_columns(ngx_queues_column_value(lease, TEXT))),
        ngx_queues_column_struct(ngx_queues_log_tx_args_t, push,
                                 ngx_queues_log_push_columns),
        ngx_queues_column_rows(ngx_queues_log_tx_args_t, sets, LIST,
                               ngx_queues_log_tx_set_columns)),
    .parse = ngx_queues_store_log_tx_parse,
    .error = ngx_queues_store_log_push_error
};


static const ngx_queues_function_t  ngx_queues_store_log_push_function = {
    .name = "log_push",
    .once = "log_push_once",
    .flags = NGX_QUEUES_FUNCTION_DURABLE|NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_log_tx_args_t, push,
                                 ngx_queues_log_push_columns)),
    .parse = ngx_queues_store_log_parse,
    .error = ngx_queues_store_log_push_error
};


static const ngx_queues_function_t  ngx_queues_store_log_ack_function = {
    .name = "log_ack",
    .flags = NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_tx_args_t, group, TEXT),
        ngx_queues_column_rows(ngx_queues_log_tx_args_t, sets, LIST,
                               ngx_queues_log_acks_columns)),
    .parse = ngx_queues_store_log_parse
};


static ngx_int_t
ngx_queues_store_log_start(const ngx_queues_function_t *function,
    ngx_str_t *root, ngx_queues_store_log_tx_t *tx,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_int_t                     rc;
    ngx_pool_t                   *scratch;
    ngx_queues_store_call_t      *call;
    ngx_queues_log_tx_args_t      args = { .leases = { tx->leases,
                                                       tx->nleases } };
    ngx_queues_store_log_work_t  *work;

    call = ngx_queues_store_prepare(function, root, sizeof(*work), done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    call->pool = ngx_create_pool(NGX_QUEUES_STORE_LOG_POOL, ngx_cycle->log);
    call->durable |= (tx->push.nitems != 0);
    call->messages = tx->push.nitems;
    call->ticket = tx->push.ticket;

    if (function == &ngx_queues_store_log_ack_function) {
        call->messages = tx->nacks;
        args.group = tx->acks[0].group;
    }

    scratch = ngx_create_pool(NGX_QUEUES_STORE_LOG_SCRATCH, ngx_cycle->log);

    work = call->context;
    work->scratch = scratch;
    work->repeated = NGX_QUEUES_STORE_LOG_NONE;

    if (call->pool == NULL || scratch == NULL
        || (tx->push.nitems
            && ngx_queues_store_log_push_args(call, &tx->push, &args.push)
               != NGX_OK)
        || (tx->nacks
            && ngx_queues_store_log_ack_args(call, tx->acks, tx->nacks,
                                             &args.sets)
               != NGX_OK))
    {
        ngx_queues_store_call_free(call);
        rc = NGX_ERROR;

    } else {
        rc = ngx_queues_store_start(call, &args);
    }

    if (scratch) {
        ngx_destroy_pool(scratch);
    }

    return rc;
}


ngx_int_t
ngx_queues_store_log_tx(ngx_str_t *root, ngx_queues_store_log_tx_t *tx,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_log_start(&ngx_queues_store_log_tx_function, root,
                                      tx, done, data);
}


ngx_int_t
ngx_queues_store_log_push(ngx_str_t *root, ngx_queues_store_log_push_t *push,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_queues_store_log_tx_t  tx = { .push = *push };

    return ngx_queues_store_log_start(&ngx_queues_store_log_push_function, root,
                                      &tx, done, data);
}


ngx_int_t
ngx_queues_store_log_ack(ngx_str_t *root, ngx_queues_store_log_ack_t *acks,
    ngx_uint_t n, ngx_queues_store_done_pt done, void *data)
{
    ngx_queues_store_log_tx_t  tx = { .acks = acks, .nacks = n };

    return ngx_queues_store_log_start(&ngx_queues_store_log_ack_function, root,
                                      &tx, done, data);
}
