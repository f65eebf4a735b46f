
/*
 * StreamingPull: the client's requests, one at a time.
 */

#include "ngx_queues_api_pubsub_grpc_stream.h"
#include "../core/ngx_queues_api_limit.h"
#include "../core/ngx_queues_api_operations.h"


#define NGX_QUEUES_PUBSUB_DEADLINE_MIN    10      /* seconds */
#define NGX_QUEUES_PUBSUB_DEADLINE_MAX    600

/* requests are not read while so many responses wait for the client */
#define NGX_QUEUES_PUBSUB_STREAM_BACKLOG  4


/* field numbers */

enum {
    NGX_QUEUES_PUBSUB_MODIFY_CONFIRMATION = 3,   /* StreamingPullResponse */
    NGX_QUEUES_PUBSUB_ACK_CONFIRMATION = 5,
    NGX_QUEUES_PUBSUB_CONFIRMED_IDS = 1,         /* both confirmations */
    NGX_QUEUES_PUBSUB_INVALID_IDS = 2,
    NGX_QUEUES_PUBSUB_UNORDERED_IDS = 3          /* AcknowledgeConfirmation */
};


static const ngx_uint_t  ngx_queues_pubsub_outcome_fields[] = {
    [NGX_QUEUES_API_ACK_CONFIRMED] = NGX_QUEUES_PUBSUB_CONFIRMED_IDS,
    [NGX_QUEUES_API_ACK_INVALID] = NGX_QUEUES_PUBSUB_INVALID_IDS,
    [NGX_QUEUES_API_ACK_UNORDERED] = NGX_QUEUES_PUBSUB_UNORDERED_IDS
};


static void ngx_queues_pubsub_stream_run(ngx_queues_api_t *api);
static void ngx_queues_pubsub_stream_read(ngx_queues_api_t *api);
static ngx_int_t ngx_queues_pubsub_stream_accept(ngx_queues_api_t *api,
    Ngxq__StreamingPullRequest *request);
static const char *ngx_queues_pubsub_stream_invalid(
    Ngxq__StreamingPullRequest *request, ngx_uint_t first);
static void ngx_queues_pubsub_stream_settle(ngx_queues_api_t *api);
static void ngx_queues_pubsub_stream_settled(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ack);
static void ngx_queues_pubsub_stream_respond(ngx_queues_api_t *api,
    ngx_uint_t status, ngx_str_t *json);
static void ngx_queues_pubsub_stream_over(ngx_queues_http_op_t *op,
    ngx_uint_t status);


