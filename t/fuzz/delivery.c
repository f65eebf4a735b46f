
/*
 * Replies to the store's operations of push, of any shape, as in store.c:
 * what a reply says is in the result, and nothing that would not fit.
 */

#include "store.h"

#include "../../src/store/push/ngx_queues_store_subscription.c"
#include "../../src/store/push/ngx_queues_store_delivery.c"
#include "../../src/store/push/ngx_queues_store_reports.c"
#include "../../src/store/queue/ngx_queues_store_message.c"
#include "../../src/store/queue/ngx_queues_store_queue.c"


#define FUZZ_CLAIMS     3     /* of one call */
#define FUZZ_SHORTAGES  32    /* allocations of a call, more or less */

#include "scarce.h"


static ngx_str_t   fuzz_id = ngx_string("0123456789ab");


static ngx_uint_t
fuzz_is_short(ngx_str_t *id)
{
    uint64_t  n;

    return ngx_queues_base_short_parse(id, &n) == NGX_OK;
}


/* from an element on, to the end */

static void
fuzz_subscriptions(ngx_queues_store_subscription_t *s, ngx_uint_t n,
    ngx_uint_t from)
{
    ngx_uint_t                 i;
    ngx_queues_redis_reply_t  *elt;

    fuzz_assert(fuzz_call.reply->nelts == from + 34 * n);

    elt = fuzz_call.reply->elts + from;

    for (i = 0; i < n; i++, s++) {
        fuzz_assert(fuzz_is_short(&s->id) && fuzz_is_short(&s->queue));

        fuzz_assert(fuzz_same(&s->id, &elt[0].str)
                    && fuzz_same(&s->uuid, &elt[1].str)
                    && fuzz_same(&s->queue, &elt[2].str)
                    && fuzz_same(&s->queue_uuid, &elt[3].str)
                    && fuzz_same(&s->queue_name, &elt[4].str)
                    && fuzz_same(&s->target.url, &elt[5].str)
                    && s->target.timeout == elt[6].integer
                    && s->target.batch == elt[7].integer
                    && s->target.concurrency == elt[8].integer
                    && s->paused == (elt[9].str.len
                                     && elt[9].str.data[0] == 'p')
                    && s->created == elt[10].integer
                    && s->updated == elt[11].integer);

        fuzz_assert(s->failing == (fuzz_unsigned(&elt[12]) != 0)
                    && s->last_success == elt[13].integer
                    && s->failed_at == elt[14].integer
                    && fuzz_same(&s->class, &elt[15].str)
                    && s->status == elt[16].integer
                    && fuzz_same(&s->message, &elt[17].str)
                    && s->deliveries == elt[18].integer
                    && s->failures == elt[19].integer
                    && s->messages == elt[20].integer
                    && fuzz_same(&s->target.body_format, &elt[27].str));

        elt += 34;
    }
}


static void
fuzz_jobs(ngx_queues_store_job_t *job, ngx_uint_t n, ngx_uint_t from)
{
    ngx_uint_t                 i;
    ngx_queues_redis_reply_t  *elt;

    fuzz_assert(fuzz_call.reply->nelts == from + 18 * n);

    elt = fuzz_call.reply->elts + from;

    for (i = 0; i < n; i++, job++) {
        fuzz_assert(fuzz_is_short(&job->id) && fuzz_is_short(&job->queue)
                    && job->target.timeout > 0 && job->target.batch > 0
                    && job->target.batch <= NGX_QUEUES_STORE_BATCH_MAX
                    && job->target.concurrency > 0);

        fuzz_assert(fuzz_same(&job->id, &elt[0].str)
                    && fuzz_same(&job->queue, &elt[1].str)
                    && job->fencing_token == fuzz_unsigned(&elt[2])
                    && job->version == fuzz_unsigned(&elt[3])
                    && fuzz_same(&job->target.url, &elt[4].str)
                    && job->target.timeout == elt[5].integer
                    && job->target.batch == elt[6].integer
                    && job->target.concurrency == elt[7].integer
                    && fuzz_same(&job->secrets, &elt[8].str)
                    && job->concurrency_limit == fuzz_unsigned(&elt[9])
                    && fuzz_same(&job->target.body_format, &elt[14].str));

        elt += 18;
    }
}


