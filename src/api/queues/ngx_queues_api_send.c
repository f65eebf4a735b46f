
#include "ngx_queues_api_messages.h"

#include <openssl/evp.h>


/* the first field that a certain kind of queue would reject */
typedef struct {
    ngx_uint_t                index;
    const char               *field;        /* NULL: none */
    const char               *rule;
} ngx_queues_api_fault_t;


/* what errors need, since the messages are gone when Redis replies */
typedef struct {
    ngx_uint_t                single;
    ngx_uint_t                n;
    ngx_queues_api_fault_t    if_too_late;  /* the longest delay */
    ngx_queues_api_fault_t    if_standard;
    ngx_queues_api_fault_t    if_fifo;
    ngx_queues_api_fault_t    if_no_deduplication;
} ngx_queues_api_send_t;


static void
ngx_queues_api_send_fault(ngx_queues_api_fault_t *fault, ngx_uint_t index,
    const char *field, const char *rule)
{
    if (fault->field == NULL) {
        *fault = (ngx_queues_api_fault_t) { index, field, rule };
    }
}


static void
ngx_queues_api_send_faults(ngx_queues_api_send_t *send, ngx_uint_t i,
    ngx_queues_store_send_t *message)
{
    if (message->group.len) {
        ngx_queues_api_send_fault(&send->if_standard, i, "groupId",
                                  "is allowed only for FIFO queues");

    } else {
        ngx_queues_api_send_fault(&send->if_fifo, i, "groupId",
                                  "is required in a FIFO queue");
    }

    if (message->id.len && message->group.len == 0) {
        ngx_queues_api_send_fault(&send->if_no_deduplication, i,
                                  "deduplicationId",
                                  "is allowed only for FIFO queues and queues "
                                  "with deduplicationWindowSeconds");

    } else if (message->id.len == 0 && message->group.len) {
        ngx_queues_api_send_fault(&send->if_no_deduplication, i,
                                  "deduplicationId",
                                  "is required unless the queue has "
                                  "contentBasedDeduplication");
    }

    if (message->delay.kind != NGX_QUEUES_DELAY_DEFAULT) {
        ngx_queues_api_send_fault(&send->if_fifo, i,
                                  ngx_queues_api_delay_field(message->delay),
                                  "cannot be set per message in a FIFO queue");
    }
}


/* The path of a message's field, for errors after the body has been read. */

static ngx_str_t
ngx_queues_api_send_path(ngx_queues_api_t *api, ngx_uint_t index,
    const char *name, u_char *buf)
{
    ngx_queues_api_send_t *send = api->data;

    u_char  *end;

    end = send->single ? ngx_sprintf(buf, "%s", name)
                       : ngx_sprintf(buf, "messages[%ui].%s", index, name);

    return (ngx_str_t) { end - buf, buf };
}


static void
ngx_queues_api_send_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_code_e code)
{
    ngx_queues_api_send_t *send = api->data;

    u_char                   buf[NGX_QUEUES_API_FIELD_MAX];
    ngx_str_t                path;
    ngx_queues_api_fault_t  *fault;

    if (code == NGX_QUEUES_STORE_TOO_BIG) {
        path = ngx_queues_api_send_path(api, result->index, "body", buf);

        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &path,
                             "The field \"%V\" exceeds this queue's limit "
                             "of %L bytes (maxMessageBytes).",
                             &path, result->limit);
        return;
    }

    fault = code == NGX_QUEUES_STORE_LIMIT ? &send->if_too_late
            : code == NGX_QUEUES_STORE_IS_FIFO ? &send->if_fifo
            : code == NGX_QUEUES_STORE_NOT_FIFO ? &send->if_standard
            : code == NGX_QUEUES_STORE_NO_DEDUPLICATION
                ? &send->if_no_deduplication : NULL;

    if (fault && fault->field) {
        path = ngx_queues_api_send_path(api, fault->index, fault->field, buf);
    }

    if (code == NGX_QUEUES_STORE_LIMIT) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT,
                             fault->field ? &path : NULL,
                             "%V", &result->detail);

    } else if (fault && fault->field) {
        ngx_queues_api_invalid_input(api, "field", &path, fault->rule);

    } else {
        ngx_queues_api_store_error(api, result);
    }
}


void
ngx_queues_api_sent_write(ngx_queues_json_t *out, ngx_queues_store_sent_t *sent)
{
    u_char  buf[NGX_QUEUES_BASE_UUID_LEN];

    (void) ngx_queues_store_message_id(buf, &sent->place, &sent->spot);

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_printed(out, "messageId", buf, buf + sizeof(buf));

    if (sent->seq) {
        ngx_queues_json_printed(out, "seq", buf,
                                ngx_queues_base_decimal_print(buf, sent->seq));
    }

    if (sent->duplicate) {
        ngx_queues_json_bool(out, "duplicate", 1);
    }

    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_send_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_send_reply_t *reply = result->reply;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_send_error(api, result, result->code);
        return;
    }

    ngx_queues_api_begin(api, &out, reply->nsent * 56);
    ngx_queues_json_array(&out, "messages");

    for (i = 0; i < reply->nsent; i++) {
        ngx_queues_api_sent_write(&out, &reply->sent[i]);
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = reply->nsent;

    (void) ngx_queues_api_end(api, NGX_HTTP_CREATED, &out);
}


