
/*
 * Publish, Pull, Acknowledge and ModifyAckDeadline over gRPC.
 */

#include "ngx_queues_api_pubsub_grpc.h"
#include "../../base/message/ngx_queues_base_published.h"
#include "../../base/text/ngx_queues_base_base64.h"


/* clients accept responses of 4 MiB by default */
#define NGX_QUEUES_PUBSUB_GRPC_RESPONSE_MAX  4190000
#define NGX_QUEUES_PUBSUB_GRPC_PULL_BYTES    3000000

/* a waiting Pull returns so many ms before its deadline, or at half of it */
#define NGX_QUEUES_PUBSUB_GRPC_MARGIN        500

/*
 * What a received message may need beyond its stored size and its ack id: id,
 * time and attempt, and 3 bytes for each of 100 long attributes.
 */
#define NGX_QUEUES_PUBSUB_GRPC_OVERHEAD      448

/* about how many bytes of JSON syntax a published message gains */
#define NGX_QUEUES_PUBSUB_GRPC_JSON_HINT     48

/* what an error's message and the rest of its ErrorInfo leave for ack ids */
#define NGX_QUEUES_PUBSUB_LIST_MAX           (NGX_QUEUES_GRPC_STATUS_MAX - 250)


/* field numbers */

enum {
    NGX_QUEUES_PUBSUB_MESSAGE_IDS = 1,           /* PublishResponse */
    NGX_QUEUES_PUBSUB_RECEIVED_MESSAGES = 1,     /* (Streaming)PullResponse */

    NGX_QUEUES_PUBSUB_ACK_ID = 1,                /* ReceivedMessage */
    NGX_QUEUES_PUBSUB_MESSAGE = 2,
    NGX_QUEUES_PUBSUB_DELIVERY_ATTEMPT = 3,

    NGX_QUEUES_PUBSUB_DATA = 1,                  /* PubsubMessage */
    NGX_QUEUES_PUBSUB_ATTRIBUTES = 2,
    NGX_QUEUES_PUBSUB_MESSAGE_ID = 3,
    NGX_QUEUES_PUBSUB_PUBLISH_TIME = 4,
    NGX_QUEUES_PUBSUB_ORDERING_KEY = 5
};


