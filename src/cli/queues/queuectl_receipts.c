
/* Handles: acknowledge, extend, release; ten a call. */

#include "../text/queuectl_json.h"
#include "queuectl_queues.h"
#include "../text/queuectl_out.h"
#include "../core/queuectl_settle.h"

#include <string.h>


#define QUEUECTL_RECEIPTS_CALL  10


static queuectl_exit_e queuectl_receipts_ack(queuectl_t *q);
static queuectl_exit_e queuectl_receipts_visibility(queuectl_t *q);
static queuectl_exit_e queuectl_receipts_all(queuectl_t *q,
    queuectl_receipts_t *rs);
static size_t queuectl_receipts_write(void *data, size_t from, size_t most,
    queuectl_buf_t *body);
static void queuectl_receipts_result(void *data, size_t i,
    queuectl_span_t result, queuectl_settled_t *s);


static const queuectl_flag_t  queuectl_receipts_visibility_flags[] = {
    { "visibility-timeout", 't', QUEUECTL_SECONDS, "TIME",
      "New timeout from now, 0-12h; 0 releases the message (required)" },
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
      "  queuectl change-visibility AQAAAH8... --visibility-timeout 5m\n"
      "  queuectl change-visibility AQAAAH8... --visibility-timeout 0\n",
      queuectl_receipts_visibility_flags, queuectl_receipts_visibility },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_receipts_ack(queuectl_t *q)
{
    queuectl_receipts_t  rs;

    memset(&rs, 0, sizeof(queuectl_receipts_t));
    rs.seconds = -1;

    return queuectl_receipts_all(q, &rs);
}


static queuectl_exit_e
queuectl_receipts_visibility(queuectl_t *q)
{
    queuectl_receipts_t  rs;

    if (!queuectl_given(q, "visibility-timeout")) {
        return queuectl_usage(q, "--visibility-timeout TIME is required");
    }

    memset(&rs, 0, sizeof(queuectl_receipts_t));
    rs.seconds = queuectl_number(q, "visibility-timeout", 0);

    return queuectl_receipts_all(q, &rs);
}


static queuectl_exit_e
queuectl_receipts_all(queuectl_t *q, queuectl_receipts_t *rs)
{
    queuectl_exit_e  rc;

    rs->shown = 1;
    rc = queuectl_receipts_read(q, rs, 0);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_receipts_send(q, rs);
    }

    queuectl_receipts_free(rs);

    return rc;
}


queuectl_exit_e
queuectl_receipts_send(queuectl_t *q, queuectl_receipts_t *rs)
{
    queuectl_settling_t  s;

    s.path = rs->seconds < 0 ? "/v1/receipts/ack" : "/v1/receipts/visibility";
    s.member = "results";
    s.heading = "HANDLE";
    s.public = 1;
    s.write = queuectl_receipts_write;
    s.result = queuectl_receipts_result;

    return queuectl_settle(q, &s, rs, rs->n, rs->shown);
}


queuectl_exit_e
queuectl_receipts_check(queuectl_t *q, queuectl_receipts_t *rs,
    queuectl_span_t answer)
{
    static const queuectl_settling_t  how = {
        .member = "ackResults", .result = queuectl_receipts_result
    };

    return queuectl_settle_check(q, &how, rs, rs->n, answer);
}


static size_t
queuectl_receipts_write(void *data, size_t from, size_t most,
    queuectl_buf_t *body)
{
    queuectl_receipts_t  *rs = data;

    size_t  i;

    queuectl_buf_text(body, rs->seconds < 0 ? "{\"receiptHandles\":["
                                            : "{\"entries\":[");

    if (most > QUEUECTL_RECEIPTS_CALL) {
        most = QUEUECTL_RECEIPTS_CALL;
    }

    for (i = from; i < rs->n && i - from < most; i++) {
        if (i > from) {
            queuectl_buf_text(body, ",");
        }

        if (rs->seconds < 0) {
            queuectl_buf_text(body, rs->handles[i]);

        } else {
            queuectl_buf_print(body, "{\"receiptHandle\":%s,"
                               "\"visibilityTimeoutSeconds\":%lld}",
                               rs->handles[i], rs->seconds);
        }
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

    queuectl_buf_add(&s->name, rs->handles[i] + 1,
                     strlen(rs->handles[i]) - 2);
}
