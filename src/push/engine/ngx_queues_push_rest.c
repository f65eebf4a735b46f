
/*
 * After a failure a subscription rests, where its API has it so: nothing more is
 * claimed for some time, which doubles as long as nothing goes well.  What is
 * open goes on, and what of it fails later is part of the same failure.
 *
 * A Pub/Sub endpoint may reject only certain messages.  Its full backoff
 * therefore applies only to retries, and new messages go first after a failure.
 *
 * With a retry policy or "unwrap", a circuit breaker decides when the same
 * backoff starts.  docs/internals/push.md explains its numbers.
 */

#include "ngx_queues_push_engine.h"


/* ms */
#define NGX_QUEUES_PUSH_REST_MIN  100
#define NGX_QUEUES_PUSH_REST_MAX  60000
#define NGX_QUEUES_PUSH_PAUSE_MAX  2000    /* for new Pub/Sub messages */

/* after a first attempt: endpoints also reject single messages with 503 */
#define NGX_QUEUES_PUSH_FIRST_PAUSE_MAX  500

/* a failed connection costs a stopped application nothing */
#define NGX_QUEUES_PUSH_RECONNECT_MAX  5000

/* of an open breaker: between probes, and between those of a sweep */
#define NGX_QUEUES_PUSH_PROBE_MIN  1000
#define NGX_QUEUES_PUSH_PROBE_MAX  15000
#define NGX_QUEUES_PUSH_SWEEP      250

/* consecutive failures that open the breaker */
#define NGX_QUEUES_PUSH_THRESHOLD      5
#define NGX_QUEUES_PUSH_THRESHOLD_MAX  40


static void ngx_queues_push_rest_failed(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d);
static void ngx_queues_push_breaker_succeeded(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d);
static void ngx_queues_push_breaker_failed(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d);
static ngx_uint_t ngx_queues_push_breaker_trips(
    ngx_queues_push_breaker_t *breaker, ngx_queues_push_delivery_t *d);
static void ngx_queues_push_breaker_schedule(ngx_queues_push_job_t *job);
static ngx_msec_t ngx_queues_push_rest_until(ngx_msec_t deadline);
static ngx_msec_t ngx_queues_push_rest_left(ngx_queues_push_job_t *job);
static void ngx_queues_push_rest_start(ngx_queues_push_job_t *job,
    ngx_msec_t pause);
static ngx_msec_t ngx_queues_push_rest_retries(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d);
static void ngx_queues_push_rest_double(ngx_queues_push_job_t *job);


void
ngx_queues_push_job_rest(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d)
{
    ngx_msec_t  deadline;
    ngx_uint_t  has_breaker;

    has_breaker = ngx_queues_push_has_breaker(job->config);

    /* a response under former settings neither opens nor closes a breaker */

    if (d->config != job->config
        && (has_breaker || ngx_queues_push_has_breaker(d->config)))
    {
        return;
    }

    if (d->success) {

        if (has_breaker) {
            ngx_queues_push_breaker_succeeded(job, d);

        } else if (job->rests || job->new_first) {
            ngx_queues_push_job_rested(job);
        }

        return;
    }

    if (d->undo || d->config->format->rests) {
        ngx_queues_push_rest_failed(job, d);

    } else if (has_breaker) {
        ngx_queues_push_breaker_failed(job, d);

    } else if (job->rests) {
        ngx_queues_push_job_rested(job);
    }

    d->backoff = ngx_queues_push_rest_left(job);

    if (job->breaker.open) {

        /* a probe is a retry only if no untried message is left */

        deadline = (d->messages[0].count > 1) ? job->retry_at
                                              : job->breaker.probe_at;

        d->backoff = ngx_max(d->backoff, ngx_queues_push_rest_until(deadline));
    }
}


