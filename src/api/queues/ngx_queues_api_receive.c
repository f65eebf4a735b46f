
#include "ngx_queues_api_messages.h"
#include "../core/ngx_queues_api_limit.h"
#include "../core/ngx_queues_api_operations.h"
#include "../core/ngx_queues_api_wait.h"


#define NGX_QUEUES_API_MESSAGES  "/v1/organizations/{org}/projects/{project}" \
                                 "/queues/{queue}/messages"


/* the field "ack" or "reply" of a receive, and "ackResults" in its response */

typedef struct {
    ngx_queues_api_t            *api;
    const char                  *failure;   /* NULL once Redis has results */

    ngx_uint_t                   nhandles;
    ngx_queues_api_receipt_e     results[NGX_QUEUES_STORE_BATCH_MAX];

    /* the handles of this project, and their positions among all handles */
    ngx_uint_t                   nreceipts;
    ngx_queues_store_receipt_t   receipts[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_uint_t                   positions[NGX_QUEUES_STORE_BATCH_MAX];
} ngx_queues_api_acks_t;


/* a receive from its first try to the end of its request */

typedef struct {
    ngx_queues_api_wait_t        wait;
    ngx_queues_store_receive_t   receive;
    int64_t                      max;       /* receive.max, as a field type */
    ngx_queues_api_acks_t       *acks;      /* NULL: no "ack" or "reply" */
} ngx_queues_api_receive_t;


static ngx_int_t
ngx_queues_api_acks_add(ngx_queues_api_input_t *item, void *data)
{
    ngx_queues_api_acks_t *acks = data;

    u_char                    buf[NGX_QUEUES_BASE_HANDLE_MAX];
    ngx_str_t                 text = item->value.raw, reply = ngx_null_string;
    ngx_queues_base_handle_t  handle;

    if (item->index == 0
        && ngx_queues_api_handle_limit(acks->api, 0) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (item->value.type == NGX_QUEUES_BASE_JSON_OBJECT
        && ngx_queues_api_read_reply(item, &text, &reply) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (ngx_queues_api_handle_open(acks->api, &text, &handle, buf) == NGX_OK
        && ngx_queues_same_name(&handle.project, &acks->api->project))
    {
        ngx_queues_api_receipt_of(&acks->receipts[acks->nreceipts], &handle);
        acks->receipts[acks->nreceipts].reply = reply;
        acks->positions[acks->nreceipts++] = acks->nhandles;
    }

    acks->results[acks->nhandles++] = NGX_QUEUES_API_RECEIPT_INVALID;

    return NGX_OK;
}


static const ngx_queues_api_array_t  ngx_queues_api_acks_array = {
    0, NGX_QUEUES_STORE_BATCH_MAX, NGX_QUEUES_BASE_JSON_STRING,
    ngx_queues_api_acks_add, "at most 10 strings"
};

static const ngx_queues_api_array_t  ngx_queues_api_replies_array = {
    0, NGX_QUEUES_STORE_BATCH_MAX, NGX_QUEUES_BASE_JSON_OBJECT,
    ngx_queues_api_acks_add, "at most 10 objects"
};


static ngx_int_t
ngx_queues_api_acks_read(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_acks_t **acks = member;

    if (*acks) {
        return ngx_queues_api_reject(in, "cannot be combined with \"ack\"");
    }

    *acks = ngx_queues_api_pcalloc(in->api, sizeof(ngx_queues_api_acks_t));
    if (*acks == NULL) {
        return NGX_ERROR;
    }

    (*acks)->api = in->api;

    return ngx_queues_api_read_array(in, *acks);
}


static void
ngx_queues_api_acks_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_acks_t *acks = data;
    ngx_queues_store_acked_t *acked = result->reply;

    ngx_uint_t                i, nok, slot;
    ngx_queues_api_receipt_e  outcome;

    if (result->code == NGX_QUEUES_STORE_OK) {
        acks->failure = NULL;

        for (i = 0, nok = 0; i < acks->nreceipts; i++) {
            outcome = ngx_queues_api_outcome(acked, i);

            acks->results[acks->positions[i]] = outcome;
            nok += (outcome == NGX_QUEUES_API_RECEIPT_OK);
        }

        slot = ngx_queues_api_slot(acks->api->surface);
        ngx_queues_stat_add(messages[NGX_QUEUES_STAT_ACKNOWLEDGED][slot], nok);

    } else if (result->reason) {
        acks->failure = result->reason;
    }

    ngx_queues_http_op_release(acks->api->op);
}


/*
 * Starts the acks, and sets receive->after_ack if there are any.  The receive
 * must be started next.  NGX_ERROR when out of memory.
 */

static ngx_int_t
ngx_queues_api_acks_start(ngx_queues_api_acks_t *acks,
    ngx_queues_store_receive_t *receive)
{
    ngx_queues_api_t *api = acks->api;

    if (acks->nreceipts == 0) {
        return NGX_OK;
    }

    if (ngx_queues_store_ack_first(&api->root, &api->ref, acks->receipts,
                                   acks->nreceipts, receive,
                                   ngx_queues_api_acks_done, acks)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_http_op_hold(api->op);

    acks->failure = "acknowledgment failed";

    return NGX_OK;
}


/* Takes the result of that receive, and makes it fail if the acks did. */

static void
ngx_queues_api_acks_finish(ngx_queues_api_acks_t *acks,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t                 i;
    ngx_queues_api_receipt_e  *outcome;

    if (result->code != NGX_QUEUES_STORE_OK) {
        return;
    }

    if (acks->failure) {
        ngx_queues_api_claims_undo(acks->api, result);

        result->code = NGX_QUEUES_STORE_UNAVAILABLE;
        result->reason = acks->failure;
        return;
    }

    /* only the receive's result shows which queue the path names */

    for (i = 0; i < acks->nreceipts; i++) {
        outcome = &acks->results[acks->positions[i]];

        if (*outcome == NGX_QUEUES_API_RECEIPT_STALE
            && acks->receipts[i].place.queue != result->place.queue)
        {
            *outcome = NGX_QUEUES_API_RECEIPT_INVALID;
        }
    }
}


/* an integer that may also come from the query string; the body wins */

static ngx_int_t
ngx_queues_api_read_option(ngx_queues_api_input_t *in, void *member)
{
    if (ngx_queues_api_query_option(in->api, &in->field->name, in->field->min,
                                    in->field->max, member)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_absent(in) ? NGX_OK
                                     : ngx_queues_api_read_integer(in, member);
}


#define ngx_queues_api_receive_field(name, member, low, high)                 \
    ngx_queues_api_field(name, ngx_queues_api_read_option,                    \
                         ngx_queues_api_receive_t, member,                    \
                         .min = low, .max = high,                             \
                         .flags = NGX_QUEUES_API_ALWAYS)

static const ngx_queues_api_field_t  ngx_queues_api_receive_fields[] = {
    ngx_queues_api_receive_field("maxMessages", max,
                                 1, NGX_QUEUES_STORE_BATCH_MAX),
    ngx_queues_api_receive_field("waitSeconds", receive.wait,
                                 0, NGX_QUEUES_STORE_WAIT_MAX),
    ngx_queues_api_receive_field("visibilityTimeoutSeconds", receive.visibility,
                                 0, NGX_QUEUES_STORE_VISIBILITY_MAX),
    ngx_queues_api_field("ack", ngx_queues_api_acks_read,
                         ngx_queues_api_receive_t, acks,
                         .data = &ngx_queues_api_acks_array),
    ngx_queues_api_field("reply", ngx_queues_api_acks_read,
                         ngx_queues_api_receive_t, acks,
                         .data = &ngx_queues_api_replies_array),
    ngx_queues_api_null_field
};


static void
ngx_queues_api_receive_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;
    ngx_queues_api_receive_t *ctx = api->data;

    ngx_queues_api_limit_learn(api, result->place.queue);

    /* later tries only receive */

    if (ctx->receive.after_ack) {
        ctx->receive.after_ack = NULL;
        ngx_queues_api_acks_finish(ctx->acks, result);
    }

    ngx_queues_api_waited(api, result);
}


static ngx_int_t
ngx_queues_api_receive_try(ngx_queues_api_t *api)
{
    ngx_queues_api_receive_t  *ctx;

    ctx = api->data;
    ctx->receive.woken = ngx_queues_api_wait_woken(api);

    return ngx_queues_store_receive(&api->root, &api->ref, &ctx->receive,
                                    ngx_queues_api_receive_done, api);
}


static ngx_msec_t
ngx_queues_api_receive_ms(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    return (ngx_msec_t) received->wait * 1000;
}


/* later tries say that they wait, however the queue is set meanwhile */

static void
ngx_queues_api_receive_line(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_receive_t *ctx = api->data;
    ngx_queues_store_received_t *received = result->reply;

    ctx->receive.wait = received->wait;
}


/* to those who asked for the same visibility */

static ngx_uint_t
ngx_queues_api_receive_share(ngx_queues_api_t *api, ngx_queues_api_t *earlier,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_receive_t *one = earlier->data;
    ngx_queues_api_receive_t *two = api->data;

    return one->receive.visibility == two->receive.visibility
           ? one->receive.max : 0;
}


static ngx_int_t
ngx_queues_api_receive_end(ngx_queues_api_t *api, ngx_queues_json_t *out)
{
    ngx_queues_api_receive_t *ctx = api->data;

    if (ctx->acks) {
        (void) ngx_queues_api_receipts_write(out, "ackResults",
                                     ctx->acks->results, ctx->acks->nhandles);
    }

    return ngx_queues_api_end(api, NGX_HTTP_OK, out);
}


static ngx_int_t
ngx_queues_api_receive_answer(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_json_t  out;

    if (ngx_queues_api_claims_keep(api, result) != NGX_OK
        || ngx_queues_api_messages_write(api, &out, api->qmcf->handle_keys[0],
                                         result)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_receive_end(api, &out);
}


static void
ngx_queues_api_receive_empty(ngx_queues_api_t *api)
{
    ngx_queues_api_receive_t *ctx = api->data;

    ngx_queues_json_t  out;

    static u_char  empty[] = "{\"messages\":[]}";

    api->op->note->messages = 0;

    if (ctx->acks == NULL) {
        ngx_queues_api_answer(api, NGX_HTTP_OK, empty,
                              empty + sizeof(empty) - 1);
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "messages");
    ngx_queues_json_end_array(&out);

    (void) ngx_queues_api_receive_end(api, &out);
}


static const ngx_queues_api_waits_t  ngx_queues_api_receives = {
    .try = ngx_queues_api_receive_try,
    .found = ngx_queues_api_claims_found,
    .queue = ngx_queues_api_claims_queue,
    .ms = ngx_queues_api_receive_ms,
    .line = ngx_queues_api_receive_line,
    .share = ngx_queues_api_receive_share,
    .answer = ngx_queues_api_receive_answer,
    .undo = ngx_queues_api_claims_undo,
    .lost = ngx_queues_api_claims_lost,
    .empty = ngx_queues_api_receive_empty,
    .error = ngx_queues_api_store_error
};


static void
ngx_queues_api_receive(ngx_queues_api_t *api)
{
    ngx_queues_api_receive_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_receive_t));
    if (ctx == NULL) {
        return;
    }

    ctx->max = 1;
    ctx->receive.wait = -1;
    ctx->receive.visibility = -1;

    if (ngx_queues_api_read_body(api, &ngx_queues_api_strict,
                                 NGX_QUEUES_API_OR_NULL,
                                 ngx_queues_api_receive_fields, ctx)
        != NGX_OK)
    {
        return;
    }

    ctx->receive.max = ctx->max;

    if (ctx->acks
        && ngx_queues_api_acks_start(ctx->acks, &ctx->receive) != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_wait(api, &ctx->wait, &ngx_queues_api_receives);
}


const ngx_queues_api_route_t  ngx_queues_api_messages_routes[] = {

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_MESSAGES "/receive"),
      ngx_string("ReceiveMessages"),
      NGX_QUEUES_CONF_LIVE|NGX_QUEUES_API_RECEIVES,
      ngx_string("queues.messages.receive"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_RECEIVE_BODY,
      .start = ngx_queues_api_receive },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_MESSAGES),
      ngx_string("SendMessages"),
      NGX_QUEUES_CONF_LIVE|NGX_QUEUES_API_SENDS,
      ngx_string("queues.messages.send"),
      NGX_QUEUES_API_BODY,
      .start = ngx_queues_api_send },

    ngx_queues_api_null_route
};


