
/*
 * The fields of headers_in through which variables and modules read a known
 * header.  nginx's own handlers for them would finalize the main request.
 */

#include "ngx_queues_http.h"


static void *
ngx_queues_http_header_field(ngx_http_request_t *r, ngx_table_elt_t *h)
{
    ngx_http_header_t          *known;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    known = ngx_hash_find(&cmcf->headers_in_hash, h->hash, h->lowcase_key,
                          h->key.len);

    return (known && known->offset) ? (u_char *) &r->headers_in + known->offset
                                    : NULL;
}


static ngx_uint_t
ngx_queues_http_header_is_array(ngx_http_request_t *r, void *field)
{
#if (nginx_version >= 1023000)
    return 0;
#elif (NGX_HTTP_X_FORWARDED_FOR)
    return field == &r->headers_in.cookies
           || field == &r->headers_in.x_forwarded_for;
#else
    return field == &r->headers_in.cookies;
#endif
}


ngx_int_t
ngx_queues_http_link_header(ngx_http_request_t *r, ngx_table_elt_t *h)
{
    void              *field;
    ngx_table_elt_t  **ph;

    field = ngx_queues_http_header_field(r, h);
    if (field == NULL) {
        return NGX_OK;
    }

    ph = field;

    if (ngx_queues_http_header_is_array(r, field)) {
        if (((ngx_array_t *) field)->elts == NULL
            && ngx_array_init(field, r->pool, 1, sizeof(ngx_table_elt_t *))
               != NGX_OK)
        {
            return NGX_ERROR;
        }

        ph = ngx_array_push(field);
        if (ph == NULL) {
            return NGX_ERROR;
        }

        *ph = NULL;
    }

#if (nginx_version >= 1023000)
    while (*ph) {
        ph = &(*ph)->next;
    }
#endif

    if (*ph == NULL) {
        *ph = h;
    }

    return NGX_OK;
}


void
ngx_queues_http_unlink_header(ngx_http_request_t *r, ngx_table_elt_t *h)
{
    void *field = ngx_queues_http_header_field(r, h);

    if (field) {
        ngx_memzero(field, ngx_queues_http_header_is_array(r, field)
                           ? sizeof(ngx_array_t) : sizeof(ngx_table_elt_t *));
    }
}
