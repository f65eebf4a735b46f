
/* Descriptors of the functions for dead letters, messages and traces. */

#include "ngx_queues_store_log_inspect.h"


static const ngx_queues_column_t  ngx_queues_log_dead_letter_columns[] = {
    ngx_queues_column(ngx_queues_log_dead_letter_t, row, UINT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, log_id, SHORT_ID),
    ngx_queues_column(ngx_queues_log_dead_letter_t, name, TEXT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, partition, UINT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, partition_name, TEXT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, group, TEXT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, offset, UINT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, created, UINT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, failed, UINT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, retries, UINT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, encrypted, FLAG),
    ngx_queues_column(ngx_queues_log_dead_letter_t, transaction_id, TEXT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, producer, TEXT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, error, TEXT),
    ngx_queues_column(ngx_queues_log_dead_letter_t, payload, TEXT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_dead_function = {
    .name = "log_dead",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_filter_t, name, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, group, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, offset, UINT),
        ngx_queues_column(ngx_queues_log_filter_t, limit, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_dead_letters_t, total, UINT),
        ngx_queues_column_rows(ngx_queues_log_dead_letters_t, dead_letters,
                               ROWS, ngx_queues_log_dead_letter_columns))
};


const ngx_queues_function_t  ngx_queues_store_log_purge_dead_function = {
    .name = "log_purge_dead",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_filter_t, name, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, group, TEXT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_purged_t, deleted, UINT),
        ngx_queues_column(ngx_queues_log_purged_t, more, FLAG))
};


static const ngx_queues_column_t  ngx_queues_log_message_ref_columns[] = {
    ngx_queues_column(ngx_queues_log_message_ref_t, log_id, SHORT_ID),
    ngx_queues_column(ngx_queues_log_message_ref_t, partition, UINT),
    ngx_queues_column(ngx_queues_log_message_ref_t, transaction_id, TEXT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_delete_dead_function = {
    .name = "log_delete_dead",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_message_ref_t, log_id, SHORT_ID),
        ngx_queues_column(ngx_queues_log_message_ref_t, partition, UINT),
        ngx_queues_column(ngx_queues_log_message_ref_t, transaction_id, TEXT),
        ngx_queues_column(ngx_queues_log_message_ref_t, row, UINT)),
    .reply = ngx_queues_columns(ngx_queues_column_value(deleted, UINT))
};


const ngx_queues_function_t  ngx_queues_store_log_retry_dead_function = {
    .name = "log_retry_dead",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_message_ref_t, log_id, SHORT_ID),
        ngx_queues_column(ngx_queues_log_message_ref_t, partition, UINT),
        ngx_queues_column(ngx_queues_log_message_ref_t, transaction_id, TEXT),
        ngx_queues_column(ngx_queues_log_message_ref_t, new_transaction_id,
                          TEXT),
        ngx_queues_column(ngx_queues_log_message_ref_t, row, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_retried_t, log_id, SHORT_ID),
        ngx_queues_column(ngx_queues_log_retried_t, partition, UINT),
        ngx_queues_column(ngx_queues_log_retried_t, created, UINT),
        ngx_queues_column(ngx_queues_log_retried_t, offset, UINT))
};


static const ngx_queues_column_t  ngx_queues_log_consumer_columns[] = {
    ngx_queues_column(ngx_queues_log_consumer_t, group, TEXT),
    ngx_queues_column(ngx_queues_log_consumer_t, committed, OPTIONAL_UINT),
    ngx_queues_column(ngx_queues_log_consumer_t, lease, TEXT),
    ngx_queues_column(ngx_queues_log_consumer_t, lease_deadline, OPTIONAL_UINT),
    ngx_queues_column(ngx_queues_log_consumer_t, consumed, OPTIONAL_UINT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_message_function = {
    .name = "log_message",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_log_message_ref_columns,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_detail_t, stored, FLAG),
        ngx_queues_column(ngx_queues_log_detail_t, offset, UINT),
        ngx_queues_column(ngx_queues_log_detail_t, created, UINT),
        ngx_queues_column(ngx_queues_log_detail_t, producer, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, encrypted, FLAG),
        ngx_queues_column(ngx_queues_log_detail_t, payload, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, transaction_id, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, trace_id, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, name, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, partition_name, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, namespace, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, task, TEXT),
        ngx_queues_column(ngx_queues_log_detail_t, settings, TEXT),
        ngx_queues_column_rows(ngx_queues_log_detail_t, dead_letters, LIST,
                               ngx_queues_log_dead_letter_columns),
        ngx_queues_column_rows(ngx_queues_log_detail_t, consumers, LIST,
                               ngx_queues_log_consumer_columns))
};


