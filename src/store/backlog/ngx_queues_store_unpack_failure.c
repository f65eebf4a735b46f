
/*
 * Packed messages that cannot be read: what the caller gets instead, and what
 * becomes of them in Redis (redis/backlog/withhold.lua).
 */

#include "ngx_queues_store_unpack.h"
#include "ngx_queues_store_faults.h"
#include "../queue/ngx_queues_store_queue_call.h"


#define NGX_QUEUES_WITHHOLD_TEXT_MAX   NGX_QUEUES_STORE_LAST_ERROR
#define NGX_QUEUES_WITHHOLD_LOG_LINES  100     /* per second */

#define NGX_QUEUES_WITHHOLD_ALL                                               \
    "This node cannot read the queue's packed messages: %s."
#define NGX_QUEUES_WITHHOLD_ONE        "Message %*s cannot be read: %s."


typedef struct {
    ngx_queues_base_spot_t     id;
    ngx_str_t                  reason;       /* empty: release it */
} ngx_queues_withheld_t;


typedef struct {
    ngx_str_t                  receiver;
    ngx_str_t                  problem;      /* empty if some are delivered */
    ngx_queues_store_place_t   place;
    uint64_t                   token;
    ngx_queues_list_t          messages;     /* ngx_queues_withheld_t */
} ngx_queues_withhold_t;


static const ngx_queues_column_t  ngx_queues_withhold_columns[] = {
    ngx_queues_column(ngx_queues_withhold_t, receiver, TEXT),
    ngx_queues_column(ngx_queues_withhold_t, problem, TEXT),
    ngx_queues_column(ngx_queues_withhold_t, place.queue, SHORT_ID),
    ngx_queues_column(ngx_queues_withhold_t, place.generation, UINT),
    ngx_queues_column(ngx_queues_withhold_t, token, UINT),
    ngx_queues_column_rows(ngx_queues_withhold_t, messages, ROWS,
        ngx_queues_columns(
            ngx_queues_column(ngx_queues_withheld_t, id, SPOT),
            ngx_queues_column(ngx_queues_withheld_t, reason, TEXT))),
    ngx_queues_null_column
};

static const ngx_queues_function_t  ngx_queues_withhold_function = {
    .name = "withhold",
    .args = ngx_queues_withhold_columns
};

static const ngx_queues_function_t  ngx_queues_withhold_sqs_function = {
    .name = "sqs_withhold",
    .args = ngx_queues_withhold_columns
};

static const ngx_queues_function_t  ngx_queues_withhold_push_function = {
    .name = "push_withhold",
    .args = ngx_queues_withhold_columns
};


/* The text is cut to its limit, and is empty if there is no memory. */

static ngx_str_t
ngx_queues_withhold_text(ngx_pool_t *pool, const char *fmt, ...)
{
    va_list    args;
    ngx_str_t  text = { 0, ngx_pnalloc(pool, NGX_QUEUES_WITHHOLD_TEXT_MAX) };

    if (text.data) {
        va_start(args, fmt);
        text.len = ngx_vslprintf(text.data,
                                 text.data + NGX_QUEUES_WITHHOLD_TEXT_MAX, fmt,
                                 args)
                   - text.data;
        va_end(args);
    }

    return text;
}


static ngx_str_t
ngx_queues_withhold_describe(ngx_pool_t *pool,
    ngx_queues_store_message_t *message, const char *cause)
{
    u_char  id[NGX_QUEUES_BASE_UUID_LEN];

    (void) ngx_queues_store_message_id(id, &message->origin.place,
                                       &message->origin.spot);

    return ngx_queues_withhold_text(pool, NGX_QUEUES_WITHHOLD_ONE, sizeof(id),
                                    id, cause);
}


/* message is NULL if the whole batch is affected. */

static void
ngx_queues_withhold_log(ngx_str_t *root, ngx_queues_unpack_batch_t *batch,
    ngx_queues_store_message_t *message, ngx_str_t *text)
{
    u_char  id[NGX_QUEUES_BASE_UUID_LEN], queue[NGX_QUEUES_BASE_SHORT_LEN];

    static time_t      second;
    static ngx_uint_t  lines;

    if (second != ngx_time()) {
        second = ngx_time();
        lines = 0;
    }

    if (++lines > (message ? NGX_QUEUES_WITHHOLD_LOG_LINES : 1)) {
        return;
    }

    (void) ngx_queues_base_short_print(queue, batch->place.queue);

    if (message == NULL) {
        ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                      "could not unpack messages of que_%*s in \"%V\": %V",
                      sizeof(queue), queue, root, text);
        return;
    }

    (void) ngx_queues_store_message_id(id, &message->origin.place,
                                       &message->origin.spot);

    ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                  "could not deliver message %*s of que_%*s in \"%V\": %V",
                  sizeof(id), id, sizeof(queue), queue, root, text);
}


/* Returns why the node cannot read this batch at all, or NULL. */

static const char *
ngx_queues_withhold_common_cause(ngx_queues_unpack_batch_t *batch)
{
    ngx_uint_t  i;

    for (i = 0; i < batch->received->nmessages; i++) {
        if (batch->contents[i].status == NGX_QUEUES_FILE_NO_DIRECTORY) {
            return batch->contents[i].cause;
        }
    }

    return NULL;
}


static void
ngx_queues_withhold_fail(ngx_queues_store_result_t *result, ngx_str_t problem)
{
    result->code = NGX_QUEUES_STORE_UNAVAILABLE;
    result->reason = "packed messages cannot be read";
    result->detail = problem;
    result->unreadable = 1;
}