static void ngx_queues_pubsub_grpc_published(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static ngx_int_t ngx_queues_pubsub_grpc_pulled(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static u_char *ngx_queues_pubsub_grpc_write_content(u_char *p, ngx_str_t *body,
    size_t *size);
static u_char *ngx_queues_pubsub_grpc_write_id(u_char *p, ngx_uint_t field,
    ngx_queues_base_spot_t *spot, ngx_uint_t n);


/* sets the values of the current message, with "out" as their storage */

static ngx_int_t
ngx_queues_pubsub_grpc_values(ngx_queues_api_publish_t *ctx,
    Ngxq__PubsubMessage *message, ngx_queues_json_t *out)
{
    size_t     len;
    ngx_str_t  text;

    ctx->data.value.raw = ngx_queues_grpc_str(message->data);
    ctx->attributes.value.type = NGX_QUEUES_BASE_JSON_NULL;
    ctx->key.value.type = NGX_QUEUES_BASE_JSON_NULL;

    if (message->n_attributes == 0 && message->ordering_key.len == 0) {
        return NGX_OK;
    }

    out->pos = out->start;

    ngx_queues_grpc_map_to_json(out, NULL, message->attributes,
                                message->n_attributes);
    len = out->pos - out->start;

    ngx_queues_json_append_text(out,
                                &ngx_queues_grpc_str(message->ordering_key));

    if (ngx_queues_api_finish(ctx->data.api, out, &text) != NGX_OK) {
        return NGX_ERROR;
    }

    ctx->attributes.value.type = NGX_QUEUES_BASE_JSON_OBJECT;
    ctx->attributes.value.raw = (ngx_str_t) { len, text.data };

    ctx->key.value.type = NGX_QUEUES_BASE_JSON_STRING;
    ctx->key.value.raw = (ngx_str_t) { text.len - len, text.data + len };

    return NGX_OK;
}


void
ngx_queues_pubsub_grpc_publish(ngx_queues_api_t *api)
{
    size_t                     size;
    ngx_queues_json_t          scratch;
    Ngxq__PublishRequest      *request;
    ngx_queues_api_publish_t  *ctx;

    ngx_queues_api_input_t  messages = {
        .field = ngx_queues_api_publish_fields
    };

    ngx_queues_api_input_t  item = {
        .value = { NGX_QUEUES_BASE_JSON_OBJECT, ngx_string("{}") },
        .api = api,
        .policy = &ngx_queues_api_pubsub_policy,
        .parent = &messages
    };

    request = ngx_queues_pubsub_grpc_request(api);

    size = ngx_queues_grpc_call(api)->decoder.size;
    size = ngx_queues_base_base64_length(size)
           + request->n_messages * NGX_QUEUES_PUBSUB_GRPC_JSON_HINT;

    /* reading an empty message gives its fields their paths for errors */

    ctx = ngx_queues_api_publish_begin(api, request->n_messages, size);

    if (ctx == NULL
        || ngx_queues_api_read(&item, ngx_queues_api_publish_message_fields,
                               ctx)
           != NGX_OK)
    {
        return;
    }

    ctx->binary = 1;

    ngx_queues_json_init(&scratch, api->op->scratch, 0);

    for ( /* void */ ; item.index < request->n_messages; item.index++) {
        if (ngx_queues_pubsub_grpc_values(ctx, request->messages[item.index],
                                          &scratch)
            != NGX_OK
            || ngx_queues_api_publish_message(ctx) != NGX_OK)
        {
            return;
        }
    }

    ngx_queues_api_publish_store(api, ctx, ngx_queues_pubsub_grpc_published);
}


static void
ngx_queues_pubsub_grpc_published(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_publish_t *ctx = api->data;

    u_char      *start, *p;
    ngx_uint_t   i;

    start = ngx_queues_grpc_alloc(api,
                                 ctx->n * (2 + NGX_QUEUES_STORE_PUBSUB_ID_MAX));
    if (start == NULL) {
        return;
    }

    for (p = start, i = 0; i < ctx->n; i++) {
        p = ngx_queues_pubsub_grpc_write_id(p, NGX_QUEUES_PUBSUB_MESSAGE_IDS,
                                            result->reply, i);
    }

    api->op->note->messages = (ngx_int_t) ctx->n;

    ngx_queues_grpc_finish(api, start, p);
}


void
ngx_queues_pubsub_grpc_pull(ngx_queues_api_t *api)
{
    ngx_str_t           timeout;
    ngx_msec_t          ms;
    Ngxq__PullRequest  *request;

    request = ngx_queues_pubsub_grpc_request(api);
    timeout = ngx_queues_grpc_header(api->op->request, "grpc-timeout");

    ms = request->return_immediately ? 0 : ngx_queues_grpc_timeout(&timeout);
    ms -= ngx_min(ms / 2, NGX_QUEUES_PUBSUB_GRPC_MARGIN);

    ngx_queues_api_pull_start(api, request->max_messages,
                              NGX_QUEUES_PUBSUB_GRPC_PULL_BYTES, ms,
                              ngx_queues_pubsub_grpc_pulled);
}


static ngx_int_t
ngx_queues_pubsub_grpc_pulled(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    size_t       size;
    u_char      *start, *p;
    ngx_uint_t   i;

    start = ngx_queues_grpc_alloc(api, ngx_queues_pubsub_grpc_fit(api, result));

    for (p = start, i = 0; p && i < received->nmessages; i++) {
        p = ngx_queues_pubsub_grpc_write_received(p, api, result,
                                                  &received->messages[i],
                                                  &size);
    }

    if (p == NULL) {
        return NGX_ERROR;
    }

    api->op->note->messages = (ngx_int_t) received->nmessages;

    ngx_queues_grpc_finish(api, start, p);

    return NGX_OK;
}


size_t
ngx_queues_pubsub_grpc_fit(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    size_t      size, total, overhead;
    ngx_uint_t  n;

    total = 0;
    overhead = NGX_QUEUES_PUBSUB_GRPC_OVERHEAD
               + ngx_queues_base_handle_length(NGX_QUEUES_BASE_SPOT_FIFO,
                                               api->project.len);

    for (n = 0; n < received->nmessages; n++) {
        size = received->messages[n].body.len + overhead;

        if (n && total + size > NGX_QUEUES_PUBSUB_GRPC_RESPONSE_MAX) {
            ngx_queues_store_undo_range(&api->root, result, n,
                                        received->nmessages - n);
            received->nmessages = n;
            break;
        }

        total += size;
    }

    return total;
}


u_char *
ngx_queues_pubsub_grpc_write_received(u_char *p, ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_message_t *message,
    size_t *size)
{
    ngx_queues_store_pulled_t *pulled = result->reply;

    u_char  *received, *content;

    received = ngx_queues_grpc_open(p, NGX_QUEUES_PUBSUB_RECEIVED_MESSAGES);

    p = ngx_queues_grpc_write_length(received, NGX_QUEUES_PUBSUB_ACK_ID,
           ngx_queues_base_handle_length(message->spot.kind, api->project.len));

    p = ngx_queues_api_pull_ack_id(p, api, result, message);
    if (p == NULL) {
        return NULL;
    }

    content = ngx_queues_grpc_open(p, NGX_QUEUES_PUBSUB_MESSAGE);

    p = ngx_queues_pubsub_grpc_write_content(content, &message->body, size);
    p = ngx_queues_pubsub_grpc_write_id(p, NGX_QUEUES_PUBSUB_MESSAGE_ID,
                                        &message->origin.spot, 0);
    p = ngx_queues_grpc_write_time(p, NGX_QUEUES_PUBSUB_PUBLISH_TIME,
                                   (int64_t) message->origin.spot.major);
    p = ngx_queues_grpc_close(content, p);

    if (pulled->flags.dead_letters) {
        p = ngx_queues_grpc_write_integer(p, NGX_QUEUES_PUBSUB_DELIVERY_ATTEMPT,
                                          (int64_t) message->count);
    }

    return ngx_queues_grpc_close(received, p);
}


static u_char *
ngx_queues_pubsub_grpc_write_content(u_char *p, ngx_str_t *body, size_t *size)
{
    u_char                        *start, *quote, *end;
    ngx_str_t                      rest, data;
    ngx_queues_base_published_t    parts;
    ngx_queues_base_json_value_t   attributes;

    static const char  head[] = "{\"data\":\"";

    end = body->data + body->len;
    quote = NULL;

    if (body->len > sizeof(head)
        && ngx_memcmp(body->data, head, sizeof(head) - 1) == 0)
    {
        data.data = body->data + sizeof(head) - 1;
        quote = memchr(data.data, '"', end - 1 - data.data);
    }

    if (quote) {

        /* the data is stored first, and only what follows needs parsing */

        data.len = quote - data.data;
        rest.data = quote + 1;
        rest.len = end - rest.data;

        ngx_memzero(&parts, sizeof(ngx_queues_base_published_t));

        if (rest.data[0] == ',') {
            rest.data[0] = '{';
            ngx_queues_base_published_read(&rest, &parts);
            rest.data[0] = ',';
        }

        parts.data = data;

    } else {
        ngx_queues_base_published_read(body, &parts);
    }

    *size = ngx_queues_base_base64_size(&parts.data);

    if (*size) {
        p = ngx_queues_grpc_write_length(p, NGX_QUEUES_PUBSUB_DATA, *size);
        p = ngx_queues_base_base64_decode(p, parts.data.data, *size);
    }

    start = p;

    if (parts.attributes.len) {
        attributes.type = NGX_QUEUES_BASE_JSON_OBJECT;
        attributes.raw = parts.attributes;

        p = ngx_queues_grpc_write_map(p, NGX_QUEUES_PUBSUB_ATTRIBUTES,
                                      &attributes);
    }

    if (parts.key.len) {
        p = ngx_queues_grpc_write_text(p, NGX_QUEUES_PUBSUB_ORDERING_KEY,
                                       &parts.key);
    }

    *size += p - start;

    return p;
}


/* the length of a message id always takes one byte */

static u_char *
ngx_queues_pubsub_grpc_write_id(u_char *p, ngx_uint_t field,
    ngx_queues_base_spot_t *spot, ngx_uint_t n)
{
    u_char  *id;

    id = ngx_queues_grpc_write_length(p, field, 0);
    p = ngx_queues_store_pubsub_id(id, spot, n);

    id[-1] = (u_char) (p - id);

    return p;
}


void
ngx_queues_pubsub_grpc_acknowledge(ngx_queues_api_t *api)
{
    Ngxq__AcknowledgeRequest  *request;

    request = ngx_queues_pubsub_grpc_request(api);

    ngx_queues_pubsub_grpc_settle(api, request->ack_ids, request->n_ack_ids,
                                  NULL, NULL);
}


void
ngx_queues_pubsub_grpc_modify(ngx_queues_api_t *api)
{
    Ngxq__ModifyAckDeadlineRequest  *request;

    request = ngx_queues_pubsub_grpc_request(api);

    ngx_queues_pubsub_grpc_settle(api, request->ack_ids, request->n_ack_ids,
                                  &request->ack_deadline_seconds, NULL);
}


void
ngx_queues_pubsub_grpc_settle(ngx_queues_api_t *api, ProtobufCBinaryData *ids,
    size_t n, int32_t *seconds, ngx_queues_api_ack_pt settled)
{
    size_t                      i;
    ngx_str_t                   id;
    ngx_queues_json_t           out;
    ngx_queues_api_ack_t       *ctx;
    ngx_queues_grpc_decoder_t  *decoder;

    decoder = &ngx_queues_grpc_call(api)->decoder;

    ctx = ngx_queues_api_ack_begin(api, decoder->pool);

    if (ctx == NULL
        || (seconds && ngx_queues_api_ack_deadline(ctx, *seconds) != NGX_OK)
        || ngx_queues_api_ack_reserve(ctx, n, decoder->size) != NGX_OK)
    {
        return;
    }

    ctx->settled = settled;
    ctx->list_max = NGX_QUEUES_PUBSUB_LIST_MAX;

    for (i = 0; i < n; i++) {
        id.data = ids[i].len ? ids[i].data : (u_char *) "";
        id.len = ids[i].len;

        /* ids are read as JSON text; no valid one needs escaping */

        if (memchr(id.data, '\\', id.len)) {

            /* only the first invalid id is reported */

            if (ctx->invalid.data) {
                continue;
            }

            ngx_queues_json_init(&out, ctx->pool, 0);
            ngx_queues_json_append_text(&out, &id);

            if (ngx_queues_api_finish(api, &out, &id) != NGX_OK) {
                return;
            }
        }

        ngx_queues_api_ack_id(api, ctx, &id);
    }

    ngx_queues_api_ack_store(api, ctx);
}
