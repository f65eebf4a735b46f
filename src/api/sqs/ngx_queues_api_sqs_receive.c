
/*
 * ReceiveMessage, on the long polling that all APIs share.
 */

#include "ngx_queues_api_sqs_message.h"
#include "../core/ngx_queues_api_limit.h"


typedef struct {
    ngx_queues_store_receive_t   options;
    ngx_str_t                    attempt;

    /* while the source queues of dead letters are looked up */
    ngx_queues_store_result_t    result;
    ngx_queues_store_received_t  received;
    ngx_str_t                   *sources;
    ngx_uint_t                   resolved;
} ngx_queues_sqs_receive_t;


#define ngx_queues_sqs_receive_of(api)                                        \
    ((ngx_queues_sqs_receive_t *) ((ngx_queues_sqs_t *) (api)->data)->data)


static void ngx_queues_sqs_source_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


static void
ngx_queues_sqs_receive_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_limit_learn(data, result->place.queue);
    ngx_queues_api_waited(data, result);
}


static ngx_int_t
ngx_queues_sqs_receive_try(ngx_queues_api_t *api)
{
    ngx_queues_sqs_receive_t *receive = ngx_queues_sqs_receive_of(api);

    receive->options.woken = ngx_queues_api_wait_woken(api);

    return ngx_queues_store_sqs_receive(&api->root, &api->ref,
                                        &receive->options, &receive->attempt,
                                        ngx_queues_sqs_receive_done, api);
}


/* later tries keep the wait time, even if the queue's default changes */

static ngx_msec_t
ngx_queues_sqs_receive_ms(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    ngx_queues_sqs_receive_of(api)->options.wait = received->wait;

    return (ngx_msec_t) received->wait * 1000;
}


/* a retry with the same attempt id may already hold these messages */

static ngx_uint_t
ngx_queues_sqs_is_repeatable(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    return ngx_queues_sqs_receive_of(api)->attempt.len
           && received->messages[0].spot.kind == NGX_QUEUES_BASE_SPOT_FIFO;
}


static ngx_uint_t
ngx_queues_sqs_receive_share(ngx_queues_api_t *api, ngx_queues_api_t *earlier,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_receive_t  *wanted;

    wanted = &ngx_queues_sqs_receive_of(earlier)->options;

    if (wanted->visibility != ngx_queues_sqs_receive_of(api)->options.visibility
        || ngx_queues_sqs_is_repeatable(api, result)
        || ngx_queues_sqs_is_repeatable(earlier, result))
    {
        return 0;
    }

    return wanted->max;
}


static void
ngx_queues_sqs_receive_undo(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (!ngx_queues_sqs_is_repeatable(api, result)) {
        ngx_queues_api_claims_undo(api, result);
    }
}


static void
ngx_queues_sqs_receive_empty(ngx_queues_api_t *api)
{
    api->op->note->messages = 0;

    ngx_queues_sqs_open_result(api->data);
    (void) ngx_queues_sqs_respond(api->data);
}


/* a failed lookup only omits DeadLetterQueueSourceArn */

static void
ngx_queues_sqs_next_source(ngx_queues_api_t *api)
{
    ngx_queues_sqs_receive_t *receive = ngx_queues_sqs_receive_of(api);
    ngx_queues_store_message_t *messages = receive->received.messages;

    u_char      id[1 + NGX_QUEUES_BASE_SHORT_LEN] = "q";
    ngx_str_t   ref = { sizeof(id), id };
    ngx_uint_t  i;

    api->reply = ngx_queues_sqs_source_done;

    while (receive->resolved < receive->received.nmessages) {
        i = receive->resolved++;

        if (i && messages[i].origin.source == messages[i - 1].origin.source) {
            receive->sources[i] = receive->sources[i - 1];
            continue;
        }

        (void) ngx_queues_base_short_print(id + 1, messages[i].origin.source);

        if (messages[i].origin.source
            && ngx_queues_store_queue_get(&api->root, &ref,
                                          ngx_queues_api_done_any, api)
               == NGX_OK)
        {
            ngx_queues_api_started(api, NGX_OK);
            return;
        }
    }

    ngx_queues_sqs_put_messages(api->data, &receive->result, receive->sources);

    if (ngx_queues_sqs_respond(api->data) != NGX_OK) {
        ngx_queues_api_claims_lost(api);
    }
}


static void *
ngx_queues_sqs_copy(ngx_queues_sqs_t *sqs, void *data, size_t size)
{
    void  *copy;

    copy = ngx_palloc(sqs->pool, size);

    if (copy == NULL) {
        sqs->out.json.failed = 1;

    } else if (size) {
        ngx_memcpy(copy, data, size);
    }

    return copy;
}


