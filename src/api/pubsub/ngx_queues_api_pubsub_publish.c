
#include "ngx_queues_api_pubsub_message.h"


/* bytes of all messages of a publish, once decoded */
#define NGX_QUEUES_API_PUBLISH_SIZE   10000000


static void ngx_queues_api_publish(ngx_queues_api_t *api);
static void ngx_queues_api_publish_answer(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


static ngx_str_t  ngx_queues_api_publish_field = ngx_string("messages");

static const ngx_str_t  ngx_queues_api_publish_members[] = {
    ngx_string("data"),
    ngx_string("attributes"),
    ngx_string("orderingKey"),
    ngx_string("messageId"),
    ngx_string("publishTime")
};


const ngx_queues_api_route_t  ngx_queues_api_pubsub_publish_routes[] = {

    { NGX_HTTP_POST,
      ngx_string("/v1/projects/{project}/topics/{topic}:publish"),
      ngx_string("PubsubPublish"),
      NGX_QUEUES_API_SENDS,
      ngx_string("pubsub.publish"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_PUBSUB_BODY,
      ngx_queues_api_publish },

    ngx_queues_api_null_route
};


static void
ngx_queues_api_publish(ngx_queues_api_t *api)
{
    ngx_uint_t                       n;
    ngx_queues_api_publish_t        *ctx;
    ngx_queues_base_json_iter_t      it;
    ngx_queues_base_json_value_t     array, value;
    ngx_queues_api_pubsub_object_t   body, *object;

    body.names = &ngx_queues_api_publish_field;
    body.values = &array;
    body.n = 1;

    if (ngx_queues_api_pubsub_body(api, &body) != NGX_OK
        || ngx_queues_api_pubsub_array(api, &body, 0, &n) != NGX_OK)
    {
        return;
    }

    ctx = ngx_queues_api_publish_begin(api, n,
                              array.raw.len + n * NGX_QUEUES_API_PUBLISH_MORE);
    if (ctx == NULL) {
        return;
    }

    ngx_queues_base_json_open(&it, &array);

    while (ngx_queues_base_json_next(&it, NULL, &value) == NGX_OK) {
        object = ngx_queues_api_publish_object(ctx);

        if (ngx_queues_api_pubsub_members(api, &value, object) != NGX_OK
            || ngx_queues_api_publish_message(api, ctx, object) != NGX_OK)
        {
            return;
        }

        ctx->n++;
    }

    ngx_queues_api_publish_store(api, ctx, ngx_queues_api_publish_answer);
}


ngx_queues_api_publish_t *
ngx_queues_api_publish_begin(ngx_queues_api_t *api, ngx_uint_t n, size_t size)
{
    ngx_queues_api_publish_t  *ctx;

    if (n == 0 || n > NGX_QUEUES_STORE_PUBSUB_MAX) {
        ngx_queues_api_pubsub_violation(api, &ngx_queues_api_publish_field,
                                        "must have 1 to 1000 messages");
        return NULL;
    }

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_publish_t));
    if (ctx == NULL) {
        return NULL;
    }

    ctx->messages = ngx_palloc(api->op->pool,
                               n * sizeof(ngx_queues_store_publish_t));
    ctx->text = ngx_palloc(api->op->pool, size);

    if (ctx->messages == NULL || ctx->text == NULL) {
        ngx_queues_api_no_memory(api);
        return NULL;
    }

    ctx->pos = ctx->text;

    ctx->object.at.data = ctx->at;
    ctx->object.names = ngx_queues_api_publish_members;
    ctx->object.values = ctx->values;
    ctx->object.n = NGX_QUEUES_API_PUBLISH_NMEMBERS;

    return ctx;
}


ngx_queues_api_pubsub_object_t *
ngx_queues_api_publish_object(ngx_queues_api_publish_t *ctx)
{
    ctx->object.at.len = ngx_sprintf(ctx->at, "messages[%ui]", ctx->n)
                         - ctx->at;

    return &ctx->object;
}


void
ngx_queues_api_publish_store(ngx_queues_api_t *api,
    ngx_queues_api_publish_t *ctx, ngx_queues_api_reply_pt reply)
{
    ngx_int_t  rc;

    if (ctx->size > NGX_QUEUES_API_PUBLISH_SIZE) {
        ngx_queues_api_pubsub_violation(api, &ngx_queues_api_publish_field,
                                        "must total at most 10,000,000 bytes");
        return;
    }

    api->reply = reply;

    rc = ngx_queues_store_topic_publish(&api->root, &api->queue, ctx->messages,
                                        ctx->n, api->qmcf->pubsub_max_fanout,
                                        api->qmcf->pubsub_max_fanout_size,
                                        ngx_queues_api_done, api);

    /* the store has a copy, and the reply may take a while */

    (void) ngx_pfree(api->op->pool, ctx->text);

    ngx_queues_api_started(api, rc);
}


static void
ngx_queues_api_publish_answer(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    u_char                    *p, *start;
    ngx_uint_t                 i;
    ngx_queues_api_publish_t  *ctx;

    ctx = api->data;

    start = ngx_queues_api_alloc(api, sizeof("{\"messageIds\":[]}")
                                      + ctx->n
                                        * (sizeof("\"\",")
                                           + NGX_QUEUES_STORE_PUBSUB_ID_MAX));
    if (start == NULL) {
        return;
    }

    p = ngx_queues_base_copy(start, "{\"messageIds\":[");

    for (i = 0; i < ctx->n; i++) {

        if (i) {
            *p++ = ',';
        }

        *p++ = '"';
        p = ngx_queues_store_pubsub_id(p, &result->spot, i);
        *p++ = '"';
    }

    *p++ = ']';
    *p++ = '}';

    api->op->note->messages = ctx->n;

    ngx_queues_api_answer(api, NGX_HTTP_OK, start, p);
}
