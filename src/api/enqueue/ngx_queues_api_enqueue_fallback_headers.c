
/*
 * Applies "set_header=" to a request that goes to a fallback location.  A client
 * could otherwise send its own trusted header with a GET.  That location's
 * access checks come first, because they may need the client's credential.
 */

#include "ngx_queues_api_enqueue.h"


typedef struct {
    ngx_queues_api_enqueue_t  *conf;
    ngx_list_t                *headers;
} ngx_queues_api_fallback_headers_t;


static void
ngx_queues_api_fallback_headers_cleanup(void *data)
{
    /* its address identifies the record */
}


ngx_int_t
ngx_queues_api_fallback_headers_record(ngx_http_request_t *r)
{
    ngx_queues_conf_loc_t *qlcf = ngx_http_get_module_loc_conf(r,
                                                            ngx_queues_module);
    ngx_queues_api_enqueue_t *conf = qlcf->enqueue;

    ngx_str_t                          *invalid;
    ngx_pool_cleanup_t                 *cln;
    ngx_queues_api_fallback_headers_t  *record;

    if (conf->set_headers.nelts == 0) {
        return NGX_OK;
    }

    /* a redirect clears module contexts, but not pool cleanups */

    cln = ngx_pool_cleanup_add(r->pool,
                               sizeof(ngx_queues_api_fallback_headers_t));
    if (cln == NULL) {
        return NGX_ERROR;
    }

    record = cln->data;
    record->conf = conf;

    if (ngx_queues_api_set_headers(r, conf, &record->headers, &invalid)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    cln->handler = ngx_queues_api_fallback_headers_cleanup;

    return NGX_OK;
}


/* Links or unlinks the request's headers whose names "set_header=" has. */

static ngx_int_t
ngx_queues_api_fallback_headers_link(ngx_http_request_t *r,
    ngx_queues_api_enqueue_t *conf, ngx_uint_t link)
{
    ngx_str_t         name;
    ngx_uint_t        i;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *header;

    for (part = &r->headers_in.headers.part; part; part = part->next) {
        for (i = 0, header = part->elts; i < part->nelts; i++, header++) {
            name = (ngx_str_t) { header->key.len, header->lowcase_key };

            if (!ngx_queues_api_set_header_replaces(conf, &name)) {
                continue;
            }

            if (!link) {
                ngx_queues_http_unlink_header(r, header);

            } else if (ngx_queues_http_link_header(r, header) != NGX_OK) {
                return NGX_ERROR;
            }
        }
    }

    return NGX_OK;
}


static void
ngx_queues_api_fallback_headers_flush_variables(ngx_http_request_t *r,
    ngx_queues_api_enqueue_t *conf)
{
    ngx_str_t                  *name, rest;
    ngx_uint_t                  i;
    ngx_http_variable_t        *variables;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);
    variables = cmcf->variables.elts;

    for (i = 0; i < cmcf->variables.nelts; i++) {
        name = &variables[i].name;

        /* "set" and "map" define changeable variables, with any name */

        if (variables[i].flags & NGX_HTTP_VAR_CHANGEABLE) {
            continue;
        }

        if (ngx_queues_conf_after(name, "http_", &rest)
            ? ngx_queues_api_set_header_replaces(conf, &rest) != NULL
            : (ngx_queues_conf_after(name, "cookie_", &rest)
               || ngx_queues_text_is(name, "content_type")
               || ngx_queues_text_is(name, "proxy_add_x_forwarded_for")))
        {
            r->variables[i].valid = 0;
            r->variables[i].not_found = 0;
        }
    }
}


static ngx_int_t
ngx_queues_api_fallback_headers_apply(ngx_http_request_t *r,
    ngx_queues_api_fallback_headers_t *record)
{
    ngx_list_t *headers = &r->headers_in.headers;

    (void) ngx_queues_api_fallback_headers_link(r, record->conf, 0);

    *headers = *record->headers;

    if (headers->part.next == NULL) {
        headers->last = &headers->part;
    }

    ngx_queues_api_fallback_headers_flush_variables(r, record->conf);

    return ngx_queues_api_fallback_headers_link(r, record->conf, 1);
}


static ngx_int_t
ngx_queues_api_fallback_headers_handler(ngx_http_request_t *r)
{
    ngx_pool_cleanup_t  *cln;

    if (!r->internal || r != r->main) {
        return NGX_DECLINED;
    }

    for (cln = r->pool->cleanup; cln; cln = cln->next) {
        if (cln->handler == ngx_queues_api_fallback_headers_cleanup) {
            cln->handler = NULL;

            return ngx_queues_api_fallback_headers_apply(r, cln->data) == NGX_OK
                   ? NGX_DECLINED : NGX_HTTP_INTERNAL_SERVER_ERROR;
        }
    }

    return NGX_DECLINED;
}


ngx_int_t
ngx_queues_api_fallback_headers_init(ngx_conf_t *cf)
{
    ngx_http_handler_pt        *handler;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_conf_get_module_main_conf(cf, ngx_http_core_module);

    handler = ngx_array_push(&cmcf->phases[NGX_HTTP_PRECONTENT_PHASE].handlers);
    if (handler == NULL) {
        return NGX_ERROR;
    }

    *handler = ngx_queues_api_fallback_headers_handler;

    return NGX_OK;
}
