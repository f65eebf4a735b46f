
#include "ngx_queues_store_verdict.h"


static const ngx_queues_column_t  ngx_queues_store_problem_columns[] = {
    ngx_queues_column(ngx_queues_store_problem_t, code, TEXT),
    ngx_queues_column(ngx_queues_store_problem_t, title, TEXT),
    ngx_queues_column(ngx_queues_store_problem_t, severity, UINT),
    ngx_queues_column(ngx_queues_store_problem_t, order, UINT),
    ngx_queues_column(ngx_queues_store_problem_t, scope, TEXT),
    ngx_queues_column(ngx_queues_store_problem_t, message, TEXT),
    ngx_queues_column(ngx_queues_store_problem_t, advice, TEXT),
    ngx_queues_column(ngx_queues_store_problem_t, is_minor, FLAG),
    ngx_queues_null_column
};

const ngx_queues_column_t  ngx_queues_store_verdict_columns[] = {
    ngx_queues_column(ngx_queues_store_verdict_t, queue_id, TEXT),
    ngx_queues_column(ngx_queues_store_verdict_t, topic, TEXT),
    ngx_queues_column(ngx_queues_store_verdict_t, is_pushed, FLAG),
    ngx_queues_column(ngx_queues_store_verdict_t, last_expired, INT),
    ngx_queues_column(ngx_queues_store_verdict_t, has_trend, FLAG),
    ngx_queues_column(ngx_queues_store_verdict_t, trend, INT),
    ngx_queues_column_rows(ngx_queues_store_verdict_t, problems, LIST,
                           ngx_queues_store_problem_columns),
    ngx_queues_null_column
};
