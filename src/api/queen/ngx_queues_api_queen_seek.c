
/* Consumer groups are moved and forgotten. */

#include "ngx_queues_api_queen.h"


typedef struct {
    ngx_queues_log_group_change_t  change;
    ngx_uint_t                     to_end;
    ngx_queues_api_input_t         timestamp;
    ngx_queues_log_forgotten_t     deleted;    /* so far */
} ngx_queues_api_queen_seek_t;


static ngx_int_t
ngx_queues_api_queen_read_time(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type == NGX_QUEUES_BASE_JSON_STRING
        && ngx_queues_base_moment_parse(&in->value.raw, member) == NGX_OK)
    {
        return NGX_OK;
    }

    return ngx_queues_api_reject(in, "must be a timestamp such as "
                                 "2026-10-13T17:02:40Z");
}


static ngx_int_t
ngx_queues_api_queen_read_metadata(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *value = &in->value.raw;

    if (ngx_queues_text_is_nocase(value, "false")
        || ngx_queues_text_is(value, "0"))
    {
        *(ngx_uint_t *) member = 0;

    } else if (!ngx_queues_text_is_nocase(value, "true")
               && !ngx_queues_text_is(value, "1"))
    {
        return ngx_queues_api_reject(in, "must be true or false");
    }

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_start_fields[] = {
    ngx_queues_api_field("subscriptionTimestamp",
                         ngx_queues_api_queen_read_time,
                         ngx_queues_api_queen_seek_t, change.from,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_seek_fields[] = {
    ngx_queues_api_field("toEnd", ngx_queues_api_queen_read_bool,
                         ngx_queues_api_queen_seek_t, to_end),
    ngx_queues_api_field("timestamp", ngx_queues_api_read_later,
                         ngx_queues_api_queen_seek_t, timestamp),
    ngx_queues_api_field("mustExist", ngx_queues_api_queen_read_bool,
                         ngx_queues_api_queen_seek_t, change.must_exist),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_forget_query[] = {
    ngx_queues_api_field("deleteMetadata", ngx_queues_api_queen_read_metadata,
                         ngx_queues_api_queen_seek_t, change.metadata),
    ngx_queues_api_null_field
};


/* Reads the path.  Returns NULL after an error response. */

static ngx_queues_api_queen_seek_t *
ngx_queues_api_queen_seek_create(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_seek_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_seek_t));

    if (ctx == NULL
        || ngx_queues_api_queen_of(api, &api->queue) != NGX_OK
        || ngx_queues_api_queen_capture(api, "group", &ctx->change.group)
           != NGX_OK
        || ngx_queues_api_queen_capture(api, "partition",
                                        &ctx->change.partition_name)
           != NGX_OK)
    {
        return NULL;
    }

    ctx->change.name = api->queue;

    return ctx;
}


static void
ngx_queues_api_queen_begin_change(ngx_queues_api_t *api, ngx_queues_json_t *out)
{
    ngx_queues_api_queen_seek_t *ctx = api->data;

    ngx_queues_api_begin(api, out, 0);
    ngx_queues_json_bool(out, "success", 1);
    ngx_queues_json_escaped(out, "consumerGroup", &ctx->change.group);

    if (api->queue.len) {
        ngx_queues_json_escaped(out, "queueName", &api->queue);
    }
}


static void
ngx_queues_api_queen_subscription_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_queen_seek_t *ctx = api->data;

    ngx_queues_json_t  out;

    ngx_queues_api_queen_begin_change(api, &out);
    ngx_queues_api_queen_put_time(&out, "newTimestamp", ctx->change.from);
    ngx_queues_json_uint(&out, "rowsUpdated", *(uint64_t *) result->reply);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_subscription(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_seek_t *ctx = ngx_queues_api_queen_seek_create(api);

    if (ctx
        && ngx_queues_api_queen_body(api, ngx_queues_api_queen_start_fields,
                                     ctx)
           == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_subscription,
                              &ctx->change,
                              ngx_queues_api_queen_subscription_respond);
    }
}


static ngx_int_t
ngx_queues_api_queen_seek_read(ngx_queues_api_t *api,
    ngx_queues_api_queen_seek_t *ctx)
{
    ngx_queues_api_input_t        body;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  value;

    if (ngx_queues_api_parse_body(api, &ngx_queues_api_queen_policy, 1, &body)
        != NGX_OK
        || ngx_queues_api_read(&body, ngx_queues_api_queen_seek_fields, ctx)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (!ngx_queues_api_absent(&ctx->timestamp)) {
        if (ctx->to_end) {
            return ngx_queues_api_invalid(api, "specify either toEnd or "
                                          "timestamp, not both");
        }

        return ngx_queues_api_queen_read_time(&ctx->timestamp,
                                              &ctx->change.from);
    }

    /*
     * For one partition, an empty body means the end.  A body with any other
     * field may name another position.
     */

    if (!ctx->to_end && ctx->change.partition_name.len) {
        ctx->to_end = 1;

        ngx_queues_base_json_open(&it, &body.value);

        while (ngx_queues_base_json_next(&it, NULL, &value) == NGX_OK) {
            ctx->to_end &= (value.type == NGX_QUEUES_BASE_JSON_NULL);
        }
    }

    if (!ctx->to_end) {
        return ngx_queues_api_invalid(api, "toEnd or timestamp is required");
    }

    return NGX_OK;
}


static void
ngx_queues_api_queen_seek_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    uint64_t *updated = result->reply;
    ngx_queues_api_queen_seek_t *ctx = api->data;

    ngx_queues_json_t  out;

    ngx_queues_api_queen_begin_change(api, &out);

    if (ctx->change.partition_name.len) {
        ngx_queues_json_escaped(&out, "partitionName",
                                &ctx->change.partition_name);
        ngx_queues_json_bool(&out, "updated", *updated != 0);

    } else {
        ngx_queues_json_bool(&out, "seekToEnd", ctx->to_end);
        ngx_queues_api_queen_put_time(&out, "targetTimestamp",
                                      ctx->change.from);
        ngx_queues_json_uint(&out, "partitionsUpdated", *updated);
    }

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_seek(ngx_queues_api_t *api)
{
    u_char                          buf[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_queues_api_queen_seek_t    *ctx;
    ngx_queues_log_group_change_t   args;

    ctx = ngx_queues_api_queen_seek_create(api);

    if (ctx == NULL || ngx_queues_api_queen_seek_read(api, ctx) != NGX_OK) {
        return;
    }

    args = ctx->change;
    ngx_str_set(&args.to, "end");

    if (!ctx->to_end) {
        args.to.data = buf;
        args.to.len = ngx_queues_base_decimal_print(buf, args.from) - buf;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_log_seek, &args,
                          ngx_queues_api_queen_seek_respond);
}


/* A group on very many queues is deleted in steps. */

static void
ngx_queues_api_queen_forgotten(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_forgotten_t *reply = result->reply;
    ngx_queues_api_queen_seek_t *ctx = api->data;

    ngx_queues_json_t  out;

    ctx->deleted.cursors += reply->cursors;
    ctx->deleted.records += reply->records;

    if (reply->more) {
        ngx_queues_api_invoke(api, ngx_queues_store_log_forget, &ctx->change,
                              ngx_queues_api_queen_forgotten);
        return;
    }

    ngx_queues_api_queen_begin_change(api, &out);
    ngx_queues_json_uint(&out, "deletedPartitions", ctx->deleted.cursors);
    ngx_queues_json_bool(&out, "metadataDeleted", ctx->deleted.records != 0);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_queen_forget(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_seek_t *ctx = ngx_queues_api_queen_seek_create(api);

    if (ctx == NULL) {
        return;
    }

    ctx->change.metadata = 1;
    ctx->change.all_logs = (api->queue.len == 0);

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_forget_query, ctx)
        == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_log_forget, &ctx->change,
                              ngx_queues_api_queen_forgotten);
    }
}
