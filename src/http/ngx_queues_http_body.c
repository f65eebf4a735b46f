
/*
 * Reads request bodies within queues_worker_buffer_limit.  A body is uploaded
 * first and waits for memory afterwards, so a slow upload delays nobody else.
 */

#include "ngx_queues_http.h"
#include "../conf/ngx_queues_conf.h"


/* never waits; nginx's default buffer takes as much for any request */
#define NGX_QUEUES_HTTP_SMALL_BODY   16384

/* the body and what an API makes of it; Redis commands count themselves */
#define NGX_QUEUES_HTTP_BODY_COPIES  2


static ngx_int_t ngx_queues_http_body_upload(ngx_queues_http_op_t *op);
static ngx_uint_t ngx_queues_http_body_refused(ngx_http_request_t *r);
static void ngx_queues_http_body_handler(ngx_http_request_t *r);
static void ngx_queues_http_body_run(ngx_queues_http_op_t *op,
    size_t allowance);
static ngx_int_t ngx_queues_http_body_load(ngx_queues_http_op_t *op,
    size_t allowance);
static ngx_int_t ngx_queues_http_body_wait(ngx_queues_http_op_t *op);
static void ngx_queues_http_body_resume(ngx_event_t *ev);
static ngx_int_t ngx_queues_http_body_collect(ngx_queues_http_op_t *op,
    size_t size);


ngx_int_t
ngx_queues_http_no_body(ngx_queues_http_op_t *op,
    ngx_queues_http_op_pt handler)
{
    ngx_int_t            rc;
    ngx_http_request_t  *r;

    r = op->request;

    /* an answer without the body being wanted: no "100 Continue" */

    r->expect_tested = 1;

    rc = ngx_http_discard_request_body(r);
    if (rc != NGX_OK) {
        return rc;
    }

    r->main->count++;

    op->handler = handler;
    ngx_queues_http_op_run(op);

    return NGX_DONE;
}


ngx_int_t
ngx_queues_http_read_body(ngx_queues_http_op_t *op,
    ngx_queues_http_op_pt handler)
{
    ngx_int_t            rc;
    ngx_http_request_t  *r;

    r = op->request;
    op->handler = handler;

    if (ngx_queues_http_body_refused(r)) {
        return NGX_HTTP_REQUEST_ENTITY_TOO_LARGE;
    }

    op->own_body = (r->request_body == NULL);

    r->request_body_in_single_buf = 1;

    rc = ngx_queues_http_body_upload(op);

    if (rc >= NGX_HTTP_SPECIAL_RESPONSE) {
        return rc;
    }

    return NGX_DONE;
}


static ngx_int_t
ngx_queues_http_body_upload(ngx_queues_http_op_t *op)
{
    off_t                      length;
    size_t                     configured, size;
    ngx_int_t                  rc;
    ngx_http_request_t        *r;
    ngx_http_core_loc_conf_t  *clcf;

    r = op->request;
    clcf = ngx_http_get_module_loc_conf(r, ngx_http_core_module);

    configured = clcf->client_body_buffer_size;
    length = r->headers_in.content_length_n;

    /* nginx stretches its buffer by a quarter if the body then fits */

    size = configured;

    if (!r->headers_in.chunked && length < (off_t) (size + size / 4)) {
        size = (size_t) ngx_max(length, 0);
    }

    if (size > NGX_QUEUES_HTTP_SMALL_BODY) {
        op->memory.upload = ngx_queues_http_count_transfer(r, size);

        if (op->memory.upload == NULL) {

            /*
             * nginx has no such setting per request, but it allocates the
             * buffer before the call below returns.
             */

            clcf->client_body_buffer_size = NGX_QUEUES_HTTP_SMALL_BODY;
        }
    }

    rc = ngx_http_read_client_request_body(r, ngx_queues_http_body_handler);

    clcf->client_body_buffer_size = configured;

    return rc;
}


/*
 * A body that nginx has refused and dropped before an error_page led here is
 * not an empty one.
 */

static ngx_uint_t
ngx_queues_http_body_refused(ngx_http_request_t *r)
{
    if (r->request_body) {

        /* chunks of which the last one was never read */

        return r->headers_in.chunked && r->request_body->rest != 0;
    }

    if (r->discard_body) {
        return 1;
    }

    if (r->headers_in.content_length_n != 0) {
        return 0;
    }

    return r->headers_in.chunked
           || (r->headers_in.content_length
               && ngx_atoof(r->headers_in.content_length->value.data,
                            r->headers_in.content_length->value.len)
                  != 0);
}


