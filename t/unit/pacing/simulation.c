
/*
 * Drives the real pacing state machine with a simulated clock, standard queue
 * and application.  The queue has the README's settings, and selects messages
 * as redis/push/probe.lua does.  t/unit/pacing.t checks the output.
 */

#include "../unit.h"
#include "../../../src/push/engine/ngx_queues_push_pacing.h"


#define MESSAGES     7200        /* an hour's */
#define CONCURRENCY  10
#define RUNS         3           /* per case */

/* ms */
#define ARRIVAL      500
#define LATENCY      50
#define HOUR         3600000
#define NEVER        UINT64_MAX

/* as in probe.lua */
#define SMALL        150
#define QUIET        2000
#define SCAN         100
#define SKIP         100
#define RECHECK      1000

#define NONE         (-1)


typedef struct {
    const char  *name;
    ngx_uint_t   status;         /* 0: a timeout */
    uint64_t     retry_after;
    uint64_t     duration;
} failure_t;


typedef struct {
    uint64_t     sent;
    uint64_t     due;
    uint64_t     first_received;
    uint64_t     acknowledged;   /* 0: not yet */
    ngx_uint_t   receives;
    ngx_uint_t   bad;
} message_t;


typedef struct {
    int          message;
    uint64_t     began;
    uint64_t     ends;
    ngx_uint_t   fails;
} request_t;


typedef struct {
    uint64_t                   now;
    const failure_t           *failure;

    /* the endpoint's rate limit; 0: none */
    ngx_uint_t                 quota;
    uint64_t                   period;
    uint64_t                   period_ends;
    ngx_uint_t                 accepted;

    message_t                  messages[MESSAGES];
    int                        total;
    int                        arrived;
    int                        stored;
    int                        cursor;              /* the next new message */
    int                        waiting[MESSAGES];   /* by due time */
    int                        nwaiting;

    request_t                  open[CONCURRENCY];
    ngx_uint_t                 nopen;
    ngx_uint_t                 requests;

    ngx_queues_push_pacing_t   pacing;
    ngx_uint_t                 limit;
    ngx_uint_t                 wanted;
    uint64_t                   pacing_timer;
    uint64_t                   claim_timer;
} world_t;


static const failure_t  failures[] = {
    { "400", 400, 0, LATENCY },
    { "500", 500, 0, LATENCY },
    { "retry_after_1", 503, 1000, LATENCY },
    { "retry_after_60", 429, 60000, LATENCY },
    { "tenant_limit", 429, 1000, LATENCY },
    { "bare_429", 429, 0, LATENCY },
    { "timeout_2", 0, 0, 2000 },
    { "timeout_30", 0, 0, 30000 }
};

static const uint64_t  delays[] = { 5, 60, 300, 1800, 7200, 18000 };

static world_t      w;
static const char  *prefix;      /* of the cases to run */
static char         name[64];    /* of the current case */


#define begin_case(...)                                                       \
    (snprintf(name, sizeof(name), __VA_ARGS__),                               \
     strncmp(name, prefix, strlen(prefix)) == 0)


static int
count_due(uint64_t time)
{
    int  low, high, middle;

    for (low = 0, high = w.nwaiting; low < high; /* void */) {
        middle = (low + high) / 2;

        if (w.messages[w.waiting[middle]].due <= time) {
            low = middle + 1;

        } else {
            high = middle;
        }
    }

    return low;
}


static void
put_waiting(int message, uint64_t due)
{
    int  at;

    at = count_due(due);

    memmove(&w.waiting[at + 1], &w.waiting[at],
            (w.nwaiting++ - at) * sizeof(int));

    w.waiting[at] = message;
    w.messages[message].due = due;
}


static int
take_waiting(int at)
{
    int  message;

    message = w.waiting[at];

    memmove(&w.waiting[at], &w.waiting[at + 1],
            (--w.nwaiting - at) * sizeof(int));

    return message;
}


static int
skip_ahead(void)
{
    int  count, picked;

    count = ngx_min(w.arrived - w.cursor, SKIP);
    picked = w.cursor + (int) (unit_random() % count);

    for ( /* void */ ; count; count--, w.cursor++) {
        if (w.cursor != picked) {
            put_waiting(w.cursor, w.messages[w.cursor].sent);
        }
    }

    return picked;
}


