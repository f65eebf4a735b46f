
/* Pub/Sub: the functions that manage topics, subscriptions and snapshots. */

#include "ngx_queues_store_pubsub.h"
#include "../queue/ngx_queues_store_status.h"


typedef struct {
    ngx_queues_list_t  created;    /* empty if the name is taken */
} ngx_queues_pubsub_created_t;


static const ngx_queues_column_t  ngx_queues_pubsub_name[] = {
    ngx_queues_column_value(name, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_list_args[] = {
    ngx_queues_column(ngx_queues_pubsub_list_args_t, after, TEXT),
    ngx_queues_column(ngx_queues_pubsub_list_args_t, limit, UINT),
    ngx_queues_null_column
};


/* topics */

static const ngx_queues_column_t  ngx_queues_pubsub_topic_row[] = {
    ngx_queues_column(ngx_queues_store_topic_t, id, TEXT),
    ngx_queues_column(ngx_queues_store_topic_t, version, UINT),
    ngx_queues_column(ngx_queues_store_topic_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_topic_t, config, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_name_page[] = {
    ngx_queues_column(ngx_queues_pubsub_page_t, more, FLAG),
    ngx_queues_column_rows(ngx_queues_pubsub_page_t, rows, ROWS,
                           ngx_queues_pubsub_name),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_topic_list_args[] = {
    ngx_queues_column(ngx_queues_pubsub_list_args_t, topic, TEXT),
    ngx_queues_column(ngx_queues_pubsub_list_args_t, after, TEXT),
    ngx_queues_column(ngx_queues_pubsub_list_args_t, limit, UINT),
    ngx_queues_null_column
};

const ngx_queues_function_t  ngx_queues_store_topic_create_function = {
    .name = "topic_create",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_topic_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_topic_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_topic_t, config, TEXT),
        ngx_queues_column(ngx_queues_store_topic_t, retention, INT)),
    .reply = ngx_queues_pubsub_topic_row
};

const ngx_queues_function_t  ngx_queues_store_topic_get_function = {
    .name = "topic_get",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_LOOKUP,
    .args = ngx_queues_pubsub_name,
    .reply = ngx_queues_pubsub_topic_row
};

const ngx_queues_function_t  ngx_queues_store_topic_update_function = {
    .name = "topic_update",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_topic_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_topic_t, version, UINT),
        ngx_queues_column(ngx_queues_store_topic_t, config, TEXT),
        ngx_queues_column(ngx_queues_store_topic_t, retention, INT)),
    .reply = ngx_queues_pubsub_topic_row
};

const ngx_queues_function_t  ngx_queues_store_topic_delete_function = {
    .name = "topic_delete",
    .args = ngx_queues_pubsub_name
};

const ngx_queues_function_t  ngx_queues_store_topic_list_function = {
    .name = "topic_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_pubsub_list_args,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_pubsub_page_t, more, FLAG),
        ngx_queues_column_rows(ngx_queues_pubsub_page_t, rows, ROWS,
                               ngx_queues_pubsub_topic_row))
};

const ngx_queues_function_t  ngx_queues_store_topic_subs_function = {
    .name = "topic_subs",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_pubsub_topic_list_args,
    .reply = ngx_queues_pubsub_name_page
};

const ngx_queues_function_t  ngx_queues_store_topic_snaps_function = {
    .name = "topic_snaps",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_pubsub_topic_list_args,
    .reply = ngx_queues_pubsub_name_page
};


/* subscriptions */

static const ngx_queues_column_t  ngx_queues_pubsub_sub_row[] = {
    ngx_queues_column(ngx_queues_store_sub_t, id, TEXT),
    ngx_queues_column(ngx_queues_store_sub_t, version, UINT),
    ngx_queues_column(ngx_queues_store_sub_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_sub_t, topic, TEXT),
    ngx_queues_column(ngx_queues_store_sub_t, config, TEXT),
    ngx_queues_column(ngx_queues_store_sub_t, detached, FLAG),
    ngx_queues_column(ngx_queues_store_sub_t, topic_retention, UINT),
    ngx_queues_column(ngx_queues_store_sub_t, is_push, FLAG),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_pubsub_sub_changed[] = {
    ngx_queues_column_active(ngx_queues_store_sub_t),
    ngx_queues_column_struct(ngx_queues_store_sub_t, id,
                             ngx_queues_pubsub_sub_row),
    ngx_queues_null_column
};


static ngx_int_t
ngx_queues_store_sub_create_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_pubsub_created_t  *subs;

    if (ngx_queues_decode_reply(call, reply, result) != NGX_OK) {
        return NGX_ERROR;
    }

    subs = result->reply;
    result->reply = subs->created.elts;

    if (subs->created.nelts == 0) {
        result->code = NGX_QUEUES_STORE_EXISTS;
    }

    return NGX_OK;
}


/* If a failover removed a subscription, publishes would succeed without it. */

const ngx_queues_function_t  ngx_queues_store_sub_create_function = {
    .name = "sub_create",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES|NGX_QUEUES_FUNCTION_RESOURCE,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sub_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, topic, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, config, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, ack_deadline, INT),
        ngx_queues_column(ngx_queues_store_sub_t, retention, INT),
        ngx_queues_column(ngx_queues_store_sub_t, max_attempts, INT),
        ngx_queues_column(ngx_queues_store_sub_t, dead_letter, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, min_backoff, INT),
        ngx_queues_column(ngx_queues_store_sub_t, max_backoff, INT),
        ngx_queues_column(ngx_queues_store_sub_t, flags, SUB_FLAGS),
        ngx_queues_column(ngx_queues_store_sub_t, filter, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, ttl, INT),
        ngx_queues_column(ngx_queues_store_sub_t, push_id, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, url, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, push_options, TEXT)),
    .reply = ngx_queues_columns(
        ngx_queues_column_active(ngx_queues_pubsub_created_t),
        ngx_queues_column_rows(ngx_queues_pubsub_created_t, created, ROWS,
                               ngx_queues_pubsub_sub_row)),
    .parse = ngx_queues_store_sub_create_parse
};