static void
ngx_queues_http_body_handler(ngx_http_request_t *r)
{
    ngx_queues_conf_main_t  *qmcf;
    ngx_queues_http_note_t  *note;

    note = ngx_http_get_module_ctx(r, ngx_queues_module);
    qmcf = ngx_http_get_module_main_conf(r, ngx_queues_module);

    ngx_queues_http_body_run(note->op,
                             ngx_queues_net_buffer_available(qmcf->buffer_limit)
                             ? NGX_MAX_SIZE_T_VALUE
                             : NGX_QUEUES_HTTP_SMALL_BODY);
}


static void
ngx_queues_http_body_run(ngx_queues_http_op_t *op, size_t allowance)
{
    ngx_int_t  rc;

    rc = ngx_queues_http_body_load(op, allowance);

    if (rc == NGX_OK) {
        ngx_queues_http_op_run(op);

    } else if (rc == NGX_ERROR || ngx_queues_http_body_wait(op) != NGX_OK) {
        ngx_queues_http_finalize(op, NGX_HTTP_INTERNAL_SERVER_ERROR);
    }
}


/* sets op->body or op->body_status; NGX_AGAIN: it exceeds the allowance */

static ngx_int_t
ngx_queues_http_body_load(ngx_queues_http_op_t *op, size_t allowance)
{
    off_t                       size;
    ngx_int_t                   rc;
    ngx_queues_http_encoding_e  encoding;

    size = ngx_queues_http_body_size(op->request);

    if (size == 0) {
        return NGX_OK;
    }

    if (op->body_max && size > (off_t) op->body_max) {
        op->body_status = NGX_QUEUES_HTTP_BODY_TOO_LARGE;
        return NGX_OK;
    }

    encoding = op->raw_body ? NGX_QUEUES_HTTP_IDENTITY
                            : ngx_queues_http_encoding(op->request);

    if (encoding == NGX_QUEUES_HTTP_UNSUPPORTED) {
        op->body_status = NGX_QUEUES_HTTP_BODY_UNSUPPORTED;
        return NGX_OK;
    }

    if (size > (off_t) allowance) {
        return (allowance == NGX_MAX_SIZE_T_VALUE) ? NGX_ERROR : NGX_AGAIN;
    }

    rc = ngx_queues_http_body_collect(op, (size_t) size);

    if (rc == NGX_OK && encoding != NGX_QUEUES_HTTP_IDENTITY) {
        rc = ngx_queues_http_decode(op, encoding, allowance);
        size += (off_t) op->body.len;
    }

    if (rc == NGX_OK && size > NGX_QUEUES_HTTP_SMALL_BODY) {
        op->memory.body = NGX_QUEUES_HTTP_BODY_COPIES * (size_t) size;
        ngx_queues_net_buffer_add(op->memory.body);
    }

    return rc;
}


static ngx_int_t
ngx_queues_http_body_wait(ngx_queues_http_op_t *op)
{
    ngx_queues_conf_main_t          *qmcf;
    ngx_queues_net_buffer_waiter_t  *waiter;

    waiter = ngx_pcalloc(op->pool, sizeof(ngx_queues_net_buffer_waiter_t));
    if (waiter == NULL) {
        return NGX_ERROR;
    }

    qmcf = ngx_http_get_module_main_conf(op->request, ngx_queues_module);

    waiter->limit = qmcf->buffer_limit;
    waiter->event.handler = ngx_queues_http_body_resume;
    waiter->event.data = op;
    waiter->event.log = ngx_cycle->log;

    op->memory.waiter = waiter;
    op->async = 1;

    ngx_queues_net_buffer_wait(waiter, qmcf->redis.timeout);

    return NGX_OK;
}


static void
ngx_queues_http_body_resume(ngx_event_t *ev)
{
    ngx_queues_http_op_t *op = ev->data;

    ngx_queues_net_buffer_waiter_t  *waiter;

    waiter = op->memory.waiter;
    op->memory.waiter = NULL;

    ngx_queues_http_op_hold(op);

    if (ev->timedout) {
        ngx_log_error(NGX_LOG_ERR, op->request->connection->log, 0,
                      "request timed out waiting for memory: "
                      "queues_worker_buffer_limit of %uz bytes is reached; "
                      "check Redis latency, or raise the limit",
                      waiter->limit);

        op->body_status = NGX_QUEUES_HTTP_BODY_BUSY;
        ngx_queues_http_op_run(op);

    } else {
        ngx_queues_http_body_run(op, NGX_MAX_SIZE_T_VALUE);
    }

    /* the next waiter is considered only after this body has been counted */

    ngx_queues_net_buffer_leave(waiter);

    ngx_queues_http_op_release(op);
}


