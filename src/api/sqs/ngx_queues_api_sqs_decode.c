
/*
 * Decodes the requests of both protocols.  QueueUrl may be missing if the path
 * names the queue.  A JSON integer may be written as 5.0 or "5", and the Query
 * protocol also takes plural names.  Its responses are XML, whatever the Accept
 * header says.
 */

#include "ngx_queues_api_sqs_decode.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/json/ngx_queues_base_proto.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../base/url/ngx_queues_base_path.h"


/* the structures that can have a member; they also bound the recursion */
#define NGX_QUEUES_SQS_IN_REQUEST  1
#define NGX_QUEUES_SQS_IN_ENTRY    2
#define NGX_QUEUES_SQS_IN_BOTH     3
#define NGX_QUEUES_SQS_IN_VALUE    4

#define ngx_queues_sqs_member(id, json, query, shape, scope)                  \
    { NGX_QUEUES_SQS_##id, NGX_QUEUES_SQS_SHAPE_##shape,                      \
      NGX_QUEUES_SQS_IN_##scope, { ngx_string(json), ngx_string(query) } }

#define ngx_queues_sqs_scalar(id, name, shape, scope)                         \
    ngx_queues_sqs_member(id, name, name, shape, scope)


typedef enum {
    NGX_QUEUES_SQS_SHAPE_STRING = 0,
    NGX_QUEUES_SQS_SHAPE_INTEGER,
    NGX_QUEUES_SQS_SHAPE_LIST,           /* of strings */
    NGX_QUEUES_SQS_SHAPE_MAP,            /* of strings */
    NGX_QUEUES_SQS_SHAPE_BATCH,          /* a list of entries */
    NGX_QUEUES_SQS_SHAPE_TYPED           /* a map of typed values */
} ngx_queues_sqs_shape_e;


typedef struct {
    ngx_queues_sqs_member_e  id;
    ngx_queues_sqs_shape_e   shape;
    ngx_uint_t               scope;
    ngx_str_t                names[2];   /* JSON, Query */
} ngx_queues_sqs_member_t;


static ngx_int_t ngx_queues_sqs_json_structure(
    ngx_queues_sqs_decoder_t *decoder, ngx_queues_base_json_value_t *object,
    ngx_queues_sqs_param_t *parent, ngx_uint_t scope);


static const ngx_queues_sqs_member_t  ngx_queues_sqs_members[] = {
    ngx_queues_sqs_scalar(QUEUE_URL, "QueueUrl", STRING, REQUEST),
    ngx_queues_sqs_scalar(ID, "Id", STRING, ENTRY),
    ngx_queues_sqs_scalar(MESSAGE_BODY, "MessageBody", STRING, BOTH),
    ngx_queues_sqs_scalar(RECEIPT_HANDLE, "ReceiptHandle", STRING, BOTH),
    ngx_queues_sqs_scalar(MAX_MESSAGES, "MaxNumberOfMessages", INTEGER,
                          REQUEST),
    ngx_queues_sqs_scalar(WAIT_TIME, "WaitTimeSeconds", INTEGER, REQUEST),
    ngx_queues_sqs_scalar(VISIBILITY_TIMEOUT, "VisibilityTimeout", INTEGER,
                          BOTH),
    ngx_queues_sqs_scalar(ACTION, "Action", STRING, REQUEST),
    ngx_queues_sqs_scalar(DELAY, "DelaySeconds", INTEGER, BOTH),
    ngx_queues_sqs_scalar(GROUP_ID, "MessageGroupId", STRING, BOTH),
    ngx_queues_sqs_scalar(DEDUPLICATION_ID, "MessageDeduplicationId", STRING,
                          BOTH),
    ngx_queues_sqs_scalar(DATA_TYPE, "DataType", STRING, VALUE),
    ngx_queues_sqs_scalar(STRING_VALUE, "StringValue", STRING, VALUE),
    ngx_queues_sqs_scalar(BINARY_VALUE, "BinaryValue", STRING, VALUE),
    ngx_queues_sqs_scalar(ATTEMPT_ID, "ReceiveRequestAttemptId", STRING,
                          REQUEST),
    ngx_queues_sqs_scalar(QUEUE_NAME, "QueueName", STRING, REQUEST),
    ngx_queues_sqs_scalar(NAME_PREFIX, "QueueNamePrefix", STRING, REQUEST),
    ngx_queues_sqs_scalar(MAX_RESULTS, "MaxResults", INTEGER, REQUEST),
    ngx_queues_sqs_scalar(NEXT_TOKEN, "NextToken", STRING, REQUEST),
    ngx_queues_sqs_scalar(LABEL, "Label", STRING, REQUEST),
    ngx_queues_sqs_scalar(SOURCE_ARN, "SourceArn", STRING, REQUEST),
    ngx_queues_sqs_scalar(DESTINATION_ARN, "DestinationArn", STRING, REQUEST),
    ngx_queues_sqs_scalar(MAX_RATE, "MaxNumberOfMessagesPerSecond", INTEGER,
                          REQUEST),
    ngx_queues_sqs_scalar(TASK_HANDLE, "TaskHandle", STRING, REQUEST),

    ngx_queues_sqs_member(ENTRIES, "Entries", "SendMessageBatchRequestEntry",
                          BATCH, REQUEST),
    ngx_queues_sqs_member(ENTRIES, "Entries", "DeleteMessageBatchRequestEntry",
                          BATCH, REQUEST),
    ngx_queues_sqs_member(ENTRIES, "Entries",
                          "ChangeMessageVisibilityBatchRequestEntry", BATCH,
                          REQUEST),
    ngx_queues_sqs_member(MESSAGE_ATTRIBUTES, "MessageAttributes",
                          "MessageAttribute", TYPED, BOTH),
    ngx_queues_sqs_member(SYSTEM_ATTRIBUTES, "MessageSystemAttributes",
                          "MessageSystemAttribute", TYPED, BOTH),
    ngx_queues_sqs_member(ATTRIBUTE_NAMES, "AttributeNames", "AttributeName",
                          LIST, REQUEST),
    ngx_queues_sqs_member(MESSAGE_ATTRIBUTE_NAMES, "MessageAttributeNames",
                          "MessageAttributeName", LIST, REQUEST),
    ngx_queues_sqs_member(SYSTEM_ATTRIBUTE_NAMES, "MessageSystemAttributeNames",
                          "MessageSystemAttributeName", LIST, REQUEST),
    ngx_queues_sqs_member(ATTRIBUTES, "Attributes", "Attribute", MAP, REQUEST),
    ngx_queues_sqs_member(TAGS, "Tags", "Tag", MAP, REQUEST),
    ngx_queues_sqs_member(TAGS, "tags", "Tags", MAP, REQUEST),
    ngx_queues_sqs_member(TAG_KEYS, "TagKeys", "TagKey", LIST, REQUEST),
    ngx_queues_sqs_member(ACCOUNT_IDS, "AWSAccountIds", "AWSAccountId", LIST,
                          REQUEST),
    ngx_queues_sqs_member(ACTIONS, "Actions", "ActionName", LIST, REQUEST),
    ngx_queues_sqs_member(STRING_LIST, "StringListValues", "StringListValue",
                          LIST, VALUE),
    ngx_queues_sqs_member(BINARY_LIST, "BinaryListValues", "BinaryListValue",
                          LIST, VALUE),

    { .id = NGX_QUEUES_SQS_NO_MEMBER }
};


ngx_queues_sqs_param_t *
ngx_queues_sqs_param(ngx_queues_sqs_param_t *parent,
    ngx_queues_sqs_member_e member)
{
    ngx_queues_sqs_param_t  *param;

    static ngx_queues_sqs_param_t  absent;

    for (param = parent->children; param; param = param->next) {
        if (param->key == (ngx_uint_t) member) {
            return param;
        }
    }

    return &absent;
}


const ngx_str_t *
ngx_queues_sqs_member_name(ngx_queues_sqs_member_e member)
{
    const ngx_queues_sqs_member_t  *row;

    for (row = ngx_queues_sqs_members; row->id != member; row++) {
        /* void */
    }

    return &row->names[0];
}


static const ngx_queues_sqs_member_t *
ngx_queues_sqs_find_member(ngx_str_t *name, ngx_uint_t query, ngx_uint_t scope)
{
    const ngx_queues_sqs_member_t  *row;

    for (row = ngx_queues_sqs_members; row->scope; row++) {
        if (ngx_queues_text_equal(&row->names[query], name)) {
            return (row->scope & scope) ? row : NULL;
        }
    }

    return NULL;
}


static ngx_int_t
ngx_queues_sqs_broken(ngx_queues_sqs_decoder_t *decoder, const char *error)
{
    decoder->error = error;

    return NGX_DECLINED;
}


/* finds or adds a child; NGX_DONE if the parent is full and it is dropped */

static ngx_int_t
ngx_queues_sqs_child(ngx_queues_sqs_decoder_t *decoder,
    ngx_queues_sqs_param_t *parent, ngx_queues_sqs_shape_e shape,
    ngx_uint_t key, ngx_queues_sqs_param_t **child)
{
    ngx_queues_sqs_param_t  **link;

    link = &parent->children;

    while (*link && (*link)->key < key) {
        link = &(*link)->next;
    }

    if (*link && (*link)->key == key) {
        *child = *link;
        return NGX_OK;
    }

    if (shape >= NGX_QUEUES_SQS_SHAPE_BATCH
        && parent->count > NGX_QUEUES_SQS_ITEMS_MAX)
    {
        return NGX_DONE;
    }

    if (parent->count == NGX_QUEUES_SQS_LIST_MAX) {
        return ngx_queues_sqs_broken(decoder, "exceeds the limit of 100 items");
    }

    *child = ngx_pcalloc(decoder->pool, sizeof(ngx_queues_sqs_param_t));
    if (*child == NULL) {
        return NGX_ERROR;
    }

    (*child)->key = key;
    (*child)->next = *link;
    *link = *child;

    parent->count++;

    return NGX_OK;
}


static ngx_str_t
ngx_queues_sqs_json_text(ngx_queues_sqs_decoder_t *decoder, ngx_str_t *raw)
{
    u_char  *start;

    start = decoder->free;
    decoder->free = ngx_queues_base_json_decode(start, raw);

    return (ngx_str_t) { decoder->free - start, start };
}


static ngx_int_t
ngx_queues_sqs_json_scalar(ngx_queues_sqs_decoder_t *decoder,
    ngx_queues_sqs_shape_e shape, ngx_queues_base_json_value_t *value,
    ngx_queues_sqs_param_t *param)
{
    u_char   *p;
    int64_t   n;

    /* SDKs of untyped languages pass on numbers as strings, and the reverse */

    if (value->type > NGX_QUEUES_BASE_JSON_STRING
        || (value->type != NGX_QUEUES_BASE_JSON_STRING
            && shape != NGX_QUEUES_SQS_SHAPE_INTEGER
            && shape != NGX_QUEUES_SQS_SHAPE_MAP))
    {
        return ngx_queues_sqs_broken(decoder,
                                     shape == NGX_QUEUES_SQS_SHAPE_INTEGER
                                     ? "must be an integer"
                                     : "accepts only strings");
    }

    param->json = value->raw;
    param->value = ngx_queues_sqs_json_text(decoder, &value->raw);

    /* an integer with a fraction or an exponent, such as 5.0 */

    if (shape == NGX_QUEUES_SQS_SHAPE_INTEGER
        && value->type == NGX_QUEUES_BASE_JSON_NUMBER
        && ngx_queues_base_json_integer(value, &n) != NGX_OK
        && ngx_queues_base_proto_integer(value, 0, INT64_MAX, &n) == NGX_OK)
    {
        p = ngx_pnalloc(decoder->pool, NGX_QUEUES_BASE_DECIMAL_MAX);
        if (p == NULL) {
            return NGX_ERROR;
        }

        param->value.data = p;
        param->value.len = ngx_queues_base_decimal_print(p, n) - p;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_json_items(ngx_queues_sqs_decoder_t *decoder,
    const ngx_queues_sqs_member_t *member,
    ngx_queues_base_json_value_t *container, ngx_queues_sqs_param_t *parent)
{
    ngx_int_t                      rc;
    ngx_str_t                      key;
    ngx_uint_t                     map;
    ngx_queues_sqs_param_t        *item;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    map = member->shape == NGX_QUEUES_SQS_SHAPE_MAP
          || member->shape == NGX_QUEUES_SQS_SHAPE_TYPED;

    /* PHP encodes an empty map as an array */

    if (container->type != (map ? NGX_QUEUES_BASE_JSON_OBJECT
                                : NGX_QUEUES_BASE_JSON_ARRAY)
        && (container->type != NGX_QUEUES_BASE_JSON_ARRAY
            || !ngx_queues_text_is(&container->raw, "[]")))
    {
        return ngx_queues_sqs_broken(decoder, map ? "must be an object"
                                                  : "must be an array");
    }

    ngx_queues_base_json_open(&it, container);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {

        if (value.type == NGX_QUEUES_BASE_JSON_NULL) {
            continue;
        }

        decoder->subject = member->names[0];

        rc = ngx_queues_sqs_child(decoder, parent, member->shape,
                                  parent->count + 1, &item);
        if (rc != NGX_OK) {
            return rc == NGX_DONE ? NGX_OK : rc;
        }

        if (map) {
            item->name = ngx_queues_sqs_json_text(decoder, &key);
        }

        if (member->shape < NGX_QUEUES_SQS_SHAPE_BATCH) {
            rc = ngx_queues_sqs_json_scalar(decoder, member->shape, &value,
                                            item);

        } else if (value.type == NGX_QUEUES_BASE_JSON_OBJECT) {
            rc = ngx_queues_sqs_json_structure(decoder, &value, item,
                                               map ? NGX_QUEUES_SQS_IN_VALUE
                                                   : NGX_QUEUES_SQS_IN_ENTRY);

        } else {
            rc = ngx_queues_sqs_broken(decoder, "accepts only objects");
        }

        if (rc != NGX_OK) {
            return rc;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_json_structure(ngx_queues_sqs_decoder_t *decoder,
    ngx_queues_base_json_value_t *object, ngx_queues_sqs_param_t *parent,
    ngx_uint_t scope)
{
    ngx_int_t                       rc;
    ngx_str_t                       key;
    ngx_queues_sqs_param_t         *param;
    ngx_queues_base_json_iter_t     it;
    ngx_queues_base_json_value_t    value;
    const ngx_queues_sqs_member_t  *member;

    ngx_queues_base_json_open(&it, object);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {

        decoder->subject = ngx_queues_sqs_json_text(decoder, &key);
        member = ngx_queues_sqs_find_member(&decoder->subject, 0, scope);

        if (member == NULL || value.type == NGX_QUEUES_BASE_JSON_NULL) {
            continue;
        }

        rc = ngx_queues_sqs_child(decoder, parent, NGX_QUEUES_SQS_SHAPE_MAP,
                                  member->id, &param);
        if (rc != NGX_OK) {
            return rc;
        }

        if (param->value.data || param->count) {
            return ngx_queues_sqs_broken(decoder, "must be given only once");
        }

        rc = member->shape < NGX_QUEUES_SQS_SHAPE_LIST
             ? ngx_queues_sqs_json_scalar(decoder, member->shape, &value, param)
             : ngx_queues_sqs_json_items(decoder, member, &value, param);

        if (rc != NGX_OK) {
            return rc;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_sqs_decode_json(ngx_queues_sqs_decoder_t *decoder, ngx_str_t *text,
    ngx_queues_sqs_param_t *root)
{
    ngx_queues_base_json_value_t  body;

    if (text->len == 0) {
        return NGX_OK;
    }

    ngx_str_set(&decoder->subject, "The body must be a JSON object:");

    if (ngx_queues_base_json_parse(text, &body, &decoder->error) != NGX_OK) {
        return NGX_DECLINED;
    }

    if (body.type != NGX_QUEUES_BASE_JSON_OBJECT) {
        return ngx_queues_sqs_broken(decoder, "found another type");
    }

    decoder->free = ngx_pnalloc(decoder->pool, text->len);
    if (decoder->free == NULL) {
        return NGX_ERROR;
    }

    return ngx_queues_sqs_json_structure(decoder, &body, root,
                                         NGX_QUEUES_SQS_IN_REQUEST);
}


/* removes the leading index from a path; a single item may omit it */

static ngx_int_t
ngx_queues_sqs_form_index(ngx_str_t *path)
{
    uint64_t   index;
    ngx_str_t  word;

    if (path->len == 0 || path->data[0] > '9'
        || ngx_queues_base_word(path, '.', &word) != NGX_OK)
    {
        return 0;
    }

    return (ngx_queues_base_decimal_parse(&word, &index) == NGX_OK
            && index <= NGX_MAX_INT32_VALUE) ? (ngx_int_t) index : NGX_ERROR;
}


/* finds the string that a dotted path names; NGX_DONE if it is to be ignored */

static ngx_int_t
ngx_queues_sqs_form_target(ngx_queues_sqs_decoder_t *decoder, ngx_str_t path,
    ngx_str_t *value, ngx_queues_sqs_param_t *param, ngx_uint_t scope,
    ngx_str_t **target)
{
    ngx_int_t                       rc, index;
    ngx_str_t                       word;
    const ngx_queues_sqs_member_t  *member;

    if (ngx_queues_base_word(&path, '.', &word) != NGX_OK) {
        return NGX_DONE;
    }

    member = ngx_queues_sqs_find_member(&word, 1, scope);

    /* some clients use the plural name that a list or map has in JSON */

    if (member == NULL) {
        member = ngx_queues_sqs_find_member(&word, 0, scope);
    }

    if (member == NULL) {
        return NGX_DONE;
    }

    rc = ngx_queues_sqs_child(decoder, param, NGX_QUEUES_SQS_SHAPE_MAP,
                              member->id, &param);
    if (rc != NGX_OK) {
        return rc;
    }

    if (member->shape >= NGX_QUEUES_SQS_SHAPE_LIST) {

        /* a bare name without a value stands for an empty list or map */

        if (path.len == 0
            && (value->len == 0 || member->shape != NGX_QUEUES_SQS_SHAPE_LIST))
        {
            return NGX_DONE;
        }

        index = ngx_queues_sqs_form_index(&path);
        if (index == NGX_ERROR) {
            return ngx_queues_sqs_broken(decoder, "needs a positive index");
        }

        rc = ngx_queues_sqs_child(decoder, param, member->shape, index, &param);
        if (rc != NGX_OK) {
            return rc;
        }
    }

    *target = &param->value;

    if (member->shape <= NGX_QUEUES_SQS_SHAPE_LIST) {
        return path.len ? NGX_DONE : NGX_OK;
    }

    if (member->shape == NGX_QUEUES_SQS_SHAPE_BATCH) {
        return ngx_queues_sqs_form_target(decoder, path, value, param,
                                          NGX_QUEUES_SQS_IN_ENTRY, target);
    }

    if (ngx_queues_text_is(&path, "Name") || ngx_queues_text_is(&path, "Key")) {
        *target = &param->name;
        return NGX_OK;
    }

    if (ngx_queues_base_word(&path, '.', &word) != NGX_OK
        || !ngx_queues_text_is(&word, "Value"))
    {
        return NGX_DONE;
    }

    if (member->shape == NGX_QUEUES_SQS_SHAPE_MAP) {
        return path.len ? NGX_DONE : NGX_OK;
    }

    return ngx_queues_sqs_form_target(decoder, path, value, param,
                                      NGX_QUEUES_SQS_IN_VALUE, target);
}


ngx_int_t
ngx_queues_sqs_decode_form(ngx_queues_sqs_decoder_t *decoder, ngx_str_t *text,
    ngx_queues_sqs_param_t *root)
{
    ngx_int_t                rc;
    ngx_str_t                value, *target;
    ngx_queues_base_query_t  form;

    if (text->len == 0) {
        return NGX_OK;
    }

    decoder->free = ngx_pnalloc(decoder->pool, text->len);
    if (decoder->free == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_base_query_open(&form, text, 1, decoder->free);

    for ( ;; ) {
        rc = ngx_queues_base_query_next(&form, &decoder->subject, &value);

        if (rc == NGX_DONE) {
            return NGX_OK;
        }

        if (rc != NGX_OK) {
            return NGX_ABORT;
        }

        rc = ngx_queues_sqs_form_target(decoder, decoder->subject, &value, root,
                                        NGX_QUEUES_SQS_IN_REQUEST, &target);
        if (rc == NGX_DONE) {
            continue;
        }

        if (rc != NGX_OK) {
            return rc;
        }

        if (target->data && !ngx_queues_text_equal(target, &value)) {
            return ngx_queues_sqs_broken(decoder, "must be given only once");
        }

        *target = value;
    }
}
