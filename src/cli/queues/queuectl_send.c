
/* Messages on their way to a queue. */

#include "../core/queuectl_send.h"
#include "queuectl_queues.h"
#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"

#include <string.h>


/* for which the server remembers a send, unless the queue sets a window */
#define QUEUECTL_SEND_WINDOW_SECONDS  300


static queuectl_exit_e queuectl_send(queuectl_t *q);
static queuectl_exit_e queuectl_import(queuectl_t *q);
static queuectl_exit_e queuectl_import_object(queuectl_t *q,
    queuectl_span_t text, long long line, queuectl_buf_t *object);
static queuectl_exit_e queuectl_send_object(queuectl_t *q,
    queuectl_span_t body, long long line, queuectl_buf_t *object);
static int queuectl_send_duplicate(queuectl_span_t message);
static long long queuectl_send_window(queuectl_t *q);
static void queuectl_send_print(queuectl_span_t message);


static const queuectl_flag_t  queuectl_send_flags[] = {
    { "file", 'f', QUEUECTL_TEXT, "FILE",
      "Read input from this file (\"-\" for stdin)" },
    { "lines", 'l', QUEUECTL_SWITCH, NULL,
      "Send each non-empty line as a message" },
    { "jsonl", 0, QUEUECTL_SWITCH, NULL,
      "Read messages in the format of messages export" },
    { "attribute", 'a', QUEUECTL_TEXT, "NAME=VALUE",
      "Message attribute (repeatable)" },
    { "delay", 'd', QUEUECTL_SECONDS, "TIME",
      "Delivery delay, below the retention (default: the queue's)" },
    { "deliver-at", 0, QUEUECTL_TEXT, "TIMESTAMP",
      "Delivery time, such as 2027-01-05T09:00:00Z" },
    { "group", 'g', QUEUECTL_TEXT, "GROUP",
      "Message group; needs FIFO or fair groups" },
    { "deduplication-id", 0, QUEUECTL_TEXT, "ID",
      "Drop repeats of this id; needs FIFO or a window" },
    { "job-name", 0, QUEUECTL_TEXT, "NAME",
      "Job name, which selects a Node.js or Python worker's handler" },
    { "job-key", 0, QUEUECTL_TEXT, "KEY",
      "Allow only one unreceived message with this key" },
    { "if-exists", 0, QUEUECTL_TEXT, "ACTION",
      "If the job key is taken: replace (default), keep or keepUnfinished" },
    { "priority", 0, QUEUECTL_NUMBER, "N",
      "0-9, the highest first; needs a queue with priorities (default: 0)" },
    QUEUECTL_LOAD_FLAGS,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_import_flags[] = {
    { "file", 'f', QUEUECTL_TEXT, "FILE",
      "Read input from this file (\"-\" for stdin)" },
    QUEUECTL_LOAD_FLAGS,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_send_commands[] = {
    { NULL, "send", "QUEUE [BODY]", 1, 2, QUEUECTL_API,
      "Send a message, or one per input line",
      "The body comes from BODY, --file or stdin (the default, or \"-\"). It\n"
      "must be UTF-8 and is stored byte for byte. Lines are sent in batches\n"
      "of 10. A batch is retried after a 429, a 5xx or a lost response. Its\n"
      "Idempotency-Key prevents duplicates within the queue's\n"
      "deduplication window, or for 5 minutes if it has none.\n\n"
      "--jsonl drops ezgh.* attributes, so use messages import to restore\n"
      "enqueued requests. It rejects a misspelled field such as deliver_at,\n"
      "and warns once about any other unknown field. A null field counts as\n"
      "omitted. deliverAt needs Z or an offset, as in 2027-01-05\n"
      "09:00:00+02. The field key is a job key only with --if-exists, or if\n"
      "the line also has ifExists. The field priority and an exported\n"
      "priority apply only if the queue has priorities, and the key may\n"
      "read its settings.\n\n"
      "With replace and keep, a receive frees the job key. With\n"
      "keepUnfinished, it is taken until the job has left the queue.\n\n"
      "  queuectl send orders '{\"orderId\": 1}' --attribute source=shop\n"
      "  queuectl send emails '{\"userId\": 7}' --job-name welcome\n"
      "  queuectl send orders --file order.json\n"
      "  queuectl send orders --file orders.txt --lines\n"
      "  queuectl send reminders 'renew 7' --delay 30d --job-key renewal-7\n"
      "  queuectl send payments '10 EUR' --group account-7 --deduplication-id "
      "p-1\n",
      queuectl_send_flags, queuectl_send },

    { "messages", "import", "QUEUE", 1, 1, QUEUECTL_API,
      "Restore messages from the output of messages export",
      "Keeps binary bodies, headers, groups, priorities and due times.\n"
      "Messages get new ids and are not marked as verified. It needs the\n"
      "permission queues.import.\n\n"
      "Lines are read as in send --jsonl, but an unknown field is rejected.\n"
      "If FIFO messages were delayed or in flight during the export, restore\n"
      "their order first with jq -sc 'sort_by(.seq | tonumber)[]'.\n\n"
      "  queuectl messages import orders --file dead.jsonl\n",
      queuectl_import_flags, queuectl_import },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_send_key_flags(queuectl_t *q)
{
    const char  *action = queuectl_text(q, "if-exists");

    if (action && strcmp(action, "replace") != 0 && strcmp(action, "keep") != 0
        && strcmp(action, "keepUnfinished") != 0)
    {
        return queuectl_usage(q, "--if-exists %s: expected replace, keep or "
                                 "keepUnfinished", action);
    }

    if (!queuectl_given(q, "job-key")) {
        return action && !queuectl_given(q, "jsonl")
               ? queuectl_usage(q, "--if-exists requires --job-key or --jsonl")
               : QUEUECTL_OK;
    }

    if (queuectl_given(q, "lines") || queuectl_given(q, "jsonl")) {
        return queuectl_usage(q, "--job-key applies to a single message, not "
                                 "to --lines or --jsonl");
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_send(queuectl_t *q)
{
    queuectl_exit_e  rc;

    static const queuectl_sending_t  sending = {
        .request = { .method = "POST", .kind = "queues", .path = "/messages" },
        .single = "deduplication-id",
        .jsonl = { "attribute", "delay", "deliver-at", "group", "lines",
                   "deduplication-id", "priority", "job-name" },
        .before = "{\"messages\":[",
        .bare = 1,
        .batch = 10,
        .stored = "messages",
        .object = queuectl_send_object,
        .duplicate = queuectl_send_duplicate,
        .window = queuectl_send_window,
        .print = queuectl_send_print
    };

    if (queuectl_given(q, "delay") && queuectl_given(q, "deliver-at")) {
        return queuectl_usage(q, "--delay and --deliver-at cannot be combined");
    }

    rc = queuectl_send_key_flags(q);
    rc = rc ? rc : queuectl_input(q, &sending);
    queuectl_send_line_warn();

    return rc;
}


static queuectl_exit_e
queuectl_import(queuectl_t *q)
{
    static const queuectl_sending_t  sending = {
        .request = { .method = "POST", .kind = "queues",
                     .path = "/messages/import" },
        .before = "{\"messages\":[",
        .always_jsonl = 1,
        .batch = 10,
        .stored = "messages",
        .object = queuectl_import_object,
        .duplicate = queuectl_send_duplicate,
        .window = queuectl_send_window,
        .print = queuectl_send_print
    };

    return queuectl_input(q, &sending);
}


static queuectl_exit_e
queuectl_import_object(queuectl_t *q, queuectl_span_t text, long long line,
    queuectl_buf_t *object)
{
    (void) q;
    (void) line;

    return queuectl_import_line(text, object);
}


static queuectl_exit_e
queuectl_send_attributes(queuectl_t *q, queuectl_buf_t *object)
{
    size_t            i;
    const char       *name = queuectl_text(q, "job-name");
    queuectl_exit_e   rc;

    static const char  pair[] = QUEUECTL_JOB_NAME "=";

    rc = queuectl_fields_pairs(q, "attribute", "attributes", object);

    if (rc != QUEUECTL_OK || name == NULL) {
        return rc;
    }

    for (i = 0; i < q->ngiven; i++) {
        if (strcmp(q->given[i].flag->name, "attribute") == 0
            && strncmp(q->given[i].text, pair, sizeof(pair) - 1) == 0)
        {
            return queuectl_usage(q, "--job-name and --attribute %s cannot be "
                                     "combined", QUEUECTL_JOB_NAME);
        }
    }

    if (queuectl_given(q, "attribute")) {
        object->len--;                  /* reopens "attributes" */

    } else {
        queuectl_buf_member_json(object, "attributes", "{");
    }

    if (*name == '\0'
        || queuectl_buf_member_text(object, QUEUECTL_JOB_NAME, name) == -1)
    {
        return queuectl_usage(q, "--job-name must be UTF-8, and not empty");
    }

    queuectl_buf_text(object, "}");

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_send_object(queuectl_t *q, queuectl_span_t body, long long line,
    queuectl_buf_t *object)
{
    size_t            bad;
    queuectl_exit_e   rc;

    static const queuectl_field_t  options[] = {
        { "delay", "delaySeconds", QUEUECTL_FIELD_NUMBER },
        { "deliver-at", "deliverAt", QUEUECTL_FIELD_TIMESTAMP },
        { "group", "groupId", QUEUECTL_FIELD_TEXT },
        { "deduplication-id", "deduplicationId", QUEUECTL_FIELD_TEXT },
        { "job-key", "key", QUEUECTL_FIELD_TEXT },
        { "if-exists", "ifExists", QUEUECTL_FIELD_TEXT },
        { "priority", "priority", QUEUECTL_FIELD_NUMBER },
        { NULL, NULL, 0 }
    };

    if (line && queuectl_given(q, "jsonl")) {
        return queuectl_send_line(q, body, line, object);
    }

    if (body.len == 0) {
        queuectl_error("the body must not be empty");
        return QUEUECTL_USAGE;
    }

    queuectl_buf_text(object, "{\"body\":");

    if (queuectl_buf_json(object, body, &bad) == -1) {
        queuectl_error("byte %zu of the body is not UTF-8; encode binary data "
                       "as base64", bad + 1);
        return QUEUECTL_FAILED;
    }

    rc = queuectl_fields(q, options, NULL, NULL, object, NULL);
    rc = rc ? rc : queuectl_send_attributes(q, object);
    queuectl_buf_text(object, "}");

    return rc;
}


static int
queuectl_send_duplicate(queuectl_span_t message)
{
    return queuectl_json_member_true(message, "duplicate");
}


static long long
queuectl_send_window(queuectl_t *q)
{
    long long  seconds;

    seconds = queuectl_queue_number(q, 0, "deduplicationWindowSeconds");

    return seconds ? seconds : QUEUECTL_SEND_WINDOW_SECONDS;
}


static void
queuectl_send_print(queuectl_span_t message)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  seq;

    queuectl_buf_text(&text, "sent ");
    queuectl_json_member_text(message, "messageId", &text);

    if (queuectl_json_member(message, "seq", &seq)) {
        queuectl_buf_text(&text, ", sequence ");
        queuectl_json_text(seq, &text);
    }

    if (queuectl_send_duplicate(message)) {
        queuectl_buf_text(&text, " (duplicate)");
    }

    if (queuectl_json_member_true(message, "replaced")) {
        queuectl_buf_text(&text, " (replaced the key's earlier message)");
    }

    queuectl_out_safe(text.data);
    queuectl_buf_free(&text);
}
