
/*
 * ack and visibility, limited to a named queue.
 *
 * A queue id never changes its name, so each worker caches the names of ids,
 * and the usual request is one plain ack.  The name is looked up on a cache
 * miss, and if all receipts are stale, because the queue may have been deleted.
 */

#include "ngx_queues_store_sqs.h"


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
    ngx_queues_store_sqs_apply_pt   apply;     /* NULL once started */
    ngx_queues_store_done_pt        done;
    void                           *data;

    ngx_str_t                       root;
    ngx_str_t                       ref;       /* follows root in memory */
    uint64_t                        queue;
    ngx_uint_t                      looked_up;

    ngx_uint_t                      n;
    ngx_queues_store_receipt_t      receipts[NGX_QUEUES_STORE_BATCH_MAX];
    u_char                          ok[NGX_QUEUES_STORE_BATCH_MAX];
} ngx_queues_store_sqs_receipts_t;


static void ngx_queues_store_sqs_looked_up(void *data,
    ngx_queues_store_result_t *result);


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
    ngx_queues_store_result_t  own;

    if (rc == NGX_OK) {
        return;
    }

    own = *result;
    own.place.queue = ctx->queue;
    own.ok = ctx->ok;
    own.nok = ctx->n;

    if (rc == NGX_ERROR) {
        own.code = NGX_QUEUES_STORE_UNAVAILABLE;
        own.reason = "out of memory";
    }

    ctx->done(ctx->data, &own);

    ngx_free(ctx);
}


static void
ngx_queues_store_sqs_applied(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_sqs_receipts_t *ctx = data;

    ngx_int_t   rc;
    ngx_uint_t  i, next;

    rc = NGX_DONE;

    if (result->code == NGX_QUEUES_STORE_OK) {

        for (i = 0, next = 0; i < ctx->n; i++) {
            if (ctx->ok[i] != NGX_QUEUES_STORE_RECEIPT_FOREIGN) {
                ctx->ok[i] = result->ok[next++];
            }
        }

        if (!ctx->looked_up
            && memchr(ctx->ok, NGX_QUEUES_STORE_RECEIPT_OK, ctx->n) == NULL)
        {
            rc = ngx_queues_store_queue_get(&ctx->root, &ctx->ref,
                                            ngx_queues_store_sqs_looked_up,
                                            ctx);
        }
    }

    ngx_queues_store_sqs_finalize(ctx, result, rc);
}


/* Marks foreign receipts and applies the others, unless that has been done. */

static ngx_int_t
ngx_queues_store_sqs_apply(ngx_queues_store_sqs_receipts_t *ctx)
{
    ngx_uint_t                     i, n;
    ngx_queues_store_receipt_t     own[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_store_sqs_apply_pt  apply;

    for (i = 0, n = 0; i < ctx->n; i++) {
        if (ctx->receipts[i].place.queue == ctx->queue) {
            own[n++] = ctx->receipts[i];

        } else {
            ctx->ok[i] = NGX_QUEUES_STORE_RECEIPT_FOREIGN;
        }
    }

    apply = ctx->apply;
    ctx->apply = NULL;

    if (apply == NULL || n == 0) {
        return NGX_DONE;
    }

    return apply(&ctx->root, own, n, ngx_queues_store_sqs_applied, ctx);
}


static void
ngx_queues_store_sqs_looked_up(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_sqs_receipts_t *ctx = data;

    ngx_int_t  rc;

    rc = NGX_DONE;

    if (result->code == NGX_QUEUES_STORE_OK) {
        ctx->queue = result->place.queue;
        ctx->looked_up = 1;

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
    ctx->looked_up = 0;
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
