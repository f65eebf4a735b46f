
#include "ngx_queues_store_log_call.h"


typedef struct {
    ngx_queues_list_t               leases;
    ngx_queues_log_push_args_t      push;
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
    ngx_queues_column(ngx_queues_log_ack_set_t, group, TEXT),
    ngx_queues_column_struct(ngx_queues_log_ack_set_t, acks,
                             ngx_queues_log_acks_columns),
    ngx_queues_null_column
};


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

    for (reason = ngx_queues_store_log_reasons;
         reason->code.len && !ngx_queues_store_log_same(&reason->code, &code);
         reason++)
    {
        /* void */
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
    ngx_str_t                     text;
    ngx_queues_redis_reply_t     *elts;
    ngx_queues_store_log_work_t  *work;

    work = call->context;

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
        return ngx_queues_store_log_tx_failed(work, reply, result);
    }

    if (reply->nelts != 1 + work->nlanes + work->nsets) {
        return NGX_ERROR;
    }

    elts = reply->elts + 1;

    if (ngx_queues_store_log_push_read(work, elts) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_store_log_ack_read(work, elts + work->nlanes);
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


ngx_int_t
ngx_queues_store_log_tx(ngx_str_t *root, ngx_queues_store_log_tx_t *tx,
    ngx_queues_store_done_pt done, void *data)
{
    ngx_int_t                  rc;
    ngx_queues_store_call_t   *call;
    ngx_queues_log_tx_args_t   args;

    call = ngx_queues_store_log_prepare(&ngx_queues_store_log_tx_function,
                                        root, done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    call->durable = (tx->push.nitems != 0);
    call->messages = tx->push.nitems;
    args.leases = (ngx_queues_list_t) { tx->leases, tx->nleases };

    rc = ngx_queues_store_log_push_args(call, &tx->push, &args.push);

    if (rc == NGX_OK) {
        rc = ngx_queues_store_log_ack_args(call, tx->acks, tx->nacks,
                                           &args.sets);
    }

    return ngx_queues_store_log_start(call, &args, rc);
}
