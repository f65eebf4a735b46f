
/*
 * A batch is claimed, and settled after the endpoint has responded.  One call
 * does both, so a busy subscription needs at most one call per batch.
 */

#include "ngx_queues_store_reports.h"
#include "../queue/ngx_queues_store_queue_call.h"


/* starts the reply of a push_settle that applied pauseAfterSeconds */
#define NGX_QUEUES_STORE_AUTO_PAUSED  2

/* further tokens of a call are as unlikely to collide as its random first */
#define ngx_queues_store_nth_token(first, n)                                  \
    (((first) + (n)) & NGX_QUEUES_STORE_TOKEN_MASK)


/* the reply is kept here, because the pool of a Redis reply has little space */
typedef struct {
    const ngx_queues_function_t  *function;     /* must be first */

    ngx_uint_t                  nclaims;
    u_char                      id[NGX_QUEUES_BASE_SHORT_LEN];
    ngx_queues_list_t           reply;
    ngx_queues_store_claimed_t  claimed[];
} ngx_queues_store_claiming_t;


typedef ngx_queues_store_tokens_t   ngx_queues_TOKENS_t;
typedef ngx_queues_store_selection_e  ngx_queues_SELECTION_t;
typedef ngx_msec_t                 *ngx_queues_BACKOFF_t;
typedef ngx_queues_store_outcome_t  ngx_queues_OUTCOME_t;
typedef ngx_queues_list_t           ngx_queues_MESSAGE_IDS_t;
typedef ngx_queues_list_t           ngx_queues_RETRIES_t;


static void
ngx_queues_store_tokens_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_tokens_t *tokens = member;

    u_char      *p;
    ngx_uint_t   i;

    p = ngx_queues_encode_reserve(encoder, tokens->count
                                           * (NGX_QUEUES_BASE_DECIMAL_MAX + 1));
    if (p == NULL) {
        return;
    }

    for (i = 0; i < tokens->count; i++) {
        if (i) {
            *p++ = ' ';
        }

        p = ngx_queues_base_decimal_print(p,
                                  ngx_queues_store_nth_token(tokens->first, i));
    }

    ngx_queues_encode_commit(encoder, p);
}


static void
ngx_queues_store_selection_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_SELECTION_t *selection = member;

    static ngx_str_t  words[] = {
        [NGX_QUEUES_STORE_SELECT_WOKEN] = ngx_string("woken"),
        [NGX_QUEUES_STORE_SELECT_NEW] = ngx_string("new"),
        [NGX_QUEUES_STORE_SELECT_PROBE] = ngx_string("probe"),
        [NGX_QUEUES_STORE_SELECT_SWEEP] = ngx_string("sweep")
    };

    if (*selection != NGX_QUEUES_STORE_SELECT_ANY) {
        ngx_queues_encode_text(encoder, &words[*selection]);
    }
}


static void
ngx_queues_store_backoff_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_BACKOFF_t *backoff = member;

    u_char  *p;

    if (*backoff == NULL) {
        return;
    }

    p = ngx_queues_encode_reserve(encoder, 1 + NGX_QUEUES_BASE_DECIMAL_MAX);

    if (p) {
        *p++ = 'b';
        ngx_queues_encode_commit(encoder,
                                 ngx_queues_base_decimal_print(p, **backoff));
    }
}


/* "u", "+" or "[uh+-]CLASS STATUS MESSAGE" */

static void
ngx_queues_store_outcome_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_store_outcome_t *outcome = member;

    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, sizeof("-  ") + outcome->class.len
                                           + NGX_QUEUES_BASE_DECIMAL_MAX
                                           + outcome->message.len);
    if (p == NULL) {
        return;
    }

    *p++ = outcome->undo ? 'u' : outcome->success ? '+' : '-';

    if (outcome->held && outcome->message.len) {
        p[-1] = 'h';
    }

    if (p[-1] == '-' || outcome->message.len) {
        p = ngx_cpymem(p, outcome->class.data, outcome->class.len);
        *p++ = ' ';
        p = ngx_queues_base_decimal_print(p, outcome->status);
        *p++ = ' ';
        p = ngx_cpymem(p, outcome->message.data, outcome->message.len);
    }

    ngx_queues_encode_commit(encoder, p);
}


static void
ngx_queues_store_message_ids_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_list_t *spots = member;

    ngx_queues_store_join_spots(encoder, spots->elts, spots->nelts,
                                sizeof(ngx_queues_base_spot_t));
}


/* ms, count and ids, for each run of messages that share the first two */

