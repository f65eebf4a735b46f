
#include "ngx_queues_api_messages.h"


#define NGX_QUEUES_API_REASON_MAX     1024
#define NGX_QUEUES_API_REASON_PREFIX  "worker: "


typedef struct ngx_queues_api_receipts_s  ngx_queues_api_receipts_t;

typedef ngx_int_t (*ngx_queues_api_receipts_pt)(ngx_str_t *root,
    ngx_queues_store_receipt_t *receipts, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data);


/* the handles of one project: one call of the store */

typedef struct {
    ngx_queues_api_t              *api;
    ngx_str_t                      root;
    ngx_uint_t                     n;
    ngx_uint_t                     index[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_store_receipt_t     receipts[NGX_QUEUES_STORE_BATCH_MAX];
} ngx_queues_api_group_t;


struct ngx_queues_api_receipts_s {
    ngx_queues_api_receipts_pt     call;
    ngx_uint_t                     n;
    ngx_uint_t                     ninvalid;
    ngx_queues_api_receipt_e       results[NGX_QUEUES_STORE_BATCH_MAX];

    ngx_uint_t                     ngroups;
    ngx_queues_api_group_t        *groups[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_uint_t                     waiting;     /* calls */
    const char                    *reason;      /* one of them failed */
    ngx_str_t                      detail;
};


typedef struct {
    ngx_str_t                      handle;
    int64_t                        visibility;
    ngx_str_t                      reason;
} ngx_queues_api_entry_t;


static ngx_queues_api_group_t *
ngx_queues_api_receipt_group(ngx_queues_api_t *api,
    ngx_queues_api_receipts_t *ctx, ngx_str_t *project)
{
    u_char                  *p;
    size_t                   len;
    ngx_uint_t               i;
    ngx_queues_api_group_t  *group;

    len = sizeof(NGX_QUEUES_STORE_ROOT_PREFIX) - 1;

    for (i = 0; i < ctx->ngroups; i++) {
        group = ctx->groups[i];

        if (group->root.len == len + project->len + 1
            && ngx_memcmp(group->root.data + len, project->data, project->len)
               == 0)
        {
            return group;
        }
    }

    group = ngx_pcalloc(api->op->pool, sizeof(ngx_queues_api_group_t));
    if (group == NULL) {
        return NULL;
    }

    group->api = api;
    group->root.len = len + project->len + 1;

    p = ngx_pnalloc(api->op->pool, group->root.len);
    if (p == NULL) {
        return NULL;
    }

    group->root.data = p;

    p = ngx_cpymem(p, NGX_QUEUES_STORE_ROOT_PREFIX, len);
    p = ngx_cpymem(p, project->data, project->len);
    *p = '}';

    ctx->groups[ctx->ngroups++] = group;

    return group;
}


void
ngx_queues_api_receipt_of(ngx_queues_store_receipt_t *receipt,
    ngx_queues_base_handle_t *handle)
{
    receipt->place.queue = handle->queue;
    receipt->place.generation = handle->generation;
    receipt->spot = handle->spot;
    receipt->token = handle->token;
}


static ngx_int_t
ngx_queues_api_receipt_add(ngx_queues_api_t *api,
    ngx_queues_api_receipts_t *ctx, ngx_queues_api_entry_t *entry)
{
    u_char                       buf[NGX_QUEUES_BASE_HANDLE_MAX];
    ngx_uint_t                   index;
    ngx_queues_api_group_t      *group;
    ngx_queues_base_handle_t     handle;
    ngx_queues_store_receipt_t  *receipt;

    index = ctx->n++;

    if (ngx_queues_api_handle_open(api, &entry->handle, &handle, buf)
        != NGX_OK)
    {
        ctx->results[index] = NGX_QUEUES_API_RECEIPT_INVALID;
        ctx->ninvalid++;
        return NGX_OK;
    }

    group = ngx_queues_api_receipt_group(api, ctx, &handle.project);
    if (group == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    receipt = &group->receipts[group->n];

    ngx_queues_api_receipt_of(receipt, &handle);
    receipt->visibility = entry->visibility;
    receipt->reason = entry->reason;

    group->index[group->n++] = index;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_read_ack(ngx_queues_api_input_t *item, void *ctx)
{
    ngx_queues_api_entry_t  entry = { .handle = item->value.raw };

    return ngx_queues_api_receipt_add(item->api, ctx, &entry);
}


static ngx_int_t
ngx_queues_api_read_acks(ngx_queues_api_input_t *in, void *ctx)
{
    return ngx_queues_api_read_batch(in, NGX_QUEUES_BASE_JSON_STRING, "strings",
                                     ngx_queues_api_read_ack, ctx)
           == NGX_ERROR ? NGX_ERROR : NGX_OK;
}


ngx_str_t  ngx_queues_api_receipt_texts[] = {
    ngx_string("{\"error\":\"receipt_handle_stale\"}"),
    ngx_string("{\"ok\":true}"),
    ngx_string("{\"error\":\"receipt_handle_stale\"}"),
    ngx_string("{\"error\":\"receipt_handle_invalid\"}"),
    ngx_string("{\"error\":\"no_dead_letter_queue\"}")
};


static void
ngx_queues_api_receipts_answer(ngx_queues_api_t *api,
    ngx_queues_api_receipts_t *ctx)
{
    ngx_uint_t                 i, nok;
    ngx_queues_json_t          out;
    ngx_queues_store_result_t  failed;

    if (ctx->reason) {
        ngx_memzero(&failed, sizeof(ngx_queues_store_result_t));

        failed.code = NGX_QUEUES_STORE_UNAVAILABLE;
        failed.reason = ctx->reason;
        failed.detail = ctx->detail;

        ngx_queues_api_store_error(api, &failed);
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "results");

    for (i = 0, nok = 0; i < ctx->n; i++) {
        ngx_queues_json_raw(&out, NULL,
                            &ngx_queues_api_receipt_texts[ctx->results[i]]);
        nok += (ctx->results[i] == NGX_QUEUES_API_RECEIPT_OK);
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = nok;

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_receipts_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_group_t *group = data;
    ngx_queues_store_acked_t *acked = result->reply;

    ngx_uint_t                  i;
    ngx_queues_api_t           *api;
    ngx_queues_api_receipts_t  *ctx;

    static const ngx_queues_api_receipt_e  outcomes[] = {
        NGX_QUEUES_API_RECEIPT_STALE,
        NGX_QUEUES_API_RECEIPT_OK,
        NGX_QUEUES_API_RECEIPT_NO_DEAD_LETTER_QUEUE
    };

    api = group->api;
    ctx = api->data;

    if (result->code != NGX_QUEUES_STORE_OK || acked->nok != group->n) {
        ctx->reason = result->reason ? result->reason : "unexpected reply";

        if (result->detail.len) {
            ctx->detail.data = ngx_pstrdup(api->op->pool, &result->detail);
            ctx->detail.len = ctx->detail.data ? result->detail.len : 0;
        }

    } else {
        for (i = 0; i < group->n; i++) {
            ctx->results[group->index[i]] = outcomes[acked->ok[i]];
        }
    }

    if (--ctx->waiting == 0 && api->op->request) {
        ngx_queues_api_receipts_answer(api, ctx);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_receipts_start(ngx_queues_api_t *api,
    ngx_queues_api_receipts_t *ctx)
{
    ngx_uint_t               i;
    ngx_queues_api_group_t  *group;

    ngx_queues_api_handle_count(api, ctx->ninvalid);

    for (i = 0; i < ctx->ngroups; i++) {
        group = ctx->groups[i];

        if (ctx->call(&group->root, group->receipts, group->n,
                      ngx_queues_api_receipts_done, group)
            != NGX_OK)
        {
            ctx->reason = "out of memory";
            continue;
        }

        ngx_queues_http_op_hold(api->op);
        ctx->waiting++;
    }

    if (ctx->waiting == 0) {
        ngx_queues_api_receipts_answer(api, ctx);
    }
}


static void
ngx_queues_api_receipts(ngx_queues_api_t *api,
    const ngx_queues_api_field_t *fields, ngx_queues_api_receipts_pt call)
{
    ngx_queues_api_receipts_t  *ctx;

    if (ngx_queues_api_handle_limit(api) != NGX_OK) {
        return;
    }

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_receipts_t));

    if (ctx == NULL) {
        return;
    }

    ctx->call = call;

    if (ngx_queues_api_read_body(api, &ngx_queues_api_strict, 0, fields, ctx)
        == NGX_OK)
    {
        ngx_queues_api_receipts_start(api, ctx);
    }
}


static void
ngx_queues_api_ack(ngx_queues_api_t *api)
{
    static const ngx_queues_api_field_t  fields[] = {
        { ngx_string("receiptHandles"), ngx_queues_api_read_acks,
          .flags = NGX_QUEUES_API_ALWAYS },
        ngx_queues_api_null_field
    };

    ngx_queues_api_receipts(api, fields, ngx_queues_store_ack);
}


static ngx_int_t
ngx_queues_api_read_handle(ngx_queues_api_input_t *in, void *member)
{
    *(ngx_str_t *) member = in->value.raw;

    return in->value.type == NGX_QUEUES_BASE_JSON_STRING
           ? NGX_OK : ngx_queues_api_reject(in, "must be a string");
}


static ngx_int_t
ngx_queues_api_read_reason(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *reason = member;

    u_char  *p;
    size_t   len;

    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING) {
        return ngx_queues_api_reject(in, "must be a string");
    }

    len = ngx_queues_base_json_decoded_length(&in->value.raw);

    if (len > NGX_QUEUES_API_REASON_MAX) {
        return ngx_queues_api_reject(in, "must be at most %d bytes, not %uz",
                                     NGX_QUEUES_API_REASON_MAX, len);
    }

    reason->len = sizeof(NGX_QUEUES_API_REASON_PREFIX) - 1 + len;
    reason->data = ngx_pnalloc(in->api->op->pool, reason->len);

    if (reason->data == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    p = ngx_queues_base_copy(reason->data, NGX_QUEUES_API_REASON_PREFIX);
    (void) ngx_queues_base_json_decode(p, &in->value.raw);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_read_entry(ngx_queues_api_input_t *item, void *data)
{
    ngx_queues_api_receipts_t *ctx = data;

    /* only a visibility entry replaces this value */
    ngx_queues_api_entry_t  entry = {
        .visibility = NGX_QUEUES_STORE_DEAD_LETTER
    };

    if (ngx_queues_api_read(item, item->parent->field->data, &entry)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (entry.reason.len) {
        ctx->call = ngx_queues_store_report_failure;
    }

    return ngx_queues_api_receipt_add(item->api, ctx, &entry);
}


/* The field's data is the table of an entry's fields. */

static ngx_int_t
ngx_queues_api_read_entries(ngx_queues_api_input_t *in, void *ctx)
{
    return ngx_queues_api_read_batch(in, NGX_QUEUES_BASE_JSON_OBJECT, "objects",
                                     ngx_queues_api_read_entry, ctx)
           == NGX_ERROR ? NGX_ERROR : NGX_OK;
}


static void
ngx_queues_api_visibility(ngx_queues_api_t *api)
{
    static const ngx_queues_api_field_t  entry[] = {
        ngx_queues_api_field("receiptHandle", ngx_queues_api_read_handle,
                             ngx_queues_api_entry_t, handle,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("visibilityTimeoutSeconds",
                             ngx_queues_api_read_required,
                             ngx_queues_api_entry_t, visibility,
                             .max = NGX_QUEUES_STORE_VISIBILITY_MAX,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("reason", ngx_queues_api_read_reason,
                             ngx_queues_api_entry_t, reason),
        ngx_queues_api_null_field
    };

    static const ngx_queues_api_field_t  fields[] = {
        { ngx_string("entries"), ngx_queues_api_read_entries,
          .flags = NGX_QUEUES_API_ALWAYS, .data = entry },
        ngx_queues_api_null_field
    };

    ngx_queues_api_receipts(api, fields, ngx_queues_store_visibility);
}


static void
ngx_queues_api_dead_letter(ngx_queues_api_t *api)
{
    static const ngx_queues_api_field_t  entry[] = {
        ngx_queues_api_field("receiptHandle", ngx_queues_api_read_handle,
                             ngx_queues_api_entry_t, handle,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("reason", ngx_queues_api_read_reason,
                             ngx_queues_api_entry_t, reason),
        ngx_queues_api_null_field
    };

    static const ngx_queues_api_field_t  fields[] = {
        { ngx_string("entries"), ngx_queues_api_read_entries,
          .flags = NGX_QUEUES_API_ALWAYS, .data = entry },
        ngx_queues_api_null_field
    };

    ngx_queues_api_receipts(api, fields, ngx_queues_store_report_failure);
}


static void
ngx_queues_api_preflight(ngx_queues_api_t *api)
{
    if (ngx_queues_api_cors_preflight(api->op->request) != NGX_OK) {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_answer(api, NGX_HTTP_NO_CONTENT, NULL, NULL);
}


const ngx_queues_api_route_t  ngx_queues_api_receipts_routes[] = {

    { NGX_HTTP_POST,
      ngx_string("/v1/receipts/ack"),
      ngx_string("AcknowledgeMessages"),
      NGX_QUEUES_CONF_RECEIPTS|NGX_QUEUES_API_CORS|NGX_QUEUES_API_ACKNOWLEDGES,
      ngx_null_string,
      NGX_QUEUES_API_ANY_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_ack },

    { NGX_HTTP_POST,
      ngx_string("/v1/receipts/visibility"),
      ngx_string("ChangeMessageVisibility"),
      NGX_QUEUES_CONF_RECEIPTS|NGX_QUEUES_API_CORS,
      ngx_null_string,
      NGX_QUEUES_API_ANY_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_visibility },

    { NGX_HTTP_POST,
      ngx_string("/v1/receipts/dead-letter"),
      ngx_string("DeadLetterMessages"),
      NGX_QUEUES_CONF_RECEIPTS|NGX_QUEUES_API_CORS,
      ngx_null_string,
      NGX_QUEUES_API_ANY_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_dead_letter },

    { NGX_HTTP_OPTIONS,
      ngx_string("/v1/receipts/ack"),
      ngx_string("Preflight"),
      NGX_QUEUES_CONF_RECEIPTS|NGX_QUEUES_API_CORS,
      .start = ngx_queues_api_preflight },

    { NGX_HTTP_OPTIONS,
      ngx_string("/v1/receipts/visibility"),
      ngx_string("Preflight"),
      NGX_QUEUES_CONF_RECEIPTS|NGX_QUEUES_API_CORS,
      .start = ngx_queues_api_preflight },

    { NGX_HTTP_OPTIONS,
      ngx_string("/v1/receipts/dead-letter"),
      ngx_string("Preflight"),
      NGX_QUEUES_CONF_RECEIPTS|NGX_QUEUES_API_CORS,
      .start = ngx_queues_api_preflight },

    ngx_queues_api_null_route
};
