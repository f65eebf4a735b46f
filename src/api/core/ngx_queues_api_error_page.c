
/*
 * A request that nginx has rejected stays rejected after error_page.
 *
 * The target location cannot find that out by itself: "error_page 503 = ..."
 * erases the status, and with recursive_error_pages no trace is left at all.
 * So the target of each error page is wrapped in a script that yields the same
 * text and records the error as nginx evaluates it.
 *
 * If a rejected API request ends on a page of the site, the client gets that
 * page with the original status.  The page's own status is used in three cases:
 *
 * - The request uses OPTIONS, or is for the dashboard.
 * - The error_page names an external URL, or a named location that proxies.
 * - The request was rejected outside an API location, or in the server block
 *   under a path prefix.
 */

#include "ngx_queues_api_site.h"


/* a script of one instruction, for the "lengths" of a complex value */
typedef struct {
    ngx_http_script_len_code_pt  code;
    ngx_http_complex_value_t     target;
    ngx_uint_t                   status;
    uintptr_t                    end;
} ngx_queues_api_error_page_t;


static size_t ngx_queues_api_error_page_length(ngx_http_script_engine_t *e);
static void ngx_queues_api_error_page_copy(ngx_http_script_engine_t *e);
static ngx_int_t ngx_queues_api_error_page_record(ngx_http_request_t *r,
    ngx_uint_t status, ngx_str_t *target);
static ngx_uint_t ngx_queues_api_error_page_routes(ngx_http_request_t *r,
    ngx_uint_t status);
static ngx_uint_t ngx_queues_api_fallback_barred(ngx_http_request_t *r,
    ngx_uint_t status, ngx_uint_t named);
static ngx_uint_t ngx_queues_api_in_access_checks(
    ngx_http_phase_handler_t *phase);
static void ngx_queues_api_rejection_cleanup(void *data);


ngx_queues_api_error_page_hook_t  *ngx_queues_api_error_page_hook;

static ngx_http_script_code_pt  ngx_queues_api_error_page_values[] = {
    ngx_queues_api_error_page_copy,
    NULL
};


char *
ngx_queues_api_error_page_watch(ngx_conf_t *cf, void *parent, void *child)
{
    ngx_uint_t                    i;
    ngx_http_err_page_t          *page;
    ngx_http_core_loc_conf_t     *clcf;
    ngx_queues_api_error_page_t  *script;

    clcf = ngx_http_conf_get_module_loc_conf(cf, ngx_http_core_module);

    if (clcf->error_pages == NULL) {
        return NGX_CONF_OK;
    }

    page = clcf->error_pages->elts;

    for (i = 0; i < clcf->error_pages->nelts; i++, page++) {

        /* inherited pages are shared with the enclosing block */

        if (page->value.values == ngx_queues_api_error_page_values) {
            continue;
        }

        script = ngx_pcalloc(cf->pool, sizeof(ngx_queues_api_error_page_t));
        if (script == NULL) {
            return NGX_CONF_ERROR;
        }

        script->code = ngx_queues_api_error_page_length;
        script->target = page->value;
        script->status = page->status;

        /* nginx cuts "?args" off a constant, but expects them from a script */

        if (page->args.len) {
            script->target.value.len += 1 + page->args.len;
        }

        page->value.flushes = NULL;
        page->value.lengths = script;
        page->value.values = ngx_queues_api_error_page_values;
    }

    return NGX_CONF_OK;
}


static size_t
ngx_queues_api_error_page_length(ngx_http_script_engine_t *e)
{
    ngx_queues_api_error_page_t  *script;

    script = (ngx_queues_api_error_page_t *) e->ip;
    e->ip = (u_char *) &script->end;

    if (ngx_http_complex_value(e->request, &script->target, &e->line) != NGX_OK
        || ngx_queues_api_error_page_record(e->request, script->status,
                                            &e->line)
           != NGX_OK)
    {
        /* out of memory: an empty target reaches no location */
        ngx_str_set(&e->line, "");
    }

    return e->line.len;
}


static void
ngx_queues_api_error_page_copy(ngx_http_script_engine_t *e)
{
    e->ip += sizeof(ngx_http_script_code_pt);
    e->pos = ngx_cpymem(e->pos, e->line.data, e->line.len);
}


