
/*
 * The wait for a reply.  A waiter joins its message's wait list, and reads the
 * reply when Redis publishes the message's name.  A first read or the send
 * itself comes before that; see ngx_queues_http_look().
 *
 * There is one wait list per message and owner tag.  A sender joins it without
 * a read.  The worker remembers recent notifications, so one that arrived
 * during the send causes a read.  A duplicate or a reply URL reads first.  At
 * most two requests wait per reply URL and worker.
 *
 * While the notification channel or Redis is unavailable, waiters poll.  A new
 * subscription to the channel wakes all of them once.
 *
 * queues_requests_total records a request when its wait begins, with the status
 * that it would get without a reply, but 202 in place of 503 or 504.  A slow
 * application thus does not look like a fault of the broker.
 */

#include "ngx_queues_api_reply.h"
#include "../core/ngx_queues_api_limit.h"
#include "../core/ngx_queues_api_operations.h"
#include "../../base/message/ngx_queues_base_prefer.h"


#define NGX_QUEUES_API_REPLY_PER_URL  2      /* waiting requests in a worker */
#define NGX_QUEUES_API_REPLY_BACKOFF  400    /* ms */

#define NGX_QUEUES_API_LONGEST_ATTEMPT  43200    /* seconds, with heartbeats */

#define ngx_queues_api_waiter(api)                                            \
    (((ngx_queues_api_enqueuing_t *) (api)->data)->waiter)


static void ngx_queues_api_reply_done(void *data,
    ngx_queues_store_result_t *result);


/* this worker's requests that wait, or will once their message is stored */
static ngx_uint_t  ngx_queues_api_reply_slots;


static void
ngx_queues_api_reply_take_slot(ngx_queues_api_waiter_t *waiter)
{
    if (waiter->wait == 0 || waiter->has_slot) {
        return;
    }

    if (waiter->limited
        || ngx_queues_api_reply_slots >= ngx_cycle->connection_n / 2)
    {
        waiter->limited = 1;
        waiter->wait = 0;
        return;
    }

    waiter->has_slot = 1;
    ngx_queues_api_reply_slots++;
}


/*
 * The application's statuses and response times must not trigger the module's
 * alerts, so a request is recorded before its wait or its reply.
 */

static void
ngx_queues_api_reply_record(ngx_queues_api_t *api, ngx_uint_t status)
{
    ngx_queues_api_waiter_t *waiter = ngx_queues_api_waiter(api);

    if (!waiter->recorded) {
        waiter->recorded = 1;
        ngx_queues_api_over(api->op, status);
    }
}


/* "status=504" also reports the application's delay, and no module error */

static void
ngx_queues_api_reply_record_pending(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_queues_api_reply_record(api,
        (ctx->waiter->by_url || ctx->conf->reports_error)
        ? NGX_HTTP_ACCEPTED : ctx->conf->status);
}


static void
ngx_queues_api_reply_over(ngx_queues_http_op_t *op, ngx_uint_t status)
{
    ngx_queues_api_t *api = op->data;
    ngx_queues_api_waiter_t *waiter = ngx_queues_api_waiter(api);

    ngx_queues_api_reply_slots -= waiter->has_slot;

    if (waiter->outcome != NGX_QUEUES_STAT_NREPLY_OUTCOMES) {
        ngx_queues_stat_add(replies[waiter->outcome], 1);
    }

    ngx_queues_api_reply_record(api, status);
}


static ngx_queues_api_waiter_t *
ngx_queues_api_reply_create(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_uint_t                 i;
    ngx_list_part_t           *part;
    ngx_table_elt_t           *header;
    ngx_queues_base_prefer_t   prefer = { 0 };

    ctx->waiter = ngx_queues_api_pcalloc(api, sizeof(ngx_queues_api_waiter_t));
    if (ctx->waiter == NULL) {
        return NULL;
    }

    part = &api->op->request->headers_in.headers.part;

    for ( /* void */ ; part; part = part->next) {
        for (i = 0, header = part->elts; i < part->nelts; i++, header++) {
            if (ngx_queues_text_is_nocase(&header->key, "prefer")) {
                ngx_queues_base_prefer_parse(&header->value, &prefer);
            }
        }
    }

    ctx->waiter->wait = ngx_queues_base_prefer_wait(&prefer,
                                                    ctx->conf->reply->wait);
    ctx->waiter->async = prefer.async;
    ctx->waiter->outcome = NGX_QUEUES_STAT_NREPLY_OUTCOMES;

    api->op->over = ngx_queues_api_reply_over;
    api->op->wait.gauge = NGX_QUEUES_STAT_REPLY_WAITERS;
    api->op->wait.survives_reload = 1;

    ngx_queues_http_look(api->op);

    return ctx->waiter;
}


