
/*
 * Ends a gRPC call: its last message and its status.
 */

#include "ngx_queues_grpc.h"


#define NGX_QUEUES_GRPC_UNKNOWN  2


static void ngx_queues_grpc_fail(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *json);
static void ngx_queues_grpc_stop(ngx_queues_http_op_t *op, ngx_uint_t status);
static void ngx_queues_grpc_set_headers(ngx_http_request_t *r);
static ngx_int_t ngx_queues_grpc_add_error(ngx_http_request_t *r,
    ngx_str_t *json);
static ngx_int_t ngx_queues_grpc_add_message(ngx_http_request_t *r,
    ngx_str_t *raw);
static ngx_int_t ngx_queues_grpc_add_details(ngx_http_request_t *r,
    ngx_uint_t code, ngx_str_t *message, ngx_queues_base_json_value_t *details);
static ngx_int_t ngx_queues_grpc_add_trailer(ngx_http_request_t *r,
    const char *name, u_char *value, size_t len);
static ngx_queues_base_json_value_t ngx_queues_grpc_member(
    ngx_queues_base_json_value_t *object, const char *name);


/* google.rpc.Code, by number */

static const char *const  ngx_queues_grpc_codes[] = {
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED",
    "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED", NULL
};


void
ngx_queues_grpc_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_str_t *json)
{
    u_char                        *start, *end;
    const char                    *error;
    ngx_queues_grpc_call_t        *call;
    ngx_queues_base_json_value_t   object;

    if (status >= NGX_HTTP_BAD_REQUEST) {
        ngx_queues_grpc_fail(api, status, json);
        return;
    }

    if (ngx_queues_base_json_parse(json, &object, &error) != NGX_OK) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                             "The resource's record in Redis is damaged.");
        return;
    }

    start = ngx_queues_grpc_alloc(api,
                                  ngx_queues_grpc_protobuf_size(json->len));
    if (start == NULL) {
        return;
    }

    call = api->transport;
    end = ngx_queues_grpc_from_json(start, call->method->output, &object);

    (void) ngx_pfree(api->op->request->pool, json->data);

    ngx_queues_grpc_finish(api, start, end);
}


u_char *
ngx_queues_grpc_alloc(ngx_queues_api_t *api, size_t size)
{
    u_char  *p;

    p = ngx_queues_api_alloc(api, NGX_QUEUES_GRPC_PREFIX + size);

    return p ? p + NGX_QUEUES_GRPC_PREFIX : NULL;
}


void
ngx_queues_grpc_finish(ngx_queues_api_t *api, u_char *start, u_char *end)
{
    ngx_buf_t           *b;
    ngx_chain_t          out, *chain;
    ngx_http_request_t  *r;

    r = api->op->request;

    ngx_queues_grpc_stop(api->op, NGX_HTTP_OK);

    b = ngx_calloc_buf(r->pool);

    if (b == NULL
        || ngx_queues_grpc_send_header(r) != NGX_OK
        || ngx_queues_grpc_add_trailer(r, "grpc-status", (u_char *) "0", 1)
           != NGX_OK)
    {
        ngx_queues_http_finalize(api->op, NGX_ERROR);
        return;
    }

    b->last_buf = 1;

    out.buf = b;
    out.next = NULL;
    chain = &out;

    if (start) {
        b->pos = start - NGX_QUEUES_GRPC_PREFIX;
        b->last = end;
        b->memory = 1;

        ngx_queues_grpc_write_prefix(b->pos, end);

        chain = ngx_queues_http_buffer_response(r, &out, end - b->pos);
    }

    ngx_queues_http_finalize(api->op, ngx_http_output_filter(r, chain));
}


static void
ngx_queues_grpc_fail(ngx_queues_api_t *api, ngx_uint_t status, ngx_str_t *json)
{
    ngx_int_t            rc;
    ngx_http_request_t  *r;

    r = api->op->request;

    ngx_queues_grpc_stop(api->op, status);

    rc = ngx_queues_grpc_add_error(r, json);

    if (rc == NGX_OK) {
        rc = r->header_sent ? ngx_http_send_special(r, NGX_HTTP_LAST)
                            : ngx_http_send_header(r);
    }

    ngx_queues_http_finalize(api->op, rc);
}


