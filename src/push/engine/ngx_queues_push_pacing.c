
#include "ngx_queues_push_pacing.h"


/* ms */
#define NGX_QUEUES_PUSH_WAIT_MIN       100
#define NGX_QUEUES_PUSH_WAIT_MAX       60000

/* a failed connection costs a stopped application nothing */
#define NGX_QUEUES_PUSH_RECONNECT_MAX  5000

/* for new Pub/Sub messages, after a failed retry and a failed first attempt */
#define NGX_QUEUES_PUSH_NEW_WAIT_MAX    2000
#define NGX_QUEUES_PUSH_FIRST_WAIT_MAX  500

/* of an open breaker: between probes, and between those of a sweep */
#define NGX_QUEUES_PUSH_PROBE_MIN      1000
#define NGX_QUEUES_PUSH_PROBE_MAX      15000
#define NGX_QUEUES_PUSH_SWEEP          250

/* consecutive failures that open the breaker */
#define NGX_QUEUES_PUSH_THRESHOLD      5
#define NGX_QUEUES_PUSH_THRESHOLD_MAX  40

/* bounded, so that one success during an outage does not end the backoff */
#define NGX_QUEUES_PUSH_TOLERANCE      3

/* ms over which deferred retries are spread, at most */
#define NGX_QUEUES_PUSH_SPREAD_MAX     3600000

/* ms: the wait after a 429 without Retry-After, and up to which age */
#define NGX_QUEUES_PUSH_ASSUMED_WAIT   1000
#define NGX_QUEUES_PUSH_ASSUMED_MAX    3600000


static void ngx_queues_push_pacing_elapse(ngx_queues_push_pacing_t *p,
    ngx_msec_t now);
static void ngx_queues_push_pacing_flow(ngx_queues_push_pacing_t *p);
static void ngx_queues_push_pacing_succeeded(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome);
static void ngx_queues_push_pacing_unreached(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome);
static void ngx_queues_push_pacing_pubsub_failed(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome);
static void ngx_queues_push_pacing_breaker_failed(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome);
static ngx_uint_t ngx_queues_push_pacing_defer(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome);
static ngx_uint_t ngx_queues_push_pacing_trips(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome);
static void ngx_queues_push_pacing_schedule_probe(ngx_queues_push_pacing_t *p);
static void ngx_queues_push_pacing_decide(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_pacing_t *before);


ngx_queues_push_pacing_t
ngx_queues_push_pacing_next(ngx_queues_push_pacing_t pacing,
    const ngx_queues_push_outcome_t *outcome, ngx_msec_t now)
{
    ngx_queues_push_pacing_t  next;

    next = pacing;
    next.deferral = 0;

    ngx_queues_push_pacing_elapse(&next, now);

    switch (outcome->event) {

    case NGX_QUEUES_PUSH_ON_RESET:
        next = (ngx_queues_push_pacing_t) { .updated_at = now };
        break;

    case NGX_QUEUES_PUSH_ON_TIMER:
        break;

    case NGX_QUEUES_PUSH_ON_EMPTY:

        if (next.state == NGX_QUEUES_PUSH_NEW_FIRST) {
            next.state = NGX_QUEUES_PUSH_BACKING_OFF;
        }

        break;

    case NGX_QUEUES_PUSH_ON_SUCCESS:
        ngx_queues_push_pacing_succeeded(&next, outcome);
        break;

    case NGX_QUEUES_PUSH_ON_UNREACHED:
        ngx_queues_push_pacing_unreached(&next, outcome);
        break;

    case NGX_QUEUES_PUSH_ON_FAILURE:

        /* the application is reachable again */

        if (next.state == NGX_QUEUES_PUSH_RECONNECTING) {
            ngx_queues_push_pacing_flow(&next);
        }

        if (outcome->rules == NGX_QUEUES_PUSH_RULES_PUBSUB) {
            ngx_queues_push_pacing_pubsub_failed(&next, outcome);

        } else if (outcome->rules == NGX_QUEUES_PUSH_RULES_BREAKER) {
            ngx_queues_push_pacing_breaker_failed(&next, outcome);
        }

        break;
    }

    ngx_queues_push_pacing_decide(&next, &pacing);

    return next;
}