static void
ngx_queues_api_reply_proceed(ngx_queues_api_t *api,
    ngx_queues_store_settings_t *settings)
{
    ngx_queues_api_waiter_t *waiter = ngx_queues_api_waiter(api);

    waiter->by_content = (settings && settings->by_content == 1);
    waiter->retention = (settings && settings->retention > 0)
                        ? settings->retention : NGX_QUEUES_STORE_RETENTION_MAX;

    api->next(api);
}


/* if the lookup has failed, the send reports why */

static void
ngx_queues_api_reply_looked_up(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_queue_t *queue = result->reply;

    ngx_queues_api_reply_proceed(api, result->code == NGX_QUEUES_STORE_OK
                                      ? &queue->settings : NULL);
}


void
ngx_queues_api_reply_begin(ngx_queues_api_t *api)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    if (ngx_queues_api_reply_create(api) == NULL) {
        return;
    }

    /* now, because the message says how long its sender waits */

    ngx_queues_api_reply_take_slot(ctx->waiter);

    if (ctx->conf->declared) {
        ngx_queues_api_reply_proceed(api, &ctx->conf->declared->settings);
        return;
    }

    /* the owner tag depends on whether the queue deduplicates by content */

    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_get, &api->ref,
                              ngx_queues_api_reply_looked_up);
}


static ngx_queues_store_reply_ref_t
ngx_queues_api_reply_ref(ngx_queues_api_t *api)
{
    ngx_queues_base_token_t *token = &ngx_queues_api_waiter(api)->token;

    ngx_queues_store_reply_ref_t  ref = {
        .place = { token->queue, token->generation },
        .spot = token->spot,
        .seq = token->seq,
        .group = { token->group_len, token->group }
    };

    ngx_memcpy(ref.tag, token->owner, sizeof(ref.tag));

    return ref;
}


