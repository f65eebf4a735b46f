
#include "ngx_queues_base_reply.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_REPLY_START   "{\"" NGX_QUEUES_BASE_REPLY "\":\""
#define NGX_QUEUES_BASE_REPLY_STATUS  (sizeof("200" CRLF) - 1)


/* nginx writes these itself, or they apply to one connection */

static const char *const  ngx_queues_base_reply_hidden[] = {
    "connection", "content-length", "date", "keep-alive", "proxy-authenticate",
    "proxy-connection", "server", "te", "trailer", "transfer-encoding",
    "upgrade", NULL
};


ngx_int_t
ngx_queues_base_reply_request(ngx_pool_t *pool, ngx_str_t *attributes,
    const u_char *tag, ngx_msec_t wait, ngx_msec_t ttl)
{
    u_char  *start, *p;

    start = ngx_pnalloc(pool, sizeof(NGX_QUEUES_BASE_REPLY_START "::\"}")
                              + (size_t) 2 * NGX_QUEUES_BASE_REPLY_TAG_SIZE
                              + (size_t) 2 * NGX_QUEUES_BASE_DECIMAL_MAX
                              + attributes->len);
    if (start == NULL) {
        return NGX_ERROR;
    }

    p = ngx_queues_base_copy(start, NGX_QUEUES_BASE_REPLY_START);
    p = ngx_queues_base_hex_print(p, tag, NGX_QUEUES_BASE_REPLY_TAG_SIZE);
    *p++ = ':';
    p = ngx_queues_base_decimal_print(p, wait);
    *p++ = ':';
    p = ngx_queues_base_decimal_print(p, ttl);
    *p++ = '"';

    if (attributes->len > 2) {
        *p++ = ',';
        p = ngx_cpymem(p, attributes->data + 1, attributes->len - 1);

    } else {
        *p++ = '}';
    }

    attributes->data = start;
    attributes->len = p - start;

    return NGX_OK;
}


size_t
ngx_queues_base_reply_requested(const ngx_str_t *attributes, ngx_str_t *value)
{
    size_t  start, end;

    start = sizeof(NGX_QUEUES_BASE_REPLY_START) - 1;

    if (attributes->len < start
        || ngx_memcmp(attributes->data, NGX_QUEUES_BASE_REPLY_START, start) != 0)
    {
        return 0;
    }

    for (end = start; end < attributes->len; end++) {
        if (!ngx_queues_base_is_alnum(attributes->data[end])
            && attributes->data[end] != ':')
        {
            break;
        }
    }

    if (end == start || end - start > NGX_QUEUES_BASE_REPLY_VALUE_MAX
        || end + 2 > attributes->len || attributes->data[end] != '"'
        || attributes->data[end + 1] != (end + 2 == attributes->len ? '}' : ','))
    {
        return 0;
    }

    if (value) {
        value->data = attributes->data + start;
        value->len = end - start;
    }

    return end + 2;
}


void
ngx_queues_base_reply_drop(ngx_str_t *attributes)
{
    size_t  len;

    len = ngx_queues_base_reply_requested(attributes, NULL);

    if (len == attributes->len) {
        attributes->len = 0;

    } else if (len) {
        attributes->data += len - 1;
        attributes->len -= len - 1;
        attributes->data[0] = '{';
    }
}


uint64_t
ngx_queues_base_reply_wait(ngx_str_t value)
{
    uint64_t   wait;
    ngx_str_t  tag, digits;

    return (ngx_queues_base_word(&value, ':', &tag) == NGX_OK
            && ngx_queues_base_word(&value, ':', &digits) == NGX_OK
            && ngx_queues_base_decimal_parse(&digits, &wait) == NGX_OK)
           ? wait : 0;
}