static void
fuzz_join(ngx_queues_store_joined_t *reply)
{
    ngx_str_t *workers = reply->workers.elts;
    ngx_queues_store_push_project_t *projects = reply->projects.elts;

    ngx_uint_t                 i;
    ngx_queues_redis_reply_t  *elt;

    elt = fuzz_call.reply->elts;

    fuzz_assert(reply->since == fuzz_unsigned(&elt[0])
                && reply->more == (fuzz_unsigned(&elt[1]) != 0)
                && reply->next_expiry == elt[2].integer
                && reply->impaired == (fuzz_unsigned(&elt[3]) != 0)
                && reply->workers.nelts == fuzz_unsigned(&elt[4]));
    fuzz_assert(fuzz_call.reply->nelts == 5 + reply->workers.nelts
                                          + 2 * reply->projects.nelts);
    elt += 5;

    for (i = 0; i < reply->workers.nelts; i++) {
        fuzz_assert(fuzz_same(&workers[i], &elt++->str));
    }

    for (i = 0; i < reply->projects.nelts; i++) {
        fuzz_assert(fuzz_same(&projects[i].root, &elt++->str));
        fuzz_assert(projects[i].active == fuzz_unsigned(elt++));
    }
}


static void
fuzz_sync(ngx_queues_store_synced_t *reply)
{
    ngx_str_t *released = reply->released.elts;

    ngx_uint_t                 i;
    ngx_queues_redis_reply_t  *elt;

    elt = fuzz_call.reply->elts;

    fuzz_assert(reply->active == elt[0].integer
                && reply->owned == elt[1].integer
                && reply->free == elt[2].integer
                && reply->renewed == (fuzz_unsigned(&elt[3]) != 0)
                && reply->next_expiry == elt[4].integer
                && reply->released.nelts == fuzz_unsigned(&elt[5]));

    for (i = 0; i < reply->released.nelts; i++) {
        fuzz_assert(fuzz_same(&released[i], &elt[6 + i].str));
    }

    fuzz_jobs(reply->taken.elts, reply->taken.nelts, 6 + reply->released.nelts);
}


/* every message can be written into a delivery */

static void
fuzz_json(ngx_queues_store_received_t *received)
{
    u_char                       id[36];
    ngx_str_t                    text;
    ngx_uint_t                   i;
    ngx_queues_json_t            out;
    ngx_queues_store_message_t  *m;

    for (i = 0; i < received->nmessages; i++) {
        m = &received->messages[i];

        fuzz_assert(ngx_queues_store_message_id(id, &m->origin.place,
                                                &m->origin.spot)
                    == id + 36);

        ngx_queues_json_init(&out, NULL, ngx_queues_store_message_hint(m));
        ngx_queues_store_message_write(&out, m);
        ngx_queues_store_message_write_count(&out, m);

        fuzz_assert(ngx_queues_json_finish(&out, &text) == NGX_OK
                    && text.len > m->body.len);

        free(text.data);
    }
}


static void
fuzz_claim(ngx_queues_store_claimed_t *claimed, ngx_uint_t from)
{
    ngx_queues_redis_reply_t   *elt;
    ngx_queues_store_result_t   result = {
        .reply = &claimed->received, .place = claimed->place
    };

    elt = fuzz_call.reply->elts + from;

    fuzz_assert(claimed->status == (uint64_t) elt[0].integer
                && claimed->now == (uint64_t) elt[1].integer);
    fuzz_assert(claimed->received.nmessages <= NGX_QUEUES_STORE_BATCH_MAX);
    fuzz_assert((claimed->job != NULL) == (claimed->status == 2));

    switch (claimed->status) {

    case 0:
        fuzz_assert(claimed->visibility == elt[2].integer);
        fuzz_messages(&result, from + 3);
        fuzz_json(&claimed->received);
        break;

    case 2:
        fuzz_jobs(claimed->job, 1, from + 2);
        break;

    case 3:
    case 5:
        fuzz_assert(claimed->received.next == elt[2].integer);
        break;

    default:
        fuzz_assert(claimed->status == 1 || claimed->status == 4);
        break;
    }
}


