
#include "ngx_queues_push_engine.h"
#include "../format/ngx_queues_push_format.h"
#include "../../net/ngx_queues_net_buffer.h"


/* a delivery and a small request share one allocation */
#define NGX_QUEUES_PUSH_POOL_SIZE  6144


static ngx_queues_push_delivery_t *ngx_queues_push_delivery_create(
    ngx_queues_push_job_t *job, ngx_queues_store_claimed_t *claimed);
static void ngx_queues_push_delivery_attach(ngx_queues_push_delivery_t *d,
    ngx_queues_push_job_t *job);
static void ngx_queues_push_delivery_denied(ngx_queues_push_delivery_t *d);
static ngx_int_t ngx_queues_push_delivery_start(
    ngx_queues_push_delivery_t *d);
static void ngx_queues_push_delivery_begun(void *data);
static ngx_str_t ngx_queues_push_delivery_judge(void *data,
    ngx_queues_push_answer_t *answer);
static void ngx_queues_push_delivery_done(void *data,
    ngx_queues_push_answer_t *answer);
static void ngx_queues_push_delivery_back(ngx_queues_push_delivery_t *d);
static void ngx_queues_push_delivery_closed(ngx_queues_push_delivery_t *d);
static void ngx_queues_push_delivery_learn(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d);
static ngx_uint_t ngx_queues_push_window(ngx_queues_push_job_t *job);
static void ngx_queues_push_delivery_abort(ngx_queues_push_delivery_t *d);
static void ngx_queues_push_delivery_cut(ngx_queues_push_delivery_t *d);


ngx_int_t
ngx_queues_push_deliver(ngx_queues_push_job_t *job,
    ngx_queues_store_claimed_t *claimed)
{
    ngx_queues_push_delivery_t  *d;

    d = ngx_queues_push_delivery_create(job, claimed);

    if (d == NULL) {
        ngx_queues_push_give_back(job, claimed);
        return NGX_ERROR;
    }

    if (d->nmessages < claimed->received.nmessages) {

        /* "unwrap" has released all messages but the first */

        job->drained = 0;
        job->wanted = 1;
    }

    ngx_queue_insert_tail(&ngx_queues_push_engine.deliveries, &d->all);

    ngx_queues_push_delivery_attach(d, job);
    ngx_queues_push_slot_take(NGX_QUEUES_PUSH_SLOT_ATTEMPT);

    if (d->postponed) {
        ngx_queues_push_delivery_back(d);

        return NGX_OK;
    }

    if (d->config->wrong || d->denied) {
        ngx_queues_push_delivery_denied(d);

        return NGX_OK;
    }

    if (ngx_queues_push_delivery_start(d) != NGX_OK) {
        ngx_queues_push_delivery_back(d);

        return NGX_ERROR;
    }

    /* the limit may be what protects the application behind a location */

    if (d->config->target == NULL) {
        ngx_queues_push_stall_watch(d);
    }

    return NGX_OK;
}


