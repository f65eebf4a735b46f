
/*
 * When a subscription claims, and which messages: the reconnect backoff,
 * Pub/Sub's backoff and the circuit breaker.  These functions are pure, and use
 * no clock or timer.  See "Pacing" in docs/internals/push.md.
 *
 *     FLOWING       After a success, or a new settings version.  Claims take
 *                   any message.
 *     RECONNECTING  After a failure that uses no attempt.  Claims take any
 *                   message, after a backoff that doubles from 100 ms to 5 s.
 *                   Any response ends the state.
 *     NEW_FIRST     After a Pub/Sub failure.  Claims take messages that were
 *                   never attempted.
 *     BACKING_OFF   After an empty claim in NEW_FIRST.  Claims also take
 *                   retries, once their backoff has passed.
 *     BREAKER_OPEN  After consecutive failures, with a retry policy or
 *                   "unwrap".  Claims are the probes of redis/push/probe.lua.
 *
 * In Pub/Sub, a rejected first attempt adds no backoff.  If a first attempt
 * finds the endpoint unavailable (no response, 429, 502, 503 or 504), all
 * messages wait 100 ms, doubling to 500 ms.  A failed retry makes new messages
 * wait 100 ms, doubling to 2 s, and retries 100 ms, doubling to 60 s.  Up to
 * three rejected retries directly after a success neither back off nor halve
 * the concurrency.
 *
 * The breaker ignores a failure if its messages were first received before the
 * last success, or if the settings have changed since.  Each closing doubles
 * the threshold of five failures, up to 40, so that a stream of mostly bad
 * messages keeps flowing.  Consecutive successes lower it by one each, but not
 * within 60 s after a run of five failures.
 *
 * While the breaker is open, the interval between probes doubles from 1 to
 * 60 s.  For an untried message, it is at most 15 s.  Sweeps run in between,
 * 250 ms after a failure.
 *
 * A Retry-After can mean the whole application or one tenant.  A delivery that
 * begins and succeeds during it shows that it is not the whole application.
 * For the next 60 s, no Retry-After then delays a probe.
 *
 * With a retry policy, a retry that gets 429 and Retry-After within 60 s (plus
 * that time) of a success is deferred: it uses no attempt, and the policy's
 * delay does not apply.  Deferred retries are spread out to twice the rate of
 * successes, over up to an hour.  They thus neither flood the endpoint nor
 * displace other messages, and the breaker ignores them.
 *
 * A 429 without Retry-After is deferred as if that were 1 s.  It may also be a
 * permanent rejection, so this ends when the time since the first receive
 * reaches the policy's delay, or an hour.
 *
 * A message's first 429 always uses an attempt.  That marks it as a retry, so
 * probes still prefer untried messages.  A deferral delays only its own
 * message, because the limit may be one tenant's.  A new owner defers nothing
 * until its first success.
 *
 * A retry's timeout does not halve the concurrency if another message has
 * succeeded since its first attempt, because the endpoint then works.  A
 * response that becomes a reply, and a 429 to a request that asks for one,
 * neither open the breaker nor lower the concurrency.
 */

#ifndef _NGX_QUEUES_PUSH_PACING_H_INCLUDED_
#define _NGX_QUEUES_PUSH_PACING_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include "../../store/push/ngx_queues_store_selection.h"


typedef enum {
    NGX_QUEUES_PUSH_FLOWING = 0,
    NGX_QUEUES_PUSH_RECONNECTING,   /* the application was not reached */
    NGX_QUEUES_PUSH_NEW_FIRST,      /* Pub/Sub, after a failure */
    NGX_QUEUES_PUSH_BACKING_OFF,    /* ... once no new message is left */
    NGX_QUEUES_PUSH_BREAKER_OPEN
} ngx_queues_push_pacing_e;


typedef enum {
    NGX_QUEUES_PUSH_ON_RESET = 0,   /* the settings version has changed */
    NGX_QUEUES_PUSH_ON_TIMER,
    NGX_QUEUES_PUSH_ON_EMPTY,       /* a claim found no message */
    NGX_QUEUES_PUSH_ON_SUCCESS,
    NGX_QUEUES_PUSH_ON_FAILURE,
    NGX_QUEUES_PUSH_ON_UNREACHED    /* a failure that uses no attempt */
} ngx_queues_push_event_e;