static ngx_int_t
ngx_queues_api_reply_read(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;
    ngx_queues_store_reply_ref_t ref = ngx_queues_api_reply_ref(api);

    if (ngx_queues_store_reply_get(&api->root, &ref, ngx_queues_api_reply_done,
                                   api)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_http_op_hold(op);

    return NGX_OK;
}


/* responds without the reply, and with its URL */

static void
ngx_queues_api_reply_postpone(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;
    ngx_queues_api_waiter_t *waiter = ngx_queues_api_waiter(api);

    waiter->outcome = waiter->limited ? NGX_QUEUES_STAT_REPLY_LIMITED
                                      : NGX_QUEUES_STAT_REPLY_PENDING;

    if (ngx_queues_api_reply_add_url(api) != NGX_OK) {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_reply_record_pending(api);

    if (waiter->by_url) {
        ngx_queues_api_enqueue_identify(api, NGX_HTTP_ACCEPTED, &waiter->sent);

    } else {
        ngx_queues_api_enqueue_accept(api, &waiter->sent);
    }
}


/*
 * When to read again without a notification, or -1.  The pause grows with the
 * waiters, so that a worker polls at most about 1,000 times per second.
 */

static int64_t
ngx_queues_api_reply_next_read(ngx_queues_api_t *api, ngx_uint_t failed)
{
    int64_t pause = NGX_QUEUES_API_REPLY_BACKOFF + ngx_queues_api_reply_slots;

    if (ngx_queues_store_watch(&api->root) == NGX_OK && !failed) {
        return -1;
    }

    return pause / 2 + ngx_random() % pause;
}


static void
ngx_queues_api_reply_park(ngx_queues_api_t *api)
{
    ngx_queues_api_waiter_t *waiter = ngx_queues_api_waiter(api);
    ngx_queues_store_reply_ref_t ref = ngx_queues_api_reply_ref(api);

    u_char     text[NGX_QUEUES_STORE_REPLY_NAME_MAX];
    u_char     owner[1 + 2 * sizeof(ref.tag)];
    ngx_str_t  name = { 0, text }, part = { sizeof(owner), owner };

    name.len = ngx_queues_store_reply_name(text, &ref) - text;

    /* a wait list holds only requests that get the same result */

    owner[0] = waiter->by_url ? 'u' : 's';
    (void) ngx_hex_dump(owner + 1, ref.tag, sizeof(ref.tag));

    if (waiter->by_url && waiter->wait
        && ngx_queues_http_waiting(&api->root, &name, &part)
           >= NGX_QUEUES_API_REPLY_PER_URL)
    {
        waiter->limited = 1;
    }

    ngx_queues_api_reply_take_slot(waiter);

    /* $request_body may point into nginx's buffer, so parking must keep it */

    api->op->own_body = 0;

    if (waiter->wait == 0 || !ngx_queues_http_may_wait(api->op)
        || ngx_queues_http_park(api->op, &api->root, &name, &part, waiter->wait,
                                ngx_queues_api_reply_next_read(api, 0),
                                ngx_queues_api_reply_read,
                                ngx_queues_api_reply_postpone)
           != NGX_OK)
    {
        ngx_queues_api_reply_postpone(api->op);
        return;
    }

    waiter->outcome = NGX_QUEUES_STAT_REPLY_DISCONNECTED;

    ngx_queues_api_reply_record_pending(api);
}


/* no reply will come for this owner */

static void
ngx_queues_api_reply_missing(ngx_queues_api_t *api, ngx_uint_t foreign)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;
    ngx_queues_api_waiter_t *waiter = ctx->waiter;

    ngx_uint_t  is_finished;

    /* after "status=504", a client would go on repeating a finished request */

    is_finished = !foreign && !api->op->parked && !waiter->async
                  && ctx->conf->reports_error;

    if (waiter->by_url || is_finished) {
        waiter->outcome = NGX_QUEUES_STAT_REPLY_GONE;

        ngx_queues_api_error(api, NGX_QUEUES_API_REPLY_GONE, NULL,
                             "The request has left the queue, and its reply "
                             "has expired or was never stored.");

    } else if (foreign && waiter->sent.duplicate) {
        waiter->outcome = NGX_QUEUES_STAT_REPLY_CONFLICT;

        ngx_queues_api_error(api, NGX_QUEUES_API_IDEMPOTENCY_CONFLICT, NULL,
                             "The request was deduplicated against one with "
                             "another sender, URL, header or body. Use a new "
                             "deduplication id, or change the body.");

    } else {
        ngx_queues_api_reply_postpone(api->op);
    }
}


static void
ngx_queues_api_reply_result(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_reply_t *stored = result->reply;
    ngx_queues_api_waiter_t *waiter = ngx_queues_api_waiter(api);

    if (result->code != NGX_QUEUES_STORE_OK) {

        /* an error would make a sender repeat a request that is stored */

        if (!waiter->by_url && !waiter->sent.duplicate) {
            ngx_queues_api_reply_postpone(api->op);
            return;
        }

        waiter->outcome = NGX_QUEUES_STAT_NREPLY_OUTCOMES;

        ngx_queues_api_store_error(api, result);
        return;
    }

    switch (stored->state) {

    case NGX_QUEUES_STORE_REPLY_READY:
        waiter->outcome = NGX_QUEUES_STAT_REPLY_RETURNED;

        ngx_queues_api_reply_record(api, NGX_HTTP_OK);
        ngx_queues_api_reply_send(api, &stored->reply);
        return;

    case NGX_QUEUES_STORE_REPLY_TOO_LARGE:
        waiter->outcome = NGX_QUEUES_STAT_REPLY_TOO_LARGE;

        ngx_queues_api_reply_record(api, NGX_HTTP_OK);
        ngx_queues_api_error(api, NGX_QUEUES_API_REPLY_TOO_LARGE, NULL,
                             "The application has handled the request, but its "
                             "response exceeds the queue's max_message_size or "
                             "has more than 8 KiB of headers.");
        return;

    case NGX_QUEUES_STORE_REPLY_PENDING:
        ngx_queues_api_reply_park(api);
        return;

    default:
        ngx_queues_api_reply_missing(api,
                               stored->state == NGX_QUEUES_STORE_REPLY_FOREIGN);
    }
}


static void
ngx_queues_api_reply_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;
    ngx_queues_http_op_t *op = api->op;
    ngx_queues_store_reply_t *stored = result->reply;

    ngx_uint_t  failed, waits_on;

    failed = (result->code == NGX_QUEUES_STORE_UNAVAILABLE);
    waits_on = 0;

    if (op->wait.state != NGX_QUEUES_HTTP_WAIT_NONE) {
        waits_on = failed || (result->code == NGX_QUEUES_STORE_OK
                              && stored->state == NGX_QUEUES_STORE_REPLY_PENDING);

        ngx_queues_http_tried(op, waits_on ? NGX_QUEUES_HTTP_TRY_EMPTY
                                           : NGX_QUEUES_HTTP_TRY_FOUND,
                              ngx_queues_api_reply_next_read(api, failed));
    }

    if (!waits_on && op->request && !op->answered) {
        ngx_queues_api_reply_result(api, result);
    }

    ngx_queues_http_op_release(op);
}