ngx_int_t
ngx_queues_grpc_nginx_error(ngx_http_request_t *r)
{
    if (!ngx_queues_grpc_is_call(r)) {
        return NGX_OK;
    }

    return ngx_queues_grpc_add_error(r, &ngx_queues_http_note(r)->body);
}


/* metrics count the call under the status that REST would have */

static void
ngx_queues_grpc_stop(ngx_queues_http_op_t *op, ngx_uint_t status)
{
    ngx_http_request_t  *r;

    r = op->request;

    ngx_queues_http_unpark(op);
    ngx_queues_http_over(op, status);

    op->answered = 1;
    op->sent = r->connection->sent;

    r->stream->skip_data = 1;
    r->read_event_handler = ngx_http_block_reading;

    ngx_http_set_log_request(r->connection->log, r);
}


ngx_int_t
ngx_queues_grpc_send_header(ngx_http_request_t *r)
{
    ngx_int_t  rc;

    if (r->header_sent) {
        return NGX_OK;
    }

    ngx_queues_grpc_set_headers(r);

    r->expect_trailers = 1;

    rc = ngx_http_send_header(r);

    return (rc == NGX_ERROR || rc > NGX_OK) ? NGX_ERROR : NGX_OK;
}


static void
ngx_queues_grpc_set_headers(ngx_http_request_t *r)
{
    r->disable_not_modified = 1;
    r->err_status = 0;

#if (NGX_HTTP_GZIP)
    r->gzip_tested = 1;
    r->gzip_ok = 0;
#endif

    r->headers_out.status = NGX_HTTP_OK;
    r->headers_out.content_length_n = -1;

    ngx_str_set(&r->headers_out.content_type, "application/grpc");
    r->headers_out.content_type_len = r->headers_out.content_type.len;
    r->headers_out.content_type_lowcase = NULL;
}


