
/*
 * Errors of nginx itself, in the format of the API that was called.
 */

#include "ngx_queues_api_operations.h"
#include "ngx_queues_api_sends.h"
#include "ngx_queues_api_request.h"
#include "ngx_queues_api_site.h"


static void ngx_queues_api_nginx_code(const ngx_queues_api_surface_t *surface,
    ngx_uint_t status, ngx_queues_api_told_t *told);


/* client_max_body_size and limit_req reject a send before it has a route */

static void
ngx_queues_api_nginx_count(const ngx_queues_api_surface_t *surface,
    ngx_queues_http_op_t *started, ngx_queues_api_told_t *told)
{
    ngx_http_request_t *r = told->request;

    ngx_queues_conf_loc_t   *qlcf;
    ngx_queues_http_note_t   note = { .op = NULL };
    ngx_queues_http_op_t     op = { .request = r, .note = &note,
                                    .pool = r->pool };
    ngx_queues_api_t         api = { .op = &op, .surface = surface };

    if (started) {
        if (started->over) {
            ngx_queues_api_send_failed(started->data, told);
        }

        return;
    }

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);
    api.qmcf = ngx_http_get_module_main_conf(r, ngx_queues_module);

    if (surface->identify && surface == ngx_queues_api_surface(qlcf)
        && surface->identify(&api, qlcf) == NGX_OK)
    {
        ngx_queues_api_send_failed(&api, told);
    }
}


/* text has NGX_QUEUES_API_MESSAGE_MAX bytes */

static void
ngx_queues_api_nginx_describe(ngx_http_request_t *r, ngx_uint_t status,
    u_char *text, ngx_queues_api_told_t *told)
{
    u_char  *end;

    if (status == NGX_HTTP_REQUEST_ENTITY_TOO_LARGE) {
        end = ngx_queues_api_request_nginx_limit(text,
                                         text + NGX_QUEUES_API_MESSAGE_MAX, r);

    } else {
        end = ngx_sprintf(text,
                          "The server rejected the request with status %ui.",
                          status);
    }

    told->field = NULL;
    told->request = r;
    told->message = (ngx_str_t) { end - text, text };
}


void
ngx_queues_api_nginx_error_page(ngx_http_request_t *r,
    const ngx_queues_api_surface_t *surface, ngx_uint_t status)
{
    u_char                   text[NGX_QUEUES_API_MESSAGE_MAX];
    ngx_queues_api_told_t    told;
    ngx_queues_http_note_t  *note;

    note = ngx_queues_http_note(r);

    if (note && status >= NGX_HTTP_BAD_REQUEST) {
        ngx_queues_api_nginx_code(surface, status, &told);
        ngx_queues_api_nginx_describe(r, status, text, &told);
        ngx_queues_api_nginx_count(surface, note->op, &told);
    }
}


/*
 * nginx calls this twice for one answer: for its headers, and, when they have
 * been sent, for its body.
 */

ngx_int_t
ngx_queues_api_nginx_error(ngx_http_request_t *r, ngx_uint_t status,
    ngx_str_t *body)
{
    u_char                          text[NGX_QUEUES_API_MESSAGE_MAX];
    ngx_queues_json_t               out;
    ngx_queues_api_told_t           told;
    ngx_queues_http_note_t         *note;
    const ngx_queues_api_surface_t *surface;

    surface = ngx_queues_api_surface_of(r);
    if (surface == NULL) {
        return NGX_DECLINED;
    }

    note = ngx_queues_http_note(r);
    if (note == NULL) {
        return NGX_ERROR;
    }

    if (r->header_sent) {
        *body = note->body;
        return NGX_OK;
    }

    ngx_queues_api_nginx_code(surface, status, &told);

    if (note->op == NULL) {
        ngx_queues_api_over_nginx(told.status);
    }

    note->error = &surface->codes[told.error].code;

    told.code = *note->error;
    ngx_queues_api_nginx_describe(r, status, text, &told);

    /* a request that has had an error page was counted then */

    if (ngx_queues_api_rejection(r) == NULL) {
        ngx_queues_api_nginx_count(surface, note->op, &told);
    }

    ngx_queues_json_init(&out, r->pool, 0);
    surface->error(&out, NULL, &told);

    if (ngx_queues_json_finish(&out, body) != NGX_OK) {
        return NGX_ERROR;
    }

    note->body = *body;

    /* the log has what the client gets */

    r->err_status = told.status;
    r->headers_out.status = told.status;

    ngx_http_clear_content_length(r);
    r->headers_out.content_length_n = (off_t) body->len;

    ngx_str_set(&r->headers_out.content_type, "application/json");
    r->headers_out.content_type_len = r->headers_out.content_type.len;
    r->headers_out.content_type_lowcase = NULL;
    ngx_str_null(&r->headers_out.charset);

    if ((status == 429 || status == 503)
        && ngx_queues_api_retry_after(r, 1) != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* limit_req or limit_conn; an error page may follow a route that has run */

    if (status == 503 && note->op == NULL && !r->internal
        && ngx_queues_api_report_no_effect(r) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return surface->headers ? surface->headers(r) : NGX_OK;
}


/* the last of those with the status is the most general one */

static void
ngx_queues_api_nginx_code(const ngx_queues_api_surface_t *surface,
    ngx_uint_t status, ngx_queues_api_told_t *told)
{
    ngx_uint_t  i;

    told->status = status;
    told->error = status < 500 ? NGX_QUEUES_API_INVALID_ARGUMENT
                               : NGX_QUEUES_API_INTERNAL;

    /* one that only some APIs have */

    if (surface->codes[NGX_QUEUES_API_UNIMPLEMENTED].status == status) {
        told->error = NGX_QUEUES_API_UNIMPLEMENTED;
    }

    for (i = 0; i <= NGX_QUEUES_API_UNAVAILABLE; i++) {

        if (ngx_queues_api_codes[i].status == status) {
            told->error = i;
            told->status = surface->codes[i].status;
        }
    }
}
