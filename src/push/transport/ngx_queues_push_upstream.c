
/*
 * URL targets as an nginx upstream.  The whole response is read in
 * process_header, so nginx never acts on its headers and runs no filter.
 */

#include "ngx_queues_push_client.h"


static void ngx_queues_push_upstream_init(ngx_queues_push_attempt_t *a);
static ngx_int_t ngx_queues_push_upstream_create_request(ngx_http_request_t *r);
static ngx_int_t ngx_queues_push_upstream_output(void *data, ngx_chain_t *in);
static ngx_int_t ngx_queues_push_upstream_process(ngx_http_request_t *r);
static ngx_int_t ngx_queues_push_upstream_complete(ngx_queues_push_attempt_t *a,
    ngx_http_upstream_t *u);
static ngx_int_t ngx_queues_push_upstream_discard(ngx_queues_push_attempt_t *a,
    ngx_http_upstream_t *u);
static ngx_uint_t ngx_queues_push_upstream_is_408(ngx_buf_t *b);
static void ngx_queues_push_upstream_finalize(ngx_http_request_t *r,
    ngx_int_t rc);


/* without u->resolved, nginx does not match the host against upstream blocks */

static ngx_http_upstream_srv_conf_t  ngx_queues_push_upstream = {
    .peer.init = ngx_queues_push_peer_init
};


void
ngx_queues_push_upstream_start(ngx_queues_push_attempt_t *a)
{
    ngx_queues_push_pool_find(a);

    if (a->kept == NULL && a->request.endpoint->tls) {
        a->state = NGX_QUEUES_PUSH_WAIT;
        ngx_queues_push_wait_add(a, NULL);
        return;
    }

    ngx_queues_push_wait_remove(a);
    ngx_queues_push_upstream_init(a);
}


void
ngx_queues_push_upstream_resume(ngx_queues_push_attempt_t *a)
{
    /* a pending offer of an idle connection must not start it again */

    ngx_queues_net_event_cancel(&a->turn);

    ngx_queues_push_pool_find(a);
    ngx_queues_push_upstream_init(a);

    ngx_http_run_posted_requests(&a->background.connection);
}


static void
ngx_queues_push_upstream_init(ngx_queues_push_attempt_t *a)
{
    ngx_http_request_t        *r;
    ngx_http_upstream_t       *u;
    ngx_http_upstream_conf_t  *conf;

    r = a->subrequest;

    conf = ngx_pcalloc(r->pool, sizeof(ngx_http_upstream_conf_t));

    if (conf == NULL || ngx_http_upstream_create(r) != NGX_OK) {
        ngx_queues_push_attempt_fail(a, NGX_QUEUES_STAT_UNSENT,
                                     "The request could not be prepared.");
        return;
    }

    conf->upstream = &ngx_queues_push_upstream;
    conf->buffer_size = NGX_QUEUES_PUSH_HEAD_MAX;
    conf->ignore_client_abort = 1;

    /* the attempt's deadline comes first */

    conf->send_timeout = 2 * a->request.timeout + NGX_QUEUES_PUSH_WAIT_MAX;
    conf->read_timeout = conf->send_timeout;

    /* the peer selection decides whether to try again */

    conf->next_upstream = NGX_HTTP_UPSTREAM_FT_ERROR
                          |NGX_HTTP_UPSTREAM_FT_TIMEOUT
                          |NGX_HTTP_UPSTREAM_FT_INVALID_HEADER
                          |NGX_HTTP_UPSTREAM_FT_NON_IDEMPOTENT;

    /* nginx verifies names only; addresses are verified before the output */

    conf->ssl = a->request.conf->ssl;
    conf->ssl_verify = (a->request.endpoint->naddress == 0);
    conf->ssl_server_name = conf->ssl_verify;

    /* no session is resumed: set_session is the hook before the handshake */

    conf->ssl_session_reuse = 1;

    u = r->upstream;

    u->conf = conf;
    u->ssl = a->request.endpoint->tls;
    u->create_request = ngx_queues_push_upstream_create_request;
    u->reinit_request = ngx_queues_push_upstream_create_request;
    u->process_header = ngx_queues_push_upstream_process;
    u->finalize_request = ngx_queues_push_upstream_finalize;
    u->output.output_filter = ngx_queues_push_upstream_output;
    u->output.filter_ctx = a;

    a->response.r = r;
    a->response.buf = &u->buffer;
    a->response.idle = u->ssl ? NGX_QUEUES_PUSH_IDLE_TLS : NGX_QUEUES_PUSH_IDLE;

    ngx_http_upstream_init(r);
}


/* the output filter creates it, so that its signature is fresh when sent */

static ngx_int_t
ngx_queues_push_upstream_create_request(ngx_http_request_t *r)
{
    return NGX_OK;
}


