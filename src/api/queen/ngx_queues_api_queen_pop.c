
/*
 * Pops, and how they wait.  Those of one group and one partition, or of any,
 * stand in one line of their queue; those that look for queues by labels in
 * one of the project.
 */

#include "ngx_queues_api_queen.h"
#include "../core/ngx_queues_api_wait.h"

#include <ngx_sha1.h>


/* ms for the looks of a pop that does not wait, over many queues */
#define NGX_QUEUES_API_QUEEN_LOOKS      5000

#define NGX_QUEUES_API_QUEEN_TIMEOUT      30000       /* ms */
#define NGX_QUEUES_API_QUEEN_TIMEOUT_MAX  3600000

/* what Queen's clients expect of a broker that does not size batches */
#define NGX_QUEUES_API_QUEEN_AUTOPILOT_BATCH  200

#define NGX_QUEUES_API_QUEEN_TAG  8          /* as in redis/log/wake.lua */


/* from the first try to the end of the request */

typedef struct {
    ngx_queues_api_wait_t        wait;
    ngx_queues_store_log_pop_t   pop;
    uint64_t                     timeout;    /* ms; 0: it does not wait */

    /* of its wait list: the partition's tag, and a SHA-1 */
    u_char                       hash[NGX_QUEUES_API_QUEEN_TAG + 20];
} ngx_queues_api_queen_pop_t;


static ngx_uint_t
ngx_queues_api_queen_is_true(ngx_str_t *value)
{
    return ngx_queues_text_is(value, "true") || ngx_queues_text_is(value, "1");
}


static ngx_uint_t
ngx_queues_api_queen_is_false(ngx_str_t *value)
{
    return ngx_queues_text_is(value, "false") || ngx_queues_text_is(value, "0");
}


/* Reads "task", and decides between the path's queue and the labels. */

