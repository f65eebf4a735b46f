
#include "ngx_queues_http.h"


/* an operation, what its API keeps of it, and a short body */
#define NGX_QUEUES_HTTP_OP_POOL    1024


static void ngx_queues_http_op_cleanup(void *data);


ngx_queues_http_op_t *
ngx_queues_http_op_create(ngx_http_request_t *r)
{
    ngx_pool_t              *pool;
    ngx_http_cleanup_t      *cln;
    ngx_queues_http_op_t    *op;
    ngx_queues_http_note_t  *note;

    note = ngx_queues_http_note(r);
    if (note == NULL) {
        return NULL;
    }

    pool = ngx_create_pool(NGX_QUEUES_HTTP_OP_POOL, ngx_cycle->log);
    if (pool == NULL) {
        return NULL;
    }

    op = ngx_pcalloc(pool, sizeof(ngx_queues_http_op_t));
    cln = op ? ngx_http_cleanup_add(r, 0) : NULL;

    if (cln == NULL) {
        ngx_destroy_pool(pool);
        return NULL;
    }

    op->request = r;
    op->note = note;
    op->pool = pool;
    op->cleanup = cln;

    note->op = op;

    cln->handler = ngx_queues_http_op_cleanup;
    cln->data = op;

    if (ngx_exiting) {
        ngx_queues_http_send_goaway(r);
    }

    return op;
}


static void
ngx_queues_http_op_cleanup(void *data)
{
    ngx_queues_http_op_t *op = data;

    ngx_connection_t  *c;

    c = op->request->connection;

    ngx_log_debug2(NGX_LOG_DEBUG_HTTP, c->log, 0,
                   "queues operation over, answered:%ui holds:%ui",
                   (ngx_uint_t) op->answered, op->holds);

    if (op->lost && op->answered && c->sent != op->sent) {

        /* something of the answer was written: it may have arrived */

        op->lost = NULL;
    }

    if (op->over) {

        /* nginx has none for a client that has gone from an open connection */

        ngx_queues_http_over(op, op->request->headers_out.status
                                 ? op->request->headers_out.status
                                 : NGX_HTTP_CLIENT_CLOSED_REQUEST);
    }

    op->request = NULL;

    ngx_queues_http_op_hold(op);

    ngx_queues_http_unpark(op);

    if (op->memory.waiter) {
        ngx_queues_net_buffer_leave(op->memory.waiter);
    }

    if (op->lost) {
        op->lost(op);
    }

    op->note->op = NULL;
    op->note = NULL;

    ngx_queues_http_op_release(op);
}


void
ngx_queues_http_over(ngx_queues_http_op_t *op, ngx_uint_t status)
{
    ngx_queues_http_over_pt  over;

    over = op->over;

    if (over) {
        op->over = NULL;
        over(op, status);
    }
}


void
ngx_queues_http_op_hold(ngx_queues_http_op_t *op)
{
    op->holds++;
}


void
ngx_queues_http_op_release(ngx_queues_http_op_t *op)
{
    op->holds--;

    if (op->holds || (op->request && !op->answered)) {
        return;
    }

    if (op->memory.body && op->request && op->lost == NULL) {

        /* a slow reader must not keep the copies of its body alive */

        op->cleanup->handler = NULL;
        op->note->op = NULL;
        op->request = NULL;
    }

    ngx_queues_http_release_body(op);

    if (op->request == NULL) {
        ngx_destroy_pool(op->pool);
    }
}


void
ngx_queues_http_release_body(ngx_queues_http_op_t *op)
{
    if (op->scratch) {
        ngx_destroy_pool(op->scratch);
        op->scratch = NULL;
    }

    if (op->memory.body) {
        ngx_queues_net_buffer_release(op->memory.body);
        op->memory.body = 0;
    }
}


ngx_pool_t *
ngx_queues_http_scratch(ngx_queues_http_op_t *op)
{
    if (op->scratch == NULL) {
        op->scratch = ngx_create_pool(NGX_QUEUES_HTTP_OP_POOL, ngx_cycle->log);
    }

    return op->scratch;
}


void
ngx_queues_http_op_run(ngx_queues_http_op_t *op)
{
    ngx_queues_http_op_hold(op);

    op->handler(op);
    op->async = 1;

    ngx_queues_http_op_release(op);
}
