
#include "ngx_queues_api_sqs_encode.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_SQS_REPLACEMENT  "\xef\xbf\xbd"
#define NGX_QUEUES_SQS_OUT_SPARE    192


ngx_uint_t
ngx_queues_sqs_sanitize(ngx_queues_sqs_out_t *out, ngx_str_t *text)
{
    size_t                n, copied, i;
    ngx_str_t             rest;
    ngx_queues_sqs_out_t  copy = { .pool = out->pool };

    for (i = 0, copied = 0; i < text->len; i += n) {
        rest = (ngx_str_t) { text->len - i, text->data + i };

        n = ngx_queues_base_utf8_xml_length(&rest);
        if (n) {
            continue;
        }

        n = ngx_queues_base_utf8_length(rest.data, rest.data + rest.len);
        if (n && !out->xml) {
            continue;
        }

        /* a lone surrogate is decoded to three bytes */

        if (n == 0) {
            n = (rest.data[0] == 0xed && rest.len >= 3) ? 3 : 1;
        }

        ngx_queues_sqs_put_bytes(&copy, text->data + copied, i - copied);
        ngx_queues_sqs_put_literal(&copy, NGX_QUEUES_SQS_REPLACEMENT);
        copied = i + n;
    }

    if (copied == 0) {
        return 0;
    }

    ngx_queues_sqs_put_bytes(&copy, text->data + copied, text->len - copied);

    out->failed |= copy.failed;
    *text = copy.text;

    return 1;
}


u_char *
ngx_queues_sqs_reserve(ngx_queues_sqs_out_t *out, size_t size)
{
    u_char  *p;

    if (out->failed) {
        return NULL;
    }

    if (out->text.data == NULL || size > out->capacity - out->text.len) {
        out->capacity = 2 * out->text.len + size + NGX_QUEUES_SQS_OUT_SPARE;

        p = ngx_pnalloc(out->pool, out->capacity);
        if (p == NULL) {
            out->failed = 1;
            return NULL;
        }

        if (out->text.data) {
            ngx_memcpy(p, out->text.data, out->text.len);
            (void) ngx_pfree(out->pool, out->text.data);
        }

        out->text.data = p;
    }

    return out->text.data + out->text.len;
}


void
ngx_queues_sqs_put_bytes(ngx_queues_sqs_out_t *out, const void *data,
    size_t len)
{
    u_char  *p;

    p = ngx_queues_sqs_reserve(out, len);

    if (p && len) {
        ngx_memcpy(p, data, len);
        out->text.len += len;
    }
}


static void
ngx_queues_sqs_put_xml(ngx_queues_sqs_out_t *out, ngx_str_t *text)
{
    size_t  i, copied;

    /* an XML parser would turn a literal CR into LF */

    static const ngx_str_t  entities['>' + 1] = {
        ['&'] = ngx_string("&amp;"),
        ['<'] = ngx_string("&lt;"),
        ['>'] = ngx_string("&gt;"),
        ['"'] = ngx_string("&quot;"),
        ['\r'] = ngx_string("&#xD;")
    };

    for (i = 0, copied = 0; i < text->len; i++) {
        if (text->data[i] <= '>' && entities[text->data[i]].len) {
            ngx_queues_sqs_put_bytes(out, text->data + copied, i - copied);
            ngx_queues_sqs_put_bytes(out, entities[text->data[i]].data,
                                     entities[text->data[i]].len);
            copied = i + 1;
        }
    }

    ngx_queues_sqs_put_bytes(out, text->data + copied, i - copied);
}


void
ngx_queues_sqs_put_escaped(ngx_queues_sqs_out_t *out, const ngx_str_t *text)
{
    u_char     *p;
    size_t      n;
    ngx_str_t   rest;

    rest = *text;
    (void) ngx_queues_sqs_sanitize(out, &rest);

    if (rest.len == 0) {
        return;
    }

    if (out->xml) {
        ngx_queues_sqs_put_xml(out, &rest);
        return;
    }

    for (n = 0, p = rest.data; n < rest.len; n++) {
        if (p[n] < ' ' || p[n] == '"' || p[n] == '\\') {
            break;
        }
    }

    ngx_queues_sqs_put_bytes(out, p, n);

    rest = (ngx_str_t) { rest.len - n, p + n };

    p = ngx_queues_sqs_reserve(out, ngx_queues_base_json_escape_length(&rest));
    if (p) {
        out->text.len += ngx_queues_base_json_escape(p, &rest) - p;
    }
}


