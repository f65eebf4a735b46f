
#include "ngx_queues_api_pubsub_message.h"


/* bytes of all messages of a publish, once decoded */
#define NGX_QUEUES_API_PUBLISH_SIZE   10000000


const ngx_queues_api_field_t  ngx_queues_api_publish_fields[] = {
    { ngx_string("messages"), .read = ngx_queues_api_read_later,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_pubsub_in_path("topic"),
    ngx_queues_api_null_field
};


ngx_queues_api_publish_t *
ngx_queues_api_publish_begin(ngx_queues_api_t *api, ngx_uint_t n, size_t size)
{
    ngx_queues_api_publish_t  *ctx;

    if (n == 0 || n > NGX_QUEUES_STORE_PUBSUB_MAX) {
        ngx_queues_api_pubsub_violation(api, "messages",
                                        "must have 1 to 1000 messages");
        return NULL;
    }

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_publish_t)
                                 + n * sizeof(ngx_queues_store_published_t));
    if (ctx == NULL) {
        return NULL;
    }

    ctx->messages = (ngx_queues_store_published_t *) &ctx[1];

    ngx_queues_json_init(&ctx->out, api->op->pool, size);

    return ctx;
}


void
ngx_queues_api_publish_store(ngx_queues_api_t *api,
    ngx_queues_api_publish_t *ctx, ngx_queues_api_reply_pt reply)
{
    u_char                        *p;
    ngx_int_t                      rc;
    ngx_str_t                      text;
    ngx_queues_store_published_t  *m;
    ngx_queues_store_publish_t     args = {
        .name = api->queue,
        .messages = { ctx->messages, ctx->n },
        .max_fanout = { api->qmcf->pubsub_max_fanout,
                        api->qmcf->pubsub_max_fanout_size }
    };

    if (ctx->size > NGX_QUEUES_API_PUBLISH_SIZE) {
        ngx_queues_api_pubsub_violation(api, "messages",
                                        "must total at most 10,000,000 bytes");
        return;
    }

    if (ngx_queues_api_finish(api, &ctx->out, &text) != NGX_OK) {
        return;
    }

    /* one comma separates bodies, and an ordering key is the last field */

    for (p = text.data, m = ctx->messages; m < ctx->messages + ctx->n; m++) {
        m->body.data = p;
        p += m->body.len + 1;
        m->layout.key.data = p - (sizeof("\"},") - 1) - m->layout.key.len;
    }

    rc = ngx_queues_store_topic_publish(&api->root, &args, ngx_queues_api_done,
                                        api);

    /* the store has a copy, and the reply may take a while */

    (void) ngx_pfree(api->op->pool, text.data);

    ngx_queues_api_await(api, reply, rc);
}


static void
ngx_queues_api_publish_reply(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_publish_t *ctx = api->data;

    u_char             id[NGX_QUEUES_STORE_PUBSUB_ID_MAX];
    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, ctx->n * sizeof(id));
    ngx_queues_json_array(&out, "messageIds");

    for (i = 0; i < ctx->n; i++) {
        ngx_queues_json_printed(&out, NULL, id,
                              ngx_queues_store_pubsub_id(id, result->reply, i));
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = ctx->n;

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_publish(ngx_queues_api_t *api)
{
    ngx_uint_t                    n;
    ngx_queues_api_input_t        messages, item;
    ngx_queues_api_publish_t     *ctx;
    ngx_queues_base_json_iter_t   it;

    if (ngx_queues_api_pubsub_body(api, ngx_queues_api_publish_fields,
                                   &messages)
        != NGX_OK
        || ngx_queues_api_pubsub_count(&messages, &n) != NGX_OK)
    {
        return;
    }

    /* a message can grow by the padding of its data */

    ctx = ngx_queues_api_publish_begin(api, n, messages.value.raw.len + 2 * n);
    if (ctx == NULL) {
        return;
    }

    ngx_queues_api_items(&messages, &it, &item);

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) {
        if (ngx_queues_api_read(&item, ngx_queues_api_publish_message_fields,
                                ctx)
            != NGX_OK
            || ngx_queues_api_publish_message(ctx) != NGX_OK)
        {
            return;
        }
    }

    ngx_queues_api_publish_store(api, ctx, ngx_queues_api_publish_reply);
}
