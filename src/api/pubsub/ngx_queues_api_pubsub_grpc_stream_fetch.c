
/*
 * StreamingPull: leases messages and sends them.  Between Redis calls a stream
 * waits as a long poll does, for messages or for free capacity.
 */

#include "ngx_queues_api_pubsub_grpc_stream.h"
#include "../core/ngx_queues_api_operations.h"


/* stored bytes per response, if the worker has memory to spare */
#define NGX_QUEUES_PUBSUB_STREAM_BYTES  524288


/* field numbers */

enum {
    NGX_QUEUES_PUBSUB_PROPERTIES = 4,            /* StreamingPullResponse */
    NGX_QUEUES_PUBSUB_EXACTLY_ONCE = 1,          /* SubscriptionProperties */
    NGX_QUEUES_PUBSUB_ORDERING = 2
};


static ngx_int_t ngx_queues_pubsub_stream_try(ngx_queues_http_op_t *op);
static size_t ngx_queues_pubsub_stream_budget(ngx_queues_api_t *api);
static void ngx_queues_pubsub_stream_pulled(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_pubsub_stream_checked(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_pubsub_stream_wait(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, int64_t next);
static ngx_int_t ngx_queues_pubsub_stream_resume(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static ngx_int_t ngx_queues_pubsub_stream_deliver(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_pubsub_stream_unsent(ngx_queues_api_t *api, void *data);
static void ngx_queues_pubsub_stream_park(ngx_queues_api_t *api, int64_t next);
static void ngx_queues_pubsub_stream_unpark(ngx_queues_http_op_t *op);


void
ngx_queues_pubsub_stream_fetch(ngx_queues_pubsub_stream_t *stream)
{
    ngx_msec_int_t         ms;
    ngx_queues_http_op_t  *op;

    op = stream->grpc.api->op;

    /* nothing is leased for a client that does not read */

    if (stream->grpc.noutputs
        || stream->fetching
        || op->wait.state != NGX_QUEUES_HTTP_WAIT_NONE)
    {
        return;
    }

    ms = ngx_queues_pubsub_flow_delay(&stream->flow);

    if (ms > 0 && ngx_queues_pubsub_flow_full(&stream->flow)) {
        /* any notification since the last check may have been for it */
        op->wait.since = stream->wakes;
        ngx_queues_pubsub_stream_park(stream->grpc.api, ms);

    } else if (ngx_queues_pubsub_stream_try(op) != NGX_OK) {
        ngx_queues_api_no_memory(stream->grpc.api);
    }
}


static ngx_int_t
ngx_queues_pubsub_stream_try(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;

    int64_t                      budget;
    ngx_int_t                    rc;
    ngx_queues_pubsub_flow_t    *flow;
    ngx_queues_pubsub_stream_t  *stream;

    stream = api->data;
    flow = &stream->flow;

    ngx_queues_http_look(op);

    /* checks below the limit keep the list of batches short */

    if (ngx_queues_pubsub_flow_full(flow)
        || flow->unchecked >= NGX_QUEUES_STORE_PUBSUB_MAX
        || ngx_queues_pubsub_flow_delay(flow) <= 0)
    {
        stream->wakes = op->wait.since;

        rc = ngx_queues_pubsub_flow_check(flow, api,
                                          ngx_queues_pubsub_stream_checked);

    } else {
        budget = (int64_t) ngx_queues_pubsub_stream_budget(api);

        flow->pull.name = api->queue;
        flow->pull.wait = 1;
        flow->pull.bytes = ngx_min(flow->max_bytes - flow->bytes, budget);
        flow->pull.max = ngx_min(flow->max_messages - flow->messages,
                                 NGX_QUEUES_PUBSUB_STREAM_BATCH);

        rc = ngx_queues_store_sub_pull(&api->root, &flow->pull,
                                       ngx_queues_pubsub_stream_pulled, api);
    }

    if (rc == NGX_OK) {
        stream->fetching = 1;
        ngx_queues_http_op_hold(op);
    }

    return rc;
}


static size_t
ngx_queues_pubsub_stream_budget(ngx_queues_api_t *api)
{
    if (ngx_queues_net_buffer_add_transfer(NGX_QUEUES_PUBSUB_STREAM_BYTES,
                                           api->qmcf->buffer_limit)
        != NGX_OK)
    {
        return NGX_QUEUES_GRPC_SMALL;
    }

    ngx_queues_net_buffer_release(NGX_QUEUES_PUBSUB_STREAM_BYTES);

    return NGX_QUEUES_PUBSUB_STREAM_BYTES;
}


static void
ngx_queues_pubsub_stream_pulled(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t          *api = data;
    ngx_queues_store_pulled_t *pulled = result->reply;

    int64_t                      next;
    ngx_uint_t                   found;
    ngx_queues_pubsub_stream_t  *stream;

    stream = api->data;
    stream->fetching = 0;
    found = 0;
    next = -1;

    if (result->code == NGX_QUEUES_STORE_OK) {
        found = pulled->received.nmessages;
        next = pulled->received.next;

        if (stream->queue && stream->queue != result->place.queue) {
            /* it was deleted, and a new subscription has its name */
            result->code = NGX_QUEUES_STORE_NO_SUBSCRIPTION;

        } else if (found > NGX_QUEUES_PUBSUB_STREAM_BATCH) {
            /* reported as an unexpected result */
            result->code = NGX_QUEUES_STORE_FOREIGN;
        }

        stream->queue = result->place.queue;
        stream->exactly_once = pulled->flags.exactly_once;
        stream->ordered = pulled->flags.ordered;
    }

    ngx_queues_grpc_stream_wake(&stream->grpc);

    if (found) {
        if (ngx_queues_pubsub_stream_resume(api, result) != NGX_OK
            || ngx_queues_pubsub_stream_deliver(api, result) != NGX_OK)
        {
            ngx_queues_api_claims_undo(api, result);
        }

    } else {
        ngx_queues_pubsub_stream_wait(api, result, next);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_pubsub_stream_checked(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;

    ngx_int_t                    rc;
    ngx_msec_int_t               ms;
    ngx_queues_pubsub_stream_t  *stream;

    stream = api->data;
    stream->fetching = 0;

    ngx_queues_grpc_stream_wake(&stream->grpc);

    rc = result->code == NGX_QUEUES_STORE_OK
         ? ngx_queues_pubsub_flow_checked(&stream->flow, result) : NGX_ERROR;

    if (rc == NGX_DECLINED) {
        stream->grpc.expired = "Ack deadlines expired, and the client has sent "
                               "nothing since it got those messages";
    }

    ms = ngx_queues_pubsub_flow_delay(&stream->flow);

    /* on the shared wait list, a full stream would end the turn of others */

    if (rc == NGX_OK && ms > 0 && stream->parked_full
        && ngx_queues_pubsub_flow_full(&stream->flow))
    {
        ngx_queues_pubsub_stream_wait(api, result, ms);

    } else if (ngx_queues_pubsub_stream_resume(api, result) == NGX_OK
               && rc != NGX_OK)
    {
        ngx_queues_api_store_error(api, result);
    }

    ngx_queues_http_op_release(api->op);
}


/* waits for a notification, or for "next" ms unless that is -1 */

static void
ngx_queues_pubsub_stream_wait(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, int64_t next)
{
    if (result->code == NGX_QUEUES_STORE_OK
        && api->op->wait.state != NGX_QUEUES_HTTP_WAIT_NONE)
    {
        ngx_queues_http_tried(api->op, NGX_QUEUES_HTTP_TRY_EMPTY,
                              ngx_queues_api_wait_next(api, next));

    } else if (ngx_queues_pubsub_stream_resume(api, result) == NGX_OK) {
        ngx_queues_pubsub_stream_park(api, next);
    }
}


/*
 * Leaves the wait list, which lets the next stream try: so an error reaches all
 * of them.  NGX_OK if the stream continues with the result.
 */

static ngx_int_t
ngx_queues_pubsub_stream_resume(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (api->op->wait.state != NGX_QUEUES_HTTP_WAIT_NONE) {
        ngx_queues_http_tried(api->op, NGX_QUEUES_HTTP_TRY_FOUND, -1);
    }

    if (ngx_queues_grpc_ended(api)
        || ngx_queues_grpc_stream_expired(api->data))
    {
        return NGX_DECLINED;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_pubsub_store_error(api, result);
        return NGX_DECLINED;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_pubsub_stream_deliver(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_pubsub_stream_t  *stream = api->data;
    ngx_queues_store_received_t *received = result->reply;

    size_t                     size, sizes[NGX_QUEUES_PUBSUB_STREAM_BATCH];
    u_char                    *p;
    ngx_uint_t                 i, n;
    ngx_queues_api_claims_t   *claims;
    ngx_queues_grpc_output_t  *output;

    size = ngx_queues_pubsub_grpc_fit(api, result);
    n = received->nmessages;

    output = ngx_queues_pubsub_stream_response(stream, size,
                                         sizeof(ngx_queues_api_claims_t)
                                         + n * sizeof(ngx_queues_base_spot_t));
    if (output == NULL) {
        return NGX_ERROR;
    }

    claims = output->data;
    claims->place = result->place;
    claims->token = result->token;
    claims->spots = (ngx_queues_base_spot_t *) (claims + 1);
    claims->n = n;

    for (p = output->buf.last, i = 0; i < n; i++) {
        claims->spots[i] = received->messages[i].spot;

        p = ngx_queues_pubsub_grpc_write_received(p, api, result,
                                                  &received->messages[i],
                                                  &sizes[i]);
        if (p == NULL) {
            return NGX_ERROR;
        }
    }

    if (ngx_queues_pubsub_flow_add(&stream->flow, result, sizes) != NGX_OK) {
        return ngx_queues_api_no_memory(api);
    }

    output->buf.last = p;
    output->unsent = ngx_queues_pubsub_stream_unsent;

    stream->delivered += (ngx_int_t) n;

    ngx_queues_stat_add(messages[NGX_QUEUES_STAT_RECEIVED]
                                [ngx_queues_api_slot(api->surface)], n);

    ngx_queues_grpc_stream_send(&stream->grpc, output);

    return NGX_OK;
}


/* the client cannot decode any part of an incomplete response */

static void
ngx_queues_pubsub_stream_unsent(ngx_queues_api_t *api, void *data)
{
    ngx_queues_api_claims_t *claims = data;

    ngx_queues_store_undo(&api->root, &claims->place, claims->token,
                          claims->spots, claims->n);
}


ngx_queues_grpc_output_t *
ngx_queues_pubsub_stream_response(ngx_queues_pubsub_stream_t *stream,
    size_t size, size_t extra)
{
    u_char                    *p, *start;
    ngx_queues_grpc_output_t  *output;

    output = ngx_queues_grpc_stream_alloc(&stream->grpc,
                                          NGX_QUEUES_GRPC_FIELD_MAX + size,
                                          extra);
    if (output == NULL) {
        return NULL;
    }

    /* clients take missing properties to mean that both are off */

    start = ngx_queues_grpc_open(output->buf.last,
                                 NGX_QUEUES_PUBSUB_PROPERTIES);

    p = ngx_queues_grpc_write_integer(start, NGX_QUEUES_PUBSUB_EXACTLY_ONCE,
                                      stream->exactly_once);
    p = ngx_queues_grpc_write_integer(p, NGX_QUEUES_PUBSUB_ORDERING,
                                      stream->ordered);

    output->buf.last = ngx_queues_grpc_close(start, p);

    return output;
}


/* idle streams share a wait list; a full one has its own, named by its tag */

static void
ngx_queues_pubsub_stream_park(ngx_queues_api_t *api, int64_t next)
{
    ngx_queues_pubsub_stream_t *stream = api->data;

    u_char          id[NGX_QUEUES_BASE_SHORT_LEN];
    u_char          tag[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_str_t       queue, list = ngx_string("streams");
    ngx_msec_int_t  timeout;

    queue.data = id;
    queue.len = ngx_queues_base_short_print(id, stream->queue) - id;

    stream->parked_full = ngx_queues_pubsub_flow_full(&stream->flow);

    /* "next" wakes only the first stream of a shared list */

    timeout = ngx_queues_pubsub_flow_delay(&stream->flow);

    if (stream->parked_full) {
        timeout = NGX_QUEUES_PUBSUB_STREAM_IDLE;

        list.data = tag;
        list.len = ngx_queues_base_decimal_print(tag,
                          ngx_queues_store_stream_tag(stream->flow.pull.token))
                   - tag;
    }

    api->op->wait.ended = 0;

    if (ngx_queues_http_park(api->op, &api->root, &queue, &list,
                             (ngx_msec_t) ngx_max(timeout, 1),
                             ngx_queues_api_wait_next(api, next),
                             ngx_queues_pubsub_stream_try,
                             ngx_queues_pubsub_stream_unpark)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_grpc_stream_listen(api->op->request);
}


static void
ngx_queues_pubsub_stream_unpark(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;

    ngx_queues_http_unpark(op);
    ngx_queues_grpc_stream_wake(api->data);
}
