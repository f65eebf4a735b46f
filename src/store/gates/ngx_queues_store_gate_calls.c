
#include "ngx_queues_store_gate_calls.h"


static const ngx_queues_column_t  ngx_queues_store_gate_settings_columns[] = {
    ngx_queues_column(ngx_queues_gate_settings_t, version, UINT),
    ngx_queues_column(ngx_queues_gate_settings_t, declared, UINT),
    ngx_queues_column(ngx_queues_gate_settings_t, max_concurrency, UINT),
    ngx_queues_column(ngx_queues_gate_settings_t, group_limit, UINT),
    ngx_queues_column(ngx_queues_gate_settings_t, max_waiting, UINT),
    ngx_queues_column(ngx_queues_gate_settings_t, paused_until, INT),
    ngx_queues_null_column
};


static const ngx_queues_column_t  ngx_queues_store_gates_columns[] = {
    ngx_queues_column_rows(ngx_queues_store_gates_t, gates, ROWS,
        ngx_queues_columns(
            ngx_queues_column(ngx_queues_store_gate_t, name, TEXT),
            ngx_queues_column(ngx_queues_store_gate_t, max_concurrency, UINT),
            ngx_queues_column(ngx_queues_store_gate_t, group_limit, UINT),
            ngx_queues_column(ngx_queues_store_gate_t, max_waiting, UINT),
            ngx_queues_column(ngx_queues_store_gate_t, paused_until, INT),
            ngx_queues_column(ngx_queues_store_gate_t, running, UINT),
            ngx_queues_column(ngx_queues_store_gate_t, waiting, UINT),
            ngx_queues_column(ngx_queues_store_gate_t, is_holding, FLAG),
            ngx_queues_column(ngx_queues_store_gate_t, unreachable_until,
                              INT))),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_gate_sync_function = {
    .name = "gate_sync",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_gate_sync_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_gate_sync_t, worker, TEXT),
        ngx_queues_column(ngx_queues_store_gate_sync_t, number, UINT),
        ngx_queues_column(ngx_queues_store_gate_sync_t, confirmed, UINT),
        ngx_queues_column(ngx_queues_store_gate_sync_t, replaces, FLAG),
        ngx_queues_column(ngx_queues_store_gate_sync_t, is_partial, FLAG),
        ngx_queues_column(ngx_queues_store_gate_sync_t, connect_failed, FLAG),
        ngx_queues_column(ngx_queues_store_gate_sync_t, directive, UINT),
        ngx_queues_column_struct(ngx_queues_store_gate_sync_t, settings,
                                 ngx_queues_store_gate_settings_columns),
        ngx_queues_column_rows(ngx_queues_store_gate_sync_t, finished, LIST,
            ngx_queues_columns(ngx_queues_column_value(ticket, TEXT))),
        ngx_queues_column_rows(ngx_queues_store_gate_sync_t, added, ROWS,
            ngx_queues_columns(ngx_queues_column_value(ticket, TEXT)))),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_gate_synced_t, accepted, FLAG),
        ngx_queues_column(ngx_queues_store_gate_synced_t, now_ms, INT),
        ngx_queues_column(ngx_queues_store_gate_synced_t, next, INT),
        ngx_queues_column(ngx_queues_store_gate_synced_t, hold_until, INT),
        ngx_queues_column(ngx_queues_store_gate_synced_t, interrupted_at, INT),
        ngx_queues_column(ngx_queues_store_gate_synced_t, unreachable_until,
                          INT),
        ngx_queues_column(ngx_queues_store_gate_synced_t, extended, FLAG),
        ngx_queues_column_struct(ngx_queues_store_gate_synced_t, settings,
                                 ngx_queues_store_gate_settings_columns),
        ngx_queues_column_rows(ngx_queues_store_gate_synced_t, granted, LIST,
            ngx_queues_columns(ngx_queues_column_value(id, UINT))),
        ngx_queues_column_rows(ngx_queues_store_gate_synced_t, rejected, ROWS,
            ngx_queues_columns(ngx_queues_column_value(id, UINT))))
};

const ngx_queues_function_t  ngx_queues_store_gate_list_function = {
    .name = "gate_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(ngx_queues_column_value(name, TEXT)),
    .reply = ngx_queues_store_gates_columns
};

const ngx_queues_function_t  ngx_queues_store_gate_update_function = {
    .name = "gate_update",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_gate_changes_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_gate_changes_t, max_concurrency,
                          INT),
        ngx_queues_column(ngx_queues_store_gate_changes_t, group_limit, INT),
        ngx_queues_column(ngx_queues_store_gate_changes_t, max_waiting, INT),
        ngx_queues_column(ngx_queues_store_gate_changes_t, pause, INT)),
    .reply = ngx_queues_store_gates_columns
};
