
/*
 * nginx terminates a whole request when any subrequest, such as a mirror, ends
 * after the client has left, and when a QUIC connection closes.  That would
 * free the slot while the application works.  So a cleanup, the guard,
 * postpones the termination until the application responds.  This relies on the
 * following internals, which t/gates/subrequests.t tests.
 *
 * - A termination first calls the cleanups, from the newest to the oldest, and
 *   one of them closes the upstream.
 * - If r->blocked is set, it then sets c->error and leaves the request open.
 * - With c->close, the connection's read handler terminates it again.
 */

#include "ngx_queues_api_gates.h"


static void ngx_queues_gate_guard_handler(void *data);


static void
ngx_queues_gate_remove_guard(ngx_queues_gate_request_t *gated)
{
    if (gated->guard.cleanup) {
        gated->guard.cleanup->handler = NULL;
        gated->guard.cleanup = NULL;
    }
}


static ngx_int_t
ngx_queues_gate_add_guard(ngx_queues_gate_request_t *gated)
{
    ngx_http_cleanup_t  *cleanup;

    ngx_queues_gate_remove_guard(gated);

    cleanup = ngx_http_cleanup_add(gated->request, 0);
    if (cleanup == NULL) {
        return NGX_ERROR;
    }

    cleanup->handler = ngx_queues_gate_guard_handler;
    cleanup->data = gated;
    gated->guard.cleanup = cleanup;

    return NGX_OK;
}


static void
ngx_queues_gate_post_termination(ngx_connection_t *c)
{
    c->close = 1;
    ngx_post_event(c->read, &ngx_posted_events);
}


static void
ngx_queues_gate_end_response(ngx_http_request_t *r, ngx_http_upstream_t *u)
{
    ngx_queues_gate_remove_guard(ngx_queues_gate_request(r));
    ngx_queues_gate_post_termination(r->connection);
}


/* Whether the application works, and its upstream ends without the client. */

static ngx_uint_t
ngx_queues_gate_awaits_application(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;
    ngx_http_request_t *update = gated->cache.update;

    ngx_connection_t  *peer;

    if (update) {
        return update->aio || (update->upstream && update->upstream->cleanup);
    }

    if (gated->ticket.state != NGX_QUEUES_TICKET_RUNNING
        || gated->abort.check == NULL || !ngx_queues_gate_is_running(gated)
        || r->reading_body || r->aio)
    {
        return 0;
    }

    /* without a timer, the upstream waits for the client to read */

    peer = gated->upstream.started->peer.connection;

    return peer && (peer->read->timer_set || peer->write->timer_set);
}


static void
ngx_queues_gate_guard_handler(void *data)
{
    ngx_queues_gate_request_t *gated = data;
    ngx_http_cleanup_t *current = gated->guard.cleanup;
    ngx_http_upstream_t *u = gated->upstream.started;
    ngx_http_request_t *r = gated->request;
    ngx_http_request_t *active = r->connection->data;

    if (!ngx_queues_gate_awaits_application(gated)) {
        return;
    }

    /* the older cleanups stay for the next termination, behind a new guard */

    r->cleanup = current->next;

    if (ngx_queues_gate_add_guard(gated) != NGX_OK) {
        r->cleanup = NULL;
        return;
    }

    current->next = NULL;

    if (!gated->guard.postponed) {
        gated->guard.postponed = 1;
        r->blocked++;
    }

    /* as after any termination, no subrequest starts and nothing is sent */

    r->posted_requests = NULL;
    r->connection->write->handler = ngx_http_empty_handler;
    active->read_event_handler = ngx_http_block_reading;

#if (nginx_version >= 1025004)
    /* or an update would not continue after "aio_write" */
    r->terminated = 0;
#endif

    if (gated->cache.update == NULL) {
        if (u->header_sent) {
            u->read_event_handler = ngx_queues_gate_end_response;

        } else if (r->connection->close) {
            ngx_queues_gate_count_departure(gated);
        }
    }

    /* or each further event would repeat this */

    r->connection->close = 0;
}


static void
ngx_queues_gate_continue_start(ngx_http_request_t *r)
{
    ngx_queues_gate_request_t *gated = ngx_queues_gate_request(r);

    /* the upstream can end the request before it returns */

    r->main->count++;

    r->write_event_handler = gated->guard.start;
    r->write_event_handler(r);
    ngx_queues_gate_guard(gated, r);

    ngx_http_finalize_request(r, NGX_DONE);
}


void
ngx_queues_gate_guard(ngx_queues_gate_request_t *gated, ngx_http_request_t *r)
{
    /* without memory for the guard, the request still runs */

    (void) ngx_queues_gate_add_guard(gated);

    /* the upstream adds its cleanup after "aio" has read the cache file */

    if (r->aio && !r->header_sent
        && r->write_event_handler != ngx_queues_gate_continue_start)
    {
        gated->guard.start = r->write_event_handler;
        r->write_event_handler = ngx_queues_gate_continue_start;
    }
}


void
ngx_queues_gate_resume_termination(ngx_queues_gate_request_t *gated)
{
    ngx_connection_t *c = gated->request->connection;

    if (gated->guard.postponed) {
        gated->guard.postponed = 0;
        gated->request->blocked--;

        c->write->handler = c->read->handler;
        ngx_queues_gate_post_termination(c);
    }
}


/*
 * At worker_shutdown_timeout, nginx's own termination can be postponed too.  To
 * an HTTP/2 stream, that timeout only looks like a client that has left.
 */

void
ngx_queues_gate_terminate_all(void)
{
    ngx_queue_t                *q;
    ngx_queues_gate_t          *gate;
    ngx_queues_conf_main_t     *qmcf;
    ngx_queues_gate_request_t  *gated;

    qmcf = ngx_http_cycle_get_module_main_conf(ngx_cycle, ngx_queues_module);

    for (gate = qmcf->gates; gate; gate = gate->next) {
        for (q = ngx_queue_head(&gate->running);
             q != ngx_queue_sentinel(&gate->running);
             q = ngx_queue_next(q))
        {
            gated = ngx_queue_data(q, ngx_queues_gate_request_t, ticket.queue);

            ngx_queues_gate_remove_guard(gated);
            ngx_queues_gate_post_termination(gated->request->connection);
        }
    }
}