static void
ngx_queues_push_pacing_elapse(ngx_queues_push_pacing_t *p, ngx_msec_t now)
{
    ngx_msec_t  elapsed;

    elapsed = now - p->updated_at;
    p->updated_at = now;

    p->claim_wait -= ngx_min(p->claim_wait, elapsed);
    p->probe_wait -= ngx_min(p->probe_wait, elapsed);
    p->retry_wait -= ngx_min(p->retry_wait, elapsed);
    p->requested -= ngx_min(p->requested, elapsed);
    p->per_message -= ngx_min(p->per_message, elapsed);
    p->misled -= ngx_min(p->misled, elapsed);
    p->last_deferred -= ngx_min(p->last_deferred, elapsed);
    p->second -= ngx_min(p->second, elapsed);
}


static void
ngx_queues_push_pacing_flow(ngx_queues_push_pacing_t *p)
{
    p->state = NGX_QUEUES_PUSH_FLOWING;

    p->claim_wait = 0;
    p->probe_wait = 0;
    p->retry_wait = 0;
    p->backoff = 0;
    p->first_backoff = 0;
}


static ngx_msec_t
ngx_queues_push_pacing_double(ngx_msec_t ms, ngx_msec_t min, ngx_msec_t max)
{
    ms = ngx_max(2 * ms, min);

    return ngx_min(ms, max);
}


static ngx_uint_t
ngx_queues_push_pacing_began_before(const ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome, ngx_msec_t time)
{
    return p->updated_at - time < outcome->duration;
}


/* Concurrent deliveries that fail together count as one failure. */

static ngx_uint_t
ngx_queues_push_pacing_is_counted(const ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    return p->claim_wait
           || (p->backoff
               && ngx_queues_push_pacing_began_before(p, outcome,
                                                      p->resumed_at));
}


static void
ngx_queues_push_pacing_suspend(ngx_queues_push_pacing_t *p, ngx_msec_t ms)
{
    p->claim_wait = ngx_max(p->claim_wait, ms);
    p->resumed_at = p->updated_at + p->claim_wait;
}


/* whether a failure is about the endpoint rather than the message */

static ngx_uint_t
ngx_queues_push_pacing_unavailable(const ngx_queues_push_outcome_t *outcome)
{
    return outcome->status == 0 || outcome->status == 429
           || (outcome->status >= 502 && outcome->status <= 504);
}


static void
ngx_queues_push_pacing_succeeded(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    /*
     * A breaker that opens again and again is misled by bad messages.  Each
     * closing doubles its threshold.  Consecutive successes lower it again, once
     * the runs of failures have stopped.
     */

    if (p->failures >= NGX_QUEUES_PUSH_THRESHOLD) {
        p->misled = NGX_QUEUES_PUSH_WAIT_MAX;
    }

    if (p->state == NGX_QUEUES_PUSH_BREAKER_OPEN) {
        p->allowance = ngx_min(2 * p->allowance + NGX_QUEUES_PUSH_THRESHOLD,
                               NGX_QUEUES_PUSH_THRESHOLD_MAX
                               - NGX_QUEUES_PUSH_THRESHOLD);

    } else if (p->allowance && p->failures == 0 && p->misled == 0) {
        p->allowance--;
    }

    /* it was sent and accepted during the Retry-After of another message */

    if (p->requested
        && !ngx_queues_push_pacing_began_before(p, outcome, p->requested_at))
    {
        p->per_message = NGX_QUEUES_PUSH_WAIT_MAX;
    }

    if (p->second == 0) {
        p->second = 1000;
        p->earlier_successes = p->successes;
        p->successes = 0;
    }

    p->successes++;
    p->failures = 0;
    p->succeeded_at = outcome->completed_at;
    p->tolerance = NGX_QUEUES_PUSH_TOLERANCE;

    ngx_queues_push_pacing_flow(p);
}


static void
ngx_queues_push_pacing_unreached(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    p->tolerance = 0;

    if (outcome->rules == NGX_QUEUES_PUSH_RULES_PUBSUB) {
        p->state = NGX_QUEUES_PUSH_NEW_FIRST;

    } else if (p->state == NGX_QUEUES_PUSH_FLOWING) {
        p->state = NGX_QUEUES_PUSH_RECONNECTING;
    }

    if (ngx_queues_push_pacing_is_counted(p, outcome)) {
        return;
    }

    p->backoff = ngx_queues_push_pacing_double(p->backoff,
                                               NGX_QUEUES_PUSH_WAIT_MIN,
                                               NGX_QUEUES_PUSH_RECONNECT_MAX);

    ngx_queues_push_pacing_suspend(p, p->backoff);
}


