
/*
 * ack and visibility, limited to a named queue.
 *
 * A queue id never changes its name, so each worker caches the names of ids,
 * and the usual request is one plain ack.  The name is looked up on a cache
 * miss.  Stale receipts go to a second call, which applies SQS's rules for late
 * handles and also finds out whether the queue was deleted.
 */

#include "ngx_queues_store_sqs.h"
#include "../queue/ngx_queues_store_queue_call.h"


#define NGX_QUEUES_STORE_SQS_NAMES     1024
#define NGX_QUEUES_STORE_SQS_NAME_MAX  240     /* root and ref */


typedef ngx_int_t (*ngx_queues_store_sqs_apply_pt)(ngx_str_t *root,
    ngx_queues_store_receipt_t *receipts, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data);


typedef struct {
    uint64_t                        queue;
    size_t                          len;
    u_char                          text[NGX_QUEUES_STORE_SQS_NAME_MAX];
} ngx_queues_store_sqs_name_t;


typedef struct {
    ngx_queues_store_sqs_apply_pt   apply;
    ngx_queues_store_done_pt        done;
    void                           *data;

    ngx_str_t                       root;
    ngx_str_t                       ref;       /* follows root in memory */
    uint64_t                        queue;

    ngx_uint_t                      n;
    ngx_queues_store_receipt_t      receipts[NGX_QUEUES_STORE_BATCH_MAX];
    u_char                          ok[NGX_QUEUES_STORE_BATCH_MAX];
} ngx_queues_store_sqs_receipts_t;


typedef struct {
    ngx_str_t                       ref;
    uint64_t                        queue;
    ngx_queues_list_t               receipts;  /* visibility -1: delete */
} ngx_queues_store_sqs_stale_t;


static ngx_queues_store_sqs_name_t
    ngx_queues_store_sqs_names[NGX_QUEUES_STORE_SQS_NAMES];


static ngx_uint_t
ngx_queues_store_sqs_cached(ngx_queues_store_sqs_receipts_t *ctx)
{
    ngx_uint_t                    i;
    ngx_queues_store_sqs_name_t  *name;

    name = &ngx_queues_store_sqs_names[ctx->queue % NGX_QUEUES_STORE_SQS_NAMES];

    for (i = 0; i < ctx->n; i++) {
        if (ctx->receipts[i].place.queue != name->queue) {
            return 0;
        }
    }

    return ctx->n && name->len == ctx->root.len + ctx->ref.len
           && ngx_memcmp(name->text, ctx->root.data, name->len) == 0;
}


static void
ngx_queues_store_sqs_cache(ngx_queues_store_sqs_receipts_t *ctx)
{
    ngx_queues_store_sqs_name_t  *name;

    name = &ngx_queues_store_sqs_names[ctx->queue % NGX_QUEUES_STORE_SQS_NAMES];

    if (ctx->root.len + ctx->ref.len <= sizeof(name->text)) {
        name->queue = ctx->queue;
        name->len = ctx->root.len + ctx->ref.len;
        ngx_memcpy(name->text, ctx->root.data, name->len);
    }
}


/* rc is that of starting the next step; NGX_DONE if there is none. */

static void
ngx_queues_store_sqs_finalize(ngx_queues_store_sqs_receipts_t *ctx,
    ngx_queues_store_result_t *result, ngx_int_t rc)
{
    ngx_queues_store_acked_t   acked = { ctx->ok, ctx->n };
    ngx_queues_store_result_t  own;

    if (rc == NGX_OK) {
        return;
    }

    own = *result;
    own.place.queue = ctx->queue;
    own.reply = &acked;
    own.no_effect = 0;                  /* an earlier step may have had one */

    if (rc == NGX_ERROR) {
        own.code = NGX_QUEUES_STORE_UNAVAILABLE;
        own.reason = "out of memory";
    }

    ctx->done(ctx->data, &own);

    ngx_free(ctx);
}


/* the call's context is the reply, and already has the number of receipts */

static ngx_int_t
ngx_queues_store_sqs_parse_stale(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_acked_t *acked = call->context;

    ngx_uint_t  i;

    if (ngx_queues_store_acked_parse(reply, acked->nok, reply->pool, acked)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0; i < acked->nok; i++) {
        acked->ok[i] = (u_char) (reply->str.data[i] - '0');

        if (acked->ok[i] > NGX_QUEUES_STORE_RECEIPT_EXPIRED) {
            return NGX_ERROR;
        }
    }

    result->reply = acked;

    return NGX_OK;
}


static const ngx_queues_column_t  ngx_queues_store_stale_receipt_columns[] = {
    ngx_queues_column(ngx_queues_store_receipt_t, place.generation, UINT),
    ngx_queues_column(ngx_queues_store_receipt_t, token, UINT),
    ngx_queues_column(ngx_queues_store_receipt_t, spot, SPOT),
    ngx_queues_column(ngx_queues_store_receipt_t, visibility, INT),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_store_sqs_stale_function = {
    .name = "sqs_stale",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sqs_stale_t, ref, TEXT),
        ngx_queues_column(ngx_queues_store_sqs_stale_t, queue, SHORT_ID),
        ngx_queues_column_rows(ngx_queues_store_sqs_stale_t, receipts, ROWS,
                               ngx_queues_store_stale_receipt_columns)),
    .parse = ngx_queues_store_sqs_parse_stale
};


static void
ngx_queues_store_sqs_resolved(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_sqs_receipts_t *ctx = data;
    ngx_queues_store_acked_t *acked = result->reply;

    ngx_uint_t  i, next;

    if (result->code == NGX_QUEUES_STORE_OK) {

        for (i = 0, next = 0; i < ctx->n; i++) {
            if (ctx->ok[i] == NGX_QUEUES_STORE_RECEIPT_STALE) {
                ctx->ok[i] = acked->ok[next++];
            }
        }
    }

    ngx_queues_store_sqs_finalize(ctx, result, NGX_DONE);
}


