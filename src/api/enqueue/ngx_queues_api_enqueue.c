
/* The handler of queues_enqueue. */

#include "ngx_queues_api_reply.h"
#include "../core/ngx_queues_api_sends.h"
#include "../core/ngx_queues_api_request.h"
#include "../core/ngx_queues_api_site.h"


/* how a request waits for a declared queue to be created */
#define NGX_QUEUES_API_ENQUEUE_PAUSE    50      /* ms */
#define NGX_QUEUES_API_ENQUEUE_RETRIES  10


static ngx_int_t ngx_queues_api_enqueue_dispatch(ngx_queues_api_t *api);
static ngx_int_t ngx_queues_api_enqueue_reject(ngx_queues_api_t *api,
    ngx_queues_api_error_e error);
static ngx_int_t ngx_queues_api_enqueue_admit(ngx_queues_api_t *api);
static void ngx_queues_api_enqueue_pass_on(ngx_queues_http_op_t *op);
static void ngx_queues_api_enqueue_start(ngx_queues_http_op_t *op);
static void ngx_queues_api_enqueue_store(ngx_queues_api_t *api);
static void ngx_queues_api_enqueue_detach(ngx_queues_http_op_t *op);
static void ngx_queues_api_enqueue_send(ngx_queues_api_t *api);
static void ngx_queues_api_enqueue_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_enqueue_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_enqueue_report(ngx_queues_api_t *api,
    const char *problem);
static ngx_int_t ngx_queues_api_enqueue_wait(ngx_queues_api_t *api);
static void ngx_queues_api_enqueue_resume(ngx_event_t *ev);
static void ngx_queues_api_enqueue_lost(ngx_queues_api_t *api,
    const char *reason);
static void ngx_queues_api_enqueue_error(ngx_queues_json_t *out,
    ngx_queues_api_t *api, ngx_queues_api_told_t *told);


static const ngx_queues_api_route_t  ngx_queues_api_enqueue_routes[] = {

    { .method = NGX_HTTP_POST|NGX_HTTP_PUT|NGX_HTTP_PATCH,
      .name = ngx_string("Enqueue"),
      .flags = NGX_QUEUES_API_SENDS,
      .permission = ngx_string("queues.messages.send"),
      .max = NGX_QUEUES_API_BODY_MAX },

    { .method = NGX_HTTP_GET|NGX_HTTP_HEAD,
      .name = ngx_string("GetReply") },

    ngx_queues_api_null_route
};


const ngx_queues_api_surface_t  ngx_queues_api_enqueue_surface = {
    .conf.parse = ngx_queues_api_enqueue_parse,
    .conf.mirror = 1,
    .dispatch = ngx_queues_api_enqueue_dispatch,
    .identify = ngx_queues_api_enqueue_find,
    .label = ngx_string("queues"),
    .tables = ngx_queues_api_one_table(ngx_queues_api_enqueue_routes),
    .codes = ngx_queues_api_codes,
    .error = ngx_queues_api_enqueue_error
};


