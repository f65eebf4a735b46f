
/* Targets with "unwrap": a message becomes the request that was enqueued. */

#include "ngx_queues_push_format.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/message/ngx_queues_base_reply.h"
#include "../../base/message/ngx_queues_base_request.h"


/* the state while a message's attributes become header lines */
typedef struct {
    ngx_queues_push_delivery_t  *delivery;
    ngx_str_t                    own;          /* the module's lines */
    u_char                      *pos;
    u_char                      *end;
    ngx_str_t                    spellings;    /* ezgh.headerNames */
    ngx_str_t                    repeats;      /* ezgh.headerLines */
    unsigned                     base64:1;
    unsigned                     has_agent:1;
} ngx_queues_push_unwrap_t;


static void
ngx_queues_push_unwrap_configure(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned, ngx_str_t *url,
    u_char *buf, ngx_str_t *text)
{
    config->ready = 1;
}


/* replaces a lowercase name by the sender's spelling, if the list has one */

static void
ngx_queues_push_unwrap_spelling(ngx_str_t *name, ngx_str_t *spellings)
{
    ngx_str_t  rest, spelling;

    rest = *spellings;

    while (ngx_queues_base_word(&rest, ',', &spelling) == NGX_OK) {
        if (spelling.len == name->len
            && ngx_strncasecmp(spelling.data, name->data, name->len) == 0)
        {
            *name = spelling;
            return;
        }
    }
}


u_char *
ngx_queues_push_unwrap_value(u_char *p, ngx_str_t *raw)
{
    u_char  *src, *last, byte;

    last = ngx_queues_base_json_decode(p, raw);

    /* enqueue escapes each byte that is not printable ASCII */

    if ((size_t) (last - p) == raw->len) {
        return last;
    }

    for (src = p; src < last; *p++ = byte) {
        byte = *src++;

        /* UTF-8 back to Latin-1 */

        if (byte >= 0xc0 && src < last) {
            byte = (u_char) (byte << 6 | (*src++ & 0x3f));
        }

        if (byte == CR || byte == LF || byte == '\0') {
            return NULL;
        }
    }

    return p;
}


/* Writes a repeated header as its lines.  NGX_DECLINED if it had only one. */

static ngx_int_t
ngx_queues_push_unwrap_split(ngx_queues_push_unwrap_t *u, ngx_str_t *name,
    ngx_str_t *joined)
{
    size_t     n;
    ngx_str_t  rest, entry, spelling, value = ngx_null_string;

    rest = u->repeats;

    while (ngx_queues_base_word(&rest, ',', &entry) == NGX_OK) {

        if (ngx_queues_base_word(&entry, ':', &spelling) != NGX_OK
            || spelling.len != name->len
            || ngx_strncasecmp(spelling.data, name->data, name->len) != 0)
        {
            continue;
        }

        /* the lines overwrite the joined value */

        if (value.data == NULL) {
            value.len = joined->len;
            value.data = ngx_pstrdup(u->delivery->pool, joined);

            if (value.data == NULL) {
                return NGX_ERROR;
            }
        }

        n = ngx_min((size_t) ngx_atosz(entry.data, entry.len), value.len);

        u->pos = ngx_slprintf(u->pos, u->end, "%V: %*s" CRLF, &spelling, n,
                              value.data);

        n = ngx_min(n + 2, value.len);
        value.data += n;
        value.len -= n;
    }

    return value.data ? NGX_OK : NGX_DECLINED;
}


/*
 * Writes a valid kept header, unless the module's own header or a custom header
 * replaces it.
 */