static ngx_queues_push_delivery_t *
ngx_queues_push_delivery_create(ngx_queues_push_job_t *job,
    ngx_queues_store_claimed_t *claimed)
{
    u_char                       uuid[NGX_QUEUES_BASE_UUID_SIZE];
    u_char                       random[NGX_QUEUES_BASE_UUID_RANDOM];
    ngx_uint_t                   i;
    ngx_msec_t                   hidden;
    ngx_pool_t                  *pool;
    ngx_queues_push_delivery_t  *d;
    ngx_queues_store_message_t  *m;

    if (claimed->received.nmessages > NGX_QUEUES_STORE_BATCH_MAX
        || ngx_queues_store_random(random, sizeof(random)) != NGX_OK)
    {
        return NULL;
    }

    pool = ngx_create_pool(NGX_QUEUES_PUSH_POOL_SIZE, ngx_cycle->log);
    if (pool == NULL) {
        return NULL;
    }

    d = ngx_pcalloc(pool, sizeof(ngx_queues_push_delivery_t));
    if (d == NULL) {
        ngx_destroy_pool(pool);
        return NULL;
    }

    d->pool = pool;

    ngx_memcpy(d->id, job->id, NGX_QUEUES_PUSH_ID_LEN);

    d->place = claimed->place;
    d->token = claimed->token;
    d->now = claimed->now;
    d->since = ngx_current_msec;

    hidden = job->config->retry.ndelays ? 0 : claimed->visibility * 1000;

    d->until = ngx_current_msec + ngx_max(hidden, job->config->timeout + 30000);

    ngx_queues_base_uuid_make(uuid, d->now, random);
    (void) ngx_queues_base_uuid_print(d->uuid, uuid);

    /* of a queue without visibility timeout: the store has the same */

    d->longest = claimed->visibility ? (uint64_t) claimed->visibility * 1000
                                    : 1000;

    d->nmessages = claimed->received.nmessages;

    for (i = 0; i < d->nmessages; i++) {
        m = &claimed->received.messages[i];

        d->messages[i].spot = m->spot;
        d->messages[i].count = m->count;
        d->messages[i].first = m->first;
        d->first = ngx_max(d->first, (m->count > 1 ? m->first : UINT64_MAX));

        (void) ngx_queues_store_message_id(d->messages[i].id,
                                           &m->origin.place, &m->origin.spot);
    }

    d->config = job->config;
    d->project = job->project;

    if (d->config->format->request(d, claimed) != NGX_OK) {
        ngx_destroy_pool(pool);
        return NULL;
    }

    d->config->refs++;

    d->window = ngx_queues_push_window(job);

    ngx_queues_push_project_hold(d->project);

    return d;
}


/* no connection is made */

static void
ngx_queues_push_delivery_denied(ngx_queues_push_delivery_t *d)
{
    u_char                    text[NGX_QUEUES_STORE_LAST_ERROR] = { 0 };
    ngx_queues_push_answer_t  answer = { .class = NGX_QUEUES_STAT_REFUSED,
                                         .reason = d->denied };

    if (d->config->wrong) {

        /* the rules are others than when it was set */

        (void) ngx_snprintf(text, sizeof(text) - 1, "The URL %s.%Z",
                            d->config->wrong);

        answer.reason = (const char *) text;
        answer.unreached = 1;

    } else if (d->config->format == &ngx_queues_push_format_pubsub) {
        answer.class = NGX_QUEUES_STAT_TOKEN;
    }

    (void) ngx_queues_push_delivery_judge(d, &answer);
    ngx_queues_push_delivery_done(d, &answer);
}


static ngx_int_t
ngx_queues_push_delivery_start(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_request_t  request = {
        .conf = ngx_queues_push_engine.conf,
        .endpoint = &d->config->endpoint,
        .target = d->config->target,
        .turns = &d->config->turns,
        .headers = d->config->headers,
        .queue = d->config->queue,
        .subscription = d->config->name,
        .delivery_id = { NGX_QUEUES_BASE_UUID_LEN, d->uuid },
        .message_id = d->message_id,
        .nmessages = d->nmessages,
        .receive_count = (d->nmessages == 1) ? d->messages[0].count : 0,
        .timeout = d->config->timeout,
        .status_decides = (d->config->format == &ngx_queues_push_format_raw
                           && !d->awaited_until),
        .may_list_failed = (d->config->format->failed != NULL),
        .body = d->body,
        .original = d->original,
        .reply_pool = d->awaited_until ? d->pool : NULL,
        .head = d->head,
        .lines = d->config->format->lines,
        .lines_max = d->lines_max,
        .begun = ngx_queues_push_delivery_begun,
        .judge = ngx_queues_push_delivery_judge,
        .done = ngx_queues_push_delivery_done,
        .data = d
    };

    d->attempt = ngx_queues_push_attempt_start(&request);

    return d->attempt ? NGX_OK : NGX_ERROR;
}


