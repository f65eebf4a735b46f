
/* The format "raw": a message's body becomes the body of a signed request. */

#include "ngx_queues_push_format.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/message/ngx_queues_base_trace.h"


/* the attributes that shape the request, as JSON text; empty if absent */
typedef struct {
    ngx_str_t  body_encoding;
    ngx_str_t  content_type;
    ngx_str_t  content_encoding;
    ngx_str_t  traceparent;
    ngx_str_t  tracestate;
} ngx_queues_push_raw_t;


static void
ngx_queues_push_raw_read(ngx_queues_push_raw_t *raw, ngx_str_t *attributes)
{
    ngx_str_t                     key;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  value;

    static ngx_str_t  traceparent = ngx_string("traceparent");
    static ngx_str_t  tracestate = ngx_string("tracestate");

    if (ngx_queues_push_attributes_open(&it, attributes) != NGX_OK) {
        return;
    }

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {

        if (value.type != NGX_QUEUES_BASE_JSON_STRING) {
            continue;
        }

        if (ngx_queues_text_is(&key, NGX_QUEUES_BASE_ENCODING)) {
            raw->body_encoding = value.raw;

        } else if (ngx_queues_text_is(&key,
                                      NGX_QUEUES_BASE_HEADER "content-type"))
        {
            raw->content_type = value.raw;

        } else if (ngx_queues_text_is(&key,
                                    NGX_QUEUES_BASE_HEADER "content-encoding"))
        {
            raw->content_encoding = value.raw;

        } else if (ngx_queues_base_json_equal(&key, &traceparent)) {
            raw->traceparent = value.raw;

        } else if (ngx_queues_base_json_equal(&key, &tracestate)) {
            raw->tracestate = value.raw;
        }
    }
}


/* Appends a line, unless the value is empty or would break it. */

static ngx_int_t
ngx_queues_push_raw_kept(ngx_str_t *head, const char *name, ngx_str_t *value)
{
    u_char  *p;

    if (value->len == 0) {
        return NGX_DECLINED;
    }

    p = ngx_sprintf(head->data + head->len, "%s: ", name);

    p = ngx_queues_push_unwrap_value(p, value);
    if (p == NULL) {
        return NGX_DECLINED;
    }

    head->len = ngx_queues_base_copy(p, CRLF) - head->data;

    return NGX_OK;
}


/* NGX_DECLINED: the value is invalid.  A custom header replaces a valid one. */

static ngx_int_t
ngx_queues_push_raw_trace(ngx_queues_push_delivery_t *d, const char *header,
    ngx_str_t *json, ngx_uint_t (*is_valid)(ngx_str_t *value))
{
    ngx_str_t  value, name = { ngx_strlen(header), (u_char *) header };

    if (json->len == 0) {
        return NGX_DECLINED;
    }

    value.data = ngx_sprintf(d->head.data + d->head.len, "%V: ", &name);
    value.len = ngx_queues_base_json_decode(value.data, json) - value.data;

    if (!is_valid(&value)) {
        return NGX_DECLINED;
    }

    if (!ngx_queues_push_has_header(&d->config->headers, &name)) {
        d->head.len = ngx_queues_base_copy(value.data + value.len, CRLF)
                      - d->head.data;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_push_raw(ngx_queues_push_delivery_t *d,
    ngx_queues_store_message_t *message)
{
    u_char                 *p;
    ngx_queues_push_raw_t   raw = { .body_encoding = ngx_null_string };

    static ngx_str_t  content_type = ngx_string("Content-Type");

    ngx_queues_push_raw_read(&raw, &message->attributes);

    /* no header's line is longer than its attribute */

    d->head.data = ngx_pnalloc(d->pool, ngx_queues_push_unwrap_own_length()
                                        + sizeof(NGX_QUEUES_PUSH_JSON_TYPE)
                                        + message->attributes.len);
    d->body.data = ngx_pnalloc(d->pool, message->body.len);

    if (d->head.data == NULL || d->body.data == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_push_unwrap_body(&d->body, &message->body,
                                raw.body_encoding.len != 0);

    if (!ngx_queues_push_has_header(&d->config->headers, &content_type)
        && ngx_queues_push_raw_kept(&d->head, "Content-Type", &raw.content_type)
           != NGX_OK)
    {
        d->head.len = ngx_queues_base_copy(d->head.data,
                                           NGX_QUEUES_PUSH_JSON_TYPE)
                      - d->head.data;
    }

    (void) ngx_queues_push_raw_kept(&d->head, "Content-Encoding",
                                    &raw.content_encoding);

    /* W3C Trace Context allows no tracestate without a traceparent */

    if (ngx_queues_push_raw_trace(d, "traceparent", &raw.traceparent,
                                  ngx_queues_base_is_traceparent)
        == NGX_OK)
    {
        (void) ngx_queues_push_raw_trace(d, "tracestate", &raw.tracestate,
                                         ngx_queues_base_is_tracestate);
    }

    p = ngx_queues_push_unwrap_own(d, message, d->head.data + d->head.len);
    d->head.len = p - d->head.data;

    if (d->config->attribute_headers.len
        && ngx_queues_push_attribute_headers(d, &message->attributes) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return d->config->report_queue.len
           ? ngx_queues_push_report_begin(d, &message->attributes) : NGX_OK;
}
