
/*
 * Acknowledgements, and deadlines for them.  The store takes a bounded number
 * of ids at a time, so a request may make several calls of it at once; of one
 * pull all ids are together, each of them once.
 */

#include "ngx_queues_api_pubsub_ack.h"


/* one call of the store */
typedef struct {
    ngx_queues_api_ack_t        *ctx;
    ngx_uint_t                   first;
    ngx_uint_t                   n;
} ngx_queues_api_ack_part_t;


static ngx_int_t ngx_queues_api_ack_call_part(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx, ngx_uint_t first);
static void ngx_queues_api_ack_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_ack_answer(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx);
static void ngx_queues_api_ack_looked(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_ack_invalid(ngx_queues_api_t *api, ngx_str_t *id);


ngx_queues_api_ack_t *
ngx_queues_api_ack_begin(ngx_queues_api_t *api, ngx_pool_t *pool)
{
    ngx_queues_api_ack_t  *ctx;

    ctx = ngx_pcalloc(pool, sizeof(ngx_queues_api_ack_t));
    if (ctx == NULL) {
        ngx_queues_api_no_memory(api);
        return NULL;
    }

    ctx->api = api;
    ctx->pool = pool;
    ctx->seconds = -1;

    return ctx;
}


/* all are of one queue */

static int
ngx_queues_api_ack_compare(const void *one, const void *two)
{
    const ngx_queues_store_receipt_t  *a, *b;

    a = &((const ngx_queues_api_ack_id_t *) one)->receipt;
    b = &((const ngx_queues_api_ack_id_t *) two)->receipt;

    if (a->place.generation != b->place.generation) {
        return a->place.generation < b->place.generation ? -1 : 1;
    }

    if (a->token != b->token) {
        return a->token < b->token ? -1 : 1;
    }

    if (a->spot.kind != b->spot.kind) {
        return a->spot.kind < b->spot.kind ? -1 : 1;
    }

    if (a->spot.major != b->spot.major) {
        return a->spot.major < b->spot.major ? -1 : 1;
    }

    if (a->spot.minor != b->spot.minor) {
        return a->spot.minor < b->spot.minor ? -1 : 1;
    }

    return 0;
}


/* puts the ids of one pull together, each of them once, into the receipts */

static void
ngx_queues_api_ack_sort(ngx_queues_api_ack_t *ctx)
{
    ngx_uint_t                i, n;
    ngx_queues_api_ack_id_t  *ids;

    ids = ctx->ids;

    qsort(ids, ctx->n, sizeof(ngx_queues_api_ack_id_t),
          ngx_queues_api_ack_compare);

    for (i = 0, n = 0; i < ctx->n; i++) {
        if (i == 0 || ngx_queues_api_ack_compare(&ids[n - 1], &ids[i]) != 0) {
            ctx->receipts[n] = ids[i].receipt;
            ids[n++] = ids[i];
        }
    }

    ctx->n = n;
}


void
ngx_queues_api_ack_store(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx)
{
    ngx_uint_t  i;

    if (ctx->invalid.data || ctx->mixed) {

        /* a missing subscription is reported first */

        ngx_queues_api_started(api,
            ngx_queues_store_sub_get(&api->root, &api->queue,
                                     ngx_queues_api_ack_looked, ctx));
        return;
    }

    ngx_queues_api_ack_sort(ctx);

    for (i = 0; i < ctx->n; i += NGX_QUEUES_STORE_PUBSUB_MAX) {

        if (ngx_queues_api_ack_call_part(api, ctx, i) != NGX_OK) {
            ctx->failed.code = NGX_QUEUES_STORE_UNAVAILABLE;
            ctx->failed.reason = "out of memory";
            break;
        }

        ngx_queues_http_op_hold(api->op);
        ctx->waiting++;
    }

    if (ctx->waiting == 0) {
        ngx_queues_api_ack_answer(api, ctx);
    }
}


static ngx_int_t
ngx_queues_api_ack_call_part(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx,
    ngx_uint_t first)
{
    ngx_queues_api_ack_part_t        *part;
    ngx_queues_store_sub_receipts_t   args;

    part = ngx_palloc(ctx->pool, sizeof(ngx_queues_api_ack_part_t));
    if (part == NULL) {
        return NGX_ERROR;
    }

    part->ctx = ctx;
    part->first = first;
    part->n = ngx_min(ctx->n - first, NGX_QUEUES_STORE_PUBSUB_MAX);

    args.name = api->queue;
    args.deadline = ctx->seconds;
    args.receipts.elts = &ctx->receipts[first];
    args.receipts.nelts = part->n;

    return ngx_queues_store_sub_settle(&api->root, &args,
                                       ngx_queues_api_ack_done, part);
}


static void
ngx_queues_api_ack_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_ack_part_t      *part = data;
    ngx_queues_store_sub_settled_t *settled = result->reply;

    ngx_str_t                *detail;
    ngx_uint_t                i;
    ngx_queues_api_t         *api;
    ngx_queues_api_ack_t     *ctx;
    ngx_queues_api_ack_id_t  *ids;

    ctx = part->ctx;
    api = ctx->api;
    ids = &ctx->ids[part->first];

    if (result->code != NGX_QUEUES_STORE_OK) {
        ctx->failed.code = result->code;
        ctx->failed.reason = result->reason;

        if (result->detail.len) {
            detail = &ctx->failed.detail;
            detail->data = ngx_pstrdup(ctx->pool, &result->detail);
            detail->len = detail->data ? result->detail.len : 0;
        }

    } else {
        ctx->once = settled->flags.exactly_once;

        for (i = 0; i < part->n; i++) {

            if (settled->outcomes.data[i] == '1') {
                ctx->nok++;

            } else if (settled->outcomes.data[i] == 'u') {
                ids[i].outcome = NGX_QUEUES_API_ACK_UNORDERED;
                ctx->nunordered++;
                ctx->nrefused++;

            } else if (ctx->once) {
                ids[i].outcome = NGX_QUEUES_API_ACK_INVALID;
                ctx->nrefused++;
            }
        }
    }

    if (--ctx->waiting == 0 && api->op->request && !api->op->answered) {
        ngx_queues_api_ack_answer(api, ctx);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_ack_answer(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx)
{
    api->op->note->messages = ctx->nok;

    if (ctx->failed.code == NGX_QUEUES_STORE_FOREIGN) {
        ngx_queues_api_ack_invalid(api, &ctx->ids[0].id);

    } else if (ctx->failed.code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_pubsub_store_error(api, &ctx->failed);

    } else if (ctx->settled) {
        ctx->settled(api, ctx);

    } else if (ctx->nrefused) {
        ngx_queues_api_ack_failures(api, ctx);

    } else {
        ngx_queues_api_pubsub_empty(api);
    }
}


/* the first id that cannot be of this subscription */

static ngx_str_t *
ngx_queues_api_ack_foreign(ngx_queues_api_ack_t *ctx,
    ngx_queues_store_sub_t *sub)
{
    u_char      id[NGX_QUEUES_BASE_SHORT_LEN];
    ngx_uint_t  i;

    for (i = 0; ctx->invalid.data == NULL && i < ctx->n; i++) {
        (void) ngx_queues_base_short_print(id, ctx->ids[i].receipt.place.queue);

        if (sub->id.len != sizeof(id)
            || ngx_memcmp(id, sub->id.data, sizeof(id)) != 0)
        {
            return &ctx->ids[i].id;
        }
    }

    return &ctx->invalid;
}


static void
ngx_queues_api_ack_looked(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_ack_t *ctx = data;
    ngx_queues_api_t *api = ctx->api;

    if (api->op->request && !api->op->answered) {
        if (result->code == NGX_QUEUES_STORE_OK) {
            ngx_queues_api_ack_invalid(api,
                               ngx_queues_api_ack_foreign(ctx, result->reply));

        } else {
            ngx_queues_api_pubsub_store_error(api, result);
        }
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_ack_invalid(ngx_queues_api_t *api, ngx_str_t *id)
{
    u_char     buf[NGX_QUEUES_BASE_HANDLE_TEXT_MAX];
    ngx_str_t  text;

    text.data = buf;
    text.len = 0;

    if (ngx_queues_base_json_decoded_length(id) <= sizeof(buf)) {
        text.len = ngx_queues_base_json_decode(buf, id) - buf;
    }

    ngx_queues_api_invalid(api, "You have passed an invalid ack ID to the "
                           "service (ack_id=%V).", &text);
}
