
#include "ngx_queues_api_queen.h"


typedef struct {
    ngx_str_t                     group;
    ngx_uint_t                    n;
    ngx_queues_api_queen_ack_t   *items;
    ngx_queues_store_log_ack_t   *acks;
    ngx_uint_t                    nacks;

    ngx_queues_api_queen_batch_t  batch;
    ngx_queues_store_log_ack_t   *sent;     /* acks itself, or a copy of some */
    ngx_uint_t                    applied;
} ngx_queues_api_queen_acks_t;


static void ngx_queues_api_queen_ack_step(ngx_queues_api_t *api);


static void
ngx_queues_api_queen_put_ack(ngx_queues_json_t *out, ngx_uint_t index,
    ngx_queues_api_queen_ack_t *item)
{
    const char  *error;
    ngx_uint_t   verdict;

    error = ngx_queues_api_queen_verdict(item);
    verdict = item->ack ? item->ack->verdict : 0;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_uint(out, "index", index);
    ngx_queues_json_escaped(out, "transactionId", &item->id);
    ngx_queues_json_bool(out, "success", error == NULL);

    if (error) {
        ngx_queues_json_cstring(out, "error", error);

    } else {
        ngx_queues_json_null(out, "error");
    }

    ngx_queues_json_bool(out, "leaseReleased",
                         item->ack && item->ack->released);
    ngx_queues_json_bool(out, "dlq", verdict == NGX_QUEUES_STORE_LOG_BURIED);
    ngx_queues_json_bool(out, "noop",
                         verdict == NGX_QUEUES_STORE_LOG_NOOP
                         || verdict == NGX_QUEUES_STORE_LOG_COMMITTED
                         || verdict == NGX_QUEUES_STORE_LOG_UNRESOLVABLE);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_ack_respond(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_acks_t *ctx = api->data;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_json(api, &out, 160 * ctx->n);
    ngx_queues_json_array(&out, NULL);

    for (i = 0; i < ctx->n; i++) {
        ngx_queues_api_queen_put_ack(&out, i, &ctx->items[i]);
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = ctx->n;

    ngx_queues_api_respond(api, NGX_HTTP_OK, &out);
}


/* Redis leaves acks pending once it has copied enough dead letters */

static void
ngx_queues_api_queen_ack_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t                    i, current, repeat;
    ngx_queues_store_log_ack_t   *ack, *sent;
    ngx_queues_api_queen_acks_t  *ctx;

    ctx = api->data;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_queen_step_error(api, result, ctx->applied);
        return;
    }

    ctx->applied = 0;

    sent = ctx->sent;
    repeat = 0;

    for (i = 0; i < ctx->nacks; i++) {
        ack = &ctx->acks[i];
        current = ngx_queues_api_queen_in_step(&ctx->batch, i);

        if (ctx->sent != ctx->acks && current
            && ack->verdict == NGX_QUEUES_STORE_LOG_PENDING)
        {
            *ack = *sent++;
        }

        if (ack->verdict != NGX_QUEUES_STORE_LOG_PENDING) {
            ctx->applied++;

        } else if (current) {
            repeat = 1;
        }
    }

    if (repeat || ++ctx->batch.step < ctx->batch.nsteps) {
        ngx_queues_api_queen_ack_step(api);

    } else {
        ngx_queues_api_queen_ack_respond(api);
    }
}


/* sends the pending acks of the current step */

static void
ngx_queues_api_queen_ack_step(ngx_queues_api_t *api)
{
    ngx_uint_t                    i, n;
    ngx_queues_api_queen_acks_t  *ctx;

    ctx = api->data;
    n = ctx->nacks;

    if (ctx->batch.nsteps > 1 || ctx->applied) {

        if (ctx->sent == ctx->acks) {
            ctx->sent = ngx_palloc(api->op->pool, n * sizeof(*ctx->acks));
            if (ctx->sent == NULL) {
                ngx_queues_api_no_memory(api);
                return;
            }
        }

        for (i = 0, n = 0; i < ctx->nacks; i++) {
            if (ngx_queues_api_queen_in_step(&ctx->batch, i)
                && ctx->acks[i].verdict == NGX_QUEUES_STORE_LOG_PENDING)
            {
                ctx->sent[n++] = ctx->acks[i];
            }
        }
    }

    ngx_queues_api_await(api, ngx_queues_api_queen_ack_done,
        ngx_queues_store_log_ack(&api->root, ctx->sent, n,
                                 ngx_queues_api_done_any, api));
}


