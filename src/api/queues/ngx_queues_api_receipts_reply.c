
/* An entry of POST /v1/receipts/reply. */

#include "ngx_queues_api_messages.h"
#include "ngx_queues_api_subscriptions.h"
#include "../../base/message/ngx_queues_base_reply.h"


typedef struct {
    ngx_str_t                handle;
    int64_t                  status;
    ngx_uint_t               is_base64;
    ngx_queues_base_reply_t  reply;
} ngx_queues_api_reply_entry_t;


static ngx_int_t
ngx_queues_api_read_reply_encoding(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING
        || !ngx_queues_text_is(&in->value.raw, "base64"))
    {
        return ngx_queues_api_reject(in, "must be \"base64\", or left out");
    }

    *(ngx_uint_t *) member = 1;

    return NGX_OK;
}


/* Its field follows "status" and "bodyEncoding" in the table. */

static ngx_int_t
ngx_queues_api_read_reply_body(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *body = member;
    ngx_queues_api_reply_entry_t *entry = in->target;

    size_t     size;
    ngx_str_t  text;

    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING) {
        return ngx_queues_api_reject(in, "must be a string");
    }

    if (in->value.raw.len == 0) {
        return NGX_OK;
    }

    if (entry->status == NGX_HTTP_NO_CONTENT
        || entry->status == NGX_HTTP_NOT_MODIFIED)
    {
        return ngx_queues_api_reject(in, "must be empty if the status is 204 or "
                                         "304");
    }

    /* base64 can lack two bytes of padding */

    text.data = ngx_pnalloc(in->api->op->request->pool, in->value.raw.len + 2);
    if (text.data == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    text.len = ngx_queues_base_json_decode(text.data, &in->value.raw) - text.data;

    if (!entry->is_base64) {
        *body = text;
        return NGX_OK;
    }

    if (ngx_queues_base_base64_check(&text, &size) == NGX_ERROR) {
        return ngx_queues_api_reject(in, "must be base64, as \"bodyEncoding\" "
                                         "specifies");
    }

    body->data = ngx_pnalloc(in->api->op->request->pool, size);
    if (body->data == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    (void) ngx_queues_base_base64_canonical(text.data, &text);

    body->len = ngx_queues_base_base64_decode(body->data, text.data, size)
                - body->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_reply(ngx_queues_api_input_t *item, ngx_str_t *handle,
    ngx_str_t *text)
{
    ngx_queues_api_reply_entry_t  entry = { .status = 0 };

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("receiptHandle", ngx_queues_api_read_handle,
                             ngx_queues_api_reply_entry_t, handle,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("status", ngx_queues_api_read_required,
                             ngx_queues_api_reply_entry_t, status,
                             .min = 200, .max = 599,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("headers", ngx_queues_api_read_reply_headers,
                             ngx_queues_api_reply_entry_t, reply.headers),
        ngx_queues_api_field("bodyEncoding", ngx_queues_api_read_reply_encoding,
                             ngx_queues_api_reply_entry_t, is_base64),
        ngx_queues_api_field("body", ngx_queues_api_read_reply_body,
                             ngx_queues_api_reply_entry_t, reply.body),
        ngx_queues_api_null_field
    };

    if (ngx_queues_api_read(item, fields, &entry) != NGX_OK) {
        return NGX_ERROR;
    }

    *handle = entry.handle;
    entry.reply.status = entry.status;

    if (ngx_queues_base_reply_print(item->api->op->request->pool, &entry.reply,
                                    text)
        != NGX_OK)
    {
        return ngx_queues_api_no_memory(item->api);
    }

    return NGX_OK;
}
