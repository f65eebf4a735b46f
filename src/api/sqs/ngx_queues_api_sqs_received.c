
/*
 * Writes received messages with the attributes that the request selects.
 *
 * A FIFO message that was sent without a deduplication id shows its body's
 * SHA-256 as that id.  Digests cover the delivered text, after forbidden
 * characters are replaced.
 */

#include "ngx_queues_api_sqs_message.h"


/* estimated bytes of a message without its body and attributes */
#define NGX_QUEUES_SQS_MESSAGE_OVERHEAD  256


typedef enum {
    NGX_QUEUES_SQS_SYSTEM_SENDER = 0,
    NGX_QUEUES_SQS_SYSTEM_SENT,
    NGX_QUEUES_SQS_SYSTEM_COUNT,
    NGX_QUEUES_SQS_SYSTEM_FIRST_RECEIVE,
    NGX_QUEUES_SQS_SYSTEM_SEQUENCE,
    NGX_QUEUES_SQS_SYSTEM_DEDUPLICATION,
    NGX_QUEUES_SQS_SYSTEM_GROUP,
    NGX_QUEUES_SQS_SYSTEM_TRACE,
    NGX_QUEUES_SQS_SYSTEM_SOURCE,
    NGX_QUEUES_SQS_NSYSTEM
} ngx_queues_sqs_system_e;


typedef struct {
    ngx_queues_store_message_t   *stored;
    ngx_str_t                     body;          /* decoded */
    ngx_str_t                    *source;
    ngx_queues_sqs_attributes_t   attributes;
} ngx_queues_sqs_received_t;


static const ngx_str_t  ngx_queues_sqs_system_names[] = {
    ngx_string("SenderId"),
    ngx_string("SentTimestamp"),
    ngx_string("ApproximateReceiveCount"),
    ngx_string("ApproximateFirstReceiveTimestamp"),
    ngx_string("SequenceNumber"),
    ngx_string("MessageDeduplicationId"),
    ngx_string("MessageGroupId"),
    ngx_string("AWSTraceHeader"),
    ngx_string("DeadLetterQueueSourceArn")
};


static ngx_uint_t
ngx_queues_sqs_named_system(ngx_queues_sqs_t *sqs, ngx_queues_sqs_member_e list)
{
    ngx_uint_t               i, mask;
    ngx_queues_sqs_param_t  *name;

    name = ngx_queues_sqs_param(&sqs->params, list)->children;

    for (mask = 0; name; name = name->next) {
        for (i = 0; i < NGX_QUEUES_SQS_NSYSTEM; i++) {

            if (ngx_queues_text_is(&name->value, "All")
                || ngx_queues_text_equal(&name->value,
                                         &ngx_queues_sqs_system_names[i]))
            {
                mask |= 1 << i;
            }
        }
    }

    return mask;
}


static ngx_uint_t
ngx_queues_sqs_wanted_system(ngx_queues_sqs_t *sqs)
{
    return ngx_queues_sqs_named_system(sqs, NGX_QUEUES_SQS_ATTRIBUTE_NAMES)
           | ngx_queues_sqs_named_system(sqs,
                                         NGX_QUEUES_SQS_SYSTEM_ATTRIBUTE_NAMES);
}


ngx_uint_t
ngx_queues_sqs_wants_sources(ngx_queues_sqs_t *sqs)
{
    return (ngx_queues_sqs_wanted_system(sqs) >> NGX_QUEUES_SQS_SYSTEM_SOURCE)
           & 1;
}


/* empty if the message does not have the attribute */