void
ngx_queues_api_reply_await(ngx_queues_api_t *api, ngx_queues_store_sent_t *sent)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;
    ngx_queues_api_waiter_t *waiter = ctx->waiter;

    waiter->sent = *sent;

    waiter->token.queue = sent->place.queue;
    waiter->token.generation = sent->place.generation;
    waiter->token.spot = sent->spot;
    waiter->token.seq = sent->seq;

    /* it outlasts the message, its last attempt and its reply */

    waiter->token.expires = ngx_time() + waiter->retention
                            + NGX_QUEUES_API_LONGEST_ATTEMPT
                            + ctx->conf->reply->ttl / 1000 + 1;

    /* a fallback location would run the stored request a second time */

    api->respond = NULL;

    ngx_queues_http_release_body(api->op);

    if (!sent->duplicate) {
        ngx_queues_api_reply_park(api);

    } else if (ngx_queues_api_reply_read(api->op) != NGX_OK) {
        ngx_queues_api_no_memory(api);
    }
}


void
ngx_queues_api_reply_get(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;

    ngx_int_t                      rc;
    ngx_queues_api_waiter_t       *waiter;
    ngx_queues_store_reply_ref_t   ref;

    waiter = ngx_queues_api_enqueue_context(api)
             ? ngx_queues_api_reply_create(api) : NULL;
    if (waiter == NULL) {
        return;
    }

    waiter->by_url = 1;

    rc = ngx_queues_api_reply_open_url(api);

    if (ngx_queues_api_add_header(api, "Content-Security-Policy", "sandbox")
        != NGX_OK
        || ngx_queues_api_add_header(api, "X-Content-Type-Options", "nosniff")
           != NGX_OK)
    {
        return;
    }

    if (rc == NGX_DECLINED) {
        waiter->outcome = NGX_QUEUES_STAT_REPLY_INVALID;

        ngx_queues_api_error(api, NGX_QUEUES_API_NOT_FOUND, NULL,
                             "The reply URL is invalid or has expired. Use the "
                             "Location header exactly as it was returned.");
        return;
    }

    /* the route has no permission, because a valid URL is its credential */

    if (rc == NGX_OK
        && ngx_queues_api_limit_in(api, NGX_QUEUES_API_MAIN_BUCKETS) != NGX_OK)
    {
        ngx_queues_api_refuse(op);
        return;
    }

    ref = ngx_queues_api_reply_ref(api);

    waiter->sent = (ngx_queues_store_sent_t) {
        .place = ref.place, .spot = ref.spot, .seq = ref.seq
    };

    if (rc != NGX_OK || ngx_queues_api_enqueue_note(api, &waiter->sent) != NGX_OK
        || ngx_queues_api_reply_read(op) != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
    }
}