void
ngx_queues_api_message_write(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message, ngx_str_t *handle)
{
    u_char  id[NGX_QUEUES_BASE_UUID_LEN];

    (void) ngx_queues_store_message_id(id, &message->origin.place,
                                       &message->origin.spot);

    ngx_queues_json_printed(out, "messageId", id, id + sizeof(id));

    if (message->finished) {
        ngx_queues_api_record_write(out, message);
        return;
    }

    if (handle) {
        ngx_queues_json_escaped(out, "receiptHandle", handle);
    }

    ngx_queues_store_message_write(out, message);

    if (message->lost) {
        ngx_queues_json_bool(out, "bodyLost", 1);
    }

    if (message->due) {
        ngx_queues_json_time(out, "deliverAt", message->due / 1000);
    }

    if (message->retry_at) {
        ngx_queues_json_time(out, "nextAttemptAt",
                             (message->retry_at + 999) / 1000);
    }

    if (message->failure.len) {
        ngx_queues_json_escaped(out, "lastFailure", &message->failure);
    }

    if (message->has_progress) {
        ngx_queues_json_uint(out, "progress", message->progress);
    }

    if (message->first) {
        ngx_queues_json_time(out, "firstReceivedAt", message->first / 1000);

    } else {
        ngx_queues_json_null(out, "firstReceivedAt");
    }

    ngx_queues_store_message_write_count(out, message);
}