static ngx_int_t
ngx_queues_grpc_add_error(ngx_http_request_t *r, ngx_str_t *json)
{
    u_char                        *number;
    ngx_str_t                      name, message;
    ngx_uint_t                     i, code;
    const char                    *reason;
    ngx_queues_base_json_value_t   error, details;

    /* an error in the headers must end the stream without a DATA frame */

    if (!r->header_sent) {
        ngx_queues_grpc_set_headers(r);
        r->header_only = 1;
    }

    number = ngx_pnalloc(r->pool, NGX_INT_T_LEN);

    if (number == NULL
        || ngx_queues_base_json_parse(json, &error, &reason) != NGX_OK)
    {
        return NGX_ERROR;
    }

    error = ngx_queues_grpc_member(&error, "error");
    name = ngx_queues_grpc_member(&error, "status").raw;
    message = ngx_queues_grpc_member(&error, "message").raw;
    details = ngx_queues_grpc_member(&error, "details");

    code = NGX_QUEUES_GRPC_UNKNOWN;

    for (i = 0; ngx_queues_grpc_codes[i]; i++) {
        if (ngx_queues_text_is(&name, ngx_queues_grpc_codes[i])) {
            code = i;
        }
    }

    if (ngx_queues_grpc_add_trailer(r, "grpc-status", number,
                                    ngx_sprintf(number, "%ui", code) - number)
        != NGX_OK
        || ngx_queues_grpc_add_message(r, &message) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_grpc_add_details(r, code, &message, &details);
}


/* ngx_escape_uri() would also encode characters that clients do not decode */

static ngx_int_t
ngx_queues_grpc_add_message(ngx_http_request_t *r, ngx_str_t *raw)
{
    u_char  *text, *end, *p;

    text = ngx_pnalloc(r->pool, 4 * raw->len);
    if (text == NULL) {
        return NGX_ERROR;
    }

    end = ngx_queues_base_json_decode(text, raw);

    for (p = end; text < end; text++) {

        /* HTTP/2 forbids a space at the end of a value */

        if (*text < ' ' || *text > '~' || *text == '%'
            || (*text == ' ' && text + 1 == end))
        {
            p = ngx_sprintf(p, "%%%02Xd", (int) *text);

        } else {
            *p++ = *text;
        }
    }

    return ngx_queues_grpc_add_trailer(r, "grpc-message", end, p - end);
}


/*
 * A google.rpc.Status: code, message, and details as google.protobuf.Any.
 * Every error needs one: without it, Google's Python client reports an
 * exactly-once ack as successful.
 */

static ngx_int_t
ngx_queues_grpc_add_details(ngx_http_request_t *r, ngx_uint_t code,
    ngx_str_t *message, ngx_queues_base_json_value_t *details)
{
    u_char                            *p, *any, *value, *bare;
    ngx_str_t                          status, url, encoded;
    ngx_queues_base_json_iter_t        elements;
    ngx_queues_base_json_value_t       detail;
    const ProtobufCMessageDescriptor  *type;

    status.len = ngx_queues_grpc_protobuf_size(message->len + details->raw.len);

    status.data = ngx_pnalloc(r->pool, status.len);
    if (status.data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_queues_grpc_write_integer(status.data, 1, (int64_t) code);
    p = ngx_queues_grpc_write_text(p, 2, message);
    bare = p;

    ngx_queues_base_json_open(&elements, details);

    while (details->type == NGX_QUEUES_BASE_JSON_ARRAY
           && ngx_queues_base_json_next(&elements, NULL, &detail) == NGX_OK)
    {
        url = ngx_queues_grpc_member(&detail, "@type").raw;

        type = ngx_queues_text_is(&url,
                                  "type.googleapis.com/google.rpc.ErrorInfo")
               ? &ngxq__error_info__descriptor : &ngxq__bad_request__descriptor;

        any = ngx_queues_grpc_open(p, 3);
        p = ngx_queues_grpc_write_text(any, 1, &url);

        value = ngx_queues_grpc_open(p, 2);
        p = ngx_queues_grpc_from_json(value, type, &detail);
        p = ngx_queues_grpc_close(any, ngx_queues_grpc_close(value, p));
    }

    /* clients would take part of a list of failures for the complete one */

    if (p - status.data > NGX_QUEUES_GRPC_STATUS_MAX) {
        p = bare;
    }

    status.len = p - status.data;
    encoded.len = ngx_base64_encoded_length(status.len);

    encoded.data = ngx_pnalloc(r->pool, encoded.len);
    if (encoded.data == NULL) {
        return NGX_ERROR;
    }

    ngx_encode_base64(&encoded, &status);

    return ngx_queues_grpc_add_trailer(r, "grpc-status-details-bin",
                                       encoded.data, encoded.len);
}


/* adds a header instead if those are not yet sent */

static ngx_int_t
ngx_queues_grpc_add_trailer(ngx_http_request_t *r, const char *name,
    u_char *value, size_t len)
{
    ngx_table_elt_t  *h;

    h = ngx_list_push(r->header_sent ? &r->headers_out.trailers
                                     : &r->headers_out.headers);
    if (h == NULL) {
        return NGX_ERROR;
    }

    *h = (ngx_table_elt_t) {
        .hash = 1,
        .key = { ngx_strlen(name), (u_char *) name },
        .value = { len, value }
    };

    return NGX_OK;
}


static ngx_queues_base_json_value_t
ngx_queues_grpc_member(ngx_queues_base_json_value_t *object, const char *name)
{
    ngx_str_t                     key;
    ngx_queues_base_json_iter_t   members;
    ngx_queues_base_json_value_t  value;

    ngx_queues_base_json_open(&members, object);

    while (ngx_queues_base_json_next(&members, &key, &value) == NGX_OK) {
        if (ngx_queues_text_is(&key, name)) {
            return value;
        }
    }

    value.type = NGX_QUEUES_BASE_JSON_NULL;
    ngx_str_set(&value.raw, "");

    return value;
}