/* A read error may pass, so a page must not present its message as lost. */

static void
ngx_queues_withhold_page(ngx_queues_unpack_batch_t *batch, ngx_pool_t *pool,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t                   i;
    ngx_queues_file_t           *content;
    ngx_queues_store_message_t  *message;

    for (i = 0; i < batch->received->nmessages; i++) {
        message = &batch->received->messages[i];
        content = &batch->contents[i];

        if (content->status == NGX_QUEUES_FILE_FAILED) {
            ngx_queues_withhold_fail(result,
                   ngx_queues_withhold_describe(pool, message, content->cause));
            return;
        }

        message->lost = (content->status == NGX_QUEUES_FILE_LOST);
    }
}


/* Whether an earlier message of its FIFO group is withheld. */

static ngx_uint_t
ngx_queues_withhold_is_blocked(ngx_queues_list_t *withheld,
    ngx_queues_base_spot_t *spot)
{
    ngx_queues_withheld_t *earlier = withheld->elts;

    ngx_uint_t  i;

    for (i = 0; i < withheld->nelts; i++) {
        if (spot->kind == NGX_QUEUES_BASE_SPOT_FIFO
            && earlier[i].id.major == spot->major)
        {
            return 1;
        }
    }

    return 0;
}


/* Moves the messages that are not delivered from the batch to args. */

static void
ngx_queues_withhold_select(ngx_str_t *root, ngx_queues_unpack_batch_t *batch,
    ngx_pool_t *pool, ngx_queues_withhold_t *args)
{
    ngx_queues_withheld_t *withheld = args->messages.elts;
    ngx_queues_store_received_t *received = batch->received;

    ngx_str_t                    reason;
    ngx_uint_t                   i, kept;
    ngx_queues_file_t           *content;
    ngx_queues_store_message_t  *message;

    for (i = 0, kept = 0; i < received->nmessages; i++) {
        message = &received->messages[i];
        content = batch->contents ? &batch->contents[i] : NULL;

        if (content == NULL
            || ngx_queues_withhold_is_blocked(&args->messages, &message->spot))
        {
            ngx_str_set(&reason, "");

        } else if (content->status == NGX_QUEUES_FILE_OK) {
            received->messages[kept++] = *message;
            continue;

        } else {
            reason = ngx_queues_withhold_text(pool, "%s: %s",
                                        content->status == NGX_QUEUES_FILE_LOST
                                        ? "body_lost" : "body_unreadable",
                                        content->cause);

            args->problem = ngx_queues_withhold_describe(pool, message,
                                                         content->cause);

            ngx_queues_withhold_log(root, batch, message, &reason);
        }

        withheld[args->messages.nelts++] =
            (ngx_queues_withheld_t) { message->spot, reason };
    }

    received->nmessages = kept;

    if (kept) {
        args->problem.len = 0;
    }
}


void
ngx_queues_unpack_withhold(ngx_queues_store_call_t *call,
    ngx_queues_unpack_batch_t *batch, const char *cause, ngx_pool_t *pool,
    ngx_queues_store_result_t *result)
{
    ngx_str_t              text;
    ngx_queues_withheld_t  withheld[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_queues_withhold_t  args = {
        call->receiver, ngx_string(""), batch->place, batch->token,
        { withheld, 0 }
    };

    static const ngx_queues_function_t  *functions[] = {
        [NGX_QUEUES_STORE_READ_RECEIVE] = &ngx_queues_withhold_function,
        [NGX_QUEUES_STORE_READ_ATTEMPT] = &ngx_queues_withhold_sqs_function,
        [NGX_QUEUES_STORE_READ_CLAIMS] = &ngx_queues_withhold_push_function
    };

    cause = cause ? cause : ngx_queues_withhold_common_cause(batch);

    if (cause) {
        text = (ngx_str_t) { ngx_strlen(cause), (u_char *) cause };
        ngx_queues_withhold_log(&call->root, batch, NULL, &text);
        ngx_queues_fault_set_unreadable(&call->root);

        batch->contents = NULL;
        args.problem = ngx_queues_withhold_text(pool, NGX_QUEUES_WITHHOLD_ALL,
                                                cause);

        /* the settlement that came with a claim has succeeded */

        if (batch->claimed == NULL) {
            ngx_queues_withhold_fail(result, args.problem);
        }
    }

    if (call->reading == NGX_QUEUES_STORE_READ_PAGE) {
        if (cause == NULL) {
            ngx_queues_withhold_page(batch, pool, result);
        }

        return;
    }

    if (batch->received->nmessages > NGX_QUEUES_STORE_BATCH_MAX) {
        ngx_queues_withhold_fail(result, args.problem);    /* never requested */
        return;
    }

    ngx_queues_withhold_select(&call->root, batch, pool, &args);

    /* if this fails, they return after their visibility timeout, in order */

    (void) ngx_queues_store_invoke(functions[call->reading], &call->root, &args,
                                   ngx_queues_store_undo_done, NULL);

    if (batch->received->nmessages) {
        return;
    }

    /* unlike an empty reply, this one has not asked for a notification */

    batch->received->next = 1;
    result->withheld = 1;

    if (batch->claimed) {
        batch->claimed->status = cause ? NGX_QUEUES_STORE_CLAIM_UNREADABLE
                                       : NGX_QUEUES_STORE_CLAIM_WITHHELD;
    }
}