static ngx_int_t
ngx_queues_api_error_page_record(ngx_http_request_t *r, ngx_uint_t status,
    ngx_str_t *target)
{
    ngx_uint_t                   named, barred;
    ngx_pool_cleanup_t          *cln;
    ngx_queues_api_rejection_t  *rejection;

    named = (target->len && target->data[0] == '@');

    if (r != r->main) {
        return NGX_OK;
    }

    barred = ngx_queues_api_fallback_barred(r, status, named);
    rejection = ngx_queues_api_rejection(r);

    if (rejection) {
        rejection->barred |= barred;
        return NGX_OK;
    }

    if (named && ngx_queues_api_error_page_routes(r, status)) {
        return NGX_OK;
    }

    /* a redirect clears module contexts, but not pool cleanups */

    cln = ngx_pool_cleanup_add(r->pool, sizeof(ngx_queues_api_rejection_t));
    if (cln == NULL) {
        return NGX_ERROR;
    }

    rejection = cln->data;

    /* "error_page 503 =429" may choose another error */

    rejection->status = r->err_status >= NGX_HTTP_BAD_REQUEST ? r->err_status
                                                              : status;
    rejection->loc_conf = r->loc_conf;
    rejection->named = named;
    rejection->barred = barred;
    rejection->options = (r->method == NGX_HTTP_OPTIONS);
    rejection->surface = ngx_queues_api_surface_of(r);

    if (rejection->surface == NULL) {
        /* a "return" in the server block */
        rejection->surface = ngx_queues_api_surface_by_path(r);

    } else {
        ngx_queues_api_error_page_hook(r, rejection->surface, status);
    }

    cln->handler = ngx_queues_api_rejection_cleanup;

    return NGX_OK;
}


/*
 * 1 if the status is only a way to reach a named location, as after
 * "return 418", a missing file or a failed upstream server.
 */

static ngx_uint_t
ngx_queues_api_error_page_routes(ngx_http_request_t *r, ngx_uint_t status)
{
    ngx_http_phase_handler_t   *phase;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);
    phase = &cmcf->phase_engine.handlers[r->phase_handler];

    switch (status) {

    case NGX_HTTP_BAD_REQUEST:
    case NGX_HTTP_UNAUTHORIZED:
    case NGX_HTTP_LENGTH_REQUIRED:
    case NGX_HTTP_REQUEST_ENTITY_TOO_LARGE:
    case NGX_HTTP_REQUEST_URI_TOO_LARGE:
    case NGX_HTTP_MISDIRECTED_REQUEST:
    case NGX_HTTP_TOO_MANY_REQUESTS:
    case NGX_HTTP_REQUEST_HEADER_TOO_LARGE:
    case NGX_HTTPS_CERT_ERROR:
    case NGX_HTTPS_NO_CERT:
    case NGX_HTTP_TO_HTTPS:
    case NGX_HTTP_INTERNAL_SERVER_ERROR:
    case NGX_HTTP_NOT_IMPLEMENTED:
    case NGX_HTTP_VERSION_NOT_SUPPORTED:
        return 0;

    case NGX_HTTP_FORBIDDEN:
        /* a directory without an index file */
        return phase->checker == ngx_http_core_content_phase
               && r->upstream == NULL;

    case NGX_HTTP_SERVICE_UNAVAILABLE:
        return phase->checker == ngx_http_core_content_phase;

    default:
        /* limit_req_status and the like can name any status */
        return !ngx_queues_api_in_access_checks(phase);
    }
}


/*
 * A fallback for 503 would also catch limit_req, and one for 413 would get a
 * request whose body nginx has discarded before any access check.  Any named
 * location, also of an inherited page or behind a page's URI, would skip the
 * check of a credential or a signature.
 */

static ngx_uint_t
ngx_queues_api_fallback_barred(ngx_http_request_t *r, ngx_uint_t status,
    ngx_uint_t named)
{
    ngx_queues_conf_loc_t      *qlcf;
    ngx_http_core_main_conf_t  *cmcf;

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    if (!((named && qlcf->fallback)
          || (qlcf->enqueue && (qlcf->auth || qlcf->keyless)))
        || (r->upstream && qlcf->api == NULL)
        || ngx_queues_api_error_page_routes(r, status))
    {
        return 0;
    }

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    /* any other "return" is the operator's way to that location */

    return ngx_queues_conf_is_denial(status)
           || cmcf->phase_engine.handlers[r->phase_handler].checker
              != ngx_http_core_rewrite_phase;
}