/* of push_done: each as that of a claim, in its part of the reply */

static void
fuzz_claims(ngx_queues_list_t *claims)
{
    ngx_uint_t                 i, from;
    ngx_queues_redis_reply_t  *whole, part;

    whole = fuzz_call.reply;

    fuzz_assert(claims->nelts >= 1 && claims->nelts <= FUZZ_CLAIMS);

    for (i = 0, from = 1; i < claims->nelts; i++) {
        part = *whole;
        part.elts += from + 1;
        part.nelts = (ngx_uint_t) whole->elts[from].integer;

        fuzz_call.reply = &part;
        fuzz_claim((ngx_queues_store_claimed_t *) claims->elts + i, 0);
        fuzz_call.reply = whole;

        from += 1 + part.nelts;
    }

    fuzz_assert(from == whole->nelts);
}


static void
fuzz_good(u_char operation, ngx_queues_store_result_t *result)
{
    ngx_queues_list_t *claims = result->reply;
    ngx_queues_store_subscription_page_t *page = result->reply;
    ngx_queues_store_subscription_changed_t *changed = result->reply;

    ngx_queues_redis_reply_t    *elts;
    ngx_queues_store_claimed_t  *claimed;

    /* a reply that is no array counts as one element */

    elts = (fuzz_call.reply->type == NGX_QUEUES_REDIS_ARRAY)
           ? fuzz_call.reply->elts : fuzz_call.reply;

    switch (operation) {

    case 'c':
    case 'o':
    case 'p':
    case 'u':
    case 'r':
        fuzz_assert(result->active == elts[0].integer
                    && changed->replayed == (fuzz_unsigned(&elts[1]) != 0));
        fuzz_subscriptions(&changed->subscription, 1, 2);
        break;

    case 'g':
        fuzz_subscriptions(result->reply, 1, 0);
        break;

    case 'l':
        fuzz_assert(page->more == (fuzz_unsigned(&elts[0]) != 0));

        if (elts == fuzz_call.reply) {
            fuzz_assert(page->subscriptions.nelts == 0);
            break;
        }

        fuzz_subscriptions(page->subscriptions.elts, page->subscriptions.nelts,
                           1);
        break;

    case 'd':
        fuzz_assert(result->active == elts[0].integer);
        break;

    case 'j':
        fuzz_join(result->reply);
        break;

    case 's':
        fuzz_sync(result->reply);
        break;

    case 'm':
    case 'e':
    case 'f':
        claimed = claims->elts;

        fuzz_assert(claims->nelts == 1);
        fuzz_claim(claimed, operation != 'm');

        /* a lone claim is always tried, and a missing one never is */

        fuzz_assert(operation == 'e'
                    || (claimed->status == NGX_QUEUES_STORE_CLAIM_NONE)
                       == (operation == 'f'));
        break;

    case 'h':
        fuzz_claims(claims);
        break;
    }

    /*
     * these wait for all to know, where there is something to be known, and
     * memory for it
     */

    fuzz_assert(fuzz_call.told == (strchr("copd", operation)
                                   && result->active >= 0)
                || (fuzz_call.told == 0 && fuzz_scarce));
}


static void
fuzz_result(void *data, ngx_queues_store_result_t *result)
{
    fuzz_call.results++;

    if (result->code == NGX_QUEUES_STORE_UNAVAILABLE) {
        fuzz_assert(*result->reason);
        return;
    }

    if (result->code == NGX_QUEUES_STORE_OK) {
        fuzz_good(*(u_char *) data, result);
    }
}


