
/* Pauses a gate, waits until it has drained, and undoes a pause that fails. */

#include "queuectl_gates.h"

#include <string.h>


#define QUEUECTL_PAUSE_MAX      86400   /* seconds */
#define QUEUECTL_DRAIN_POLL     200     /* ms */
#define QUEUECTL_DRAIN_TIMEOUT  5       /* seconds per poll */

/* ms beyond --wait, since an idle gate's counts are incomplete for 1.5 s */
#define QUEUECTL_DRAIN_GRACE    2000


typedef struct {
    queuectl_answer_t  gate;            /* the last successful response */
    int                is_own;          /* this command may have set it */
} queuectl_pause_t;


static int
queuectl_pause_holds(queuectl_pause_t *pause)
{
    return queuectl_json_member_is(pause->gate.json, "state", "paused");
}


/* After a failover, Redis may not count every worker's requests yet. */

static int
queuectl_pause_is_drained(queuectl_pause_t *pause)
{
    queuectl_span_t  counts = queuectl_json_get(pause->gate.json, "counts");

    return queuectl_gate_count(pause->gate.json, "running") == 0
           && !queuectl_json_member_true(counts, "incomplete");
}


static queuectl_exit_e
queuectl_pause_check_flags(queuectl_t *q)
{
    long long  seconds = queuectl_number(q, "for", 0);

    if (!queuectl_given(q, "for")) {
        return QUEUECTL_OK;
    }

    if (seconds < 1 || seconds > QUEUECTL_PAUSE_MAX) {
        return queuectl_usage(q, "--for %s: expected 1s to 1d",
                              queuectl_text(q, "for"));
    }

    if (seconds <= queuectl_number(q, "wait", 0)) {
        return queuectl_usage(q, "--for %s must be longer than --wait %s, or "
                                 "the pause can end before the gate drains",
                              queuectl_text(q, "for"),
                              queuectl_text(q, "wait"));
    }

    return QUEUECTL_OK;
}


/* The API would replace an existing pause, which the deploy then resumes. */

static queuectl_exit_e
queuectl_pause_check_existing(queuectl_t *q, queuectl_pause_t *pause)
{
    queuectl_buf_t      state = { 0 };
    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "GET", .kind = "gates",
                              .name = q->arguments[0] };

    rc = queuectl_http_call(q, &r, &pause->gate);

    if (rc != QUEUECTL_OK || !queuectl_pause_holds(pause)) {
        return rc;
    }

    queuectl_gate_state(&state, pause->gate.json);

    if (queuectl_given(q, "for")
        && (queuectl_given(q, "wait")
            || queuectl_json_get(pause->gate.json, "pausedUntil").len == 0))
    {
        queuectl_error("gate %s is already %s, and --for would replace that "
                       "pause.\nOmit --for to keep it, or end it first: "
                       "queuectl gates resume %s", r.name, state.data, r.name);
        rc = QUEUECTL_CONFLICT;

    } else {
        queuectl_note(q, "gate %s was already %s", r.name, state.data);
    }

    queuectl_buf_free(&state);

    return rc;
}


static queuectl_exit_e
queuectl_pause_begin(queuectl_t *q, queuectl_pause_t *pause)
{
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "POST", .kind = "gates",
                              .name = q->arguments[0], .path = "/pause",
                              .body = &body, .finish = 1 };

    queuectl_buf_text(&body, "{");

    if (queuectl_given(q, "for")) {
        queuectl_buf_member_number(&body, "durationSeconds",
                                   queuectl_number(q, "for", 0));
    }

    queuectl_buf_text(&body, "}");

    queuectl_http_free(&pause->gate);
    rc = queuectl_http_call(q, &r, &pause->gate);
    pause->is_own = (rc == QUEUECTL_OK || pause->gate.unsure_since);

    queuectl_buf_free(&body);

    return rc;
}


/* Takes over the response.  Another end means that the pause was replaced. */

static void
queuectl_pause_observe(queuectl_pause_t *pause, queuectl_answer_t *a)
{
    queuectl_buf_t  before = { 0 }, now = { 0 };

    queuectl_gate_state(&before, pause->gate.json);
    queuectl_gate_state(&now, a->json);

    if (strcmp(before.data, now.data) != 0) {
        pause->is_own = 0;
    }

    queuectl_buf_free(&before);
    queuectl_buf_free(&now);

    queuectl_http_free(&pause->gate);
    pause->gate = *a;
    memset(a, 0, sizeof(queuectl_answer_t));
}


