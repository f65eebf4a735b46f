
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
        ngx_queues_api_no_memory(ctx->api);
        return NGX_ERROR;
    }

    return NGX_OK;
}


void
ngx_queues_api_ack_id(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx,
    ngx_str_t *id)
{
    u_char                       buf[NGX_QUEUES_BASE_HANDLE_MAX];
    ngx_queues_api_ack_id_t     *i;
    ngx_queues_base_handle_t     handle;
    ngx_queues_store_receipt_t  *receipt;

    if (ngx_queues_api_handle_open(api, id, &handle, buf) != NGX_OK
        || handle.project.len != api->project.len
        || ngx_memcmp(handle.project.data, api->project.data,
                      api->project.len)
           != 0)
    {
        if (ctx->ninvalid++ == 0) {
            ctx->invalid = *id;
        }

        return;
    }

    if (ctx->n == 0) {
        ctx->queue = handle.queue;

    } else if (ctx->queue != handle.queue) {
        ctx->mixed = 1;
    }

    i = &ctx->ids[ctx->n++];
    receipt = &i->receipt;

    receipt->place.queue = handle.queue;
    receipt->place.generation = handle.generation;
    receipt->spot = handle.spot;
    receipt->token = handle.token;
    receipt->visibility = 0;

    i->id = *id;
    i->outcome = NGX_QUEUES_API_ACK_CONFIRMED;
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


const ngx_queues_api_field_t  ngx_queues_api_pubsub_ack_fields[] = {
    { ngx_string("ackIds"), .read = ngx_queues_api_ack_read_ids,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_null_field
};

const ngx_queues_api_field_t  ngx_queues_api_pubsub_modify_fields[] = {
    { ngx_string("ackDeadlineSeconds"),
      .read = ngx_queues_api_ack_read_deadline },
    { ngx_string("ackIds"), .read = ngx_queues_api_ack_read_ids,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_null_field
};


/* all are of one queue */

static int
ngx_queues_api_ack_compare(const void *one, const void *two)
{
    const ngx_queues_store_receipt_t  *a, *b;

    a = &((const ngx_queues_api_ack_id_t *) one)->receipt;
    b = &((const ngx_queues_api_ack_id_t *) two)->receipt;

    if (a->place.generation != b->place.generation) {
        return a->place.generation < b->place.generation ? -1 : 1;
    }

    if (a->token != b->token) {
        return a->token < b->token ? -1 : 1;
    }

    if (a->spot.kind != b->spot.kind) {
        return a->spot.kind < b->spot.kind ? -1 : 1;
    }

    if (a->spot.major != b->spot.major) {
        return a->spot.major < b->spot.major ? -1 : 1;
    }

    if (a->spot.minor != b->spot.minor) {
        return a->spot.minor < b->spot.minor ? -1 : 1;
    }

    return 0;
}


void
ngx_queues_api_ack_sort(ngx_queues_api_ack_t *ctx)
{
    ngx_uint_t                i, n;
    ngx_queues_api_ack_id_t  *ids;

    ids = ctx->ids;

    qsort(ids, ctx->n, sizeof(ngx_queues_api_ack_id_t),
          ngx_queues_api_ack_compare);

    n = 1;

    for (i = 1; i < ctx->n; i++) {
        if (ngx_queues_api_ack_compare(&ids[n - 1], &ids[i]) != 0) {
            ids[n++] = ids[i];
        }
    }

    ctx->n = n;

    for (i = 0; i < n; i++) {
        ctx->receipts[i] = ids[i].receipt;
    }
}
