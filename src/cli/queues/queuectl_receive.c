
/* receive and drain: messages are printed, then perhaps acknowledged. */

#include "../core/queuectl_http.h"
#include "../text/queuectl_json.h"
#include "queuectl_queues.h"
#include "../text/queuectl_out.h"
#include "../core/queuectl_settle.h"

#include <limits.h>
#include <signal.h>
#include <unistd.h>


#define QUEUECTL_RECEIVE_CALL  10
#define QUEUECTL_RECEIVE_WAIT  20


typedef struct {
    long long             most;
    long long             got;
    long long             wait;         /* -1: the queue's own */
    int                   ack;
    int                   patient;
    int                   separate;     /* acks need their own requests */
    queuectl_strings_t    printed;      /* to be acknowledged next */
    queuectl_progress_t   progress;
} queuectl_receive_t;


static queuectl_exit_e queuectl_receive(queuectl_t *q);
static queuectl_exit_e queuectl_receive_drain(queuectl_t *q);
static queuectl_exit_e queuectl_receive_all(queuectl_t *q,
    queuectl_receive_t *re);
static queuectl_exit_e queuectl_receive_call(queuectl_t *q,
    queuectl_receive_t *re, int *n);
static queuectl_exit_e queuectl_receive_send(queuectl_t *q,
    queuectl_receive_t *re, queuectl_answer_t *a);
static queuectl_exit_e queuectl_receive_ack(queuectl_t *q,
    queuectl_receive_t *re, queuectl_exit_e rc);
static queuectl_exit_e queuectl_receive_messages(queuectl_t *q,
    queuectl_receive_t *re, queuectl_span_t answer, int *n);
static queuectl_exit_e queuectl_receive_unwritten(queuectl_t *q,
    queuectl_span_t messages, size_t first);


