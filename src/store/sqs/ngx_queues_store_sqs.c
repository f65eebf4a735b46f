
/* The Redis functions of the SQS API, except those on receipts. */

#include "ngx_queues_store_sqs.h"
#include "../queue/ngx_queues_store_queue_call.h"


typedef struct {
    ngx_queues_store_metadata_t  metadata;
    ngx_queues_store_queue_t     queue;
} ngx_queues_store_sqs_create_t;


/* the token, which may be that of an earlier attempt, then as from receive */

static ngx_int_t
ngx_queues_store_sqs_parse_receive(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    if (reply->type != NGX_QUEUES_REDIS_ARRAY || reply->nelts == 0
        || ngx_queues_store_unsigned(reply->elts, &result->token) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_messages_parse(reply, 1, result);
}


static const ngx_queues_column_t  ngx_queues_store_sqs_pair_columns[] = {
    ngx_queues_column(ngx_keyval_t, key, TEXT),
    ngx_queues_column(ngx_keyval_t, value, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_metadata_columns[] = {
    ngx_queues_column_rows(ngx_queues_store_metadata_t, attributes, LIST,
                           ngx_queues_store_sqs_pair_columns),
    ngx_queues_column_rows(ngx_queues_store_metadata_t, tags, LIST,
                           ngx_queues_store_sqs_pair_columns),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_task_columns[] = {
    ngx_queues_column(ngx_queues_store_task_t, id, TEXT),
    ngx_queues_column(ngx_queues_store_task_t, status, TEXT),
    ngx_queues_column(ngx_queues_store_task_t, destination, TEXT),
    ngx_queues_column(ngx_queues_store_task_t, rate, UINT),
    ngx_queues_column(ngx_queues_store_task_t, moved, UINT),
    ngx_queues_column(ngx_queues_store_task_t, total, UINT),
    ngx_queues_column(ngx_queues_store_task_t, started, UINT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_tasks_columns[] = {
    ngx_queues_column_rows(ngx_queues_store_tasks_t, tasks, LIST,
                           ngx_queues_store_task_columns),
    ngx_queues_null_column
};


static const ngx_queues_function_t  ngx_queues_store_sqs_create_function = {
    .name = "sqs_create",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_sqs_create_t, metadata,
                                 ngx_queues_store_metadata_columns),
        ngx_queues_column_struct(ngx_queues_store_sqs_create_t, queue,
                                 ngx_queues_store_new_queue_columns)),
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_sqs_update_function = {
    .name = "sqs_update",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_sqs_update_t, metadata,
                                 ngx_queues_store_metadata_columns),
        ngx_queues_column_struct(ngx_queues_store_sqs_update_t, update,
                                 ngx_queues_store_update_columns)),
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_sqs_get_function = {
    .name = "sqs_get",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_store_queue_ref_columns,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_queue_t, length, UINT),
        ngx_queues_column_struct(ngx_queues_store_sqs_queue_t, counted.queue,
                                 ngx_queues_store_queue_columns),
        ngx_queues_column(ngx_queues_store_sqs_queue_t, dead_letter_name, TEXT),
        ngx_queues_column_struct(ngx_queues_store_sqs_queue_t, metadata,
                                 ngx_queues_store_metadata_columns))
};

const ngx_queues_function_t  ngx_queues_store_sqs_count_function = {
    .name = "sqs_count",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_store_queue_ref_columns,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_queue_t, length, UINT),
        ngx_queues_column_struct(ngx_queues_store_sqs_queue_t, counted,
                                 ngx_queues_store_counted_columns),
        ngx_queues_column(ngx_queues_store_sqs_queue_t, dead_letter_name, TEXT),
        ngx_queues_column_struct(ngx_queues_store_sqs_queue_t, metadata,
                                 ngx_queues_store_metadata_columns))
};

const ngx_queues_function_t  ngx_queues_store_sqs_tag_function = {
    .name = "sqs_tag",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_sqs_tag_t, metadata,
                                 ngx_queues_store_metadata_columns),
        ngx_queues_column(ngx_queues_store_sqs_tag_t, ref, TEXT)),
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_sqs_untag_function = {
    .name = "sqs_untag",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_untag_t, ref, TEXT),
        ngx_queues_column_rows(ngx_queues_store_sqs_untag_t, keys, ROWS,
            ngx_queues_columns(ngx_queues_column_value(key, TEXT))))
};

const ngx_queues_function_t  ngx_queues_store_sqs_permission_function = {
    .name = "sqs_permission",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_permission_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_permission_t, label, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_permission_t, statement, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_permission_t, policy_id, TEXT)),
    .reply = ngx_queues_store_queue_columns
};

const ngx_queues_function_t  ngx_queues_store_sqs_purge_function = {
    .name = "sqs_purge",
    .args = ngx_queues_store_queue_ref_columns
};

static const ngx_queues_function_t  ngx_queues_store_receive_sqs_function = {
    .name = "receive_sqs",
    .flags = NGX_QUEUES_FUNCTION_COALESCED,
    .args = ngx_queues_store_receive_columns,
    .parse = ngx_queues_store_receive_parse
};

static const ngx_queues_function_t  ngx_queues_store_sqs_receive_function = {
    .name = "sqs_receive",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_receive_args_t, ref,
                                 ngx_queues_store_receive_columns),
        ngx_queues_column(ngx_queues_store_receive_args_t, attempt, TEXT)),
    .parse = ngx_queues_store_sqs_parse_receive
};

const ngx_queues_function_t  ngx_queues_store_sqs_move_start_function = {
    .name = "sqs_move_start",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_move_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_move_t, destination, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_move_t, rate, INT),
        ngx_queues_column(ngx_queues_store_sqs_move_t, id, TEXT)),
    .reply = ngx_queues_store_tasks_columns
};

const ngx_queues_function_t  ngx_queues_store_sqs_move_cancel_function = {
    .name = "sqs_move_cancel",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_move_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_move_t, id, TEXT)),
    .reply = ngx_queues_store_tasks_columns
};

const ngx_queues_function_t  ngx_queues_store_sqs_move_list_function = {
    .name = "sqs_move_list",
    .flags = NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_store_queue_ref_columns,
    .reply = ngx_queues_store_tasks_columns
};


ngx_int_t
ngx_queues_store_sqs_create(ngx_str_t *root, ngx_queues_store_queue_t *queue,
    ngx_queues_store_metadata_t *metadata, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_queues_store_sqs_create_t  args = { *metadata, *queue };

    return ngx_queues_store_invoke_create(&ngx_queues_store_sqs_create_function,
                                          root, &args,
                                          &ngx_queues_store_queue_get_function,
                                          "n", &queue->name, done, data);
}


ngx_int_t
ngx_queues_store_sqs_receive(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_receive_t *receive, ngx_str_t *attempt,
    ngx_queues_store_done_pt done, void *data)
{
    return attempt->len
           ? ngx_queues_store_receive_as(&ngx_queues_store_sqs_receive_function,
                                         root, ref, receive, attempt, done,
                                         data)
           : ngx_queues_store_receive_as(&ngx_queues_store_receive_sqs_function,
                                         root, ref, receive, NULL, done, data);
}
