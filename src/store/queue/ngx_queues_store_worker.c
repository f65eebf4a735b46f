
#include "ngx_queues_store_worker.h"
#include "ngx_queues_store_queue_call.h"


const ngx_queues_function_t  ngx_queues_store_worker_check_in_function = {
    .name = "worker_check_in",
    .args = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_check_in_t, entries, LIST,
                               ngx_queues_schedule_entry_columns),
        ngx_queues_column(ngx_queues_store_check_in_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_check_in_t, worker.id, TEXT),
        ngx_queues_column(ngx_queues_store_check_in_t, state, TEXT),
        ngx_queues_column(ngx_queues_store_check_in_t, worker.name, TEXT),
        ngx_queues_column(ngx_queues_store_check_in_t, worker.concurrency, INT),
        ngx_queues_column(ngx_queues_store_check_in_t, worker.running, INT),
        ngx_queues_column(ngx_queues_store_check_in_t, has_schedules, FLAG),
        ngx_queues_column(ngx_queues_store_check_in_t, nulls, TEXT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_checked_in_t, is_listed, FLAG),
        ngx_queues_column(ngx_queues_store_checked_in_t, schedules_changed,
                          FLAG))
};

const ngx_queues_function_t  ngx_queues_store_worker_list_function = {
    .name = "worker_list",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_store_queue_ref_columns,
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_workers_t, workers, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_worker_t, id, TEXT),
                ngx_queues_column(ngx_queues_store_worker_t, first_seen, INT),
                ngx_queues_column(ngx_queues_store_worker_t, last_seen, INT),
                ngx_queues_column(ngx_queues_store_worker_t, concurrency, INT),
                ngx_queues_column(ngx_queues_store_worker_t, running, INT),
                ngx_queues_column(ngx_queues_store_worker_t, name, TEXT))))
};
