
/* What is in a log, without a pop. */

#include "../core/queuectl_fields.h"
#include "queuectl_logs.h"
#include "../text/queuectl_json.h"

#include <string.h>


static queuectl_exit_e queuectl_logs_messages(queuectl_t *q);


static const queuectl_flag_t  queuectl_logs_messages_flags[] = {
    { "partition", 0, QUEUECTL_TEXT, "PARTITION", "Use only this partition" },
    { "limit", 0, QUEUECTL_NUMBER, "N",
      "Maximum number of messages, 1-200 (default: 10)" },
    { "from", 0, QUEUECTL_TEXT, "WHEN",
      "Show only messages pushed at or after this time" },
    QUEUECTL_LOGS_FORM,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_messages_commands[] = {
    { "logs", "messages", "QUEUE", 1, 1, QUEUECTL_LOGS_API,
      "Show messages without popping them, newest first",
      "Reads the most recently written partitions. WHEN is a timestamp such\n"
      "as 2026-08-01T12:00:00Z or an age such as 2h.\n\n"
      "  queuectl logs messages orders --partition acct-42 --from 1h\n",
      queuectl_logs_messages_flags, queuectl_logs_messages },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_messages(queuectl_t *q)
{
    long long          n;
    queuectl_exit_e    rc;
    queuectl_answer_t  a = { 0 };

    n = 0;
    rc = queuectl_logs_message_form(q);
    rc = rc ? rc : queuectl_logs_messages_page(q, "messages",
                                        queuectl_number(q, "limit", 10), 0, &a);
    rc = rc ? rc : queuectl_logs_messages_print(q, a.json, &n);

    if (rc == QUEUECTL_OK && n == 0) {
        queuectl_note(q, "no messages");
    }

    queuectl_http_free(&a);

    return rc;
}


queuectl_exit_e
queuectl_logs_messages_page(queuectl_t *q, const char *kind, long long limit,
    long long offset, queuectl_answer_t *a)
{
    queuectl_buf_t   path, time = { 0 };
    queuectl_exit_e  rc;

    memset(a, 0, sizeof(queuectl_answer_t));

    rc = queuectl_text(q, "from") ? queuectl_fields_time(q, "from", &time)
         : QUEUECTL_OK;

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    queuectl_logs_path(&path, kind, NULL);
    queuectl_path_query(&path, "queue", q->arguments[0]);
    queuectl_path_query(&path, "partition", queuectl_text(q, "partition"));
    queuectl_path_query(&path, "consumerGroup", queuectl_text(q, "group"));
    queuectl_path_query(&path, "from", time.len ? time.data
                                                : QUEUECTL_LOGS_BEGINNING);
    queuectl_buf_print(&path, "&limit=%lld&offset=%lld", limit, offset);
    queuectl_buf_free(&time);

    return queuectl_call(q, "GET", &path, NULL, a);
}


queuectl_exit_e
queuectl_logs_messages_print(queuectl_t *q, queuectl_span_t page, long long *n)
{
    queuectl_exit_e  rc;
    queuectl_span_t  messages, message = { 0 };

    if (!queuectl_required(page, "messages", &messages)) {
        return QUEUECTL_FAILED;
    }

    rc = QUEUECTL_OK;

    while (rc == QUEUECTL_OK && queuectl_json_next(messages, &message)) {
        rc = queuectl_logs_message(q, message);
        (*n)++;
    }

    return rc;
}
