
/* Asks before a shorter retention removes messages or finished jobs. */

#include "queuectl_retention.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"


/* The server rejects a retention that is too short for a longer delay. */
#define QUEUECTL_SHORT_DELAY_SECONDS  900


/* frees "loss" */

static queuectl_exit_e
queuectl_retention_ask(queuectl_t *q, queuectl_buf_t *loss)
{
    queuectl_error("warning: %s.", loss->data);
    queuectl_buf_free(loss);

    return queuectl_confirm(q, "Change the retention of %s in %s?",
                            q->arguments[0], queuectl_scope_name(q));
}


queuectl_exit_e
queuectl_retention_confirm_unread(queuectl_t *q)
{
    queuectl_buf_t  loss = { 0 };

    queuectl_buf_print(&loss, "cannot read the age of the messages in %s. A "
                              "shorter retention immediately removes older "
                              "ones", q->arguments[0]);

    return queuectl_retention_ask(q, &loss);
}


queuectl_exit_e
queuectl_retention_read(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a)
{
    if (queuectl_http_send(q, r, a) == QUEUECTL_OK) {
        return QUEUECTL_OK;
    }

    if (a->status != 403) {
        return queuectl_http_failed(q, a);
    }

    queuectl_http_free(a);

    return queuectl_retention_confirm_unread(q);
}


queuectl_exit_e
queuectl_retention_confirm(queuectl_t *q, queuectl_span_t counts,
    long long before, long long after)
{
    long long       next_expiry, delayed;
    queuectl_buf_t  loss = { 0 };

    if (after >= before) {
        return QUEUECTL_OK;
    }

    if (!queuectl_json_is_object(counts)) {
        return queuectl_retention_confirm_unread(q);
    }

    if (queuectl_json_member_number(counts, "nextExpiryInSeconds", &next_expiry)
        && before - next_expiry >= after)
    {
        queuectl_buf_print(&loss, "the oldest message in %s is ",
                           q->arguments[0]);
        queuectl_buf_seconds(&loss, before - next_expiry);
        queuectl_buf_text(&loss, " old. This update immediately removes all "
                                 "messages that are older than ");

    } else if (after <= QUEUECTL_SHORT_DELAY_SECONDS
               && queuectl_json_member_number(counts, "delayed", &delayed)
               && delayed > 0)
    {
        queuectl_buf_print(&loss, "%s has delayed messages. They expire before "
                                  "they are due if their delay is at least ",
                           q->arguments[0]);

    } else {
        return QUEUECTL_OK;
    }

    queuectl_buf_seconds(&loss, after);

    return queuectl_retention_ask(q, &loss);
}


queuectl_exit_e
queuectl_retention_confirm_shorter(queuectl_t *q, const char *what,
    long long before, long long after)
{
    queuectl_buf_t  loss = { 0 };

    if (after >= before) {
        return QUEUECTL_OK;
    }

    queuectl_buf_print(&loss, "this update immediately removes all %s", what);

    if (after > 0) {
        queuectl_buf_text(&loss, " that are older than ");
        queuectl_buf_seconds(&loss, after);
    }

    return queuectl_retention_ask(q, &loss);
}