static int
least_received(ngx_uint_t limit)
{
    int         at, due, n, best[2 * SCAN];
    ngx_uint_t  receives, wants_newest;

    due = count_due(w.now);
    wants_newest = unit_random() % 2;

    if (due > 2 * SCAN && !wants_newest) {
        at = (int) (unit_random() % due);

        if (w.messages[w.waiting[at]].receives == 0) {
            return take_waiting(at);
        }
    }

    for (n = 0, at = 0; at < due; at++) {

        if (at == SCAN) {
            at = ngx_max(SCAN, due - SCAN);
        }

        receives = w.messages[w.waiting[at]].receives;

        if (receives < limit) {
            limit = receives;
            n = 0;
        }

        if (receives == limit) {
            best[n++] = at;
        }
    }

    if (n == 0) {
        return NONE;
    }

    return take_waiting(best[wants_newest ? n - 1 : (int) (unit_random() % n)]);
}


static int
select_message(ngx_queues_store_selection_e selection)
{
    if (selection == NGX_QUEUES_STORE_SELECT_ANY) {

        if (count_due(w.now)) {
            return take_waiting(0);
        }

        return (w.cursor < w.arrived) ? w.cursor++ : NONE;
    }

    if (selection == NGX_QUEUES_STORE_SELECT_SWEEP
        && (w.stored > SMALL || w.now - w.messages[w.arrived - 1].sent < QUIET))
    {
        return NONE;
    }

    if (w.cursor < w.arrived) {
        return skip_ahead();
    }

    return least_received(selection == NGX_QUEUES_STORE_SELECT_PROBE
                          ? NGX_MAX_INT32_VALUE : 0);
}


static void
transition(const ngx_queues_push_outcome_t *outcome)
{
    w.pacing = ngx_queues_push_pacing_next(w.pacing, outcome,
                                           (ngx_msec_t) w.now);

    w.pacing_timer = w.pacing.wake_in ? w.now + w.pacing.wake_in : NEVER;
    w.wanted |= w.pacing.released;
}


static ngx_uint_t
is_over_quota(void)
{
    if (w.now >= w.period_ends) {
        w.period_ends = w.now + w.period;
        w.accepted = 0;
    }

    return w.quota && ++w.accepted > w.quota;
}


static void
claim(void)
{
    int         message;
    message_t  *m;

    message = select_message(w.pacing.selection);

    if (message != NONE) {
        m = &w.messages[message];

        if (m->receives++ == 0) {
            m->first_received = w.now;
        }

        w.requests++;
        w.open[w.nopen++] = (request_t) {
            message, w.now,
            w.now + (m->bad ? w.failure->duration : LATENCY),
            m->bad || is_over_quota()
        };

        return;
    }

    w.wanted = 0;

    if (w.pacing.selection == NGX_QUEUES_STORE_SELECT_SWEEP) {
        w.claim_timer = w.now + RECHECK;
        return;
    }

    w.claim_timer = (w.nwaiting && !w.pacing.retry_wait)
                    ? w.messages[w.waiting[0]].due : NEVER;

    transition(&(ngx_queues_push_outcome_t) {
                   .event = NGX_QUEUES_PUSH_ON_EMPTY });
}


static uint64_t
policy_seconds(ngx_uint_t receives)
{
    return delays[ngx_min(receives, UNIT_ROWS(delays)) - 1];
}


static uint64_t
retry_delay(ngx_uint_t receives)
{
    uint64_t  ms;

    if (w.failure->retry_after && receives == 1) {
        return w.failure->retry_after;
    }

    ms = policy_seconds(receives) * (800 + unit_random() % 401);

    return ngx_max(ms, w.failure->retry_after);
}


