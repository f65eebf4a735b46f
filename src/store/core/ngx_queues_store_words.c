
#include "ngx_queues_store_call.h"


ngx_int_t
ngx_queues_store_root_name(ngx_str_t *root, ngx_str_t *name)
{
    size_t  prefix;

    prefix = sizeof(NGX_QUEUES_STORE_ROOT_PREFIX) - 1;

    if (root->len <= prefix + 1) {
        ngx_str_null(name);
        return NGX_DECLINED;
    }

    name->data = root->data + prefix;
    name->len = root->len - prefix - 1;

    return (ngx_memcmp(root->data, NGX_QUEUES_STORE_ROOT_PREFIX, prefix) == 0
            && name->data[name->len] == '}') ? NGX_OK : NGX_DECLINED;
}


u_char *
ngx_queues_store_spot_print(u_char *p, const ngx_queues_base_spot_t *spot)
{
    if (spot->kind == NGX_QUEUES_BASE_SPOT_DELAYED) {
        *p++ = 'z';
    }

    p = ngx_queues_base_decimal_print(p, spot->major);
    *p++ = (spot->kind == NGX_QUEUES_BASE_SPOT_FIFO) ? ':' : '-';

    return ngx_queues_base_decimal_print(p, spot->minor);
}


void
ngx_queues_store_join_spots(ngx_queues_encoder_t *encoder, const void *spots,
    ngx_uint_t n, size_t stride)
{
    u_char      *p;
    ngx_uint_t   i;

    p = ngx_queues_encode_reserve(encoder, n * (NGX_QUEUES_STORE_SPOT_MAX + 1));
    if (p == NULL) {
        return;
    }

    for (i = 0; i < n; i++) {
        if (i) {
            *p++ = ' ';
        }

        p = ngx_queues_store_spot_print(p, spots);
        spots = (const u_char *) spots + stride;
    }

    ngx_queues_encode_commit(encoder, p);
}


ngx_int_t
ngx_queues_store_integer(ngx_queues_redis_reply_t *elt, int64_t *n)
{
    if (elt->type != NGX_QUEUES_REDIS_INTEGER) {
        return NGX_ERROR;
    }

    *n = elt->integer;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_string(ngx_queues_redis_reply_t *elt, ngx_str_t *str)
{
    if (elt->type != NGX_QUEUES_REDIS_STRING) {
        return NGX_ERROR;
    }

    *str = elt->str;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_unsigned(ngx_queues_redis_reply_t *elt, uint64_t *n)
{
    int64_t  value;

    if (ngx_queues_store_integer(elt, &value) != NGX_OK || value < 0) {
        return NGX_ERROR;
    }

    *n = (uint64_t) value;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_number(ngx_str_t *text, u_char separator, uint64_t *n)
{
    ngx_str_t  word;

    if (ngx_queues_base_word(text, separator, &word) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_base_decimal_parse(&word, n);
}


ngx_int_t
ngx_queues_store_place_words(ngx_str_t *text, u_char separator,
    ngx_queues_store_place_t *place)
{
    ngx_str_t  word;

    if (ngx_queues_base_word(text, separator, &word) != NGX_OK
        || ngx_queues_base_short_parse(&word, &place->queue) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_number(text, separator, &place->generation);
}


ngx_int_t
ngx_queues_store_spot(ngx_str_t *word, ngx_queues_base_spot_t *spot)
{
    ngx_str_t  text;

    text = *word;
    spot->kind = NGX_QUEUES_BASE_SPOT_NEW;

    if (text.len && text.data[0] == 'z') {
        spot->kind = NGX_QUEUES_BASE_SPOT_DELAYED;

        text.data++;
        text.len--;
    }

    if (ngx_queues_store_number(&text, '-', &spot->major) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_base_decimal_parse(&text, &spot->minor);
}
