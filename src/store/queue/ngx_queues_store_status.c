
#include "ngx_queues_store_status.h"
#include "../core/ngx_queues_store_call.h"


typedef int64_t  ngx_queues_COUNT_t;         /* never negative */


static ngx_int_t
ngx_queues_store_status_count(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    return ngx_queues_codec_UINT.decode(decoder, column, member);
}


static const ngx_queues_codec_t
    ngx_queues_codec_COUNT = { NULL, ngx_queues_store_status_count };


const ngx_queues_column_t  ngx_queues_store_status_columns[] = {
    ngx_queues_column(ngx_queues_store_status_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_status_t, counts.visible, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, counts.in_flight, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, counts.delayed, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, counts.oldest, INT),
    ngx_queues_column(ngx_queues_store_status_t, totals.sent, UINT),
    ngx_queues_column(ngx_queues_store_status_t, totals.acknowledged, UINT),
    ngx_queues_column(ngx_queues_store_status_t, totals.expired, UINT),
    ngx_queues_column(ngx_queues_store_status_t, totals.dead_lettered, UINT),
    ngx_queues_column(ngx_queues_store_status_t, totals.dropped, UINT),
    ngx_queues_column(ngx_queues_store_status_t, counts.retrying, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, totals.failed_attempts, UINT),
    ngx_queues_column(ngx_queues_store_status_t, counts.sources, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, push.id, TEXT),
    ngx_queues_column(ngx_queues_store_status_t, push.target.url, TEXT),
    ngx_queues_column(ngx_queues_store_status_t, push.paused, IS_PAUSED),
    ngx_queues_column(ngx_queues_store_status_t, push.updated, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, push.owned, FLAG),
    ngx_queues_column(ngx_queues_store_status_t, push.failing, IS_FAILING),
    ngx_queues_column(ngx_queues_store_status_t, push.last_success, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, push.failed_at, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, push.class, TEXT),
    ngx_queues_column(ngx_queues_store_status_t, push.status, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, push.message, TEXT),
    ngx_queues_column(ngx_queues_store_status_t, push.failing_since, COUNT),
    ngx_queues_column(ngx_queues_store_status_t, push.paused_by, TEXT),
    ngx_queues_column(ngx_queues_store_status_t, counts.bytes, UINT),
    ngx_queues_column(ngx_queues_store_status_t, counts.disk_bytes, UINT),
    ngx_queues_column(ngx_queues_store_status_t, counts.expires_in, INT),
    ngx_queues_column_struct(ngx_queues_store_status_t, verdict,
                             ngx_queues_store_verdict_columns),
    ngx_queues_null_column
};


/* a reply without rows would make the caller ask forever */

static ngx_int_t
ngx_queues_store_status_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    return reply->nelts ? ngx_queues_decode_reply(call, reply, result)
                        : NGX_ERROR;
}


const ngx_queues_function_t  ngx_queues_store_queue_status_function = {
    .name = "queue_status",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_statuses_t, queues, ROWS,
            ngx_queues_columns(ngx_queues_column_value(id, TEXT)))),
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_statuses_t, queues, ROWS,
                               ngx_queues_store_status_columns)),
    .parse = ngx_queues_store_status_parse
};