static void
ngx_queues_store_retries_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_list_t *list = member;
    ngx_queues_store_failed_t *failed = list->elts;

    ngx_uint_t  first, end;

    for (first = 0; first < list->nelts; first = end) {
        end = first + 1;

        while (end < list->nelts && failed[end].ms == failed[first].ms
               && failed[end].count == failed[first].count)
        {
            end++;
        }

        ngx_queues_encode_int(encoder, (int64_t) failed[first].ms);
        ngx_queues_encode_int(encoder, (int64_t) failed[first].count);
        ngx_queues_store_join_spots(encoder, &failed[first].spot, end - first,
                                    sizeof(ngx_queues_store_failed_t));
    }
}


/* Reads one claim: its status, the time, and what that status has. */

static ngx_int_t
ngx_queues_store_claimed_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_redis_reply_t *elts,
    ngx_uint_t n, ngx_queues_store_result_t *result)
{
    ngx_queues_store_claiming_t *context = call->context;

    ngx_queues_decoder_t         decoder;
    ngx_queues_redis_reply_t     part;
    ngx_queues_store_claimed_t  *claimed;

    claimed = &context->claimed[context->reply.nelts];
    claimed->token = ngx_queues_store_nth_token(call->token,
                                                context->reply.nelts);
    context->reply.nelts++;

    if (n < 2
        || ngx_queues_store_unsigned(&elts[0], &claimed->status) != NGX_OK
        || ngx_queues_store_unsigned(&elts[1], &claimed->now) != NGX_OK
        || (!context->nclaims
            && claimed->status != NGX_QUEUES_STORE_CLAIM_NONE))
    {
        return NGX_ERROR;
    }

    switch (claimed->status) {

    case NGX_QUEUES_STORE_CLAIMED:

        /* the queue's visibility timeout, then the reply of receive */

        part = *reply;
        part.elts = elts;
        part.nelts = n;

        result->reply = &claimed->received;

        if (n == 2
            || ngx_queues_store_integer(&elts[2], &claimed->visibility)
               != NGX_OK
            || ngx_queues_store_messages_parse(&part, 3, result) != NGX_OK)
        {
            return NGX_ERROR;
        }

        result->reply = &context->reply;
        claimed->place = result->place;

        return (claimed->received.nmessages <= NGX_QUEUES_STORE_BATCH_MAX)
               ? NGX_OK : NGX_ERROR;

    case NGX_QUEUES_STORE_CLAIM_LOST:
    case NGX_QUEUES_STORE_CLAIM_NONE:
        return n == 2 ? NGX_OK : NGX_ERROR;

    case NGX_QUEUES_STORE_CLAIM_CHANGED:
        decoder = (ngx_queues_decoder_t) {
            elts + 2, elts + n, reply->pool, result
        };

        claimed->job = ngx_pcalloc(reply->pool, sizeof(ngx_queues_store_job_t));

        return (claimed->job
                && ngx_queues_decode(&decoder, ngx_queues_store_job_columns,
                                     claimed->job)
                   == NGX_OK
                && decoder.pos == decoder.end) ? NGX_OK : NGX_ERROR;

    case NGX_QUEUES_STORE_CLAIM_FULL:
    case NGX_QUEUES_STORE_CLAIM_LIMITED:
        return (n == 3)
               ? ngx_queues_store_integer(&elts[2], &claimed->received.next)
               : NGX_ERROR;

    default:
        return NGX_ERROR;
    }
}


/* Sets result->reply to an empty list.  Every reply starts with a number. */

static ngx_int_t
ngx_queues_store_claims_begin(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_claiming_t *context = call->context;

    context->reply.elts = context->claimed;
    result->reply = &context->reply;

    return (reply->type == NGX_QUEUES_REDIS_ARRAY && reply->nelts
            && reply->elts[0].type == NGX_QUEUES_REDIS_INTEGER)
           ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_store_claim_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    if (ngx_queues_store_claims_begin(call, reply, result) != NGX_OK
        || reply->elts[0].integer == NGX_QUEUES_STORE_CLAIM_NONE)
    {
        return NGX_ERROR;
    }

    return ngx_queues_store_claimed_parse(call, reply, reply->elts,
                                          reply->nelts, result);
}


/* whether the delivery was still open, or caused a pause; then a claim */

static ngx_int_t
ngx_queues_store_settle_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_claiming_t *context = call->context;

    if (ngx_queues_store_claims_begin(call, reply, result) != NGX_OK) {
        return NGX_ERROR;
    }

    context->claimed[0].paused = (reply->elts[0].integer
                                  == NGX_QUEUES_STORE_AUTO_PAUSED);

    return ngx_queues_store_claimed_parse(call, reply, reply->elts + 1,
                                          reply->nelts - 1, result);
}


