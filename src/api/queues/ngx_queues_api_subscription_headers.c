
/*
 * Validation of "target.headers", "target.attributeHeaders" and a reply's
 * headers.  No error quotes a value, or an invalid name, which may be a whole
 * header line.
 */

#include "ngx_queues_api_subscriptions.h"
#include "ngx_queues_api_messages.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/message/ngx_queues_base_lines.h"
#include "../../base/message/ngx_queues_base_reply.h"


#define NGX_QUEUES_API_HEADERS_MAX  16


typedef enum {
    NGX_QUEUES_API_CUSTOM_HEADERS = 0,
    NGX_QUEUES_API_ATTRIBUTE_HEADERS,
    NGX_QUEUES_API_REPLY_HEADERS
} ngx_queues_api_headers_e;


/* in addition to ngx_queues_api_connection_headers */

static const ngx_str_t  ngx_queues_api_reserved_headers[] = {
    ngx_string("content-encoding"),
    ngx_string("content-type"),
    ngx_string("user-agent"),
    ngx_string("webhook-id"),
    ngx_string("webhook-signature"),
    ngx_string("webhook-timestamp"),
    ngx_null_string
};


/* not with "_", which would add a header instead of replacing one */

static ngx_uint_t
ngx_queues_api_header_needs_raw(ngx_str_t *name)
{
    return ngx_queues_text_is_nocase(name, "content-type")
           || ngx_queues_text_is_nocase(name, "user-agent");
}


static ngx_uint_t
ngx_queues_api_header_reserved(ngx_str_t *name, ngx_str_t *prefix,
    ngx_uint_t is_attribute)
{
    if (is_attribute
        && ngx_queues_base_header_same(name, &ngx_queues_base_webhook_id))
    {
        return 0;
    }

    return ngx_queues_base_header_listed(name,
                                         ngx_queues_api_connection_headers)
           || ngx_queues_base_header_listed(name,
                                            ngx_queues_api_reserved_headers)
           || ngx_queues_base_header_prefixed(name, prefix, is_attribute);
}


/* completes the line that starts with names[index] */