static void
respond(request_t request)
{
    message_t                  *m = &w.messages[request.message];
    ngx_uint_t                  throttled;
    ngx_queues_push_outcome_t   outcome = {
        .event = NGX_QUEUES_PUSH_ON_SUCCESS,
        .rules = NGX_QUEUES_PUSH_RULES_BREAKER,
        .status = 200,
        .duration = (ngx_msec_t) (w.now - request.began),
        .completed_at = w.now,
        .first_received_at = (m->receives > 1) ? m->first_received : UINT64_MAX,
        .deferrable_until = ngx_queues_push_pacing_deferrable_until(
                         m->first_received, policy_seconds(m->receives) * 1000),
        .is_retry = (m->receives > 1),
        .is_deferrable = (m->receives > 1)
    };

    if (request.fails) {
        outcome.event = NGX_QUEUES_PUSH_ON_FAILURE;
        outcome.status = w.failure->status;
        outcome.retry_after = w.failure->retry_after;
        outcome.timed_out = (w.failure->status == 0);

        w.wanted = 1;

    } else {
        m->acknowledged = w.now;
        w.stored--;
    }

    throttled = ngx_queues_push_pacing_throttles(&w.pacing, &outcome);

    transition(&outcome);

    if (w.pacing.deferral) {
        m->receives--;
        put_waiting(request.message, w.now + w.pacing.deferral);

    } else if (request.fails) {
        put_waiting(request.message, w.now + retry_delay(m->receives));
    }

    w.limit = ngx_queues_push_pacing_concurrency(&w.pacing, w.limit,
                                                 CONCURRENCY, throttled,
                                                 !request.fails,
                                                 outcome.timed_out);
}


/* The first "backlog" of "total" messages are there from the start. */

static void
start(const failure_t *failure, int backlog, int total)
{
    int  i;

    w = (world_t) { .now = 1, .failure = failure, .total = total,
                    .limit = CONCURRENCY, .pacing_timer = NEVER,
                    .claim_timer = NEVER };

    for (i = 0; i < total; i++) {
        w.messages[i].sent = 1 + (i < backlog ? 0 : (i - backlog) * ARRIVAL);
    }
}


static void
run(uint64_t end)
{
    uint64_t    next;
    request_t   request;
    ngx_uint_t  i;

    while (w.now < end) {

        while (w.arrived < w.total && w.messages[w.arrived].sent <= w.now) {
            w.arrived++;
            w.stored++;
            w.wanted = 1;
        }

        for (i = w.nopen; i--; /* void */) {
            if (w.open[i].ends <= w.now) {
                request = w.open[i];
                w.open[i] = w.open[--w.nopen];
                respond(request);
            }
        }

        if (w.pacing_timer <= w.now) {
            transition(&(ngx_queues_push_outcome_t) {
                           .event = NGX_QUEUES_PUSH_ON_TIMER });
        }

        if (w.claim_timer <= w.now) {
            w.claim_timer = NEVER;
            w.wanted = 1;
        }

        while (w.wanted && !w.pacing.claim_wait && w.nopen < w.limit) {
            claim();
        }

        next = (w.arrived < w.total) ? w.messages[w.arrived].sent : end;
        next = ngx_min(next, ngx_min(w.pacing_timer, w.claim_timer));

        for (i = 0; i < w.nopen; i++) {
            next = ngx_min(next, w.open[i].ends);
        }

        w.now = ngx_max(w.now + 1, ngx_min(next, end));
    }
}


/* In seconds.  A message that has not arrived counts until now. */

static double
mean_wait(void)
{
    int         i, good;
    uint64_t    sum;
    message_t  *m;

    for (sum = 0, good = 0, i = 0; i < w.total; i++) {
        m = &w.messages[i];

        if (!m->bad) {
            good++;
            sum += (m->acknowledged ? m->acknowledged : w.now) - m->sent;
        }
    }

    return (double) sum / good / 1000;
}


static ngx_uint_t
is_bad(const char *pattern, int index, int percent)
{
    if (strcmp(pattern, "random") == 0) {
        return (int) (unit_random() % 100) < percent;
    }

    if (strcmp(pattern, "periodic") == 0) {
        return index * percent % 100 < percent;
    }

    if (strcmp(pattern, "fives") == 0) {
        return index / 5 * percent % 100 < percent;
    }

    return index % 100 < percent;      /* one run in every 100 */
}


/* Two messages per second for an hour.  Prints the worst run's mean wait. */

static void
simulate_stream(const failure_t *failure, const char *pattern, int percent)
{
    int     i, n;
    double  worst;

    if (!begin_case("stream %s %s %d", failure->name, pattern, percent)) {
        return;
    }

    for (worst = 0, n = 0; n < RUNS; n++) {
        start(failure, 0, MESSAGES);

        for (i = 0; i < MESSAGES; i++) {
            w.messages[i].bad = is_bad(pattern, i + n, percent);
        }

        run(HOUR);
        worst = ngx_max(worst, mean_wait());
    }

    printf("%s: %.1f\n", name, worst);
}


