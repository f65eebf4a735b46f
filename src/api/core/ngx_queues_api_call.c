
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
    return ngx_queues_store_new_id(id, uuid) == NGX_OK
           ? NGX_OK : ngx_queues_api_no_memory(api);
}


void
ngx_queues_api_started(ngx_queues_api_t *api, ngx_int_t rc)
{
    if (rc == NGX_OK) {
        api->effects++;
        api->no_effect = 0;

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
ngx_queues_api_await(ngx_queues_api_t *api, ngx_queues_api_reply_pt reply,
    ngx_int_t rc)
{
    api->reply = reply;
    ngx_queues_api_started(api, rc);
}


void
ngx_queues_api_ping(ngx_queues_api_t *api, ngx_queues_api_reply_pt reply)
{
    ngx_queues_api_invoke_any(api, ngx_queues_store_log_ping, NULL, reply);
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

    api->effects -= result->no_effect;

    if (api->op->request) {
        api->no_effect = (api->effects == 0);
        api->reply(api, result);
        api->no_effect = 0;
    }

    ngx_queues_http_op_release(api->op);
}


void *
ngx_queues_api_pcalloc(ngx_queues_api_t *api, size_t size)
{
    void  *p;

    p = ngx_pcalloc(api->op->pool, size);
    if (p == NULL) {
        ngx_queues_api_no_memory(api);
    }

    return p;
}


void *
ngx_queues_api_context(ngx_queues_api_t *api, size_t size)
{
    void  *context;

    context = ngx_queues_api_pcalloc(api, size);
    if (context) {
        api->data = context;
    }

    return context;
}


ngx_int_t
ngx_queues_api_add_header(ngx_queues_api_t *api, const char *name,
    const char *value)
{
    ngx_str_t  text = { ngx_strlen(value), (u_char *) value };

    return ngx_queues_http_add_header(api->op->request, name, &text) == NGX_OK
           ? NGX_OK : ngx_queues_api_no_memory(api);
}


ngx_int_t
ngx_queues_api_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out)
{
    if (out->failed) {
        return ngx_queues_api_no_memory(api);
    }

    ngx_queues_api_answer(api, status, out->start, out->pos);

    return NGX_OK;
}


void
ngx_queues_api_begin(ngx_queues_api_t *api, ngx_queues_json_t *out, size_t hint)
{
    ngx_queues_api_json(api, out, hint);
    ngx_queues_json_object(out, NULL);
}


ngx_int_t
ngx_queues_api_end(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out)
{
    ngx_queues_json_end_object(out);

    return ngx_queues_api_respond(api, status, out);
}
