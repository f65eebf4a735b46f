
/*
 * Bidirectional streams.  A stream may last for days, so nothing is allocated
 * from the request's pool per message.
 */

#include "ngx_queues_grpc.h"


#define NGX_QUEUES_GRPC_TICK        1000    /* ms */

/* how long an exiting worker waits for a client that does not read */
#define NGX_QUEUES_GRPC_EXIT_TICKS  3

/* bytes of a response that any stream may hold beyond the buffer limit */
#define NGX_QUEUES_GRPC_ALLOWANCE   131072


static void ngx_queues_grpc_stream_start(ngx_http_request_t *r);
static void ngx_queues_grpc_stream_io(ngx_http_request_t *r);
static void ngx_queues_grpc_stream_run(ngx_event_t *ev);
static void ngx_queues_grpc_stream_tick(ngx_event_t *ev);
static ngx_int_t ngx_queues_grpc_stream_read_frame(
    ngx_queues_grpc_stream_t *stream);
static ngx_int_t ngx_queues_grpc_stream_fill(ngx_queues_grpc_stream_t *stream,
    u_char *frame, size_t size);
static ngx_int_t ngx_queues_grpc_stream_receive(ngx_queues_api_t *api);
static void ngx_queues_grpc_stream_write(ngx_queues_grpc_stream_t *stream,
    ngx_chain_t *out);
static void ngx_queues_grpc_stream_free_outputs(
    ngx_queues_grpc_stream_t *stream, ngx_uint_t closed);
static void ngx_queues_grpc_stream_free_frame(ngx_queues_grpc_stream_t *stream);
static void ngx_queues_grpc_stream_cleanup(void *data);


/* the one larger response beyond the limit, so that any message can be sent */
static ngx_queues_grpc_output_t  *ngx_queues_grpc_oversized;


ngx_int_t
ngx_queues_grpc_stream_open(ngx_queues_api_t *api,
    ngx_queues_grpc_stream_t *stream)
{
    ngx_int_t            rc;
    ngx_http_request_t  *r;
    ngx_pool_cleanup_t  *cln;

    r = api->op->request;

    /* nginx may still write queued frames after the operation has ended */

    cln = ngx_pool_cleanup_add(r->pool, 0);
    if (cln == NULL) {
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }

    cln->handler = ngx_queues_grpc_stream_cleanup;
    cln->data = stream;

    ngx_queues_http_op_hold(api->op);
    ngx_queues_grpc_init_decoder(api);

    api->data = stream;
    api->op->async = 1;

    stream->api = api;
    stream->read_at = ngx_current_msec;
    ngx_queue_init(&stream->outputs);

    stream->event.handler = ngx_queues_grpc_stream_run;
    stream->event.data = stream;
    stream->event.log = ngx_cycle->log;

    stream->tick = stream->event;
    stream->tick.handler = ngx_queues_grpc_stream_tick;

    r->request_body_no_buffering = 1;

    rc = ngx_http_read_client_request_body(r, ngx_queues_grpc_stream_start);

    return rc >= NGX_HTTP_SPECIAL_RESPONSE ? rc : NGX_DONE;
}


static void
ngx_queues_grpc_stream_start(ngx_http_request_t *r)
{
    ngx_queues_api_t          *api;
    ngx_queues_grpc_stream_t  *stream;

    api = ngx_queues_http_note(r)->op->data;
    stream = api->data;

    ngx_add_timer(&stream->tick, NGX_QUEUES_GRPC_TICK);

    ngx_queues_grpc_stream_listen(r);
    ngx_queues_grpc_stream_wake(stream);
}


void
ngx_queues_grpc_stream_listen(ngx_http_request_t *r)
{
    r->read_event_handler = ngx_queues_grpc_stream_io;
    r->write_event_handler = ngx_queues_grpc_stream_io;
}


static void
ngx_queues_grpc_stream_io(ngx_http_request_t *r)
{
    ngx_queues_http_op_t  *op;

    op = ngx_queues_http_note(r)->op;

    if (r->connection->error || op == NULL) {
        ngx_http_finalize_request(r, NGX_HTTP_CLIENT_CLOSED_REQUEST);
        return;
    }

    ngx_queues_grpc_stream_wake(((ngx_queues_api_t *) op->data)->data);
}


