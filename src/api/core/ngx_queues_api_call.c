
/*
 * What a route needs around its store call.
 */

#include "ngx_queues_api.h"
#include "../../store/log/ngx_queues_store_log.h"


/* A half-closed connection looks closed, so short loops are not checked. */
#define NGX_QUEUES_API_UNCHECKED_STEPS  4


ngx_int_t
ngx_queues_api_new_id(ngx_queues_api_t *api, u_char *id, u_char *uuid)
{
    if (ngx_queues_store_new_id(id, uuid) != NGX_OK) {
        ngx_queues_api_no_memory(api);
        return NGX_ERROR;
    }

    return NGX_OK;
}


void
ngx_queues_api_started(ngx_queues_api_t *api, ngx_int_t rc)
{
    if (rc == NGX_OK) {
        ngx_queues_http_op_hold(api->op);
        return;
    }

    if (api->op->request) {
        ngx_queues_api_no_memory(api);
    }
}


ngx_uint_t
ngx_queues_api_abandoned(ngx_queues_api_t *api)
{
    if (api->op->request == NULL) {
        return 1;
    }

    if (++api->steps <= NGX_QUEUES_API_UNCHECKED_STEPS
        || !ngx_queues_http_client_gone(api->op))
    {
        return 0;
    }

    ngx_queues_http_abandon(api->op);

    return 1;
}


void
ngx_queues_api_no_content(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;

    if (api->op->request) {

        if (result->code == NGX_QUEUES_STORE_OK) {
            ngx_queues_api_answer(api, NGX_HTTP_NO_CONTENT, NULL, NULL);

        } else {
            ngx_queues_api_store_error(api, result);
        }
    }

    ngx_queues_http_op_release(api->op);
}


void
ngx_queues_api_ping(ngx_queues_api_t *api, ngx_queues_api_reply_pt reply)
{
    api->reply = reply;

    ngx_queues_api_started(api,
        ngx_queues_store_log_ping(&api->root, NULL, ngx_queues_api_done_any,
                                  api));
}


void
ngx_queues_api_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;

    if (result->code != NGX_QUEUES_STORE_OK) {
        api->reply = api->surface->store_error ? api->surface->store_error
                                               : ngx_queues_api_store_error;
    }

    ngx_queues_api_done_any(api, result);
}


void
ngx_queues_api_done_any(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;

    if (api->op->request) {
        api->reply(api, result);
    }

    ngx_queues_http_op_release(api->op);
}


void *
ngx_queues_api_context(ngx_queues_api_t *api, size_t size)
{
    void  *context;

    context = ngx_pcalloc(api->op->pool, size);
    if (context == NULL) {
        ngx_queues_api_no_memory(api);
        return NULL;
    }

    api->data = context;

    return context;
}


ngx_int_t
ngx_queues_api_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out)
{
    if (out->failed) {
        ngx_queues_api_no_memory(api);
        return NGX_ERROR;
    }

    ngx_queues_api_answer(api, status, out->start, out->pos);

    return NGX_OK;
}
