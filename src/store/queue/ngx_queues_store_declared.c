
#include "ngx_queues_store_declared.h"


static const ngx_queues_column_t  ngx_queues_store_declared_columns[] = {
    ngx_queues_column(ngx_queues_store_declared_t, index, UINT),
    ngx_queues_column(ngx_queues_store_declared_t, owner, TEXT),
    ngx_queues_column(ngx_queues_store_declared_t, field, TEXT),
    ngx_queues_column(ngx_queues_store_declared_t, initial, INT),
    ngx_queues_column(ngx_queues_store_declared_t, is_declared, FLAG),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_queue_declared_function = {
    .name = "queue_declared",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_declaration_t, ref, TEXT),
        ngx_queues_column_rows(ngx_queues_store_declaration_t, settings, ROWS,
                               ngx_queues_store_declared_columns)),
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_removed_t, indexes, ROWS,
            ngx_queues_columns(ngx_queues_column_value(index, UINT))))
};
