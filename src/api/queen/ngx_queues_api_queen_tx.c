
#include "ngx_queues_api_queen.h"
#include "../core/ngx_queues_api_operations.h"


/* one of the flattened list of operations, each item of a push by itself */
typedef struct {
    ngx_queues_store_log_item_t  *item;    /* NULL: an ack */
    ngx_queues_api_queen_ack_t    ack;
} ngx_queues_api_queen_step_t;


typedef struct {
    ngx_str_t                     id;      /* of the call */
    ngx_queues_store_log_tx_t     tx;
    ngx_queues_api_queen_step_t  *steps;
    ngx_uint_t                    nsteps;
    const char                   *refused; /* an ack that never goes to the
                                              store */
    ngx_queues_api_input_t        operations;
} ngx_queues_api_queen_tx_t;


/* the members of an operation, other than those of its item or ack */
typedef struct {
    ngx_queues_api_input_t        type;
    ngx_queues_api_input_t        items;
    ngx_queues_api_input_t        group;
    ngx_queues_api_input_t        headers;
} ngx_queues_api_queen_operation_t;


/* Ignoring these members would report a partial commit as a success. */

static ngx_int_t
ngx_queues_api_queen_read_empty(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type == NGX_QUEUES_BASE_JSON_ARRAY
        && ngx_queues_api_count_items(in) == 0)
    {
        return NGX_OK;
    }

    return ngx_queues_api_invalid(in->api, "\"%V\" is not supported in a "
                                  "transaction; remove it. Nothing was "
                                  "committed.", &in->field->name);
}


static ngx_int_t
ngx_queues_api_queen_read_operations(ngx_queues_api_input_t *in, void *member)
{
    ngx_int_t  n;

    n = ngx_queues_api_queen_count(in);

    if (n == 0) {
        return ngx_queues_api_reject(in, "must not be empty");
    }

    return n == NGX_ERROR ? NGX_ERROR : ngx_queues_api_read_later(in, member);
}