static ngx_int_t
ngx_queues_api_enqueue_dispatch(ngx_queues_api_t *api)
{
    ngx_int_t                  rc;
    ngx_str_t                  name;
    ngx_http_request_t        *r;
    ngx_queues_http_op_t      *op;
    ngx_queues_conf_loc_t     *qlcf;
    ngx_queues_api_enqueue_t  *conf;

    op = api->op;
    r = op->request;

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);
    conf = qlcf->enqueue;

    ngx_queues_api_enqueue_address(api, conf);

    if (conf->reply && ngx_queues_api_reply_is_url(r)) {
        api->route = &ngx_queues_api_enqueue_routes[++api->number];
        op->note->operation = &api->route->name;

        return ngx_queues_http_no_body(op, ngx_queues_api_reply_get);
    }

    op->note->operation = &api->route->name;

    api->allow = api->route->method;

    /* the sender may have signed the compressed bytes */

    op->raw_body = 1;
    op->body_max = api->route->max;

    if (qlcf->fallback && !conf->signature) {
        api->respond = ngx_queues_api_enqueue_respond;
    }

    rc = conf->signature ? ngx_queues_api_verify_head(api, conf) : NGX_DECLINED;

    if (rc != NGX_DECLINED) {
        return rc;
    }

    /* a request for a fallback location must pass the checks below first */

    if (!(r->method & api->allow)
        && ngx_queues_api_fallback(r, NGX_HTTP_NOT_ALLOWED, &name) == NULL)
    {
        return ngx_queues_api_enqueue_reject(api,
                                             NGX_QUEUES_API_METHOD_NOT_ALLOWED);
    }

    if (r != r->main && r->request_body == NULL) {
        ngx_queues_api_enqueue_lost(api, "\"mirror_request_body\" must be on");
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    rc = qlcf->keyless ? NGX_OK : ngx_queues_api_authorize(api, qlcf);

    if (rc == NGX_ERROR) {
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    /* with a signature, the limits apply once it is verified */

    if (rc != NGX_OK
        || (!conf->signature && ngx_queues_api_limit(api) != NGX_OK))
    {
        return ngx_queues_http_no_body(op, ngx_queues_api_refuse);
    }

    if (!(r->method & api->allow)) {
        return ngx_queues_api_enqueue_reject(api,
                                             NGX_QUEUES_API_METHOD_NOT_ALLOWED);
    }

    if (r->headers_in.content_length_n > (off_t) api->route->max) {
        return ngx_queues_api_enqueue_reject(api,
                                             NGX_QUEUES_API_REQUEST_TOO_LARGE);
    }

    if (r != r->main) {
        op->lost = ngx_queues_api_enqueue_detach;
    }

    return ngx_queues_http_read_body(op, ngx_queues_api_enqueue_start);
}


/* the body is read only if a fallback location needs it */

static ngx_int_t
ngx_queues_api_enqueue_reject(ngx_queues_api_t *api,
    ngx_queues_api_error_e error)
{
    ngx_str_t  name;

    api->error = error;

    if (ngx_queues_api_fallback(api->op->request,
                                ngx_queues_api_codes[error].status, &name))
    {
        return ngx_queues_http_read_body(api->op,
                                         ngx_queues_api_enqueue_pass_on);
    }

    return ngx_queues_http_no_body(api->op, ngx_queues_api_refuse);
}


/* With "verify=", no error leads to a fallback location before this. */

static ngx_int_t
ngx_queues_api_enqueue_admit(ngx_queues_api_t *api)
{
    ngx_queues_conf_loc_t     *qlcf;
    ngx_queues_api_enqueue_t  *conf;

    qlcf = ngx_http_get_module_loc_conf(api->op->request, ngx_queues_module);
    conf = qlcf->enqueue;

    if (conf->signature && ngx_queues_api_verify(api, conf) != NGX_OK) {
        return NGX_DONE;
    }

    if (qlcf->fallback) {
        api->respond = ngx_queues_api_enqueue_respond;
    }

    return NGX_OK;
}


static void
ngx_queues_api_enqueue_pass_on(ngx_queues_http_op_t *op)
{
    if (ngx_queues_api_enqueue_admit(op->data) == NGX_OK) {
        ngx_queues_api_refuse(op);
    }
}


static void
ngx_queues_api_enqueue_start(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;

    ngx_queues_api_enqueuing_t  *ctx;

    if (ngx_queues_api_enqueue_admit(api) != NGX_OK) {
        return;
    }

    if (op->body_status != NGX_QUEUES_HTTP_BODY_OK) {
        (void) ngx_queues_api_request_check(api);
        return;
    }

    ctx = ngx_queues_api_enqueue_context(api);
    if (ctx == NULL) {
        return;
    }

    /* nobody waits for the reply to a mirrored request */

    if (ctx->conf->reply && op->request == op->request->main) {
        api->next = ngx_queues_api_enqueue_store;
        ngx_queues_api_reply_begin(api);

    } else {
        ngx_queues_api_enqueue_store(api);
    }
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


static void
ngx_queues_api_enqueue_store(ngx_queues_api_t *api)
{
    if (ngx_queues_api_enqueue_prepare(api) == NGX_OK) {
        ngx_queues_api_enqueue_send(api);
    }
}


/*
 * The application may have acted on a request that the client aborted, so its
 * copy must still be stored.  That can take another send.
 */

static void
ngx_queues_api_enqueue_detach(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_str_t   *parts[5];
    ngx_uint_t   i;

    if (op->answered) {
        return;
    }

    if (ctx == NULL) {
        ngx_queues_api_enqueue_lost(api, "it ended before its body was loaded");
        return;
    }

    parts[0] = &ctx->message.body;
    parts[1] = &ctx->message.attributes;
    parts[2] = &ctx->message.group;
    parts[3] = &ctx->message.id;
    parts[4] = ctx->other ? &ctx->other->attributes : NULL;

    for (i = 0; i < 5 && parts[i]; i++) {
        if (parts[i]->len == 0 || parts[i]->data == NULL) {
            continue;
        }

        parts[i]->data = ngx_pstrdup(op->pool, parts[i]);
        if (parts[i]->data == NULL) {
            return;
        }

        op->memory.body += parts[i]->len;
        ngx_queues_net_buffer_add(parts[i]->len);
    }

    ctx->detached = 1;
}


static void
ngx_queues_api_enqueue_send(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;
    ngx_queues_api_declared_t *archive = ctx->conf->archive;

    u_char                      token[NGX_QUEUES_BASE_UUID_LEN];
    ngx_queues_store_send_t     message = ctx->message;
    ngx_queues_store_sending_t  send = {
        .root = api->root, .ref = api->ref, .messages = &message, .n = 1,
        .done = ngx_queues_api_enqueue_done, .data = api, .fifo = ctx->fifo,
        .reserve = 1, .needs_fair = !ctx->fifo && message.group.len,
        .random_tokens = 1
    };

    if (api->op->request == NULL && !ctx->detached) {
        return;
    }

    if (archive) {
        send.archive = archive->address.ref;

        /* a worker that has just started may still be creating the archive */

        if (archive->busy && !archive->queue_applied
            && api->repeats < NGX_QUEUES_API_ENQUEUE_RETRIES / 2
            && ngx_queues_api_enqueue_wait(api) == NGX_OK)
        {
            return;
        }
    }

    /* a FIFO queue uses the token unless it deduplicates by content */

    if (ctx->fifo && message.id.len == 0) {
        message.token = (ngx_str_t) { sizeof(token), token };

        if (ngx_queues_store_new_id(NULL, token) != NGX_OK) {
            ngx_queues_api_enqueue_report(api, "no deduplication id could be "
                                               "generated");
            return;
        }
    }

    ngx_queues_api_started(api, ngx_queues_store_send(&send));
}


static void
ngx_queues_api_enqueue_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_int_t  rc;

    if (result->code == NGX_QUEUES_STORE_OK && ctx->conf->archive) {
        ngx_queues_api_enqueue_copied(ctx->conf, result->reply);
    }

    if (result->code == NGX_QUEUES_STORE_IS_FIFO
        || result->code == NGX_QUEUES_STORE_NOT_FIFO)
    {
        rc = ngx_queues_api_enqueue_switch_kind(api);

        if (rc == NGX_OK) {
            ngx_queues_api_enqueue_send(api);

        } else if (rc == NGX_DECLINED) {
            ngx_queues_api_enqueue_failed(api, result);
        }

    } else if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_enqueue_failed(api, result);

    } else if (api->op->request) {
        ngx_queues_api_enqueue_sent(api, result);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_enqueue_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    const char  *problem;

    switch (result->code) {

    case NGX_QUEUES_STORE_TOO_BIG:

        if (api->op->request == NULL) {
            problem = "the body exceeds max_message_size";
            break;
        }

        ngx_queues_api_error(api, NGX_QUEUES_API_REQUEST_TOO_LARGE, NULL,
                             "The body exceeds the queue's limit of %L bytes "
                             "(max_message_size).", result->limit);
        return;

    case NGX_QUEUES_STORE_NO_QUEUE:

        if (ctx->conf->declared && ngx_queues_api_enqueue_wait(api) == NGX_OK) {
            ngx_queues_api_declared_sync(ctx->conf->archive);
            ngx_queues_api_declared_sync(ctx->conf->declared);
            return;
        }

        problem = ctx->conf->declared
                  ? "it could not be created"
                  : "it does not exist; declare it with \"queues_queue\"";
        break;

    case NGX_QUEUES_STORE_QUEUE_FULL:
    case NGX_QUEUES_STORE_PROJECT_LIMIT:

        if (api->op->request == NULL) {
            problem = result->reason;
            break;
        }

        (void) ngx_queues_api_send_rejected(api, NGX_HTTP_SERVICE_UNAVAILABLE,
                              ngx_queues_api_send_cause(result), &result->detail);

        /* not all senders retry a 429, nor may they see the limit's details */

        ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                             "The request was not stored, because %s. "
                             "Retry it later.", result->reason);
        return;

    case NGX_QUEUES_STORE_NOT_FAIR:

        /* a worker that has just started may still be applying the setting */

        if (ctx->conf->declared && !ctx->conf->declared->queue_applied
            && ngx_queues_api_enqueue_wait(api) == NGX_OK)
        {
            return;
        }

        /* fall through */

    default:
        problem = ngx_queues_api_enqueue_mismatch(ctx->conf, &ctx->message,
                                                  ctx->detached, result->code);

        if (problem) {
            break;
        }

        if (api->op->request) {
            ngx_queues_api_store_error(api, result);
            return;
        }

        problem = (result->full || result->reserve)
                  ? "Redis is full" : "Redis did not confirm it";
    }

    ngx_queues_api_enqueue_report(api, problem);
}


