
/* "target.attributeHeaders": a message's attributes become headers. */

#include "ngx_queues_push_format.h"


/* Only SQS allows attributes that reach this, and each can fill 16 headers. */
#define NGX_QUEUES_PUSH_ATTRIBUTE_LINES_MAX  65536


ngx_int_t
ngx_queues_push_attributes_open(ngx_queues_base_json_iter_t *it,
    ngx_str_t *attributes)
{
    const char                    *error;
    ngx_queues_base_json_value_t   object;

    if (attributes->len == 0
        || ngx_queues_base_json_parse(attributes, &object, &error) != NGX_OK
        || object.type != NGX_QUEUES_BASE_JSON_OBJECT)
    {
        return NGX_DECLINED;
    }

    ngx_queues_base_json_open(it, &object);

    return NGX_OK;
}


static ngx_uint_t
ngx_queues_push_has_control(ngx_str_t *text)
{
    u_char  *p, *last = text->data + text->len;

    for (p = text->data; p < last; p++) {

        /* the last case is U+0080 to U+009F */

        if (*p < ' ' || *p == 0x7f
            || (*p == 0xc2 && p + 1 < last && p[1] <= 0x9f))
        {
            return 1;
        }
    }

    return 0;
}


/* Decodes an attribute to buf.  Empty if it is missing or unfit for a header. */

static ngx_str_t
ngx_queues_push_attribute(ngx_queues_base_json_iter_t it, ngx_str_t *name,
    u_char *buf)
{
    ngx_str_t                     key, text = { 0, buf };
    ngx_queues_base_json_value_t  value;

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {
        if (value.type == NGX_QUEUES_BASE_JSON_STRING
            && ngx_queues_base_json_equal(&key, name))
        {
            text.len = ngx_queues_base_json_decode(buf, &value.raw) - buf;
            break;
        }
    }

    if (ngx_queues_push_has_control(&text)) {
        text.len = 0;
    }

    return text;
}


/* The signed text is "ID.TIME.BODY", so a dot would let a sender set TIME. */

static ngx_int_t
ngx_queues_push_attribute_id(ngx_queues_push_delivery_t *d, ngx_str_t *value)
{
    if (value->len > NGX_QUEUES_PUSH_WEBHOOK_ID_MAX
        || !ngx_queues_base_consists_of(value, "_-:"))
    {
        return NGX_OK;
    }

    d->webhook_id = (ngx_str_t) { value->len, ngx_pstrdup(d->pool, value) };

    return d->webhook_id.data ? NGX_OK : NGX_ERROR;
}


/* Makes space in d->head, which has *size bytes, for len more. */

static ngx_int_t
ngx_queues_push_head_reserve(ngx_queues_push_delivery_t *d, size_t *size,
    size_t len)
{
    u_char  *head;

    if (d->head.len + len <= *size) {
        return NGX_OK;
    }

    *size = 2 * (d->head.len + len);

    head = ngx_pnalloc(d->pool, *size);
    if (head == NULL) {
        return NGX_ERROR;
    }

    ngx_memcpy(head, d->head.data, d->head.len);
    d->head.data = head;

    return NGX_OK;
}


ngx_int_t
ngx_queues_push_attribute_headers(ngx_queues_push_delivery_t *d,
    ngx_str_t *attributes)
{
    u_char                       *buf;
    size_t                        size, len, added;
    ngx_str_t                     rest, header, name, value;
    ngx_queues_base_json_iter_t   it;

    if (ngx_queues_push_attributes_open(&it, attributes) != NGX_OK) {
        return NGX_OK;
    }

    buf = ngx_pnalloc(d->pool, attributes->len);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    rest = d->config->attribute_headers;
    size = d->head.len;
    added = 0;

    while (ngx_queues_base_lines_next(&rest, &header, &name) == NGX_OK) {
        value = ngx_queues_push_attribute(it, &name, buf);

        if (value.len == 0
            || ngx_queues_base_lines_find(d->config->headers, &header).len)
        {
            continue;
        }

        if (ngx_queues_base_header_same(&header, &ngx_queues_base_webhook_id)) {
            if (ngx_queues_push_attribute_id(d, &value) != NGX_OK) {
                return NGX_ERROR;
            }

            continue;
        }

        len = header.len + sizeof(": " CRLF) - 1 + value.len;
        added += len;

        if (added > NGX_QUEUES_PUSH_ATTRIBUTE_LINES_MAX) {
            d->denied = "The message's attributes exceed 64 KiB as headers. "
                        "Remove the long ones from "
                        "\"target.attributeHeaders\".";
            break;
        }

        if (ngx_queues_push_head_reserve(d, &size, len) != NGX_OK) {
            return NGX_ERROR;
        }

        ngx_queues_base_lines_set(&d->head, &header, &value);
    }

    (void) ngx_pfree(d->pool, buf);

    return NGX_OK;
}
