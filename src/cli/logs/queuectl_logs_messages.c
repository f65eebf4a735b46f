
/* What is in a log, without a pop. */

#include "../core/queuectl_fields.h"
#include "queuectl_logs.h"
#include "../text/queuectl_json.h"

#include <string.h>


static queuectl_exit_e queuectl_logs_messages(queuectl_t *q);


static const queuectl_flag_t  queuectl_logs_messages_flags[] = {
    { "partition", 0, QUEUECTL_TEXT, "PARTITION", "Use only this partition" },
    { "limit", 0, QUEUECTL_NUMBER, "N",
      "Maximum number of messages (default: 10)" },
    { "from", 0, QUEUECTL_TEXT, "WHEN",
      "Show only messages pushed at or after this time" },
    QUEUECTL_LOGS_FORM,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_messages_commands[] = {
    { "logs", "messages", "QUEUE", 1, 1, QUEUECTL_LOGS_API,
      "Show messages without popping them, newest first",
      "Status covers all groups. Without --partition, it lists at most 1,000\n"
      "messages or 4 MiB. WHEN is a timestamp such as 2026-08-01T12:00:00Z or\n"
      "an age such as 2h.\n\n"
      "  queuectl logs messages orders --partition acct-42 --from 1h\n",
      queuectl_logs_messages_flags, queuectl_logs_messages },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


/*
 * Offsets count from the newest message.  So if one page is not enough, this
 * sets "to" to leave out later pushes, and reads the page again.
 */

static queuectl_exit_e
queuectl_logs_messages_first(queuectl_t *q, long long limit, queuectl_buf_t *to,
    queuectl_answer_t *a)
{
    long long        n;
    queuectl_exit_e  rc;
    queuectl_span_t  messages, item = { 0 }, newest = { 0 };

    rc = queuectl_logs_messages_page(q, "messages", limit, 0, NULL, a);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    messages = queuectl_json_get(a->json, "messages");

    for (n = 0; queuectl_json_next(messages, &item); n++) {
        newest = n ? newest : item;
    }

    if (n >= limit
        || !queuectl_json_member_true(queuectl_json_get(a->json, "pagination"),
                                      "hasMore")
        || !queuectl_json_member_text(newest, "createdAt", to))
    {
        return QUEUECTL_OK;
    }

    queuectl_http_free(a);

    rc = queuectl_sleep(1);         /* until no push can get that timestamp */

    return rc ? rc : queuectl_logs_messages_page(q, "messages", limit, 0,
                                                 to->data, a);
}


static queuectl_exit_e
queuectl_logs_messages(queuectl_t *q)
{
    int                has_more, truncated;
    long long          n, limit, offset, previous;
    queuectl_buf_t     to = { 0 };
    queuectl_exit_e    rc;
    queuectl_span_t    pagination;
    queuectl_answer_t  a = { 0 };

    rc = queuectl_logs_message_form(q);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    limit = queuectl_number(q, "limit", 10);
    n = offset = 0;
    has_more = truncated = 0;

    /* a response ends after 200 messages or 4 MiB */

    do {
        previous = offset;
        rc = offset ? queuectl_logs_messages_page(q, "messages", limit - n,
                                                  offset, to.data, &a)
                    : queuectl_logs_messages_first(q, limit, &to, &a);
        rc = rc ? rc : queuectl_logs_messages_print(q, a.json, &n);

        if (rc == QUEUECTL_OK) {
            pagination = queuectl_json_get(a.json, "pagination");
            has_more = queuectl_json_member_true(pagination, "hasMore");
            truncated = queuectl_json_member_true(pagination, "truncated");
            queuectl_json_member_number(pagination, "nextOffset", &offset);
        }

        queuectl_http_free(&a);

    } while (rc == QUEUECTL_OK && has_more && offset > previous && n < limit
             && !queuectl_interrupts());

    queuectl_buf_free(&to);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    if (has_more) {
        queuectl_note(q, "showing the newest %lld; use --limit N for more", n);

        if (truncated) {
            queuectl_note(q, "some partitions are left out, so newer messages "
                             "may be missing; use --partition PARTITION");
        }

    } else if (truncated) {
        queuectl_note(q, "the list is incomplete after %lld; use --partition "
                         "PARTITION for the other messages", n);

    } else if (n == 0) {
        queuectl_note(q, "no messages");
    }

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_logs_messages_page(queuectl_t *q, const char *kind, long long limit,
    long long offset, const char *to, queuectl_answer_t *a)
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
    queuectl_path_query(&path, "consumerGroup",
                        queuectl_logs_api_group(queuectl_text(q, "group")));
    queuectl_path_query(&path, "from", time.len ? time.data
                                                : QUEUECTL_LOGS_BEGINNING);
    queuectl_path_query(&path, "to", to);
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
