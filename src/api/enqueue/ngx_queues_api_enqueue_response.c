
/* The responses of queues_enqueue. */

#include "ngx_queues_api_reply.h"


ngx_int_t
ngx_queues_api_enqueue_note(ngx_queues_api_t *api, ngx_queues_store_sent_t *sent)
{
    u_char     buf[NGX_QUEUES_BASE_UUID_LEN];
    ngx_str_t  id = { sizeof(buf), buf };

    (void) ngx_queues_store_message_id(buf, &sent->place, &sent->spot);

    return ngx_queues_http_note_message_id(api->op, &id);
}


void
ngx_queues_api_enqueue_identify(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_store_sent_t *sent)
{
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);

    if (status >= NGX_HTTP_INTERNAL_SERVER_ERROR) {
        ngx_queues_json_cstring(&out, "error", "no_reply");
        ngx_queues_json_cstring(&out, "message",
                                "The request was stored, but it has no final "
                                "response, and may still run. Do not repeat "
                                "it: GET the URL in the Location header.");
    }

    if (sent) {
        ngx_queues_api_sent_write(&out, sent);

    } else {
        ngx_queues_json_bool(&out, "spooled", 1);
    }

    (void) ngx_queues_api_end(api, status, &out);
}


void
ngx_queues_api_enqueue_accept(ngx_queues_api_t *api,
    ngx_queues_store_sent_t *sent)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_str_t  body;

    /* a client that does not ask to wait has not missed a reply */

    if (ctx->conf->reports_error
        && (ctx->waiter == NULL || ctx->waiter->async))
    {
        ngx_queues_api_enqueue_identify(api, NGX_HTTP_ACCEPTED, sent);
        return;
    }

    if (ctx->conf->body == NULL) {
        ngx_queues_api_enqueue_identify(api, ctx->conf->status, sent);
        return;
    }

    if (ngx_http_complex_value(api->op->request, ctx->conf->body, &body)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    api->op->type = ctx->conf->type;

    ngx_queues_http_answer(api->op, ctx->conf->status, &body);
}


void
ngx_queues_api_enqueue_not_ready(ngx_queues_api_t *api)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                         "The queue is not ready; see nginx's error log. "
                         "Retry the request.");
}