static ngx_int_t
ngx_queues_store_sqs_resolve_stale(ngx_queues_store_sqs_receipts_t *ctx)
{
    ngx_uint_t                     i, n;
    ngx_queues_store_call_t       *call;
    ngx_queues_store_receipt_t     stale[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_store_sqs_stale_t   args;

    for (i = 0, n = 0; i < ctx->n; i++) {
        if (ctx->ok[i] == NGX_QUEUES_STORE_RECEIPT_STALE) {
            stale[n] = ctx->receipts[i];

            if (ctx->apply == ngx_queues_store_ack) {
                stale[n].visibility = -1;
            }

            n++;
        }
    }

    call = ngx_queues_store_prepare(&ngx_queues_store_sqs_stale_function,
                                    &ctx->root,
                                    sizeof(ngx_queues_store_acked_t),
                                    ngx_queues_store_sqs_resolved, ctx);
    if (call == NULL) {
        return NGX_ERROR;
    }

    ((ngx_queues_store_acked_t *) call->context)->nok = n;

    args = (ngx_queues_store_sqs_stale_t) {
        ctx->ref, ctx->queue, { stale, n }
    };

    return ngx_queues_store_start(call, &args);
}


static void
ngx_queues_store_sqs_applied(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_sqs_receipts_t *ctx = data;
    ngx_queues_store_acked_t *acked = result->reply;

    ngx_int_t   rc;
    ngx_uint_t  i, next;

    rc = NGX_DONE;

    if (result->code == NGX_QUEUES_STORE_OK) {

        for (i = 0, next = 0; i < ctx->n; i++) {
            if (ctx->ok[i] != NGX_QUEUES_STORE_RECEIPT_FOREIGN) {
                ctx->ok[i] = acked->ok[next++];
            }
        }

        if (memchr(ctx->ok, NGX_QUEUES_STORE_RECEIPT_STALE, ctx->n)) {
            rc = ngx_queues_store_sqs_resolve_stale(ctx);
        }
    }

    ngx_queues_store_sqs_finalize(ctx, result, rc);
}


/* Marks foreign receipts and applies the others. */

static ngx_int_t
ngx_queues_store_sqs_apply(ngx_queues_store_sqs_receipts_t *ctx)
{
    ngx_uint_t                  i, n;
    ngx_queues_store_receipt_t  own[NGX_QUEUES_STORE_BATCH_MAX];

    for (i = 0, n = 0; i < ctx->n; i++) {
        if (ctx->receipts[i].place.queue == ctx->queue) {
            own[n++] = ctx->receipts[i];

        } else {
            ctx->ok[i] = NGX_QUEUES_STORE_RECEIPT_FOREIGN;
        }
    }

    if (n == 0) {
        return NGX_DONE;
    }

    return ctx->apply(&ctx->root, own, n, ngx_queues_store_sqs_applied, ctx);
}


static void
ngx_queues_store_sqs_looked_up(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_sqs_receipts_t *ctx = data;

    ngx_int_t  rc;

    rc = NGX_DONE;

    if (result->code == NGX_QUEUES_STORE_OK) {
        ctx->queue = result->place.queue;

        ngx_queues_store_sqs_cache(ctx);

        rc = ngx_queues_store_sqs_apply(ctx);
    }

    ngx_queues_store_sqs_finalize(ctx, result, rc);
}


static ngx_int_t
ngx_queues_store_sqs_receipts(ngx_queues_store_sqs_apply_pt apply,
    ngx_str_t *root, ngx_str_t *ref, ngx_queues_store_receipt_t *receipts,
    ngx_uint_t n, ngx_queues_store_done_pt done, void *data)
{
    ngx_int_t                         rc;
    ngx_uint_t                        i;
    ngx_queues_store_sqs_receipts_t  *ctx;

    ctx = ngx_alloc(sizeof(ngx_queues_store_sqs_receipts_t) + root->len
                    + ref->len, ngx_cycle->log);
    if (ctx == NULL) {
        return NGX_ERROR;
    }

    ctx->apply = apply;
    ctx->done = done;
    ctx->data = data;
    ctx->queue = n ? receipts[0].place.queue : 0;
    ctx->n = n;

    ctx->root.len = root->len;
    ctx->root.data = (u_char *) &ctx[1];
    ctx->ref.len = ref->len;
    ctx->ref.data = ngx_cpymem(ctx->root.data, root->data, root->len);
    ngx_memcpy(ctx->ref.data, ref->data, ref->len);

    for (i = 0; i < n; i++) {
        ctx->receipts[i] = receipts[i];
        ctx->ok[i] = NGX_QUEUES_STORE_RECEIPT_STALE;
    }

    rc = ngx_queues_store_sqs_cached(ctx)
         ? ngx_queues_store_sqs_apply(ctx)
         : ngx_queues_store_queue_get(root, ref, ngx_queues_store_sqs_looked_up,
                                      ctx);

    if (rc != NGX_OK) {
        ngx_free(ctx);
    }

    return rc;
}


ngx_int_t
ngx_queues_store_sqs_ack(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_receipt_t *receipts, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_sqs_receipts(ngx_queues_store_ack, root, ref,
                                         receipts, n, done, data);
}


ngx_int_t
ngx_queues_store_sqs_visibility(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_receipt_t *receipts, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_sqs_receipts(ngx_queues_store_visibility, root, ref,
                                         receipts, n, done, data);
}