/*
 * A run of failures opens the breaker on a backlog, in which "bad" of every
 * "period" messages fail.  Prints the mean wait over all phases.
 */

static void
simulate_backlog(int bad, int period)
{
    int     i, n;
    double  sum;

    if (!begin_case("backlog %d in %d", bad, period)) {
        return;
    }

    for (sum = 0, n = 0; n < 4 * period; n++) {
        start(&failures[1], 2000, 2000);

        for (i = 0; i < w.total; i++) {
            w.messages[i].bad = (i < CONCURRENCY || (i + n) % period < bad);
        }

        run(HOUR);
        sum += mean_wait();
    }

    printf("%s: %.1f\n", name, sum / n);
}


/* Prints the requests in ten minutes, and the seconds until the next success. */

static void
simulate_outage(const failure_t *failure, int arrivals)
{
    int       i;
    uint64_t  recovered;

    if (!begin_case("outage %s %d", failure->name, arrivals)) {
        return;
    }

    start(failure, 1000, 1000 + arrivals);

    for (i = 0; i < w.total; i++) {
        w.messages[i].bad = 1;
    }

    run(600000);

    printf("%s: %d\n", name, (int) w.requests);

    for (i = 0; i < w.total; i++) {
        w.messages[i].bad = 0;
    }

    for (recovered = w.now; w.stored == w.arrived && w.now < HOUR; /* void */) {
        run(w.now + 1000);
    }

    printf("%s recovery: %d\n", name, (int) (w.now - recovered) / 1000);
}


/*
 * A backlog meets an endpoint that accepts "quota" requests per period.  Prints
 * the time until all have arrived, as a multiple of the minimum, the
 * requests per message, and the most attempts that a message has used.
 */

static void
simulate_limit(int total, int quota, int seconds, ngx_uint_t has_header)
{
    int         i;
    uint64_t    last;
    ngx_uint_t  attempts;
    failure_t   limited = { "limit", 429, has_header * seconds * 1000, LATENCY };

    if (!begin_case("%slimit %d at %d per %d", has_header ? "" : "bare ", total,
                    quota, seconds))
    {
        return;
    }

    start(&limited, total, total);

    w.quota = quota;
    w.period = seconds * 1000;

    run(3 * HOUR);

    for (last = 0, attempts = 0, i = 0; i < total; i++) {
        last = ngx_max(last, w.messages[i].acknowledged);
        attempts = ngx_max(attempts, w.messages[i].receives);
    }

    printf("%s: %.1f\n", name, (double) (w.stored ? w.now : last) * quota
                               / total / (double) w.period);
    printf("%s requests: %.1f\n", name, (double) w.requests / total);
    printf("%s attempts: %d\n", name, (int) attempts);
}


int
main(int argc, char **argv)
{
    ngx_uint_t  f, p, s, has_header;

    static const char  *patterns[] = { "random", "periodic", "fives", "runs" };
    static const int    shares[] = { 1, 10, 25, 50, 75, 90 };
    static const int    periods[] = { 2, 4, 5, 10 };

    prefix = (argc > 1) ? argv[1] : "";

    for (f = 0; f < UNIT_ROWS(failures); f++) {

        for (p = 0; p < UNIT_ROWS(patterns); p++) {
            for (s = 0; s < UNIT_ROWS(shares); s++) {
                simulate_stream(&failures[f], patterns[p], shares[s]);
            }
        }

        if (failures[f].status != 400) {
            simulate_outage(&failures[f], 0);
            simulate_outage(&failures[f], 1200);
        }
    }

    for (p = 0; p < UNIT_ROWS(periods); p++) {
        simulate_backlog(1, periods[p]);
    }

    simulate_backlog(5, 10);

    for (has_header = 0; has_header <= 1; has_header++) {
        simulate_limit(60, 2, 1, has_header);
        simulate_limit(600, 2, 1, has_header);
        simulate_limit(3000, 50, 1, has_header);
        simulate_limit(100, 10, 10, has_header);
        simulate_limit(500, 100, 60, has_header);
        simulate_limit(20, 1, 60, has_header);
    }

    return 0;
}