static const ngx_queues_column_t  ngx_queues_log_state_columns[] = {
    ngx_queues_column(ngx_queues_log_state_t, dead, FLAG),
    ngx_queues_column(ngx_queues_log_state_t, queue_mode, FLAG),
    ngx_queues_column(ngx_queues_log_state_t, committed, OPTIONAL_UINT),
    ngx_queues_column(ngx_queues_log_state_t, lease_deadline, OPTIONAL_UINT),
    ngx_queues_column(ngx_queues_log_state_t, groups, UINT),
    ngx_queues_column(ngx_queues_log_state_t, passed, UINT),
    ngx_queues_column(ngx_queues_log_state_t, checked, UINT),
    ngx_queues_column(ngx_queues_log_state_t, leased, UINT),
    ngx_queues_column(ngx_queues_log_state_t, leased_until, UINT),
    ngx_queues_null_column
};


static const ngx_queues_column_t  ngx_queues_log_entry_columns[] = {
    ngx_queues_column(ngx_queues_log_entry_t, log_id, SHORT_ID),
    ngx_queues_column(ngx_queues_log_entry_t, name, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, partition, UINT),
    ngx_queues_column(ngx_queues_log_entry_t, partition_name, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, offset, UINT),
    ngx_queues_column(ngx_queues_log_entry_t, created, UINT),
    ngx_queues_column(ngx_queues_log_entry_t, producer, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, encrypted, FLAG),
    ngx_queues_column(ngx_queues_log_entry_t, transaction_id, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, trace_id, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, payload, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, namespace, TEXT),
    ngx_queues_column(ngx_queues_log_entry_t, task, TEXT),
    ngx_queues_column_struct(ngx_queues_log_entry_t, state,
                             ngx_queues_log_state_columns),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_messages_function = {
    .name = "log_messages",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_filter_t, name, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, partition_name, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, namespace, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, task, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, from, UINT),
        ngx_queues_column(ngx_queues_log_filter_t, to, UINT),
        ngx_queues_column(ngx_queues_log_filter_t, offset, UINT),
        ngx_queues_column(ngx_queues_log_filter_t, limit, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_entries_t, next_offset, UINT),
        ngx_queues_column(ngx_queues_log_entries_t, has_more, FLAG),
        ngx_queues_column(ngx_queues_log_entries_t, truncated, FLAG),
        ngx_queues_column_rows(ngx_queues_log_entries_t, messages, ROWS,
                               ngx_queues_log_entry_columns))
};


static const ngx_queues_column_t  ngx_queues_log_count_position_columns[] = {
    ngx_queues_column(ngx_queues_log_count_position_t, after, TEXT),
    ngx_queues_column(ngx_queues_log_count_position_t, log_id, TEXT),
    ngx_queues_column(ngx_queues_log_count_position_t, partition, UINT),
    ngx_queues_column(ngx_queues_log_count_position_t, offset, UINT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_volume_function = {
    .name = "log_volume",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_volume_query_t, name, TEXT),
        ngx_queues_column(ngx_queues_log_volume_query_t, namespace, TEXT),
        ngx_queues_column(ngx_queues_log_volume_query_t, task, TEXT),
        ngx_queues_column(ngx_queues_log_volume_query_t, from, UINT),
        ngx_queues_column(ngx_queues_log_volume_query_t, to, UINT),
        ngx_queues_column(ngx_queues_log_volume_query_t, step, UINT),
        ngx_queues_column_struct(ngx_queues_log_volume_query_t, position,
                                 ngx_queues_log_count_position_columns)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_volume_t, more, FLAG),
        ngx_queues_column_struct(ngx_queues_log_volume_t, position,
                                 ngx_queues_log_count_position_columns),
        ngx_queues_column_rows(ngx_queues_log_volume_t, intervals, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_log_interval_t, start, UINT),
                ngx_queues_column(ngx_queues_log_interval_t, messages, UINT))))
};


