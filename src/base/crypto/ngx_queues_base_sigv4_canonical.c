
#include "ngx_queues_base_sigv4.h"
#include "../text/ngx_queues_base_text.h"


static int
ngx_queues_base_sigv4_unreserved(u_char c)
{
    return ngx_queues_base_is_alnum(c)
           || c == '-' || c == '_' || c == '.' || c == '~';
}


static u_char *
ngx_queues_base_sigv4_encode(u_char *p, ngx_str_t *text, ngx_uint_t is_path)
{
    u_char  c;
    size_t  i;

    static const u_char  hex[] = "0123456789ABCDEF";

    for (i = 0; i < text->len; i++) {
        c = text->data[i];

        if (ngx_queues_base_sigv4_unreserved(c) || (is_path && c == '/')) {
            *p++ = c;

        } else {
            *p++ = '%';
            *p++ = hex[c >> 4];
            *p++ = hex[c & 0x0f];
        }
    }

    return p;
}


/* The order after encoding: "%" sorts before every unreserved character. */

static int
ngx_queues_base_sigv4_order(const ngx_str_t *a, const ngx_str_t *b)
{
    int     order;
    size_t  i;

    for (i = 0; i < a->len && i < b->len; i++) {
        if (a->data[i] != b->data[i]) {
            order = ngx_queues_base_sigv4_unreserved(a->data[i])
                    - ngx_queues_base_sigv4_unreserved(b->data[i]);

            return order ? order : a->data[i] - b->data[i];
        }
    }

    return (a->len > b->len) - (a->len < b->len);
}


static int ngx_libc_cdecl
ngx_queues_base_sigv4_compare(const void *one, const void *two)
{
    const ngx_keyval_t *a = one;
    const ngx_keyval_t *b = two;

    int  order;

    order = ngx_queues_base_sigv4_order(&a->key, &b->key);

    return order ? order : ngx_queues_base_sigv4_order(&a->value, &b->value);
}


static u_char *
ngx_queues_base_sigv4_write_query(ngx_queues_base_sigv4_t *sig, u_char *p)
{
    u_char        *start;
    ngx_keyval_t  *param;

    if (sig->nparams > 1) {
        ngx_qsort(sig->params, sig->nparams, sizeof(ngx_keyval_t),
                  ngx_queues_base_sigv4_compare);
    }

    start = p;

    for (param = sig->params; param < sig->params + sig->nparams; param++) {
        if (ngx_queues_text_is(&param->key, "X-Amz-Signature")) {
            continue;
        }

        if (p != start) {
            *p++ = '&';
        }

        p = ngx_queues_base_sigv4_encode(p, &param->key, 0);
        *p++ = '=';
        p = ngx_queues_base_sigv4_encode(p, &param->value, 0);
    }

    return p;
}


/* trims and collapses white space */

static u_char *
ngx_queues_base_sigv4_write_value(u_char *p, ngx_str_t value)
{
    u_char  *start;
    size_t   i;

    start = p;

    for (i = 0; i < value.len; i++) {
        if (value.data[i] != ' ' && value.data[i] != '\t') {
            *p++ = value.data[i];

        } else if (p != start && p[-1] != ' ') {
            *p++ = ' ';
        }
    }

    return (p != start && p[-1] == ' ') ? p - 1 : p;
}


static u_char *
ngx_queues_base_sigv4_write_header(ngx_queues_base_sigv4_t *sig, u_char *p,
    ngx_str_t *name)
{
    ngx_uint_t     i, found;
    ngx_keyval_t  *header;

    p = ngx_cpymem(p, name->data, name->len);
    *p++ = ':';

    found = 0;

    for (i = 0; i < sig->nheaders; i++) {
        header = &sig->headers[i];

        if (!ngx_queues_text_equal(&header->key, name)) {
            continue;
        }

        if (found++) {
            *p++ = ',';
        }

        p = ngx_queues_base_sigv4_write_value(p, header->value);

        /* the buffer has room for each value once, even if a name repeats */
        header->key.len = 0;
    }

    *p++ = LF;

    return p;
}


size_t
ngx_queues_base_sigv4_canonical_size(ngx_queues_base_sigv4_t *sig)
{
    size_t      size;
    ngx_uint_t  i;

    size = sig->method.len + sig->nparams + sizeof("\n\n\n:\n\n\n")
           + 3 * (sig->path.len + sig->query.len + sig->signed_headers.len);

    for (i = 0; i < sig->nheaders; i++) {
        size += sig->headers[i].value.len + 1;
    }

    return size;
}


u_char *
ngx_queues_base_sigv4_canonical(ngx_queues_base_sigv4_t *sig, u_char *p)
{
    ngx_str_t  rest, name;

    p = ngx_cpymem(p, sig->method.data, sig->method.len);
    *p++ = LF;
    p = ngx_queues_base_sigv4_encode(p, &sig->path, 1);
    *p++ = LF;
    p = ngx_queues_base_sigv4_write_query(sig, p);
    *p++ = LF;

    rest = sig->signed_headers;

    while (ngx_queues_base_word(&rest, ';', &name) == NGX_OK) {
        p = ngx_queues_base_sigv4_write_header(sig, p, &name);
    }

    *p++ = LF;
    p = ngx_cpymem(p, sig->signed_headers.data, sig->signed_headers.len);
    *p++ = LF;

    return p;
}


ngx_int_t
ngx_queues_base_sigv4_normalize(ngx_queues_base_sigv4_t *sig,
    ngx_str_t *canonical)
{
    u_char      *start, *end, *last, *p;
    ngx_str_t    rest, segment;
    ngx_uint_t   trailing_slash;

    start = canonical->data + sig->method.len + 1;
    last = canonical->data + canonical->len;
    end = ngx_strlchr(start, last, LF);

    if (end == NULL || *start != '/') {
        return NGX_DECLINED;
    }

    rest = (ngx_str_t) { end - start, start };
    trailing_slash = (end[-1] == '/');
    p = start;

    while (ngx_queues_base_word(&rest, '/', &segment) == NGX_OK) {

        if (ngx_queues_text_is(&segment, "..")) {

            /*
             * nginx interprets "%2F", "%2E" and "#", so an unsigned segment
             * with them could select another queue or location.
             */

            while (p > start && *--p != '/') {
                if (*p == '%') {
                    return NGX_DECLINED;
                }
            }

        } else if (segment.len && !ngx_queues_text_is(&segment, ".")) {
            *p++ = '/';
            p = ngx_movemem(p, segment.data, segment.len);
        }
    }

    if (p == start || trailing_slash) {
        *p++ = '/';
    }

    if (p == end) {
        return NGX_DECLINED;
    }

    canonical->len = ngx_movemem(p, end, last - end) - canonical->data;

    return NGX_OK;
}
