
#include "ngx_queues_api_pubsub_ack.h"


#define NGX_QUEUES_API_ACK_DEADLINE  600         /* seconds */


ngx_int_t
ngx_queues_api_ack_deadline(ngx_queues_api_ack_t *ctx, int64_t seconds)
{
    if (seconds < 0 || seconds > NGX_QUEUES_API_ACK_DEADLINE) {
        return ngx_queues_api_pubsub_violation(ctx->api, "ackDeadlineSeconds",
                                               "must be from 0 to 600");
    }

    ctx->seconds = seconds;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_ack_no_ids(ngx_queues_api_t *api)
{
    return ngx_queues_api_pubsub_violation(api, "ackIds", "must be an array of "
                                           "at least one string");
}


ngx_int_t
ngx_queues_api_ack_reserve(ngx_queues_api_ack_t *ctx, ngx_uint_t n, size_t size)
{
    if (n == 0) {
        return ngx_queues_api_ack_no_ids(ctx->api);
    }

    /*
     * Room for those that may be ids, which none is that is shorter: a body of
     * empty strings would need fifty times as much as it has.
     */

    n = ngx_min(n, size / NGX_QUEUES_BASE_HANDLE_OVERHEAD + 1);

    ctx->ids = ngx_palloc(ctx->pool, n * sizeof(ngx_queues_api_ack_id_t));
    ctx->receipts = ngx_palloc(ctx->pool,
                               n * sizeof(ngx_queues_store_receipt_t));

    if (ctx->ids == NULL || ctx->receipts == NULL) {
        return ngx_queues_api_no_memory(ctx->api);
    }

    return NGX_OK;
}


void
ngx_queues_api_ack_id(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx,
    ngx_str_t *id)
{
    u_char                    buf[NGX_QUEUES_BASE_HANDLE_MAX];
    ngx_queues_base_handle_t  handle;

    if (ngx_queues_api_handle_open(api, id, &handle, buf) != NGX_OK
        || handle.project.len != api->project.len
        || ngx_memcmp(handle.project.data, api->project.data,
                      api->project.len)
           != 0)
    {
        if (ctx->invalid.data == NULL) {
            ctx->invalid = *id;
        }

        return;
    }

    if (ctx->n && ctx->ids[0].receipt.place.queue != handle.queue) {
        ctx->mixed = 1;
    }

    ctx->ids[ctx->n++] = (ngx_queues_api_ack_id_t) {
        .id = *id,
        .receipt.place.queue = handle.queue,
        .receipt.place.generation = handle.generation,
        .receipt.spot = handle.spot,
        .receipt.token = handle.token
    };
}


static ngx_int_t
ngx_queues_api_ack_read_deadline(ngx_queues_api_input_t *in, void *ctx)
{
    int64_t  seconds;

    if (ngx_queues_api_pubsub_read_int32(in, &seconds) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_api_ack_deadline(ctx, seconds);
}


static ngx_int_t
ngx_queues_api_ack_read_ids(ngx_queues_api_input_t *in, void *ctx)
{
    ngx_uint_t                    n;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  value;

    if (ngx_queues_api_pubsub_count(in, &n) != NGX_OK
        || ngx_queues_api_ack_reserve(ctx, n, in->value.raw.len) != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_base_json_open(&it, &in->value);

    while (ngx_queues_base_json_next(&it, NULL, &value) == NGX_OK) {
        if (value.type != NGX_QUEUES_BASE_JSON_STRING) {
            return ngx_queues_api_ack_no_ids(in->api);
        }

        ngx_queues_api_ack_id(in->api, ctx, &value.raw);
    }

    return NGX_OK;
}


/* an ack has all but the first of these */

static const ngx_queues_api_field_t  ngx_queues_api_modify_fields[] = {
    { ngx_string("ackDeadlineSeconds"),
      .read = ngx_queues_api_ack_read_deadline },
    { ngx_string("ackIds"), .read = ngx_queues_api_ack_read_ids,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_pubsub_in_path("subscription"),
    ngx_queues_api_null_field
};


void
ngx_queues_api_ack(ngx_queues_api_t *api)
{
    ngx_uint_t             acks;
    ngx_queues_api_ack_t  *ctx;

    ctx = ngx_queues_api_ack_begin(api, api->op->pool);
    if (ctx == NULL) {
        return;
    }

    acks = (api->route->flags & NGX_QUEUES_API_ACKNOWLEDGES) != 0;
    ctx->seconds = acks ? -1 : 0;

    if (ngx_queues_api_pubsub_body(api, &ngx_queues_api_modify_fields[acks],
                                   ctx)
        == NGX_OK)
    {
        ngx_queues_api_ack_store(api, ctx);
    }
}
