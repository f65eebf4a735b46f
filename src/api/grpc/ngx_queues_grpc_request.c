
/*
 * Accepts gRPC calls and reads unary requests.
 */

#include "ngx_queues_grpc.h"
#include "../core/ngx_queues_api_request.h"
#include "../core/ngx_queues_api_site.h"


static void ngx_queues_grpc_upload(ngx_http_request_t *r);
static void ngx_queues_grpc_check_upload(ngx_http_request_t *r);
static void ngx_queues_grpc_uploaded(ngx_queues_http_op_t *op);


ngx_uint_t
ngx_queues_grpc_is_call(ngx_http_request_t *r)
{
    u_char     *end;
    ngx_str_t   type;

    if (r->stream == NULL || r->headers_in.content_type == NULL) {
        return 0;
    }

    type = r->headers_in.content_type->value;
    end = ngx_strlchr(type.data, type.data + type.len, ';');

    if (end) {
        type.len = end - type.data;
    }

    return ngx_queues_text_is(&type, "application/grpc")
           || ngx_queues_text_is(&type, "application/grpc+proto");
}


ngx_str_t
ngx_queues_grpc_header(ngx_http_request_t *r, const char *name)
{
    ngx_str_t         key = { ngx_strlen(name), (u_char *) name };
    ngx_table_elt_t  *header;

    header = ngx_queues_api_last_header(&r->headers_in.headers, &key);

    return header ? header->value : (ngx_str_t) ngx_null_string;
}


void
ngx_queues_grpc_init_decoder(ngx_queues_api_t *api)
{
    ngx_queues_http_op_t       *op;
    ngx_queues_grpc_decoder_t  *decoder;

    op = api->op;
    op->body_max = api->route->max ? api->route->max
                                   : NGX_QUEUES_API_SMALL_BODY;

    decoder = &ngx_queues_grpc_call(api)->decoder;
    decoder->limit = ngx_queues_http_decoded_limit(op, &decoder->limit_name);
    decoder->encoding = ngx_queues_grpc_header(op->request, "grpc-encoding");

    op->body_max += NGX_QUEUES_GRPC_PREFIX;
}


/*
 * Lets nginx first parse the frames that arrived with the headers.  If they end
 * the request, it needs no WINDOW_UPDATE, which saves a write.
 */

ngx_int_t
ngx_queues_grpc_unary(ngx_queues_api_t *api)
{
    ngx_http_request_t  *r;

    r = api->op->request;

    r->main->count++;
    r->read_event_handler = ngx_queues_grpc_upload;

    ngx_post_event(r->connection->read, &ngx_posted_events);

    return NGX_DONE;
}


static void
ngx_queues_grpc_upload(ngx_http_request_t *r)
{
    ngx_int_t              rc;
    ngx_queues_api_t      *api;
    ngx_queues_http_op_t  *op;

    r->read_event_handler = ngx_http_block_reading;

    op = ngx_queues_http_note(r)->op;

    if (r->connection->error || op == NULL) {
        ngx_http_finalize_request(r, NGX_HTTP_CLIENT_CLOSED_REQUEST);
        return;
    }

    api = op->data;

    ngx_queues_grpc_init_decoder(api);
    ngx_queues_http_op_hold(op);

    rc = ngx_queues_http_read_body(op, ngx_queues_grpc_uploaded);

    if (rc == NGX_DONE && !ngx_queues_grpc_ended(api)
        && r->request_body && r->request_body->rest > 0)
    {
        ngx_queues_grpc_call(api)->upload = r->read_event_handler;
        r->read_event_handler = ngx_queues_grpc_check_upload;
    }

    ngx_queues_http_op_release(op);

    ngx_http_finalize_request(r, rc);
}


/* rejects a bad prefix without waiting for the data that it announces */

static void
ngx_queues_grpc_check_upload(ngx_http_request_t *r)
{
    size_t                   size;
    ngx_buf_t               *b;
    ngx_queues_api_t        *api;
    ngx_queues_grpc_call_t  *call;
    ngx_queues_http_note_t  *note;

    note = ngx_http_get_module_ctx(r, ngx_queues_module);

    /* nginx may have rejected the request since the event was posted */

    if (note == NULL || note->op == NULL || r->header_sent) {
        return;
    }

    api = note->op->data;
    call = api->transport;
    b = r->request_body->buf;

    if (r->request_body->received == 0
        && b->last - b->start >= NGX_QUEUES_GRPC_PREFIX
        && ngx_queues_grpc_frame_size(&call->decoder, b->start, &size)
           != NGX_OK)
    {
        ngx_queues_grpc_decode_error(api, NGX_DECLINED);
        return;
    }

    r->read_event_handler = call->upload;
    r->read_event_handler(r);
}


static void
ngx_queues_grpc_uploaded(ngx_queues_http_op_t *op)
{
    ngx_queues_api_t *api = op->data;

    ngx_int_t                   rc;
    ngx_queues_grpc_call_t     *call;
    ngx_queues_grpc_decoder_t  *decoder;

    call = api->transport;
    decoder = &call->decoder;

    if (op->body_status == NGX_QUEUES_HTTP_BODY_TOO_LARGE) {
        ngx_queues_grpc_decode_error(api, ngx_queues_grpc_too_large(decoder));
        return;
    }

    if (op->body_status != NGX_QUEUES_HTTP_BODY_OK) {
        (void) ngx_queues_api_request_check(api);
        return;
    }

    decoder->pool = ngx_queues_http_scratch(op);

    rc = decoder->pool
         ? ngx_queues_grpc_decode(decoder, &op->body, call->method->input)
         : NGX_ERROR;

    if (rc != NGX_OK) {
        ngx_queues_grpc_decode_error(api, rc);
        return;
    }

    /* a body that was small only while compressed has not waited for memory */

    if (op->memory.body == 0 && decoder->size > NGX_QUEUES_GRPC_SMALL
        && !ngx_queues_net_buffer_available(api->qmcf->buffer_limit))
    {
        ngx_queues_grpc_busy(api);
        return;
    }

    if (decoder->allocated > NGX_QUEUES_GRPC_SMALL) {
        op->memory.body += decoder->allocated;
        ngx_queues_net_buffer_add(decoder->allocated);
    }

    call->handler(api);
}


void
ngx_queues_grpc_busy(ngx_queues_api_t *api)
{
    api->op->body_status = NGX_QUEUES_HTTP_BODY_BUSY;

    (void) ngx_queues_api_request_check(api);
}


void
ngx_queues_grpc_decode_error(ngx_queues_api_t *api, ngx_int_t rc)
{
    static ngx_str_t  supported = ngx_string("gzip,deflate,identity");

    if (rc == NGX_ERROR
        || (rc == NGX_ABORT
            && ngx_queues_http_add_header(api->op->request,
                                          "grpc-accept-encoding", &supported)
               != NGX_OK))
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_error(api, rc == NGX_ABORT ? NGX_QUEUES_API_UNIMPLEMENTED
                                              : NGX_QUEUES_API_INVALID_ARGUMENT,
                         NULL, "%s", ngx_queues_grpc_call(api)->decoder.error);
}