/*
 * An endpoint may reject only certain messages.  The full backoff therefore
 * applies only to retries, and new messages go first.
 */

static void
ngx_queues_push_pacing_pubsub_failed(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    ngx_msec_t  wait;

    p->state = NGX_QUEUES_PUSH_NEW_FIRST;

    if (!ngx_queues_push_pacing_throttles(p, outcome)) {
        p->tolerance--;
        return;
    }

    p->tolerance = 0;

    if (ngx_queues_push_pacing_is_counted(p, outcome)) {
        return;
    }

    wait = 0;

    if (outcome->is_retry) {
        p->backoff = ngx_queues_push_pacing_double(p->backoff,
                                                   NGX_QUEUES_PUSH_WAIT_MIN,
                                                   NGX_QUEUES_PUSH_WAIT_MAX);
        p->retry_wait = p->backoff;
        wait = ngx_min(p->backoff, NGX_QUEUES_PUSH_NEW_WAIT_MAX);

    } else if (ngx_queues_push_pacing_unavailable(outcome)) {
        wait = ngx_queues_push_pacing_double(p->first_backoff,
                                             NGX_QUEUES_PUSH_WAIT_MIN,
                                             NGX_QUEUES_PUSH_FIRST_WAIT_MAX);
        p->first_backoff = wait;
    }

    p->backoff = ngx_max(p->backoff, NGX_QUEUES_PUSH_WAIT_MIN);

    ngx_queues_push_pacing_suspend(p, wait);
}


static void
ngx_queues_push_pacing_breaker_failed(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    ngx_uint_t  is_deferred;
    ngx_msec_t  requested;

    requested = ngx_min(outcome->retry_after, NGX_QUEUES_PUSH_WAIT_MAX);

    if (p->requested == 0) {
        p->requested = requested;
        p->requested_at = p->updated_at;
    }

    is_deferred = ngx_queues_push_pacing_defer(p, outcome);

    if (p->state != NGX_QUEUES_PUSH_BREAKER_OPEN
        && (is_deferred || !ngx_queues_push_pacing_trips(p, outcome)))
    {
        return;
    }

    p->state = NGX_QUEUES_PUSH_BREAKER_OPEN;

    if (p->probe_wait == 0) {
        ngx_queues_push_pacing_schedule_probe(p);
    }

    ngx_queues_push_pacing_suspend(p, NGX_QUEUES_PUSH_SWEEP);

    if (p->per_message == 0) {
        ngx_queues_push_pacing_suspend(p, requested);
    }
}


uint64_t
ngx_queues_push_pacing_deferrable_until(uint64_t first_received_at,
    uint64_t delay)
{
    return first_received_at + ngx_min(delay, NGX_QUEUES_PUSH_ASSUMED_MAX);
}


/* Defers a retry that a rate limit has rejected.  Returns whether it did. */

static ngx_uint_t
ngx_queues_push_pacing_defer(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    uint64_t    wait;
    ngx_uint_t  rate;

    wait = outcome->retry_after;

    if (wait == 0 && outcome->completed_at < outcome->deferrable_until) {
        wait = NGX_QUEUES_PUSH_ASSUMED_WAIT;
    }

    rate = ngx_max(p->successes, p->earlier_successes);

    if (!outcome->is_deferrable || outcome->status != 429
        || wait == 0 || rate == 0
        || outcome->completed_at > p->succeeded_at + wait
                                   + NGX_QUEUES_PUSH_WAIT_MAX)
    {
        return 0;
    }

    p->last_deferred = ngx_min(p->last_deferred + 1000 / (2 * rate),
                               NGX_QUEUES_PUSH_SPREAD_MAX);

    p->deferral = wait + p->last_deferred;

    /* a message that is always rejected must not be retried at a fixed rate */

    if (outcome->completed_at > outcome->first_received_at) {
        p->deferral += (outcome->completed_at - outcome->first_received_at)
                       / 32;
    }

    return 1;
}


/* Counts a failure, and returns whether it opens the breaker. */

