
/* Finds the queue that a request to a queues_enqueue location is for. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_site.h"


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

    ngx_memcpy(api->op->note->names, address->names, sizeof(address->names));
}


ngx_int_t
ngx_queues_api_enqueue_find(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf)
{
    ngx_http_request_t *r = api->op->request;
    ngx_queues_api_enqueue_t *conf = qlcf->enqueue;

    ngx_queues_base_signed_t  request;

    ngx_queues_api_enqueue_address(api, conf);

    api->is_unsigned = conf->signature
        && ngx_queues_base_scheme_read(&conf->signature->signer.scheme,
                                       ngx_queues_api_single_header, r, &request)
           == NGX_QUEUES_BASE_UNSIGNED;

    return (r->method & api->route->method) ? NGX_OK : NGX_DECLINED;
}
