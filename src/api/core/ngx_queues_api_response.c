
/*
 * The last step of a request: its response.
 */

#include "ngx_queues_api.h"


u_char *
ngx_queues_api_alloc(ngx_queues_api_t *api, size_t size)
{
    u_char  *p;

    p = ngx_pnalloc(api->op->request->pool, size);

    if (p == NULL) {
        ngx_queues_http_finalize(api->op, NGX_HTTP_INTERNAL_SERVER_ERROR);
    }

    return p;
}


void
ngx_queues_api_answer(ngx_queues_api_t *api, ngx_uint_t status, u_char *start,
    u_char *end)
{
    ngx_str_t            body;
    ngx_http_request_t  *r;

    r = api->op->request;

    body.data = start;
    body.len = end - start;

    if (api->respond) {
        api->respond(api, status, &body);
        return;
    }

    if ((api->flags & NGX_QUEUES_API_CORS)
        && ngx_queues_api_cors(r) != NGX_OK)
    {
        status = NGX_HTTP_INTERNAL_SERVER_ERROR;
        body.len = 0;
    }

    if (api->surface->charset.len) {
        r->headers_out.charset = api->surface->charset;
    }

    ngx_queues_http_answer(api->op, status, &body);
}