/* No queue accepts the messages; its kind decides which error applies. */

static void
ngx_queues_api_send_mixed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_send_t *send = api->data;
    ngx_queues_store_queue_t *queue = result->reply;

    ngx_queues_store_code_e  code;

    if (queue->kind.data[0] == 'f') {
        code = NGX_QUEUES_STORE_IS_FIFO;

    } else if (queue->settings.deduplication_window == 0
               && send->if_no_deduplication.field
               && send->if_no_deduplication.index < send->if_standard.index)
    {
        code = NGX_QUEUES_STORE_NO_DEDUPLICATION;

    } else {
        code = NGX_QUEUES_STORE_NOT_FIFO;
    }

    ngx_queues_api_send_error(api, result, code);
}


/* The body is decoded first, so that its escapes make no difference. */

static ngx_int_t
ngx_queues_api_send_hash(ngx_queues_store_send_t *message)
{
    int      ok;
    size_t   length;
    u_char  *decoded;

    decoded = NULL;
    length = message->body.len;

    if (message->length != length) {
        decoded = ngx_alloc(length, ngx_cycle->log);
        if (decoded == NULL) {
            return NGX_ERROR;
        }

        length = ngx_queues_base_json_decode(decoded, &message->body) - decoded;
    }

    ok = EVP_Digest(decoded ? decoded : message->body.data, length,
                    message->hash, NULL, EVP_sha256(), NULL);

    ngx_free(decoded);

    return ok == 1 ? NGX_OK : NGX_ERROR;
}


static void
ngx_queues_api_send_fifo(ngx_queues_api_t *api,
    ngx_queues_store_send_t *messages)
{
    ngx_queues_api_send_t *send = api->data;

    ngx_uint_t  i;

    if (send->if_fifo.field) {
        ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                              ngx_queues_api_send_mixed);
        return;
    }

    for (i = 0; i < send->n; i++) {
        if (messages[i].id.len == 0
            && ngx_queues_api_send_hash(&messages[i]) != NGX_OK)
        {
            ngx_queues_api_no_memory(api);
            return;
        }
    }

    ngx_queues_api_started(api,
        ngx_queues_store_send_fifo(&api->root, &api->ref, messages, send->n,
                                   ngx_queues_api_queue_done, api));
}


/* the query's delay applies to the messages that have none, and never fails */

static void
ngx_queues_api_send_delays(ngx_queues_api_t *api,
    ngx_queues_store_send_t *messages)
{
    ngx_queues_api_send_t *send = api->data;

    int64_t     delay, needed, longest;
    ngx_uint_t  i, implied;

    static const ngx_str_t  name = ngx_string("delaySeconds");

    delay = -1;

    ngx_queues_api_query_option(api, &name, 0, NGX_QUEUES_API_DELAY_MAX,
                                &delay);

    if (delay >= 0 && send->if_standard.field) {
        ngx_queues_api_query_warn(api, &name,
                                  "a FIFO queue has no delays per message");
        delay = -1;
    }

    longest = 0;
    implied = 0;

    for (i = 0; i < send->n; i++) {

        if (messages[i].delay.kind == NGX_QUEUES_DELAY_DEFAULT) {

            if (delay >= 0) {
                messages[i].delay.kind = delay ? NGX_QUEUES_DELAY_OPTIONAL
                                               : NGX_QUEUES_DELAY_SECONDS;
                messages[i].delay.value = delay;
            }

            implied = 1;
            continue;
        }

        needed = ngx_queues_api_retention_needed(&messages[i].delay);

        if (needed > longest) {
            longest = needed;
            send->if_too_late.index = i;
            send->if_too_late.field
                = ngx_queues_api_delay_field(messages[i].delay);
        }
    }

    /* the queue's delay may be the cause instead */

    if (implied && longest <= NGX_QUEUES_STORE_DELAY_MAX + 1) {
        send->if_too_late.field = NULL;
    }
}


void
ngx_queues_api_send(ngx_queues_api_t *api)
{
    ngx_queues_api_send_t    *send;
    ngx_queues_api_batch_t    batch;
    ngx_queues_store_send_t  *messages = batch.messages;

    send = ngx_queues_api_context(api, sizeof(ngx_queues_api_send_t));

    if (send == NULL || ngx_queues_api_read_send(api, &batch) != NGX_OK) {
        return;
    }

    send->single = batch.single;

    for (send->n = 0; send->n < batch.n; send->n++) {
        ngx_queues_api_send_faults(send, send->n, &messages[send->n]);
    }

    ngx_queues_api_send_delays(api, messages);

    if (ngx_queues_api_idempotency_tokens(api, messages, send->n) != NGX_OK) {
        return;
    }

    api->reply = ngx_queues_api_send_done;

    if (send->if_standard.field) {
        ngx_queues_api_send_fifo(api, messages);
        return;
    }

    ngx_queues_api_started(api,
        ngx_queues_store_send(&api->root, &api->ref, messages, send->n,
                              ngx_queues_api_queue_done, api));
}
