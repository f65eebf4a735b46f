
/* The fallback locations of queues_enqueue. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_sends.h"
#include "../core/ngx_queues_api_site.h"


/*
 * Passes an error to its fallback location.  nginx's own error handling is not
 * used, because it would record a rejection and close the connection after 413.
 */

void
ngx_queues_api_enqueue_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *json)
{
    ngx_str_t                  name;
    ngx_table_elt_t           *header;
    ngx_connection_t          *c;
    ngx_http_request_t        *r;
    ngx_http_err_page_t       *page;
    ngx_http_core_loc_conf_t  *clcf;

    static ngx_str_t  allow = ngx_string("Allow");
    static ngx_str_t  outcome = ngx_string("Queues-Outcome");
    static ngx_str_t  retry_after = ngx_string("Retry-After");

    r = api->op->request;
    page = ngx_queues_api_fallback(r, status, &name);

    if (page == NULL
        || ngx_queues_api_fallback_headers_record(r) != NGX_OK
        || ngx_queues_api_send_passed_on(api, status, &name) != NGX_OK)
    {
        ngx_queues_http_answer(api->op, status, json);
        return;
    }

    c = r->connection;
    ngx_http_set_log_request(c->log, r);

    ngx_log_error(NGX_LOG_INFO, c->log, 0,
                  "request was not enqueued and goes to \"%V\": %V",
                  &name, json);

    header = ngx_queues_api_last_header(&r->headers_out.headers,
                                        status == NGX_HTTP_NOT_ALLOWED
                                        ? &allow : &retry_after);
    if (header) {
        header->hash = 0;
    }

    header = ngx_queues_api_last_header(&r->headers_out.headers, &outcome);
    if (header) {
        header->hash = 0;
    }

    clcf = ngx_http_get_module_loc_conf(r, ngx_http_core_module);

    r->error_page = !clcf->recursive_error_pages;
    r->err_status = page->overwrite >= 0 ? (ngx_uint_t) page->overwrite
                                         : status;

    ngx_queues_http_over(api->op, status);
    api->op->answered = 1;

    /* the location may terminate the request, which clears op->request */

    ngx_http_finalize_request(r, ngx_http_named_location(r, &name));

    if (api->op->async) {
        ngx_http_run_posted_requests(c);
    }
}
