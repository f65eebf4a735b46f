
/* Connects a request to the queue and the settings of its location. */

#include "ngx_queues_api_enqueue.h"


void
ngx_queues_api_enqueue_address(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf)
{
    ngx_queues_api_address_t *address = &conf->address;

    api->route = api->surface->tables[0];
    api->root = address->root;
    api->ref = address->ref;
    api->queue = address->names[2];
    api->project.data = address->path.data;
    api->project.len = address->path.len - api->queue.len - 1;
    api->verifier = conf->verifier.signature ? &conf->verifier : NULL;

    ngx_memcpy(api->op->note->names, address->names, sizeof(address->names));
}


ngx_int_t
ngx_queues_api_enqueue_find(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf)
{
    ngx_http_request_t *r = api->op->request;
    ngx_queues_api_enqueue_t *conf = qlcf->enqueue;

    ngx_queues_api_enqueue_address(api, conf);

    api->is_unsigned = api->verifier && ngx_queues_api_verify_is_unsigned(api);

    return (r->method & api->route->method) ? NGX_OK : NGX_DECLINED;
}


ngx_queues_api_enqueuing_t *
ngx_queues_api_enqueue_context(ngx_queues_api_t *api)
{
    ngx_queues_conf_loc_t       *qlcf;
    ngx_queues_api_enqueuing_t  *ctx;

    qlcf = ngx_http_get_module_loc_conf(api->op->request, ngx_queues_module);

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_enqueuing_t));
    if (ctx) {
        ctx->conf = qlcf->enqueue;
    }

    return ctx;
}
