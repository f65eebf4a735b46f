
#include "ngx_queues_store_reports.h"
#include "../../stat/ngx_queues_stat_metrics.h"


typedef struct {
    const ngx_queues_function_t  *function;
    const void                   *args;
} ngx_queues_WRAPPED_t;


typedef struct {
    ngx_queues_list_t             reports;
    ngx_queues_WRAPPED_t          settlement;
} ngx_queues_store_reporting_t;


/* a function's name, then its arguments */

static void
ngx_queues_store_wrapped_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_WRAPPED_t *wrapped = member;

    ngx_str_t  name = { ngx_strlen(wrapped->function->name),
                        (u_char *) wrapped->function->name };

    ngx_queues_column_t  args = { .columns = wrapped->function->args };

    ngx_queues_encode_text(encoder, &name);
    ngx_queues_codec_STRUCT.encode(encoder, &args, wrapped->args);
}


/* the wrapped function's reply, then the number of reports by outcome */

static ngx_int_t
ngx_queues_store_reporting_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    const ngx_queues_function_t **wrapped = call->context;

    uint64_t                  count;
    ngx_uint_t                i;
    ngx_queues_redis_reply_t  settled = *reply;

    if (reply->type != NGX_QUEUES_REDIS_ARRAY
        || reply->nelts < NGX_QUEUES_STAT_NCOPY_OUTCOMES)
    {
        return NGX_ERROR;
    }

    settled.nelts -= NGX_QUEUES_STAT_NCOPY_OUTCOMES;

    for (i = 0; i < NGX_QUEUES_STAT_NCOPY_OUTCOMES; i++) {
        if (ngx_queues_store_unsigned(&reply->elts[settled.nelts + i], &count)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        ngx_queues_stat_add(reports[i], count);
    }

    return (*wrapped)->parse(call, &settled, result);
}


static const ngx_queues_codec_t
    ngx_queues_codec_WRAPPED = { ngx_queues_store_wrapped_encode, NULL };

static const ngx_queues_column_t  ngx_queues_store_push_report_columns[] = {
    ngx_queues_column(ngx_queues_store_push_report_t, queue_ref, TEXT),
    ngx_queues_column(ngx_queues_store_push_report_t, is_repeat, FLAG),
    ngx_queues_column(ngx_queues_store_push_report_t, uses_receive, FLAG),
    ngx_queues_column(ngx_queues_store_push_report_t, requested_pause, FLAG),
    ngx_queues_column(ngx_queues_store_push_report_t, length, UINT),
    ngx_queues_column(ngx_queues_store_push_report_t, body, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_store_push_report_function = {
    .name = "push_report",
    .args = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_reporting_t, reports, LIST,
                               ngx_queues_store_push_report_columns),
        ngx_queues_column(ngx_queues_store_reporting_t, settlement, WRAPPED)),
    .parse = ngx_queues_store_reporting_parse
};


ngx_int_t
ngx_queues_store_start_reporting(ngx_queues_store_call_t *call,
    const void *args, ngx_queues_list_t *reports)
{
    ngx_queues_store_reporting_t  reporting = {
        .reports = *reports, .settlement = { call->function, args }
    };

    call->function = &ngx_queues_store_push_report_function;
    call->parse = call->function->parse;

    return ngx_queues_store_start(call, &reporting);
}
