
/* The "messages" commands, and those of them that take message ids. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <ctype.h>
#include <string.h>


#define QUEUECTL_MESSAGES_ALL_STATES                                          \
    "visible, delayed, inFlight, running or retrying (default: all)"

#define QUEUECTL_MESSAGES_FILTERS(states)                                     \
    { "attribute", 'a', QUEUECTL_TEXT, "NAME=VALUE",                          \
      "Require this exact attribute (repeatable)" },                          \
    { "reason", 0, QUEUECTL_TEXT, "REASON",                                   \
      "Require this whole reason, or its id from messages reasons" },         \
    { "since", 0, QUEUECTL_TEXT, "TIME",                                      \
      "Dead-lettered or sent since this time or age, such as 2h" },           \
    { "until", 0, QUEUECTL_TEXT, "TIME",                                      \
      "Dead-lettered or sent before this time or age" },                      \
    { "state", 's', QUEUECTL_TEXT, "STATE", states },                         \
    { "max", 'n', QUEUECTL_NUMBER, "N",                                       \
      "Maximum number of messages (default: all)" }

#define QUEUECTL_MESSAGES_SELECTION(states)                                   \
    { "match", 0, QUEUECTL_TEXT, "TEXT",                                      \
      "Require this text, as in messages search" },                           \
    QUEUECTL_MESSAGES_FILTERS(states)


static queuectl_exit_e queuectl_messages_get(queuectl_t *q);
static queuectl_exit_e queuectl_messages_delete(queuectl_t *q);
static queuectl_exit_e queuectl_messages_retry(queuectl_t *q);
static queuectl_exit_e queuectl_messages_replay(queuectl_t *q);
static queuectl_exit_e queuectl_messages_run_now(queuectl_t *q);
static queuectl_exit_e queuectl_messages_check_ids(queuectl_t *q);
static queuectl_exit_e queuectl_messages_call(queuectl_t *q,
    const char *method, const char *id, queuectl_answer_t *a);


static const queuectl_flag_t  queuectl_messages_search_flags[] = {
    QUEUECTL_MESSAGES_FILTERS("visible, delayed, inFlight, running, retrying "
                              "or finished"),
    { "newest", 0, QUEUECTL_SWITCH, NULL, "List the latest failures first" },
    { "ids", 0, QUEUECTL_SWITCH, NULL, "Print only message ids, one per line" },
    QUEUECTL_FLAG_FULL,
    { "raw", 'r', QUEUECTL_SWITCH, NULL,
      "Print only bodies, each followed by a newline" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_messages_filter_flags[] = {
    QUEUECTL_MESSAGES_FILTERS(QUEUECTL_MESSAGES_ALL_STATES),
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_messages_get_flags[] = {
    { "job-key", 0, QUEUECTL_TEXT, "KEY",
      "Show the unreceived message with this key" },
    { "wait", 'w', QUEUECTL_SECONDS, "TIME",
      "Wait up to this long until the job has finished" },
    { "raw", 'r', QUEUECTL_SWITCH, NULL,
      "Print only the body, or a finished job's reply, and a newline" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_messages_retry_flags[] = {
    QUEUECTL_MESSAGES_SELECTION(QUEUECTL_MESSAGES_ALL_STATES),
    { "destination", 0, QUEUECTL_TEXT, "QUEUE",
      "Move messages to this queue instead of their source queues" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_messages_replay_flags[] = {
    QUEUECTL_MESSAGES_SELECTION(QUEUECTL_MESSAGES_ALL_STATES),
    { "destination", 0, QUEUECTL_TEXT, "QUEUE",
      "Move messages to this queue (required)" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_messages_run_now_flags[] = {
    QUEUECTL_MESSAGES_SELECTION("retrying (default) or delayed"),
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_messages_delete_flags[] = {
    QUEUECTL_MESSAGES_SELECTION(QUEUECTL_MESSAGES_ALL_STATES),
    { "job-key", 0, QUEUECTL_TEXT, "KEY",
      "Delete the unreceived message with this key (repeatable)" },
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_messages_commands[] = {
    { "messages", "search", "QUEUE [TEXT]", 1, 2, QUEUECTL_API,
      "Find messages by text, attribute, reason or time",
      "Scans the queue without receiving messages. TEXT matches part of the\n"
      "body, group, failure reason or an attribute value, ignoring ASCII case\n"
      "and JSON or form escapes. It also matches a whole message id or\n"
      "attribute, as NAME=VALUE. Unless a message is a dead letter, its time\n"
      "is when it was sent.\n\n"
      "Without --state, it covers all but finished jobs. Their time is when\n"
      "they finished, and they have a body only with --finished-bodies.\n\n"
      "To find webhook failures by status, search for \"http 503\". A bare id\n"
      "or number does not match a webhook's reason, because the whole batch\n"
      "shares that reason. If a message's backlog file is lost, only its id,\n"
      "group, reason and time can match; search for body_lost to list such\n"
      "dead letters.\n\n"
      "  queuectl messages search orders-dead A-1042\n"
      "  queuectl messages search orders A-1042 --state finished\n"
      "  queuectl messages search orders-dead --attribute customer=42\n"
      "  queuectl messages search orders-dead --since 2h --newest --max 20\n",
      queuectl_messages_search_flags, queuectl_search },

    { "messages", "reasons", "QUEUE [TEXT]", 1, 2, QUEUECTL_API,
      "Count dead letters and waiting retries by failure reason",
      "Reasons that differ only in ids, numbers or addresses form one group,\n"
      "with * in their place. Status and error codes are kept. Pass a group's\n"
      "id or reason to --reason. TEXT filters as in messages search.\n\n"
      "  queuectl messages reasons orders-dead --since 1d\n"
      "  queuectl messages reasons orders --state retrying\n",
      queuectl_messages_filter_flags, queuectl_reasons },

    { "messages", "export", "QUEUE [TEXT]", 1, 2, QUEUECTL_API,
      "Print messages as JSON Lines without receiving them",
      "TEXT filters as in messages search. messages import reads the output.\n"
      "If consumers are active or messages are unacknowledged, a message can\n"
      "be missed or exported twice. A message whose body is lost is skipped\n"
      "with a warning, and the command then exits with 1.\n\n"
      "  queuectl messages export orders-dead > dead.jsonl\n"
      "  queuectl messages import orders --file dead.jsonl\n",
      queuectl_messages_filter_flags, queuectl_export },

    { "messages", "get", "QUEUE [ID]", 1, 2, QUEUECTL_API,
      "Show a message, its state, and its failure or result",
      "A stored request is shown with its header lines. Credentials in them\n"
      "are hidden, except with --json. A failed job has its stack, if the\n"
      "worker sent one.\n\n"
      "If --job-key finds no unreceived message, the exit code is 3, and\n"
      "stderr names the key's running or retrying job.\n\n"
      "In a queue with --finished-retention, a finished job has the state\n"
      "acknowledged, deadLettered or deleted. --wait needs such a queue. It\n"
      "exits with 0 for all three states, and with 1 if the time runs out.\n"
      "--raw exits with 1 if a finished job has no reply.\n",
      queuectl_messages_get_flags, queuectl_messages_get },

    { "messages", "redrive", "QUEUE [ID...]", 1, -1, QUEUECTL_API,
      "Move selected dead letters back to their source queues",
      "QUEUE is the dead-letter queue. Select messages by id or with filters.\n"
      "Messages that fail again during the run stay in QUEUE. To redrive all\n"
      "messages, use queuectl queues redrive. For messages that wait for a\n"
      "retry, use queuectl messages run-now.\n\n"
      "  queuectl messages redrive orders-dead --reason 'worker: timeout'\n"
      "  queuectl messages redrive orders-dead --match A-1042 --since 2h\n",
      queuectl_messages_retry_flags, queuectl_messages_retry },

    { "messages", "replay", "QUEUE [ID...]", 1, -1, QUEUECTL_API,
      "Move selected messages from an archive to a queue",
      "QUEUE is the archive. Select messages by id or with filters.\n\n"
      "  queuectl messages replay archive --since 2h --destination inbox\n",
      queuectl_messages_replay_flags, queuectl_messages_replay },

    { "messages", "retry", "QUEUE [ID...]", 1, -1, QUEUECTL_API,
      "Another name for messages redrive", NULL,
      queuectl_messages_retry_flags, queuectl_messages_retry },

    { "messages", "run-now", "QUEUE [ID...]", 1, -1, QUEUECTL_API,
      "Make waiting retries or delayed messages due now",
      "Without ids or filters, selects all messages that wait for a retry.\n"
      "Ids and --state delayed also select a standard queue's delayed and\n"
      "scheduled messages. Running deliveries and receive counts do not\n"
      "change. A message that fails again waits for its next retry.\n\n"
      "  queuectl messages run-now orders\n"
      "  queuectl messages run-now orders --reason 'worker: timeout'\n",
      queuectl_messages_run_now_flags, queuectl_messages_run_now },

    { "messages", "delete", "QUEUE [ID...]", 1, -1, QUEUECTL_API,
      "Delete selected messages",
      "Select messages by id, by job key or with filters. Shows their number\n"
      "and asks for confirmation unless you pass --yes.\n\n"
      "A filter also matches a running retry by its earlier failure. To keep\n"
      "those messages, add --state retrying.\n\n"
      "  queuectl messages delete orders-dead --until 2d\n"
      "  queuectl messages delete reminders --job-key renewal-7\n",
      queuectl_messages_delete_flags, queuectl_messages_delete },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


queuectl_exit_e
queuectl_message_show(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t  id = { 0 };

    if (!queuectl_given(q, "raw") || !queuectl_message_is_lost(message)) {
        return queuectl_message_print(q, message);
    }

    queuectl_json_member_text(message, "messageId", &id);
    queuectl_error("the body of message %s is lost; to see its other fields, "
                   "omit --raw", id.len ? id.data : "?");
    queuectl_buf_free(&id);

    return QUEUECTL_FAILED;
}


static queuectl_exit_e
queuectl_messages_get(queuectl_t *q)
{
    queuectl_exit_e    rc;
    queuectl_answer_t  a = { 0 };

    rc = queuectl_receive_form(q);

    if (rc == QUEUECTL_OK && queuectl_given(q, "job-key")) {
        return queuectl_given(q, "wait")
               ? queuectl_usage(q, "--wait needs a message id, not --job-key")
               : queuectl_by_key_get(q);
    }

    if (rc == QUEUECTL_OK && q->narguments == 1) {
        return queuectl_usage(q, "specify a message id or --job-key");
    }

    rc = rc ? rc : queuectl_messages_check_ids(q);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_given(q, "wait")
             ? queuectl_message_await(q, q->arguments[1], &a)
             : queuectl_messages_call(q, "GET", q->arguments[1], &a);
    }

    rc = rc ? rc : queuectl_message_show(q, a.json);

    if (queuectl_json_member_is(a.json, "error", "message_not_found")) {
        queuectl_dead_letters_note(q, q->arguments[0]);
    }

    queuectl_http_free(&a);

    return rc;
}


static queuectl_exit_e
queuectl_messages_delete(queuectl_t *q)
{
    int                i;
    queuectl_exit_e    rc, rejected;
    queuectl_answer_t  a;

    if (queuectl_given(q, "job-key")) {
        return queuectl_by_key_delete(q);
    }

    if (q->narguments == 1 && queuectl_filter_given(q)) {
        return queuectl_bulk_delete(q);
    }

    rejected = QUEUECTL_OK;

    rc = queuectl_messages_check_ids(q);
    rc = rc ? rc : queuectl_confirm(q, "Delete %d %s from queue %s in %s?",
                                    q->narguments - 1,
                                    q->narguments == 2 ? "message" : "messages",
                                    q->arguments[0], q->project);

    for (i = 1; rc == QUEUECTL_OK && i < q->narguments; i++) {
        rc = queuectl_messages_call(q, "DELETE", q->arguments[i], &a);

        if (rc == QUEUECTL_OK) {
            queuectl_note(q, "deleted %s", q->arguments[i]);

        } else if (rc == QUEUECTL_NOT_FOUND
                   && queuectl_json_member_is(a.json, "error",
                                              "message_not_found"))
        {
            rejected = rc;
            rc = QUEUECTL_OK;
        }

        queuectl_http_free(&a);
    }

    if (rejected) {
        queuectl_dead_letters_note(q, q->arguments[0]);
    }

    return rc ? rc : rejected;
}


static queuectl_exit_e
queuectl_messages_retry(queuectl_t *q)
{
    queuectl_exit_e  rc;

    queuectl_destination_warn(q);

    if (q->narguments == 1 && queuectl_filter_given(q)) {
        return queuectl_bulk_retry(q);
    }

    rc = queuectl_messages_check_ids(q);

    return rc ? rc : queuectl_by_id(q, "/redrive", "moved");
}


static queuectl_exit_e
queuectl_messages_replay(queuectl_t *q)
{
    return queuectl_given(q, "destination")
           ? queuectl_messages_retry(q)
           : queuectl_usage(q, "--destination QUEUE is required");
}


static queuectl_exit_e
queuectl_messages_run_now(queuectl_t *q)
{
    queuectl_exit_e  rc;

    if (q->narguments > 1) {
        rc = queuectl_messages_check_ids(q);
        rc = rc ? rc : queuectl_by_id(q, "/messages/run-now", "due");

    } else if (queuectl_filter_given(q) || queuectl_given(q, "state")
               || queuectl_given(q, "max"))
    {
        rc = queuectl_bulk_run_now(q);

    } else {
        rc = queuectl_run_now_all(q);
    }

    if (rc == QUEUECTL_OK) {
        queuectl_stopped_note(q, 0);
    }

    return rc;
}


/* Checked ids need no escaping in a path or in JSON. */

