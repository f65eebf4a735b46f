
/*
 * Notices that a client has gone.  Once its request is complete, an HTTP/3
 * client can cancel it with STOP_SENDING alone.  nginx then marks only the write
 * event, which ngx_http_test_reading() does not see.
 *
 * There is no "#if (NGX_HTTP_V3)", because the nginx that loads the module can
 * have HTTP/3 although the module was configured without it.
 */

#include "ngx_queues_http.h"

#include <poll.h>


ngx_uint_t
ngx_queues_http_client_gone(ngx_queues_http_op_t *op)
{
    struct pollfd      pfd;
    ngx_connection_t  *c;

    c = op->request->connection;

    if (c->error || c->write->error || c->read->pending_eof) {
        return 1;
    }

#if (NGX_HTTP_V2)
    if (op->request->stream) {
        c = op->request->stream->connection->connection;
    }
#endif

    pfd.fd = c->fd;
    pfd.events = POLLRDHUP;
    pfd.revents = 0;

    return poll(&pfd, 1, 0) == 1;
}


static void
ngx_queues_http_test_writing(ngx_http_request_t *r)
{
    ngx_connection_t *c = r->connection;

    /* with *_ignore_client_abort, this handler stays while the request runs */

    if (!c->write->error || r->read_event_handler != ngx_http_test_reading) {
        return;
    }

    ngx_log_error(NGX_LOG_INFO, c->log, 0, "client canceled stream");

    c->error = 1;
    ngx_http_finalize_request(r, NGX_HTTP_CLIENT_CLOSED_REQUEST);
}


void
ngx_queues_http_watch_cancel(ngx_http_request_t *r)
{
    r->write_event_handler = ngx_queues_http_test_writing;

    if (r->connection->write->error) {
        ngx_post_event(r->connection->write, &ngx_posted_events);
    }
}
