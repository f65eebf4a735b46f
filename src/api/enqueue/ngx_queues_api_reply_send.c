
/*
 * Sends a stored reply, whose headers the store has checked.
 *
 * An attacker can send a victim the URL of the attacker's own reply.  A reply
 * URL therefore sets no cookie, is not cached, and has
 * "Content-Security-Policy: sandbox".
 */

#include "ngx_queues_api_reply.h"


/* caching headers, and one that the response to a reply URL already has */

static const char *const  ngx_queues_api_reply_replaced[] = {
    "age", "etag", "expires", "last-modified", "pragma",
    "x-content-type-options", NULL
};


static ngx_uint_t
ngx_queues_api_reply_is_replaced(ngx_str_t *name)
{
    const char *const  *replaced;

    size_t     len = ngx_min(name->len, sizeof("cache-control") - 1);
    ngx_str_t  end = { len, name->data + name->len - len };

    for (replaced = ngx_queues_api_reply_replaced; *replaced; replaced++) {
        if (ngx_queues_text_is_nocase(name, *replaced)) {
            return 1;
        }
    }

    /* CDNs have their own, such as CDN-Cache-Control */

    return ngx_queues_text_is_nocase(&end, "cache-control")
           || ngx_queues_text_is_nocase(name, "surrogate-control")
           || ngx_queues_text_is_nocase(name, "edge-control");
}


/* Each worker warns once per directive. */

static ngx_uint_t
ngx_queues_api_reply_drops_cookies(ngx_queues_api_enqueue_t *conf,
    ngx_log_t *log)
{
    ngx_log_t  plain;

    static ngx_str_t  cookie = ngx_string("cookie");

    if (ngx_queues_names_have(&conf->headers, &cookie)) {
        return 0;
    }

    if (!conf->cookie_logged) {
        conf->cookie_logged = 1;

        /* the handler would add the request's URL, which can hold a token */

        plain = *log;
        plain.handler = NULL;

        ngx_log_error(NGX_LOG_WARN, &plain, 0,
                      "\"queues_enqueue %V\" dropped the Set-Cookie header of "
                      "a reply; if clients need it for sessions or CSRF "
                      "checks, add \"header=Cookie\", which stores cookies "
                      "unencrypted", &conf->address.path);
    }

    return 1;
}


/* A reply URL can be passed to a victim, so its response must change nothing. */

static ngx_uint_t
ngx_queues_api_reply_omits(ngx_queues_api_enqueuing_t *ctx, ngx_str_t *name,
    ngx_log_t *log)
{
    if (ngx_queues_text_is_nocase(name, "set-cookie")) {
        return ctx->waiter->by_url
               || ngx_queues_api_reply_drops_cookies(ctx->conf, log);
    }

    return ctx->waiter->by_url
           && (ngx_queues_text_is_nocase(name, "clear-site-data")
               || ngx_queues_api_reply_is_replaced(name));
}


/* nginx's filters, such as gzip, find some headers only in their fields */

static ngx_int_t
ngx_queues_api_reply_header(ngx_http_headers_out_t *out, ngx_str_t *name,
    ngx_str_t *value)
{
    ngx_str_t         rest, type;
    ngx_table_elt_t  *header;

    if (ngx_queues_text_is_nocase(name, "content-type")) {
        rest = *value;
        type = *value;

        (void) ngx_queues_base_word(&rest, ';', &type);

        out->content_type = *value;
        out->content_type_len = type.len;
        out->content_type_lowcase = NULL;

        return NGX_OK;
    }

    header = ngx_list_push(&out->headers);
    if (header == NULL) {
        return NGX_ERROR;
    }

    *header = (ngx_table_elt_t) { .hash = 1, .key = *name, .value = *value };

    if (ngx_queues_text_is_nocase(name, "content-encoding")) {
        out->content_encoding = header;

    } else if (ngx_queues_text_is_nocase(name, "etag")) {
        out->etag = header;
    }

    return NGX_OK;
}


void
ngx_queues_api_reply_send(ngx_queues_api_t *api, ngx_queues_base_reply_t *reply)
{
    ngx_http_request_t *r = api->op->request;

    ngx_str_t  headers, body, name, value;

    headers = reply->headers;
    body = reply->body;

    if (reply->status == NGX_HTTP_NO_CONTENT
        || reply->status == NGX_HTTP_NOT_MODIFIED)
    {
        body.len = 0;
    }

    if (ngx_queues_text_keep(r->pool, &headers) != NGX_OK
        || ngx_queues_text_keep(r->pool, &body) != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    while (ngx_queues_base_reply_next_header(&headers, &name, &value) == NGX_OK) {

        if (!ngx_queues_api_reply_omits(api->data, &name, r->connection->log)
            && ngx_queues_api_reply_header(&r->headers_out, &name, &value)
               != NGX_OK)
        {
            ngx_queues_http_finalize(api->op, NGX_ERROR);
            return;
        }
    }

    api->op->relayed = 1;

    ngx_queues_http_answer(api->op, reply->status, &body);
}
