
/*
 * Receipt handles as they come in requests.
 */

#include "ngx_queues_api.h"
#include "../../stat/ngx_queues_stat.h"


/*
 * Many tenants can share an address, so one's mistake must not stop the others'
 * workers.  Anyone can add the header: the tag protects a handle from guessing,
 * and an invalid one costs no Redis call.
 */

ngx_int_t
ngx_queues_api_handle_limit(ngx_queues_api_t *api, ngx_uint_t ninvalid)
{
    ngx_connection_t  *c;

    if (ninvalid == 0 && api->op->request->headers_in.authorization) {
        return NGX_OK;
    }

    c = api->op->request->connection;

    api->retry_after = ngx_queues_stat_invalid_wait(api->qmcf, c->sockaddr);

    if (api->retry_after) {
        return ngx_queues_api_error(api, NGX_QUEUES_API_RATE_LIMITED, NULL,
                         "Too many invalid receipt handles from this address. "
                         "Retry after the Retry-After delay.");
    }

    if (ninvalid
        && ngx_queues_stat_invalid_add(api->qmcf, c->sockaddr, ninvalid))
    {
        ngx_log_error(NGX_LOG_ERR, c->log, 0,
                      "too many invalid receipt handles from %V: for up to a "
                      "minute, its invalid handles get 429, and so do valid "
                      "ones without an Authorization header", &c->addr_text);
    }

    return NGX_OK;
}


/* With the secret in use, or one that it replaced. */

ngx_int_t
ngx_queues_api_handle_open(ngx_queues_api_t *api, ngx_str_t *raw,
    ngx_queues_base_handle_t *handle, u_char *buf)
{
    u_char      decoded[NGX_QUEUES_BASE_HANDLE_TEXT_MAX];
    ngx_str_t   text;
    ngx_uint_t  i;

    if (ngx_queues_base_json_decoded_length(raw) > sizeof(decoded)) {
        return NGX_ERROR;
    }

    text.data = decoded;
    text.len = ngx_queues_base_json_decode(decoded, raw) - decoded;

    for (i = 0; i < api->qmcf->nhandle_keys; i++) {
        if (ngx_queues_base_handle_parse(api->qmcf->handle_keys[i], &text,
                                         handle, buf)
            == NGX_OK
            && handle->queue)
        {
            return NGX_OK;
        }
    }

    return NGX_ERROR;
}


/* The same for text that is not JSON, and a handle of the request's project. */

ngx_int_t
ngx_queues_api_own_handle_open(ngx_queues_api_t *api, ngx_str_t *text,
    ngx_queues_base_handle_t *handle, u_char *buf)
{
    /* no handle has a backslash, which would start a JSON escape */

    if (memchr(text->data, '\\', text->len)
        || ngx_queues_api_handle_open(api, text, handle, buf) != NGX_OK
        || !ngx_queues_text_equal(&handle->project, &api->project))
    {
        return NGX_ERROR;
    }

    return NGX_OK;
}
