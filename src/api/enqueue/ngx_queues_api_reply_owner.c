
/*
 * What ties a reply to its sender: the owner tag and the reply URL.
 *
 * The tag is an HMAC only if the request can be deduplicated.  Otherwise two
 * anonymous callers with equal requests would share a tag.  The tag also keeps
 * an earlier sender from reading a later one's reply if a message id or a FIFO
 * position repeats after a failover.
 *
 * A token expires after the queue's retention, or the maximum retention if the
 * queue is not declared, plus the longest attempt and reply_ttl.
 */

#include "ngx_queues_api_reply.h"

#include <openssl/rand.h>


ngx_int_t
ngx_queues_api_reply_mark(ngx_queues_api_t *api, ngx_uint_t fifo,
    ngx_queues_store_send_t *message)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;
    ngx_queues_base_token_t *token = &ctx->waiter->token;

    ngx_str_t  sender;

    if (message->id.len || ctx->waiter->by_content) {
        if (ngx_queues_api_reply_sender(api, message, &sender) != NGX_OK
            || ngx_queues_base_token_owner(api->qmcf->push.seal_keys[0], &sender,
                                           &api->op->body, token->owner)
               != NGX_OK)
        {
            return NGX_ERROR;
        }

    } else if (RAND_bytes(token->owner, sizeof(token->owner)) != 1) {
        return NGX_ERROR;
    }

    token->group_len = fifo ? message->group.len : 0;

    if (token->group_len) {
        ngx_memcpy(token->group, message->group.data, token->group_len);
    }

    return ngx_queues_base_reply_request(api->op->request->pool,
                                         &message->attributes, token->owner,
                                         ctx->waiter->wait,
                                         ctx->conf->reply->ttl);
}


ngx_int_t
ngx_queues_api_reply_add_url(ngx_queues_api_t *api)
{
    ngx_http_request_t *r = api->op->request;
    ngx_queues_api_enqueuing_t *ctx = api->data;

    u_char       buf[NGX_QUEUES_BASE_TOKEN_TEXT_MAX], *end;
    ngx_str_t    path, url;
    const char  *prefix;

    end = ngx_queues_base_token_print(api->qmcf->push.seal_keys[0],
                                      &ctx->conf->reply->place,
                                      &ctx->waiter->token, buf);
    if (end == NULL) {
        return NGX_ERROR;
    }

    /* the client's own path, because a rewrite may have changed r->uri */

    path = r->unparsed_uri;

    for (path.len = 0; path.len < r->unparsed_uri.len; path.len++) {
        if (path.data[path.len] == '?' || path.data[path.len] == '#') {
            break;
        }
    }

    /* a client would take "//name" or "/\name" for another host */

    if (path.len > 1 && (path.data[1] == '/' || path.data[1] == '\\')) {
        prefix = "/.";

    } else {
        prefix = path.len ? "" : "/";
    }

    if (ngx_queues_format(r->pool, &url,
                          "%s%V?" NGX_QUEUES_API_REPLY_PARAMETER "=%*s", prefix,
                          &path, (size_t) (end - buf), buf)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_http_add_header(r, "Location", &url);
}


static ngx_int_t
ngx_queues_api_reply_argument(ngx_http_request_t *r, ngx_str_t *text)
{
    return ngx_http_arg(r, (u_char *) NGX_QUEUES_API_REPLY_PARAMETER,
                        sizeof(NGX_QUEUES_API_REPLY_PARAMETER) - 1, text);
}


ngx_uint_t
ngx_queues_api_reply_is_url(ngx_http_request_t *r)
{
    ngx_str_t  text;

    return (r->method & (NGX_HTTP_GET|NGX_HTTP_HEAD)) && r == r->main
           && ngx_queues_api_reply_argument(r, &text) == NGX_OK;
}


ngx_int_t
ngx_queues_api_reply_open_url(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_str_t   text;
    ngx_uint_t  i;

    if (ngx_queues_api_reply_argument(api->op->request, &text) != NGX_OK
        || ngx_queues_http_mask_argument(api->op->request,
                                         NGX_QUEUES_API_REPLY_PARAMETER)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0; i < api->qmcf->push.nseal_keys; i++) {
        if (ngx_queues_base_token_parse(api->qmcf->push.seal_keys[i],
                                        &ctx->conf->reply->place, &text,
                                        ngx_time(), &ctx->waiter->token)
            == NGX_OK)
        {
            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}