static const ngx_queues_column_t  ngx_queues_log_trace_name_columns[] = {
    ngx_queues_column_value(name, TEXT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_trace_function = {
    .name = "log_trace",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_log_new_trace_t, message,
                                 ngx_queues_log_message_ref_columns),
        ngx_queues_column(ngx_queues_log_new_trace_t, group, TEXT),
        ngx_queues_column(ngx_queues_log_new_trace_t, type, TEXT),
        ngx_queues_column(ngx_queues_log_new_trace_t, data, TEXT),
        ngx_queues_column(ngx_queues_log_new_trace_t, id, TEXT),
        ngx_queues_column_rows(ngx_queues_log_new_trace_t, names, ROWS,
                               ngx_queues_log_trace_name_columns))
};


static const ngx_queues_column_t  ngx_queues_log_trace_columns[] = {
    ngx_queues_column(ngx_queues_log_trace_t, id, TEXT),
    ngx_queues_column(ngx_queues_log_trace_t, type, TEXT),
    ngx_queues_column(ngx_queues_log_trace_t, data, TEXT),
    ngx_queues_column(ngx_queues_log_trace_t, group, TEXT),
    ngx_queues_column(ngx_queues_log_trace_t, created, UINT),
    ngx_queues_column_rows(ngx_queues_log_trace_t, names, LIST,
                           ngx_queues_log_trace_name_columns),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_traces_function = {
    .name = "log_traces",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_log_message_ref_columns,
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_log_traces_t, traces, ROWS,
                               ngx_queues_log_trace_columns))
};


static const ngx_queues_column_t  ngx_queues_log_match_columns[] = {
    ngx_queues_column_struct(ngx_queues_log_match_t, trace,
                             ngx_queues_log_trace_columns),
    ngx_queues_column(ngx_queues_log_match_t, transaction_id, TEXT),
    ngx_queues_column(ngx_queues_log_match_t, log_id, SHORT_ID),
    ngx_queues_column(ngx_queues_log_match_t, partition, UINT),
    ngx_queues_column(ngx_queues_log_match_t, name, TEXT),
    ngx_queues_column(ngx_queues_log_match_t, partition_name, TEXT),
    ngx_queues_column(ngx_queues_log_match_t, encrypted, FLAG),
    ngx_queues_column(ngx_queues_log_match_t, payload, TEXT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_traces_named_function = {
    .name = "log_traces_named",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_filter_t, name, TEXT),
        ngx_queues_column(ngx_queues_log_filter_t, limit, UINT),
        ngx_queues_column(ngx_queues_log_filter_t, offset, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_matches_t, total, UINT),
        ngx_queues_column_rows(ngx_queues_log_matches_t, traces, ROWS,
                               ngx_queues_log_match_columns))
};


const ngx_queues_function_t  ngx_queues_store_log_trace_names_function = {
    .name = "log_trace_names",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_filter_t, limit, UINT),
        ngx_queues_column(ngx_queues_log_filter_t, offset, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_tags_t, total, UINT),
        ngx_queues_column_rows(ngx_queues_log_tags_t, names, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_log_tag_t, name, TEXT),
                ngx_queues_column(ngx_queues_log_tag_t, traces, UINT),
                ngx_queues_column(ngx_queues_log_tag_t, messages, UINT),
                ngx_queues_column(ngx_queues_log_tag_t, last_used, UINT))))
};
