
/*
 * SendMessage and SendMessageBatch.  The store takes all messages or none and
 * needs the queue's type, so a wrong guess or an oversized entry costs another
 * call.
 */

#include "ngx_queues_api_sqs_message.h"
#include "../core/ngx_queues_api_limit.h"
#include "../../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_SQS_TRACE_MAX  1024

#define ngx_queues_sqs_fits_fifo(stored)                                      \
    ((stored)->group.len && (stored)->delay.value == 0)


typedef struct {
    ngx_queues_store_send_t       stored;
    ngx_str_t                     body;          /* decoded */
    ngx_queues_sqs_attributes_t   attributes;
    ngx_queues_sqs_attributes_t   system;
} ngx_queues_sqs_outgoing_t;


typedef struct {
    ngx_uint_t                    fifo;
    ngx_uint_t                    confirmed;     /* fifo is not a guess */
    ngx_uint_t                    no_window;     /* so ids are rejected */
    ngx_uint_t                    nsent;         /* 0: looks up the queue */
    ngx_queues_sqs_outgoing_t     messages[];    /* one for each entry */
} ngx_queues_sqs_send_t;


static void ngx_queues_sqs_send_try(ngx_queues_sqs_t *sqs);


static ngx_int_t
ngx_queues_sqs_read_body(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_outgoing_t *message)
{
    size_t                   valid;
    ngx_queues_json_t        json;
    ngx_queues_sqs_param_t  *body;

    body = ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_MESSAGE_BODY);
    if (body == NULL) {
        return NGX_ERROR;
    }

    message->body = body->value;
    message->stored.body = body->json;

    valid = ngx_queues_base_utf8_xml_length(&body->value);

    if (valid != body->value.len) {
        return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_CONTENTS,
                                   "MessageBody has a forbidden character at "
                                   "byte %uz. Allowed: tab, LF, CR, "
                                   "U+0020-D7FF, U+E000-FFFD and "
                                   "U+10000-10FFFF. Encode other data as "
                                   "base64.", valid);
    }

    if (body->json.data == NULL && valid <= NGX_QUEUES_SQS_MESSAGE_MAX) {
        ngx_queues_json_init(&json, sqs->pool, 0);
        ngx_queues_json_append_text(&json, &body->value);

        if (ngx_queues_json_finish(&json, &message->stored.body) != NGX_OK) {
            sqs->out.json.failed = 1;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_read_trace(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_outgoing_t *message)
{
    ngx_queues_sqs_param_t      *map;
    ngx_queues_sqs_attribute_t  *item;

    map = ngx_queues_sqs_param(sqs->entry->params,
                               NGX_QUEUES_SQS_SYSTEM_ATTRIBUTES);
    if (map->count == 0) {
        return NGX_OK;
    }

    if (ngx_queues_sqs_read_attributes(sqs, map, &message->system) != NGX_OK) {
        return NGX_ERROR;
    }

    item = message->system.items;

    if (map->count > 1
        || !ngx_queues_text_is(&item->name, "AWSTraceHeader")
        || !ngx_queues_text_is(&item->type, "String")
        || item->value.len > NGX_QUEUES_SQS_TRACE_MAX)
    {
        return ngx_queues_sqs_invalid(sqs, "MessageSystemAttributes accepts "
                                      "only AWSTraceHeader, a String of at "
                                      "most 1024 bytes.");
    }

    message->attributes.trace_header = item->value;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_read_delay(ngx_queues_sqs_t *sqs,
    ngx_queues_store_delay_t *delay)
{
    int64_t  seconds = -1;

    if (ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_DELAY, 0, sqs->max_delay,
                               &seconds)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    delay->kind = (seconds < 0) ? NGX_QUEUES_DELAY_DEFAULT
                                : NGX_QUEUES_DELAY_SECONDS;
    delay->value = ngx_max(seconds, 0);

    return NGX_OK;
}


static void
ngx_queues_sqs_read_message(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_outgoing_t *message)
{
    ngx_queues_sqs_param_t *params = sqs->entry->params;
    ngx_queues_store_send_t *stored = &message->stored;

    if (ngx_queues_sqs_read_body(sqs, message) == NGX_OK
        && ngx_queues_sqs_read_delay(sqs, &stored->delay) == NGX_OK
        && ngx_queues_sqs_token(sqs, NGX_QUEUES_SQS_GROUP_ID, &stored->group)
           == NGX_OK
        && ngx_queues_sqs_token(sqs, NGX_QUEUES_SQS_DEDUPLICATION_ID,
                                &stored->id)
           == NGX_OK
        && ngx_queues_sqs_read_trace(sqs, message) == NGX_OK)
    {
        (void) ngx_queues_sqs_read_attributes(sqs,
               ngx_queues_sqs_param(params, NGX_QUEUES_SQS_MESSAGE_ATTRIBUTES),
               &message->attributes);
    }

    stored->length = message->body.len + message->attributes.size;
}


/* proxies add this header, so an unusable one does not fail the send */

static ngx_str_t
ngx_queues_sqs_trace_id(ngx_http_request_t *r)
{
    ngx_table_elt_t  *header;

    static ngx_str_t  name = ngx_string("X-Amzn-Trace-Id");

    header = ngx_queues_api_last_header(&r->headers_in.headers, &name);

    return (header && header->value.len <= NGX_QUEUES_SQS_TRACE_MAX)
           ? header->value : (ngx_str_t) ngx_null_string;
}


static void
ngx_queues_sqs_fail_larger(ngx_queues_sqs_t *sqs, size_t limit)
{
    ngx_queues_sqs_send_t *send = sqs->data;

    ngx_uint_t  i;

    for (i = 0; i < sqs->nentries; i++) {
        sqs->entry = &sqs->entries[i];

        if (!sqs->entry->error && send->messages[i].stored.length > limit) {
            ngx_queues_sqs_invalid(sqs, "Message must be shorter than %uz "
                                   "bytes. It has %uz with its attributes; "
                                   "see MaximumMessageSize.", limit,
                                   send->messages[i].stored.length);
        }
    }

    sqs->entry = NULL;
}


/* for a name without ".fifo", which other APIs also allow for FIFO queues */

static ngx_uint_t
ngx_queues_sqs_guess_fifo(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_send_t *send = sqs->data;

    ngx_uint_t                i, has_id;
    ngx_queues_store_send_t  *stored;

    for (i = 0, has_id = 0; i < sqs->nentries; i++) {
        stored = &send->messages[i].stored;

        if (!sqs->entries[i].error && !ngx_queues_sqs_fits_fifo(stored)) {
            return 0;
        }

        has_id |= (stored->id.len != 0);
    }

    return ngx_queues_store_is_fifo(&sqs->api->root, &sqs->api->ref, has_id);
}


void
ngx_queues_sqs_send(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    size_t                      total;
    ngx_str_t                   trace_id;
    ngx_uint_t                  i;
    ngx_queues_sqs_send_t      *send;
    ngx_queues_sqs_outgoing_t  *message;

    if (ngx_queues_sqs_read_entries(sqs) != NGX_OK) {
        return;
    }

    send = ngx_queues_sqs_alloc(sqs, sizeof(*send)
                                     + sqs->nentries * sizeof(*message));
    if (send == NULL) {
        return;
    }

    sqs->data = send;
    trace_id = ngx_queues_sqs_trace_id(api->op->request);

    for (i = 0, total = 0; i < sqs->nentries; i++) {
        sqs->entry = &sqs->entries[i];

        message = &send->messages[i];
        message->attributes.trace_header = trace_id;

        ngx_queues_sqs_read_message(sqs, message);

        total += message->stored.length;
    }

    sqs->entry = NULL;

    if (total > NGX_QUEUES_SQS_MESSAGE_MAX) {

        if (api->route->flags & NGX_QUEUES_SQS_BATCH) {
            ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_BATCH_TOO_LONG,
                                "The messages have %uz bytes in total; the "
                                "limit is 1048576. Split the batch.", total);
            return;
        }

        ngx_queues_sqs_fail_larger(sqs, NGX_QUEUES_SQS_MESSAGE_MAX);
    }

    send->fifo = sqs->fifo_suffix || ngx_queues_sqs_guess_fifo(sqs);

    ngx_queues_sqs_send_try(sqs);
}


/* applies the rules of the queue's type; NGX_AGAIN: confirm the type first */

static ngx_int_t
ngx_queues_sqs_check_type(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_send_t *send = sqs->data;

    ngx_uint_t                i;
    ngx_queues_store_send_t  *stored;

    for (i = 0; i < sqs->nentries; i++) {
        stored = &send->messages[i].stored;

        if (sqs->entries[i].error
            || (send->fifo ? ngx_queues_sqs_fits_fifo(stored)
                           : stored->id.len == 0 || !send->no_window))
        {
            continue;
        }

        if (!send->confirmed) {
            return NGX_AGAIN;
        }

        if (send->fifo && stored->group.len == 0) {
            return ngx_queues_sqs_fail(sqs,
                                (sqs->api->route->flags & NGX_QUEUES_SQS_BATCH)
                                ? NGX_QUEUES_API_INVALID_ARGUMENT
                                : NGX_QUEUES_SQS_MISSING_PARAMETER,
                                "MessageGroupId is required in a FIFO queue.");
        }

        sqs->entry = &sqs->entries[i];

        ngx_queues_sqs_invalid(sqs, send->fifo
                               ? "DelaySeconds cannot be set per message in a "
                                 "FIFO queue. Set it on the queue."
                               : "MessageDeduplicationId is allowed only in "
                                 "FIFO queues and queues with "
                                 "DeduplicationWindowSeconds.");
        sqs->entry = NULL;
    }

    return NGX_OK;
}


static void
ngx_queues_sqs_prepare(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_outgoing_t *message, ngx_queues_store_send_t *stored)
{
    ngx_queues_sqs_send_t *send = sqs->data;

    ngx_queues_sqs_attributes_t  attributes;

    *stored = message->stored;
    attributes = message->attributes;

    if (send->fifo) {
        attributes.deduplication_id = stored->id;
        stored->delay.kind = NGX_QUEUES_DELAY_DEFAULT;

        if (stored->id.len == 0) {
            ngx_queues_sqs_sha256(sqs, &message->body, stored->hash);
        }

    } else {
        attributes.group_id = stored->group;
    }

    stored->attributes = ngx_queues_sqs_pack_attributes(sqs, &attributes);
}


static void
ngx_queues_sqs_put_sent(ngx_queues_sqs_t *sqs, ngx_uint_t index,
    ngx_queues_store_result_t *result, ngx_uint_t nth)
{
    ngx_queues_sqs_send_t *send = sqs->data;
    ngx_queues_store_send_reply_t *reply = result->reply;
    ngx_queues_store_sent_t *sent = &reply->sent[nth];
    ngx_queues_sqs_outgoing_t *message = &send->messages[index];

    u_char  id[NGX_QUEUES_BASE_UUID_LEN], number[NGX_QUEUES_SQS_SEQUENCE_MAX];

    ngx_queues_sqs_put_verbatim(&sqs->out, "MessageId", id,
                    ngx_queues_store_message_id(id, &sent->place, &sent->spot));

    ngx_queues_sqs_put_md5(&sqs->out, "MD5OfMessageBody", &message->body);
    ngx_queues_sqs_put_attributes_md5(&sqs->out, "MD5OfMessageAttributes",
                                      &message->attributes);
    ngx_queues_sqs_put_attributes_md5(&sqs->out, "MD5OfMessageSystemAttributes",
                                      &message->system);

    if (send->fifo) {
        ngx_queues_sqs_put_verbatim(&sqs->out, "SequenceNumber", number,
                           ngx_queues_sqs_sequence_number(number, &sent->spot));
    }
}


static void
ngx_queues_sqs_send_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_send_t *send = sqs->data;

    ngx_queues_api_limit_learn(api, result->place.queue);

    if (result->code == NGX_QUEUES_STORE_OK && send->nsent == 0) {
        send->fifo = ngx_queues_sqs_is_fifo(
                                   (ngx_queues_store_queue_t *) result->reply);

    } else if (result->code == NGX_QUEUES_STORE_OK) {
        api->op->note->messages = (ngx_int_t) send->nsent;
        ngx_queues_sqs_respond_entries(sqs, ngx_queues_sqs_put_sent, result);
        return;

    } else if (result->code == NGX_QUEUES_STORE_IS_FIFO
               || result->code == NGX_QUEUES_STORE_NOT_FIFO)
    {
        send->fifo = (result->code == NGX_QUEUES_STORE_IS_FIFO);

    } else if (result->code == NGX_QUEUES_STORE_NO_DEDUPLICATION
               && !send->fifo)
    {
        send->no_window = 1;

    } else if (result->code == NGX_QUEUES_STORE_TOO_BIG) {
        ngx_queues_sqs_fail_larger(sqs, (size_t) result->limit);

    } else {
        ngx_queues_sqs_store_error(api, result);
        return;
    }

    send->confirmed = 1;

    if (ngx_queues_sqs_repeat(sqs) == NGX_OK) {
        ngx_queues_sqs_send_try(sqs);
    }
}


static void
ngx_queues_sqs_send_try(ngx_queues_sqs_t *sqs)
{
    ngx_queues_api_t *api = sqs->api;
    ngx_queues_sqs_send_t *send = sqs->data;

    ngx_int_t                   rc;
    ngx_uint_t                  i, n;
    ngx_queues_store_send_t     batch[NGX_QUEUES_SQS_ITEMS_MAX];
    ngx_queues_store_sending_t  sending = {
        .root = api->root, .ref = api->ref, .messages = batch,
        .done = ngx_queues_api_done_any, .data = api, .fifo = send->fifo,
        .aliases = send->fifo
    };

    rc = ngx_queues_sqs_check_type(sqs);
    if (rc == NGX_ERROR) {
        return;
    }

    for (i = 0, n = 0; rc == NGX_OK && i < sqs->nentries; i++) {
        if (!sqs->entries[i].error) {
            ngx_queues_sqs_prepare(sqs, &send->messages[i], &batch[n++]);
        }
    }

    send->nsent = n;

    if (sqs->out.json.failed) {
        rc = NGX_ERROR;

    } else if (n) {
        sending.n = n;
        rc = ngx_queues_store_send(&sending);

    } else if (!send->confirmed) {
        rc = ngx_queues_store_queue_get(&api->root, &api->ref,
                                        ngx_queues_api_done_any, api);

    } else {
        ngx_queues_sqs_respond_entries(sqs, NULL, NULL);
        return;
    }

    ngx_queues_api_await(api, ngx_queues_sqs_send_done, rc);
}