/* how a subscription reacts to ON_FAILURE */
typedef enum {
    NGX_QUEUES_PUSH_RULES_PLAIN = 0,
    NGX_QUEUES_PUSH_RULES_PUBSUB,
    NGX_QUEUES_PUSH_RULES_BREAKER
} ngx_queues_push_rules_e;


/* Only a delivery sets more than the event. */
typedef struct {
    ngx_queues_push_event_e        event;
    ngx_queues_push_rules_e        rules;
    ngx_uint_t                     status;       /* 0: no response */
    ngx_msec_t                     duration;     /* since its claim */
    uint64_t                       retry_after;  /* ms, 0: none */

    /* ms by Redis's clock */
    uint64_t                       completed_at;
    uint64_t                       first_received_at;   /* the latest of them;
                                                           UINT64_MAX: now */
    uint64_t                       deferrable_until;    /* without Retry-After;
                                                           the earliest one */
    unsigned                       is_retry:1;
    unsigned                       timed_out:1;
    unsigned                       is_deferrable:1;     /* has a retry, under
                                                           a retry policy */
} ngx_queues_push_outcome_t;


/* All zeros is the initial value. */
typedef struct {
    ngx_queues_push_pacing_e       state;

    /* what the caller has to do */
    ngx_queues_store_selection_e   selection;    /* of the next claim */
    ngx_msec_t                     wake_in;      /* ON_TIMER is due; 0: never */
    ngx_uint_t                     released;     /* a wait has just ended */
    uint64_t                       deferral;     /* ms until a free retry of
                                                    this delivery; 0: none */

    /* ms left at updated_at: unlike deadlines, these cannot wrap around */
    ngx_msec_t                     updated_at;
    ngx_msec_t                     claim_wait;   /* no claim */
    ngx_msec_t                     probe_wait;   /* only sweeps */
    ngx_msec_t                     retry_wait;   /* only untried messages */
    ngx_msec_t                     requested;    /* of a Retry-After */
    ngx_msec_t                     per_message;  /* it holds back no others */
    ngx_msec_t                     misled;       /* the threshold stays up */
    ngx_msec_t                     last_deferred;   /* added to Retry-After */
    ngx_msec_t                     second;       /* in which successes count */

    ngx_msec_t                     requested_at;
    ngx_msec_t                     resumed_at;   /* the last backoff's end */
    ngx_msec_t                     backoff;      /* doubles until a success */

    /* Pub/Sub */
    ngx_msec_t                     first_backoff;   /* after first attempts */
    ngx_uint_t                     tolerance;    /* rejected retries to ignore */

    /* the circuit breaker */
    ngx_uint_t                     failures;     /* consecutive */
    ngx_uint_t                     allowance;    /* raises the threshold */
    uint64_t                       succeeded_at; /* ms by Redis's clock */

    /* successes in the latest second that had any, and in the one before */
    ngx_uint_t                     successes;
    ngx_uint_t                     earlier_successes;
} ngx_queues_push_pacing_t;


#pragma GCC visibility push(hidden)


ngx_queues_push_pacing_t ngx_queues_push_pacing_next(
    ngx_queues_push_pacing_t pacing, const ngx_queues_push_outcome_t *outcome,
    ngx_msec_t now);

/* A retry's deferrable_until, given the policy's next delay in ms. */
uint64_t ngx_queues_push_pacing_deferrable_until(uint64_t first_received_at,
    uint64_t delay);

/* Whether an outcome halves the concurrency.  Ask before the transition. */
ngx_uint_t ngx_queues_push_pacing_throttles(
    const ngx_queues_push_pacing_t *pacing,
    const ngx_queues_push_outcome_t *outcome);

/* The concurrency limit after a delivery's transition. */
ngx_uint_t ngx_queues_push_pacing_concurrency(
    const ngx_queues_push_pacing_t *pacing, ngx_uint_t limit, ngx_uint_t max,
    ngx_uint_t throttled, ngx_uint_t acknowledged, ngx_uint_t timed_out);

/* The ms until the next attempt, after a failure's transition. */
ngx_msec_t ngx_queues_push_pacing_delay(const ngx_queues_push_pacing_t *pacing,
    const ngx_queues_push_outcome_t *outcome);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_PACING_H_INCLUDED_ */
