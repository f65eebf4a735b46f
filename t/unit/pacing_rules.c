
/* The transitions of a push subscription's pacing, with exact times. */

#include "unit.h"

/* NOLINTNEXTLINE(bugprone-suspicious-include): only src/base is linked */
#include "../../src/push/engine/ngx_queues_push_pacing.c"


#define PLAIN    NGX_QUEUES_PUSH_RULES_PLAIN
#define PUBSUB   NGX_QUEUES_PUSH_RULES_PUBSUB
#define BREAKER  NGX_QUEUES_PUSH_RULES_BREAKER


/*
 * A script is a list of words:
 *
 *     200, 500, 0   a response with this status, or none; then optionally
 *                   "r" for a retry, "k" for a retry that first failed before
 *                   the last success, "c" if it began 50 ms ago, and "a" with
 *                   the ms of a Retry-After
 *     u             the application was not reached
 *     e             a claim found nothing
 *     x             new settings
 *     t             the timer fires
 *     +MS           time passes
 *     N*A,B         N times the words A and B
 *
 * The result is the selection, then claim_wait, probe_wait and retry_wait.
 */

static const struct {
    ngx_queues_push_rules_e   rules;
    const char               *script;
    const char               *result;
    const char               *name;
} unit_cases[] = {
    { PLAIN, "50*500 429a60000", "any 0 0 0", "no breaker without a policy" },
    { PLAIN, "u", "any 100 0 0", "reconnecting starts at 100 ms" },
    { PLAIN, "2*u,t u", "any 400 0 0", "... doubles" },
    { PLAIN, "9*u,t u", "any 5000 0 0", "... up to 5 s" },
    { PLAIN, "3*u t uc", "any 0 0 0", "... counts concurrent failures once" },
    { PLAIN, "9*u,t u 500 u", "any 100 0 0", "... and ends at any response" },

    { PUBSUB, "200*500", "new 0 0 0", "rejected first attempts cause no wait" },
    { PUBSUB, "500 e", "any 0 0 0", "retries follow the new messages" },
    { PUBSUB, "429", "new 100 0 0", "unavailable: new messages wait 100 ms" },
    { PUBSUB, "502 t 504 t 0", "new 400 0 0", "... doubling" },
    { PUBSUB, "9*429,t 503", "new 500 0 0", "... up to 500 ms" },
    { PUBSUB, "500r", "new 100 0 100", "a failed retry delays all by 100 ms" },
    { PUBSUB, "3*500r t 500rc", "new 0 0 0", "concurrent retries count once" },
    { PUBSUB, "12*500r,+60000 500r", "new 2000 0 60000",
      "the backoff is at most 2 s for new messages, and 60 s for retries" },
    { PUBSUB, "12*500r,+60000 500r t e 500", "new 0 0 58000",
      "a rejected first attempt does not change the backoff of retries" },
    { PUBSUB, "12*500r,+60000 500r 200", "any 0 0 0", "a success ends it" },
    { PUBSUB, "12*500r,+60000 500r x", "any 0 0 0", "so do new settings" },
    { PUBSUB, "200 3*500r", "new 0 0 0", "a success excuses three rejections" },
    { PUBSUB, "200 4*500r", "new 100 0 100", "... but not four" },
    { PUBSUB, "200 503r", "new 100 0 100", "... nor an unavailable endpoint" },
    { PUBSUB, "429a60000", "new 100 0 0", "Pub/Sub ignores Retry-After" },

    { BREAKER, "4*500", "any 0 0 0", "four failures leave the breaker closed" },
    { BREAKER, "500 0 503 502 0", "sweep 250 1000 1000", "five open it" },
    { BREAKER, "200*404,429", "any 0 0 0", "4xx responses do not" },
    { BREAKER, "4*500 400 4*500", "any 0 0 0", "... and restart the count" },
    { BREAKER, "200 50*500k", "any 0 0 0", "known bad messages do not count" },
    { BREAKER, "9*500 t t", "probe 0 0 0", "the first probe is after 1 s" },
    { BREAKER, "5*500 t 500", "sweep 250 750 750", "sweeps do not delay it" },
    { BREAKER, "5*500 2*t,t,500", "sweep 250 4000 4000", "intervals double" },
    { BREAKER, "5*500 9*+60000,500", "sweep 250 15000 60000",
      "... up to 15 s, and 60 s for retries" },
    { BREAKER, "5*500 9*+60000,500 t t", "new 0 0 45000",
      "in between, probes are untried messages" },
    { BREAKER, "5*500 t t 9*u,t u", "probe 5000 0 0",
      "a probe that cannot connect is repeated within 5 s" },
    { BREAKER, "5*500 200", "any 0 0 0", "a success closes the breaker" },
    { BREAKER, "5*500 200 9*500", "any 0 0 0", "... and doubles the threshold" },
    { BREAKER, "9*40*500,200 40*500", "sweep 250 1000 1000", "... up to 40" },
    { BREAKER, "5*500 6*200 9*500", "any 0 0 0", "it stays up for 60 s" },
    { BREAKER, "5*500 200 +50000 5*500 200 +50000 6*200 9*500", "any 0 0 0",
      "... after each run of five failures" },
    { BREAKER, "5*500 200 +60000 5*200 5*500", "sweep 250 1000 1000",
      "then consecutive successes lower it" },
    { BREAKER, "5*503a60000 x", "any 0 0 0", "new settings close it" },

    { BREAKER, "4*429a60000", "any 0 0 0", "Retry-After delays no others" },
    { BREAKER, "5*429a4000", "sweep 4000 1000 1000", "... until five failures" },
    { BREAKER, "5*503a3600000", "sweep 60000 1000 1000", "... for up to 60 s" },
    { BREAKER, "5*429a60000 200c", "any 0 0 0", "a success ends that" },
    { BREAKER, "429a60000 200 5*429a60000", "sweep 250 1000 1000",
      "after a success during a Retry-After, it counts only as a 5xx" },
    { BREAKER, "429a60000 200 +60000 5*429a60000", "sweep 60000 1000 1000",
      "... for 60 s" },
    { BREAKER, "429a60000 200c 5*429a60000", "sweep 60000 1000 1000",
      "... unless that delivery began earlier" },
    { BREAKER, "429a1000 +1000 200 5*429a4000", "sweep 4000 1000 1000",
      "... or ended later" }
};


