
/* Ack ids of topics: acknowledge, extend, give back; a thousand a call. */

#include "queuectl_subs.h"
#include "../text/queuectl_json.h"


/* a body has a MiB at most, and an id some 150 bytes */

#define QUEUECTL_SUBS_ACK_CALL  1000


static queuectl_exit_e queuectl_subs_ack(queuectl_t *q);
static queuectl_exit_e queuectl_subs_ack_extend(queuectl_t *q);
static queuectl_exit_e queuectl_subs_ack_nack(queuectl_t *q);
static queuectl_exit_e queuectl_subs_ack_all(queuectl_t *q, long long seconds,
    const char *done);
static void queuectl_subs_ack_write(char **ids, size_t n, long long seconds,
    queuectl_buf_t *body);
static size_t queuectl_subs_ack_late(queuectl_answer_t *a);


static const queuectl_flag_t  queuectl_subs_ack_extend_flags[] = {
    { "deadline", 't', QUEUECTL_SECONDS, "TIME",
      "New deadline from now, 1s-10m (required)" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_subs_ack_commands[] = {
    { "subs", "ack", "SUBSCRIPTION ACKID...", 2, -1, QUEUECTL_API,
      "Acknowledge messages by ack id",
      "Pass \"-\" to read ack ids from stdin, one per line. With\n"
      "exactly-once delivery, expired ids are reported, the others are still\n"
      "acknowledged and the exit code is 1. Other subscriptions do not\n"
      "report expired ids.\n\n"
      "  queuectl subs ack billing AQ...\n"
      "  queuectl subs pull billing --json | jq -r .ackId | queuectl subs ack "
      "billing -\n",
      NULL, queuectl_subs_ack },

    { "subs", "extend", "SUBSCRIPTION ACKID...", 2, -1, QUEUECTL_API,
      "Extend acknowledgement deadlines",
      "  queuectl subs extend billing AQ... --deadline 5m\n",
      queuectl_subs_ack_extend_flags, queuectl_subs_ack_extend },

    { "subs", "nack", "SUBSCRIPTION ACKID...", 2, -1, QUEUECTL_API,
      "Release messages for redelivery",
      "  queuectl subs nack billing AQ...\n",
      NULL, queuectl_subs_ack_nack },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_subs_ack(queuectl_t *q)
{
    return queuectl_subs_ack_all(q, -1, "acknowledged");
}


static queuectl_exit_e
queuectl_subs_ack_nack(queuectl_t *q)
{
    return queuectl_subs_ack_all(q, 0, "released");
}


static queuectl_exit_e
queuectl_subs_ack_extend(queuectl_t *q)
{
    if (queuectl_number(q, "deadline", 0) == 0) {
        return queuectl_usage(q, "--deadline TIME is required and must be at "
                                 "least 1s");
    }

    return queuectl_subs_ack_all(q, queuectl_number(q, "deadline", 0),
                                 "extended");
}


static queuectl_exit_e
queuectl_subs_ack_all(queuectl_t *q, long long seconds, const char *done)
{
    queuectl_exit_e     rc;
    queuectl_strings_t  ids = { 0 };

    rc = queuectl_handles_read(q, &ids, 1);
    rc = rc ? rc : queuectl_subs_settle(q, &ids, seconds, 0);

    if (rc == QUEUECTL_OK) {
        queuectl_note(q, "%zu %s", ids.n, done);
    }

    queuectl_strings_free(&ids);

    return rc;
}


static void
queuectl_subs_ack_write(char **ids, size_t n, long long seconds,
    queuectl_buf_t *body)
{
    size_t  i;

    queuectl_buf_clear(body);
    queuectl_buf_text(body, "{\"ackIds\":[");

    for (i = 0; i < n; i++) {
        queuectl_buf_print(body, "%s%s", i ? "," : "", ids[i]);
    }

    queuectl_buf_text(body, "]");

    if (seconds >= 0) {
        queuectl_buf_member_number(body, "ackDeadlineSeconds", seconds);
    }

    queuectl_buf_text(body, "}");
}


queuectl_exit_e
queuectl_subs_settle(queuectl_t *q, queuectl_strings_t *ids, long long seconds,
    int printed)
{
    size_t              from, n, late;
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc, worst;
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "POST", .pubsub = 1, .kind = "subscriptions",
        .name = q->arguments[0], .body = &body,
        .path = seconds < 0 ? ":acknowledge" : ":modifyAckDeadline"
    };

    /* what has been printed is not to come again because of a Ctrl-C */

    r.finish = printed;
    r.patient = printed;

    rc = worst = QUEUECTL_OK;

    for (from = 0; from < ids->n && rc == QUEUECTL_OK; from += n) {
        n = ids->n - from;
        n = n < QUEUECTL_SUBS_ACK_CALL ? n : QUEUECTL_SUBS_ACK_CALL;

        queuectl_subs_ack_write(ids->items + from, n, seconds, &body);

        if (queuectl_http_send(q, &r, &a) != QUEUECTL_OK) {
            late = a.status == 400 ? queuectl_subs_ack_late(&a) : 0;
            rc = late ? QUEUECTL_OK : queuectl_http_failed(q, &a);
            worst = rc ? rc : QUEUECTL_FAILED;
        }

        queuectl_http_free(&a);
    }

    queuectl_buf_free(&body);

    return worst;
}


/* how many of a call came too late, where it says so: the others are done */

static size_t
queuectl_subs_ack_late(queuectl_answer_t *a)
{
    size_t           n;
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  details, detail = { 0 }, metadata, id, why;

    details = queuectl_json_get(queuectl_json_get(a->json, "error"), "details");
    n = 0;

    while (queuectl_json_next(details, &detail)) {
        id.data = NULL;
        metadata = queuectl_json_get(detail, "metadata");

        while (queuectl_json_next_member(metadata, &id, &why)) {
            queuectl_buf_clear(&text);
            queuectl_json_text(why, &text);
            queuectl_buf_text(&text, ": ");
            queuectl_json_text(id, &text);
            queuectl_error("ack id expired; the message may be redelivered: %s",
                           text.data);
            n++;
        }
    }

    queuectl_buf_free(&text);

    return n;
}