static ngx_int_t
ngx_queues_api_queen_read_source(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_t *api = in->api;
    ngx_queues_store_log_pop_t *pop = member;

    if (api->queue.len > NGX_QUEUES_API_QUEEN_NAME_MAX) {
        return ngx_queues_api_invalid(api, "queue is longer than %d bytes",
                                      NGX_QUEUES_API_QUEEN_NAME_MAX);
    }

    if (api->queue.len) {
        pop->log.name = api->queue;
        ngx_str_null(&pop->namespace);

        return ngx_queues_api_queen_capture(api, "partition",
                                            &pop->partition_name);
    }

    pop->task = in->value.raw;

    if (pop->namespace.len == 0 && pop->task.len == 0) {
        return ngx_queues_api_invalid(api, "namespace or task is required");
    }

    /* queues of any name may have these labels */

    if (ngx_queues_api_queen_any(api) != NGX_OK
        || ngx_queues_api_queen_escape(api, "namespace", &pop->namespace)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_queen_escape(api, "task", &pop->task);
}


static ngx_int_t
ngx_queues_api_queen_read_autopilot(ngx_queues_api_input_t *in, void *member)
{
    if (ngx_queues_api_queen_is_true(&in->value.raw)) {
        *(uint64_t *) member = NGX_QUEUES_API_QUEEN_AUTOPILOT_BATCH;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_read_flag(ngx_queues_api_input_t *in, void *member)
{
    *(ngx_uint_t *) member |= ngx_queues_api_queen_is_true(&in->value.raw);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_queen_read_conflation(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_queen_is_false(&in->value.raw)
           ? NGX_OK : ngx_queues_api_queen_read_unsupported(in, member);
}


static ngx_int_t
ngx_queues_api_queen_read_commit(ngx_queues_api_input_t *in, void *member)
{
    if (!ngx_queues_api_queen_is_true(&in->value.raw)
        && !ngx_queues_api_queen_is_false(&in->value.raw))
    {
        return ngx_queues_api_reject(in, "must be true or false");
    }

    return ngx_queues_api_queen_read_flag(in, member);
}


/* An unknown mode means "all". */

static ngx_int_t
ngx_queues_api_queen_read_mode(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *mode = member;

    if (ngx_queues_text_is(&in->value.raw, "new")
        || ngx_queues_text_is(&in->value.raw, "new-only"))
    {
        ngx_str_set(mode, NGX_QUEUES_STORE_LOG_FROM_NOW);

    } else {
        ngx_str_set(mode, NGX_QUEUES_STORE_LOG_FROM_EARLIEST);
    }

    return NGX_OK;
}


/* Overrides the mode. */

static ngx_int_t
ngx_queues_api_queen_read_from(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_log_claim_t *claim = member;

    uint64_t  ms;

    if (ngx_queues_text_is(&in->value.raw, "now")) {
        ngx_str_set(&claim->mode, NGX_QUEUES_STORE_LOG_FROM_NOW);
        return NGX_OK;
    }

    if (ngx_queues_base_moment_parse(&in->value.raw, &ms) != NGX_OK) {
        return ngx_queues_api_reject(in, "must be \"now\" or a timestamp such "
                                     "as 2026-10-13T17:02:40Z; encode \"+\" "
                                     "as %%2B");
    }

    ngx_str_set(&claim->mode, NGX_QUEUES_STORE_LOG_FROM_TIME);
    claim->from = (int64_t) ms;

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_pop_query[] = {
    ngx_queues_api_field("namespace", ngx_queues_api_queen_read_raw,
                         ngx_queues_api_queen_pop_t, pop.namespace),
    ngx_queues_api_field("task", ngx_queues_api_queen_read_source,
                         ngx_queues_api_queen_pop_t, pop,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("autopilot", ngx_queues_api_queen_read_autopilot,
                         ngx_queues_api_queen_pop_t, pop.claim.batch),
    ngx_queues_api_field("batch", ngx_queues_api_queen_read_clamped,
                         ngx_queues_api_queen_pop_t, pop.claim.batch, .min = 1,
                         .max = NGX_QUEUES_STORE_LOG_POPS),
    ngx_queues_api_field("partitions", ngx_queues_api_queen_read_clamped,
                         ngx_queues_api_queen_pop_t, pop.claim.partitions,
                         .min = 1, .max = NGX_QUEUES_STORE_LOG_POPS),
    ngx_queues_api_field("timeout", ngx_queues_api_queen_read_clamped,
                         ngx_queues_api_queen_pop_t, timeout,
                         .max = NGX_QUEUES_API_QUEEN_TIMEOUT_MAX),
    ngx_queues_api_field("leaseSeconds", ngx_queues_api_queen_read_clamped,
                         ngx_queues_api_queen_pop_t, pop.claim.seconds,
                         .max = NGX_QUEUES_API_QUEEN_LEASE_MAX),
    ngx_queues_api_field("wait", ngx_queues_api_queen_read_flag,
                         ngx_queues_api_queen_pop_t, pop.claim.wait),
    ngx_queues_api_field("where", ngx_queues_api_queen_read_unsupported,
                         ngx_queues_api_queen_pop_t, pop),
    ngx_queues_api_field("conflation", ngx_queues_api_queen_read_conflation,
                         ngx_queues_api_queen_pop_t, pop),
    ngx_queues_api_field("commitOnDelivery", ngx_queues_api_queen_read_commit,
                         ngx_queues_api_queen_pop_t, pop.claim.auto_ack),
    ngx_queues_api_field("autoAck", ngx_queues_api_queen_read_flag,
                         ngx_queues_api_queen_pop_t, pop.claim.auto_ack),
    ngx_queues_api_field("subscriptionMode", ngx_queues_api_queen_read_mode,
                         ngx_queues_api_queen_pop_t, pop.claim.mode),
    ngx_queues_api_field("subscriptionFrom", ngx_queues_api_queen_read_from,
                         ngx_queues_api_queen_pop_t, pop.claim),
    ngx_queues_api_field("consumerGroup", ngx_queues_api_queen_read_name,
                         ngx_queues_api_queen_pop_t, pop.claim.group),
    ngx_queues_api_null_field
};


static ngx_int_t
ngx_queues_api_queen_pop_try(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_pop_t  *ctx;

    ctx = api->data;

    return ngx_queues_store_log_pop(&api->root, &ctx->pop,
                                    ngx_queues_api_waited, api);
}


static ngx_uint_t
ngx_queues_api_queen_pop_found(ngx_queues_store_result_t *result)
{
    return ((ngx_queues_log_popped_t *) result->reply)->nmessages;
}


static uint64_t
ngx_queues_api_queen_pop_queue(ngx_queues_store_result_t *result)
{
    return ((ngx_queues_log_popped_t *) result->reply)->queue;
}


static int64_t
ngx_queues_api_queen_pop_next(ngx_queues_store_result_t *result)
{
    return ((ngx_queues_log_popped_t *) result->reply)->next;
}


static ngx_msec_t
ngx_queues_api_queen_pop_ms(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_queen_pop_t  *ctx;

    ctx = api->data;

    return (ngx_msec_t) ctx->timeout;
}


/* the texts may be long, their hash tells them apart as well */

static void
ngx_queues_api_queen_pop_line(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    u_char                       digest[20];
    ngx_str_t                   *partition;
    ngx_sha1_t                   sha1;
    ngx_queues_api_queen_pop_t  *ctx;
    ngx_queues_store_log_pop_t  *pop;

    ctx = api->data;
    pop = &ctx->pop;
    partition = &pop->partition_name;

    /* the tag lets a notification wake only the pops of one partition */

    if (partition->len) {
        ngx_sha1_init(&sha1);
        ngx_sha1_update(&sha1, partition->data, partition->len);
        ngx_sha1_final(digest, &sha1);

        (void) ngx_hex_dump(ctx->hash, digest, NGX_QUEUES_API_QUEEN_TAG / 2);

    } else {
        ngx_memset(ctx->hash, '*', NGX_QUEUES_API_QUEEN_TAG);
    }

    /* the texts have no control characters */

    ngx_sha1_init(&sha1);
    ngx_sha1_update(&sha1, pop->claim.group.data, pop->claim.group.len);
    ngx_sha1_update(&sha1, partition->data ? "\n" : "\t", 1);
    ngx_sha1_update(&sha1, partition->data, partition->len);
    ngx_sha1_update(&sha1, "\n", 1);
    ngx_sha1_update(&sha1, pop->namespace.data, pop->namespace.len);
    ngx_sha1_update(&sha1, "\n", 1);
    ngx_sha1_update(&sha1, pop->task.data, pop->task.len);
    ngx_sha1_final(ctx->hash + NGX_QUEUES_API_QUEEN_TAG, &sha1);

    ctx->wait.part.data = ctx->hash;
    ctx->wait.part.len = sizeof(ctx->hash);
}


/* The members with which a message ends.  Those of one segment share them. */

static void
ngx_queues_api_queen_put_origin(ngx_queues_json_t *out,
    ngx_queues_store_log_message_t *m, ngx_str_t *lease, ngx_str_t *group)
{
    ngx_queues_api_queen_put_optional(out, "producerSub", &m->producer);
    ngx_queues_api_queen_put_time(out, "createdAt", m->ms);
    ngx_queues_api_queen_put_partition(out, "partitionId", m->place.queue,
                                       m->place.lane);
    ngx_queues_json_escaped(out, "partition", &m->lane);
    ngx_queues_json_escaped(out, "leaseId", lease);
    ngx_queues_json_escaped(out, "consumerGroup", group);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_queen_put_popped(ngx_queues_json_t *out,
    ngx_queues_log_popped_t *popped, ngx_str_t *lease, ngx_str_t *group)
{
    size_t                           start, len;
    ngx_queues_store_log_message_t  *m;

    start = 0;
    len = 0;

    for (m = popped->messages; m < popped->messages + popped->nmessages; m++) {
        ngx_queues_json_object(out, NULL);
        ngx_queues_api_queen_put_message(out, "id", &m->place, m->offset,
                                         m->ms);
        ngx_queues_json_escaped(out, "transactionId", &m->id);
        ngx_queues_api_queen_put_optional(out, "traceId", &m->trace);
        ngx_queues_json_raw(out, "data", &m->payload);

        /* the producer points into the segment, so it identifies it */

        if (len == 0 || m->producer.data != m[-1].producer.data) {
            start = out->pos - out->start;
            ngx_queues_api_queen_put_origin(out, m, lease, group);
            len = out->pos - out->start - start;

        } else if (ngx_queues_json_reserve(out, len)) {
            ngx_queues_json_append(out, out->start + start, len);
        }
    }
}


static ngx_int_t
ngx_queues_api_queen_pop_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_popped_t *popped = result->reply;
    ngx_queues_api_queen_pop_t *ctx = api->data;

    size_t                           hint;
    ngx_str_t                        lease;
    ngx_queues_json_t                out;
    ngx_queues_store_log_message_t  *m;

    hint = 0;

    for (m = popped->messages; m < popped->messages + popped->nmessages; m++) {
        if (m->sealed
            && ngx_queues_api_queen_unseal(api, &m->payload) != NGX_OK)
        {
            return NGX_ERROR;
        }

        hint += m->payload.len + 384;
    }

    m = popped->messages;
    lease = ctx->pop.claim.lease;

    if (ctx->pop.claim.auto_ack) {
        lease.len = 0;
    }

    ngx_queues_api_begin(api, &out, hint);
    ngx_queues_json_bool(&out, "success", 1);
    ngx_queues_json_escaped(&out, "queue", &ctx->pop.log.name);
    ngx_queues_json_escaped(&out, "partition", &m->lane);
    ngx_queues_api_queen_put_partition(&out, "partitionId", m->place.queue,
                                       m->place.lane);
    ngx_queues_json_escaped(&out, "leaseId", &lease);
    ngx_queues_json_escaped(&out, "consumerGroup", &ctx->pop.claim.group);
    ngx_queues_json_array(&out, "messages");
    ngx_queues_api_queen_put_popped(&out, popped, &lease,
                                    &ctx->pop.claim.group);
    ngx_queues_json_end_array(&out);
    ngx_queues_json_uint(&out, "partitionsClaimed", popped->nlanes);

    if (!out.failed) {
        api->op->note->messages = popped->nmessages;
    }

    return ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_queen_pop_lost(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_pop_t  *ctx;

    ctx = api->data;

    /* what is acknowledged cannot be given back */

    if (!ctx->pop.claim.auto_ack) {
        ngx_queues_store_log_undo(&api->root, &ctx->pop.claim.lease);
    }
}


static void
ngx_queues_api_queen_pop_undo(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_queen_pop_lost(api);
}


/* not so much as a length of zero: see the API page, "The bodiless 204" */

static void
ngx_queues_api_queen_pop_empty(ngx_queues_api_t *api)
{
    api->op->note->messages = 0;

    ngx_queues_api_answer(api, NGX_HTTP_NO_CONTENT, NULL, NULL);
}


static const ngx_queues_api_waits_t  ngx_queues_api_queen_pops = {
    .try = ngx_queues_api_queen_pop_try,
    .found = ngx_queues_api_queen_pop_found,
    .queue = ngx_queues_api_queen_pop_queue,
    .ms = ngx_queues_api_queen_pop_ms,
    .line = ngx_queues_api_queen_pop_line,
    .answer = ngx_queues_api_queen_pop_respond,
    .undo = ngx_queues_api_queen_pop_undo,
    .lost = ngx_queues_api_queen_pop_lost,
    .empty = ngx_queues_api_queen_pop_empty,
    .error = ngx_queues_api_store_error,
    .looks = NGX_QUEUES_API_QUEEN_LOOKS,
    .follows = 1,
    .next = ngx_queues_api_queen_pop_next
};


void
ngx_queues_api_queen_pop(ngx_queues_api_t *api)
{
    ngx_queues_log_claim_t      *claim;
    ngx_queues_api_queen_pop_t  *ctx;

    ctx = ngx_queues_api_context(api, sizeof(ngx_queues_api_queen_pop_t));
    if (ctx == NULL) {
        return;
    }

    claim = &ctx->pop.claim;

    ctx->timeout = NGX_QUEUES_API_QUEEN_TIMEOUT;

    claim->batch = 1;
    claim->partitions = 1;
    claim->from = -1;
    ngx_str_set(&claim->mode, NGX_QUEUES_STORE_LOG_FROM_DEFAULT);

    if (ngx_queues_api_queen_query(api, ngx_queues_api_queen_pop_query, ctx)
        != NGX_OK)
    {
        return;
    }

    ctx->timeout = claim->wait ? ctx->timeout : 0;
    claim->wait = (ctx->timeout != 0);
    claim->seconds = claim->seconds ? claim->seconds : -1;

    if (ctx->pop.partition_name.len) {
        claim->partitions = 1;
    }

    if (claim->group.len == 0
        || ngx_queues_text_is(&claim->group, NGX_QUEUES_API_QUEEN_NO_GROUP))
    {
        ngx_str_set(&claim->group, NGX_QUEUES_API_QUEEN_NO_GROUP);
        ngx_str_set(&claim->mode, NGX_QUEUES_STORE_LOG_FROM_DEFAULT);
        claim->from = -1;
    }

    ngx_queues_api_wait(api, &ctx->wait, &ngx_queues_api_queen_pops);
}
