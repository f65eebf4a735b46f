
/* Asks before a shorter retention removes messages or finished jobs. */

#include "queuectl_http.h"
#include "../text/queuectl_out.h"

#include <unistd.h>


/* Unlike a purge, an update must work in scripts that do not pass --yes. */

static int
queuectl_retention_may_ask(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}


queuectl_exit_e
queuectl_retention_confirm(queuectl_t *q, const queuectl_answer_t *current)
{
    long long       age, retention = queuectl_number(q, "retention", 0);
    queuectl_buf_t  text = { 0 };

    /* the update fails too, and reports the cause */

    if (current->status == 401 || current->status == 404) {
        return QUEUECTL_OK;
    }

    if (!queuectl_json_member_number(queuectl_json_get(current->json, "counts"),
                                     "oldestMessageAgeSeconds", &age))
    {
        queuectl_buf_print(&text, "cannot read the age of the messages in %s",
                           q->arguments[0]);

    } else if (age > 0 && age >= retention) {
        queuectl_buf_print(&text, "the oldest message in %s is ",
                           q->arguments[0]);
        queuectl_buf_seconds(&text, age);
        queuectl_buf_text(&text, " old");

    } else {
        return QUEUECTL_OK;
    }

    queuectl_buf_print(&text, ". --retention %s immediately removes all "
                              "messages that are older than ",
                       queuectl_text(q, "retention"));
    queuectl_buf_seconds(&text, retention);
    queuectl_error("warning: %s.", text.data);
    queuectl_buf_free(&text);

    if (!queuectl_retention_may_ask()) {
        return QUEUECTL_OK;
    }

    return queuectl_confirm(q, "Change the retention of %s in %s, and remove "
                               "those messages?", q->arguments[0], q->project);
}


/* The API has no age of the oldest record, so every reduction asks. */

queuectl_exit_e
queuectl_finished_retention_confirm(queuectl_t *q, queuectl_span_t queue)
{
    long long       before, after = queuectl_number(q, "finished-retention", 0);
    queuectl_buf_t  age = { 0 };

    if (!queuectl_json_member_number(queue, "finishedRetentionSeconds", &before)
        || after >= before)
    {
        return QUEUECTL_OK;
    }

    queuectl_buf_seconds(&age, after);
    queuectl_error("warning: --finished-retention %s immediately removes the "
                   "records and results of jobs that finished over %s ago.",
                   queuectl_text(q, "finished-retention"), age.data);
    queuectl_buf_free(&age);

    if (!queuectl_retention_may_ask()) {
        return QUEUECTL_OK;
    }

    return queuectl_confirm(q, "Remove those records from %s in %s?",
                            q->arguments[0], q->project);
}
