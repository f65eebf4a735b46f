
/* Location targets: gives the background request its headers and body. */

#include "ngx_queues_push_client.h"


static ngx_int_t ngx_queues_push_location_headers(ngx_http_request_t *r,
    ngx_buf_t *b);
static ngx_uint_t ngx_queues_push_location_own_header(ngx_http_request_t *r,
    ngx_str_t *name);


ngx_int_t
ngx_queues_push_location_prepare(ngx_queues_push_attempt_t *a,
    ngx_http_request_t *r)
{
    ngx_str_t                  host;
    ngx_chain_t               *out;
    ngx_http_core_srv_conf_t  *cscf;

    cscf = ngx_http_get_module_srv_conf(r, ngx_http_core_module);

    host = cscf->server_name;

    if (host.len == 0
        || host.data[0] == '~'
        || host.data[0] == '_'
        || ngx_strlchr(host.data, host.data + host.len, '*'))
    {
        ngx_str_set(&host, "localhost");
    }

    r->headers_in.server = host;

    if (a->request.original
        && ngx_queues_push_replay(r, a->request.original, &host) != NGX_OK)
    {
        return NGX_ERROR;
    }

    out = ngx_queues_push_attempt_request(a, &host);
    if (out == NULL) {
        return NGX_ERROR;
    }

    r->request_body = ngx_pcalloc(r->pool, sizeof(ngx_http_request_body_t));
    if (r->request_body == NULL) {
        return NGX_ERROR;
    }

    r->request_body->bufs = out->next;

    /* like a client's, the head is in the connection's buffer */

    *r->header_in = *out->buf;
    r->header_in->start = r->header_in->pos;
    r->header_in->end = r->header_in->last;

    r->request_line.data = r->header_in->pos;
    r->header_in->pos += r->request_line.len + sizeof(CRLF) - 1;

    return ngx_queues_push_location_headers(r, r->header_in);
}


static ngx_int_t
ngx_queues_push_location_headers(ngx_http_request_t *r, ngx_buf_t *b)
{
    ngx_int_t                  rc;
    ngx_str_t                  name, value;
    ngx_table_elt_t           *h;
    ngx_http_core_srv_conf_t  *cscf;

    cscf = ngx_http_get_module_srv_conf(r, ngx_http_core_module);

    while ((rc = ngx_http_parse_header_line(r, b, cscf->underscores_in_headers))
           == NGX_OK)
    {
        name.data = r->header_name_start;
        name.len = r->header_name_end - r->header_name_start;

        /* many applications read X_Role as the X-Role that the location sets */

        if (r->invalid_header
            && cscf->ignore_invalid_headers
            && !ngx_queues_push_location_own_header(r, &name))
        {
            ngx_log_error(NGX_LOG_INFO, r->connection->log, 0,
                          "header \"%V\" is dropped (see "
                          "\"underscores_in_headers\" and "
                          "\"ignore_invalid_headers\")", &name);
            continue;
        }

        value.data = r->header_start;
        value.len = r->header_end - r->header_start;

        h = ngx_queues_push_header_add(&r->headers_in.headers, &name, &value);

        if (h == NULL || ngx_queues_http_link_header(r, h) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    /* $remote_user would put a part of the credential in the access log */

    r->headers_in.authorization = NULL;

    return (rc == NGX_HTTP_PARSE_HEADER_DONE) ? NGX_OK : NGX_ERROR;
}


/* queues_push_header_prefix may have characters that nginx ignores */

static ngx_uint_t
ngx_queues_push_location_own_header(ngx_http_request_t *r, ngx_str_t *name)
{
    ngx_str_t                   *prefix;
    const char                 **suffix;
    ngx_queues_push_attempt_t   *a;

    static const char  *suffixes[] = {
        "-Signature:", "-Message-Id:", "-Delivery-Id:", "-Receive-Count:",
        "-Sent-At:", NULL
    };

    a = ngx_queues_push_background_attempt(r->connection);
    prefix = &a->request.conf->header_prefix;

    if (ngx_strncmp(name->data, prefix->data, prefix->len) != 0) {
        return 0;
    }

    for (suffix = suffixes; *suffix; suffix++) {
        if (ngx_strncmp(name->data + prefix->len, *suffix, ngx_strlen(*suffix))
            == 0)
        {
            return 1;
        }
    }

    return 0;
}
