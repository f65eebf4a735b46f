
/* Sends a request's message to Redis or the spool, and handles the failures. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_sends.h"


#define NGX_QUEUES_API_TOKEN_LEN                                              \
    (sizeof(NGX_QUEUES_STORE_OVER_CONTENT) + NGX_QUEUES_BASE_UUID_LEN)

/* how a request waits for a declared queue to be created */
#define NGX_QUEUES_API_ENQUEUE_PAUSE    50      /* ms */
#define NGX_QUEUES_API_ENQUEUE_RETRIES  10


static void ngx_queues_api_enqueue_send(ngx_queues_api_t *api);
static void ngx_queues_api_enqueue_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_enqueue_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_enqueue_report(ngx_queues_api_t *api,
    const char *problem);
static ngx_int_t ngx_queues_api_enqueue_wait(ngx_queues_api_t *api);
static void ngx_queues_api_enqueue_resume(ngx_event_t *ev);


void
ngx_queues_api_enqueue_store(ngx_queues_api_t *api,
    ngx_queues_api_reply_pt stored)
{
    api->reply = stored;

    ngx_queues_api_enqueue_send(api);
}


/*
 * The application may have acted on a request that the client aborted, so its
 * copy must still be stored.  That can take another send.
 */

void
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


/*
 * Gives a message without an id a random token, which a queue uses unless it
 * deduplicates by content.  If its id was incomplete, the token replaces the
 * content too.
 */

static ngx_int_t
ngx_queues_api_enqueue_make_unique(ngx_queues_api_enqueuing_t *ctx,
    ngx_queues_store_send_t *message, u_char *buf)
{
    u_char  *uuid, *end;

    uuid = ctx->fifo ? buf : ngx_sprintf(buf, NGX_QUEUES_STORE_OVER_CONTENT);
    end = uuid + NGX_QUEUES_BASE_UUID_LEN;

    if (ngx_queues_store_new_id(NULL, uuid) != NGX_OK) {
        return NGX_ERROR;
    }

    message->token = (ngx_str_t) { end - buf, buf };

    if (ctx->message.token.len) {
        ngx_memcpy(message->hash, end - sizeof(message->hash),
                   sizeof(message->hash));
    }

    return NGX_OK;
}


static void
ngx_queues_api_enqueue_send(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;
    ngx_queues_api_declared_t *archive = ctx->conf->archive;

    u_char                      token[NGX_QUEUES_API_TOKEN_LEN];
    ngx_int_t                   rc;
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

    if (message.id.len == 0 && (ctx->fifo || message.token.len)
        && ngx_queues_api_enqueue_make_unique(ctx, &message, token) != NGX_OK)
    {
        ngx_queues_api_enqueue_report(api, "no deduplication id could be "
                                           "generated");
        return;
    }

    rc = ctx->conf->spool
         ? ngx_queues_spool_send(ctx->conf->spool, &send,
                               ngx_queues_api_enqueue_fits(ctx->conf, &message))
         : ngx_queues_store_send(&send);

    ngx_queues_api_started(api, rc);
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

    } else if (result->code != NGX_QUEUES_STORE_OK
               && result->code != NGX_QUEUES_STORE_SPOOLED)
    {
        ngx_queues_api_enqueue_failed(api, result);

    } else if (api->op->request) {
        api->reply(api, result);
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

        problem = (result->full || result->reserve) ? "Redis is full"
                  : result->explanation.len ? result->reason
                  : "Redis did not confirm it";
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


void
ngx_queues_api_enqueue_lost(ngx_queues_api_t *api, const char *reason)
{
    ngx_http_request_t *r = api->op->request;

    ngx_log_error(NGX_LOG_ERR, r ? r->connection->log : ngx_cycle->log, 0,
                  "mirrored request was not enqueued: %s (queue \"%V/%V\")",
                  reason, &api->project, &api->queue);
}
