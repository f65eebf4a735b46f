
/*
 * Retries, deletes or runs all messages that match a filter. The scan ends
 * before the first change, so a message that fails again is not selected twice.
 */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <string.h>


#define QUEUECTL_BULK_BATCH  100


typedef struct {
    const char          *path;          /* after the queue's */
    const char          *verb;          /* also the response's count field */
    int                  only_waiting;  /* "not waiting" then means "is due" */
    queuectl_buf_t       fields;        /* an open JSON object */
    queuectl_matches_t   matches;

    long long            done;
    long long            gone;
    long long            not_visible;
    long long            not_waiting;
    long long            no_source;
    long long            unknown;       /* their request failed */
} queuectl_bulk_t;


static queuectl_exit_e
queuectl_bulk_count(queuectl_bulk_t *bulk, queuectl_answer_t *a)
{
    long long        done;
    queuectl_span_t  failed, item = { 0 }, response = a->json;

    if (!queuectl_json_member_number(response, bulk->verb, &done)
        || !queuectl_json_member(response, "failed", &failed))
    {
        queuectl_error("the response lacks the \"%s\" or \"failed\" field",
                       bulk->verb);
        return QUEUECTL_FAILED;
    }

    bulk->done += done;

    while (queuectl_json_next(failed, &item)) {

        /* an earlier try without a clear response may have changed it */

        if (a->unsure_since) {
            bulk->unknown++;
            continue;
        }

        if (queuectl_json_member_is(item, "error", "message_not_found")) {
            bulk->gone++;

        } else if (queuectl_json_member_is(item, "error",
                                           "message_not_visible"))
        {
            bulk->not_visible++;

        } else if (queuectl_json_member_is(item, "error",
                                           "message_not_waiting"))
        {
            bulk->not_waiting++;

        } else if (queuectl_json_member_is(item, "error", "no_source_queue")) {
            bulk->no_source++;

        } else {
            bulk->unknown++;
        }
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_bulk_request(queuectl_t *q, queuectl_bulk_t *bulk, size_t first,
    size_t n)
{
    size_t             i;
    queuectl_buf_t     body = { 0 };
    queuectl_exit_e    rc;
    queuectl_span_t    id = { NULL, QUEUECTL_ID_SIZE - 1 };
    queuectl_answer_t  a;

    /* Ctrl-C waits for the response, so that the counts are exact */

    queuectl_request_t  r = {
        .method = "POST", .kind = "queues", .name = q->arguments[0],
        .path = bulk->path, .body = &body, .patient = 1, .finish = 1
    };

    queuectl_buf_text(&body, bulk->fields.data);
    queuectl_buf_member(&body, "messageIds");

    for (i = 0; i < n; i++) {
        id.data = bulk->matches.items[first + i].id;
        queuectl_buf_text(&body, i ? "," : "[");
        queuectl_buf_json(&body, id, NULL);
    }

    queuectl_buf_text(&body, "]}");

    rc = queuectl_http_call(q, &r, &a);
    rc = rc ? rc : queuectl_bulk_count(bulk, &a);

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);
    }

    /* only a rejection is sure to have changed nothing */

    if (rc != QUEUECTL_OK && (a.unsure_since || !a.is_rejected)) {
        bulk->unknown += (long long) n;
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

    return rc;
}


/* accounts for every match; returns whether any may still be in the queue */

static int
queuectl_bulk_report(queuectl_t *q, queuectl_bulk_t *bulk)
{
    size_t          i;
    long long       total, left;
    queuectl_buf_t  text = { 0 };

    total = (long long) bulk->matches.n;
    left = total - bulk->done - bulk->gone;

    const struct {
        long long    count;
        const char  *outcome;
    } others[] = {
        { bulk->gone, "no longer in the queue" },
        { bulk->not_visible, "in flight or delayed" },
        { bulk->not_waiting,
          bulk->only_waiting ? "no longer waiting" : "not waiting" },
        { bulk->no_source, "without a source queue" },
        { bulk->unknown, "unconfirmed" },
        { left - bulk->not_visible - bulk->not_waiting - bulk->no_source
          - bulk->unknown, "unchanged" }
    };

    left -= bulk->only_waiting ? bulk->not_waiting : 0;

    queuectl_buf_print(&text, "%lld of %lld %s %s", bulk->done, total,
                       total == 1 ? "message" : "messages", bulk->verb);

    for (i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (others[i].count) {
            queuectl_buf_print(&text, ", %lld %s", others[i].count,
                               others[i].outcome);
        }
    }

    if (left) {
        queuectl_error("%s", text.data);

    } else {
        queuectl_note(q, "%s", text.data);
    }

    queuectl_buf_free(&text);

    return left != 0;
}


/* scan order keeps the order of FIFO groups; "rc" is the result so far */

static queuectl_exit_e
queuectl_bulk_run(queuectl_t *q, queuectl_bulk_t *bulk, queuectl_exit_e rc)
{
    size_t               first, n, total;
    queuectl_progress_t  progress;

    total = bulk->matches.n;
    queuectl_progress_init(q, &progress, bulk->verb, (long long) total);

    for (first = 0; rc == QUEUECTL_OK && first < total; first += n) {
        n = total - first < QUEUECTL_BULK_BATCH ? total - first
                                                : QUEUECTL_BULK_BATCH;

        rc = queuectl_interrupts() ? QUEUECTL_INTERRUPTED
                                   : queuectl_bulk_request(q, bulk, first, n);

        queuectl_progress(&progress, (long long) (rc ? first : first + n),
                          bulk->done);
    }

    queuectl_progress_end(&progress);

    if (total && queuectl_bulk_report(q, bulk) && rc == QUEUECTL_OK) {
        rc = QUEUECTL_FAILED;
    }

    queuectl_matches_free(&bulk->matches);
    queuectl_buf_free(&bulk->fields);

    return rc;
}


queuectl_exit_e
queuectl_bulk_retry(queuectl_t *q)
{
    int              has_matches;
    size_t           i, waiting = 0;
    queuectl_exit_e  rc;
    queuectl_bulk_t  bulk = { .path = "/redrive", .verb = "moved" };

    rc = queuectl_redrive_body(q, &bulk.fields);
    rc = rc ? rc : queuectl_scan_matches(q, &bulk.matches);

    for (i = 0; i < bulk.matches.n; i++) {
        waiting += bulk.matches.items[i].retry_time[0] != '\0';
    }

    has_matches = bulk.matches.n > 0;
    rc = queuectl_bulk_run(q, &bulk, rc);

    if (bulk.no_source
        || (rc == QUEUECTL_OK && !has_matches
            && !queuectl_given(q, "destination")))
    {
        (void) queuectl_redrive_explain(q, bulk.no_source);
    }

    if (rc == QUEUECTL_FAILED && waiting) {
        queuectl_error("%zu of them %s for a retry; use the same filters with: "
                       "queuectl messages run-now %s", waiting,
                       waiting == 1 ? "waits" : "wait", q->arguments[0]);
    }

    return rc;
}


queuectl_exit_e
queuectl_bulk_run_now(queuectl_t *q)
{
    const char       *state = queuectl_text(q, "state");
    queuectl_exit_e   rc;
    queuectl_bulk_t   bulk = { .path = "/messages/run-now", .verb = "due" };

    bulk.matches.state = "retrying";
    bulk.only_waiting = state == NULL || strcmp(state, "retrying") == 0
                        || strcmp(state, "waiting") == 0;

    if (!bulk.only_waiting && strcmp(state, "delayed") != 0) {
        return queuectl_usage(q, "--state %s: expected retrying or delayed",
                              state);
    }

    queuectl_buf_text(&bulk.fields, "{");
    rc = queuectl_scan_matches(q, &bulk.matches);

    /* a FIFO queue reads all messages between a request's first and last id */

    queuectl_matches_sort_by_id(&bulk.matches);

    return queuectl_bulk_run(q, &bulk, rc);
}


queuectl_exit_e
queuectl_bulk_delete(queuectl_t *q)
{
    queuectl_exit_e  rc;
    queuectl_bulk_t  bulk = { .path = "/messages/delete", .verb = "deleted" };

    queuectl_buf_text(&bulk.fields, "{");
    rc = queuectl_scan_matches(q, &bulk.matches);

    if (rc == QUEUECTL_OK && bulk.matches.n) {
        rc = queuectl_confirm(q, "Delete %zu %s from queue %s in %s?",
                              bulk.matches.n,
                              bulk.matches.n == 1 ? "message" : "messages",
                              q->arguments[0], q->project);
    }

    return queuectl_bulk_run(q, &bulk, rc);
}