/* the longest arguments */

static ngx_int_t
fuzz_settle(u_char *operation, ngx_queues_store_claim_t *claim)
{
    ngx_uint_t                 i;
    ngx_queues_base_spot_t     ok[5];
    ngx_queues_store_settle_t  settle;
    ngx_queues_store_failed_t  failed[5];

    memset(&settle, 0, sizeof(settle));
    memset(failed, 0, sizeof(failed));

    for (i = 0; i < 5; i++) {
        ok[i].kind = NGX_QUEUES_BASE_SPOT_DELAYED;
        ok[i].major = UINT64_MAX;
        ok[i].minor = UINT64_MAX;

        failed[i].spot = ok[i];
        failed[i].count = INT64_MAX;
        failed[i].ms = INT64_MAX - i / 2;
    }

    settle.claim = *claim;
    settle.claim.tokens.count = (*operation == 'e');
    settle.place.queue = NGX_QUEUES_BASE_SHORT_MASK;
    settle.place.generation = INT64_MAX;
    settle.token = INT64_MAX;
    settle.outcome.success = (*operation == 'f');
    settle.outcome.class = fuzz_ref;
    settle.outcome.status = INT64_MAX;
    settle.outcome.message = fuzz_ref;
    settle.concurrency_limit = INT64_MAX;
    settle.acknowledged = (ngx_queues_list_t) { ok, 5 };
    settle.failed = (ngx_queues_list_t) { failed, 5 };

    return ngx_queues_store_push_settle(&fuzz_root, &settle, fuzz_result,
                                        operation);
}