static void
ngx_queues_push_delivery_begun(void *data)
{
    ngx_queues_push_delivery_t *d = data;

    if (d->begun) {
        return;
    }

    d->begun = 1;

    if (d->job) {
        d->job->connecting--;

        if (d->job->turn_end == 0) {
            d->job->turn_end = ngx_current_msec
                               + ngx_min(ngx_current_msec - d->since,
                                         NGX_QUEUES_PUSH_TURN_MAX);
        }

        ngx_queues_push_line_run();
    }
}


static ngx_str_t
ngx_queues_push_delivery_judge(void *data, ngx_queues_push_answer_t *answer)
{
    ngx_queues_push_delivery_t *d = data;

    d->body_timed_out = answer->body_timed_out;
    d->has_reply = answer->is_reply;
    d->reply = answer->reply;

    ngx_queues_net_buffer_add(d->reply.len);
    ngx_queues_push_judge(d, answer);

    return d->message;
}


static void
ngx_queues_push_delivery_done(void *data, ngx_queues_push_answer_t *answer)
{
    ngx_queues_push_job_t       *job;
    ngx_queues_push_delivery_t  *d = data;

    d->attempt = NULL;
    job = d->job;

    if (answer->class == NGX_QUEUES_STAT_UNSENT) {

        /* others have taken the connections that were free at its claim */

        if (job) {
            job->eager = 0;
            ngx_queues_push_job_pause(job);
        }

        ngx_queues_push_delivery_back(d);
        return;
    }

    if (d->draft) {
        ngx_queues_push_report_finish(d);
    }

    ngx_queues_push_delivery_record(d);
    ngx_queues_push_delivery_closed(d);

    if (job) {
        ngx_queues_push_delivery_learn(job, d);

    } else if (d->throttled) {

        /* for whoever owns the subscription next */

        d->window = d->window ? d->window : d->config->concurrency;
        d->window = ngx_max(d->window / 2, 1);
    }

    ngx_queues_push_settle(d, job);
}


/* nothing was received */

static void
ngx_queues_push_delivery_back(ngx_queues_push_delivery_t *d)
{
    d->undo = 1;

    ngx_queues_push_delivery_closed(d);
    ngx_queues_push_settle(d, NULL);
}


/* the attempt is over: others may have its slot */

static void
ngx_queues_push_delivery_closed(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_stall_end(d);

    if (d->body.data) {
        (void) ngx_pfree(d->pool, d->body.data);
        d->body.data = NULL;
    }

    if (d->job) {
        ngx_queues_push_delivery_detach(d);
    }

    ngx_queues_push_slot_release(NGX_QUEUES_PUSH_SLOT_ATTEMPT);
}


static void
ngx_queues_push_delivery_attach(ngx_queues_push_delivery_t *d,
    ngx_queues_push_job_t *job)
{
    d->job = job;
    ngx_queue_insert_tail(&job->deliveries, &d->queue);

    job->connecting++;
    job->open++;
    ngx_queues_push_engine.slow += job->slow;
}


void
ngx_queues_push_delivery_detach(ngx_queues_push_delivery_t *d)
{
    d->job->open--;
    ngx_queues_push_engine.slow -= d->job->slow;

    if (!d->begun) {
        d->job->connecting--;
    }

    ngx_queue_remove(&d->queue);
    d->job = NULL;
}


/* an endpoint that is overloaded gets less at once, and more by and by */

static void
ngx_queues_push_delivery_learn(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d)
{
    ngx_uint_t  limit;

    limit = ngx_queues_push_pacing_concurrency(&job->pacing, job->window,
                                               job->config->concurrency,
                                               d->throttled, d->success,
                                           d->class == NGX_QUEUES_STAT_TIMEOUT);

    if (limit != job->window) {
        ngx_queues_push_job_window(job, limit);
    }

    d->window = ngx_queues_push_window(job);

    job->answers = (d->status != 0);

    if (job->answers) {
        job->responded_at = ngx_current_msec;
    }

    ngx_queues_push_job_slow(job, d->class == NGX_QUEUES_STAT_TIMEOUT
                                  || d->body_timed_out);
}


/* as the store has it */

static ngx_uint_t
ngx_queues_push_window(ngx_queues_push_job_t *job)
{
    return (job->window < job->config->concurrency) ? job->window : 0;
}