static ngx_str_t
ngx_queues_sqs_system_value(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_received_t *message, ngx_uint_t attribute, u_char *buf)
{
    ngx_queues_store_message_t *stored = message->stored;

    u_char  *p, hash[NGX_QUEUES_STORE_HASH_SIZE];

    p = buf;

    switch (attribute) {

    case NGX_QUEUES_SQS_SYSTEM_SENDER:
        return (ngx_str_t) ngx_string(NGX_QUEUES_SQS_ACCOUNT);

    case NGX_QUEUES_SQS_SYSTEM_SENT:
        p = ngx_queues_base_decimal_print(p, stored->origin.spot.major);
        break;

    case NGX_QUEUES_SQS_SYSTEM_COUNT:
        p = ngx_queues_base_decimal_print(p, stored->count
                       + (stored->origin.source ? stored->origin.receives : 0));
        break;

    case NGX_QUEUES_SQS_SYSTEM_FIRST_RECEIVE:
        p = ngx_queues_base_decimal_print(p, stored->first);
        break;

    case NGX_QUEUES_SQS_SYSTEM_SEQUENCE:
        if (stored->group.len) {
            p = ngx_queues_sqs_sequence_number(p, &stored->origin.spot);
        }

        break;

    case NGX_QUEUES_SQS_SYSTEM_DEDUPLICATION:

        /* with its original id, a copy sent back would be a duplicate */

        if (stored->moved) {
            p = ngx_queues_store_message_id(p, &stored->origin.place,
                                            &stored->origin.spot);
            break;
        }

        if (message->attributes.deduplication_id.len || !stored->group.len) {
            return message->attributes.deduplication_id;
        }

        ngx_queues_sqs_sha256(sqs, &message->body, hash);
        p = ngx_hex_dump(p, hash, sizeof(hash));
        break;

    case NGX_QUEUES_SQS_SYSTEM_GROUP:
        return stored->group.len ? stored->group : message->attributes.group_id;

    case NGX_QUEUES_SQS_SYSTEM_TRACE:
        return message->attributes.trace_header;

    default: /* NGX_QUEUES_SQS_SYSTEM_SOURCE */
        if (message->source && message->source->data) {
            return ngx_queues_sqs_arn(sqs, message->source, buf);
        }
    }

    return (ngx_str_t) { p - buf, buf };
}


static void
ngx_queues_sqs_put_system(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_received_t *message, ngx_uint_t wanted)
{
    u_char                       buf[NGX_QUEUES_SQS_ARN_MAX];
    ngx_str_t                    value;
    ngx_uint_t                   i;
    ngx_queues_sqs_collection_t  map = { "Attributes", "Attribute", "Name", 0 };

    for (i = 0; i < NGX_QUEUES_SQS_NSYSTEM; i++) {

        if (wanted & (1 << i)) {
            value = ngx_queues_sqs_system_value(sqs, message, i, buf);

            if (value.len) {
                ngx_queues_sqs_put_item(&sqs->out, &map,
                                        &ngx_queues_sqs_system_names[i],
                                        &value);
            }
        }
    }

    ngx_queues_sqs_close_collection(&sqs->out, &map);
}


static ngx_uint_t
ngx_queues_sqs_is_selected(ngx_queues_sqs_param_t *selector, ngx_str_t *name)
{
    ngx_str_t  *text;

    for ( /* void */ ; selector; selector = selector->next) {
        text = &selector->value;

        if (ngx_queues_text_is(text, "All")
            || ngx_queues_text_is(text, "*")
            || ngx_queues_text_equal(text, name)
            || (text->len >= 2 && name->len >= text->len - 2
                && ngx_memcmp(text->data + text->len - 2, ".*", 2) == 0
                && ngx_memcmp(text->data, name->data, text->len - 2) == 0))
        {
            return 1;
        }
    }

    return 0;
}


static void
ngx_queues_sqs_put_selected(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_attributes_t *attributes, ngx_queues_sqs_param_t *selectors)
{
    ngx_uint_t                   i;
    ngx_queues_sqs_attribute_t   item;
    ngx_queues_sqs_collection_t  map = {
        "MessageAttributes", "MessageAttribute", "Name", 0
    };

    for (i = 0; i < attributes->count; i++) {
        item = attributes->items[i];

        if (!ngx_queues_sqs_is_selected(selectors, &item.name)) {
            continue;
        }

        attributes->items[map.count] = item;

        ngx_queues_sqs_open_item(out, &map, &item.name);
        ngx_queues_sqs_put_string(out, ngx_queues_sqs_is_binary(&item)
                                       ? "BinaryValue" : "StringValue",
                                  &item.value);
        ngx_queues_sqs_put_string(out, "DataType", &item.type);
        ngx_queues_sqs_close_item(out, &map);
    }

    ngx_queues_sqs_close_collection(out, &map);

    attributes->count = map.count;

    ngx_queues_sqs_put_attributes_md5(out, "MD5OfMessageAttributes",
                                      attributes);
}