static void
ngx_queues_api_enqueue_report(ngx_queues_api_t *api, const char *problem)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    if (api->op->request == NULL) {
        if (ctx->detached) {
            ngx_queues_api_enqueue_lost(api, problem);
        }

        return;
    }

    /* the operator's mistake: a 4xx would make the sender give up */

    ngx_log_error(NGX_LOG_ERR, api->op->request->connection->log, 0,
                  "cannot enqueue to \"%V\": %s", &ctx->conf->address.path,
                  problem);

    ngx_queues_api_enqueue_not_ready(api);
}


void
ngx_queues_api_enqueue_not_ready(ngx_queues_api_t *api)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                         "The queue is not ready; see nginx's error log. "
                         "Retry the request.");
}


static ngx_int_t
ngx_queues_api_enqueue_wait(ngx_queues_api_t *api)
{
    ngx_event_t  *timer;

    timer = ngx_pcalloc(api->op->pool, sizeof(ngx_event_t));

    if (timer == NULL || api->repeats++ >= NGX_QUEUES_API_ENQUEUE_RETRIES) {
        return NGX_ERROR;
    }

    timer->handler = ngx_queues_api_enqueue_resume;
    timer->data = api;
    timer->log = ngx_cycle->log;

    ngx_queues_http_op_hold(api->op);
    ngx_add_timer(timer, NGX_QUEUES_API_ENQUEUE_PAUSE);

    return NGX_OK;
}