static ngx_int_t
fuzz_handled(u_char *operation, ngx_queues_store_claim_t *claim)
{
    ngx_uint_t                    i;
    ngx_queues_base_spot_t        ok[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_store_handled_t    handled;
    ngx_queues_store_delivered_t  deliveries[NGX_QUEUES_STORE_DONE_MAX];

    for (i = 0; i < NGX_QUEUES_STORE_BATCH_MAX; i++) {
        ok[i].kind = NGX_QUEUES_BASE_SPOT_DELAYED;
        ok[i].major = UINT64_MAX;
        ok[i].minor = UINT64_MAX;
    }

    handled.claim = *claim;
    handled.claim.tokens.count = FUZZ_CLAIMS;
    handled.place.queue = NGX_QUEUES_BASE_SHORT_MASK;
    handled.place.generation = INT64_MAX;
    handled.concurrency_limit = INT64_MAX;
    handled.messages = NGX_QUEUES_STORE_DONE_MAX * NGX_QUEUES_STORE_BATCH_MAX;
    handled.reports.nelts = 0;
    handled.deliveries.elts = deliveries;
    handled.deliveries.nelts = NGX_QUEUES_STORE_DONE_MAX;

    for (i = 0; i < NGX_QUEUES_STORE_DONE_MAX; i++) {
        deliveries[i].token = INT64_MAX;
        deliveries[i].acknowledged.elts = ok;
        deliveries[i].acknowledged.nelts = NGX_QUEUES_STORE_BATCH_MAX;
    }

    return ngx_queues_store_push_done(&fuzz_root, &handled, fuzz_result,
                                      operation);
}


static ngx_int_t
fuzz_subscription(u_char *operation)
{
    ngx_queues_store_once_t                once;
    ngx_queues_store_target_t              target = {
        fuzz_ref, fuzz_ref, INT64_MAX, INT64_MAX, INT64_MAX, fuzz_ref,
        fuzz_ref, ngx_null_string, fuzz_ref, fuzz_ref, fuzz_ref, fuzz_ref
    };
    ngx_queues_store_subscribe_t           create = {
        .queue_ref = fuzz_ref, .id = fuzz_id, .uuid = fuzz_ref,
        .target = target, .secret = fuzz_ref,
        .idempotency = (*operation == 'o') ? &once : NULL
    };
    ngx_queues_store_subscription_edit_t   edit = {
        .ref = fuzz_ref, .target = target, .paused = 1, .secret = fuzz_ref,
        .old_headers = fuzz_ref, .new_headers = fuzz_ref,
        .old_signature = fuzz_ref, .new_signature = fuzz_ref
    };
    ngx_queues_store_subscription_query_t  query = { fuzz_ref, fuzz_ref, 100 };

    memset(&once, 0xfe, sizeof(once));

    switch (*operation) {

    case 'c':
    case 'o':
        return ngx_queues_store_subscription_create(&fuzz_root, &create,
                                                    fuzz_result, operation);
    case 'g':
        return ngx_queues_store_subscription_get(&fuzz_root, &fuzz_ref,
                                                 fuzz_result, operation);
    case 'l':
        return ngx_queues_store_subscription_list(&fuzz_root, &query,
                                                  fuzz_result, operation);
    case 'u':
        return ngx_queues_store_subscription_update(&fuzz_root, &edit,
                                                    fuzz_result, operation);
    case 'p':
        return ngx_queues_store_subscription_state(&fuzz_root, &edit,
                                                   fuzz_result, operation);
    case 'r':
        return ngx_queues_store_subscription_rotate(&fuzz_root, &edit,
                                                    fuzz_result, operation);
    case 'd':
        return ngx_queues_store_subscription_delete(&fuzz_root, &fuzz_ref,
                                                    fuzz_result, operation);
    default:
        return NGX_DECLINED;
    }
}


static ngx_int_t
fuzz_start(u_char *operation)
{
    ngx_queues_store_join_t   join = { fuzz_ref, INT64_MAX, 100, 1 };
    ngx_queues_store_sync_t   sync = { .worker = fuzz_ref, .wanted = 100 };
    ngx_queues_store_claim_t  claim = {
        .id = fuzz_id, .worker = fuzz_ref, .fencing_token = INT64_MAX,
        .version = INT64_MAX, .tokens.count = 1,
        .selection = NGX_QUEUES_STORE_SELECT_NEW
    };

    switch (*operation) {

    case 'j':
        return ngx_queues_store_push_join(ngx_queues_store_push_key(), &join,
                                          fuzz_result, operation);
    case 'q':
        return ngx_queues_store_push_leave(ngx_queues_store_push_key(),
                                           &fuzz_ref, fuzz_result, operation);
    case 'n':
        return ngx_queues_store_push_note(&fuzz_root, INT64_MAX, fuzz_result,
                                          operation);
    case 's':
        return ngx_queues_store_push_sync(&fuzz_root, &sync, fuzz_result,
                                          operation);
    case 'm':
        return ngx_queues_store_push_claim(&fuzz_root, &claim, fuzz_result,
                                           operation);
    case 'e':
    case 'f':
        return fuzz_settle(operation, &claim);

    case 'h':
        return fuzz_handled(operation, &claim);

    default:
        return fuzz_subscription(operation);
    }
}


static void
fuzz_run(const uint8_t *data, size_t size)
{
    u_char      operation;
    ngx_str_t   bytes;
    ngx_uint_t  late, notes;

    bytes = fuzz_input(data, size, &operation, &late);

    fuzz_shortage = fuzz_scarce;

    if (fuzz_start(&operation) == NGX_OK) {
        notes = fuzz_answer(&bytes, late);

        fuzz_assert(fuzz_call.results == 1);
        fuzz_assert(fuzz_call.durable == 0);

        /* messages of late claims go back, and nothing else does */

        fuzz_assert(fuzz_call.undone <= (late && strchr("me", operation))
                    || (late && operation == 'h'
                        && fuzz_call.undone <= FUZZ_CLAIMS));

        /* reading makes nothing due, nor what is of no project */

        notes = strchr("gljqns", operation) ? 0 : notes;
        fuzz_assert(fuzz_call.notes == notes);
    }

    fuzz_shortage = 0;

    fuzz_assert(fuzz_pools == 0);

    free(bytes.data);
}
