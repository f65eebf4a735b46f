
/*
 * Reads Content-Encoding headers, and decodes request bodies.
 */

#include "ngx_queues_http.h"
#include "../base/text/ngx_queues_base_text.h"
#include "../conf/ngx_queues_conf.h"
#include "../net/ngx_queues_net_inflate.h"


ngx_queues_http_encoding_e
ngx_queues_http_encoding(ngx_http_request_t *r)
{
    ngx_uint_t                   i;
    ngx_list_part_t             *part;
    ngx_table_elt_t             *header;
    ngx_queues_http_encoding_e   encoding;

    encoding = NGX_QUEUES_HTTP_IDENTITY;

    for (part = &r->headers_in.headers.part; part; part = part->next) {
        header = part->elts;

        for (i = 0; i < part->nelts; i++) {
            if (ngx_queues_text_is_nocase(&header[i].key, "Content-Encoding")) {
                encoding = ngx_queues_http_encoding_add(encoding,
                                                        &header[i].value);
            }
        }
    }

    return encoding;
}


ngx_queues_http_encoding_e
ngx_queues_http_encoding_add(ngx_queues_http_encoding_e earlier,
    ngx_str_t *value)
{
    /*
     * Applications set "none" to turn off their web server's compression, and
     * some put the charset of a plain body into this header.
     */

    if (value->len == 0
        || ngx_queues_text_is_nocase(value, "identity")
        || ngx_queues_text_is_nocase(value, "none")
        || ngx_queues_text_is_nocase(value, "utf-8")
        || ngx_queues_text_is_nocase(value, "utf8"))
    {
        return earlier;
    }

    if (earlier != NGX_QUEUES_HTTP_IDENTITY) {
        return NGX_QUEUES_HTTP_UNSUPPORTED;
    }

    if (ngx_queues_text_is_nocase(value, "gzip")
        || ngx_queues_text_is_nocase(value, "x-gzip"))
    {
        return NGX_QUEUES_HTTP_GZIP;
    }

    if (ngx_queues_text_is_nocase(value, "deflate")) {
        return NGX_QUEUES_HTTP_DEFLATE;
    }

    return NGX_QUEUES_HTTP_UNSUPPORTED;
}


size_t
ngx_queues_http_decoded_limit(ngx_queues_http_op_t *op, const char **name)
{
    off_t                      configured;
    ngx_queues_conf_main_t    *qmcf;
    ngx_http_core_loc_conf_t  *clcf;

    clcf = ngx_http_get_module_loc_conf(op->request, ngx_http_core_module);
    configured = clcf->client_max_body_size;

    if (op->body_max
        && (configured == 0 || configured >= (off_t) op->body_max))
    {
        *name = NGX_QUEUES_HTTP_BODY_MAX_NAME;
        return op->body_max;
    }

    if (configured) {
        *name = "client_max_body_size";
        return (size_t) ngx_min(configured, NGX_MAX_SIZE_T_VALUE);
    }

    qmcf = ngx_http_get_module_main_conf(op->request, ngx_queues_module);

    *name = "queues_worker_buffer_limit";

    return qmcf->buffer_limit;
}


ngx_int_t
ngx_queues_http_decode(ngx_queues_http_op_t *op,
    ngx_queues_http_encoding_e encoding, size_t allowance)
{
    size_t               limit;
    ngx_int_t            rc;
    ngx_str_t            encoded;
    const char          *name;
    ngx_pool_t          *scratch;
    ngx_pool_cleanup_t  *cln;

    scratch = ngx_queues_http_scratch(op);

    cln = scratch ? ngx_pool_cleanup_add(scratch, 0) : NULL;
    if (cln == NULL) {
        return NGX_ERROR;
    }

    limit = ngx_queues_http_decoded_limit(op, &name);
    encoded = op->body;

    rc = ngx_queues_net_inflate(&encoded, encoding == NGX_QUEUES_HTTP_GZIP,
                                ngx_min(limit, allowance), &op->body,
                                op->request->connection->log);

    if (rc == NGX_OK && encoded.len == 0) {
        cln->handler = ngx_free;
        cln->data = op->body.data;
        return NGX_OK;
    }

    ngx_free(op->body.data);
    ngx_str_null(&op->body);

    if (rc == NGX_ERROR || (rc == NGX_AGAIN && allowance < limit)) {
        return rc;
    }

    op->body_status = (rc == NGX_AGAIN) ? NGX_QUEUES_HTTP_BODY_DECODED_TOO_LARGE
                                        : NGX_QUEUES_HTTP_BODY_DAMAGED;

    return NGX_OK;
}
