
/*
 * "group_id=" fits FIFO queues and fair standard queues, whose messages differ.
 * If the configuration does not show the kind, the store's guess is tried first.
 */

#include "ngx_queues_api_reply.h"


static ngx_int_t
ngx_queues_api_enqueue_build(ngx_queues_api_t *api, ngx_uint_t fifo,
    ngx_queues_store_send_t *message)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_int_t  rc;

    rc = ngx_queues_api_enqueue_message(api, ctx->conf, fifo, message);

    if (rc == NGX_OK) {
        rc = ngx_queues_api_enqueue_add_proof(api, ctx->conf, message);
    }

    if (rc == NGX_OK && ctx->waiter) {
        rc = ngx_queues_api_reply_mark(api, fifo, message);
    }

    if (rc == NGX_ERROR) {
        ngx_queues_api_no_memory(api);
    }

    return rc;
}


static ngx_int_t
ngx_queues_api_enqueue_build_other(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ctx->other = ngx_queues_api_pcalloc(api, sizeof(ngx_queues_store_send_t));
    if (ctx->other == NULL) {
        return NGX_ERROR;
    }

    ctx->other->body = ctx->message.body;

    return ngx_queues_api_enqueue_build(api, !ctx->fifo, ctx->other);
}


ngx_int_t
ngx_queues_api_enqueue_prepare(ngx_queues_api_t *api)
{
    ngx_http_request_t *r = api->op->request;
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_int_t   rc;
    ngx_uint_t  fifo;

    fifo = ctx->conf->learns_kind
           ? ngx_queues_store_is_fifo(&api->root, &api->ref, ctx->conf->fifo)
           : (ngx_uint_t) ctx->conf->fifo;

    rc = ngx_queues_api_enqueue_build(api, fifo, &ctx->message);

    ctx->fifo = (fifo && ctx->message.group.len);

    /* a mirrored request may be gone when Redis names the other kind */

    if (rc == NGX_OK && r != r->main && ctx->conf->learns_kind
        && ctx->message.group.len)
    {
        return ngx_queues_api_enqueue_build_other(api);
    }

    return rc;
}


ngx_int_t
ngx_queues_api_enqueue_switch_kind(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    if (!ctx->conf->learns_kind || ctx->switched) {
        return NGX_DECLINED;
    }

    if (ctx->other == NULL && api->op->request == NULL) {
        return NGX_DECLINED;
    }

    if (ctx->message.group.len == 0) {
        ngx_queues_api_enqueue_invalid_id(api, "group");
        return NGX_DONE;
    }

    if (ctx->other == NULL && ngx_queues_api_enqueue_build_other(api) != NGX_OK)
    {
        return NGX_DONE;
    }

    ctx->message.attributes = ctx->other->attributes;
    ngx_memcpy(ctx->message.hash, ctx->other->hash, sizeof(ctx->message.hash));

    ctx->fifo = !ctx->fifo;
    ctx->switched = 1;

    return NGX_OK;
}