ngx_int_t
ngx_queues_api_fallback_guard(ngx_http_request_t *r)
{
    ngx_http_core_loc_conf_t    *clcf;
    ngx_queues_api_rejection_t  *rejection;

    clcf = ngx_http_get_module_loc_conf(r, ngx_http_core_module);
    rejection = ngx_queues_api_rejection(r);

    /* a "limit_except" block has its location's name, but not "named" */

    if (rejection == NULL || !rejection->barred
        || !(clcf->named || (clcf->lmt_excpt && clcf->name.data[0] == '@')))
    {
        return NGX_DECLINED;
    }

    /* respond as the original location would without its error page */

    r->loc_conf = rejection->loc_conf;
    r->error_page = 1;

    return (ngx_int_t) rejection->status;
}


ngx_http_err_page_t *
ngx_queues_api_fallback(ngx_http_request_t *r, ngx_uint_t status,
    ngx_str_t *name)
{
    ngx_uint_t                    i;
    ngx_http_err_page_t          *page;
    ngx_queues_conf_loc_t        *qlcf;
    ngx_queues_api_error_page_t  *script;

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    if (!qlcf->fallback
        || r != r->main
        || r->error_page
        || ngx_queues_conf_is_denial(status))
    {
        return NULL;
    }

    page = qlcf->error_pages->elts;

    for (i = 0; i < qlcf->error_pages->nelts; i++, page++) {

        if (page->status != (ngx_int_t) status) {
            continue;
        }

        script = page->value.lengths;

        return ngx_http_complex_value(r, &script->target, name) == NGX_OK
               && name->len && name->data[0] == '@'
               ? page : NULL;
    }

    return NULL;
}


static ngx_uint_t
ngx_queues_api_in_access_checks(ngx_http_phase_handler_t *phase)
{
    if (phase->checker == ngx_http_core_rewrite_phase) {
        return 0;
    }

    for ( /* void */ ; phase->checker; phase++) {
        if (phase->checker == ngx_http_core_post_access_phase) {
            return 1;
        }
    }

    return 0;
}


ngx_queues_api_rejection_t *
ngx_queues_api_rejection(ngx_http_request_t *r)
{
    ngx_pool_cleanup_t  *cln;

    if (!r->internal || r != r->main) {
        return NULL;
    }

    for (cln = r->pool->cleanup; cln; cln = cln->next) {
        if (cln->handler == ngx_queues_api_rejection_cleanup) {
            return cln->data;
        }
    }

    return NULL;
}


static void
ngx_queues_api_rejection_cleanup(void *data)
{
    /* its address identifies the record */
}


void
ngx_queues_api_error_page_status(ngx_http_request_t *r)
{
    ngx_queues_api_rejection_t  *rejection;

    rejection = ngx_queues_api_rejection(r);

    if (rejection == NULL
        || rejection->surface == NULL
        || r->headers_out.status >= NGX_HTTP_SPECIAL_RESPONSE)
    {
        return;
    }

    /*
     * A preflight asks for no operation, and a named location can pass the
     * whole request to another node, which then runs it.
     */

    if (rejection->options || (rejection->named && r->upstream)) {
        return;
    }

    r->err_status = 0;
    r->headers_out.status_line.len = 0;
    r->headers_out.status = rejection->status;

    if (rejection->status >= NGX_HTTP_NGINX_CODES
        && rejection->status <= NGX_HTTP_TO_HTTPS)
    {
        r->headers_out.status = NGX_HTTP_BAD_REQUEST;
    }
}


const ngx_queues_api_surface_t *
ngx_queues_api_surface_of(ngx_http_request_t *r)
{
    ngx_queues_conf_loc_t       *qlcf;
    ngx_queues_api_rejection_t  *rejection;

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    if (qlcf->api) {
        rejection = ngx_queues_api_rejection(r);

        /* an error page can lead from one API to the location of another */

        if (rejection && rejection->surface) {
            return rejection->surface;
        }

        return ngx_queues_api_surface(qlcf)->handler
               ? NULL : ngx_queues_api_surface(qlcf);
    }

    /*
     * What nginx refuses before it looks for a location (valid_location is set
     * then): a path that cannot be decoded, headers that are too large or
     * wrong.
     */

    return r->valid_location ? NULL : ngx_queues_api_surface_by_path(r);
}
