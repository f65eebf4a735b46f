
/*
 * The hooks into the rest of a site's configuration.  They are a module of
 * their own because a module has one place in the filter chain: this filter
 * must run after add_header, and that of ngx_queues_module before it.
 */

#include "ngx_queues_api_site.h"


static ngx_int_t ngx_queues_api_site_init(ngx_conf_t *cf);
static ngx_int_t ngx_queues_api_site_header_filter(ngx_http_request_t *r);


static ngx_http_module_t  ngx_queues_site_module_ctx = {
    NULL,                                  /* preconfiguration */
    ngx_queues_api_site_init,              /* postconfiguration */

    NULL,                                  /* create main configuration */
    NULL,                                  /* init main configuration */

    NULL,                                  /* create server configuration */
    NULL,                                  /* merge server configuration */

    NULL,                                  /* create location configuration */
    ngx_queues_api_error_page_watch        /* merge location configuration */
};


ngx_module_t  ngx_queues_site_module = {
    NGX_MODULE_V1,
    &ngx_queues_site_module_ctx,           /* module context */
    NULL,                                  /* module directives */
    NGX_HTTP_MODULE,                       /* module type */
    NULL,                                  /* init master */
    NULL,                                  /* init module */
    NULL,                                  /* init process */
    NULL,                                  /* init thread */
    NULL,                                  /* exit thread */
    NULL,                                  /* exit process */
    NULL,                                  /* exit master */
    NGX_MODULE_V1_PADDING
};


static ngx_http_output_header_filter_pt  ngx_http_next_header_filter;


static ngx_int_t
ngx_queues_api_site_init(ngx_conf_t *cf)
{
    ngx_http_handler_pt        *handler;
    ngx_queues_conf_main_t     *qmcf;
    ngx_http_core_main_conf_t  *cmcf;

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    if (!qmcf->used) {
        return NGX_OK;
    }

    cmcf = ngx_http_conf_get_module_main_conf(cf, ngx_http_core_module);

    handler = ngx_array_push_n(&cmcf->phases[NGX_HTTP_REWRITE_PHASE].handlers,
                               2);
    if (handler == NULL) {
        return NGX_ERROR;
    }

    handler[0] = ngx_queues_api_override_handler;
    handler[1] = ngx_queues_api_fallback_guard;

    ngx_http_next_header_filter = ngx_http_top_header_filter;
    ngx_http_top_header_filter = ngx_queues_api_site_header_filter;

    return NGX_OK;
}


/*
 * Lets a client check that a path leads to an API, and not to the site's
 * application, before it sends its key.  The response can be any rejection by
 * the API's location, such as that of auth_request, or its error page.
 */

static ngx_int_t
ngx_queues_api_site_identify(ngx_http_request_t *r)
{
    ngx_str_t                    label, scope;
    ngx_queues_conf_loc_t       *qlcf;
    ngx_queues_api_rejection_t  *rejection;

    if (r->method != NGX_HTTP_GET || r->headers_in.authorization
        || r != r->main)
    {
        return NGX_OK;
    }

    rejection = ngx_queues_api_rejection(r);

    qlcf = rejection ? rejection->loc_conf[ngx_queues_module.ctx_index]
                     : ngx_http_get_module_loc_conf(r, ngx_queues_module);

    if (qlcf->api == NULL) {
        return NGX_OK;
    }

    label = ngx_queues_api_surface(qlcf)->label;

    /* queues_enqueue has no prefix, and can pass requests to an application */

    if (label.len == 0 || ngx_queues_api_surface(qlcf)->prefix.len == 0) {
        return NGX_OK;
    }

    if (ngx_queues_http_add_header(r, "Queues-Api", &label) != NGX_OK) {
        return NGX_ERROR;
    }

    /* the paths of Pub/Sub and Queen do not show whose resources they reach */

    scope = qlcf->organization;

    if (qlcf->project.len
        && ngx_queues_format(r->pool, &scope, "%V/%V", &qlcf->organization,
                             &qlcf->project)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return scope.len ? ngx_queues_http_add_header(r, "Queues-Scope", &scope)
                     : NGX_OK;
}


static ngx_int_t
ngx_queues_api_site_header_filter(ngx_http_request_t *r)
{
    ngx_queues_api_error_page_status(r);

    if (ngx_queues_api_site_identify(r) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_http_get_module_ctx(r, ngx_queues_module)
        && ngx_queues_api_cors_merge(r) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_http_next_header_filter(r);
}