static queuectl_exit_e
queuectl_messages_check_ids(queuectl_t *q)
{
    int          i;
    size_t       n;
    const char  *id;

    static const char  form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

    if (q->narguments == 1) {
        return queuectl_usage(q, "no messages selected; specify ids, --match, "
                                 "--attribute, --reason, --since or --until");
    }

    if (queuectl_filter_given(q) || queuectl_given(q, "state")
        || queuectl_given(q, "max"))
    {
        return queuectl_usage(q, "ids cannot be combined with filters; to "
                                 "select by text, use --match TEXT");
    }

    for (i = 1; i < q->narguments; i++) {
        id = q->arguments[i];

        for (n = 0; n < sizeof(form); n++) {
            if (form[n] == 'x' ? !isxdigit((unsigned char) id[n])
                               : id[n] != form[n])
            {
                return queuectl_usage(q, "\"%s\" is not a message id (a UUID); "
                                         "find ids with queuectl messages "
                                         "search", id);
            }
        }
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_messages_call(queuectl_t *q, const char *method, const char *id,
    queuectl_answer_t *a)
{
    queuectl_buf_t  path = { 0 };

    queuectl_path(q, &path, "queues", q->arguments[0], "/messages/");
    queuectl_buf_text(&path, id);

    return queuectl_call(q, method, &path, NULL, a);
}