static ngx_int_t
ngx_queues_push_upstream_output(void *data, ngx_chain_t *in)
{
    ngx_queues_push_attempt_t *a = data;

    ngx_int_t             rc;
    ngx_connection_t     *c;
    ngx_http_upstream_t  *u;

    u = a->subrequest->upstream;
    c = u->peer.connection;

    if (a->state < NGX_QUEUES_PUSH_SEND) {

        if (a->connect_error
            || (u->ssl && !a->reused && ngx_queues_push_tls_verify(a)))
        {
            return NGX_ERROR;
        }

        in = ngx_queues_push_attempt_request(a,
                                             &a->request.endpoint->authority);
        if (in == NULL) {
            ngx_queues_push_attempt_fail(a, NGX_QUEUES_STAT_CONNECTION,
                                         "The request could not be prepared.");
            return NGX_ERROR;
        }

        a->state = NGX_QUEUES_PUSH_SEND;
        a->sent = 1;
        a->request.begun(a->request.data);
    }

    rc = ngx_chain_writer(&u->writer, in);

    if (rc == NGX_OK) {
        a->state = NGX_QUEUES_PUSH_READ;
        a->request_end = ngx_queues_push_tls_written(c);
    }

    if (rc != NGX_AGAIN && a->response.early) {
        ngx_queues_push_attempt_answered(a);
        return NGX_ERROR;
    }

    if (rc == NGX_ERROR) {

        /* the endpoint may have responded before it closed: go on to read */

        c->read->ready = 1;
        c->read->available = -1;

        return NGX_OK;
    }

    return rc;
}


/* NGX_ERROR makes nginx finalize the upstream; the attempt has the outcome */

static ngx_int_t
ngx_queues_push_upstream_process(ngx_http_request_t *r)
{
    ngx_int_t                   rc;
    const char                 *reason;
    ngx_http_upstream_t        *u;
    ngx_queues_push_attempt_t  *a;

    a = ngx_queues_push_background_attempt(r->connection);
    u = r->upstream;

    /* bytes that precede the TLS handshake are not the endpoint's */

    if (a->state < NGX_QUEUES_PUSH_SEND) {
        return NGX_HTTP_UPSTREAM_INVALID_HEADER;
    }

    /* some servers send 408 at their idle limit, so it counts as a close */

    if (a->response.raw == 0
        && ngx_queues_push_pool_on_probation(a)
        && ngx_queues_push_upstream_is_408(&u->buffer))
    {
        return NGX_HTTP_UPSTREAM_INVALID_HEADER;
    }

    a->response.raw = (size_t) u->state->bytes_received;

    if (a->response.early) {
        return ngx_queues_push_upstream_discard(a, u);
    }

    rc = ngx_queues_push_response_parse(a, &reason);

    if (a->response.part == NGX_QUEUES_PUSH_BODY
        && u->state->header_time == (ngx_msec_t) -1)
    {
        u->state->header_time = ngx_current_msec - u->start_time;
    }

    u->state->response_length = (off_t) a->response.len;

    if (rc == NGX_AGAIN) {
        return NGX_AGAIN;
    }

    if (rc == NGX_OK) {
        return ngx_queues_push_upstream_complete(a, u);
    }

    ngx_queues_push_response_cut(a, reason);

    return NGX_ERROR;
}


/*
 * An endpoint may respond first and read afterwards, so a 2xx waits for the
 * rest of the request (RFC 9110, 7.5).  An error or a close declines that rest
 * (RFC 9112, 9.5).
 */

static ngx_int_t
ngx_queues_push_upstream_complete(ngx_queues_push_attempt_t *a,
    ngx_http_upstream_t *u)
{
    a->response.complete = 1;

    if (u->request_body_blocked
        && a->response.keepalive
        && a->response.status.code < NGX_HTTP_SPECIAL_RESPONSE)
    {
        a->response.early = 1;
        return ngx_queues_push_upstream_discard(a, u);
    }

    ngx_queues_push_attempt_answered(a);

    return NGX_ERROR;
}


/* Drops what follows an early 2xx.  An endless stream must not stall nginx. */

static ngx_int_t
ngx_queues_push_upstream_discard(ngx_queues_push_attempt_t *a,
    ngx_http_upstream_t *u)
{
    if (u->buffer.pos != u->buffer.last) {
        a->response.keepalive = 0;
    }

    u->buffer.pos = u->buffer.start;
    u->buffer.last = u->buffer.start;

    if (a->response.raw <= NGX_QUEUES_PUSH_RAW_MAX) {
        return NGX_AGAIN;
    }

    ngx_queues_push_attempt_answered(a);

    return NGX_ERROR;
}


static ngx_uint_t
ngx_queues_push_upstream_is_408(ngx_buf_t *b)
{
    size_t  len;

    len = sizeof("HTTP/1.1 408") - 1;

    return (size_t) (b->last - b->pos) >= len
           && (ngx_memcmp(b->pos, "HTTP/1.1 408", len) == 0
               || ngx_memcmp(b->pos, "HTTP/1.0 408", len) == 0);
}


static void
ngx_queues_push_upstream_finalize(ngx_http_request_t *r, ngx_int_t rc)
{
    ngx_queues_push_attempt_t  *a;

    a = ngx_queues_push_background_attempt(r->connection);

    if (a->response.part == NGX_QUEUES_PUSH_BODY) {
        r->upstream->state->status = a->response.status.code;
    }

    if (!a->ended) {
        ngx_queues_push_attempt_fail(a, a->sent ? NGX_QUEUES_STAT_CONNECTION
                                                : NGX_QUEUES_STAT_UNSENT,
                                     "nginx ran out of connections or memory.");
    }
}
