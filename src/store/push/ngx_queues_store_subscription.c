
/* The Redis functions that manage push subscriptions. */

#include "ngx_queues_store_push.h"
#include "../queue/ngx_queues_store_queue_call.h"


typedef ngx_queues_store_target_t  ngx_queues_TARGET_OPTIONS_t;
typedef ngx_queues_store_target_t  ngx_queues_TARGET_CHANGES_t;


static void
ngx_queues_store_text_pair(ngx_queues_encoder_t *encoder, const char *field,
    const ngx_str_t *value)
{
    ngx_str_t  name = { ngx_strlen(field), (u_char *) field };

    if (value->data) {
        ngx_queues_encode_text(encoder, &name);
        ngx_queues_encode_text(encoder, value);
    }
}


static void
ngx_queues_store_number_pair(ngx_queues_encoder_t *encoder, const char *field,
    int64_t value)
{
    ngx_str_t  name = { ngx_strlen(field), (u_char *) field };

    if (value >= 0) {
        ngx_queues_encode_text(encoder, &name);
        ngx_queues_encode_int(encoder, value);
    }
}


/* the stored name and the value of each optional setting that is given */

static void
ngx_queues_store_options_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_target_t *target = member;

    ngx_queues_store_text_pair(encoder, "hd", &target->headers);
    ngx_queues_store_text_pair(encoder, "rp", &target->retry);
    ngx_queues_store_text_pair(encoder, "rl", &target->rate);
    ngx_queues_store_text_pair(encoder, "fm", &target->body_format);
    ngx_queues_store_text_pair(encoder, "ah", &target->attribute_headers);
    ngx_queues_store_text_pair(encoder, "sg", &target->signature);
    ngx_queues_store_text_pair(encoder, "rq", &target->report_queue);
}


/* the same for all settings */

static void
ngx_queues_store_changes_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_target_t *target = member;

    ngx_queues_store_text_pair(encoder, "nulls", &target->nulls);

    if (target->url.len) {
        ngx_queues_store_text_pair(encoder, "url", &target->url);
    }

    ngx_queues_store_options_encode(encoder, column, member);

    ngx_queues_store_number_pair(encoder, "to", target->timeout);
    ngx_queues_store_number_pair(encoder, "bs", target->batch);
    ngx_queues_store_number_pair(encoder, "mc", target->concurrency);
}


static const ngx_queues_codec_t
    ngx_queues_codec_TARGET_OPTIONS = { ngx_queues_store_options_encode, NULL },
    ngx_queues_codec_TARGET_CHANGES = { ngx_queues_store_changes_encode, NULL };


static const ngx_queues_column_t  ngx_queues_store_target_columns[] = {
    ngx_queues_column(ngx_queues_store_target_t, url, TEXT),
    ngx_queues_column(ngx_queues_store_target_t, timeout, INT),
    ngx_queues_column(ngx_queues_store_target_t, batch, INT),
    ngx_queues_column(ngx_queues_store_target_t, concurrency, INT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_subscription_columns[] = {
    ngx_queues_column(ngx_queues_store_subscription_t, id, PUSH_ID),
    ngx_queues_column(ngx_queues_store_subscription_t, uuid, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, queue, PUSH_ID),
    ngx_queues_column(ngx_queues_store_subscription_t, queue_uuid, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, queue_name, TEXT),
    ngx_queues_column_struct(ngx_queues_store_subscription_t, target,
                             ngx_queues_store_target_columns),
    ngx_queues_column(ngx_queues_store_subscription_t, paused, IS_PAUSED),
    ngx_queues_column(ngx_queues_store_subscription_t, created, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, updated, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, failing, IS_FAILING),
    ngx_queues_column(ngx_queues_store_subscription_t, last_success, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, failed_at, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, class, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, status, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, message, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, deliveries, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, failures, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, messages, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, target.headers, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, owned, FLAG),
    ngx_queues_column(ngx_queues_store_subscription_t, target.retry, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, target.rate, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, next_attempt, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, warning, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, target.body_format,
                      TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, failing_since, INT),
    ngx_queues_column(ngx_queues_store_subscription_t, paused_by, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, secret, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, target.attribute_headers,
                      TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, target.signature, TEXT),
    ngx_queues_column(ngx_queues_store_subscription_t, target.report_queue,
                      TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_changed_reply[] = {
    ngx_queues_column_active(ngx_queues_store_subscription_changed_t),
    ngx_queues_column(ngx_queues_store_subscription_changed_t, replayed, FLAG),
    ngx_queues_column_struct(ngx_queues_store_subscription_changed_t,
                             subscription,
                             ngx_queues_store_subscription_columns),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_subscription_ref[] = {
    ngx_queues_column_value(ref, TEXT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_subscription_create_function = {
    .name = "subscription_create",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_subscribe_t, queue_ref, TEXT),
        ngx_queues_column(ngx_queues_store_subscribe_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_subscribe_t, uuid, TEXT),
        ngx_queues_column_struct(ngx_queues_store_subscribe_t, target,
                                 ngx_queues_store_target_columns),
        ngx_queues_column(ngx_queues_store_subscribe_t, paused, IS_PAUSED),
        ngx_queues_column(ngx_queues_store_subscribe_t, secret, TEXT),
        ngx_queues_column(ngx_queues_store_subscribe_t, idempotency, ONCE),
        ngx_queues_column(ngx_queues_store_subscribe_t, target,
                          TARGET_OPTIONS)),
    .reply = ngx_queues_store_changed_reply
};


const ngx_queues_function_t  ngx_queues_store_subscription_get_function = {
    .name = "subscription_get",
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_LOOKUP,
    .args = ngx_queues_store_subscription_ref,
    .reply = ngx_queues_store_subscription_columns
};


const ngx_queues_function_t  ngx_queues_store_subscription_list_function = {
    .name = "subscription_list",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_subscription_query_t, queue_ref,
                          TEXT),
        ngx_queues_column(ngx_queues_store_subscription_query_t, after, TEXT),
        ngx_queues_column(ngx_queues_store_subscription_query_t, limit, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_subscription_page_t, more, FLAG),
        ngx_queues_column_rows(ngx_queues_store_subscription_page_t,
                               subscriptions, ROWS,
                               ngx_queues_store_subscription_columns))
};


const ngx_queues_function_t  ngx_queues_store_subscription_update_function = {
    .name = "subscription_update",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_subscription_edit_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, target,
                          TARGET_CHANGES)),
    .reply = ngx_queues_store_changed_reply
};


const ngx_queues_function_t  ngx_queues_store_subscription_state_function = {
    .name = "subscription_state",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_subscription_edit_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, paused,
                          IS_PAUSED),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, paused_by,
                          IF_GIVEN)),
    .reply = ngx_queues_store_changed_reply
};


const ngx_queues_function_t  ngx_queues_store_subscription_rotate_function = {
    .name = "subscription_rotate",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_subscription_edit_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, secret, TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, old_headers,
                          TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, new_headers,
                          TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, old_signature,
                          TEXT),
        ngx_queues_column(ngx_queues_store_subscription_edit_t, new_signature,
                          TEXT)),
    .reply = ngx_queues_store_changed_reply
};


const ngx_queues_function_t  ngx_queues_store_subscription_delete_function = {
    .name = "subscription_delete",
    .flags = NGX_QUEUES_FUNCTION_ANNOUNCES,
    .args = ngx_queues_store_subscription_ref,
    .reply = ngx_queues_columns(ngx_queues_column_value(active, ACTIVE))
};