static const queuectl_flag_t  queuectl_receive_flags[] = {
    { "max", 'n', QUEUECTL_NUMBER, "N",
      "Maximum number of messages (default: 1)" },
    { "wait", 'w', QUEUECTL_SECONDS, "TIME",
      "Time to wait for the first message (default: the queue's setting)" },
    { "visibility-timeout", 't', QUEUECTL_SECONDS, "TIME",
      "Time to hide the messages, 0-12h (default: the queue's setting)" },
    { "ack", 'a', QUEUECTL_SWITCH, NULL,
      "Acknowledge messages after printing them" },
    { "raw", 'r', QUEUECTL_SWITCH, NULL,
      "Print only bodies, each followed by a newline" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_receive_drain_flags[] = {
    { "max", 'n', QUEUECTL_NUMBER, "N",
      "Maximum number of messages (default: all)" },
    { "raw", 'r', QUEUECTL_SWITCH, NULL,
      "Print only bodies, each followed by a newline" },
    QUEUECTL_FLAG_YES_TO_PIPE,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_receive_peek_flags[] = {
    { "max", 'n', QUEUECTL_NUMBER, "N",
      "Maximum number of messages (default: 10)" },
    { "state", 's', QUEUECTL_TEXT, "STATE",
      "visible (default), delayed, inFlight, running, retrying or finished" },
    QUEUECTL_FLAG_FULL,
    { "raw", 'r', QUEUECTL_SWITCH, NULL,
      "Print only bodies, each followed by a newline" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_receive_commands[] = {
    { NULL, "receive", "QUEUE", 1, 1, QUEUECTL_API,
      "Receive messages and their receipt handles",
      "An unacknowledged message becomes visible again when its visibility\n"
      "timeout expires.\n\n"
      "--ack acknowledges messages once they are written to stdout, even if\n"
      "that is a pipe.\n\n"
      "  queuectl receive orders --max 10 --wait 20s\n"
      "  queuectl receive orders --ack --raw\n"
      "  queuectl receive orders --json | jq -r .receiptHandle\n",
      queuectl_receive_flags, queuectl_receive },

    { NULL, "drain", "QUEUE", 1, 1, QUEUECTL_API,
      "Receive and acknowledge all visible messages",
      "Each batch is acknowledged after it is written to stdout. If that is a\n"
      "pipe or a socket, the command requires --yes. If a write fails, the\n"
      "unwritten messages are released without using an attempt.\n\n"
      "To discard messages instead, use queuectl queues purge. Exits with 1\n"
      "if a message stays in the queue because its body is lost.\n\n"
      "  queuectl drain orders --json > orders.jsonl\n"
      "  queuectl send copy --jsonl --file orders.jsonl\n",
      queuectl_receive_drain_flags, queuectl_receive_drain },

    { NULL, "peek", "QUEUE", 1, 1, QUEUECTL_API,
      "Show messages without receiving them",
      "A message in flight is either running, or retrying: it waits for its\n"
      "next attempt. Every --state also accepts waiting for retrying. A\n"
      "request that queues_enqueue stored is shown as one row. Finished\n"
      "jobs are listed newest first, if the queue has --finished-retention.\n\n"
      "  queuectl peek inbox --full\n"
      "  queuectl peek orders --state retrying\n"
      "  queuectl peek orders --state inFlight --max 100\n",
      queuectl_receive_peek_flags, queuectl_peek },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_receive(queuectl_t *q)
{
    queuectl_exit_e     rc;
    queuectl_receive_t  re = { 0 };

    re.most = queuectl_number(q, "max", 1);
    re.wait = queuectl_number(q, "wait", -1);
    re.ack = queuectl_given(q, "ack");

    rc = queuectl_receive_form(q);
    rc = rc ? rc : queuectl_receive_all(q, &re);

    if (rc == QUEUECTL_OK && re.got == 0) {
        queuectl_note(q, "no messages");
        queuectl_stopped_note(q, 1);
    }

    return rc;
}


static queuectl_exit_e
queuectl_receive_drain(queuectl_t *q)
{
    long long           total;
    queuectl_exit_e     rc;
    queuectl_receive_t  re = { 0 };

    rc = queuectl_receive_form(q);
    rc = rc ? rc : queuectl_settle_check_stdout(q);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    re.most = queuectl_number(q, "max", LLONG_MAX);
    re.ack = 1;
    re.patient = 1;

    /* where messages go to a terminal, a bar would be in their midst */

    queuectl_progress_init(q, &re.progress, "messages", 0);
    re.progress.shown = re.progress.shown && !isatty(STDOUT_FILENO);

    if (re.progress.shown) {
        total = queuectl_queue_number(q, 1, "visible");
        re.progress.total = total < re.most ? total : re.most;
    }

    rc = queuectl_receive_all(q, &re);

    queuectl_progress_end(&re.progress);
    queuectl_note(q, "%lld %s received and acknowledged", re.got,
                  re.got == 1 ? "message" : "messages");

    if (rc == QUEUECTL_OK && re.got < re.most) {
        queuectl_stopped_note(q, 1);
        queuectl_withheld_warn(q);
    }

    return rc;
}


static queuectl_exit_e
queuectl_receive_all(queuectl_t *q, queuectl_receive_t *re)
{
    int              n;
    long long        waited;
    queuectl_exit_e  rc;

    do {
        waited = re->wait > QUEUECTL_RECEIVE_WAIT ? QUEUECTL_RECEIVE_WAIT
                 : re->wait;

        rc = queuectl_receive_call(q, re, &n);
        re->got += n;
        queuectl_progress(&re->progress, re->got, re->got);

        if (re->separate) {
            rc = queuectl_receive_ack(q, re, rc);
        }

        /* only for the first message it waits, a call after the other */

        re->wait = n || waited < 0 ? 0 : re->wait - waited;

    } while (rc == QUEUECTL_OK && !queuectl_interrupts() && re->got < re->most
             && (n || re->wait > 0));

    rc = queuectl_receive_ack(q, re, rc);

    return rc == QUEUECTL_OK && queuectl_interrupts() ? QUEUECTL_INTERRUPTED
                                                      : rc;
}


/* Acknowledges printed messages in their own request; rc: the status so far. */

static queuectl_exit_e
queuectl_receive_ack(queuectl_t *q, queuectl_receive_t *re, queuectl_exit_e rc)
{
    if (re->printed.n) {
        rc = queuectl_settle_printed(rc,
                                     queuectl_receipts_send(q, &re->printed));
        queuectl_strings_free(&re->printed);
    }

    return rc;
}


/* Acknowledges the previous messages, and receives and prints the next. */

static queuectl_exit_e
queuectl_receive_call(queuectl_t *q, queuectl_receive_t *re, int *n)
{
    queuectl_exit_e    rc, acked;
    queuectl_answer_t  a;

    *n = 0;
    rc = queuectl_receive_send(q, re, &a);

    /* a rate limit or another failure of the receive must not delay the acks */

    if (rc != QUEUECTL_OK && re->printed.n) {
        re->separate = 1;
        rc = queuectl_receive_ack(q, re, QUEUECTL_OK);

        /* a receive that fails can have applied the acks, which are now stale */

        if (rc != QUEUECTL_OK && a.status == 503) {
            rc = queuectl_http_failed(q, &a);
        }

        queuectl_http_free(&a);

        if (rc != QUEUECTL_OK || queuectl_interrupts()) {
            return rc;
        }

        rc = queuectl_receive_send(q, re, &a);
    }

    if (rc != QUEUECTL_OK) {
        rc = queuectl_http_failed(q, &a);

    } else {
        acked = queuectl_receipts_check(q, &re->printed, a.json);
        queuectl_strings_free(&re->printed);

        rc = queuectl_receive_messages(q, re, a.json, n);
        rc = rc ? rc : acked;
    }

    queuectl_http_free(&a);

    return rc;
}


static queuectl_exit_e
queuectl_receive_send(queuectl_t *q, queuectl_receive_t *re,
    queuectl_answer_t *a)
{
    size_t              i;
    long long           left, wait;
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_request_t  r = {
        .method = "POST", .kind = "queues", .name = q->arguments[0],
        .path = "/messages/receive", .body = &body
    };

    left = re->most - re->got;
    wait = re->wait > QUEUECTL_RECEIVE_WAIT ? QUEUECTL_RECEIVE_WAIT : re->wait;

    queuectl_buf_text(&body, "{");
    queuectl_buf_member_number(&body, "maxMessages",
                               left < QUEUECTL_RECEIVE_CALL ? left
                               : QUEUECTL_RECEIVE_CALL);

    if (wait >= 0) {
        queuectl_buf_member_number(&body, "waitSeconds", wait);
    }

    if (queuectl_given(q, "visibility-timeout")) {
        queuectl_buf_member_number(&body, "visibilityTimeoutSeconds",
                             queuectl_number(q, "visibility-timeout", 0));
    }

    for (i = 0; i < re->printed.n; i++) {
        queuectl_buf_text(&body, i ? "," : ",\"ack\":[");
        queuectl_buf_text(&body, re->printed.items[i]);
    }

    queuectl_buf_text(&body, re->printed.n ? "]}" : "}");

    r.wait = wait < 0 ? QUEUECTL_RECEIVE_WAIT : wait;
    r.patient = re->patient;
    r.no_retry = (re->printed.n != 0);

    /* Ctrl-C must not cause a redelivery of printed messages */

    r.finish = (re->printed.n != 0);

    rc = queuectl_http_send(q, &r, a);

    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_receive_messages(queuectl_t *q, queuectl_receive_t *re,
    queuectl_span_t answer, int *n)
{
    sigset_t         sigpipe, previous;
    queuectl_exit_e  rc;
    queuectl_span_t  messages, message = { 0 }, handle;

    rc = QUEUECTL_OK;

    if (!queuectl_required(answer, "messages", &messages)) {
        return QUEUECTL_FAILED;
    }

    /* SIGPIPE must not end the program before it has released the rest */

    sigemptyset(&sigpipe);
    sigaddset(&sigpipe, SIGPIPE);
    sigprocmask(SIG_BLOCK, &sigpipe, &previous);

    while (rc == QUEUECTL_OK && queuectl_json_next(messages, &message)) {

        if (!queuectl_json_member(message, "receiptHandle", &handle)
            || !queuectl_json_is_string(handle))
        {
            queuectl_error("the response has a message without a handle");
            rc = QUEUECTL_FAILED;
            break;
        }

        rc = queuectl_message_print(q, message);

        /* a reader can use each handle that it got, so count them exactly */

        if (!re->ack && !queuectl_out_written()) {
            break;
        }

        if (rc == QUEUECTL_OK) {
            queuectl_strings_add(&re->printed, handle);
            (*n)++;
        }
    }

    if (!queuectl_out_written()) {
        *n = re->ack ? 0 : *n;
        queuectl_strings_free(&re->printed);
        rc = queuectl_receive_unwritten(q, messages, (size_t) *n);

    } else if (!re->ack) {
        queuectl_strings_free(&re->printed);
    }

    sigprocmask(SIG_SETMASK, &previous, NULL);

    return rc;
}


/* Releases the messages that a failed or interrupted write left behind. */

static queuectl_exit_e
queuectl_receive_unwritten(queuectl_t *q, queuectl_span_t messages,
    size_t first)
{
    int       is_closed;
    sigset_t  pending;

    is_closed = sigpending(&pending) == 0 && sigismember(&pending, SIGPIPE);

    if (!is_closed) {
        (void) queuectl_out_flush();    /* reports the error */
    }

    queuectl_receipts_undo(q, messages, first);

    /* libcurl discards a pending SIGPIPE */

    if (is_closed) {
        raise(SIGPIPE);
    }

    return QUEUECTL_FAILED;
}
