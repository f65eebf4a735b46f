
/*
 * An application keeps working when its client leaves, so the request keeps its
 * upstream connection, and with it the slot.  The location's settings stay as
 * they are, because bypassed requests share them.  This relies on the following
 * internals, which t/gates/abort.t tests.
 *
 * - Without ignore_client_abort, nginx installs its check for a closed
 *   connection as r->read_event_handler, and then calls u->create_request.
 * - It does so again at the end of an unbuffered upload.
 * - Sending a response does not change r->read_event_handler.
 *
 * Only that check can end a running upstream: ngx_http_test_reading() would
 * free the request twice.
 */

#include "ngx_queues_api_gates.h"


static void
ngx_queues_gate_read_abandoned(ngx_http_request_t *r, ngx_http_upstream_t *u)
{
    r->connection->error = 1;
    u->pipe->downstream_error = 1;

    ngx_queues_gate_request(r)->abort.read_upstream(r, u);
}


/* Makes the application's next write end a response that has begun. */

static void
ngx_queues_gate_abandon_response(ngx_http_request_t *r)
{
    ngx_connection_t *c = r->connection;
    ngx_http_upstream_t *u = r->upstream;
    ngx_queues_gate_abort_t *state = &ngx_queues_gate_request(r)->abort;

    ngx_uint_t  may_be_read;

    /* a client that has only half-closed its connection looks the same */

    may_be_read = !c->error && (u->headers_in.content_length_n >= 0
                                || state->conf->ignore_client_abort);

    /* nginx would notice nothing until it has filled two buffers */

    if (u->buffering && !may_be_read) {
        state->read_upstream = u->read_event_handler;
        u->read_event_handler = ngx_queues_gate_read_abandoned;
    }

    /* output that waits for HTTP/2's flow control gets no event of its own */

    if (c->error && (!u->buffering || u->pipe->busy)) {
        ngx_post_event(c->write, &ngx_posted_events);
    }
}


static void
ngx_queues_gate_notice_departure(ngx_http_request_t *r)
{
    ngx_connection_t *c = r->connection;
    ngx_queues_gate_request_t *gated = ngx_queues_gate_request(r);

    if (ngx_queues_gate_is_running(gated) && (c->error || c->read->pending_eof))
    {
        r->read_event_handler = ngx_http_block_reading;

        if (r->header_sent) {
            ngx_queues_gate_abandon_response(r);

        } else {
            /* an application that hangs must show before its requests time out */
            ngx_queues_gate_count_departure(gated);
        }
    }

    ngx_http_block_reading(r);
}


static ngx_int_t
ngx_queues_gate_suspend_check(ngx_http_request_t *r)
{
    ngx_http_upstream_t *u = r->upstream;
    ngx_queues_gate_abort_t *state = &ngx_queues_gate_request(r)->abort;

    state->check = r->read_event_handler;

    r->read_event_handler = ngx_queues_gate_notice_departure;
    r->write_event_handler = ngx_http_request_empty_handler;

    /* "keepalive ... local" finds its connections by the address of u->conf */

    u->conf = state->conf;
    u->create_request = state->create_request;

    return u->create_request(r);
}


ngx_int_t
ngx_queues_gate_abort_prepare(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;
    ngx_http_upstream_t *u = r->upstream;
    ngx_queues_gate_abort_t *state = &gated->abort;

    state->conf = NULL;
    state->check = NULL;

    /* a gRPC server expects to learn that a call is cancelled */

    if (gated->conf->cancels
        || ngx_queues_text_is(&u->schema, "grpc://")
        || ngx_queues_text_is(&u->schema, "grpcs://"))
    {
        return NGX_OK;
    }

    state->copy = ngx_palloc(r->pool, sizeof(ngx_http_upstream_conf_t));
    if (state->copy == NULL) {
        return NGX_ERROR;
    }

    /* an event stream needs the check even with *_ignore_client_abort */

    *state->copy = *u->conf;
    state->copy->ignore_client_abort = 0;

    state->conf = u->conf;
    state->create_request = u->create_request;

    u->conf = state->copy;
    u->create_request = ngx_queues_gate_suspend_check;

    return NGX_OK;
}


void
ngx_queues_gate_abort_cover_upload(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;
    ngx_queues_gate_abort_t *state = &gated->abort;

    if (state->check == NULL || !ngx_queues_gate_is_running(gated)
        || !r->request_body_no_buffering)
    {
        return;
    }

    state->copy->ignore_client_abort = 1;
    r->upstream->conf = state->copy;

    /* the upload has already ended */

    if (r->read_event_handler == state->check) {
        r->read_event_handler = ngx_queues_gate_notice_departure;
    }
}


/* STOP_SENDING marks only the write event, which an idle response ignores. */

static void
ngx_queues_gate_http3_write_handler(ngx_event_t *wev)
{
    ngx_connection_t *c = wev->data;

    if (wev->error) {
        ngx_post_event(c->read, &ngx_posted_events);
    }

    ngx_queues_gate_request(c->data)->abort.write_handler(wev);
}


void
ngx_queues_gate_abort_watch_http3(ngx_queues_gate_request_t *gated)
{
    ngx_event_t *wev = gated->request->connection->write;

    if (wev->handler == gated->abort.write_handler) {
        wev->handler = ngx_queues_gate_http3_write_handler;
    }
}


ngx_int_t
ngx_queues_gate_abort_resume_check(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;
    ngx_queues_gate_abort_t *state = &gated->abort;
    ngx_http_event_handler_pt check = state->check;

    if (check == NULL || !ngx_queues_gate_is_running(gated)) {
        return NGX_OK;
    }

    state->check = NULL;
    state->copy->ignore_client_abort = 0;

    /* the check spares a cacheable response, even if it is not stored */

    r->upstream->cacheable &= r->upstream->buffering;

    /* in HTTP/3, this connection ends with the request */

    if (r->http_version > NGX_HTTP_VERSION_20 && state->write_handler == NULL) {
        state->write_handler = r->connection->write->handler;
    }

    ngx_queues_gate_abort_watch_http3(gated);

    /* nginx installs the check after the upload */

    if (r->reading_body) {
        return NGX_OK;
    }

    if (ngx_queues_gate_watch_client(r) != NGX_OK) {
        return NGX_ERROR;
    }

    r->read_event_handler = check;

    return NGX_OK;
}


void
ngx_queues_gate_abort_watch_response(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;

    if (gated->abort.check && ngx_queues_gate_is_running(gated)
        && !r->reading_body && !r->discard_body)
    {
        r->read_event_handler = ngx_queues_gate_notice_departure;

        /* the client may have left before the header */

        if (r->connection->error || r->connection->read->pending_eof) {
            ngx_post_event(r->connection->read, &ngx_posted_events);
        }
    }
}


void
ngx_queues_gate_abort_finalize(ngx_queues_gate_request_t *gated)
{
    if (gated->abort.conf) {
        gated->request->upstream->conf = gated->abort.conf;
    }

    ngx_queues_gate_resume_termination(gated);
}