void
ngx_queues_grpc_stream_wake(ngx_queues_grpc_stream_t *stream)
{
    if (!ngx_queues_grpc_ended(stream->api)) {
        ngx_post_event(&stream->event, &ngx_posted_events);
    }
}


static void
ngx_queues_grpc_stream_run(ngx_event_t *ev)
{
    ngx_queues_grpc_stream_t *stream = ev->data;

    const char        *reason;
    ngx_queues_api_t  *api;

    api = stream->api;

    if (ngx_queues_grpc_ended(api)) {
        return;
    }

    reason = ngx_queues_grpc_stream_expired(stream);

    if (reason) {
        ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                             "%s. Open a new stream.", reason);
        return;
    }

    ngx_queues_http_op_hold(api->op);

    if (stream->noutputs) {
        ngx_queues_grpc_stream_write(stream, NULL);
    }

    if (!ngx_queues_grpc_ended(api)) {
        ngx_queues_grpc_call(api)->handler(api);
    }

    ngx_queues_http_op_release(api->op);
}


const char *
ngx_queues_grpc_stream_expired(ngx_queues_grpc_stream_t *stream)
{
    ngx_queues_api_t          *api;
    ngx_http_core_loc_conf_t  *clcf;

    api = stream->api;

    if (ngx_exiting || ngx_terminate) {
        return "The server is reloading or shutting down";
    }

    if (api->principal && api->principal->expires
        && api->principal->expires <= ngx_time())
    {
        return "The token has expired";
    }

    clcf = ngx_http_get_module_loc_conf(api->op->request, ngx_http_core_module);

    if (stream->starved
        && ngx_current_msec - stream->read_at >= clcf->client_body_timeout)
    {
        return "No complete request arrived within client_body_timeout";
    }

    return stream->expired;
}


/*
 * The timer also keeps an exiting worker alive until the stream is closed.  All
 * streams tick together, so that an idle worker wakes up only once.
 */

static void
ngx_queues_grpc_stream_tick(ngx_event_t *ev)
{
    ngx_queues_grpc_stream_t *stream = ev->data;

    ngx_queues_http_op_t  *op;

    op = stream->api->op;

    ngx_add_timer(ev, NGX_QUEUES_GRPC_TICK
                      - ngx_current_msec % NGX_QUEUES_GRPC_TICK);

    if (op->request == NULL) {
        return;
    }

    if (ngx_exiting && ++stream->exit_ticks > NGX_QUEUES_GRPC_EXIT_TICKS) {
        ngx_queues_http_finalize(op, NGX_ERROR);

    } else if (ngx_queues_grpc_stream_expired(stream)) {
        ngx_queues_grpc_stream_wake(stream);
    }
}


