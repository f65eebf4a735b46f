
/*
 * Converts a published message to its stored form, which omits empty fields.
 * Strings are decoded in place, because nothing reads the request again.
 */

#include "ngx_queues_api_pubsub_message.h"
#include "../../base/message/ngx_queues_base_attribute.h"
#include "../../base/text/ngx_queues_base_base64.h"


/* more than a message may have attributes, for few to share a slot */
#define NGX_QUEUES_API_PUBLISH_SLOTS  256

#define ngx_queues_api_publish_length(ctx)                                    \
    ((size_t) ((ctx)->out.pos - (ctx)->out.start))


/* a hash set of a message's attribute keys; slots have key numbers from 1 */
typedef struct {
    ngx_uint_t                   n;
    ngx_str_t                    keys[NGX_QUEUES_BASE_ATTRIBUTES_MAX];
    u_char                       slots[NGX_QUEUES_API_PUBLISH_SLOTS];
} ngx_queues_api_publish_keys_t;


const ngx_queues_api_field_t  ngx_queues_api_publish_message_fields[] = {
    ngx_queues_api_field("data", ngx_queues_api_read_later,
                         ngx_queues_api_publish_t, data,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("attributes", ngx_queues_api_read_later,
                         ngx_queues_api_publish_t, attributes,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("orderingKey", ngx_queues_api_read_later,
                         ngx_queues_api_publish_t, key,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_pubsub_ignored("messageId"),
    ngx_queues_api_pubsub_ignored("publishTime"),
    ngx_queues_api_null_field
};


static void
ngx_queues_api_publish_encode(u_char *p, ngx_str_t bytes)
{
    size_t     done;
    ngx_str_t  text;

    done = ngx_queues_base_base64_encode_blocks(p, bytes.data, bytes.len);

    text.data = p + ngx_queues_base_base64_length(done);
    bytes.data += done;
    bytes.len -= done;

    ngx_encode_base64(&text, &bytes);
}


static ngx_int_t
ngx_queues_api_publish_data(ngx_queues_api_publish_t *ctx)
{
    u_char                        *p;
    size_t                         size;
    ngx_int_t                      rc;
    ngx_str_t                      text;
    ngx_queues_base_json_value_t  *value;

    value = &ctx->data.value;
    text = value->raw;
    size = ctx->binary ? text.len : 0;
    rc = NGX_DONE;

    if (!ctx->binary && !ngx_queues_api_absent(&ctx->data)) {
        rc = ngx_queues_base_proto_text(value, value->raw.data, &text) == NGX_OK
             ? ngx_queues_base_base64_check(&text, &size) : NGX_ERROR;
    }

    if (rc == NGX_ERROR) {
        return ngx_queues_api_reject(&ctx->data, "must be base64");
    }

    if (size == 0) {
        return NGX_OK;
    }

    ctx->size += size;

    if (rc == NGX_OK) {
        ngx_queues_json_escaped(&ctx->out, "data", &text);
        return NGX_OK;
    }

    ngx_queues_json_open_string(&ctx->out, "data");

    p = ngx_queues_json_reserve(&ctx->out, ngx_queues_base_base64_length(size));

    if (p && ctx->binary) {
        ngx_queues_api_publish_encode(p, text);
        ctx->out.pos += ngx_queues_base_base64_length(size);

    } else if (p) {
        ctx->out.pos = ngx_queues_base_base64_canonical(p, &text);
    }

    ngx_queues_json_close_string(&ctx->out);

    return NGX_OK;
}


/* 1 if the key has come before, else it is added: there is room */

static ngx_uint_t
ngx_queues_api_publish_known(ngx_queues_api_publish_keys_t *keys,
    ngx_str_t *key)
{
    uint32_t    slot;
    ngx_str_t  *other;

    slot = ngx_crc32_short(key->data, key->len);

    for ( ;; ) {
        slot %= NGX_QUEUES_API_PUBLISH_SLOTS;

        if (keys->slots[slot] == 0) {
            break;
        }

        other = &keys->keys[keys->slots[slot] - 1];

        if (other->len == key->len
            && ngx_memcmp(other->data, key->data, key->len) == 0)
        {
            return 1;
        }

        slot++;
    }

    keys->keys[keys->n++] = *key;
    keys->slots[slot] = (u_char) keys->n;

    return 0;
}


/* a string that decoding has not shortened had no escape, and needs none */

static ngx_inline void
ngx_queues_api_publish_string(ngx_queues_json_t *out, const char *name,
    ngx_str_t *text, size_t raw)
{
    if (text->len == raw) {
        ngx_queues_json_escaped(out, name, text);

    } else {
        ngx_queues_json_string(out, name, text);
    }
}


/* Returns the rule that it breaks, or NULL. */

static const char *
ngx_queues_api_publish_attribute(ngx_queues_api_publish_t *ctx,
    ngx_queues_api_publish_keys_t *keys, ngx_str_t *name,
    ngx_queues_base_json_value_t *value)
{
    ngx_str_t                     key, text;
    ngx_queues_base_json_value_t  string;

    if (keys->n == NGX_QUEUES_BASE_ATTRIBUTES_MAX) {
        return "must have at most 100 entries";
    }

    string.type = NGX_QUEUES_BASE_JSON_STRING;
    string.raw = *name;

    if (ngx_queues_base_proto_text(&string, name->data, &key) != NGX_OK) {
        return "must have keys without unpaired surrogates";
    }

    if (ngx_queues_base_attribute_key(&key) != NGX_OK) {
        return "must have keys of 1 to 256 bytes that do not start with "
               "goog (except googclient_)";
    }

    if (ngx_queues_api_publish_known(keys, &key)) {
        return "must not have duplicate keys";
    }

    if (ngx_queues_base_proto_text(value, value->raw.data, &text) != NGX_OK) {
        return "must have string values without unpaired surrogates";
    }

    if (ngx_queues_base_attribute_value(&text) != NGX_OK) {
        return "must have values of at most 1024 bytes";
    }

    ctx->size += key.len + text.len;

    ngx_queues_api_publish_string(&ctx->out, NULL, &key, name->len);
    ngx_queues_json_append(&ctx->out, ":", 1);
    ngx_queues_api_publish_string(&ctx->out, NULL, &text, value->raw.len);

    return NULL;
}


/* "start" is the offset of the message in the output */

static ngx_int_t
ngx_queues_api_publish_attributes(ngx_queues_api_publish_t *ctx, size_t start,
    ngx_queues_store_layout_t *layout)
{
    size_t                          brace;
    ngx_str_t                       name;
    const char                     *rule;
    ngx_queues_base_json_iter_t     it;
    ngx_queues_base_json_value_t    value;
    ngx_queues_api_publish_keys_t   keys;

    if (ngx_queues_api_absent(&ctx->attributes)) {
        return NGX_OK;
    }

    if (ctx->attributes.value.type != NGX_QUEUES_BASE_JSON_OBJECT) {
        return ngx_queues_api_reject(&ctx->attributes, "must be an object");
    }

    ngx_queues_base_json_open(&it, &ctx->attributes.value);

    if (ngx_queues_base_json_next(&it, &name, &value) != NGX_OK) {
        return NGX_OK;
    }

    keys.n = 0;
    ngx_memzero(keys.slots, sizeof(keys.slots));

    ngx_queues_json_object(&ctx->out, "attributes");
    brace = ngx_queues_api_publish_length(ctx) - 1;

    do {
        rule = ngx_queues_api_publish_attribute(ctx, &keys, &name, &value);
        if (rule) {
            return ngx_queues_api_reject(&ctx->attributes, "%s", rule);
        }

    } while (ngx_queues_base_json_next(&it, &name, &value) == NGX_OK);

    ngx_queues_json_end_object(&ctx->out);

    layout->attributes = brace - start + 1;
    layout->length = ngx_queues_api_publish_length(ctx) - brace;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_publish_key(ngx_queues_api_publish_t *ctx,
    ngx_queues_store_layout_t *layout)
{
    size_t                         start;
    ngx_str_t                      text;
    ngx_queues_base_json_value_t  *value;

    value = &ctx->key.value;

    if (ngx_queues_api_absent(&ctx->key)) {
        return NGX_OK;
    }

    if (ngx_queues_base_proto_text(value, value->raw.data, &text) != NGX_OK) {
        return ngx_queues_api_reject(&ctx->key, "must be a string without "
                                     "unpaired surrogates");
    }

    if (text.len > NGX_QUEUES_BASE_ORDERING_KEY_MAX) {
        return ngx_queues_api_reject(&ctx->key, "must have at most 1024 bytes");
    }

    if (text.len == 0) {
        return NGX_OK;
    }

    ctx->size += text.len;

    ngx_queues_json_open_string(&ctx->out, "orderingKey");

    start = ngx_queues_api_publish_length(ctx);
    ngx_queues_json_append_text(&ctx->out, &text);
    layout->key.len = ngx_queues_api_publish_length(ctx) - start;

    ngx_queues_json_close_string(&ctx->out);

    return NGX_OK;
}


/* the output can still move, so ngx_queues_api_publish_store() sets pointers */

ngx_int_t
ngx_queues_api_publish_message(ngx_queues_api_publish_t *ctx)
{
    size_t                         start, size;
    ngx_queues_store_published_t  *m;

    m = &ctx->messages[ctx->n++];
    size = ctx->size;

    ngx_queues_json_object(&ctx->out, NULL);
    start = ngx_queues_api_publish_length(ctx) - 1;

    if (ngx_queues_api_publish_data(ctx) != NGX_OK
        || ngx_queues_api_publish_attributes(ctx, start, &m->layout) != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* an attribute's key is never empty */

    if (ctx->size == size) {
        return ngx_queues_api_reject(&ctx->data, "must not be empty in a "
                                     "message without attributes");
    }

    if (ngx_queues_api_publish_key(ctx, &m->layout) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_end_object(&ctx->out);

    m->body.len = ngx_queues_api_publish_length(ctx) - start;

    return NGX_OK;
}