static void
ngx_queues_api_enqueue_resume(ngx_event_t *ev)
{
    ngx_queues_api_t *api = ev->data;

    ngx_queues_api_enqueue_send(api);
    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_enqueue_lost(ngx_queues_api_t *api, const char *reason)
{
    ngx_http_request_t *r = api->op->request;

    ngx_log_error(NGX_LOG_ERR, r ? r->connection->log : ngx_cycle->log, 0,
                  "mirrored request was not enqueued: %s (queue \"%V/%V\")",
                  reason, &api->project, &api->queue);
}


/* nobody reads the response to a mirrored request */

static void
ngx_queues_api_enqueue_error(ngx_queues_json_t *out, ngx_queues_api_t *api,
    ngx_queues_api_told_t *told)
{
    ngx_queues_conf_loc_t  *qlcf;

    qlcf = ngx_http_get_module_loc_conf(told->request, ngx_queues_module);

    /* a rejected signature has its own line, which is rate limited */

    if (told->request != told->request->main
        && told->error != NGX_QUEUES_API_METHOD_NOT_ALLOWED
        && !(told->error == NGX_QUEUES_API_UNAUTHENTICATED && qlcf->keyless))
    {
        ngx_log_error(NGX_LOG_ERR, told->request->connection->log, 0,
                      "mirrored request was not enqueued: %V", &told->message);
    }

    ngx_queues_api_default_error(out, api, told);
}