ngx_int_t
ngx_queues_grpc_stream_read(ngx_queues_grpc_stream_t *stream)
{
    ngx_int_t                   rc;
    ngx_queues_api_t           *api;
    ngx_queues_grpc_call_t     *call;
    ngx_queues_grpc_decoder_t  *decoder;

    api = stream->api;
    call = api->transport;
    decoder = &call->decoder;

    ngx_queues_http_release_body(api->op);

    rc = ngx_queues_grpc_stream_read_frame(stream);

    stream->starved = (rc != NGX_OK && (stream->received || !stream->started));

    if (rc == NGX_DONE && stream->starved) {
        return ngx_queues_api_invalid(api, "The stream was closed before a "
                                      "complete request arrived.");
    }

    if (rc != NGX_OK) {
        return rc;
    }

    stream->started = 1;
    decoder->pool = ngx_queues_http_scratch(api->op);

    rc = decoder->pool
         ? ngx_queues_grpc_decode(decoder, &stream->frame, call->method->input)
         : NGX_ERROR;

    ngx_queues_grpc_stream_free_frame(stream);

    if (rc != NGX_OK) {
        ngx_queues_http_release_body(api->op);
        ngx_queues_grpc_decode_error(api, rc);
        return NGX_ERROR;
    }

    if (decoder->allocated > NGX_QUEUES_GRPC_SMALL) {

        if (ngx_queues_net_buffer_add_transfer(decoder->allocated,
                                               api->qmcf->buffer_limit)
            != NGX_OK)
        {
            ngx_queues_http_release_body(api->op);
            ngx_queues_grpc_busy(api);
            return NGX_ERROR;
        }

        api->op->memory.body = decoder->allocated;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_grpc_stream_read_frame(ngx_queues_grpc_stream_t *stream)
{
    size_t             size;
    ngx_int_t          rc;
    ngx_queues_api_t  *api;

    api = stream->api;

    if (stream->frame.data == NULL) {
        rc = ngx_queues_grpc_stream_fill(stream, stream->prefix,
                                         NGX_QUEUES_GRPC_PREFIX);
        if (rc != NGX_OK) {
            return rc;
        }

        rc = ngx_queues_grpc_frame_size(&ngx_queues_grpc_call(api)->decoder,
                                        stream->prefix, &size);
        if (rc != NGX_OK) {
            ngx_queues_grpc_decode_error(api, rc);
            return NGX_ERROR;
        }

        if (size > NGX_QUEUES_GRPC_SMALL
            && ngx_queues_net_buffer_add_transfer(size, api->qmcf->buffer_limit)
               != NGX_OK)
        {
            ngx_queues_grpc_busy(api);
            return NGX_ERROR;
        }

        stream->frame.len = size;

        stream->frame.data = ngx_alloc(size, ngx_cycle->log);
        if (stream->frame.data == NULL) {
            return ngx_queues_api_no_memory(api);
        }

        ngx_memcpy(stream->frame.data, stream->prefix, NGX_QUEUES_GRPC_PREFIX);
    }

    return ngx_queues_grpc_stream_fill(stream, stream->frame.data,
                                       stream->frame.len);
}


/* input that is not taken stays with nginx, which then closes its window */

static ngx_int_t
ngx_queues_grpc_stream_fill(ngx_queues_grpc_stream_t *stream, u_char *frame,
    size_t size)
{
    size_t               n;
    ngx_buf_t           *b;
    ngx_int_t            rc;
    ngx_chain_t         *cl;
    ngx_http_request_t  *r;

    r = stream->api->op->request;

    while (stream->received < size) {
        rc = ngx_queues_grpc_stream_receive(stream->api);
        if (rc != NGX_OK) {
            return rc;
        }

        cl = r->request_body->bufs;
        b = cl->buf;
        n = ngx_min((size_t) (b->last - b->pos), size - stream->received);

        if (n) {
            ngx_memcpy(frame + stream->received, b->pos, n);

            b->pos += n;
            stream->received += n;
            stream->read_at = ngx_current_msec;
        }

        if (b->pos == b->last) {
            r->request_body->bufs = cl->next;
            ngx_free_chain(r->pool, cl);
        }
    }

    return NGX_OK;
}


/* NGX_OK if the request body has a buffer */

static ngx_int_t
ngx_queues_grpc_stream_receive(ngx_queues_api_t *api)
{
    ngx_int_t                 rc;
    ngx_event_t              *rev;
    ngx_http_request_t       *r;
    ngx_http_request_body_t  *rb;

    r = api->op->request;
    rb = r->request_body;
    rev = r->connection->read;

    if (rb == NULL) {
        return NGX_DONE;
    }

    if (rb->bufs == NULL && r->reading_body) {

        /* nginx would apply its size and time limits to the whole stream */

        if (r->headers_in.content_length_n < 0) {
            rb->received = 0;
        }

        rev->timedout = 0;

        rc = ngx_http_read_unbuffered_request_body(r);

        if (rev->timer_set) {
            ngx_del_timer(rev);
        }

        if (rc != NGX_OK && rc != NGX_AGAIN) {
            ngx_queues_api_error(api, rc < NGX_HTTP_INTERNAL_SERVER_ERROR
                                      ? NGX_QUEUES_API_INVALID_ARGUMENT
                                      : NGX_QUEUES_API_INTERNAL,
                                 NULL, "The server rejected the request with "
                                 "status %i.", rc);
            return NGX_ERROR;
        }
    }

    if (rb->bufs) {
        return NGX_OK;
    }

    return r->reading_body ? NGX_AGAIN : NGX_DONE;
}


ngx_queues_grpc_output_t *
ngx_queues_grpc_stream_alloc(ngx_queues_grpc_stream_t *stream, size_t size,
    size_t extra)
{
    ngx_buf_t                 *b;
    ngx_queues_grpc_output_t  *output;

    size += NGX_QUEUES_GRPC_PREFIX;

    output = ngx_alloc(sizeof(ngx_queues_grpc_output_t) + extra + size,
                       ngx_cycle->log);
    if (output == NULL) {
        ngx_queues_api_no_memory(stream->api);
        return NULL;
    }

    ngx_memzero(output, sizeof(ngx_queues_grpc_output_t));

    output->data = output + 1;

    b = &output->buf;
    b->start = (u_char *) output->data + extra;
    b->end = b->start + size;
    b->pos = b->start;
    b->last = b->start + NGX_QUEUES_GRPC_PREFIX;
    b->memory = 1;
    b->flush = 1;

    /* clients that do not read must not use up the memory of publishers */

    if (ngx_queues_net_buffer_add_transfer(size,
                                           stream->api->qmcf->buffer_limit)
        == NGX_OK)
    {
        output->counted = size;

    } else if (size > NGX_QUEUES_GRPC_ALLOWANCE) {

        if (ngx_queues_grpc_oversized) {
            ngx_free(output);
            ngx_queues_grpc_busy(stream->api);
            return NULL;
        }

        ngx_queues_grpc_oversized = output;
    }

    ngx_queue_insert_tail(&stream->outputs, &output->queue);
    stream->noutputs++;

    return output;
}


void
ngx_queues_grpc_stream_send(ngx_queues_grpc_stream_t *stream,
    ngx_queues_grpc_output_t *output)
{
    ngx_chain_t  out = { &output->buf, NULL };

    ngx_queues_grpc_write_prefix(output->buf.pos, output->buf.last);
    ngx_queues_grpc_stream_write(stream, &out);
}


static void
ngx_queues_grpc_stream_write(ngx_queues_grpc_stream_t *stream, ngx_chain_t *out)
{
    ngx_http_request_t  *r;

    r = stream->api->op->request;

    if (ngx_queues_grpc_send_header(r) != NGX_OK
        || ngx_http_output_filter(r, out) == NGX_ERROR)
    {
        ngx_queues_http_finalize(stream->api->op, NGX_ERROR);
        return;
    }

    ngx_queues_grpc_stream_free_outputs(stream, 0);
}


static void
ngx_queues_grpc_stream_free_outputs(ngx_queues_grpc_stream_t *stream,
    ngx_uint_t closed)
{
    ngx_queue_t               *q;
    ngx_queues_grpc_output_t  *output;

    for (q = ngx_queue_head(&stream->outputs); stream->noutputs; /* void */ ) {
        output = ngx_queue_data(q, ngx_queues_grpc_output_t, queue);
        q = ngx_queue_next(q);

        if (output->buf.pos != output->buf.last) {
            if (!closed) {
                return;
            }

            if (output->unsent) {
                output->unsent(stream->api, output->data);
            }
        }

        if (output == ngx_queues_grpc_oversized) {
            ngx_queues_grpc_oversized = NULL;
        }

        ngx_queue_remove(&output->queue);
        stream->noutputs--;

        ngx_queues_net_buffer_release(output->counted);
        ngx_free(output);
    }
}


static void
ngx_queues_grpc_stream_free_frame(ngx_queues_grpc_stream_t *stream)
{
    if (stream->frame.len > NGX_QUEUES_GRPC_SMALL) {
        ngx_queues_net_buffer_release(stream->frame.len);
    }

    ngx_free(stream->frame.data);
    ngx_str_null(&stream->frame);

    stream->received = 0;
}


static void
ngx_queues_grpc_stream_cleanup(void *data)
{
    ngx_queues_grpc_stream_t *stream = data;

    if (stream->tick.timer_set) {
        ngx_del_timer(&stream->tick);
    }

    if (stream->event.posted) {
        ngx_delete_posted_event(&stream->event);
    }

    ngx_queues_grpc_stream_free_outputs(stream, 1);
    ngx_queues_grpc_stream_free_frame(stream);

    ngx_queues_http_op_release(stream->api->op);
}