static ngx_uint_t
ngx_queues_push_pacing_trips(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_outcome_t *outcome)
{
    if (outcome->status && outcome->status < 500 && !outcome->retry_after) {
        p->failures = 0;
        return 0;
    }

    /* another message succeeded since these first failed */

    if (outcome->first_received_at <= p->succeeded_at) {
        return 0;
    }

    p->failures++;

    return p->failures >= NGX_QUEUES_PUSH_THRESHOLD + p->allowance;
}


/* Sets when the next probe runs, and when a probe may be a retry again. */

static void
ngx_queues_push_pacing_schedule_probe(ngx_queues_push_pacing_t *p)
{
    p->backoff = ngx_queues_push_pacing_double(p->backoff,
                                               NGX_QUEUES_PUSH_PROBE_MIN,
                                               NGX_QUEUES_PUSH_WAIT_MAX);

    p->probe_wait = ngx_min(p->backoff, NGX_QUEUES_PUSH_PROBE_MAX);

    p->retry_wait = p->retry_wait ? ngx_max(p->retry_wait, p->probe_wait)
                                  : p->backoff;
}


static void
ngx_queues_push_pacing_decide(ngx_queues_push_pacing_t *p,
    const ngx_queues_push_pacing_t *before)
{
    if (p->probe_wait) {
        p->selection = NGX_QUEUES_STORE_SELECT_SWEEP;

    } else if (p->retry_wait || p->state == NGX_QUEUES_PUSH_NEW_FIRST) {
        p->selection = NGX_QUEUES_STORE_SELECT_NEW;

    } else if (p->state == NGX_QUEUES_PUSH_BREAKER_OPEN) {
        p->selection = NGX_QUEUES_STORE_SELECT_PROBE;

    } else {
        p->selection = NGX_QUEUES_STORE_SELECT_ANY;
    }

    /* probe_wait never exceeds retry_wait */

    if (p->claim_wait) {
        p->wake_in = p->claim_wait;

    } else {
        p->wake_in = p->probe_wait ? p->probe_wait : p->retry_wait;
    }

    p->released = (before->claim_wait && !p->claim_wait)
                  || (before->probe_wait && !p->probe_wait)
                  || (before->retry_wait && !p->retry_wait);
}


ngx_uint_t
ngx_queues_push_pacing_throttles(const ngx_queues_push_pacing_t *pacing,
    const ngx_queues_push_outcome_t *outcome)
{
    if (outcome->event != NGX_QUEUES_PUSH_ON_FAILURE) {
        return outcome->event == NGX_QUEUES_PUSH_ON_UNREACHED;
    }

    /* others succeeded since it was first tried, so the message is at fault */

    if (outcome->rules == NGX_QUEUES_PUSH_RULES_BREAKER && outcome->timed_out
        && outcome->is_retry
        && outcome->first_received_at <= pacing->succeeded_at)
    {
        return 0;
    }

    if (outcome->rules != NGX_QUEUES_PUSH_RULES_PUBSUB) {
        return outcome->status == 429 || outcome->status == 503
               || outcome->timed_out;
    }

    /* if it accepts others and rejects one again, the message is at fault */

    return pacing->tolerance == 0 || !outcome->is_retry
           || ngx_queues_push_pacing_unavailable(outcome);
}


ngx_uint_t
ngx_queues_push_pacing_concurrency(const ngx_queues_push_pacing_t *pacing,
    ngx_uint_t limit, ngx_uint_t max, ngx_uint_t throttled,
    ngx_uint_t acknowledged, ngx_uint_t timed_out)
{
    if (pacing->state == NGX_QUEUES_PUSH_BREAKER_OPEN) {
        return 1;
    }

    if (throttled) {
        return ngx_max(limit / 2, 1);
    }

    /* or else retries that hang would occupy a low limit for good */

    return ((acknowledged || timed_out) && limit < max) ? limit + 1 : limit;
}


ngx_msec_t
ngx_queues_push_pacing_delay(const ngx_queues_push_pacing_t *pacing,
    const ngx_queues_push_outcome_t *outcome)
{
    ngx_msec_t  wait;

    if (pacing->state != NGX_QUEUES_PUSH_BREAKER_OPEN) {
        return pacing->claim_wait;
    }

    /* a probe is a retry only if no untried message is left */

    wait = outcome->is_retry ? pacing->retry_wait : pacing->probe_wait;

    return ngx_max(pacing->claim_wait, wait);
}