static void
ngx_queues_sqs_source_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_receive_t *receive = ngx_queues_sqs_receive_of(api);
    ngx_queues_store_queue_t *queue = result->reply;

    ngx_str_t  name;

    if (result->code == NGX_QUEUES_STORE_OK) {
        name = queue->name;
        name.data = ngx_queues_sqs_copy(api->data, name.data, name.len);

        receive->sources[receive->resolved - 1] = name;

    } else if (result->code == NGX_QUEUES_STORE_UNAVAILABLE) {
        receive->resolved = receive->received.nmessages;
    }

    ngx_queues_sqs_next_source(api);
}


/* the store's result is valid only during its callback */

static ngx_int_t
ngx_queues_sqs_keep_result(ngx_queues_sqs_t *sqs,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_receive_t *receive = sqs->data;

    ngx_uint_t                   n;
    ngx_queues_store_message_t  *m;

    receive->received = *(ngx_queues_store_received_t *) result->reply;
    receive->result = *result;
    receive->result.reply = &receive->received;

    n = receive->received.nmessages;
    m = ngx_queues_sqs_copy(sqs, receive->received.messages, n * sizeof(*m));

    receive->sources = ngx_pcalloc(sqs->pool, n * sizeof(ngx_str_t));

    if (m == NULL || receive->sources == NULL) {
        return NGX_ERROR;
    }

    for (receive->received.messages = m; n; n--, m++) {
        m->body.data = ngx_queues_sqs_copy(sqs, m->body.data, m->body.len);
        m->group.data = ngx_queues_sqs_copy(sqs, m->group.data, m->group.len);
        m->attributes.data = ngx_queues_sqs_copy(sqs, m->attributes.data,
                                                 m->attributes.len);
    }

    return sqs->out.json.failed ? NGX_ERROR : NGX_OK;
}


static ngx_int_t
ngx_queues_sqs_receive_answer(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_store_received_t *received = result->reply;

    ngx_uint_t  i, look_up;

    if (!ngx_queues_sqs_is_repeatable(api, result)
        && ngx_queues_api_claims_keep(api, result) != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0, look_up = 0; i < received->nmessages; i++) {
        look_up |= (received->messages[i].origin.source != 0);
    }

    look_up = look_up && ngx_queues_sqs_wants_sources(sqs);

    /* a slow reader must not keep decoded copies of the messages alive */

    sqs->pool = ngx_queues_http_scratch(api->op);

    if (sqs->pool == NULL
        || (look_up && ngx_queues_sqs_keep_result(sqs, result) != NGX_OK))
    {
        return ngx_queues_api_no_memory(api);
    }

    api->op->note->messages = (ngx_int_t) received->nmessages;

    if (look_up) {
        ngx_queues_sqs_next_source(api);
        return NGX_OK;
    }

    ngx_queues_sqs_put_messages(sqs, result, NULL);

    return ngx_queues_sqs_respond(sqs);
}


static const ngx_queues_api_waits_t  ngx_queues_sqs_receives = {
    .try = ngx_queues_sqs_receive_try,
    .found = ngx_queues_api_claims_found,
    .queue = ngx_queues_api_claims_queue,
    .ms = ngx_queues_sqs_receive_ms,
    .share = ngx_queues_sqs_receive_share,
    .answer = ngx_queues_sqs_receive_answer,
    .undo = ngx_queues_sqs_receive_undo,
    .lost = ngx_queues_api_claims_lost,
    .empty = ngx_queues_sqs_receive_empty,
    .error = ngx_queues_sqs_store_error
};


void
ngx_queues_sqs_receive(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    int64_t                    max;
    ngx_queues_sqs_receive_t  *receive;

    /* in the operation's pool: it is needed after the client has gone */

    receive = ngx_queues_api_pcalloc(api, sizeof(ngx_queues_sqs_receive_t));
    if (receive == NULL) {
        return;
    }

    max = 1;
    receive->options.wait = -1;
    receive->options.visibility = -1;

    if (ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_MAX_MESSAGES, 1,
                               NGX_QUEUES_SQS_ITEMS_MAX, &max)
        != NGX_OK
        || ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_WAIT_TIME, 0,
                                  NGX_QUEUES_STORE_WAIT_MAX,
                                  &receive->options.wait)
           != NGX_OK
        || ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_VISIBILITY_TIMEOUT, 0,
                                  NGX_QUEUES_STORE_VISIBILITY_MAX,
                                  &receive->options.visibility)
           != NGX_OK
        || ngx_queues_sqs_token(sqs, NGX_QUEUES_SQS_ATTEMPT_ID,
                                &receive->attempt)
           != NGX_OK)
    {
        return;
    }

    receive->options.max = (ngx_uint_t) max;
    sqs->data = receive;

    /* a wait list of its own, as "share" reads another waiter's options */

    ngx_str_set(&sqs->wait.part, "sqs");

    ngx_queues_api_wait(api, &sqs->wait, &ngx_queues_sqs_receives);
}