/* how many were still open; then each claim, after its number of elements */

static ngx_int_t
ngx_queues_store_done_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_claiming_t *context = call->context;

    uint64_t            n;
    ngx_uint_t          i;
    ngx_queues_list_t  *claims;

    if (ngx_queues_store_claims_begin(call, reply, result) != NGX_OK
        || reply->elts[0].integer < 0)
    {
        return NGX_ERROR;
    }

    claims = &context->reply;

    for (i = 1; i < reply->nelts; i += 1 + (ngx_uint_t) n) {

        if (claims->nelts == context->nclaims
            || ngx_queues_store_unsigned(&reply->elts[i], &n) != NGX_OK
            || n > reply->nelts - i - 1
            || ngx_queues_store_claimed_parse(call, reply, reply->elts + i + 1,
                                              (ngx_uint_t) n, result)
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return (claims->nelts || context->nclaims == 0) ? NGX_OK : NGX_ERROR;
}


static const ngx_queues_codec_t
    ngx_queues_codec_TOKENS = { ngx_queues_store_tokens_encode, NULL },
    ngx_queues_codec_SELECTION = { ngx_queues_store_selection_encode, NULL },
    ngx_queues_codec_BACKOFF = { ngx_queues_store_backoff_encode, NULL },
    ngx_queues_codec_OUTCOME = { ngx_queues_store_outcome_encode, NULL },
    ngx_queues_codec_RETRIES = { ngx_queues_store_retries_encode, NULL },
    ngx_queues_codec_MESSAGE_IDS = { ngx_queues_store_message_ids_encode,
                                     NULL };


static const ngx_queues_function_t  ngx_queues_store_push_claim_function = {
    .name = "push_claim",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_claim_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_claim_t, worker, TEXT),
        ngx_queues_column(ngx_queues_store_claim_t, fencing_token, INT),
        ngx_queues_column(ngx_queues_store_claim_t, version, INT),
        ngx_queues_column(ngx_queues_store_claim_t, tokens, TOKENS),
        ngx_queues_column(ngx_queues_store_claim_t, selection, SELECTION)),
    .parse = ngx_queues_store_claim_parse
};


static const ngx_queues_column_t  ngx_queues_store_next_claim[] = {
    ngx_queues_column(ngx_queues_store_claim_t, id, TEXT),
    ngx_queues_column(ngx_queues_store_claim_t, worker, TEXT),
    ngx_queues_column(ngx_queues_store_claim_t, fencing_token, INT),
    ngx_queues_column(ngx_queues_store_claim_t, version, INT),
    ngx_queues_column(ngx_queues_store_claim_t, tokens, TOKENS),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_settle_columns[] = {
    ngx_queues_column_struct(ngx_queues_store_settle_t, claim,
                             ngx_queues_store_next_claim),
    ngx_queues_column(ngx_queues_store_settle_t, token, UINT),
    ngx_queues_column(ngx_queues_store_settle_t, place.queue, SHORT_ID),
    ngx_queues_column(ngx_queues_store_settle_t, place.generation, UINT),
    ngx_queues_column(ngx_queues_store_settle_t, outcome, OUTCOME),
    ngx_queues_column(ngx_queues_store_settle_t, concurrency_limit, INT),
    ngx_queues_column(ngx_queues_store_settle_t, acknowledged, MESSAGE_IDS),
    ngx_queues_column(ngx_queues_store_settle_t, failed, RETRIES),
    ngx_queues_column(ngx_queues_store_settle_t, backoff, BACKOFF),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_store_push_settle_function = {
    .name = "push_settle",
    .args = ngx_queues_store_settle_columns,
    .parse = ngx_queues_store_settle_parse
};

static const ngx_queues_function_t  ngx_queues_store_push_reply_function = {
    .name = "push_reply",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_settle_t, reply, TEXT),
        ngx_queues_column_struct(ngx_queues_store_settle_t, claim,
                                 ngx_queues_store_settle_columns)),
    .parse = ngx_queues_store_settle_parse
};