static void
ngx_queues_sqs_open_member(ngx_queues_sqs_out_t *out, const char *name,
    ngx_uint_t quoted)
{
    u_char  *p;
    size_t   len;

    len = ngx_strlen(name);

    p = ngx_queues_sqs_reserve(out, len + sizeof(",\"\":\""));
    if (p == NULL) {
        return;
    }

    if (out->xml) {
        *p++ = '<';
        p = ngx_cpymem(p, name, len);
        *p++ = '>';

    } else {
        if (out->text.len && p[-1] != '{') {
            *p++ = ',';
        }

        *p++ = '"';
        p = ngx_cpymem(p, name, len);
        p = ngx_queues_base_copy(p, "\":");

        if (quoted) {
            *p++ = '"';
        }
    }

    out->text.len = p - out->text.data;
}


static void
ngx_queues_sqs_close_member(ngx_queues_sqs_out_t *out, const char *name,
    ngx_uint_t quoted)
{
    if (out->xml) {
        ngx_queues_sqs_put_literal(out, "</");
        ngx_queues_sqs_put_bytes(out, name, ngx_strlen(name));
        ngx_queues_sqs_put_literal(out, ">");

    } else if (quoted) {
        ngx_queues_sqs_put_literal(out, "\"");
    }
}


void
ngx_queues_sqs_put_string(ngx_queues_sqs_out_t *out, const char *name,
    const ngx_str_t *value)
{
    ngx_queues_sqs_open_member(out, name, 1);
    ngx_queues_sqs_put_escaped(out, value);
    ngx_queues_sqs_close_member(out, name, 1);
}


void
ngx_queues_sqs_put_verbatim(ngx_queues_sqs_out_t *out, const char *name,
    const u_char *start, const u_char *end)
{
    ngx_queues_sqs_open_member(out, name, 1);
    ngx_queues_sqs_put_bytes(out, start, end - start);
    ngx_queues_sqs_close_member(out, name, 1);
}


void
ngx_queues_sqs_put_number(ngx_queues_sqs_out_t *out, const char *name,
    uint64_t value)
{
    u_char  buf[NGX_QUEUES_BASE_DECIMAL_MAX];

    ngx_queues_sqs_open_member(out, name, 0);
    ngx_queues_sqs_put_bytes(out, buf,
                             ngx_queues_base_decimal_print(buf, value) - buf);
    ngx_queues_sqs_close_member(out, name, 0);
}


void
ngx_queues_sqs_put_true(ngx_queues_sqs_out_t *out, const char *name)
{
    ngx_queues_sqs_open_member(out, name, 0);
    ngx_queues_sqs_put_literal(out, "true");
    ngx_queues_sqs_close_member(out, name, 0);
}


/* delimiter is the first or last character of the item in JSON */

static void
ngx_queues_sqs_start_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key, char delimiter)
{
    items->count++;

    if (out->xml) {
        ngx_queues_sqs_open_member(out, items->xml, 0);

        if (key) {
            ngx_queues_sqs_put_string(out, items->key, key);
            ngx_queues_sqs_put_literal(out, "<Value>");
        }

        return;
    }

    if (items->count == 1) {
        ngx_queues_sqs_open_member(out, items->json, 0);
        ngx_queues_sqs_put_bytes(out, key ? "{" : "[", 1);

    } else {
        ngx_queues_sqs_put_literal(out, ",");
    }

    if (key) {
        ngx_queues_sqs_put_literal(out, "\"");
        ngx_queues_sqs_put_escaped(out, key);
        ngx_queues_sqs_put_literal(out, "\":");
    }

    ngx_queues_sqs_put_bytes(out, &delimiter, 1);
}


static void
ngx_queues_sqs_end_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, char delimiter)
{
    if (!out->xml) {
        ngx_queues_sqs_put_bytes(out, &delimiter, 1);
        return;
    }

    if (items->key) {
        ngx_queues_sqs_put_literal(out, "</Value>");
    }

    ngx_queues_sqs_close_member(out, items->xml, 0);
}


void
ngx_queues_sqs_put_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key,
    const ngx_str_t *value)
{
    ngx_queues_sqs_start_item(out, items, key, '"');
    ngx_queues_sqs_put_escaped(out, value);
    ngx_queues_sqs_end_item(out, items, '"');
}


void
ngx_queues_sqs_open_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key)
{
    ngx_queues_sqs_start_item(out, items, key, '{');
}


void
ngx_queues_sqs_close_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items)
{
    ngx_queues_sqs_end_item(out, items, '}');
}


void
ngx_queues_sqs_close_collection(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items)
{
    if (items->count && !out->xml) {
        ngx_queues_sqs_put_bytes(out, items->key ? "}" : "]", 1);
    }
}