ngx_int_t
ngx_queues_pubsub_stream_open(ngx_queues_api_t *api)
{
    ngx_queues_pubsub_stream_t  *stream;

    stream = ngx_pcalloc(api->op->pool, sizeof(ngx_queues_pubsub_stream_t));
    if (stream == NULL) {
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    api->data = stream;
    api->respond = ngx_queues_pubsub_stream_respond;
    api->op->over = ngx_queues_pubsub_stream_over;

    ngx_queues_grpc_call(api)->handler = ngx_queues_pubsub_stream_run;

    return ngx_queues_grpc_stream_open(api, &stream->grpc);
}


static void
ngx_queues_pubsub_stream_run(ngx_queues_api_t *api)
{
    ngx_queues_pubsub_stream_t *stream = api->data;

    ngx_queues_grpc_output_t  *output;

    ngx_queues_pubsub_stream_read(api);

    if (ngx_queues_grpc_ended(api) || !stream->grpc.started) {
        return;
    }

    /* any response needs the properties, which the first pull returns */

    if (stream->queue == 0) {
        ngx_queues_pubsub_stream_fetch(stream);
        return;
    }

    if (stream->heartbeat_due && stream->grpc.noutputs == 0) {
        stream->heartbeat_due = 0;

        output = ngx_queues_pubsub_stream_response(stream, 0, 0);

        if (output) {
            ngx_queues_grpc_stream_send(&stream->grpc, output);
        }
    }

    if (ngx_queues_grpc_ended(api)) {
        return;
    }

    if (stream->half_closed) {
        ngx_queues_grpc_finish(api, NULL, NULL);

    } else {
        ngx_queues_pubsub_stream_fetch(stream);
    }
}


static void
ngx_queues_pubsub_stream_read(ngx_queues_api_t *api)
{
    ngx_queues_pubsub_stream_t *stream = api->data;

    size_t     decoded;
    ngx_int_t  rc;

    if (stream->settling
        || stream->grpc.noutputs >= NGX_QUEUES_PUBSUB_STREAM_BACKLOG)
    {
        return;
    }

    for (decoded = 0; stream->request == NULL; /* void */ ) {

        /* a little compressed input can be a lot of work */

        if (decoded > NGX_QUEUES_GRPC_SMALL) {
            ngx_post_event(&stream->grpc.event, &ngx_posted_next_events);
            return;
        }

        rc = ngx_queues_grpc_stream_read(&stream->grpc);

        stream->half_closed = (rc == NGX_DONE);

        if (rc != NGX_OK
            || ngx_queues_pubsub_stream_accept(api,
                                           ngx_queues_pubsub_grpc_request(api))
               != NGX_OK)
        {
            return;
        }

        decoded += ngx_queues_grpc_call(api)->decoder.size;
    }

    if (stream->queue) {
        ngx_queues_pubsub_stream_settle(api);
    }
}


/* NGX_ERROR after an error response */

static ngx_int_t
ngx_queues_pubsub_stream_accept(ngx_queues_api_t *api,
    Ngxq__StreamingPullRequest *request)
{
    ngx_queues_pubsub_stream_t *stream = api->data;

    ngx_uint_t   first;
    const char  *rule;

    first = (stream->flow.pull.deadline == 0);

    if (first && ngx_queues_pubsub_grpc_admit(api) != NGX_OK) {
        return NGX_ERROR;
    }

    rule = ngx_queues_pubsub_stream_invalid(request, first);

    if (rule) {
        return ngx_queues_api_invalid(api, "Invalid StreamingPull request: %s.",
                                      rule);
    }

    if (request->stream_ack_deadline_seconds) {
        stream->flow.pull.deadline = request->stream_ack_deadline_seconds;
    }

    if (request->n_ack_ids || request->n_modify_deadline_ack_ids) {
        stream->request = request;
    }

    stream->flow.silent_from = stream->flow.pull.token;

    if (first) {
        stream->heartbeats = (request->protocol_version >= 1);

        if (ngx_queues_pubsub_flow_init(&stream->flow, api->op->pool,
                                        request->max_outstanding_messages,
                                        request->max_outstanding_bytes)
            != NGX_OK)
        {
            return ngx_queues_api_no_memory(api);
        }

    } else if (stream->request == NULL) {
        stream->heartbeat_due = stream->heartbeats;

    } else if (ngx_queues_api_limit_in(api, NGX_QUEUES_API_ACK_BUCKETS)
               != NGX_OK)
    {
        ngx_queues_api_refuse(api->op);
        return NGX_ERROR;
    }

    return NGX_OK;
}


/* returns the rule that the request breaks, or NULL */

static const char *
ngx_queues_pubsub_stream_invalid(Ngxq__StreamingPullRequest *request,
    ngx_uint_t first)
{
    size_t   i;
    int32_t  seconds;

    seconds = request->stream_ack_deadline_seconds;

    if ((first || seconds)
        && (seconds < NGX_QUEUES_PUBSUB_DEADLINE_MIN
            || seconds > NGX_QUEUES_PUBSUB_DEADLINE_MAX))
    {
        return "stream_ack_deadline_seconds must be from 10 to 600";
    }

    if (!first && (request->max_outstanding_messages
                   || request->max_outstanding_bytes
                   || request->protocol_version))
    {
        return "only the first request may set max_outstanding_messages, "
               "max_outstanding_bytes or protocol_version";
    }

    if (request->n_modify_deadline_seconds
        != request->n_modify_deadline_ack_ids)
    {
        return "modify_deadline_seconds and modify_deadline_ack_ids must have "
               "the same length";
    }

    for (i = 0; i < request->n_modify_deadline_seconds; i++) {
        seconds = request->modify_deadline_seconds[i];

        if (seconds < 0 || seconds > NGX_QUEUES_PUBSUB_DEADLINE_MAX) {
            return "modify_deadline_seconds must be from 0 to 600";
        }
    }

    return NULL;
}


/* takes the acks off the request, or the next ids with the same deadline */

static void
ngx_queues_pubsub_stream_settle(ngx_queues_api_t *api)
{
    ngx_queues_pubsub_stream_t *stream = api->data;

    size_t                       n;
    int32_t                     *seconds;
    ProtobufCBinaryData         *ids;
    Ngxq__StreamingPullRequest  *request;

    request = stream->request;

    ids = request->ack_ids;
    n = request->n_ack_ids;
    seconds = NULL;

    request->n_ack_ids = 0;

    if (n == 0) {
        ids = request->modify_deadline_ack_ids;
        seconds = request->modify_deadline_seconds;

        while (n < request->n_modify_deadline_ack_ids
               && seconds[n] == seconds[0])
        {
            n++;
        }

        request->modify_deadline_ack_ids += n;
        request->modify_deadline_seconds += n;
        request->n_modify_deadline_ack_ids -= n;
    }

    if (request->n_modify_deadline_ack_ids == 0) {
        stream->request = NULL;
    }

    stream->settling = 1;

    ngx_queues_pubsub_grpc_settle(api, ids, n, seconds,
                                  ngx_queues_pubsub_stream_settled);
}


static void
ngx_queues_pubsub_stream_settled(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ack)
{
    ngx_queues_pubsub_stream_t *stream = api->data;

    size_t                     size;
    u_char                    *p, *start;
    ngx_uint_t                 i, field;
    ngx_queues_grpc_output_t  *output;

    stream->settling = 0;
    stream->exactly_once = ack->once;

    ngx_queues_grpc_stream_wake(&stream->grpc);

    if (ack->seconds < 0) {
        ngx_queues_stat_add(messages[NGX_QUEUES_STAT_ACKNOWLEDGED]
                                    [ngx_queues_api_slot(api->surface)],
                            ack->nok);
    }

    if (!ack->once) {
        return;
    }

    for (size = NGX_QUEUES_GRPC_FIELD_MAX, i = 0; i < ack->n; i++) {
        size += NGX_QUEUES_GRPC_FIELD_MAX + ack->ids[i].id.len;
    }

    output = ngx_queues_pubsub_stream_response(stream, size, 0);
    if (output == NULL) {
        return;
    }

    start = ngx_queues_grpc_open(output->buf.last,
                                 ack->seconds < 0
                                 ? NGX_QUEUES_PUBSUB_ACK_CONFIRMATION
                                 : NGX_QUEUES_PUBSUB_MODIFY_CONFIRMATION);

    for (p = start, i = 0; i < ack->n; i++) {
        field = ngx_queues_pubsub_outcome_fields[ack->ids[i].outcome];
        p = ngx_queues_grpc_write_text(p, field, &ack->ids[i].id);
    }

    output->buf.last = ngx_queues_grpc_close(start, p);

    ngx_queues_grpc_stream_send(&stream->grpc, output);
}


/* Google's Go client does not reopen a stream after RESOURCE_EXHAUSTED */

static void
ngx_queues_pubsub_stream_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *json)
{
    if (status != NGX_HTTP_TOO_MANY_REQUESTS || api->over == NULL) {
        ngx_queues_grpc_respond(api, status, json);
        return;
    }

    ngx_queues_http_over(api->op, status);

    ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                         "The rate limit for the %s is exceeded. Open a new "
                         "stream in %ui s.", api->over, api->retry_after);
}


static void
ngx_queues_pubsub_stream_over(ngx_queues_http_op_t *op, ngx_uint_t status)
{
    ngx_queues_api_t *api = op->data;

    ngx_queues_pubsub_stream_t  *stream;

    stream = api->data;

    /* its lifetime is no latency, and its messages are already counted */

    op->parked = 1;
    op->note->messages = 0;

    /* a reload, an expired token or a silent client is no outage */

    if (status == NGX_HTTP_SERVICE_UNAVAILABLE
        && ngx_queues_grpc_stream_expired(&stream->grpc))
    {
        status = NGX_HTTP_OK;
    }

    ngx_queues_api_over(op, status);

    op->note->messages = stream->delivered;
}