ngx_int_t
ngx_queues_api_messages_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_base_handle_key_t *key, ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    u_char                      *end, buf[NGX_QUEUES_BASE_HANDLE_TEXT_MAX];
    size_t                       hint;
    ngx_str_t                    text = { 0, buf };
    ngx_uint_t                   i, n;
    ngx_queues_base_handle_t     handle;
    ngx_queues_store_message_t  *messages;

    messages = received->messages;
    n = received->nmessages;

    /* each has an id, a handle and the time of its first receive */

    hint = n * (192 + 2 * api->project.len);

    for (i = 0; i < n; i++) {
        hint += ngx_queues_store_message_hint(&messages[i]);
    }

    handle.project = api->project;
    handle.queue = result->place.queue;
    handle.generation = result->place.generation;
    handle.token = result->token;

    ngx_queues_api_begin(api, out, hint);
    ngx_queues_json_array(out, "messages");

    for (i = 0; i < n; i++) {

        if (key) {
            handle.spot = messages[i].spot;

            end = ngx_queues_base_handle_print(key, &handle, buf);
            if (end == NULL) {
                return ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                                     "Could not create a receipt handle.");
            }

            text.len = end - buf;
        }

        ngx_queues_json_object(out, NULL);
        ngx_queues_api_message_write(out, &messages[i], key ? &text : NULL);
        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);

    if (key && received->keeps_finished) {
        ngx_queues_json_bool(out, "keepsFinished", 1);
    }

    api->op->note->messages = n;

    return NGX_OK;
}