static ngx_int_t
ngx_queues_api_header_append(ngx_queues_api_input_t *header, ngx_str_t *lines,
    ngx_str_t *names, ngx_uint_t index, ngx_queues_api_headers_e kind)
{
    u_char      *p, *last;
    ngx_str_t   *name, *raw;
    ngx_uint_t   i, is_reply, is_attribute;

    name = &names[index];
    raw = &header->value.raw;

    is_reply = (kind == NGX_QUEUES_API_REPLY_HEADERS);
    is_attribute = (kind == NGX_QUEUES_API_ATTRIBUTE_HEADERS);

    if (is_reply && !ngx_queues_base_reply_allows(name)) {
        return ngx_queues_api_reject(header, "is reserved for nginx; remove it");
    }

    if (!is_reply && !ngx_queues_api_header_needs_raw(name)
        && ngx_queues_api_header_reserved(name,
                                       &header->api->qmcf->push.header_prefix,
                                       is_attribute))
    {
        return ngx_queues_api_reject(header,
                                     "is reserved for the delivery; remove it");
    }

    for (i = 0; i < index; i++) {
        if (ngx_queues_base_header_same(name, &names[i])) {
            return ngx_queues_api_reject(header, "must be given only once");
        }
    }

    if (header->value.type != NGX_QUEUES_BASE_JSON_STRING || raw->len == 0) {
        return ngx_queues_api_reject(header, "must be a non-empty string");
    }

    if (is_attribute && ngx_queues_api_attribute_error(raw, &header->value)) {
        return ngx_queues_api_reject(header, "must be an attribute name: 1 to "
                                     "128 letters, digits, \"_\", \".\" and "
                                     "\"-\", not starting with \"ezgh.\"");
    }

    p = ngx_cpymem(name->data + name->len, ": ", 2);

    for (last = ngx_queues_base_json_decode(p, raw); p < last; p++) {
        if (*p < ' ' || *p > '~') {
            return ngx_queues_api_reject(header,
                                         "must have only printable ASCII "
                                         "characters, and no line breaks");
        }
    }

    lines->len = ngx_cpymem(last, CRLF, 2) - lines->data;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_header_lines(ngx_queues_api_input_t *in, ngx_str_t *lines,
    ngx_queues_api_headers_e kind)
{
    ngx_str_t                    *wiped, key;
    ngx_str_t                     names[NGX_QUEUES_API_HEADERS_MAX];
    ngx_uint_t                    n;
    ngx_queues_api_field_t        field = { .read = NULL };
    ngx_queues_api_input_t        header;
    ngx_queues_base_json_iter_t   it;

    if (in->value.type != NGX_QUEUES_BASE_JSON_OBJECT) {
        return ngx_queues_api_reject(in, "must be an object");
    }

    /* the lines are shorter than their JSON */

    lines->len = 0;
    lines->data = ngx_pnalloc(in->api->op->request->pool, in->value.raw.len);

    wiped = ngx_queues_http_secret(in->api->op->request);

    if (lines->data == NULL || wiped == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    wiped->data = lines->data;
    wiped->len = in->value.raw.len;

    ngx_queues_api_items(in, &it, &header);
    header.field = &field;

    for (n = 0;
         ngx_queues_base_json_next(&it, &key, &header.value) == NGX_OK;
         n++)
    {
        if (n == NGX_QUEUES_API_HEADERS_MAX) {
            return ngx_queues_api_reject(in, "must have at most 16 headers");
        }

        names[n].data = lines->data + lines->len;
        names[n].len = ngx_queues_base_json_decode(names[n].data, &key)
                       - names[n].data;

        if (ngx_queues_base_name_check(&names[n], 128) != NGX_OK) {
            return ngx_queues_api_reject(in, "must have names of 1 to 128 "
                                  "letters, digits, hyphens and underscores");
        }

        field.name = names[n];

        if (ngx_queues_api_header_append(&header, lines, names, n, kind)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    if (lines->len > NGX_QUEUES_STORE_HEADERS_MAX
        && kind != NGX_QUEUES_API_ATTRIBUTE_HEADERS)
    {
        return ngx_queues_api_reject(in,
                               "must have at most 4,096 bytes as header lines");
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_headers(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_header_lines(in, member,
                                       NGX_QUEUES_API_CUSTOM_HEADERS);
}


ngx_int_t
ngx_queues_api_read_attribute_headers(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_setting_absent(in, member)
           ? NGX_OK : ngx_queues_api_header_lines(in, member,
                                             NGX_QUEUES_API_ATTRIBUTE_HEADERS);
}


ngx_int_t
ngx_queues_api_read_reply_headers(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_header_lines(in, member,
                                       NGX_QUEUES_API_REPLY_HEADERS);
}


ngx_int_t
ngx_queues_api_headers_check_format(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target, ngx_str_t *lines)
{
    u_char     field[sizeof("target.headers.Content-Type")];
    ngx_str_t  rest, item, name;

    if (target->body_format.len) {
        return NGX_OK;
    }

    rest = lines->data ? *lines
                       : ngx_queues_store_headers_names(&target->headers);

    while (ngx_queues_base_word(&rest, lines->data ? LF : ',', &item) == NGX_OK
           && ngx_queues_base_word(&item, ':', &name) == NGX_OK)
    {
        if (!ngx_queues_api_header_needs_raw(&name)) {
            continue;
        }

        if (lines->data == NULL) {
            return ngx_queues_api_invalid_field(api, "target.format",
                        "must be \"raw\" while the target has the header "
                        "Content-Type or User-Agent; also send "
                        "\"target.headers\" without them");
        }

        (void) ngx_sprintf(field, "target.headers.%V%Z", &name);

        return ngx_queues_api_invalid_field(api, (char *) field,
                        "is reserved for the delivery; remove it, or use the "
                        "format \"raw\"");
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_headers_conceal(ngx_queues_api_t *api,
    ngx_queues_store_once_t *once)
{
    u_char     nonce[NGX_QUEUES_BASE_SEAL_NONCE_SIZE];
    u_char     tag[NGX_QUEUES_BASE_SEAL_TAG_SIZE];
    ngx_str_t  hash = { sizeof(once->body), once->body };

    /* the hash is also the salt, so each key encrypts only one text */

    ngx_memzero(nonce, sizeof(nonce));

    if (ngx_queues_base_seal_salted(api->qmcf->push.seal_keys[0], &hash,
                                    &api->root, nonce, &hash, hash.data, tag, 1)
        != NGX_OK)
    {
        return ngx_queues_api_no_memory(api);
    }

    return NGX_OK;
}