/*
 * A chunked body of some bytes stands in a buffer of client_body_buffer_size.
 * Only a body that this module has read is given back: others, such as mirror
 * subrequests, may still be sending theirs.
 */

void
ngx_queues_http_drop_body(ngx_queues_http_op_t *op)
{
    ngx_buf_t                *b;
    ngx_http_request_body_t  *rb;

    rb = op->request->request_body;

    ngx_str_null(&op->body);

    if (!op->own_body
        || op->request->preserve_body
        || rb == NULL
        || rb->buf == NULL)
    {
        return;
    }

    b = rb->buf;

    if (b->temporary && ngx_pfree(op->request->pool, b->start) == NGX_OK) {
        rb->buf = NULL;
        rb->bufs = NULL;

        if (op->memory.upload) {
            op->memory.upload->handler(op->memory.upload->data);
        }
    }
}


/*
 * A body may be in one buffer, in several (chunked, HTTP/2), or in a
 * file where it is larger than client_body_buffer_size.
 */

static ngx_int_t
ngx_queues_http_body_collect(ngx_queues_http_op_t *op, size_t size)
{
    ngx_str_t           *body;
    ngx_pool_t          *pool;
    ngx_chain_t         *bufs;
    ngx_http_request_t  *r;

    r = op->request;
    body = &op->body;
    bufs = r->request_body->bufs;

    if (bufs->next == NULL && ngx_buf_in_memory(bufs->buf)) {
        body->data = bufs->buf->pos;
        body->len = bufs->buf->last - bufs->buf->pos;
        return NGX_OK;
    }

    pool = (size > NGX_QUEUES_HTTP_SMALL_BODY) ? ngx_queues_http_scratch(op)
                                               : r->pool;

    body->data = pool ? ngx_pnalloc(pool, size) : NULL;
    if (body->data == NULL) {
        return NGX_ERROR;
    }

    body->len = size;

    return ngx_queues_http_body_copy(r, body->data);
}


off_t
ngx_queues_http_body_size(ngx_http_request_t *r)
{
    off_t         size;
    ngx_chain_t  *cl;

    size = 0;

    for (cl = r->request_body ? r->request_body->bufs : NULL; cl; cl = cl->next)
    {
        size += ngx_buf_size(cl->buf);
    }

    return size;
}


ngx_int_t
ngx_queues_http_body_copy(ngx_http_request_t *r, u_char *p)
{
    ngx_queues_http_cursor_t  cursor = { r->request_body->bufs, 0 };

    return ngx_queues_http_body_slice(r, &cursor, p, NGX_MAX_SIZE_T_VALUE)
           == NGX_ERROR ? NGX_ERROR : NGX_OK;
}


ssize_t
ngx_queues_http_body_slice(ngx_http_request_t *r,
    ngx_queues_http_cursor_t *cursor, u_char *p, size_t size)
{
    size_t      copied, n;
    ngx_buf_t  *b;

    for (copied = 0; cursor->link && copied < size; copied += n) {
        b = cursor->link->buf;
        n = (size_t) ngx_min(ngx_buf_size(b) - cursor->offset,
                             (off_t) (size - copied));

        if (ngx_buf_in_memory(b)) {
            ngx_memcpy(p + copied, b->pos + cursor->offset, n);

        } else if (b->in_file
                   && ngx_read_file(b->file, p + copied, n,
                                    b->file_pos + cursor->offset)
                      != (ssize_t) n)
        {
            ngx_log_error(NGX_LOG_CRIT, r->connection->log, 0,
                          "request body could not be read from \"%V\"; check "
                          "the disk of \"client_body_temp_path\"",
                          &b->file->name);
            return NGX_ERROR;
        }

        cursor->offset += (off_t) n;

        if (cursor->offset == ngx_buf_size(b)) {
            cursor->link = cursor->link->next;
            cursor->offset = 0;
        }
    }

    return (ssize_t) copied;
}
