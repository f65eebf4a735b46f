
#include "ngx_queues_api_sends.h"
#include "ngx_queues_api_site.h"


/* in the request's pool, because the operation can end before the fallback */
typedef struct {
    ngx_http_request_t        *request;
    ngx_queues_traffic_key_t   key;
    ngx_uint_t                 status;          /* the queue's */
    ngx_str_t                  location;
} ngx_queues_api_passed_on_t;


static void
ngx_queues_api_send_key_by_id(ngx_str_t *ref, ngx_queues_traffic_key_t *key)
{
    if (ref->len > NGX_QUEUES_BASE_SHORT_LEN && ref->data[0] != 'n') {
        key->kind = NGX_QUEUES_TRAFFIC_QUEUE_ID;
        key->name = (ngx_str_t) { NGX_QUEUES_BASE_SHORT_LEN, ref->data + 1 };
    }
}


/* 0 if the request is no send to a known project */

static ngx_uint_t
ngx_queues_api_send_key(ngx_queues_api_t *api, ngx_queues_traffic_key_t *key)
{
    if (api->route == NULL || !(api->route->flags & NGX_QUEUES_API_SENDS)
        || api->project.len == 0)
    {
        return 0;
    }

    *key = (ngx_queues_traffic_key_t) {
        api->surface->sends_to, api->project, api->queue
    };

    ngx_queues_api_send_key_by_id(&api->ref, key);

    return 1;
}


ngx_queues_cause_e
ngx_queues_api_send_cause(ngx_queues_store_result_t *result)
{
    switch (result->code) {

    case NGX_QUEUES_STORE_PROJECT_LIMIT:
        return NGX_QUEUES_CAUSE_PROJECT_FULL;

    case NGX_QUEUES_STORE_QUEUE_FULL:
        return NGX_QUEUES_CAUSE_QUEUE_FULL;

    default:
        return (result->full || result->reserve) ? NGX_QUEUES_CAUSE_REDIS_FULL
                                                 : NGX_QUEUES_CAUSE_OTHER;
    }
}


void
ngx_queues_api_send_accepted(ngx_queues_api_t *api)
{
    ngx_queues_traffic_key_t  key;

    if (!api->is_rejected && ngx_queues_api_send_key(api, &key)) {
        ngx_queues_traffic_succeed(api->qmcf, &key);
    }
}


ngx_uint_t
ngx_queues_api_send_rejected(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_cause_e cause, ngx_str_t *message)
{
    ngx_str_t                 name;
    ngx_queues_traffic_key_t  key;

    if (api->is_rejected || !ngx_queues_api_send_key(api, &key)) {
        return 0;
    }

    api->is_rejected = 1;

    if (api->is_unsigned) {
        key.kind = NGX_QUEUES_TRAFFIC_UNSIGNED;
        (void) ngx_queues_traffic_fail(api->qmcf, &key, cause, message);
        return 0;
    }

    /* the outcome of its fallback location counts instead */

    if (api->respond && ngx_queues_api_fallback(api->op->request, status, &name))
    {
        return 0;
    }

    return ngx_queues_traffic_fail(api->qmcf, &key, cause, message);
}


void
ngx_queues_api_send_failed(ngx_queues_api_t *api, ngx_queues_api_told_t *told)
{
    ngx_http_request_t *r = api->op->request;

    ngx_queues_conf_loc_t  *qlcf;

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    /*
     * scanners, sends to a resource that does not exist, and sends whose own
     * condition is false mark nothing
     */

    if (told->error == NGX_QUEUES_API_METHOD_NOT_ALLOWED
        || told->error == NGX_QUEUES_API_FAILED_PRECONDITION
        || told->error == NGX_QUEUES_API_QUEUE_NOT_FOUND
        || told->error == NGX_QUEUES_API_NOT_FOUND
        || (!qlcf->keyless && api->principal == NULL
            && r->headers_in.authorization == NULL
            && (qlcf->auth || ngx_queues_conf_is_denial(told->status))))
    {
        return;
    }

    (void) ngx_queues_api_send_rejected(api, told->status,
                            told->error == NGX_QUEUES_API_UNAUTHENTICATED
                            || told->error == NGX_QUEUES_API_PERMISSION_DENIED
                            ? NGX_QUEUES_CAUSE_CREDENTIAL
                            : api->cause, &told->message);
}