static ngx_int_t
ngx_queues_push_unwrap_header(ngx_queues_push_unwrap_t *u, ngx_str_t *name,
    ngx_str_t *raw)
{
    u_char     *p;
    ngx_int_t   rc;
    ngx_str_t   value;

    if (!ngx_queues_base_is_header_name(name)
        || name->len + raw->len + sizeof(": " CRLF) > (size_t) (u->end - u->pos)
        || (ngx_tolower(name->data[0]) == ngx_tolower(u->own.data[0])
            && ngx_queues_push_has_header(&u->own, name))
        || ngx_queues_push_has_header(&u->delivery->config->headers, name))
    {
        return NGX_OK;
    }

    u->has_agent |= ngx_queues_text_is(name, "user-agent");

    ngx_queues_push_unwrap_spelling(name, &u->spellings);

    p = ngx_cpymem(u->pos, name->data, name->len);
    value.data = ngx_queues_base_copy(p, ": ");

    p = ngx_queues_push_unwrap_value(value.data, raw);
    if (p == NULL) {
        return NGX_OK;
    }

    value.len = p - value.data;

    if (u->repeats.len) {
        rc = ngx_queues_push_unwrap_split(u, name, &value);
        if (rc != NGX_DECLINED) {
            return rc;
        }
    }

    u->pos = ngx_queues_base_copy(p, CRLF);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_push_unwrap_part(ngx_queues_push_delivery_t *d,
    const ngx_queues_base_request_part_t *part, ngx_str_t *raw)
{
    u_char     *end;
    ngx_str_t  *value;

    if (d->original == NULL) {
        d->original = ngx_pcalloc(d->pool, sizeof(ngx_queues_base_request_t));
        if (d->original == NULL) {
            return NGX_ERROR;
        }
    }

    value = ngx_queues_base_request_value(d->original, part);

    value->data = ngx_pnalloc(d->pool, raw->len);
    if (value->data == NULL) {
        return NGX_ERROR;
    }

    end = ngx_queues_push_unwrap_value(value->data, raw);
    value->len = end ? end - value->data : 0;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_push_unwrap_attribute(ngx_queues_push_unwrap_t *u, ngx_str_t *key,
    ngx_str_t *raw)
{
    size_t                                 prefix;
    const ngx_queues_base_request_part_t  *part;

    prefix = sizeof(NGX_QUEUES_BASE_HEADER) - 1;

    if (key->len > prefix
        && ngx_memcmp(key->data, NGX_QUEUES_BASE_HEADER, prefix) == 0)
    {
        key->data += prefix;
        key->len -= prefix;

        return ngx_queues_push_unwrap_header(u, key, raw);
    }

    if (ngx_queues_text_is(key, NGX_QUEUES_BASE_HEADER_NAMES)) {
        u->spellings = *raw;

    } else if (ngx_queues_text_is(key, NGX_QUEUES_BASE_HEADER_LINES)) {
        u->repeats = *raw;

    } else if (ngx_queues_text_is(key, NGX_QUEUES_BASE_ENCODING)) {
        u->base64 = 1;

    } else {
        part = ngx_queues_base_request_find(key);

        if (part) {
            return ngx_queues_push_unwrap_part(u->delivery, part, raw);
        }
    }

    return NGX_OK;
}


u_char *
ngx_queues_push_unwrap_own(ngx_queues_push_delivery_t *d,
    ngx_queues_store_message_t *message, u_char *p)
{
    ngx_str_t *prefix = &ngx_queues_push_engine.conf->header_prefix;

    p = ngx_cpymem(p, prefix->data, prefix->len);
    p = ngx_queues_base_copy(p, "-Message-Id: ");
    p = ngx_cpymem(p, d->messages[0].id, NGX_QUEUES_BASE_UUID_LEN);
    p = ngx_queues_base_copy(p, CRLF);

    p = ngx_cpymem(p, prefix->data, prefix->len);
    p = ngx_queues_base_copy(p, "-Receive-Count: ");
    p = ngx_queues_base_decimal_print(p, message->count);
    p = ngx_queues_base_copy(p, CRLF);

    p = ngx_cpymem(p, prefix->data, prefix->len);
    p = ngx_queues_base_copy(p, "-Sent-At: ");
    p = ngx_queues_base_time_print(p,
                               (int64_t) (message->origin.spot.major / 1000));

    return ngx_queues_base_copy(p, CRLF);
}


void
ngx_queues_push_unwrap_body(ngx_str_t *body, ngx_str_t *stored,
    ngx_uint_t base64)
{
    if (!base64 || ngx_decode_base64(body, stored) != NGX_OK) {
        body->len = ngx_queues_base_json_decode(body->data, stored)
                    - body->data;
    }
}


/*
 * Whether the message was stored with "request".  A schedule's message can have
 * a URI too, but no method.
 */

static ngx_uint_t
ngx_queues_push_unwrap_is_request(ngx_queues_push_delivery_t *d)
{
    return d->original && d->original->method.len;
}


/* fills d->head and d->original */

static ngx_int_t
ngx_queues_push_unwrap_head(ngx_queues_push_unwrap_t *u,
    ngx_queues_store_message_t *message)
{
    ngx_queues_push_delivery_t *d = u->delivery;

    ngx_str_t                      key;
    const char                    *error;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    u->own.data = d->head.data;
    u->pos = ngx_queues_push_unwrap_own(d, message, u->own.data);
    u->own.len = u->pos - u->own.data;

    /* no header's lines are longer than its attributes */

    u->end = u->pos + message->attributes.len;

    if (message->attributes.len
        && ngx_queues_base_json_parse(&message->attributes, &value, &error)
           == NGX_OK
        && value.type == NGX_QUEUES_BASE_JSON_OBJECT)
    {
        ngx_queues_base_json_open(&it, &value);

        while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {
            if (value.type == NGX_QUEUES_BASE_JSON_STRING
                && ngx_queues_push_unwrap_attribute(u, &key, &value.raw)
                   != NGX_OK)
            {
                return NGX_ERROR;
            }
        }
    }

    if (!u->has_agent && !ngx_queues_push_unwrap_is_request(d)) {
        u->pos = ngx_queues_base_copy(u->pos, NGX_QUEUES_PUSH_AGENT);
    }

    d->head.len = u->pos - d->head.data;

    return NGX_OK;
}


/*
 * Frameworks ignore a JSON body that lacks its type.  But with that type,
 * Express rejects everything except an object or an array.
 */

static ngx_int_t
ngx_queues_push_unwrap_default_type(ngx_queues_push_delivery_t *d)
{
    uint64_t                      *objects;
    ngx_uint_t                     depth;
    const char                    *error;
    ngx_queues_base_json_value_t   value;

    static ngx_str_t  content_type = ngx_string("Content-Type");

    if (ngx_queues_push_unwrap_is_request(d)
        || ngx_queues_push_has_header(&d->head, &content_type))
    {
        return NGX_OK;
    }

    /* the API's limit on nesting does not apply to a body */

    depth = d->body.len / 2;

    objects = ngx_palloc(d->pool, (depth / 64 + 1) * sizeof(uint64_t));
    if (objects == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_json_parse_deep(&d->body, objects, depth, &value,
                                        &error)
        == NGX_OK
        && (value.type == NGX_QUEUES_BASE_JSON_OBJECT
            || value.type == NGX_QUEUES_BASE_JSON_ARRAY))
    {
        d->head.len = ngx_queues_base_copy(d->head.data + d->head.len,
                                           NGX_QUEUES_PUSH_JSON_TYPE)
                      - d->head.data;
    }

    (void) ngx_pfree(d->pool, objects);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_push_unwrap_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed)
{
    ngx_str_t                    reply;
    ngx_uint_t                   i;
    ngx_queues_base_spot_t       surplus[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_push_unwrap_t     unwrap = { .delivery = d };
    ngx_queues_store_message_t  *message;

    message = &claimed->received.messages[0];

    if (ngx_queues_base_reply_requested(&message->attributes, &reply)) {
        d->awaited_until = message->origin.spot.major
                           + ngx_queues_base_reply_wait(reply);

        /* a proof of verification follows it */

        ngx_queues_base_reply_drop(&message->attributes);
    }

    d->body.data = ngx_pnalloc(d->pool,
                           message->body.len + message->attributes.len
                           + ngx_queues_push_unwrap_own_length()
                           + sizeof(NGX_QUEUES_PUSH_AGENT)
                           + sizeof(NGX_QUEUES_PUSH_JSON_TYPE));
    if (d->body.data == NULL) {
        return NGX_ERROR;
    }

    d->head.data = d->body.data + message->body.len;

    if (ngx_queues_push_unwrap_head(&unwrap, message) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_push_unwrap_body(&d->body, &message->body, unwrap.base64);

    d->message_id.data = d->messages[0].id;
    d->message_id.len = NGX_QUEUES_BASE_UUID_LEN;

    if (ngx_queues_push_unwrap_default_type(d) != NGX_OK
        || ngx_queues_push_resign(d, message) != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* the API can set a larger batch size */

    if (d->nmessages > 1) {

        for (i = 1; i < d->nmessages; i++) {
            surplus[i - 1] = d->messages[i].spot;
        }

        ngx_queues_store_undo(&d->project->root, &d->place, d->token, surplus,
                              d->nmessages - 1);
        d->nmessages = 1;
    }

    return NGX_OK;
}


/* the application knows nothing of batches: only its status counts */

const ngx_queues_push_format_t  ngx_queues_push_format_unwrap = {
    .configure = ngx_queues_push_unwrap_configure,
    .request = ngx_queues_push_unwrap_request,
    .delay = ngx_queues_push_format_delay,
    .api = NGX_QUEUES_STAT_QUEUES
};
