
/*
 * X-HTTP-Method-Override, if an API has it.  The method is replaced before the
 * location's own rules run, so that limit_except and $request_method see the
 * method of the operation.
 */

#include "ngx_queues_api_site.h"


const ngx_queues_api_method_t  ngx_queues_api_methods[] = {
    { NGX_HTTP_GET, ngx_string("GET") },
    { NGX_HTTP_HEAD, ngx_string("HEAD") },
    { NGX_HTTP_POST, ngx_string("POST") },
    { NGX_HTTP_PUT, ngx_string("PUT") },
    { NGX_HTTP_PATCH, ngx_string("PATCH") },
    { NGX_HTTP_DELETE, ngx_string("DELETE") },
    { NGX_HTTP_OPTIONS, ngx_string("OPTIONS") },
    { 0, ngx_null_string }
};


/* NULL if no override applies; the table's last entry for an unknown method */

static const ngx_queues_api_method_t *
ngx_queues_api_override(ngx_http_request_t *r)
{
    ngx_table_elt_t                *header;
    ngx_queues_conf_loc_t          *qlcf;
    const ngx_queues_api_method_t  *known;

    static ngx_str_t  name = ngx_string("X-HTTP-Method-Override");

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    if (qlcf->api == NULL
        || !ngx_queues_api_surface(qlcf)->method_override
        || r->method != NGX_HTTP_POST)
    {
        return NULL;
    }

    header = ngx_queues_api_last_header(&r->headers_in.headers, &name);
    if (header == NULL) {
        return NULL;
    }

    for (known = ngx_queues_api_methods; known->method; known++) {
        if (!(known->method & (NGX_HTTP_HEAD|NGX_HTTP_OPTIONS))
            && ngx_queues_text_is_nocase(&header->value, known->name.data))
        {
            break;
        }
    }

    return known;
}


ngx_int_t
ngx_queues_api_override_handler(ngx_http_request_t *r)
{
    const ngx_queues_api_method_t *override = ngx_queues_api_override(r);

    if (override && override->method) {
        r->method = override->method;
        r->method_name = override->name;

        ngx_http_update_location_config(r);
    }

    return NGX_DECLINED;
}


ngx_uint_t
ngx_queues_api_override_invalid(ngx_http_request_t *r)
{
    const ngx_queues_api_method_t *override = ngx_queues_api_override(r);

    return override && override->method == 0;
}