static void
ngx_queues_sqs_put_ids(ngx_queues_sqs_t *sqs, ngx_queues_store_result_t *result,
    ngx_queues_store_message_t *stored)
{
    u_char                    *end, buf[NGX_QUEUES_BASE_HANDLE_TEXT_MAX];
    ngx_queues_base_handle_t   handle = {
        .project = sqs->api->project,
        .queue = result->place.queue,
        .generation = result->place.generation,
        .spot = stored->spot,
        .token = result->token
    };

    end = ngx_queues_store_message_id(buf, &stored->origin.place,
                                      &stored->origin.spot);
    ngx_queues_sqs_put_verbatim(&sqs->out, "MessageId", buf, end);

    end = ngx_queues_base_handle_print(sqs->api->qmcf->handle_keys[0], &handle,
                                       buf);
    if (end == NULL) {
        sqs->out.json.failed = 1;
        return;
    }

    ngx_queues_sqs_put_verbatim(&sqs->out, "ReceiptHandle", buf, end);
}


/* the digest covers the delivered text, after any replacements */

static void
ngx_queues_sqs_put_body(ngx_queues_sqs_out_t *out, ngx_str_t *json,
    ngx_str_t body)
{
    ngx_uint_t  replaced;

    /* in JSON, only an escape can stand for a lone surrogate */

    replaced = (out->xml || body.len != json->len)
               && ngx_queues_sqs_sanitize(out, &body);

    ngx_queues_sqs_put_md5(out, "MD5OfBody", &body);

    if (out->xml || replaced) {
        ngx_queues_sqs_put_string(out, "Body", &body);

    } else {
        ngx_queues_sqs_put_verbatim(out, "Body", json->data,
                                    json->data + json->len);
    }

    if (replaced) {
        (void) ngx_pfree(out->json.pool, body.data);
    }
}


void
ngx_queues_sqs_put_messages(ngx_queues_sqs_t *sqs,
    ngx_queues_store_result_t *result, ngx_str_t *sources)
{
    ngx_queues_store_received_t *received = result->reply;

    size_t                        size;
    ngx_uint_t                    i, system;
    ngx_queues_sqs_param_t       *names;
    ngx_queues_sqs_received_t     message;
    ngx_queues_sqs_collection_t   list = { "Messages", "Message", NULL, 0 };

    system = ngx_queues_sqs_wanted_system(sqs);
    names = ngx_queues_sqs_param(&sqs->params,
                                 NGX_QUEUES_SQS_MESSAGE_ATTRIBUTE_NAMES);

    for (i = 0, size = 0; i < received->nmessages; i++) {
        size += NGX_QUEUES_SQS_MESSAGE_OVERHEAD
                + received->messages[i].body.len;
    }

    sqs->out.json.hint = size;

    ngx_queues_sqs_open_result(sqs);

    for (i = 0; i < received->nmessages; i++) {
        message.stored = &received->messages[i];
        message.source = sources ? &sources[i] : NULL;
        message.body = ngx_queues_sqs_unescape(sqs, &message.stored->body);

        ngx_queues_sqs_open_item(&sqs->out, &list, NULL);
        ngx_queues_sqs_put_ids(sqs, result, message.stored);
        ngx_queues_sqs_put_body(&sqs->out, &message.stored->body, message.body);

        if (system || names->count) {
            ngx_queues_sqs_unpack_attributes(sqs, &message.stored->attributes,
                                             &message.attributes);
            ngx_queues_sqs_put_system(sqs, &message, system);
            ngx_queues_sqs_put_selected(&sqs->out, &message.attributes,
                                        names->children);
        }

        ngx_queues_sqs_close_item(&sqs->out, &list);
    }

    ngx_queues_sqs_close_collection(&sqs->out, &list);
}