static const ngx_queues_column_t  ngx_queues_store_delivered_columns[] = {
    ngx_queues_column(ngx_queues_store_delivered_t, token, UINT),
    ngx_queues_column(ngx_queues_store_delivered_t, acknowledged, MESSAGE_IDS),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_store_push_done_function = {
    .name = "push_done",
    .args = ngx_queues_columns(
        ngx_queues_column_struct(ngx_queues_store_handled_t, claim,
                                 ngx_queues_store_next_claim),
        ngx_queues_column(ngx_queues_store_handled_t, concurrency_limit, INT),
        ngx_queues_column(ngx_queues_store_handled_t, place.queue, SHORT_ID),
        ngx_queues_column(ngx_queues_store_handled_t, place.generation, UINT),
        ngx_queues_column(ngx_queues_store_handled_t, messages, UINT),
        ngx_queues_column_rows(ngx_queues_store_handled_t, deliveries, ROWS,
                               ngx_queues_store_delivered_columns)),
    .parse = ngx_queues_store_done_parse
};


static void
ngx_queues_store_claim_late(ngx_queues_store_call_t *call,
    ngx_queues_store_result_t *result)
{
    ngx_queues_list_t *claims = result->reply;
    ngx_queues_store_claimed_t *claimed = claims->elts;
    ngx_queues_store_claiming_t *context = call->context;

    ngx_uint_t  i;

    for (i = 0; i < claims->nelts; i++) {
        if (claimed[i].received.nmessages) {
            (void) ngx_queues_store_push_undo(&call->root, context->id,
                                              &claimed[i],
                                              ngx_queues_store_undo_done, NULL);
        }
    }
}


/* Completes the claim, which is the start of the arguments, and calls. */

static ngx_int_t
ngx_queues_store_claim_start(const ngx_queues_function_t *function,
    ngx_str_t *root, ngx_queues_store_claim_t *claim,
    ngx_queues_list_t *reports, ngx_queues_store_done_pt done, void *data)
{
    size_t                        size;
    ngx_queues_store_call_t      *call;
    ngx_queues_store_claiming_t  *context;

    if (claim->tokens.count == 0) {
        *claim = (ngx_queues_store_claim_t) {
            .id = claim->id, .worker = ngx_string(""), .fencing_token = -1,
            .version = -1
        };

    } else if (ngx_queues_store_token(&claim->tokens.first) != NGX_OK) {
        return NGX_ERROR;
    }

    size = sizeof(*context)
           + ngx_max(claim->tokens.count, 1) * sizeof(context->claimed[0]);

    call = ngx_queues_store_prepare(function, root, size, done, data);
    if (call == NULL) {
        return NGX_ERROR;
    }

    context = call->context;
    context->function = function;

    if (claim->tokens.count) {
        call->token = claim->tokens.first;
        call->late = ngx_queues_store_claim_late;

        context->nclaims = claim->tokens.count;

        ngx_memcpy(context->id, claim->id.data,
                   ngx_min(claim->id.len, sizeof(context->id)));

        call->reading = NGX_QUEUES_STORE_READ_CLAIMS;
        call->receiver = (ngx_str_t) { sizeof(context->id), context->id };
    }

    return (reports && reports->nelts)
           ? ngx_queues_store_start_reporting(call, claim, reports)
           : ngx_queues_store_start(call, claim);
}


ngx_int_t
ngx_queues_store_push_claim(ngx_str_t *root, ngx_queues_store_claim_t *claim,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_claim_start(&ngx_queues_store_push_claim_function,
                                        root, claim, NULL, done, data);
}


ngx_int_t
ngx_queues_store_push_settle(ngx_str_t *root, ngx_queues_store_settle_t *settle,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_claim_start(settle->has_reply
                                        ? &ngx_queues_store_push_reply_function
                                        : &ngx_queues_store_push_settle_function,
                                        root, &settle->claim, &settle->reports,
                                        done, data);
}


ngx_int_t
ngx_queues_store_push_done(ngx_str_t *root, ngx_queues_store_handled_t *handled,
    ngx_queues_store_done_pt done, void *data)
{
    return ngx_queues_store_claim_start(&ngx_queues_store_push_done_function,
                                        root, &handled->claim,
                                        &handled->reports, done, data);
}


ngx_int_t
ngx_queues_store_push_undo(ngx_str_t *root, u_char *id,
    ngx_queues_store_claimed_t *claimed, ngx_queues_store_done_pt done,
    void *data)
{
    ngx_uint_t                 i;
    ngx_queues_base_spot_t     spots[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_store_settle_t  settle = {
        .claim.id = { NGX_QUEUES_BASE_SHORT_LEN, id },
        .token = claimed->token,
        .place = claimed->place,
        .outcome.undo = 1,
        .concurrency_limit = -1,
        .acknowledged = { spots, claimed->received.nmessages }
    };

    for (i = 0; i < claimed->received.nmessages; i++) {
        spots[i] = claimed->received.messages[i].spot;
    }

    return ngx_queues_store_push_settle(root, &settle, done, data);
}
