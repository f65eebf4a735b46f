
/* Handles: acknowledge, extend, release, dead-letter; ten a call. */

#include "../text/queuectl_json.h"
#include "queuectl_queues.h"
#include "../text/queuectl_out.h"
#include "../core/queuectl_settle.h"

#include <string.h>


#define QUEUECTL_RECEIPTS_CALL  10

#define QUEUECTL_REASON_FLAG                                                  \
    { "reason", 0, QUEUECTL_TEXT, "TEXT",                                     \
      "Why the job failed; the server keeps the first 1024 bytes" }


typedef struct {
    queuectl_strings_t   handles;       /* JSON strings */
    const char          *entry;         /* an entry's JSON up to its handle */
} queuectl_receipts_t;


static queuectl_exit_e queuectl_receipts_ack(queuectl_t *q);
static queuectl_exit_e queuectl_receipts_visibility(queuectl_t *q);
static queuectl_exit_e queuectl_receipts_dead_letter(queuectl_t *q);
static queuectl_exit_e queuectl_receipts_entries(queuectl_t *q,
    const char *path);
static queuectl_exit_e queuectl_receipts_all(queuectl_t *q, const char *path,
    const char *entry);
static size_t queuectl_receipts_write(void *data, size_t from, size_t most,
    queuectl_buf_t *body);
static void queuectl_receipts_result(void *data, size_t i,
    queuectl_span_t result, queuectl_settled_t *s);