static ngx_queues_push_pacing_t  unit_pacing;
static ngx_msec_t                unit_now;


static void
unit_step(ngx_queues_push_rules_e rules, const char *word)
{
    char                       *flags;
    ngx_queues_push_outcome_t   outcome = { .rules = rules,
                                            .completed_at = 1000,
                                            .first_received_at = UINT64_MAX };

    outcome.status = strtoul(word, &flags, 10);

    if (*word == '+') {
        unit_now += outcome.status;
        return;
    }

    switch (*word) {

    case 't':
        unit_now += unit_pacing.wake_in;
        outcome.event = NGX_QUEUES_PUSH_ON_TIMER;
        break;

    case 'u':
        outcome.event = NGX_QUEUES_PUSH_ON_UNREACHED;
        break;

    case 'e':
        outcome.event = NGX_QUEUES_PUSH_ON_EMPTY;
        break;

    case 'x':
        outcome.event = NGX_QUEUES_PUSH_ON_RESET;
        break;

    default:
        outcome.event = (outcome.status == 200) ? NGX_QUEUES_PUSH_ON_SUCCESS
                                                : NGX_QUEUES_PUSH_ON_FAILURE;
    }

    if (strpbrk(flags, "rk")) {
        outcome.is_retry = 1;
        outcome.first_received_at = strchr(flags, 'k') ? 999 : 1001;
    }

    outcome.duration = strchr(flags, 'c') ? 50 : 0;
    outcome.retry_after = (*flags == 'a') ? strtoul(flags + 1, NULL, 10) : 0;

    unit_pacing = ngx_queues_push_pacing_next(unit_pacing, &outcome, unit_now);
}


static void
unit_run(ngx_queues_push_rules_e rules, const char *script,
    const char *separator)
{
    char        copy[128], *word, *rest, *star;
    ngx_uint_t  n;

    snprintf(copy, sizeof(copy), "%s", script);

    for (rest = copy; (word = strsep(&rest, separator)); /* void */) {
        star = strchr(word, '*');

        if (star == NULL) {
            unit_step(rules, word);
            continue;
        }

        for (n = strtoul(word, NULL, 10); n; n--) {
            unit_run(rules, star + 1, ",");
        }
    }
}


/* One message always gets 429, while others succeed.  Counts its requests. */

static ngx_uint_t
unit_deferred_for(uint64_t ms)
{
    uint64_t                   now;
    ngx_uint_t                 requests;
    ngx_queues_push_outcome_t  outcome = { .status = 429, .retry_after = 1000,
                                           .is_deferrable = 1 };

    for (now = 0, requests = 0; now < ms; requests++) {
        unit_pacing = (ngx_queues_push_pacing_t) { .successes = 1,
                                                   .succeeded_at = now };
        outcome.completed_at = now;

        if (!ngx_queues_push_pacing_defer(&unit_pacing, &outcome)) {
            return 0;
        }

        now += unit_pacing.deferral;
    }

    return requests;
}


int
main(void)
{
    char        result[64];
    ngx_uint_t  i, same;

    static const char  *selections[] = {
        [NGX_QUEUES_STORE_SELECT_ANY] = "any",
        [NGX_QUEUES_STORE_SELECT_WOKEN] = "woken",
        [NGX_QUEUES_STORE_SELECT_NEW] = "new",
        [NGX_QUEUES_STORE_SELECT_PROBE] = "probe",
        [NGX_QUEUES_STORE_SELECT_SWEEP] = "sweep"
    };

    for (i = 0; i < UNIT_ROWS(unit_cases); i++) {
        ngx_memzero(&unit_pacing, sizeof(unit_pacing));

        /* the clock wraps around during most scripts */

        unit_now = (ngx_msec_t) -150;

        unit_run(unit_cases[i].rules, unit_cases[i].script, " ");

        snprintf(result, sizeof(result), "%s %d %d %d",
                 selections[unit_pacing.selection],
                 (int) unit_pacing.claim_wait, (int) unit_pacing.probe_wait,
                 (int) unit_pacing.retry_wait);

        same = (strcmp(result, unit_cases[i].result) == 0);

        unit_ok(same, unit_cases[i].name, NULL);

        if (!same) {
            printf("# got \"%s\"\n", result);
        }
    }

    i = unit_deferred_for(7 * 86400 * 1000);

    unit_ok(i > 0 && i < 400, "free retries become rare with age", NULL);

    return unit_done();
}
