
/* subs pull: messages are printed, then perhaps acknowledged. */

#include "queuectl_subs.h"
#include "../text/queuectl_json.h"
#include "../core/queuectl_settle.h"


/* what one call gives, and how long it waits */

#define QUEUECTL_SUBS_PULL_CALL  1000
#define QUEUECTL_SUBS_PULL_WAIT  20


typedef struct {
    long long             most;
    long long             got;
    long long             wait;         /* seconds that are left */
} queuectl_subs_pull_t;


static queuectl_exit_e queuectl_subs_pull(queuectl_t *q);
static queuectl_exit_e queuectl_subs_pull_all(queuectl_t *q,
    queuectl_subs_pull_t *p);
static queuectl_exit_e queuectl_subs_pull_call(queuectl_t *q,
    queuectl_subs_pull_t *p, int *n);
static queuectl_exit_e queuectl_subs_pull_messages(queuectl_t *q,
    queuectl_span_t answer, int *n);


static const queuectl_flag_t  queuectl_subs_pull_flags[] = {
    { "max", 'n', QUEUECTL_NUMBER, "N",
      "Maximum number of messages (default: 1)" },
    { "wait", 'w', QUEUECTL_SECONDS, "TIME",
      "Time to wait for the first message (default: 0)" },
    { "ack", 'a', QUEUECTL_SWITCH, NULL,
      "Acknowledge messages after printing them" },
    { "raw", 'r', QUEUECTL_SWITCH, NULL,
      "Print only the data, byte for byte" },
    { "lines", 'l', QUEUECTL_SWITCH, NULL,
      "Print only the data, with a newline after each message" },
    QUEUECTL_FLAG_YES_TO_PIPE,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_subs_pull_commands[] = {
    { "subs", "pull", "SUBSCRIPTION", 1, 1, QUEUECTL_API,
      "Pull messages and print them with their ack ids",
      "An unacknowledged message is redelivered when its deadline expires.\n\n"
      QUEUECTL_ACK_HELP
      "  queuectl subs pull billing --max 10 --wait 20s\n"
      "  queuectl subs pull photos --ack --raw > photo.jpeg\n"
      "  queuectl subs pull billing --max 100000 --ack --json > "
      "messages.jsonl\n"
      "  queuectl topics publish copy --jsonl --file messages.jsonl\n",
      queuectl_subs_pull_flags, queuectl_subs_pull },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_subs_pull(queuectl_t *q)
{
    queuectl_exit_e       rc;
    queuectl_subs_pull_t  p = { 0 };

    if ((q->json != 0) + queuectl_given(q, "raw") + queuectl_given(q, "lines")
        > 1)
    {
        return queuectl_usage(q, "--json, --raw and --lines cannot be "
                                 "combined");
    }

    if (queuectl_number(q, "max", 1) == 0) {
        return queuectl_usage(q, "--max must be at least 1");
    }

    p.most = queuectl_number(q, "max", 1);
    p.wait = queuectl_number(q, "wait", 0);

    rc = (queuectl_given(q, "ack") && p.most > 1)
         ? queuectl_settle_check_stdout(q) : QUEUECTL_OK;
    rc = rc ? rc : queuectl_subs_pull_all(q, &p);

    if (rc == QUEUECTL_OK && p.got == 0) {
        queuectl_note(q, "no messages");
    }

    return rc;
}


static queuectl_exit_e
queuectl_subs_pull_all(queuectl_t *q, queuectl_subs_pull_t *p)
{
    int              n;
    long long        waited;
    queuectl_exit_e  rc;

    do {
        waited = p->wait;
        rc = queuectl_subs_pull_call(q, p, &n);
        p->got += n;

        if (queuectl_interrupts()) {
            return rc ? rc : QUEUECTL_INTERRUPTED;
        }

        /* only for the first message it waits, a call after the other; the
           last of them does not wait */

        p->wait = n || waited < QUEUECTL_SUBS_PULL_WAIT ? 0
                  : waited - QUEUECTL_SUBS_PULL_WAIT;

    } while (rc == QUEUECTL_OK && p->got < p->most && (n || waited));

    return rc;
}


static queuectl_exit_e
queuectl_subs_pull_call(queuectl_t *q, queuectl_subs_pull_t *p, int *n)
{
    long long           left;
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "POST", .pubsub = 1, .kind = "subscriptions",
        .name = q->arguments[0], .path = ":pull", .body = &body
    };

    *n = 0;
    left = p->most - p->got;

    queuectl_buf_print(&body, "{\"maxMessages\":%lld%s}",
                       left < QUEUECTL_SUBS_PULL_CALL
                       ? left : QUEUECTL_SUBS_PULL_CALL,
                       p->wait ? "" : ",\"returnImmediately\":true");

    /* how long the server waits is its own affair: for less we go away, which
       takes no messages, and the last call says whether it is there at all */

    if (p->wait < QUEUECTL_SUBS_PULL_WAIT) {
        r.limit = p->wait;

    } else {
        r.wait = QUEUECTL_SUBS_PULL_WAIT;
    }

    rc = queuectl_http_send(q, &r, &a);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_subs_pull_messages(q, a.json, n);

    } else if (r.limit && a.code == CURLE_OPERATION_TIMEDOUT) {
        rc = QUEUECTL_OK;

    } else {
        rc = queuectl_http_failed(q, &a);
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_subs_pull_messages(queuectl_t *q, queuectl_span_t answer, int *n)
{
    queuectl_exit_e     rc;
    queuectl_span_t     messages, received = { 0 }, id;
    queuectl_strings_t  ids = { 0 };

    if (!queuectl_json_is_object(answer)) {
        queuectl_error("the pull response is not a JSON object");
        return QUEUECTL_FAILED;
    }

    /* where there are none there is no such member */

    messages = queuectl_json_get(answer, "receivedMessages");
    rc = QUEUECTL_OK;

    while (rc == QUEUECTL_OK && queuectl_json_next(messages, &received)) {
        id = queuectl_json_get(received, "ackId");

        if (!queuectl_json_is_string(id)) {
            queuectl_error("the response has a message without an ack id");
            rc = QUEUECTL_FAILED;
            break;
        }

        rc = queuectl_subs_print(q, received);

        if (rc == QUEUECTL_OK) {
            queuectl_strings_add(&ids, id);
        }
    }

    *n = ids.n;

    /* what could not be written is not acknowledged: it comes again */

    if (queuectl_out_flush() != QUEUECTL_OK) {
        rc = QUEUECTL_FAILED;

    } else if (queuectl_given(q, "ack") && ids.n) {
        rc = queuectl_settle_printed(rc, queuectl_subs_settle(q, &ids, -1, 1));
    }

    queuectl_strings_free(&ids);

    return rc;
}
