
#include "ngx_queues_base_writer.h"
#include "ngx_queues_base_json.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/crypto.h>


#define NGX_QUEUES_JSON_SPARE  256


void
ngx_queues_json_init(ngx_queues_json_t *out, ngx_pool_t *pool, size_t hint)
{
    *out = (ngx_queues_json_t) { .pool = pool, .hint = hint };
}


ngx_int_t
ngx_queues_json_finish(ngx_queues_json_t *out, ngx_str_t *text)
{
    text->data = out->start;
    text->len = out->pos - out->start;

    return out->failed ? NGX_ERROR : NGX_OK;
}


u_char *
ngx_queues_json_grow(ngx_queues_json_t *out, size_t size)
{
    u_char  *start;
    size_t   len, capacity;

    if (out->failed) {
        return NULL;
    }

    len = out->pos - out->start;
    start = NULL;
    capacity = 0;

    if (len < NGX_MAX_SIZE_T_VALUE / 4 && size < NGX_MAX_SIZE_T_VALUE / 4) {
        capacity = ngx_max(2 * len + size, out->hint) + NGX_QUEUES_JSON_SPARE;
        start = ngx_pnalloc(out->pool, capacity);
    }

    if (out->start) {

        if (start) {
            ngx_memcpy(start, out->start, len);
        }

        if (out->secret) {
            OPENSSL_cleanse(out->start, len);
        }

        (void) ngx_pfree(out->pool, out->start);
    }

    if (start == NULL) {
        out->start = out->pos = out->end = NULL;
        out->failed = 1;
        return NULL;
    }

    out->start = start;
    out->pos = start + len;
    out->end = start + capacity;

    return out->pos;
}


static void
ngx_queues_json_open(ngx_queues_json_t *out, const char *name, u_char first)
{
    u_char  *p;

    p = ngx_queues_json_member(out, name, 1);

    if (p) {
        *p = first;
        out->pos = p + 1;
    }
}


static ngx_inline void
ngx_queues_json_append_char(ngx_queues_json_t *out, u_char ch)
{
    if (ngx_queues_json_reserve(out, 1)) {
        *out->pos++ = ch;
    }
}


static void
ngx_queues_json_value(ngx_queues_json_t *out, const char *name,
    const void *json, size_t len)
{
    u_char  *p;

    p = ngx_queues_json_member(out, name, len);

    if (p) {
        out->pos = len ? ngx_cpymem(p, json, len) : p;
    }
}


void
ngx_queues_json_append(ngx_queues_json_t *out, const void *data, size_t len)
{
    if (len && ngx_queues_json_reserve(out, len)) {
        out->pos = ngx_cpymem(out->pos, data, len);
    }
}


void
ngx_queues_json_append_text(ngx_queues_json_t *out, const ngx_str_t *text)
{
    ngx_str_t  copy;

    copy = *text;

    /* an escape takes at most 6 bytes, so a short text needs no measuring */

    if (copy.len < (size_t) (out->end - out->pos) / 6
        || ngx_queues_json_reserve(out,
                                   ngx_queues_base_json_escape_length(&copy)))
    {
        out->pos = ngx_queues_base_json_escape(out->pos, &copy);
    }
}


void
ngx_queues_json_object(ngx_queues_json_t *out, const char *name)
{
    ngx_queues_json_open(out, name, '{');
}


void
ngx_queues_json_array(ngx_queues_json_t *out, const char *name)
{
    ngx_queues_json_open(out, name, '[');
}


void
ngx_queues_json_open_string(ngx_queues_json_t *out, const char *name)
{
    ngx_queues_json_open(out, name, '"');
}


void
ngx_queues_json_end_object(ngx_queues_json_t *out)
{
    ngx_queues_json_append_char(out, '}');
}


void
ngx_queues_json_end_array(ngx_queues_json_t *out)
{
    ngx_queues_json_append_char(out, ']');
}


void
ngx_queues_json_close_string(ngx_queues_json_t *out)
{
    ngx_queues_json_append_char(out, '"');
}


void
ngx_queues_json_key(ngx_queues_json_t *out, const ngx_str_t *key)
{
    ngx_queues_json_string(out, NULL, key);
    ngx_queues_json_append_char(out, ':');
}


void
ngx_queues_json_string(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *value)
{
    ngx_queues_json_open_string(out, name);
    ngx_queues_json_append_text(out, value);
    ngx_queues_json_close_string(out);
}


void
ngx_queues_json_cstring(ngx_queues_json_t *out, const char *name,
    const char *value)
{
    ngx_str_t  text = { ngx_strlen(value), (u_char *) value };

    ngx_queues_json_string(out, name, &text);
}


static u_char *
ngx_queues_json_print_int(u_char *p, int64_t n)
{
    if (n >= 0) {
        return ngx_queues_base_decimal_print(p, (uint64_t) n);
    }

    *p++ = '-';

    return ngx_queues_base_decimal_print(p, 0 - (uint64_t) n);
}


void
ngx_queues_json_format(ngx_queues_json_t *out, const char *name,
    const char *format, ...)
{
    u_char     digits[NGX_INT64_LEN];
    va_list    args;
    ngx_str_t  text;

    ngx_queues_json_open_string(out, name);

    va_start(args, format);

    while (*format) {

        if (format[0] == '%' && format[1] == 'V') {
            text = *va_arg(args, const ngx_str_t *);

        } else if (format[0] == '%' && format[1] == 's') {
            text.data = va_arg(args, u_char *);
            text.len = ngx_strlen(text.data);

        } else if (format[0] == '%' && format[1] == 'L') {
            text.data = digits;
            text.len = ngx_queues_json_print_int(digits, va_arg(args, int64_t))
                       - digits;

        } else {
            text.data = (u_char *) format;
            text.len = 1 + strcspn(format + 1, "%");
        }

        format += (text.data == (u_char *) format) ? text.len : 2;

        ngx_queues_json_append_text(out, &text);
    }

    va_end(args);

    ngx_queues_json_close_string(out);
}


void
ngx_queues_json_int(ngx_queues_json_t *out, const char *name, int64_t n)
{
    u_char  *p;

    p = ngx_queues_json_member(out, name, NGX_INT64_LEN);

    if (p) {
        out->pos = ngx_queues_json_print_int(p, n);
    }
}


void
ngx_queues_json_uint(ngx_queues_json_t *out, const char *name, uint64_t n)
{
    u_char  *p;

    p = ngx_queues_json_member(out, name, NGX_QUEUES_BASE_DECIMAL_MAX);

    if (p) {
        out->pos = ngx_queues_base_decimal_print(p, n);
    }
}


void
ngx_queues_json_bool(ngx_queues_json_t *out, const char *name, ngx_uint_t value)
{
    ngx_queues_json_value(out, name, value ? "true" : "false", value ? 4 : 5);
}


void
ngx_queues_json_null(ngx_queues_json_t *out, const char *name)
{
    ngx_queues_json_value(out, name, "null", 4);
}


void
ngx_queues_json_time(ngx_queues_json_t *out, const char *name, int64_t seconds)
{
    u_char  *p;

    p = ngx_queues_json_member(out, name, NGX_QUEUES_BASE_TIME_LEN + 2);

    if (p) {
        *p = '"';
        p = ngx_queues_base_time_print(p + 1, seconds);
        *p = '"';
        out->pos = p + 1;
    }
}


void
ngx_queues_json_raw(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *json)
{
    if (name || json->len) {
        ngx_queues_json_value(out, name, json->data, json->len);
    }
}