static void
ngx_queues_api_send_fallback_ended(void *data)
{
    ngx_queues_api_passed_on_t *passed = data;
    ngx_http_request_t *r = passed->request;

    u_char                   buf[NGX_QUEUES_TRAFFIC_MESSAGE_MAX];
    ngx_str_t                message = { 0, buf };
    ngx_uint_t               status, is_abandoned;
    const char              *outcome;
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_get_module_main_conf(r, ngx_queues_module);
    status = r->headers_out.status;

    /* unless error_page has a bare "=", it hides the application's status */

    if (r->err_status && r->upstream && r->upstream->header_sent) {
        status = r->upstream->headers_in.status_n;
    }

    /* without the successes, rare failures would seem to come in a row */

    if (status >= NGX_HTTP_OK && status < NGX_HTTP_BAD_REQUEST) {
        ngx_queues_traffic_succeed(qmcf, &passed->key);
    }

    /* if the application hangs, most senders give up before nginx does */

    is_abandoned = (status == NGX_HTTP_CLIENT_CLOSED_REQUEST
                    && !r->header_sent);

    if (status < NGX_HTTP_INTERNAL_SERVER_ERROR && !is_abandoned) {
        return;
    }

    outcome = is_abandoned ? "did not respond before the sender left"
                           : "failed";

    message.len = ngx_snprintf(buf, sizeof(buf),
                               "The queue could not take the request (%ui), "
                               "and the fallback \"%V\" %s (%ui).",
                               passed->status, &passed->location, outcome,
                               status) - buf;

    (void) ngx_queues_traffic_fail(qmcf, &passed->key, NGX_QUEUES_CAUSE_OTHER,
                                   &message);

    ngx_log_error(NGX_LOG_ERR, r->connection->log, 0,
                  "queue \"%V/%V\" could not take the request (%ui), and the "
                  "fallback \"%V\" %s (%ui)", &passed->key.project,
                  &passed->key.name, passed->status, &passed->location, outcome,
                  status);
}


ngx_int_t
ngx_queues_api_send_passed_on(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *location)
{
    ngx_http_cleanup_t          *cln;
    ngx_queues_api_passed_on_t   passed = {
        .request = api->op->request, .status = status, .location = *location
    };

    /* an error such as 405 would not count without a fallback either */

    if (!api->is_rejected || !ngx_queues_api_send_key(api, &passed.key)) {
        return NGX_OK;
    }

    cln = ngx_http_cleanup_add(passed.request, sizeof(passed));
    if (cln == NULL) {
        return NGX_ERROR;
    }

    cln->handler = ngx_queues_api_send_fallback_ended;
    ngx_memcpy(cln->data, &passed, sizeof(passed));

    return NGX_OK;
}


void
ngx_queues_api_send_scheduled(ngx_queues_conf_main_t *qmcf, ngx_str_t *ref,
    ngx_queues_store_result_t *result)
{
    u_char                    *end, buf[NGX_QUEUES_TRAFFIC_MESSAGE_MAX];
    ngx_queues_traffic_key_t   key = {
        .kind = NGX_QUEUES_TRAFFIC_QUEUE, .name = { ref->len - 1, ref->data + 1 }
    };

    (void) ngx_queues_store_root_name(result->root, &key.project);
    ngx_queues_api_send_key_by_id(ref, &key);

    if (result->code == NGX_QUEUES_STORE_OK) {
        ngx_queues_traffic_succeed(qmcf, &key);

    } else if (result->code != NGX_QUEUES_STORE_NO_QUEUE
               && !ngx_queues_store_is_outage(result))
    {
        end = ngx_snprintf(buf, sizeof(buf), "a schedule's run (%s).",
                           ngx_queues_store_reason(result));

        (void) ngx_queues_traffic_fail(qmcf, &key,
                                 ngx_queues_api_send_cause(result),
                                 &(ngx_str_t) { end - buf, buf });
    }
}
