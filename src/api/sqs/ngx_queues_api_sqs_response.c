
/*
 * The envelopes of results and errors.
 */

#include "ngx_queues_api_sqs_settings.h"
#include "../core/ngx_queues_api_sends.h"


#define NGX_QUEUES_SQS_XML     "<?xml version=\"1.0\"?>"
#define NGX_QUEUES_SQS_XMLNS                                                  \
    " xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\""

#define NGX_QUEUES_SQS_STS_XMLNS                                              \
    " xmlns=\"https://sts.amazonaws.com/doc/2011-06-15/\""

#define NGX_QUEUES_SQS_LEGACY  "AWS.SimpleQueueService."

#define ngx_queues_sqs_code(error, status, code)                              \
    [NGX_QUEUES_##error] = { status, ngx_string(code) }

#define ngx_queues_sqs_legacy(error, code)                                    \
    ngx_queues_sqs_code(error, 400, NGX_QUEUES_SQS_LEGACY code)


const ngx_queues_api_code_t  ngx_queues_sqs_codes[NGX_QUEUES_SQS_NERRORS] = {
    ngx_queues_sqs_code(API_INVALID_JSON, 400, "InvalidParameterValue"),
    ngx_queues_sqs_code(API_INVALID_ARGUMENT, 400, "InvalidParameterValue"),
    ngx_queues_sqs_code(API_REQUEST_TOO_LARGE, 400, "InvalidParameterValue"),
    ngx_queues_sqs_code(API_QUEUE_IN_USE, 400, "InvalidParameterValue"),
    ngx_queues_sqs_code(API_UNSUPPORTED_MEDIA_TYPE, 400,
                        "InvalidParameterValue"),
    ngx_queues_sqs_code(API_UNAUTHENTICATED, 401, "AccessDenied"),
    ngx_queues_sqs_code(API_PERMISSION_DENIED, 403, "AccessDenied"),
    ngx_queues_sqs_code(API_NOT_FOUND, 404, "InvalidAddress"),
    ngx_queues_sqs_code(API_METHOD_NOT_ALLOWED, 405, "InvalidAction"),
    ngx_queues_sqs_code(API_QUEUE_EXISTS, 400, "QueueAlreadyExists"),
    ngx_queues_sqs_code(API_RATE_LIMITED, 403, "RequestThrottled"),
    ngx_queues_sqs_code(API_QUEUE_FULL, 403, "RequestThrottled"),
    ngx_queues_sqs_code(API_PROJECT_LIMIT, 403, "RequestThrottled"),
    ngx_queues_sqs_code(API_INTERNAL, 500, "InternalFailure"),
    ngx_queues_sqs_code(API_UNAVAILABLE, 503, "ServiceUnavailable"),

    ngx_queues_sqs_code(SQS_MISSING_PARAMETER, 400, "MissingParameter"),
    ngx_queues_sqs_code(SQS_INVALID_ATTRIBUTE_NAME, 400,
                        "InvalidAttributeName"),
    ngx_queues_sqs_code(SQS_INVALID_ATTRIBUTE_VALUE, 400,
                        "InvalidAttributeValue"),
    ngx_queues_sqs_code(SQS_INVALID_CONTENTS, 400, "InvalidMessageContents"),
    ngx_queues_sqs_code(SQS_INVALID_ACTION, 400, "InvalidAction"),
    ngx_queues_sqs_code(SQS_NO_ACTION, 404, "UnknownOperationException"),
    ngx_queues_sqs_code(SQS_MALFORMED_QUERY, 404, "MalformedQueryString"),
    ngx_queues_sqs_code(SQS_INVALID_HANDLE, 404, "ReceiptHandleIsInvalid"),
    ngx_queues_sqs_code(SQS_RESOURCE_NOT_FOUND, 404,
                        "ResourceNotFoundException"),
    ngx_queues_sqs_code(SQS_NO_SIGNATURE, 403, "MissingAuthenticationToken"),
    ngx_queues_sqs_code(SQS_INCOMPLETE_SIGNATURE, 400, "IncompleteSignature"),
    ngx_queues_sqs_code(SQS_UNKNOWN_KEY, 403, "InvalidClientTokenId"),
    ngx_queues_sqs_code(SQS_WRONG_SIGNATURE, 403, "SignatureDoesNotMatch"),

    ngx_queues_sqs_legacy(API_QUEUE_NOT_FOUND, "NonExistentQueue"),
    ngx_queues_sqs_legacy(SQS_UNSUPPORTED, "UnsupportedOperation"),
    ngx_queues_sqs_legacy(SQS_EMPTY_BATCH, "EmptyBatchRequest"),
    ngx_queues_sqs_legacy(SQS_TOO_MANY_ENTRIES, "TooManyEntriesInBatchRequest"),
    ngx_queues_sqs_legacy(SQS_IDS_NOT_DISTINCT, "BatchEntryIdsNotDistinct"),
    ngx_queues_sqs_legacy(SQS_INVALID_ID, "InvalidBatchEntryId"),
    ngx_queues_sqs_legacy(SQS_BATCH_TOO_LONG, "BatchRequestTooLong")
};


/* the codes whose JSON type has another name */

static const ngx_keyval_t  ngx_queues_sqs_types[] = {
    { ngx_string("NonExistentQueue"), ngx_string("QueueDoesNotExist") },
    { ngx_string("QueueAlreadyExists"), ngx_string("QueueNameExists") },
    { ngx_string("AccessDenied"), ngx_string("AccessDeniedException") },
    { ngx_string("InvalidParameterValue"),
      ngx_string("InvalidParameterValueException") },
    { ngx_string("MissingParameter"),
      ngx_string("MissingRequiredParameterException") },
    { ngx_null_string, ngx_null_string }
};


ngx_str_t *
ngx_queues_sqs_target(ngx_http_request_t *r)
{
    ngx_table_elt_t  *header;

    static ngx_str_t  name = ngx_string("X-Amz-Target");

    header = ngx_queues_api_last_header(&r->headers_in.headers, &name);

    return header ? &header->value : NULL;
}


ngx_str_t
ngx_queues_sqs_content_type(ngx_uint_t xml)
{
    return xml ? (ngx_str_t) ngx_string("text/xml")
               : (ngx_str_t) ngx_string("application/x-amz-json-1.0");
}


static void
ngx_queues_sqs_put_request_id(ngx_queues_sqs_out_t *out, ngx_http_request_t *r)
{
    ngx_str_t  id;

    id.len = NGX_QUEUES_BASE_UUID_LEN;
    id.data = ngx_pnalloc(r->pool, id.len);

    if (id.data == NULL
        || ngx_queues_store_new_id(NULL, id.data) != NGX_OK
        || ngx_queues_http_add_header(r, "x-amzn-RequestId", &id) != NGX_OK)
    {
        out->json.failed = 1;

    } else if (out->xml) {
        ngx_queues_sqs_put_string(out, "RequestId", &id);
    }
}


static void
ngx_queues_sqs_put_action_tag(ngx_queues_sqs_t *sqs, const char *before,
    const char *after)
{
    const ngx_str_t  *action;

    action = &sqs->api->route->path;

    ngx_queues_json_append(&sqs->out.json, before, ngx_strlen(before));
    ngx_queues_json_append(&sqs->out.json, action->data, action->len);
    ngx_queues_json_append(&sqs->out.json, after, ngx_strlen(after));
}


static void
ngx_queues_sqs_open_response(ngx_queues_sqs_t *sqs)
{
    if (sqs->out.xml) {
        ngx_queues_sqs_put_action_tag(sqs, NGX_QUEUES_SQS_XML "<",
                                  (sqs->api->route->flags & NGX_QUEUES_SQS_STS)
                                  ? "Response" NGX_QUEUES_SQS_STS_XMLNS ">"
                                  : "Response" NGX_QUEUES_SQS_XMLNS ">");

    } else {
        ngx_queues_json_object(&sqs->out.json, NULL);
    }
}


static ngx_int_t
ngx_queues_sqs_send_response(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_out_t *out = &sqs->out;

    if (out->xml) {
        ngx_queues_sqs_put_literal(out, "<ResponseMetadata>");
        ngx_queues_sqs_put_request_id(out, sqs->api->op->request);
        ngx_queues_sqs_put_action_tag(sqs, "</ResponseMetadata></",
                                      "Response>");

    } else {
        ngx_queues_sqs_put_request_id(out, sqs->api->op->request);
        ngx_queues_json_end_object(&out->json);
    }

    return ngx_queues_api_respond(sqs->api, NGX_HTTP_OK, &out->json);
}


void
ngx_queues_sqs_open_result(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_open_response(sqs);

    if (sqs->out.xml) {
        ngx_queues_sqs_put_action_tag(sqs, "<", "Result>");
    }
}


ngx_int_t
ngx_queues_sqs_respond(ngx_queues_sqs_t *sqs)
{
    if (sqs->out.xml) {
        ngx_queues_sqs_put_action_tag(sqs, "</", "Result>");
    }

    return ngx_queues_sqs_send_response(sqs);
}


void
ngx_queues_sqs_respond_empty(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_open_response(api->data);
    (void) ngx_queues_sqs_send_response(api->data);
}


ngx_int_t
ngx_queues_sqs_fail(ngx_queues_sqs_t *sqs, ngx_uint_t error, const char *fmt,
    ...)
{
    u_char     buf[NGX_QUEUES_API_MESSAGE_MAX];
    va_list    args;
    ngx_str_t  message;

    va_start(args, fmt);
    message.data = buf;
    message.len = ngx_vslprintf(buf, buf + sizeof(buf), fmt, args) - buf;
    va_end(args);

    if (sqs->entry == NULL) {
        return ngx_queues_api_error(sqs->api, (ngx_queues_api_error_e) error,
                                    NULL, "%V", &message);
    }

    (void) ngx_queues_api_send_rejected(sqs->api, NGX_HTTP_BAD_REQUEST,
                                        NGX_QUEUES_CAUSE_OTHER, &message);

    message.data = ngx_pstrdup(sqs->pool, &message);

    sqs->entry->error = error;
    sqs->entry->message = message.data ? message
                                       : ngx_queues_sqs_codes[error].code;

    return NGX_ERROR;
}


static void
ngx_queues_sqs_put_json_error(ngx_queues_sqs_out_t *out, ngx_http_request_t *r,
    ngx_queues_api_told_t *told, ngx_str_t *fault)
{
    ngx_str_t            type, header;
    const ngx_keyval_t  *renamed;

    type = told->code;

    if (ngx_queues_text_starts(&type, NGX_QUEUES_SQS_LEGACY)) {
        type.data += sizeof(NGX_QUEUES_SQS_LEGACY) - 1;
        type.len -= sizeof(NGX_QUEUES_SQS_LEGACY) - 1;
    }

    for (renamed = ngx_queues_sqs_types; renamed->key.len; renamed++) {
        if (ngx_queues_text_equal(&renamed->key, &type)) {
            type = renamed->value;
        }
    }

    ngx_queues_json_object(&out->json, NULL);
    ngx_queues_json_format(&out->json, "__type", "com.amazonaws.sqs#%V", &type);
    ngx_queues_sqs_put_string(out, "message", &told->message);
    ngx_queues_json_end_object(&out->json);

    header.len = told->code.len + 1 + fault->len;
    header.data = ngx_pnalloc(r->pool, header.len);

    if (header.data) {
        (void) ngx_sprintf(header.data, "%V;%V", &told->code, fault);
    }

    if (header.data == NULL
        || ngx_queues_http_add_header(r, "x-amzn-query-error", &header)
           != NGX_OK)
    {
        out->json.failed = 1;
    }
}


void
ngx_queues_sqs_error(ngx_queues_json_t *body, ngx_queues_api_t *api,
    ngx_queues_api_told_t *told)
{
    ngx_http_request_t *r = told->request;

    ngx_str_t             *fault;
    ngx_queues_sqs_out_t   out = { .json = *body };

    static ngx_str_t  sender = ngx_string("Sender");
    static ngx_str_t  receiver = ngx_string("Receiver");

    fault = told->status < NGX_HTTP_INTERNAL_SERVER_ERROR ? &sender : &receiver;

    out.xml = (ngx_queues_sqs_target(r) == NULL);

    if (out.xml) {
        ngx_queues_sqs_put_literal(&out, NGX_QUEUES_SQS_XML "<ErrorResponse"
                                   NGX_QUEUES_SQS_XMLNS "><Error>");
        ngx_queues_sqs_put_string(&out, "Type", fault);
        ngx_queues_sqs_put_string(&out, "Code", &told->code);
        ngx_queues_sqs_put_string(&out, "Message", &told->message);
        ngx_queues_sqs_put_literal(&out, "</Error>");
        ngx_queues_sqs_put_request_id(&out, r);
        ngx_queues_sqs_put_literal(&out, "</ErrorResponse>");

    } else {
        ngx_queues_sqs_put_json_error(&out, r, told, fault);
        ngx_queues_sqs_put_request_id(&out, r);
    }

    if ((ngx_uint_t) told->error == NGX_QUEUES_SQS_NO_ACTION) {
        out.json.pos = out.json.start;
        ngx_queues_sqs_put_literal(&out, "<UnknownOperationException/>");
    }

    *body = out.json;
}


ngx_int_t
ngx_queues_sqs_error_headers(ngx_http_request_t *r)
{
    r->headers_out.content_type =
        ngx_queues_sqs_content_type(ngx_queues_sqs_target(r) == NULL);
    r->headers_out.content_type_len = r->headers_out.content_type.len;

    return NGX_OK;
}


void
ngx_queues_sqs_store_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t   move;
    const char  *other;

    move = api->route->flags & (NGX_QUEUES_SQS_BY_ARN|NGX_QUEUES_SQS_BY_TASK);
    other = move ? "DestinationArn" : "deadLetterTargetArn in RedrivePolicy";

    switch (result->code) {

    case NGX_QUEUES_STORE_NO_QUEUE:
        ngx_queues_sqs_fail(api->data, move ? NGX_QUEUES_SQS_RESOURCE_NOT_FOUND
                                            : NGX_QUEUES_API_QUEUE_NOT_FOUND,
                            NGX_QUEUES_SQS_NO_SUCH_QUEUE "This project has no "
                            "queue \"%V\".", &api->queue);
        break;

    case NGX_QUEUES_STORE_NO_DEAD_LETTER:
    case NGX_QUEUES_STORE_NO_DESTINATION:
        ngx_queues_sqs_fail(api->data, move ? NGX_QUEUES_SQS_RESOURCE_NOT_FOUND
                                            : NGX_QUEUES_API_INVALID_ARGUMENT,
                            "%s names a queue that does not exist. Create it "
                            "first.", other);
        break;

    case NGX_QUEUES_STORE_DEAD_LETTER_KIND:
    case NGX_QUEUES_STORE_DESTINATION_KIND:
        ngx_queues_sqs_invalid(api->data, "%s must name a queue of the same "
                               "type (standard or FIFO) as \"%V\".", other,
                               &api->queue);
        break;

    case NGX_QUEUES_STORE_DEAD_LETTER_SELF:
    case NGX_QUEUES_STORE_DESTINATION_SELF:
        ngx_queues_sqs_invalid(api->data, "%s must name a queue other than "
                               "\"%V\".", other, &api->queue);
        break;

    case NGX_QUEUES_STORE_IS_FIFO:
        ngx_queues_sqs_fail(api->data, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                            "DeduplicationWindowSeconds must be 0 for a FIFO "
                            "queue, whose window is always 5 minutes.");
        break;

    case NGX_QUEUES_STORE_NOT_FIFO:
        ngx_queues_sqs_fail(api->data, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                            "DeduplicationWindowSeconds cannot be 0 while the "
                            "queue has contentBasedDeduplication. Turn that "
                            "off with the Queues API.");
        break;

    case NGX_QUEUES_STORE_FIFO_FAIR:
    case NGX_QUEUES_STORE_FIFO_GROUP_LIMIT:
        ngx_queues_sqs_fail(api->data, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                            "%s applies only to standard queues. Omit it for a "
                            "FIFO queue.",
                            result->code == NGX_QUEUES_STORE_FIFO_FAIR
                            ? "FairGroups" : "MaxInFlightPerGroup");
        break;

    case NGX_QUEUES_STORE_NOT_FAIR:
        ngx_queues_sqs_fail(api->data, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
                            NGX_QUEUES_SQS_LIMIT_NEEDS_FAIR);
        break;

    case NGX_QUEUES_STORE_NO_DEDUPLICATION:
        ngx_queues_sqs_invalid(api->data, "MessageDeduplicationId is required "
                               "unless the queue has "
                               "ContentBasedDeduplication.");
        break;

    default:
        ngx_queues_api_store_error(api, result);
    }
}
