
/* Targets with "unwrap": a message becomes the request that was enqueued. */

#include "../engine/ngx_queues_push_engine.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/message/ngx_queues_base_request.h"
#include "../../base/url/ngx_queues_base_path.h"


#define NGX_QUEUES_PUSH_UNWRAP_AGENT  "User-Agent: ngx_queues" CRLF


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


/*
 * Writes a line, shorter than the attribute, if that is a valid kept header
 * and neither the module's own header nor a custom header replaces it.
 */

static u_char *
ngx_queues_push_unwrap_header(ngx_queues_push_delivery_t *d, u_char *line,
    ngx_str_t *key, ngx_str_t *raw, ngx_str_t *spellings)
{
    size_t      prefix;
    u_char     *p, *src, *last, byte;
    ngx_str_t   name;

    prefix = sizeof(NGX_QUEUES_BASE_HEADER) - 1;

    if (key->len <= prefix
        || ngx_memcmp(key->data, NGX_QUEUES_BASE_HEADER, prefix) != 0)
    {
        return line;
    }

    name.data = key->data + prefix;
    name.len = key->len - prefix;

    if (ngx_queues_base_name_check(&name, NGX_QUEUES_BASE_HEADER_NAME_MAX)
        != NGX_OK
        || ngx_queues_push_has_header(&d->head, &name)
        || ngx_queues_push_has_header(&d->config->headers, &name))
    {
        return line;
    }

    ngx_queues_push_unwrap_spelling(&name, spellings);

    p = ngx_sprintf(line, "%V: ", &name);
    last = ngx_queues_base_json_decode(p, raw);

    for (src = p; src < last; *p++ = byte) {
        byte = *src++;

        /* UTF-8 back to Latin-1 */

        if (byte >= 0xc0 && src < last) {
            byte = (u_char) (byte << 6 | (*src++ & 0x3f));
        }

        if (byte == CR || byte == LF || byte == '\0') {
            return line;
        }
    }

    return ngx_queues_base_copy(p, CRLF);
}


/* fills d->head, and returns 1 if the body is marked as base64 */

static ngx_uint_t
ngx_queues_push_unwrap_head(ngx_queues_push_delivery_t *d,
    ngx_str_t *attributes)
{
    u_char                        *p;
    ngx_str_t                      key, spellings;
    ngx_uint_t                     base64, has_agent;
    const char                    *error;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    static ngx_str_t  encoding = ngx_string(NGX_QUEUES_BASE_ENCODING);
    static ngx_str_t  names = ngx_string(NGX_QUEUES_BASE_HEADER_NAMES);
    static ngx_str_t  agent = ngx_string(NGX_QUEUES_BASE_HEADER "user-agent");

    base64 = 0;
    has_agent = 0;
    ngx_str_null(&spellings);

    p = ngx_sprintf(d->head.data, "%V-Message-Id: %*s" CRLF,
                    &ngx_queues_push_engine.conf->header_prefix,
                    (size_t) NGX_QUEUES_BASE_UUID_LEN, d->messages[0].id);

    d->head.len = p - d->head.data;

    if (attributes->len
        && ngx_queues_base_json_parse(attributes, &value, &error) == NGX_OK
        && value.type == NGX_QUEUES_BASE_JSON_OBJECT)
    {
        ngx_queues_base_json_open(&it, &value);

        while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {
            base64 |= ngx_queues_base_json_equal(&key, &encoding);
            has_agent |= ngx_queues_base_json_equal(&key, &agent);

            if (ngx_queues_base_json_equal(&key, &names)) {
                spellings = value.raw;
            }

            p = ngx_queues_push_unwrap_header(d, p, &key, &value.raw,
                                              &spellings);
        }
    }

    if (!has_agent) {
        p = ngx_queues_base_copy(p, NGX_QUEUES_PUSH_UNWRAP_AGENT);
    }

    d->head.len = p - d->head.data;

    return base64;
}


static ngx_int_t
ngx_queues_push_unwrap_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed)
{
    ngx_uint_t                   i;
    ngx_queues_base_spot_t       surplus[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_store_message_t  *message;

    message = &claimed->received.messages[0];

    d->body.data = ngx_pnalloc(d->pool,
                               message->body.len + message->attributes.len
                               + ngx_queues_push_engine.conf->header_prefix.len
                               + sizeof("-Message-Id: " CRLF)
                               + NGX_QUEUES_BASE_UUID_LEN
                               + sizeof(NGX_QUEUES_PUSH_UNWRAP_AGENT));
    if (d->body.data == NULL) {
        return NGX_ERROR;
    }

    d->head.data = d->body.data + message->body.len;

    if (!ngx_queues_push_unwrap_head(d, &message->attributes)
        || ngx_decode_base64(&d->body, &message->body) != NGX_OK)
    {
        d->body.len = ngx_queues_base_json_decode(d->body.data, &message->body)
                      - d->body.data;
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


static size_t
ngx_queues_push_unwrap_lines_length(ngx_queues_push_delivery_t *d)
{
    return d->head.len;
}


static u_char *
ngx_queues_push_unwrap_lines(void *data, u_char *p)
{
    ngx_queues_push_delivery_t *d = data;

    return ngx_cpymem(p, d->head.data, d->head.len);
}


static void
ngx_queues_push_unwrap_failed(ngx_queues_push_delivery_t *d,
    ngx_queues_push_answer_t *answer)
{
    /* the application knows nothing of batches: only its status counts */
}


static ngx_uint_t
ngx_queues_push_unwrap_throttled(ngx_queues_push_delivery_t *d)
{
    return ngx_queues_push_format_queues.throttled(d);
}


static uint64_t
ngx_queues_push_unwrap_delay(ngx_queues_push_delivery_t *d,
    ngx_queues_push_message_t *message, ngx_queues_push_answer_t *answer)
{
    return ngx_queues_push_format_queues.delay(d, message, answer);
}


const ngx_queues_push_format_t  ngx_queues_push_format_unwrap = {
    .configure = ngx_queues_push_unwrap_configure,
    .request = ngx_queues_push_unwrap_request,
    .lines_length = ngx_queues_push_unwrap_lines_length,
    .lines = ngx_queues_push_unwrap_lines,
    .failed = ngx_queues_push_unwrap_failed,
    .throttled = ngx_queues_push_unwrap_throttled,
    .delay = ngx_queues_push_unwrap_delay,
    .api = NGX_QUEUES_STAT_QUEUES
};
