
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


static void ngx_queues_api_ack(ngx_queues_api_t *api);
static void ngx_queues_api_modify(ngx_queues_api_t *api);
static void ngx_queues_api_ack_start(ngx_queues_api_t *api,
    ngx_uint_t modifies);
static void ngx_queues_api_ack_call(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx);
static ngx_int_t ngx_queues_api_ack_call_part(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx, ngx_uint_t first);
static void ngx_queues_api_ack_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_ack_answer(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx);
static void ngx_queues_api_ack_looked(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_ack_foreign(ngx_queues_api_ack_t *ctx,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_ack_invalid(ngx_queues_api_t *api, ngx_str_t *id);


#define NGX_QUEUES_API_ACK_ROUTE(verb, name, flags, start)                    \
    { NGX_HTTP_POST,                                                          \
      ngx_string("/v1/projects/{project}/subscriptions/{subscription}:" verb), \
      ngx_string(name),                                                       \
      flags,                                                                  \
      ngx_string("pubsub.consume"),                                           \
      NGX_QUEUES_API_ANY_BODY,                                                \
      NGX_QUEUES_API_ACK_BODY,                                                \
      start }


const ngx_queues_api_route_t  ngx_queues_api_pubsub_ack_routes[] = {
    NGX_QUEUES_API_ACK_ROUTE("acknowledge", "PubsubAcknowledge",
                             NGX_QUEUES_API_ACKNOWLEDGES,
                             ngx_queues_api_ack),
    NGX_QUEUES_API_ACK_ROUTE("modifyAckDeadline", "PubsubModifyAckDeadline", 0,
                             ngx_queues_api_modify),
    ngx_queues_api_null_route
};


static void
ngx_queues_api_ack(ngx_queues_api_t *api)
{
    ngx_queues_api_ack_start(api, 0);
}


static void
ngx_queues_api_modify(ngx_queues_api_t *api)
{
    ngx_queues_api_ack_start(api, 1);
}


static void
ngx_queues_api_ack_start(ngx_queues_api_t *api, ngx_uint_t modifies)
{
    ngx_queues_api_ack_t  *ctx;

    ctx = ngx_queues_api_ack_begin(api, api->op->pool);
    if (ctx == NULL) {
        return;
    }

    ctx->seconds = modifies ? 0 : -1;

    if (ngx_queues_api_pubsub_body(api,
                                 modifies ? ngx_queues_api_pubsub_modify_fields
                                          : ngx_queues_api_pubsub_ack_fields,
                                 ctx)
        == NGX_OK)
    {
        ngx_queues_api_ack_store(api, ctx);
    }
}


ngx_queues_api_ack_t *
ngx_queues_api_ack_begin(ngx_queues_api_t *api, ngx_pool_t *pool)
{
    ngx_queues_api_ack_t  *ctx;

    if (ngx_queues_api_handle_limit(api) != NGX_OK) {
        return NULL;
    }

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


void
ngx_queues_api_ack_store(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx)
{
    ngx_queues_api_handle_count(api, ctx->ninvalid);

    if (ctx->invalid.data || ctx->mixed) {

        /* a subscription that there is not is told first */

        ngx_queues_api_started(api,
            ngx_queues_store_sub_get(&api->root, &api->queue,
                                     ngx_queues_api_ack_looked, ctx));
        return;
    }

    ngx_queues_api_ack_sort(ctx);
    ngx_queues_api_ack_call(api, ctx);
}


static void
ngx_queues_api_ack_call(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx)
{
    ngx_uint_t  i;

    for (i = 0; i < ctx->n; i += NGX_QUEUES_STORE_PUBSUB_MAX) {

        if (ngx_queues_api_ack_call_part(api, ctx, i) != NGX_OK) {
            ctx->code = NGX_QUEUES_STORE_UNAVAILABLE;
            ctx->reason = "out of memory";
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

    ngx_uint_t                i;
    ngx_queues_api_t         *api;
    ngx_queues_api_ack_t     *ctx;
    ngx_queues_api_ack_id_t  *ids;

    ctx = part->ctx;
    api = ctx->api;
    ids = &ctx->ids[part->first];

    if (result->code != NGX_QUEUES_STORE_OK) {
        ctx->code = result->code;
        ctx->reason = result->reason;

        if (result->detail.len) {
            ctx->detail.data = ngx_pstrdup(ctx->pool, &result->detail);
            ctx->detail.len = ctx->detail.data ? result->detail.len : 0;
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
    ngx_queues_store_result_t  failed;

    api->op->note->messages = ctx->nok;

    if (ctx->code == NGX_QUEUES_STORE_FOREIGN) {
        ngx_queues_api_ack_invalid(api, &ctx->ids[0].id);
        return;
    }

    if (ctx->code != NGX_QUEUES_STORE_OK) {
        ngx_memzero(&failed, sizeof(ngx_queues_store_result_t));

        failed.code = ctx->code;
        failed.reason = ctx->reason;
        failed.detail = ctx->detail;

        ngx_queues_api_pubsub_store_error(api, &failed);
        return;
    }

    if (ctx->settled) {
        ctx->settled(api, ctx);
        return;
    }

    if (ctx->nrefused) {
        ngx_queues_api_ack_failures(api, ctx);
        return;
    }

    ngx_queues_api_pubsub_empty(api);
}


static void
ngx_queues_api_ack_looked(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_ack_t *ctx = data;

    ngx_queues_http_op_t  *op;

    op = ctx->api->op;

    if (op->request && !op->answered) {
        if (result->code == NGX_QUEUES_STORE_OK) {
            ngx_queues_api_ack_foreign(ctx, result);

        } else {
            ngx_queues_api_pubsub_store_error(ctx->api, result);
        }
    }

    ngx_queues_http_op_release(op);
}


/* ids that cannot be of this subscription: the first of them is told */

static void
ngx_queues_api_ack_foreign(ngx_queues_api_ack_t *ctx,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_sub_t *sub = result->reply;

    u_char       queue[NGX_QUEUES_BASE_SHORT_LEN];
    ngx_str_t   *id;
    ngx_uint_t   i;

    id = &ctx->invalid;

    for (i = 0; id->data == NULL && i < ctx->n; i++) {

        (void) ngx_queues_base_short_print(queue,
                                           ctx->ids[i].receipt.place.queue);

        if (sub->id.len != sizeof(queue)
            || ngx_memcmp(queue, sub->id.data, sizeof(queue)) != 0)
        {
            id = &ctx->ids[i].id;
        }
    }

    ngx_queues_api_ack_invalid(ctx->api, id);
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

    ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                         "You have passed an invalid ack ID to the service "
                         "(ack_id=%V).", &text);
}
