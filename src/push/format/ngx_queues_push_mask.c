
/*
 * Finds the credentials of a failed request, which its response may quote.
 * They are read from the request itself, so a successful one costs nothing.
 *
 * They are masked in the response's first 512 characters, and only then is the
 * excerpt cut to 200.
 */

#include "ngx_queues_push_format.h"
#include "../../base/ngx_queues_base_credential.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/text/ngx_queues_base_redact.h"


/* base64 characters of "user:password" that are decoded */
#define NGX_QUEUES_PUSH_MASK_BASIC  512

#define ngx_queues_push_mask_applies(name)                                    \
    ngx_queues_base_names_credential((char *) (name)->data, (name)->len)


static void
ngx_queues_push_mask_query(ngx_queues_base_redact_t *mask, ngx_str_t uri)
{
    ngx_str_t  path, parameter, name;

    (void) ngx_queues_base_word(&uri, '?', &path);

    while (ngx_queues_base_word(&uri, '&', &parameter) == NGX_OK) {
        if (ngx_queues_base_word(&parameter, '=', &name) == NGX_OK
            && ngx_queues_push_mask_applies(&name))
        {
            ngx_queues_base_redact(mask, &parameter);
        }
    }
}


static void
ngx_queues_push_mask_password(ngx_queues_base_redact_t *mask, ngx_str_t encoded)
{
    u_char     buf[NGX_QUEUES_PUSH_MASK_BASIC];
    ngx_str_t  user, password = { 0, buf };

    encoded.len = ngx_min(encoded.len, sizeof(buf));

    if (ngx_decode_base64(&password, &encoded) == NGX_OK
        && ngx_queues_base_word(&password, ':', &user) == NGX_OK)
    {
        /* some APIs take their key as the user name */

        ngx_queues_base_redact(mask, password.len ? &password : &user);
    }
}


/* An application may quote only one cookie, or what follows a scheme. */

static void
ngx_queues_push_mask_header(ngx_queues_base_redact_t *mask, ngx_str_t *name,
    ngx_str_t value)
{
    ngx_str_t   part, label;
    ngx_uint_t  is_cookie;

    if (!ngx_queues_push_mask_applies(name)) {
        return;
    }

    ngx_queues_base_trim(&value, " \t\r");
    ngx_queues_base_redact(mask, &value);

    is_cookie = ngx_queues_text_is_nocase(name, "cookie");

    /* these separators also join the lines of a repeated header */

    while (ngx_queues_base_word(&value, is_cookie ? ';' : ',', &part) == NGX_OK)
    {
        ngx_queues_base_trim(&part, " \t");
        ngx_queues_base_redact(mask, &part);

        if (ngx_queues_base_word(&part, is_cookie ? '=' : ' ', &label)
            != NGX_OK)
        {
            continue;
        }

        ngx_queues_base_trim(&part, " \t\"");
        ngx_queues_base_redact(mask, &part);

        if (ngx_queues_text_is_nocase(&label, "basic")) {
            ngx_queues_push_mask_password(mask, part);
        }
    }
}


static void
ngx_queues_push_mask_lines(ngx_queues_base_redact_t *mask, ngx_str_t lines)
{
    ngx_str_t  line, name;

    while (ngx_queues_base_word(&lines, LF, &line) == NGX_OK) {
        if (ngx_queues_base_word(&line, ':', &name) == NGX_OK) {
            ngx_queues_push_mask_header(mask, &name, line);
        }
    }
}


/* Replaces an object by one of its members, if that has this type. */

static ngx_int_t
ngx_queues_push_mask_member(ngx_queues_base_json_value_t *value,
    const char *name, ngx_queues_base_json_type_e type)
{
    ngx_str_t                    key;
    ngx_queues_base_json_iter_t  it;

    ngx_queues_base_json_open(&it, value);

    while (ngx_queues_base_json_next(&it, &key, value) == NGX_OK) {
        if (ngx_queues_text_is(&key, name) && value->type == type) {
            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}


static void
ngx_queues_push_mask_attributes(ngx_queues_base_redact_t *mask,
    ngx_queues_base_json_value_t *attributes)
{
    size_t                        prefix;
    ngx_str_t                     key, *text;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  value;

    prefix = sizeof(NGX_QUEUES_BASE_HEADER) - 1;
    text = &value.raw;

    ngx_queues_base_json_open(&it, attributes);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {

        if (value.type != NGX_QUEUES_BASE_JSON_STRING) {
            continue;
        }

        text->len = ngx_queues_base_json_decode(text->data, text) - text->data;

        if (ngx_queues_text_is(&key, "ezgh.uri")) {
            ngx_queues_push_mask_query(mask, *text);

        } else if (key.len > prefix
                   && ngx_memcmp(key.data, NGX_QUEUES_BASE_HEADER, prefix) == 0)
        {
            key.data += prefix;
            key.len -= prefix;

            ngx_queues_push_mask_header(mask, &key, *text);
        }
    }
}


/* All messages of a batch share the excerpt. */

static void
ngx_queues_push_mask_batch(ngx_queues_base_redact_t *mask, ngx_str_t *body)
{
    const char                    *error;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    if (ngx_queues_base_json_parse(body, &value, &error) != NGX_OK
        || ngx_queues_push_mask_member(&value, "messages",
                                       NGX_QUEUES_BASE_JSON_ARRAY)
           != NGX_OK)
    {
        return;
    }

    ngx_queues_base_json_open(&it, &value);

    while (ngx_queues_base_json_next(&it, NULL, &value) == NGX_OK) {
        if (ngx_queues_push_mask_member(&value, "attributes",
                                        NGX_QUEUES_BASE_JSON_OBJECT)
            == NGX_OK)
        {
            ngx_queues_push_mask_attributes(mask, &value);
        }
    }
}


void
ngx_queues_push_mask(ngx_queues_push_delivery_t *d, ngx_str_t *excerpt,
    ngx_uint_t is_cut)
{
    ngx_queues_base_redact_t  mask;

    ngx_queues_base_redact_init(&mask, excerpt, is_cut);

    ngx_queues_push_mask_lines(&mask, d->head);
    ngx_queues_push_mask_lines(&mask, d->config->headers);

    /* it is never sent, but an endpoint's debug page may show its own copy */

    if (d->config->signer) {
        ngx_queues_base_redact(&mask, &d->config->signer->secret);
    }

    if (d->config->target == NULL) {
        ngx_queues_push_mask_query(&mask, d->config->endpoint.uri);
    }

    if (d->original) {
        ngx_queues_push_mask_query(&mask, d->original->uri);
    }

    if (d->config->format == &ngx_queues_push_format_queues) {
        ngx_queues_push_mask_batch(&mask, &d->body);
    }
}
