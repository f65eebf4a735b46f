
/*
 * SQS requests, as a form and as JSON: the decoded tree is sorted and bounded,
 * and any decoded text stays text when it is written as JSON or XML.
 */

#include "nginx.h"
#include "../../src/api/sqs/ngx_queues_api_sqs_decode.c" /* NOLINT */
#include "../../src/api/sqs/ngx_queues_api_sqs_encode.c" /* NOLINT */


/* request, Entries, entry, MessageAttributes, attribute, DataType */
#define FUZZ_DEPTH  7


/* the output is on the heap: the writer may not see this file's pools */

static void
fuzz_xml(ngx_str_t *text)
{
    u_char                c;
    size_t                i;
    ngx_str_t             xml, rest;
    ngx_queues_sqs_out_t  out = { .xml = 1 };

    ngx_queues_sqs_put_string(&out, "a", text);

    fuzz_assert(ngx_queues_json_finish(&out.json, &xml) == NGX_OK);

    xml.data += sizeof("<a>") - 1;
    xml.len -= sizeof("<a></a>") - 1;

    fuzz_assert(fuzz_utf8_all(&xml));

    for (i = 0; i < xml.len; i++) {
        rest = (ngx_str_t) { xml.len - i, xml.data + i };
        c = rest.data[0];

        fuzz_assert(c >= ' ' || c == '\t' || c == '\n');
        fuzz_assert(c != '<' && c != '>' && c != '"');
        fuzz_assert(!ngx_queues_text_starts(&rest, "\xef\xbf\xbe")
                    && !ngx_queues_text_starts(&rest, "\xef\xbf\xbf"));
        fuzz_assert(c != '&'
                    || ngx_queues_text_starts(&rest, "&amp;")
                    || ngx_queues_text_starts(&rest, "&lt;")
                    || ngx_queues_text_starts(&rest, "&gt;")
                    || ngx_queues_text_starts(&rest, "&quot;")
                    || ngx_queues_text_starts(&rest, "&#xD;"));
    }

    free(out.json.start);
}


static void
fuzz_text(ngx_pool_t *pool, ngx_str_t *text)
{
    ngx_str_t                 json;
    ngx_queues_sqs_out_t      out = { .xml = 0 };
    ngx_queues_sqs_param_t    root = { .count = 0 };
    ngx_queues_sqs_decoder_t  decoder = { .pool = pool };

    if (text->len == 0) {
        return;
    }

    fuzz_xml(text);

    ngx_queues_json_object(&out.json, NULL);
    ngx_queues_sqs_put_string(&out, "Label", text);
    ngx_queues_json_end_object(&out.json);

    fuzz_assert(ngx_queues_json_finish(&out.json, &json) == NGX_OK);
    fuzz_assert(ngx_queues_sqs_decode_json(&decoder, &json, &root) == NGX_OK);
    fuzz_assert(root.count == 1);
    fuzz_assert(!fuzz_utf8_all(text) || fuzz_same(text, &root.children->value));

    free(json.data);
}


static void
fuzz_tree(ngx_pool_t *pool, ngx_queues_sqs_param_t *param, ngx_uint_t depth)
{
    ngx_uint_t               n;
    ngx_queues_sqs_param_t  *child;

    fuzz_text(pool, &param->name);
    fuzz_text(pool, &param->value);

    for (child = param->children, n = 0; child; child = child->next, n++) {
        fuzz_assert(child->next == NULL || child->key < child->next->key);
        fuzz_tree(pool, child, depth + 1);
    }

    fuzz_assert(n == param->count && n <= NGX_QUEUES_SQS_LIST_MAX);
    fuzz_assert(depth <= FUZZ_DEPTH);
}


static void
fuzz_request(ngx_str_t *text, ngx_uint_t json, ngx_uint_t shortage)
{
    ngx_int_t                 rc;
    ngx_queues_sqs_param_t    root = { .count = 0 };
    ngx_queues_sqs_decoder_t  decoder = {
        .pool = ngx_create_pool(1024, &fuzz_log)
    };

    fuzz_assert(decoder.pool);

    fuzz_shortage = shortage;

    rc = json ? ngx_queues_sqs_decode_json(&decoder, text, &root)
              : ngx_queues_sqs_decode_form(&decoder, text, &root);

    fuzz_assert((rc == NGX_ERROR) == (shortage && fuzz_shortage == 0));
    fuzz_assert(rc != NGX_DECLINED || (decoder.error && decoder.subject.len));

    fuzz_shortage = 0;

    fuzz_tree(decoder.pool, &root, 1);
    fuzz_text(decoder.pool, text);

    ngx_destroy_pool(decoder.pool);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t  text = { size, (u_char *) data };

    fuzz_request(&text, 0, 0);
    fuzz_request(&text, 1, 0);
    fuzz_request(&text, size && data[0] == '{', 1 + size % 8);

    return 0;
}
