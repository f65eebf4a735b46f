
/*
 * The background request of an attempt, and its subrequest.
 *
 * Like the connection of an HTTP/2 stream, the background connection has no
 * socket of its own and takes none of the worker_connections.  nginx must not
 * close it, so the request stays "blocked" until the attempt frees it.
 */

#include "ngx_queues_push_client.h"


static void ngx_queues_push_background_connection(ngx_queues_push_attempt_t *a);
static void ngx_queues_push_background_handler(ngx_event_t *ev);
static ngx_chain_t *ngx_queues_push_background_discard(ngx_connection_t *c,
    ngx_chain_t *in, off_t limit);
static u_char *ngx_queues_push_background_log(ngx_log_t *log, u_char *buf,
    size_t len);
static void ngx_queues_push_background_terminated(void *data);
static ngx_int_t ngx_queues_push_background_finalized(ngx_http_request_t *r,
    void *data, ngx_int_t rc);


/*
 * All background connections share one idle socket, because the Lua module
 * disables most of its API on a connection without a descriptor.
 */

static ngx_socket_t  ngx_queues_push_background_sockets[2];


ngx_int_t
ngx_queues_push_background_init(ngx_cycle_t *cycle)
{
    ngx_socket_t  *s;

    s = ngx_queues_push_background_sockets;

    if (socketpair(AF_UNIX, SOCK_STREAM, 0, s) == -1
        || ngx_nonblocking(s[0]) == -1
        || fcntl(s[0], F_SETFD, FD_CLOEXEC) == -1
        || fcntl(s[1], F_SETFD, FD_CLOEXEC) == -1)
    {
        ngx_log_error(NGX_LOG_ALERT, cycle->log, ngx_socket_errno,
                      "cannot create a socket pair for push deliveries; raise "
                      "\"worker_rlimit_nofile\" or the system's limit on open "
                      "files");
        return NGX_ERROR;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_push_background_create(ngx_queues_push_attempt_t *a)
{
    ngx_http_cleanup_t            *cln;
    ngx_http_request_t            *r, *sr;
    ngx_queues_conf_target_t      *target;
    ngx_queues_push_background_t  *bg;

    bg = &a->background;
    target = a->request.target;

    ngx_queues_push_background_connection(a);

    bg->http.conf_ctx = target ? target->ctx : &a->request.conf->bare;
    bg->connection.data = &bg->http;

    r = ngx_http_create_request(&bg->connection);
    if (r == NULL) {
        return NGX_ERROR;
    }

    bg->request = r;
    bg->connection.data = r;

    r->blocked = 1;
    r->internal = 1;
    r->logged = 1;
    r->write_event_handler = ngx_http_request_empty_handler;
    r->http_state = NGX_HTTP_PROCESS_REQUEST_STATE;
    r->http_version = NGX_HTTP_VERSION_11;
    r->method = NGX_HTTP_POST;
    r->uri = target ? target->uri : a->request.endpoint->uri;

    ngx_str_set(&r->method_name, "POST");
    ngx_str_set(&r->http_protocol, "HTTP/1.1");

    if (target == NULL) {
        ngx_queues_push_attempt_quiet(&a->log);
    }

    if (a->site && ngx_queues_push_log_prepare(a, r) != NGX_OK) {
        return NGX_ERROR;
    }

    if (target && ngx_queues_push_location_prepare(a, r) != NGX_OK) {
        return NGX_ERROR;
    }

    cln = ngx_http_cleanup_add(r, 0);
    if (cln == NULL) {
        return NGX_ERROR;
    }

    cln->handler = ngx_queues_push_background_terminated;
    cln->data = a;

    bg->post.handler = ngx_queues_push_background_finalized;
    bg->post.data = a;

    if (ngx_http_subrequest(r, &r->uri, &r->args, &sr, &bg->post, 0)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* nginx copies the list, so added headers would go to the parent's part */

    if (sr->headers_in.headers.last == &r->headers_in.headers.part) {
        sr->headers_in.headers.last = &sr->headers_in.headers.part;
    }

#if (NGX_QUEUES_HAVE_REQUEST_PORT)
    /* before 1.29.8, nginx does not pass $request_port to a subrequest */
    sr->port = r->port;
#endif

    sr->method = r->method;
    sr->method_name = r->method_name;
    sr->valid_unparsed_uri = r->valid_unparsed_uri;
    sr->header_in = r->header_in;
    sr->request_length = r->request_length;
    sr->write_event_handler = target ? ngx_queues_push_location_start
                                     : ngx_queues_push_target_start;

    a->subrequest = sr;

    return NGX_OK;
}


static void
ngx_queues_push_background_connection(ngx_queues_push_attempt_t *a)
{
    ngx_connection_t              *c;
    ngx_queues_push_background_t  *bg;

    static ngx_listening_t  listening = { .addr_text = ngx_string("push") };

    bg = &a->background;
    c = &bg->connection;

    bg->address.sin_family = AF_INET;
    bg->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);

    /* CGI and WSGI require a $server_port; $scheme is "http" by default */

    bg->address.sin_port = htons(80);

    c->fd = ngx_queues_push_background_sockets[0];
    c->type = SOCK_STREAM;
    c->pool = a->pool;
    c->log = &a->log;
    c->buffer = &bg->buffer;
    c->listening = &listening;
    c->send_chain = ngx_queues_push_background_discard;
    c->number = ngx_atomic_fetch_add(ngx_connection_counter, 1);
    c->start_time = ngx_current_msec;

    c->sockaddr = (struct sockaddr *) &bg->address;
    c->socklen = sizeof(struct sockaddr_in);
    c->local_sockaddr = c->sockaddr;
    c->local_socklen = c->socklen;
    ngx_str_set(&c->addr_text, "127.0.0.1");

    /* with these flags nginx sets no socket option and registers no event */

    c->sndlowat = 1;
    c->tcp_nodelay = NGX_TCP_NODELAY_DISABLED;
    c->tcp_nopush = NGX_TCP_NOPUSH_DISABLED;

    c->read = &bg->read;
    c->read->data = c;
    c->read->log = c->log;
    c->read->handler = ngx_queues_push_background_handler;

    bg->write = bg->read;

    c->read->active = 1;

    c->write = &bg->write;
    c->write->write = 1;
    c->write->ready = 1;
    c->write->active = (ngx_event_flags & NGX_USE_CLEAR_EVENT) != 0;

    bg->log_ctx.connection = c;

    c->log->connection = c->number;
    c->log->data = &bg->log_ctx;
    c->log->handler = ngx_queues_push_background_log;
}


ngx_queues_push_attempt_t *
ngx_queues_push_background_attempt(ngx_connection_t *c)
{
    if (c->send_chain != ngx_queues_push_background_discard) {
        return NULL;
    }

    return ngx_queue_data(c, ngx_queues_push_attempt_t, background.connection);
}


/* modules such as limit_req set timers on the client's events */

static void
ngx_queues_push_background_handler(ngx_event_t *ev)
{
    ngx_connection_t    *c;
    ngx_http_request_t  *r;

    c = ev->data;
    r = c->data;

    if (c->error || !ev->write) {
        return;
    }

    if (ev->delayed && ev->timedout) {
        ev->delayed = 0;
        ev->timedout = 0;
    }

    r->write_event_handler(r);

    ngx_http_run_posted_requests(c);
}


/* only the output of a location's own subrequests gets here */

static ngx_chain_t *
ngx_queues_push_background_discard(ngx_connection_t *c, ngx_chain_t *in,
    off_t limit)
{
    return ngx_chain_update_sent(in, NGX_MAX_OFF_T_VALUE);
}


static u_char *
ngx_queues_push_background_log(ngx_log_t *log, u_char *buf, size_t len)
{
    u_char                     *p;
    ngx_http_upstream_t        *u;
    ngx_queues_push_attempt_t  *a;

    a = ngx_queues_push_background_attempt(
                               ((ngx_http_log_ctx_t *) log->data)->connection);

    p = ngx_snprintf(buf, len, " while delivering to \"%V\"", &a->host);

    u = (a->subrequest && a->request.target) ? a->subrequest->upstream : NULL;

    if (u && u->peer.name) {
        p = ngx_slprintf(p, buf + len, ", upstream: \"%V\"", u->peer.name);
    }

    return p;
}


static void
ngx_queues_push_background_terminated(void *data)
{
    ngx_queues_push_attempt_fail(data, NGX_QUEUES_STAT_CONNECTION,
                                 "nginx terminated the request; see its error "
                                 "log.");
}


static ngx_int_t
ngx_queues_push_background_finalized(ngx_http_request_t *r, void *data,
    ngx_int_t rc)
{
    ngx_queues_push_attempt_t *a = data;

    if ((rc == NGX_OK || rc == NGX_AGAIN) && (r->buffered || r->postponed)) {
        return rc;
    }

    if (a->request.target && !a->ended) {
        ngx_queues_push_location_finalized(a, rc);
    }

    /* keeps log_subrequest and post_action off; NGX_OK keeps error_page off */

    r->loc_conf = a->request.conf->bare.loc_conf;

    return NGX_OK;
}


void
ngx_queues_push_background_stop(ngx_queues_push_attempt_t *a)
{
    ngx_http_cleanup_t  *cln;
    ngx_http_request_t  *r;

    r = a->background.request;

    if (r == NULL) {
        return;
    }

    r->connection->error = 1;

    /* a cleanup handler may drop a reference, which must not be the last */

    r->count++;

    cln = r->cleanup;
    r->cleanup = NULL;

    for ( /* void */ ; cln; cln = cln->next) {
        if (cln->handler) {
            cln->handler(cln->data);
        }
    }

    r->posted_requests = NULL;

    if (a->subrequest) {
        a->subrequest->write_event_handler = ngx_http_request_empty_handler;
    }
}


ngx_int_t
ngx_queues_push_background_free(ngx_queues_push_attempt_t *a)
{
    ngx_http_request_t  *r;

    r = a->background.request;

    if (r == NULL) {
        return NGX_OK;
    }

    if (r->blocked > 1) {
        return NGX_AGAIN;
    }

    a->subrequest = NULL;

    /* reset_timedout_connection would change the shared socket */

    r->connection->timedout = 0;

    ngx_http_free_request(r, 0);

    ngx_queues_net_event_cancel(&a->background.read);
    ngx_queues_net_event_cancel(&a->background.write);

    return NGX_OK;
}