static const queuectl_flag_t  queuectl_receipts_visibility_flags[] = {
    { "visibility-timeout", 't', QUEUECTL_SECONDS, "TIME",
      "New timeout from now, 0-12h; 0 releases the message" },
    QUEUECTL_REASON_FLAG,
    { "not-attempted", 0, QUEUECTL_SWITCH, NULL,
      "End the delivery without using an attempt" },
    { "progress", 0, QUEUECTL_NUMBER, "PERCENT",
      "Report the running job's progress, 0-100" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_receipts_dead_letter_flags[] = {
    QUEUECTL_REASON_FLAG,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_receipts_commands[] = {
    { NULL, "ack", "HANDLE...", 1, -1, QUEUECTL_ENDPOINT,
      "Acknowledge (delete) messages by receipt handle",
      "Pass \"-\" to read handles from stdin, one per line. The handle\n"
      "authorizes the request, so no key is sent. If a handle is stale or\n"
      "invalid, the others are still acknowledged and the exit code is 1.\n\n"
      "  queuectl ack AQAAAH8...\n"
      "  queuectl receive orders --json | jq -r .receiptHandle | queuectl ack "
      "-\n",
      NULL, queuectl_receipts_ack },

    { NULL, "change-visibility", "HANDLE...", 1, -1, QUEUECTL_ENDPOINT,
      "Extend or release in-flight messages",
      "--visibility-timeout is required, except with --not-attempted, which\n"
      "then releases the message immediately, or with --reason. The message\n"
      "then waits by the queue's retry policy, or else for 1, 2, 4 ...\n"
      "seconds, up to the queue's visibility timeout.\n\n"
      "  queuectl change-visibility AQAAAH8... --visibility-timeout 5m\n"
      "  queuectl change-visibility AQAAAH8... --reason 'card declined'\n"
      "  queuectl change-visibility AQAAAH8... -t 10m --not-attempted\n",
      queuectl_receipts_visibility_flags, queuectl_receipts_visibility },

    { NULL, "dead-letter", "HANDLE...", 1, -1, QUEUECTL_ENDPOINT,
      "Move in-flight messages to the dead-letter queue",
      "  queuectl dead-letter AQAAAH8... --reason 'unknown customer'\n",
      queuectl_receipts_dead_letter_flags, queuectl_receipts_dead_letter },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static const queuectl_settling_t  queuectl_receipts_acks = {
    .path = "/v1/receipts/ack",
    .member = "results",
    .heading = "HANDLE",
    .public = 1,
    .write = queuectl_receipts_write,
    .result = queuectl_receipts_result
};


static queuectl_exit_e
queuectl_receipts_ack(queuectl_t *q)
{
    return queuectl_receipts_all(q, queuectl_receipts_acks.path, NULL);
}


static queuectl_exit_e
queuectl_receipts_visibility(queuectl_t *q)
{
    if (!queuectl_given(q, "visibility-timeout") && !queuectl_given(q, "reason")
        && !queuectl_given(q, "not-attempted"))
    {
        return queuectl_usage(q, "--visibility-timeout TIME is required "
                                 "without --reason or --not-attempted");
    }

    if (queuectl_given(q, "not-attempted") && queuectl_given(q, "reason")) {
        return queuectl_usage(q, "--not-attempted and --reason cannot be "
                                 "combined");
    }

    return queuectl_receipts_entries(q, "/v1/receipts/visibility");
}


static queuectl_exit_e
queuectl_receipts_dead_letter(queuectl_t *q)
{
    return queuectl_receipts_entries(q, "/v1/receipts/dead-letter");
}


/* Sends an entry per handle, with the flags' fields. */

static queuectl_exit_e
queuectl_receipts_entries(queuectl_t *q, const char *path)
{
    const char       *reason;
    queuectl_buf_t    entry = { 0 };
    queuectl_exit_e   rc;

    reason = queuectl_text(q, "reason");

    queuectl_buf_text(&entry, "{");

    if (queuectl_given(q, "visibility-timeout")) {
        queuectl_buf_member_number(&entry, "visibilityTimeoutSeconds",
                                   queuectl_number(q, "visibility-timeout", 0));
    }

    if (queuectl_given(q, "progress")) {
        queuectl_buf_member_number(&entry, "progress",
                                   queuectl_number(q, "progress", 0));
    }

    if (queuectl_given(q, "not-attempted")) {
        queuectl_buf_member_json(&entry, "attempted", "false");
    }

    if (reason && queuectl_buf_member_text(&entry, "reason", reason) == -1) {
        rc = queuectl_usage(q, "--reason must be valid UTF-8");

    } else {
        queuectl_buf_member(&entry, "receiptHandle");
        rc = queuectl_receipts_all(q, path, entry.data);
    }

    queuectl_buf_free(&entry);

    return rc;
}


static queuectl_exit_e
queuectl_receipts_all(queuectl_t *q, const char *path, const char *entry)
{
    queuectl_exit_e      rc;
    queuectl_receipts_t  rs = { .entry = entry };
    queuectl_settling_t  how = queuectl_receipts_acks;

    how.path = path;

    rc = queuectl_handles_read(q, &rs.handles, 0);
    rc = rc ? rc : queuectl_settle(q, &how, &rs, rs.handles.n, 1);

    queuectl_strings_free(&rs.handles);

    return rc;
}


queuectl_exit_e
queuectl_receipts_send(queuectl_t *q, queuectl_strings_t *handles)
{
    queuectl_receipts_t  rs = { .handles = *handles };

    return queuectl_settle(q, &queuectl_receipts_acks, &rs, handles->n, 0);
}


queuectl_exit_e
queuectl_receipts_check(queuectl_t *q, queuectl_strings_t *handles,
    queuectl_span_t answer)
{
    queuectl_receipts_t  rs = { .handles = *handles };

    static const queuectl_settling_t  how = {
        .member = "ackResults", .result = queuectl_receipts_result
    };

    return queuectl_settle_check(q, &how, &rs, handles->n, answer);
}


void
queuectl_receipts_undo(queuectl_t *q, queuectl_span_t messages, size_t first)
{
    size_t               i;
    queuectl_buf_t       body = { 0 };
    queuectl_span_t      message = { 0 }, handle;
    queuectl_answer_t    a;
    queuectl_request_t   r = {
        .method = "POST", .path = "/v1/receipts/visibility", .body = &body,
        .public = 1, .finish = 1, .no_retry = 1
    };
    queuectl_receipts_t  rs = {
        .entry = "{\"visibilityTimeoutSeconds\":0,\"attempted\":false,"
                 "\"receiptHandle\":"
    };

    for (i = 0; queuectl_json_next(messages, &message); i++) {
        if (i >= first
            && queuectl_json_member(message, "receiptHandle", &handle))
        {
            queuectl_strings_add(&rs.handles, handle);
        }
    }

    (void) queuectl_receipts_write(&rs, 0, rs.handles.n, &body);

    if (queuectl_http_send(q, &r, &a) != QUEUECTL_OK) {
        queuectl_note(q, "could not release the unwritten messages; they "
                         "return after their visibility timeout");
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);
    queuectl_strings_free(&rs.handles);
}


static size_t
queuectl_receipts_write(void *data, size_t from, size_t most,
    queuectl_buf_t *body)
{
    queuectl_receipts_t  *rs = data;

    size_t  i;

    queuectl_buf_text(body, rs->entry ? "{\"entries\":["
                                      : "{\"receiptHandles\":[");

    if (most > QUEUECTL_RECEIPTS_CALL) {
        most = QUEUECTL_RECEIPTS_CALL;
    }

    for (i = from; i < rs->handles.n && i - from < most; i++) {
        queuectl_buf_print(body, "%s%s%s%s", i > from ? "," : "",
                           rs->entry ? rs->entry : "", rs->handles.items[i],
                           rs->entry ? "}" : "");
    }

    queuectl_buf_text(body, "]}");

    return i - from;
}


static void
queuectl_receipts_result(void *data, size_t i, queuectl_span_t result,
    queuectl_settled_t *s)
{
    queuectl_receipts_t  *rs = data;

    s->failed = !queuectl_json_member_true(result, "ok");

    if (!queuectl_json_member_text(result, "error", &s->result)) {
        queuectl_buf_text(&s->result, s->failed ? "failed" : "ok");
    }

    s->why = strcmp(s->result.data, "receipt_handle_stale") == 0
             ? "stale receipt handle" : "acknowledgement rejected";

    queuectl_buf_add(&s->name, rs->handles.items[i] + 1,
                     strlen(rs->handles.items[i]) - 2);
}