const ngx_queues_function_t  ngx_queues_store_sub_exists_function = {
    .name = "sub_exists",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_RESOURCE,
    .args = ngx_queues_pubsub_name
};

const ngx_queues_function_t  ngx_queues_store_sub_get_function = {
    .name = "sub_get",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_LOOKUP,
    .args = ngx_queues_pubsub_name,
    .reply = ngx_queues_pubsub_sub_row
};

const ngx_queues_function_t  ngx_queues_store_sub_update_function = {
    .name = "sub_update",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sub_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, version, UINT),
        ngx_queues_column(ngx_queues_store_sub_t, config, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, ack_deadline, INT),
        ngx_queues_column(ngx_queues_store_sub_t, retention, INT),
        ngx_queues_column(ngx_queues_store_sub_t, max_attempts, INT),
        ngx_queues_column(ngx_queues_store_sub_t, dead_letter, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, min_backoff, INT),
        ngx_queues_column(ngx_queues_store_sub_t, max_backoff, INT),
        ngx_queues_column(ngx_queues_store_sub_t, flags, SUB_FLAGS),
        ngx_queues_column(ngx_queues_store_sub_t, ttl, INT),
        ngx_queues_column(ngx_queues_store_sub_t, push_id, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, url, TEXT),
        ngx_queues_column(ngx_queues_store_sub_t, push_options, TEXT)),
    .reply = ngx_queues_pubsub_sub_changed
};

const ngx_queues_function_t  ngx_queues_store_sub_delete_function = {
    .name = "sub_delete",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_pubsub_name,
    .reply = ngx_queues_columns(ngx_queues_column_value(active, ACTIVE))
};

const ngx_queues_function_t  ngx_queues_store_sub_detach_function = {
    .name = "sub_detach",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_pubsub_name,
    .reply = ngx_queues_pubsub_sub_changed
};

const ngx_queues_function_t  ngx_queues_store_sub_list_function = {
    .name = "sub_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_pubsub_list_args,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_pubsub_page_t, more, FLAG),
        ngx_queues_column_rows(ngx_queues_pubsub_page_t, rows, ROWS,
                               ngx_queues_pubsub_sub_row))
};

const ngx_queues_function_t  ngx_queues_store_sub_count_function = {
    .name = "sub_count",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_pubsub_name,
    .reply = ngx_queues_store_status_columns
};

const ngx_queues_function_t  ngx_queues_store_sub_count_list_function = {
    .name = "sub_count_list",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_FALLBACK,
    .args = ngx_queues_pubsub_list_args,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_pubsub_page_t, more, FLAG),
        ngx_queues_column_rows(ngx_queues_pubsub_page_t, rows, ROWS,
                               ngx_queues_store_status_columns))
};

const ngx_queues_function_t  ngx_queues_store_sub_seek_function = {
    .name = "sub_seek",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_seek_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_seek_t, kind, TEXT),
        ngx_queues_column(ngx_queues_store_seek_t, target, TEXT))
};


/* snapshots */

static const ngx_queues_column_t  ngx_queues_pubsub_snap_row[] = {
    ngx_queues_column(ngx_queues_store_snap_t, id, TEXT),
    ngx_queues_column(ngx_queues_store_snap_t, version, UINT),
    ngx_queues_column(ngx_queues_store_snap_t, name, TEXT),
    ngx_queues_column(ngx_queues_store_snap_t, topic, TEXT),
    ngx_queues_column(ngx_queues_store_snap_t, expires, UINT),
    ngx_queues_column(ngx_queues_store_snap_t, config, TEXT),
    ngx_queues_null_column
};

const ngx_queues_function_t  ngx_queues_store_snap_create_function = {
    .name = "snap_create",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_snap_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_snap_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_snap_t, subscription, TEXT),
        ngx_queues_column(ngx_queues_store_snap_t, config, TEXT),
        ngx_queues_column(ngx_queues_store_snap_t, max_ordered, UINT)),
    .reply = ngx_queues_pubsub_snap_row
};

const ngx_queues_function_t  ngx_queues_store_snap_get_function = {
    .name = "snap_get",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_pubsub_name,
    .reply = ngx_queues_pubsub_snap_row
};

const ngx_queues_function_t  ngx_queues_store_snap_update_function = {
    .name = "snap_update",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_snap_t, name, TEXT),
        ngx_queues_column(ngx_queues_store_snap_t, version, UINT),
        ngx_queues_column(ngx_queues_store_snap_t, config, TEXT)),
    .reply = ngx_queues_pubsub_snap_row
};

const ngx_queues_function_t  ngx_queues_store_snap_delete_function = {
    .name = "snap_delete",
    .args = ngx_queues_pubsub_name
};

const ngx_queues_function_t  ngx_queues_store_snap_list_function = {
    .name = "snap_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_pubsub_list_args,
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_pubsub_page_t, more, FLAG),
        ngx_queues_column_rows(ngx_queues_pubsub_page_t, rows, ROWS,
                               ngx_queues_pubsub_snap_row))
};