ngx_queues_store_selection_e
ngx_queues_push_job_selection(ngx_queues_push_job_t *job)
{
    if (job->breaker.open
        && ngx_queues_push_rest_until(job->breaker.probe_at))
    {
        return NGX_QUEUES_STORE_SELECT_SWEEP;
    }

    if (job->new_first || job->holding) {
        return NGX_QUEUES_STORE_SELECT_NEW;
    }

    return job->breaker.open ? NGX_QUEUES_STORE_SELECT_PROBE
                             : NGX_QUEUES_STORE_SELECT_ANY;
}


static void
ngx_queues_push_breaker_succeeded(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_breaker_t  *breaker;

    breaker = &job->breaker;
    breaker->succeeded_at = d->now + (ngx_current_msec - d->since);

    if (breaker->requested) {
        return;
    }

    /*
     * A breaker that opens again and again is misled by bad messages.  Each
     * closing doubles its threshold, and consecutive successes lower it again.
     */

    if (breaker->open) {
        breaker->allowance = ngx_min(2 * breaker->allowance
                                     + NGX_QUEUES_PUSH_THRESHOLD,
                                     NGX_QUEUES_PUSH_THRESHOLD_MAX
                                     - NGX_QUEUES_PUSH_THRESHOLD);

    } else if (breaker->allowance && breaker->failures == 0) {
        breaker->allowance--;
    }

    breaker->open = 0;
    breaker->failures = 0;

    if (job->rests) {
        ngx_queues_push_job_rested(job);
    }
}


static void
ngx_queues_push_breaker_failed(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d)
{
    uint64_t                    pause;
    ngx_queues_push_breaker_t  *breaker;

    breaker = &job->breaker;

    if (!breaker->open) {

        /* the application is reachable again */

        if (job->rests) {
            ngx_queues_push_job_rested(job);
        }

        if (!ngx_queues_push_breaker_trips(breaker, d)) {
            return;
        }

        breaker->open = 1;

        ngx_queues_push_breaker_schedule(job);

    } else if (ngx_queues_push_rest_until(breaker->probe_at) == 0) {
        ngx_queues_push_breaker_schedule(job);
    }

    /* only the message waits longer: it may be the only one affected */

    pause = ngx_min(d->retry_after, NGX_QUEUES_PUSH_REST_MAX);

    if (d->config->retry.ndelays == 0) {
        pause = ngx_min(pause, d->longest);
    }

    breaker->requested |= (pause != 0);

    pause = ngx_max(pause, NGX_QUEUES_PUSH_SWEEP);

    if (pause > ngx_queues_push_rest_left(job)) {
        ngx_queues_push_rest_start(job, (ngx_msec_t) pause);
    }
}


/* Counts a failure, and returns whether it opens the breaker. */

static ngx_uint_t
ngx_queues_push_breaker_trips(ngx_queues_push_breaker_t *breaker,
    ngx_queues_push_delivery_t *d)
{
    if (d->status && d->status < NGX_HTTP_INTERNAL_SERVER_ERROR
        && !d->retry_after)
    {
        breaker->failures = 0;
        return 0;
    }

    /* another message succeeded since these first failed */

    if (d->first <= breaker->succeeded_at) {
        return 0;
    }

    return d->retry_after
           || ++breaker->failures
              >= NGX_QUEUES_PUSH_THRESHOLD + breaker->allowance;
}


/* Sets when the next probe runs, and when a probe may be a retry again. */

static void
ngx_queues_push_breaker_schedule(ngx_queues_push_job_t *job)
{
    ngx_msec_t  interval, hold;

    ngx_queues_push_rest_double(job);

    job->rests = ngx_max(job->rests, NGX_QUEUES_PUSH_PROBE_MIN);

    interval = ngx_min(job->rests, NGX_QUEUES_PUSH_PROBE_MAX);
    hold = job->holding ? ngx_queues_push_rest_until(job->retry_at)
                        : job->rests;

    job->breaker.probe_at = ngx_current_msec + interval;
    job->retry_at = ngx_current_msec + ngx_max(hold, interval);
    job->holding = 1;
}


