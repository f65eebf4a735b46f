
#include "ngx_queues_api_sqs_encode.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_SQS_REPLACEMENT  "\xef\xbf\xbd"


ngx_uint_t
ngx_queues_sqs_sanitize(ngx_queues_sqs_out_t *out, ngx_str_t *text)
{
    size_t                n, copied, i;
    ngx_str_t             rest;
    ngx_queues_sqs_out_t  copy = { .json.pool = out->json.pool };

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

        ngx_queues_json_append(&copy.json, text->data + copied, i - copied);
        ngx_queues_sqs_put_literal(&copy, NGX_QUEUES_SQS_REPLACEMENT);
        copied = i + n;
    }

    if (copied == 0) {
        return 0;
    }

    ngx_queues_json_append(&copy.json, text->data + copied, text->len - copied);

    if (ngx_queues_json_finish(&copy.json, text) != NGX_OK) {
        out->json.failed = 1;
    }

    return 1;
}


static void
ngx_queues_sqs_put_tag(ngx_queues_sqs_out_t *out, const char *start,
    const char *name)
{
    ngx_queues_json_append(&out->json, start, ngx_strlen(start));
    ngx_queues_json_append(&out->json, name, ngx_strlen(name));
    ngx_queues_sqs_put_literal(out, ">");
}


static void
ngx_queues_sqs_put_xml(ngx_queues_json_t *buf, ngx_str_t *text)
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
            ngx_queues_json_append(buf, text->data + copied, i - copied);
            ngx_queues_json_append(buf, entities[text->data[i]].data,
                                   entities[text->data[i]].len);
            copied = i + 1;
        }
    }

    if (copied < text->len) {
        ngx_queues_json_append(buf, text->data + copied, i - copied);
    }
}


void
ngx_queues_sqs_put_string(ngx_queues_sqs_out_t *out, const char *name,
    const ngx_str_t *value)
{
    ngx_str_t   text;
    ngx_uint_t  replaced;

    text = *value;
    replaced = ngx_queues_sqs_sanitize(out, &text);

    if (out->xml) {
        ngx_queues_sqs_put_tag(out, "<", name);
        ngx_queues_sqs_put_xml(&out->json, &text);
        ngx_queues_sqs_put_tag(out, "</", name);

    } else {
        ngx_queues_json_string(&out->json, name, &text);
    }

    if (replaced) {
        (void) ngx_pfree(out->json.pool, text.data);
    }
}


void
ngx_queues_sqs_put_verbatim(ngx_queues_sqs_out_t *out, const char *name,
    const u_char *start, const u_char *end)
{
    if (out->xml) {
        ngx_queues_sqs_put_tag(out, "<", name);
        ngx_queues_json_append(&out->json, start, end - start);
        ngx_queues_sqs_put_tag(out, "</", name);

    } else {
        ngx_queues_json_printed(&out->json, name, start, end);
    }
}


void
ngx_queues_sqs_put_number(ngx_queues_sqs_out_t *out, const char *name,
    uint64_t value)
{
    u_char  buf[NGX_QUEUES_BASE_DECIMAL_MAX];

    if (out->xml) {
        ngx_queues_sqs_put_verbatim(out, name, buf,
                                    ngx_queues_base_decimal_print(buf, value));

    } else {
        ngx_queues_json_uint(&out->json, name, value);
    }
}


void
ngx_queues_sqs_put_true(ngx_queues_sqs_out_t *out, const char *name)
{
    static const ngx_str_t  text = ngx_string("true");

    if (out->xml) {
        ngx_queues_sqs_put_string(out, name, &text);

    } else {
        ngx_queues_json_bool(&out->json, name, 1);
    }
}


/* writes all that precedes an item's value; returns the value's name */

static const char *
ngx_queues_sqs_start_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key)
{
    ngx_str_t  text;

    items->count++;

    if (out->xml) {

        if (key == NULL) {
            return items->xml;
        }

        ngx_queues_sqs_put_tag(out, "<", items->xml);
        ngx_queues_sqs_put_string(out, items->key, key);

        return "Value";
    }

    if (items->count == 1) {
        (key ? ngx_queues_json_object : ngx_queues_json_array)
        (&out->json, items->json);
    }

    if (key) {
        text = *key;
        (void) ngx_queues_sqs_sanitize(out, &text);

        ngx_queues_json_key(&out->json, &text);
    }

    return NULL;
}


void
ngx_queues_sqs_put_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key,
    const ngx_str_t *value)
{
    ngx_queues_sqs_put_string(out, ngx_queues_sqs_start_item(out, items, key),
                              value);

    if (out->xml && key) {
        ngx_queues_sqs_put_tag(out, "</", items->xml);
    }
}


void
ngx_queues_sqs_open_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key)
{
    const char  *name;

    name = ngx_queues_sqs_start_item(out, items, key);

    if (out->xml) {
        ngx_queues_sqs_put_tag(out, "<", name);

    } else {
        ngx_queues_json_object(&out->json, NULL);
    }
}


void
ngx_queues_sqs_close_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items)
{
    if (out->xml) {
        ngx_queues_sqs_put_tag(out, items->key ? "</Value></" : "</",
                               items->xml);

    } else {
        ngx_queues_json_end_object(&out->json);
    }
}


void
ngx_queues_sqs_close_collection(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items)
{
    if (items->count && !out->xml) {
        (items->key ? ngx_queues_json_end_object : ngx_queues_json_end_array)
        (&out->json);
    }
}
