
#include "ngx_queues_push_client.h"
#include "../../store/queue/ngx_queues_store_settings.h"


#define NGX_QUEUES_PUSH_BODY_SIZE  4096


static ngx_int_t ngx_queues_push_response_begin(ngx_queues_push_attempt_t *a);
static ngx_int_t ngx_queues_push_response_body(
    ngx_queues_push_response_t *response, const char **reason);
static ngx_int_t ngx_queues_push_response_chunked(
    ngx_queues_push_response_t *response, const char **reason);


void
ngx_queues_push_response_closed(ngx_queues_push_attempt_t *a)
{
    const char                  *reason;
    ngx_queues_push_response_t  *response;

    response = &a->response;

    /* with TLS 1.3, a handshake can still fail after the request was sent */

    if (response->raw == 0 && !a->reused && a->alert) {
        ngx_queues_push_attempt_fail(a, NGX_QUEUES_STAT_TLS,
                                     ngx_queues_push_tls_alert(a));
        return;
    }

    if (a->connection->read->error) {
        reason = "The endpoint aborted the connection.";

    } else if (response->raw == 0) {
        reason = "The endpoint closed the connection without a response.";

    } else if (response->part == NGX_QUEUES_PUSH_BODY
               && response->framing == NGX_QUEUES_PUSH_UNTIL_CLOSE
               && ngx_queues_push_tls_closed(a->connection))
    {
        ngx_queues_push_attempt_answered(a);
        return;

    } else {
        reason = "The endpoint's response was truncated.";
    }

    ngx_queues_push_response_cut(a, reason);
}


/*
 * The answer ends too early, or is not readable.  A status that says that the
 * delivery failed still counts, as it says more than that.
 */

void
ngx_queues_push_response_cut(ngx_queues_push_attempt_t *a, const char *reason)
{
    ngx_queues_push_response_t  *response;

    response = &a->response;

    if (response->part == NGX_QUEUES_PUSH_BODY
        && response->status.code >= NGX_HTTP_SPECIAL_RESPONSE)
    {
        response->over = 1;
        response->truncated = 1;
        ngx_queues_push_attempt_answered(a);
        return;
    }

    ngx_queues_push_attempt_fail(a, NGX_QUEUES_STAT_CONNECTION, reason);
}


/* NGX_OK: the answer is complete, or as much of it as is to be read */

ngx_int_t
ngx_queues_push_response_parse(ngx_queues_push_attempt_t *a,
    const char **reason)
{
    ngx_int_t                    rc;
    ngx_buf_t                   *b;
    ngx_queues_push_response_t  *response;

    response = &a->response;
    b = response->buf;

    if (response->part != NGX_QUEUES_PUSH_BODY) {

        rc = ngx_queues_push_fields_parse(a, reason);

        if (rc != NGX_OK) {
            return rc;
        }

        rc = ngx_queues_push_response_begin(a);

        if (rc != NGX_AGAIN) {
            return rc;
        }
    }

    rc = ngx_queues_push_response_body(response, reason);

    if (rc != NGX_AGAIN) {
        return rc;
    }

    b->pos = b->start;
    b->last = b->start;

    if (response->raw > NGX_QUEUES_PUSH_RAW_MAX) {
        response->over = 1;
        return NGX_OK;
    }

    return NGX_AGAIN;
}


static ngx_int_t
ngx_queues_push_response_begin(ngx_queues_push_attempt_t *a)
{
    ngx_queues_push_response_t *response = &a->response;

    if (response->framing == NGX_QUEUES_PUSH_NO_BODY) {
        return NGX_OK;
    }

    if (response->framing != NGX_QUEUES_PUSH_LENGTH) {
        return NGX_AGAIN;
    }

    /* a success has nothing to say that long; of a failure, people see some */

    if (response->length > NGX_QUEUES_PUSH_ANSWER_MAX
        && !a->request.status_decides
        && response->status.code < NGX_HTTP_SPECIAL_RESPONSE)
    {
        response->over = 1;
        return NGX_OK;
    }

    return response->length ? NGX_AGAIN : NGX_OK;
}


static ngx_int_t
ngx_queues_push_response_body(ngx_queues_push_response_t *response,
    const char **reason)
{
    size_t      len;
    ngx_int_t   rc;
    ngx_buf_t  *b;

    b = response->buf;
    *reason = "The response could not be read.";

    if (response->framing == NGX_QUEUES_PUSH_CHUNKED) {
        return ngx_queues_push_response_chunked(response, reason);
    }

    len = b->last - b->pos;

    if (response->framing == NGX_QUEUES_PUSH_LENGTH) {
        len = (size_t) ngx_min((off_t) len, response->length);
        response->length -= len;
    }

    rc = ngx_queues_push_response_append(response, len);

    if (rc == NGX_AGAIN
        && response->framing == NGX_QUEUES_PUSH_LENGTH
        && response->length == 0)
    {
        return NGX_OK;
    }

    return rc;
}


static ngx_int_t
ngx_queues_push_response_chunked(ngx_queues_push_response_t *response,
    const char **reason)
{
    size_t               len;
    ngx_int_t            rc;
    ngx_buf_t           *b;
    ngx_http_chunked_t  *chunked;

    b = response->buf;
    chunked = &response->chunked;

    for ( ;; ) {

#if (NGX_QUEUES_HAVE_KEEP_TRAILERS)
        rc = ngx_http_parse_chunked(response->r, b, chunked, 0);
#else
        rc = ngx_http_parse_chunked(response->r, b, chunked);
#endif

        if (rc == NGX_DONE) {
            return NGX_OK;
        }

        if (rc == NGX_AGAIN) {
            return NGX_AGAIN;
        }

        if (rc != NGX_OK) {
            *reason = "The endpoint's response body is not valid.";
            return NGX_ERROR;
        }

        len = (size_t) ngx_min((off_t) (b->last - b->pos), chunked->size);
        chunked->size -= len;

        rc = ngx_queues_push_response_append(response, len);

        if (rc != NGX_AGAIN) {
            return rc;
        }
    }
}


/* NGX_OK when there is more than the limit, NGX_AGAIN otherwise */

ngx_int_t
ngx_queues_push_response_append(ngx_queues_push_response_t *response,
    size_t len)
{
    u_char      *body;
    size_t       size, limit, n;
    ngx_buf_t   *b;

    b = response->buf;

    limit = response->is_wanted ? NGX_QUEUES_STORE_MAX_BYTES_MAX
                                : NGX_QUEUES_PUSH_ANSWER_MAX;

    n = ngx_min(len, limit - response->len);

    if (response->len + n > response->size) {

        size = ngx_max(response->size * 2, NGX_QUEUES_PUSH_BODY_SIZE);
        size = ngx_min(ngx_max(size, response->len + n), limit);

        body = ngx_alloc(size, ngx_cycle->log);
        if (body == NULL) {
            return NGX_ERROR;
        }

        if (response->body) {
            ngx_memcpy(body, response->body, response->len);
            ngx_free(response->body);
        }

        response->body = body;
        response->size = size;
    }

    if (n) {
        ngx_memcpy(response->body + response->len, b->pos, n);
        response->len += n;
    }

    b->pos += len;

    if (n < len) {
        response->over = 1;
        return NGX_OK;
    }

    return NGX_AGAIN;
}