ngx_uint_t
ngx_queues_base_reply_allows(const ngx_str_t *name)
{
    const char *const  *hidden;

    static const char  accel[] = "x-accel-";

    if (name->len == 0 || !ngx_queues_base_consists_of(name, "-!#$%&'*+.^_`|~")
        || (name->len >= sizeof(accel) - 1
            && strncasecmp((char *) name->data, accel, sizeof(accel) - 1) == 0))
    {
        return 0;
    }

    for (hidden = ngx_queues_base_reply_hidden; *hidden; hidden++) {
        if (name->len == ngx_strlen(*hidden)
            && strncasecmp((char *) name->data, *hidden, name->len) == 0)
        {
            return 0;
        }
    }

    return 1;
}


ngx_uint_t
ngx_queues_base_reply_is_value(const ngx_str_t *value)
{
    size_t  i;

    for (i = 0; i < value->len; i++) {
        if ((value->data[i] < ' ' && value->data[i] != '\t')
            || value->data[i] == 0x7f)
        {
            return 0;
        }
    }

    return 1;
}


ngx_int_t
ngx_queues_base_reply_print(ngx_pool_t *pool,
    const ngx_queues_base_reply_t *reply, ngx_str_t *text)
{
    u_char  *p;

    text->data = ngx_pnalloc(pool, NGX_QUEUES_BASE_DECIMAL_MAX
                                   + sizeof(CRLF CRLF) + reply->headers.len
                                   + reply->body.len);
    if (text->data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_queues_base_decimal_print(text->data, reply->status);
    p = ngx_queues_base_copy(p, CRLF);

    if (reply->headers.len) {
        p = ngx_cpymem(p, reply->headers.data, reply->headers.len);
    }

    p = ngx_queues_base_copy(p, CRLF);

    if (reply->body.len) {
        p = ngx_cpymem(p, reply->body.data, reply->body.len);
    }

    text->len = p - text->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_reply_next_header(ngx_str_t *headers, ngx_str_t *name,
    ngx_str_t *value)
{
    u_char  *colon, *end, *last;

    if (headers->len == 0) {
        return NGX_DONE;
    }

    last = headers->data + headers->len;
    end = ngx_strlchr(headers->data, last, CR);
    colon = end ? ngx_strlchr(headers->data, end, ':') : NULL;

    if (colon == NULL || colon[1] != ' ' || end + 1 == last || end[1] != LF) {
        return NGX_DONE;
    }

    name->data = headers->data;
    name->len = colon - headers->data;

    value->data = colon + 2;
    value->len = end - value->data;

    headers->data = end + 2;
    headers->len = last - headers->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_reply_parse(const ngx_str_t *text,
    ngx_queues_base_reply_t *reply)
{
    uint64_t   status;
    ngx_str_t  rest, name, value;

    ngx_str_t  digits = { 3, text->data };

    if (text->len < NGX_QUEUES_BASE_REPLY_STATUS
        || ngx_queues_base_decimal_parse(&digits, &status) != NGX_OK
        || status < 200 || status > 599
        || ngx_memcmp(text->data + digits.len, CRLF, 2) != 0)
    {
        return NGX_ERROR;
    }

    rest.data = text->data + NGX_QUEUES_BASE_REPLY_STATUS;
    rest.len = text->len - NGX_QUEUES_BASE_REPLY_STATUS;

    reply->status = status;
    reply->headers.data = rest.data;

    while (ngx_queues_base_reply_next_header(&rest, &name, &value) == NGX_OK) {
        if (!ngx_queues_base_reply_allows(&name)
            || !ngx_queues_base_reply_is_value(&value))
        {
            return NGX_ERROR;
        }
    }

    reply->headers.len = rest.data - reply->headers.data;

    if (reply->headers.len > NGX_QUEUES_BASE_REPLY_HEADERS_MAX
        || rest.len < 2 || ngx_memcmp(rest.data, CRLF, 2) != 0)
    {
        return NGX_ERROR;
    }

    reply->body.data = rest.data + 2;
    reply->body.len = rest.len - 2;

    return NGX_OK;
}