void
ngx_queues_push_delivery_free(ngx_queues_push_delivery_t *d)
{
    if (d->job) {
        ngx_queues_push_delivery_detach(d);
    }

    if (d->waiting) {
        ngx_queues_push_done_leave(d);
    }

    ngx_queues_net_event_cancel(&d->timer);

    if (d->unsettled) {
        ngx_queues_push_slot_release(NGX_QUEUES_PUSH_SLOT_UNSETTLED);
    }

    ngx_queue_remove(&d->all);

    ngx_queues_net_buffer_release(d->reply.len);

    ngx_queues_push_config_release(d->config);
    ngx_queues_push_project_release(d->project);

    ngx_destroy_pool(d->pool);
}


void
ngx_queues_push_deliveries_undo(ngx_queues_push_job_t *job)
{
    ngx_queue_t                 *q, *next;
    ngx_queues_push_delivery_t  *d;

    for (q = ngx_queue_head(&job->deliveries);
         q != ngx_queue_sentinel(&job->deliveries);
         q = next)
    {
        next = ngx_queue_next(q);

        d = ngx_queue_data(q, ngx_queues_push_delivery_t, queue);

        if (!ngx_queues_push_attempt_sent(d->attempt)) {
            ngx_queues_push_delivery_detach(d);
            ngx_queues_push_delivery_abort(d);
        }
    }
}


/* of no job any more, and nothing was sent */

static void
ngx_queues_push_delivery_abort(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_attempt_abort(d->attempt);
    d->attempt = NULL;

    ngx_queues_push_delivery_back(d);
}


/* it may have been received: that nobody waits for the answer is a failure */

static void
ngx_queues_push_delivery_cut(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_answer_t  answer = {
        .class = NGX_QUEUES_STAT_CONNECTION,
        .reason = "The delivery was ended by a shutdown."
    };

    ngx_queues_push_attempt_abort(d->attempt);

    (void) ngx_queues_push_delivery_judge(d, &answer);
    ngx_queues_push_delivery_done(d, &answer);
}


/* the links still send what is settled now; their replies nobody waits for */

void
ngx_queues_push_deliveries_abort(void)
{
    ngx_queue_t                 *q, *next;
    ngx_queues_push_delivery_t  *d;

    q = ngx_queue_head(&ngx_queues_push_engine.deliveries);

    while (q != ngx_queue_sentinel(&ngx_queues_push_engine.deliveries)) {
        d = ngx_queue_data(q, ngx_queues_push_delivery_t, all);

        q = ngx_queue_next(q);

        if (d->waiting) {
            ngx_queues_push_done_flush(d->claimer);
        }
    }

    ngx_queues_push_engine.aborted = 1;

    for (q = ngx_queue_head(&ngx_queues_push_engine.deliveries);
         q != ngx_queue_sentinel(&ngx_queues_push_engine.deliveries);
         q = next)
    {
        next = ngx_queue_next(q);

        d = ngx_queue_data(q, ngx_queues_push_delivery_t, all);

        if (d->calling) {

            /* its reply is near */

            continue;
        }

        if (d->attempt == NULL) {
            ngx_queues_push_delivery_free(d);

        } else if (ngx_queues_push_attempt_sent(d->attempt)) {
            ngx_queues_push_delivery_cut(d);

        } else {
            ngx_queues_push_delivery_abort(d);
        }
    }
}


void
ngx_queues_push_deliveries_exit(void)
{
    ngx_queue_t                 *q;
    ngx_queues_push_delivery_t  *d;

    while (!ngx_queue_empty(&ngx_queues_push_engine.deliveries)) {
        q = ngx_queue_head(&ngx_queues_push_engine.deliveries);
        d = ngx_queue_data(q, ngx_queues_push_delivery_t, all);

        if (d->attempt) {
            ngx_queues_push_attempt_abort(d->attempt);
            d->attempt = NULL;

            ngx_queues_push_delivery_closed(d);
        }

        ngx_queues_push_delivery_free(d);
    }
}