static void
ngx_queues_api_queen_ack_start(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_acks_t *ctx = api->data;

    ngx_queues_store_log_tx_t  ids = { .acks = ctx->acks, .nacks = ctx->nacks };

    if (ctx->nacks == 0) {
        ngx_queues_api_queen_ack_respond(api);
        return;
    }

    if (ngx_queues_api_queen_split_acks(api, ctx->acks, ctx->nacks, &ctx->batch)
        == NGX_OK)
    {
        ctx->sent = ctx->acks;
        ngx_queues_api_queen_authorize_ids(api, &ids,
                                           ngx_queues_api_queen_ack_step);
    }
}


static ngx_int_t
ngx_queues_api_queen_ack_alloc(ngx_queues_api_t *api, ngx_uint_t n)
{
    ngx_queues_api_queen_acks_t *ctx = api->data;

    ctx->items = ngx_pcalloc(api->op->pool, (n + 1) * sizeof(*ctx->items));
    ctx->acks = ngx_palloc(api->op->pool, (n + 1) * sizeof(*ctx->acks));

    if (ctx->items == NULL || ctx->acks == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_queen_ack_add(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_queen_acks_t *ctx = member;

    ngx_queues_api_queen_ack_t  *item;

    item = &ctx->items[ctx->n++];

    if (ngx_queues_api_queen_read_ack(in, &ctx->group, &ctx->acks[ctx->nacks],
                                      item)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (item->ack) {
        item->ack->verdict = NGX_QUEUES_STORE_LOG_PENDING;
        ctx->nacks++;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_queen_read_acks(ngx_queues_api_input_t *in, void *member)
{
    ngx_int_t  n;

    n = ngx_queues_api_queen_count(in);

    if (n == NGX_ERROR || ngx_queues_api_queen_ack_alloc(in->api, n) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_queen_each(in, ngx_queues_api_queen_ack_add,
                                     in->target);
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_single_fields[] = {
    ngx_queues_api_field("consumerGroup", ngx_queues_api_queen_read_group,
                         ngx_queues_api_queen_acks_t, group,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_batch_fields[] = {
    ngx_queues_api_field("consumerGroup", ngx_queues_api_queen_read_group,
                         ngx_queues_api_queen_acks_t, group,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("acknowledgments", ngx_queues_api_queen_read_acks,
                         ngx_queues_api_queen_acks_t, items,
                         .max = NGX_QUEUES_STORE_LOG_ACKS,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


void
ngx_queues_api_queen_ack(ngx_queues_api_t *api)
{
    ngx_queues_api_input_t  body;

    if (ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_acks_t))
        && ngx_queues_api_parse_body(api, &ngx_queues_api_queen_policy, 0,
                                     &body)
           == NGX_OK
        && ngx_queues_api_read(&body, ngx_queues_api_queen_single_fields,
                               api->data)
           == NGX_OK
        && ngx_queues_api_queen_ack_alloc(api, 1) == NGX_OK
        && ngx_queues_api_queen_ack_add(&body, api->data) == NGX_OK)
    {
        ngx_queues_api_queen_ack_start(api);
    }
}


void
ngx_queues_api_queen_ack_batch(ngx_queues_api_t *api)
{
    if (ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_acks_t))
        && ngx_queues_api_queen_body(api, ngx_queues_api_queen_batch_fields,
                                     api->data)
           == NGX_OK)
    {
        ngx_queues_api_queen_ack_start(api);
    }
}
