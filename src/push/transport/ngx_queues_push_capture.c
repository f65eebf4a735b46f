
/* Turns a location's response into the stored form of a reply. */

#include "ngx_queues_push_client.h"
#include "../../base/message/ngx_queues_base_reply.h"


/* Appends a line, unless a reply cannot have it.  NGX_DECLINED: no room. */

static ngx_int_t
ngx_queues_push_capture_line(ngx_str_t *lines, const ngx_str_t *name,
    const ngx_str_t *value)
{
    if (!ngx_queues_base_reply_allows(name)
        || !ngx_queues_base_reply_is_value(value))
    {
        return NGX_OK;
    }

    if (lines->len + name->len + value->len + sizeof(": " CRLF) - 1
        > NGX_QUEUES_BASE_REPLY_HEADERS_MAX)
    {
        return NGX_DECLINED;
    }

    lines->len = ngx_sprintf(lines->data + lines->len, "%V: %V" CRLF, name, value)
                 - lines->data;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_push_capture_headers(ngx_http_headers_out_t *out, ngx_str_t *lines)
{
    ngx_uint_t        i;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *h;

    static const ngx_str_t  type = ngx_string("Content-Type");

    if (out->content_type.len
        && ngx_queues_push_capture_line(lines, &type, &out->content_type)
           != NGX_OK)
    {
        return NGX_DECLINED;
    }

    for (part = &out->headers.part; part; part = part->next) {
        h = part->elts;

        for (i = 0; i < part->nelts; i++) {
            if (h[i].hash
                && ngx_queues_push_capture_line(lines, &h[i].key, &h[i].value)
                   != NGX_OK)
            {
                return NGX_DECLINED;
            }
        }
    }

    return NGX_OK;
}


static ngx_uint_t
ngx_queues_push_capture_is_final(ngx_uint_t status)
{
    return status < NGX_HTTP_INTERNAL_SERVER_ERROR
           && status != NGX_HTTP_REQUEST_TIME_OUT
           && status != NGX_HTTP_TOO_MANY_REQUESTS;
}


ngx_int_t
ngx_queues_push_capture(ngx_queues_push_attempt_t *a)
{
    ngx_queues_push_response_t *response = &a->response;

    u_char                   lines[NGX_QUEUES_BASE_REPLY_HEADERS_MAX];
    ngx_queues_base_reply_t  reply = {
        response->status.code, { 0, lines }, { response->len, response->body }
    };

    if (a->request.reply_pool == NULL || a->answer.held || response->truncated
        || !ngx_queues_push_capture_is_final(reply.status))
    {
        return NGX_OK;
    }

    if (!response->over
        && ngx_queues_push_capture_headers(&a->subrequest->headers_out,
                                           &reply.headers)
           == NGX_OK
        && ngx_queues_base_reply_print(a->request.reply_pool, &reply,
                                       &a->answer.reply)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    a->answer.is_reply = 1;

    return NGX_OK;
}