/* A failed poll is repeated, so that the wait survives a reload or failover. */

static queuectl_exit_e
queuectl_pause_drain(queuectl_t *q, queuectl_pause_t *pause)
{
    long long           deadline, running;
    queuectl_exit_e     rc, polled;
    queuectl_answer_t   a = { 0 };
    queuectl_request_t  r = { .method = "GET", .kind = "gates",
                              .name = q->arguments[0], .no_retry = 1,
                              .limit = QUEUECTL_DRAIN_TIMEOUT };

    deadline = queuectl_monotonic_ms() + queuectl_number(q, "wait", 0) * 1000;
    running = queuectl_gate_count(pause->gate.json, "running");
    polled = QUEUECTL_OK;

    if (running) {
        queuectl_note(q, "waiting up to %s for %lld running %s",
                      queuectl_text(q, "wait"), running,
                      running == 1 ? "request" : "requests");
    }

    while (!queuectl_pause_is_drained(pause) && queuectl_pause_holds(pause)
           && queuectl_monotonic_ms()
              < deadline + (running ? 0 : QUEUECTL_DRAIN_GRACE)
           && queuectl_sleep(QUEUECTL_DRAIN_POLL) == QUEUECTL_OK)
    {
        queuectl_http_free(&a);
        polled = queuectl_http_send(q, &r, &a);

        if (polled == QUEUECTL_OK) {
            queuectl_pause_observe(pause, &a);
            running = queuectl_gate_count(pause->gate.json, "running");
        }
    }

    rc = QUEUECTL_FAILED;

    if (queuectl_interrupts()) {
        rc = QUEUECTL_INTERRUPTED;

    } else if (polled != QUEUECTL_OK) {
        rc = queuectl_http_failed(q, &a);

    } else if (!queuectl_pause_holds(pause)) {
        queuectl_error("gate %s was resumed before it had drained", r.name);

    } else if (running) {
        queuectl_error("gate %s still has %lld running %s after %s.\n"
                       "Raise --wait. For endless streams, use "
                       "\"queues_wait off\".", r.name, running,
                       running == 1 ? "request" : "requests",
                       queuectl_text(q, "wait"));

    } else if (!queuectl_pause_is_drained(pause)) {
        queuectl_error("the nodes are still registering their requests with "
                       "gate %s, as after a Redis failover. Try again.",
                       r.name);

    } else {
        rc = QUEUECTL_OK;
    }

    queuectl_http_free(&a);

    return rc;
}


static void
queuectl_pause_undo(queuectl_t *q, queuectl_pause_t *pause)
{
    queuectl_request_t  r = { .method = "POST", .kind = "gates",
                              .name = q->arguments[0], .path = "/resume",
                              .finish = 1 };

    if (!pause->is_own) {
        if (queuectl_pause_holds(pause)) {
            queuectl_error("Gate %s stays paused, because the pause is not "
                           "this command's.", r.name);
        }

    } else if (queuectl_http_call(q, &r, NULL) == QUEUECTL_OK) {
        queuectl_error("The pause is undone: gate %s is active.", r.name);

    } else {
        queuectl_error("The pause could not be undone, so requests may still "
                       "wait. Run: queuectl gates resume %s", r.name);
    }
}


queuectl_exit_e
queuectl_gates_pause(queuectl_t *q)
{
    int               waits = queuectl_given(q, "wait");
    queuectl_exit_e   rc;
    queuectl_pause_t  pause = { 0 };

    rc = queuectl_pause_check_flags(q);

    if (rc == QUEUECTL_OK && (waits || queuectl_given(q, "for"))) {
        rc = queuectl_pause_check_existing(q, &pause);
    }

    if (rc != QUEUECTL_OK) {
        queuectl_http_free(&pause.gate);
        return rc;
    }

    if (!waits || !queuectl_pause_holds(&pause)) {
        rc = queuectl_pause_begin(q, &pause);
    }

    if (rc == QUEUECTL_OK && waits) {
        rc = queuectl_pause_drain(q, &pause);
    }

    if (rc == QUEUECTL_OK) {
        queuectl_gate_report(q, pause.gate.json);

    } else if (waits) {
        queuectl_pause_undo(q, &pause);
    }

    queuectl_http_free(&pause.gate);

    return rc;
}
