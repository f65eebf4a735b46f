
#include "ngx_queues_api_pubsub_message.h"


/* ms: some clients give a request up after 60 s, or 30 */
#define NGX_QUEUES_API_PULL_WAIT  20000

/* about how many bytes a response adds to a message, besides its ack id */
#define NGX_QUEUES_API_PULL_HINT  128


typedef struct {
    int64_t                       max;
    ngx_uint_t                    immediately;
} ngx_queues_api_pull_request_t;


/* a pull from its first try to the end of its request */

typedef struct {
    ngx_queues_api_wait_t         wait;
    ngx_queues_store_pull_t       pull;
    ngx_msec_t                    ms;         /* 0: it does not wait */
    ngx_queues_api_pull_write_pt  write;
} ngx_queues_api_pull_t;


static const ngx_queues_api_field_t  ngx_queues_api_pull_fields[] = {
    ngx_queues_api_field("maxMessages", ngx_queues_api_pubsub_read_int32,
                         ngx_queues_api_pull_request_t, max),
    ngx_queues_api_field("returnImmediately", ngx_queues_api_read_bool,
                         ngx_queues_api_pull_request_t, immediately),
    ngx_queues_api_pubsub_in_path("subscription"),
    ngx_queues_api_null_field
};


static ngx_int_t
ngx_queues_api_pull_try(ngx_queues_api_t *api)
{
    ngx_queues_api_pull_t  *ctx;

    ctx = api->data;

    return ngx_queues_store_sub_pull(&api->root, &ctx->pull,
                                     ngx_queues_api_waited, api);
}


static ngx_msec_t
ngx_queues_api_pull_ms(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_pull_t  *ctx;

    ctx = api->data;

    return ctx->ms;
}


static ngx_uint_t
ngx_queues_api_pull_share(ngx_queues_api_t *api, ngx_queues_api_t *earlier,
    ngx_queues_store_result_t *result)
{
    return (ngx_uint_t) ((ngx_queues_api_pull_t *) earlier->data)->pull.max;
}


static ngx_int_t
ngx_queues_api_pull_answer(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_pull_t *ctx = api->data;

    if (ngx_queues_api_claims_keep(api, result) != NGX_OK) {
        return NGX_ERROR;
    }

    return ctx->write(api, result);
}


static void
ngx_queues_api_pull_empty(ngx_queues_api_t *api)
{
    api->op->note->messages = 0;

    ngx_queues_api_pubsub_empty(api);
}


/* one that was parked when its subscription was deleted, and made anew */

static void
ngx_queues_api_pull_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_NO_QUEUE) {
        ngx_queues_api_pubsub_not_found(api, NULL);
        return;
    }

    ngx_queues_api_pubsub_store_error(api, result);
}


static const ngx_queues_api_waits_t  ngx_queues_api_pulls = {
    .try = ngx_queues_api_pull_try,
    .found = ngx_queues_api_claims_found,
    .queue = ngx_queues_api_claims_queue,
    .ms = ngx_queues_api_pull_ms,
    .share = ngx_queues_api_pull_share,
    .answer = ngx_queues_api_pull_answer,
    .undo = ngx_queues_api_claims_undo,
    .lost = ngx_queues_api_claims_lost,
    .empty = ngx_queues_api_pull_empty,
    .error = ngx_queues_api_pull_error
};


void
ngx_queues_api_pull_start(ngx_queues_api_t *api, int64_t max, size_t bytes,
    ngx_msec_t ms, ngx_queues_api_pull_write_pt write)
{
    ngx_queues_api_pull_t  *ctx;

    if (max <= 0) {
        ngx_queues_api_invalid(api, "You have passed an invalid argument to "
                               "the service (argument=max_messages): it must "
                               "be at least 1.");
        return;
    }

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_pull_t));
    if (ctx == NULL) {
        return;
    }

    ctx->ms = ngx_min(ms, NGX_QUEUES_API_PULL_WAIT);
    ctx->write = write;

    ctx->pull.name = api->queue;
    ctx->pull.max = ngx_min(max, NGX_QUEUES_STORE_PUBSUB_MAX);
    ctx->pull.wait = (ctx->ms + 999) / 1000;
    ctx->pull.bytes = bytes;

    ngx_queues_api_wait(api, &ctx->wait, &ngx_queues_api_pulls);
}


u_char *
ngx_queues_api_pull_ack_id(u_char *p, ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_message_t *m)
{
    ngx_queues_base_handle_t  handle;

    handle.project = api->project;
    handle.queue = result->place.queue;
    handle.generation = result->place.generation;
    handle.spot = m->spot;
    handle.token = result->token;

    p = ngx_queues_base_handle_print(api->qmcf->handle_keys[0], &handle, p);

    if (p == NULL) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                             "Could not create an acknowledgement ID.");
    }

    return p;
}


static ngx_int_t
ngx_queues_api_pull_write_message(ngx_queues_json_t *out, ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_message_t *m)
{
    ngx_queues_store_pulled_t *pulled = result->reply;

    u_char     *p, id[NGX_QUEUES_STORE_PUBSUB_ID_MAX];
    ngx_str_t   open;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_open_string(out, "ackId");

    p = ngx_queues_json_reserve(out,
                 ngx_queues_base_handle_length(m->spot.kind, api->project.len));
    if (p) {
        p = ngx_queues_api_pull_ack_id(p, api, result, m);
        if (p == NULL) {
            return NGX_ERROR;
        }

        out->pos = p;
    }

    ngx_queues_json_close_string(out);

    /* the stored object without its closing brace, and two more members */

    open.data = m->body.data;
    open.len = m->body.len ? m->body.len - 1 : 0;

    ngx_queues_json_raw(out, "message", &open);
    ngx_queues_json_printed(out, "messageId", id,
                            ngx_queues_store_pubsub_id(id, &m->origin.spot, 0));
    ngx_queues_api_pubsub_write_time(out, "publishTime", m->origin.spot.major);
    ngx_queues_json_end_object(out);

    if (pulled->flags.dead_letters) {
        ngx_queues_json_uint(out, "deliveryAttempt", m->count);
    }

    ngx_queues_json_end_object(out);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_pull_write(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    size_t                       hint;
    ngx_queues_json_t            out;
    ngx_queues_store_message_t  *m, *end;

    end = received->messages + received->nmessages;

    for (hint = 0, m = received->messages; m < end; m++) {
        hint += m->body.len + NGX_QUEUES_API_PULL_HINT
                + ngx_queues_base_handle_length(m->spot.kind, api->project.len);
    }

    ngx_queues_api_begin(api, &out, hint);
    ngx_queues_json_array(&out, "receivedMessages");

    for (m = received->messages; m < end; m++) {
        if (ngx_queues_api_pull_write_message(&out, api, result, m) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = out.failed ? 0 : received->nmessages;

    return ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_pull(ngx_queues_api_t *api)
{
    ngx_queues_api_pull_request_t  request = { 0 };

    if (ngx_queues_api_pubsub_body(api, ngx_queues_api_pull_fields, &request)
        == NGX_OK)
    {
        ngx_queues_api_pull_start(api, request.max, 0,
                                  request.immediately ? 0 : NGX_TIMER_INFINITE,
                                  ngx_queues_api_pull_write);
    }
}