static ngx_msec_t
ngx_queues_push_rest_until(ngx_msec_t deadline)
{
    ngx_msec_int_t  left;

    left = (ngx_msec_int_t) (deadline - ngx_current_msec);

    return (ngx_msec_t) ngx_max(left, 0);
}


static ngx_msec_t
ngx_queues_push_rest_left(ngx_queues_push_job_t *job)
{
    return job->resting ? ngx_queues_push_rest_until(job->rest.timer.key) : 0;
}


/* A failure of Pub/Sub, or an attempt that did not reach the application. */

static void
ngx_queues_push_rest_failed(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d)
{
    ngx_msec_t  pause;

    job->new_first = (d->config->format->rests != 0);

    if (!d->throttled || job->resting || (job->rests && d->round != job->round))
    {
        return;
    }

    if (d->undo) {
        ngx_queues_push_rest_double(job);

        job->rests = ngx_min(job->rests, NGX_QUEUES_PUSH_RECONNECT_MAX);
        pause = job->rests;

    } else {
        pause = ngx_queues_push_rest_retries(job, d);
    }

    ngx_queues_push_rest_start(job, pause);
}


static void
ngx_queues_push_rest_start(ngx_queues_push_job_t *job, ngx_msec_t pause)
{
    job->resting = 1;

    ngx_queues_push_timer(&job->rest, pause);

    ngx_queues_push_job_line(job);
}


/* Returns how long new messages wait. */

static ngx_msec_t
ngx_queues_push_rest_retries(ngx_queues_push_job_t *job,
    ngx_queues_push_delivery_t *d)
{
    if (d->messages[0].count == 1) {
        job->rests = ngx_max(job->rests, NGX_QUEUES_PUSH_REST_MIN);

        if (!ngx_queues_push_unavailable(d)) {
            return 0;
        }

        job->pause = ngx_max(2 * job->pause, NGX_QUEUES_PUSH_REST_MIN);
        job->pause = ngx_min(job->pause, NGX_QUEUES_PUSH_FIRST_PAUSE_MAX);

        return job->pause;
    }

    ngx_queues_push_rest_double(job);

    job->holding = 1;
    job->retry_at = ngx_current_msec + job->rests;

    return ngx_min(job->rests, NGX_QUEUES_PUSH_PAUSE_MAX);
}


/* whether a failure is about the endpoint rather than the message */

ngx_uint_t
ngx_queues_push_unavailable(ngx_queues_push_delivery_t *d)
{
    return d->status == 0 || d->status == NGX_HTTP_TOO_MANY_REQUESTS
           || (d->status >= NGX_HTTP_BAD_GATEWAY
               && d->status <= NGX_HTTP_GATEWAY_TIME_OUT);
}


static void
ngx_queues_push_rest_double(ngx_queues_push_job_t *job)
{
    job->rests = job->rests ? ngx_min(job->rests * 2, NGX_QUEUES_PUSH_REST_MAX)
                            : NGX_QUEUES_PUSH_REST_MIN;
}


void
ngx_queues_push_job_rested(ngx_queues_push_job_t *job)
{
    job->rests = 0;
    job->pause = 0;
    job->new_first = 0;

    if (job->resting || job->holding) {
        job->holding = 0;

        ngx_queues_push_rest_end(&job->rest);
    }
}


void
ngx_queues_push_rest_end(ngx_event_t *ev)
{
    ngx_queues_push_job_t *job = ev->data;

    ngx_msec_t  left;

    ngx_queues_net_event_cancel(ev);

    job->round += job->resting;
    job->resting = 0;
    job->breaker.requested = 0;

    left = ngx_queues_push_rest_until(job->retry_at);
    job->holding = (job->holding && left > 0);

    if (job->holding) {
        ngx_queues_push_timer(ev, left);
    }

    ngx_queues_push_job_wake(job);
}
