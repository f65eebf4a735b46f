
/* Finished jobs: waiting for one, its reply, and what a search misses. */

#include "../text/queuectl_bytes.h"
#include "queuectl_triage.h"

#include <string.h>


/* the server's limit for one request */
#define QUEUECTL_FINISHED_WAIT_SECONDS  20

/* between requests, if the server ends a wait early */
#define QUEUECTL_FINISHED_POLL_MS       1000


int
queuectl_message_is_finished(queuectl_span_t message)
{
    return queuectl_json_is_string(queuectl_json_get(message, "finishedAt"));
}


queuectl_exit_e
queuectl_message_await(queuectl_t *q, const char *id, queuectl_answer_t *a)
{
    long long           started, deadline, left, elapsed;
    queuectl_buf_t      path = { 0 };
    queuectl_exit_e     rc;
    queuectl_request_t  r = {
        .method = "GET", .kind = "queues", .name = q->arguments[0]
    };

    started = queuectl_monotonic_ms();
    deadline = started + queuectl_number(q, "wait", 0) * 1000;

    do {
        left = (deadline - started + 999) / 1000;
        r.wait = left < QUEUECTL_FINISHED_WAIT_SECONDS
                 ? (long) left : QUEUECTL_FINISHED_WAIT_SECONDS;

        queuectl_buf_clear(&path);
        queuectl_buf_print(&path, "/messages/%s?waitSeconds=%ld", id, r.wait);
        r.path = path.data;

        queuectl_http_free(a);
        rc = queuectl_http_call(q, &r, a);

        if (rc != QUEUECTL_OK || queuectl_message_is_finished(a->json)) {
            break;
        }

        elapsed = queuectl_monotonic_ms() - started;

        if (r.wait && elapsed < QUEUECTL_FINISHED_POLL_MS) {
            rc = queuectl_sleep((long) (QUEUECTL_FINISHED_POLL_MS - elapsed));
        }

        started = queuectl_monotonic_ms();

    } while (rc == QUEUECTL_OK && started < deadline);

    queuectl_buf_free(&path);

    if (rc != QUEUECTL_OK || queuectl_message_is_finished(a->json)) {
        return rc;
    }

    /* with --raw, the job's body could be mistaken for its result */

    if (!queuectl_given(q, "raw")) {
        (void) queuectl_message_print(q, a->json);
    }

    queuectl_error("message %s has not finished within --wait %s", id,
                   queuectl_text(q, "wait"));

    return QUEUECTL_FAILED;
}


queuectl_exit_e
queuectl_reply_print_raw(queuectl_span_t record)
{
    queuectl_buf_t   text = { 0 }, bytes = { 0 };
    queuectl_exit_e  rc = QUEUECTL_OK;
    queuectl_span_t  reply = queuectl_json_get(record, "reply");

    if (!queuectl_json_member_text(reply, "body", &text)) {
        queuectl_error("the job has finished without a reply; to see how it "
                       "ended, omit --raw");
        rc = QUEUECTL_FAILED;

    } else if (!queuectl_json_member_is(reply, "bodyEncoding", "base64")) {
        queuectl_out_raw(queuectl_buf_span(&text), 0);

    } else if (queuectl_bytes_read(&bytes, queuectl_buf_span(&text)) == 0) {
        queuectl_out_raw(queuectl_buf_span(&bytes), 0);

    } else {
        queuectl_error("the reply's body is not valid base64");
        rc = QUEUECTL_FAILED;
    }

    queuectl_buf_free(&text);
    queuectl_buf_free(&bytes);

    return rc;
}


void
queuectl_reply_print(queuectl_t *q, queuectl_span_t record)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  reply = queuectl_json_get(record, "reply");
    queuectl_span_t  headers = queuectl_json_get(reply, "headers");
    queuectl_span_t  name = { 0 }, value;

    static const queuectl_message_label_t  labels[] = {
        { "status", "Reply" },
        { "bodyEncoding", "  Encoding" },
        { NULL, NULL }
    };

    queuectl_message_fields(q, reply, labels);

    while (queuectl_json_next_member(headers, &name, &value)) {
        queuectl_json_text(name, &text);
        queuectl_buf_text(&text, ": ");
        queuectl_json_text(value, &text);
        queuectl_message_field(q, "  Header", queuectl_buf_span(&text));
        queuectl_buf_clear(&text);
    }

    if (queuectl_json_member_text(reply, "body", &text) && text.len) {
        queuectl_body_print(q, "  Body", queuectl_buf_span(&text));
    }

    queuectl_buf_free(&text);
}


/* An empty result must not suggest that the job was never sent. */

void
queuectl_finished_note(queuectl_t *q, long long without_body)
{
    if (without_body) {
        queuectl_note(q, "the job may still have run: %lld finished %s no body "
                         "to search. Acknowledged jobs keep up to 16 KiB only "
                         "with finishedBodies (--finished-bodies on).",
                      without_body,
                      without_body == 1 ? "job has" : "jobs have");

    } else if (strcmp(q->command->name, "search") == 0 && !q->quiet
               && !queuectl_given(q, "state")
               && queuectl_queue_number(q, 0, "finishedRetentionSeconds"))
    {
        queuectl_note(q, "to search the finished jobs, add --state finished");
    }
}
