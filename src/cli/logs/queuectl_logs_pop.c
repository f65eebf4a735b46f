
/* logs pop: messages are printed, then perhaps acknowledged. */

#include "../core/queuectl_fields.h"
#include "queuectl_logs.h"
#include "../text/queuectl_json.h"
#include "queuectl_logs_ack.h"
#include "../core/queuectl_settle.h"

#include <string.h>


/* of a longer wait: proxies do not let a call wait for ever */

#define QUEUECTL_LOGS_POP_WAIT  20


static queuectl_exit_e queuectl_logs_pop(queuectl_t *q);
static queuectl_exit_e queuectl_logs_pop_path(queuectl_t *q,
    queuectl_buf_t *path);
static queuectl_exit_e queuectl_logs_pop_from(queuectl_t *q,
    queuectl_buf_t *path);
static queuectl_exit_e queuectl_logs_pop_all(queuectl_t *q, const char *path,
    long long *got);
static queuectl_exit_e queuectl_logs_pop_call(queuectl_t *q, const char *path,
    long long wait, long long *n);
static queuectl_exit_e queuectl_logs_pop_messages(queuectl_t *q,
    queuectl_span_t answer, long long *n);


static const queuectl_flag_t  queuectl_logs_pop_flags[] = {
    { "group", 'g', QUEUECTL_TEXT, "GROUP",
      "Consumer group (default: the one that pops without a group share)" },
    { "partition", 0, QUEUECTL_TEXT, "PARTITION", "Use only this partition" },
    { "batch", 0, QUEUECTL_NUMBER, "N",
      "Messages per request, 1-1000 (default: 1; with --all: 1000)" },
    { "partitions", 0, QUEUECTL_NUMBER, "N",
      "Partitions per request, 1-1000 (default: 1; with --all: 100)" },
    { "wait", 'w', QUEUECTL_SECONDS, "TIME",
      "Time to wait for the first message (default: 0)" },
    { "lease", 0, QUEUECTL_SECONDS, "TIME",
      "Lease duration (default: the queue's setting)" },
    { "from", 0, QUEUECTL_TEXT, "WHEN",
      "Start of a new group: now, beginning, a timestamp or an age" },
    { "ack", 'a', QUEUECTL_SWITCH, NULL,
      "Acknowledge messages after printing them" },
    { "all", 0, QUEUECTL_SWITCH, NULL,
      "Repeat until no messages remain; requires --ack" },
    QUEUECTL_LOGS_FORM,
    QUEUECTL_FLAG_YES_TO_PIPE,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_pop_commands[] = {
    { "logs", "pop", "QUEUE", 1, 1, QUEUECTL_LOGS_API,
      "Pop messages and print them with their handles",
      "Unacknowledged messages are redelivered when their lease expires.\n"
      "WHEN is a timestamp such as 2026-08-01T12:00:00Z or an age such as\n"
      "2h.\n\n"
      QUEUECTL_ACK_HELP
      "  queuectl logs pop orders --group billing --batch 10 --wait 20s\n"
      "  queuectl logs pop orders --group audit --from 2h\n"
      "  queuectl logs pop orders --group copy --all --ack --json > "
      "orders.jsonl\n",
      queuectl_logs_pop_flags, queuectl_logs_pop },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_pop(queuectl_t *q)
{
    long long        got;
    queuectl_buf_t   path = { 0 };
    queuectl_exit_e  rc;

    rc = queuectl_logs_message_form(q);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    if (queuectl_given(q, "all") && !queuectl_given(q, "ack")) {
        return queuectl_usage(q, "--all requires --ack, because unacknowledged "
                                 "messages are redelivered");
    }

    got = 0;

    if (queuectl_given(q, "ack")
        && (queuectl_given(q, "all") || queuectl_number(q, "batch", 1) > 1))
    {
        rc = queuectl_settle_check_stdout(q);
    }

    rc = rc ? rc : queuectl_logs_pop_path(q, &path);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_logs_pop_all(q, path.data, &got);
    }

    if (queuectl_given(q, "all") && (rc == QUEUECTL_OK || got)) {
        queuectl_note(q, "%lld %s popped and acknowledged", got,
                      got == 1 ? "message" : "messages");

    } else if (rc == QUEUECTL_OK && got == 0) {
        queuectl_note(q, "no messages");
    }

    queuectl_buf_free(&path);

    return rc;
}


static queuectl_exit_e
queuectl_logs_pop_path(queuectl_t *q, queuectl_buf_t *path)
{
    int          all;
    const char  *partition;

    partition = queuectl_text(q, "partition");
    all = queuectl_given(q, "all");

    if (partition && partition[0] == '\0') {
        return queuectl_usage(q, "--partition must not be empty");
    }

    queuectl_logs_path(path, "pop/queue/", q->arguments[0],
                       partition ? "/partition/" : "", partition, NULL);
    queuectl_buf_print(path, "?batch=%lld&partitions=%lld&leaseSeconds=%lld",
                       queuectl_number(q, "batch", all ? 1000 : 1),
                       queuectl_number(q, "partitions", all ? 100 : 1),
                       queuectl_number(q, "lease", 0));
    queuectl_path_query(path, "consumerGroup",
                        queuectl_logs_api_group(queuectl_text(q, "group")));

    return queuectl_logs_pop_from(q, path);
}


static queuectl_exit_e
queuectl_logs_pop_from(queuectl_t *q, queuectl_buf_t *path)
{
    const char       *from;
    queuectl_buf_t    time = { 0 };
    queuectl_exit_e   rc;

    from = queuectl_text(q, "from");

    if (from == NULL) {
        return QUEUECTL_OK;
    }

    if (!queuectl_given(q, "group")) {
        return queuectl_usage(q, "--from requires --group; pops without a "
                                 "group start at the oldest message");
    }

    if (strcmp(from, "beginning") == 0) {
        queuectl_path_query(path, "subscriptionMode", "all");
        return QUEUECTL_OK;
    }

    rc = strcmp(from, "now") == 0 ? QUEUECTL_OK
                                  : queuectl_fields_time(q, "from", &time);

    queuectl_path_query(path, "subscriptionFrom", time.len ? time.data : from);

    queuectl_buf_free(&time);

    return rc;
}


/* only for the first message it waits, a call after the other */

static queuectl_exit_e
queuectl_logs_pop_all(queuectl_t *q, const char *path, long long *got)
{
    long long        n, left, wait;
    queuectl_exit_e  rc;

    left = queuectl_number(q, "wait", 0);

    do {
        wait = left > QUEUECTL_LOGS_POP_WAIT ? QUEUECTL_LOGS_POP_WAIT : left;

        rc = queuectl_logs_pop_call(q, path, wait, &n);
        *got += rc == QUEUECTL_OK || !queuectl_given(q, "ack") ? n : 0;

        if (queuectl_interrupts()) {
            return rc ? rc : QUEUECTL_INTERRUPTED;
        }

        left = n ? 0 : left - wait;

    } while (rc == QUEUECTL_OK
             && (n ? queuectl_given(q, "all") : left > 0));

    return rc;
}


static queuectl_exit_e
queuectl_logs_pop_call(queuectl_t *q, const char *path, long long wait,
    long long *n)
{
    queuectl_buf_t      whole = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a;
    queuectl_request_t  r = { .method = "GET", .wait = wait };

    *n = 0;
    queuectl_buf_text(&whole, path);

    if (wait > 0) {
        queuectl_buf_print(&whole, "&wait=true&timeout=%lld", wait * 1000);
    }

    r.path = whole.data;
    r.patient = queuectl_given(q, "all");

    rc = queuectl_http_call(q, &r, &a);

    /* 204: there is none */

    if (rc == QUEUECTL_OK && a.json.len) {
        rc = queuectl_logs_pop_messages(q, a.json, n);
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&whole);

    return rc;
}


static queuectl_exit_e
queuectl_logs_pop_messages(queuectl_t *q, queuectl_span_t answer, long long *n)
{
    queuectl_exit_e       rc;
    queuectl_span_t       messages, message = { 0 };
    queuectl_logs_acks_t  acks = { 0 };

    if (!queuectl_required(answer, "messages", &messages)) {
        return QUEUECTL_FAILED;
    }

    rc = QUEUECTL_OK;

    while (rc == QUEUECTL_OK && queuectl_json_next(messages, &message)) {
        if (!queuectl_logs_acks_message(&acks, message)) {
            queuectl_error("the response has a message without a lease");
            rc = QUEUECTL_FAILED;
            break;
        }

        rc = queuectl_logs_message(q, message);
        *n += rc == QUEUECTL_OK;
    }

    /* what could not be written is not acknowledged: it comes again */

    if (queuectl_out_flush() != QUEUECTL_OK) {
        rc = QUEUECTL_FAILED;

    } else if (rc == QUEUECTL_OK && queuectl_given(q, "ack")) {
        rc = queuectl_settle_printed(rc, queuectl_logs_acks_send(q, &acks));
    }

    queuectl_logs_acks_free(&acks);

    return rc;
}
