
#include "ngx_queues_store_history.h"


static const ngx_queues_column_t  ngx_queues_store_point_columns[] = {
    ngx_queues_column(ngx_queues_store_point_t, at, INT),
    ngx_queues_column(ngx_queues_store_point_t, sent, UINT),
    ngx_queues_column(ngx_queues_store_point_t, acknowledged, UINT),
    ngx_queues_column(ngx_queues_store_point_t, dead_lettered, UINT),
    ngx_queues_column(ngx_queues_store_point_t, visible, UINT),
    ngx_queues_column(ngx_queues_store_point_t, in_flight, UINT),
    ngx_queues_column(ngx_queues_store_point_t, delayed, UINT),
    ngx_queues_column(ngx_queues_store_point_t, retrying, UINT),
    ngx_queues_column(ngx_queues_store_point_t, failed_attempts, UINT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_queue_history_function = {
    .name = "queue_history",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_history_args_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_history_args_t, step, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_history_t, points, ROWS,
                               ngx_queues_store_point_columns))
};
