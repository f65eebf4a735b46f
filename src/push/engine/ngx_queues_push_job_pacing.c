
/* Feeds a job's events to the state machine, and applies its decisions. */

#include "ngx_queues_push_engine.h"


static void ngx_queues_push_job_transition(ngx_queues_push_job_t *job,
    const ngx_queues_push_outcome_t *outcome);
static ngx_queues_push_outcome_t ngx_queues_push_delivery_outcome(
    ngx_queues_push_delivery_t *d);
static uint64_t ngx_queues_push_delivery_deferrable_until(
    ngx_queues_push_delivery_t *d);


ngx_queues_push_rules_e
ngx_queues_push_config_rules(ngx_queues_push_config_t *config)
{
    if (config->format == &ngx_queues_push_format_pubsub) {
        return NGX_QUEUES_PUSH_RULES_PUBSUB;
    }

    if (config->retry.ndelays
        || config->format == &ngx_queues_push_format_unwrap)
    {
        return NGX_QUEUES_PUSH_RULES_BREAKER;
    }

    return NGX_QUEUES_PUSH_RULES_PLAIN;
}


void
ngx_queues_push_job_pace(ngx_queues_push_job_t *job,
    ngx_queues_push_event_e event)
{
    ngx_queues_push_outcome_t  outcome = { .event = event };

    ngx_queues_push_job_transition(job, &outcome);
}


void
ngx_queues_push_job_pacing_handler(ngx_event_t *ev)
{
    ngx_queues_push_job_pace(ev->data, NGX_QUEUES_PUSH_ON_TIMER);
}


void
ngx_queues_push_delivery_pace(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_job_t      *job;
    ngx_queues_push_outcome_t   outcome;

    static const ngx_queues_push_pacing_t  initial;

    job = d->job;
    outcome = ngx_queues_push_delivery_outcome(d);

    d->throttled = ngx_queues_push_pacing_throttles(job ? &job->pacing
                                                        : &initial,
                                                    &outcome);
    if (job == NULL) {
        return;
    }

    /* a response under former settings neither opens nor closes a breaker */

    if (d->config != job->config
        && (outcome.rules == NGX_QUEUES_PUSH_RULES_BREAKER
            || ngx_queues_push_config_rules(job->config)
               == NGX_QUEUES_PUSH_RULES_BREAKER))
    {
        return;
    }

    ngx_queues_push_job_transition(job, &outcome);

    d->backoff = ngx_queues_push_pacing_delay(&job->pacing, &outcome);
    d->deferral = job->pacing.deferral;
}


static ngx_queues_push_outcome_t
ngx_queues_push_delivery_outcome(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_outcome_t  outcome = {
        .event = NGX_QUEUES_PUSH_ON_FAILURE,
        .rules = ngx_queues_push_config_rules(d->config),
        .status = d->status,
        .duration = ngx_current_msec - d->since,
        .retry_after = (uint64_t) d->retry_after,
        .completed_at = d->now + (ngx_current_msec - d->since),
        .first_received_at = d->first,
        .is_retry = (d->messages[0].count > 1),
        .timed_out = (d->class == NGX_QUEUES_STAT_TIMEOUT)
    };

    /* a sender's bad request or rate limit must not slow down the others */

    if (d->success || d->has_reply
        || (d->awaited_until && d->status == NGX_HTTP_TOO_MANY_REQUESTS
            && !d->undo))
    {
        outcome.event = NGX_QUEUES_PUSH_ON_SUCCESS;

    } else if (d->undo) {
        outcome.event = NGX_QUEUES_PUSH_ON_UNREACHED;
    }

    if (d->status == NGX_HTTP_TOO_MANY_REQUESTS && d->config->retry.ndelays) {
        outcome.deferrable_until = ngx_queues_push_delivery_deferrable_until(d);
        outcome.is_deferrable = (outcome.deferrable_until != UINT64_MAX);
    }

    /* other messages wait no longer than this one */

    if (d->config->retry.ndelays == 0) {
        outcome.retry_after = ngx_min(outcome.retry_after, d->longest);
    }

    return outcome;
}


/*
 * Returns UINT64_MAX if no message is a retry.  The earliest deadline applies,
 * or new messages in its batches would keep a rejected one deferred.
 */

static uint64_t
ngx_queues_push_delivery_deferrable_until(ngx_queues_push_delivery_t *d)
{
    uint64_t                    earliest, until, seconds;
    ngx_queues_store_retry_t   *retry;
    ngx_queues_push_message_t  *m;

    retry = &d->config->retry;
    earliest = UINT64_MAX;

    for (m = d->messages; m < d->messages + d->nmessages; m++) {

        if (m->count > 1) {
            seconds = retry->delays[ngx_min(m->count, retry->ndelays) - 1];
            until = ngx_queues_push_pacing_deferrable_until(m->first,
                                                            seconds * 1000);
            earliest = ngx_min(earliest, until);
        }
    }

    return earliest;
}


static void
ngx_queues_push_job_transition(ngx_queues_push_job_t *job,
    const ngx_queues_push_outcome_t *outcome)
{
    job->pacing = ngx_queues_push_pacing_next(job->pacing, outcome,
                                              ngx_current_msec);

    if (job->pacing.wake_in) {
        ngx_queues_push_timer(&job->pacing_timer, job->pacing.wake_in);

    } else {
        ngx_queues_net_event_cancel(&job->pacing_timer);
    }

    if (job->pacing.released) {
        ngx_queues_push_job_wake(job);
    }

    if (job->pacing.claim_wait) {
        ngx_queues_push_job_line(job);
    }
}