static ngx_int_t
ngx_queues_api_queen_read_leases(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_log_tx_t *tx = member;

    ngx_int_t                    n;
    ngx_queues_api_input_t       item;
    ngx_queues_base_json_iter_t  it;

    static const ngx_queues_api_field_t  lease = {
        .name = ngx_string("a required lease")
    };

    n = ngx_queues_api_queen_count(in);
    if (n == NGX_ERROR) {
        return NGX_ERROR;
    }

    tx->leases = ngx_queues_api_pcalloc(in->api, (n + 1) * sizeof(ngx_str_t));
    if (tx->leases == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_api_items(in, &it, &item);
    item.field = &lease;

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) {

        if (ngx_queues_api_queen_read_string(&item, &tx->leases[tx->nleases])
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        /* null, or the empty lease of an auto-ack pop, requires nothing */

        tx->nleases += (tx->leases[tx->nleases].len != 0);
    }

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_tx_fields[] = {
    ngx_queues_api_field("kv", ngx_queues_api_queen_read_empty,
                         ngx_queues_api_queen_tx_t, tx),
    ngx_queues_api_field("timers", ngx_queues_api_queen_read_empty,
                         ngx_queues_api_queen_tx_t, tx),
    ngx_queues_api_field("positions", ngx_queues_api_queen_read_empty,
                         ngx_queues_api_queen_tx_t, tx),
    ngx_queues_api_field("operations", ngx_queues_api_queen_read_operations,
                         ngx_queues_api_queen_tx_t, operations,
                         .flags = NGX_QUEUES_API_ALWAYS,
                         .max = NGX_QUEUES_STORE_LOG_PUSHES
                                + NGX_QUEUES_STORE_LOG_ACKS),
    ngx_queues_api_field("requiredLeases", ngx_queues_api_queen_read_leases,
                         ngx_queues_api_queen_tx_t, tx,
                         .max = NGX_QUEUES_STORE_LOG_ACKS),
    ngx_queues_api_null_field
};


static const ngx_queues_api_field_t  ngx_queues_api_queen_step_fields[] = {
    ngx_queues_api_field("type", ngx_queues_api_read_later,
                         ngx_queues_api_queen_operation_t, type),
    ngx_queues_api_field("items", ngx_queues_api_read_later,
                         ngx_queues_api_queen_operation_t, items,
                         .max = NGX_QUEUES_STORE_LOG_PUSHES),
    ngx_queues_api_field("consumerGroup", ngx_queues_api_read_later,
                         ngx_queues_api_queen_operation_t, group),
    ngx_queues_api_field("headers", ngx_queues_api_read_later,
                         ngx_queues_api_queen_operation_t, headers),
    ngx_queues_api_null_field
};


/* Until ctx->steps is allocated, the following functions only count. */

static ngx_int_t
ngx_queues_api_queen_tx_item(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_queen_tx_t *ctx = member;

    ngx_queues_store_log_item_t  *item;

    if (ctx->steps == NULL) {
        ctx->tx.push.nitems++;
        return NGX_OK;
    }

    item = &ctx->tx.push.items[ctx->tx.push.nitems++];
    ctx->steps[ctx->nsteps++].item = item;

    ngx_str_set(&item->payload, "{}");

    return ngx_queues_api_queen_item(in, item);
}


static ngx_int_t
ngx_queues_api_queen_tx_push(ngx_queues_api_input_t *in,
    ngx_queues_api_queen_operation_t *operation, ngx_queues_api_queen_tx_t *ctx)
{
    if (ngx_queues_api_absent(&operation->items)) {
        return ngx_queues_api_queen_tx_item(in, ctx);
    }

    if (!ngx_queues_api_absent(&operation->headers)) {
        return ngx_queues_api_reject(&operation->headers, "cannot be combined "
                                     "with items; set them on each item");
    }

    if (ngx_queues_api_queen_count(&operation->items) == NGX_ERROR) {
        return NGX_ERROR;
    }

    return ngx_queues_api_queen_each(&operation->items,
                                     ngx_queues_api_queen_tx_item, ctx);
}


static ngx_int_t
ngx_queues_api_queen_tx_ack(ngx_queues_api_input_t *in,
    ngx_queues_api_queen_operation_t *operation, ngx_queues_api_queen_tx_t *ctx)
{
    ngx_str_t                    group;
    ngx_queues_api_queen_ack_t  *item;

    if (ctx->steps == NULL) {
        ctx->tx.nacks++;
        return NGX_OK;
    }

    item = &ctx->steps[ctx->nsteps++].ack;

    if (ngx_queues_api_queen_read_group(&operation->group, &group) != NGX_OK
        || ngx_queues_api_queen_read_ack(in, &group,
                                         &ctx->tx.acks[ctx->tx.nacks++], item)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (item->ack == NULL && ctx->refused == NULL) {
        ctx->refused = item->error;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_queen_tx_operation(ngx_queues_api_input_t *in, void *ctx)
{
    ngx_queues_api_queen_operation_t  operation = { 0 };

    static ngx_str_t  push = ngx_string("push"), ack = ngx_string("ack");

    if (in->value.type == NGX_QUEUES_BASE_JSON_OBJECT
        && ngx_queues_api_read(in, ngx_queues_api_queen_step_fields, &operation)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (operation.type.value.type == NGX_QUEUES_BASE_JSON_STRING) {

        if (ngx_queues_base_json_equal(&operation.type.value.raw, &push)) {
            return ngx_queues_api_queen_tx_push(in, &operation, ctx);
        }

        if (ngx_queues_base_json_equal(&operation.type.value.raw, &ack)) {
            return ngx_queues_api_queen_tx_ack(in, &operation, ctx);
        }
    }

    return ngx_queues_api_invalid(in->api, "the type of an operation must be "
                                  "push or ack");
}


static ngx_int_t
ngx_queues_api_queen_tx_alloc(ngx_queues_api_t *api,
    ngx_queues_api_queen_tx_t *ctx)
{
    ngx_pool_t                 *pool;
    ngx_queues_store_log_tx_t  *tx;

    pool = api->op->pool;
    tx = &ctx->tx;

    if (tx->push.nitems > NGX_QUEUES_STORE_LOG_PUSHES
        || tx->nacks > NGX_QUEUES_STORE_LOG_ACKS)
    {
        return ngx_queues_api_invalid(api, "operations has more than %d items "
                                      "or %d acks", NGX_QUEUES_STORE_LOG_PUSHES,
                                      NGX_QUEUES_STORE_LOG_ACKS);
    }

    ctx->steps = ngx_pcalloc(pool, (tx->push.nitems + tx->nacks + 1)
                                   * sizeof(ngx_queues_api_queen_step_t));
    tx->push.items = ngx_pcalloc(pool, (tx->push.nitems + 1)
                                       * sizeof(ngx_queues_store_log_item_t));
    tx->acks = ngx_pcalloc(pool, (tx->nacks + 1)
                                 * sizeof(ngx_queues_store_log_ack_t));

    if (ctx->steps == NULL || tx->push.items == NULL || tx->acks == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    tx->push.nitems = 0;
    tx->nacks = 0;

    return NGX_OK;
}


static void
ngx_queues_api_queen_tx_failed(ngx_queues_api_t *api, const char *reason,
    const char *text, ngx_str_t *detail)
{
    ngx_queues_api_queen_tx_t *ctx = api->data;

    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_escaped(&out, "transactionId", &ctx->id);
    ngx_queues_json_bool(&out, "success", 0);

    ngx_queues_json_open_string(&out, "error");
    ngx_queues_json_append(&out, text, ngx_strlen(text));

    if (detail && detail->len) {
        ngx_queues_json_append(&out, ": ", 2);
        ngx_queues_json_append(&out, detail->data, detail->len);
    }

    ngx_queues_json_close_string(&out);

    ngx_queues_json_cstring(&out, "reason", reason);
    ngx_queues_api_queen_put_constant(&out, "\"results\":[]");
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_queen_put_step(ngx_queues_json_t *out, ngx_uint_t index,
    ngx_queues_api_queen_step_t *step)
{
    ngx_queues_store_log_item_t *item = step->item;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_uint(out, "index", index);
    ngx_queues_json_cstring(out, "type", item ? "push" : "ack");
    ngx_queues_json_bool(out, "success", 1);
    ngx_queues_json_escaped(out, "transactionId",
                            item ? &item->id : &step->ack.id);

    if (item) {
        ngx_queues_api_queen_put_message(out, "messageId", &item->place,
                                         item->offset, item->ms);
        ngx_queues_json_escaped(out, "queueName", &item->queue);

        if (item->duplicate) {
            ngx_queues_json_bool(out, "duplicate", 1);
        }

    } else {
        ngx_queues_json_null(out, "error");
        ngx_queues_json_bool(out, "dlq", step->ack.ack->verdict
                                         == NGX_QUEUES_STORE_LOG_BURIED);
    }

    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_tx_respond(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_tx_t *ctx = api->data;

    ngx_uint_t         i, slot;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_escaped(&out, "transactionId", &ctx->id);
    ngx_queues_json_bool(&out, "success", 1);
    ngx_queues_json_array(&out, "results");

    for (i = 0; i < ctx->nsteps; i++) {
        ngx_queues_api_queen_put_step(&out, i, &ctx->steps[i]);
    }

    ngx_queues_json_end_array(&out);

    api->op->note->messages = ctx->nsteps;

    slot = ngx_queues_api_slot(api->surface);

    ngx_queues_stat_add(transacted[NGX_QUEUES_STAT_SENT][slot],
                        ctx->tx.push.nitems);
    ngx_queues_stat_add(transacted[NGX_QUEUES_STAT_ACKNOWLEDGED][slot],
                        ctx->tx.nacks);

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void ngx_queues_api_queen_tx_start(ngx_queues_api_t *api);


static void
ngx_queues_api_queen_tx_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_committed_t *log = result->reply;
    ngx_queues_api_queen_tx_t *ctx = api->data;

    const char                  *text;
    ngx_queues_api_queen_ack_t   item;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_queen_write_failed(api, &ctx->tx.push, result,
                                          ngx_queues_api_queen_tx_start);
        return;
    }

    switch (log->outcome) {

    case NGX_QUEUES_STORE_LOG_DONE:
        ngx_queues_api_queen_tx_respond(api);
        break;

    case NGX_QUEUES_STORE_LOG_LEASE_OVER:
        ngx_queues_api_queen_tx_failed(api, "lease_expired",
                                       "invalid or expired lease",
                                       &log->detail);
        break;

    case NGX_QUEUES_STORE_LOG_DUPLICATE:
        ngx_queues_api_queen_tx_failed(api, "duplicate",
                                       "QDUP: duplicate transactionId",
                                       &log->detail);
        break;

    case NGX_QUEUES_STORE_LOG_ACK_REFUSED:

        /* the error that the ack would get by itself, and its id */

        item.ack = &ctx->tx.acks[result->index];
        item.error = NULL;
        text = ngx_queues_api_queen_verdict(&item);

        ngx_queues_api_queen_tx_failed(api, "ack_rejected",
                                       text ? text : "ack rejected",
                                       &item.ack->id);
    }
}


static void
ngx_queues_api_queen_tx_commit(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_tx_t *ctx = api->data;

    ngx_queues_api_invoke_any(api, ngx_queues_store_log_tx, &ctx->tx,
                              ngx_queues_api_queen_tx_done);
}


static void
ngx_queues_api_queen_tx_start(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_tx_t *ctx = api->data;

    if (ctx->tx.push.nitems) {
        ngx_queues_api_queen_after_spool(api, ngx_queues_api_queen_tx_commit);

    } else {
        ngx_queues_api_queen_tx_commit(api);
    }
}


static void
ngx_queues_api_queen_tx_admit(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_tx_t *ctx = api->data;

    ngx_queues_api_queen_admit(api, &ctx->tx, ngx_queues_api_queen_tx_start);
}


void
ngx_queues_api_queen_tx(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_tx_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_tx_t));
    if (ctx == NULL) {
        return;
    }

    /* the first walk counts, as items must not move once they are filled */

    if (ngx_queues_api_queen_uuid(api, &ctx->id) != NGX_OK
        || ngx_queues_api_queen_body(api, ngx_queues_api_queen_tx_fields, ctx)
           != NGX_OK
        || ngx_queues_api_queen_each(&ctx->operations,
                                     ngx_queues_api_queen_tx_operation, ctx)
           != NGX_OK
        || ngx_queues_api_queen_tx_alloc(api, ctx) != NGX_OK
        || ngx_queues_api_queen_each(&ctx->operations,
                                     ngx_queues_api_queen_tx_operation, ctx)
           != NGX_OK
        || ngx_queues_api_queen_producer(api, &ctx->tx.push.producer)
           != NGX_OK)
    {
        return;
    }

    if (ctx->refused) {
        ngx_queues_api_queen_tx_failed(api, "ack_rejected", ctx->refused,
                                       NULL);
        return;
    }

    if (ctx->nsteps == 0 && ctx->tx.nleases == 0) {
        ngx_queues_api_queen_tx_respond(api);
        return;
    }

    ngx_queues_api_queen_authorize_ids(api, &ctx->tx,
                                       ngx_queues_api_queen_tx_admit);
}
