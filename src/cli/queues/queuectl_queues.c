
#include "../core/queuectl_retention.h"
#include "queuectl_keep.h"
#include "queuectl_queues.h"
#include "queuectl_subscriptions.h"
#include "../core/queuectl_fields.h"
#include "../core/queuectl_http.h"
#include "../text/queuectl_out.h"

#include <string.h>


static queuectl_exit_e queuectl_queues_create(queuectl_t *q);
static queuectl_exit_e queuectl_queues_get(queuectl_t *q);
static queuectl_exit_e queuectl_queues_request(queuectl_t *q,
    const char *method, const char *rest);
static queuectl_exit_e queuectl_queues_pause(queuectl_t *q);
static queuectl_exit_e queuectl_queues_resume(queuectl_t *q);
static queuectl_exit_e queuectl_queues_update(queuectl_t *q);
static queuectl_exit_e queuectl_queues_delete(queuectl_t *q);
static queuectl_exit_e queuectl_queues_purge(queuectl_t *q);
static queuectl_exit_e queuectl_queues_settings(queuectl_t *q,
    queuectl_buf_t *body);
static queuectl_exit_e queuectl_queues_policy(queuectl_t *q,
    queuectl_buf_t *body);


#define queuectl_setting_flag(member, label, ...)  { __VA_ARGS__ },

#define queuectl_setting_field(member, label, flag, letter, kind, ...)        \
    { flag, member,                                                           \
      (kind) == QUEUECTL_TEXT ? QUEUECTL_FIELD_ON_OFF : QUEUECTL_FIELD_NUMBER },

#define QUEUECTL_QUEUES_FLAGS                                                 \
    QUEUECTL_QUEUE_SETTINGS(queuectl_setting_flag)                            \
    { "dead-letter-queue", 0, QUEUECTL_TEXT, "QUEUE",                         \
      "Queue for failed and expired messages; created if missing" },          \
    { "max-receive-count", 0, QUEUECTL_NUMBER, "N",                           \
      "Receives before dead-lettering, 1-1000" },                             \
    { "on-expiry", 0, QUEUECTL_TEXT, "ACTION",                                \
      "dead-letter or delete (default: dead-letter)" },                       \
    { "retry", 0, QUEUECTL_TEXT, "DELAYS",                                    \
      "Retry schedule such as 5s,5m,2h, or off (default: off)" },             \
    { "rate", 0, QUEUECTL_TEXT, "N/TIME",                                     \
      "Limit received messages, such as 100/m, or off (default: off)" },      \
    { "burst", 0, QUEUECTL_NUMBER, "N",                                       \
      "Largest burst of the rate limit, 1-10000 (default: 1)" },              \
    { "schedules-file", 0, QUEUECTL_TEXT, "FILE",                             \
      "JSON array that replaces all schedules (- for stdin)" }

static const queuectl_flag_t  queuectl_queues_create_flags[] = {
    { "fifo", 0, QUEUECTL_SWITCH, NULL,
      "Preserve order within each group (implied by NAME.fifo)" },
    QUEUECTL_QUEUES_FLAGS,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_queues_update_flags[] = {
    QUEUECTL_QUEUES_FLAGS,
    { "no-dead-letter-queue", 0, QUEUECTL_SWITCH, NULL,
      "Disable dead-lettering" },
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_queues_list_flags[] = {
    { "prefix", 0, QUEUECTL_TEXT, "PREFIX", "Filter by name prefix" },
    QUEUECTL_FLAG_NAMES,
    { "counts", 0, QUEUECTL_SWITCH, NULL,
      "Show both the settings and the message counts" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_queues_history_flags[] = {
    { "range", 0, QUEUECTL_TEXT, "3h|7d",
      "3 hours by minute, or 7 days by hour (default: 3h)" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_queues_redrive_flags[] = {
    { "destination", 0, QUEUECTL_TEXT, "QUEUE",
      "Move messages to this queue instead of their source queues" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_queues_commands[] = {
    { "queues", "create", "NAME", 1, 1, QUEUECTL_API, "Create a queue",
      "  queuectl queues create orders --visibility-timeout 2m\n"
      "  queuectl queues create payments --fifo\n"
      "  queuectl queues create jobs --dead-letter-queue jobs-dead "
      "--max-receive-count 5\n"
      "  queuectl queues create emails --retry 5s,1m,5m --rate 14/s\n"
      "  queuectl queues create reports --max-in-flight-per-group 5\n",
      queuectl_queues_create_flags, queuectl_queues_create },

    { "queues", "list", "", 0, 0, QUEUECTL_API,
      "List queues, those with problems first",
      "STATUS names each problem, and queues get shows its cause and fix.\n"
      "\"Not checked\" means that the key lacks the permission queues.get.\n"
      "A terminal gets the message counts, and a pipe gets the settings.\n"
      "--json and --names keep the order by name.\n"
      "With --counts, RETRYING is the part of IN FLIGHT that waits for a\n"
      "retry.\n"
      "The list is limited to resources that the key may list.\n",
      queuectl_queues_list_flags, queuectl_queues_list },

    { "queues", "get", "QUEUE", 1, 1, QUEUECTL_API,
      "Show a queue's health, backlog, messages and settings",
      "QUEUE is a queue name or id. Each problem comes with the commands that\n"
      "help. The backlog is the visible and in-flight messages. Its forecast\n"
      "comes from the history, which has a point per minute.\n",
      NULL, queuectl_queues_get },

    { "queues", "history", "QUEUE", 1, 1, QUEUECTL_API,
      "Show a queue's traffic and backlog over time",
      "SENT, ACKNOWLEDGED and DEAD-LETTERED count the messages of the minute\n"
      "or hour that ends at TIME, and FAILED its failed attempts. The other\n"
      "columns are the state at TIME. RETRYING is a part of IN FLIGHT.\n\n"
      "  queuectl queues history orders --range 7d\n",
      queuectl_queues_history_flags, queuectl_queues_history },

    { "queues", "workers", "QUEUE", 1, 1, QUEUECTL_API,
      "List the workers that have checked in",
      "Workers of the Node.js and Python packages check in every 15 seconds,\n"
      "and stay listed for a minute. Other clients are not listed. RUNNING\n"
      "and CONCURRENCY cover all of a worker's queues.\n",
      NULL, queuectl_queues_workers },

    { "queues", "run-schedule", "QUEUE NAME", 2, 2, QUEUECTL_API,
      "Send one extra run of a schedule",
      "The next scheduled run does not change. If the schedule skips\n"
      "overlapping runs and its previous run has not finished, nothing is\n"
      "sent. The exit code is then still 0, and --json has \"duplicate\".\n\n"
      "It needs the permissions queues.messages.send and queues.redrive.\n"
      "A failed request is not retried, because it may have sent the run.\n\n"
      "  queuectl queues run-schedule reports nightly\n",
      NULL, queuectl_schedule_run },

    { "queues", "update", "QUEUE", 1, 1, QUEUECTL_API,
      "Change a queue's settings",
      "Unspecified settings keep their current values.\n\n"
      QUEUECTL_RETENTION_HELP
      "An entry of --schedules-file has name, and cron or everySeconds. It\n"
      "can have timeZone, body, attributes, groupId, priority, overlap and\n"
      "catchUpSeconds. [] removes all schedules but those in nginx.conf.\n\n"
      "  queuectl queues update reports --schedules-file schedules.json\n"
      "  queuectl queues update orders --retention 7d --receive-wait 20s\n",
      queuectl_queues_update_flags, queuectl_queues_update },

    { "queues", "pause", "QUEUE", 1, 1, QUEUECTL_API,
      "Stop receives and push deliveries",
      "Sends, acknowledgements, dead-lettering and expiry continue.\n",
      NULL, queuectl_queues_pause },

    { "queues", "resume", "QUEUE", 1, 1, QUEUECTL_API,
      "Resume receives and push deliveries", NULL, NULL,
      queuectl_queues_resume },

    { "queues", "delete", "QUEUE", 1, 1, QUEUECTL_API,
      "Delete a queue, its messages and its subscription",
      "Asks for confirmation unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_queues_delete },

    { "queues", "purge", "QUEUE", 1, 1, QUEUECTL_API,
      "Delete all messages in a queue",
      "Asks for confirmation unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_queues_purge },

    { "queues", "redrive", "QUEUE", 1, 1, QUEUECTL_API,
      "Move dead letters back to their source queues",
      "QUEUE is the dead-letter queue. Moves the messages that are visible\n"
      "when the command starts. To move only some, use messages redrive.\n\n"
      "  queuectl queues redrive jobs-dead\n"
      "  queuectl queues redrive jobs-dead --destination jobs-again\n",
      queuectl_queues_redrive_flags, queuectl_redrive },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_queues_settings(queuectl_t *q, queuectl_buf_t *body)
{
    queuectl_exit_e  rc;

    static const queuectl_field_t  settings[] = {
        QUEUECTL_QUEUE_SETTINGS(queuectl_setting_field)
        { NULL, NULL, 0 }
    };

    rc = queuectl_fields(q, settings, NULL, NULL, body, NULL);
    rc = rc ? rc : queuectl_subscription_policies(q, body);
    rc = rc ? rc : queuectl_schedules_read(q, body);

    return rc ? rc : queuectl_queues_policy(q, body);
}


static queuectl_exit_e
queuectl_queues_policy(queuectl_t *q, queuectl_buf_t *body)
{
    const char       *action;
    queuectl_buf_t    policy = { 0 };
    queuectl_exit_e   rc;

    static const queuectl_field_t  fields[] = {
        { "dead-letter-queue", "deadLetterQueueId", QUEUECTL_FIELD_TEXT },
        { "max-receive-count", "maxReceiveCount", QUEUECTL_FIELD_NUMBER },
        { NULL, NULL, 0 }
    };

    static const queuectl_kept_t  members[] = {
        { "dead-letter-queue", "deadLetterQueueId" },
        { "max-receive-count", "maxReceiveCount" },
        { "on-expiry", "onExpiry" },
        { NULL, NULL }
    };

    action = queuectl_text(q, "on-expiry");

    if (queuectl_given(q, "dead-letter-queue")
        != queuectl_given(q, "max-receive-count"))
    {
        return queuectl_usage(q, "--dead-letter-queue and --max-receive-count "
                                 "must be used together");
    }

    if (action && strcmp(action, "dead-letter") && strcmp(action, "delete")) {
        return queuectl_usage(q, "--on-expiry must be dead-letter or delete");
    }

    if (queuectl_given(q, "no-dead-letter-queue") && action == NULL) {
        queuectl_buf_member_json(body, "redrivePolicy", "null");

        return queuectl_fields(q, fields, "redrivePolicy",
                               "no-dead-letter-queue", body, NULL);
    }

    if (action == NULL && !queuectl_given(q, "dead-letter-queue")) {
        return QUEUECTL_OK;
    }

    queuectl_buf_text(&policy, "{");

    rc = queuectl_fields(q, fields, NULL, NULL, &policy, NULL);
    rc = rc ? rc : queuectl_keep(q, "redrivePolicy", members, &policy);

    if (rc == QUEUECTL_OK
        && (policy.len == 1 || queuectl_given(q, "no-dead-letter-queue")))
    {
        rc = queuectl_usage(q, "--on-expiry needs a dead-letter queue: add "
                               "--dead-letter-queue and --max-receive-count");
    }

    if (rc == QUEUECTL_OK) {
        if (action) {
            queuectl_buf_member_text(&policy, "onExpiry",
                                     strcmp(action, "delete") ? "deadLetter"
                                                              : "delete");
        }

        queuectl_buf_text(&policy, "}");
        queuectl_buf_member_json(body, "redrivePolicy", policy.data);
    }

    queuectl_buf_free(&policy);

    return rc;
}


static queuectl_exit_e
queuectl_queues_create(queuectl_t *q)
{
    const char       *suffix;
    queuectl_buf_t    body = { 0 };
    queuectl_exit_e   rc;

    queuectl_buf_text(&body, "{");

    if (queuectl_buf_member_text(&body, "name", q->arguments[0]) == -1) {
        queuectl_buf_free(&body);
        return queuectl_usage(q, "the name is not UTF-8");
    }

    suffix = strrchr(q->arguments[0], '.');

    if (queuectl_given(q, "fifo") || (suffix && strcmp(suffix, ".fifo") == 0)) {
        queuectl_buf_member_text(&body, "kind", "fifo");
    }

    rc = queuectl_queues_settings(q, &body);
    queuectl_buf_text(&body, "}");

    if (rc == QUEUECTL_OK) {
        rc = queuectl_queue_save(q, NULL, &body);
    }

    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_queues_update(queuectl_t *q)
{
    queuectl_buf_t   body = { 0 };
    queuectl_exit_e  rc;

    queuectl_buf_text(&body, "{");

    rc = queuectl_queues_settings(q, &body);

    if (rc == QUEUECTL_OK && body.len == 1) {
        rc = queuectl_usage(q, "nothing to change; specify at least one "
                               "setting");
    }

    queuectl_buf_text(&body, "}");

    if (rc == QUEUECTL_OK) {
        rc = queuectl_warn_queue_update(q);
    }

    if (rc == QUEUECTL_OK) {
        rc = queuectl_queue_save(q, q->arguments[0], &body);
    }

    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_queues_get(queuectl_t *q)
{
    return queuectl_queues_request(q, "GET", "");
}


static queuectl_exit_e
queuectl_queues_pause(queuectl_t *q)
{
    return queuectl_queues_request(q, "POST", "/pause");
}


static queuectl_exit_e
queuectl_queues_resume(queuectl_t *q)
{
    return queuectl_queues_request(q, "POST", "/resume");
}


static queuectl_exit_e
queuectl_queues_request(queuectl_t *q, const char *method, const char *rest)
{
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    rc = queuectl_queues_call(q, method, q->arguments[0], rest, NULL, &a);

    if (rc == QUEUECTL_OK) {
        queuectl_queue_show(q, a.json);
    }

    queuectl_http_free(&a);

    return rc;
}


static queuectl_exit_e
queuectl_queues_delete(queuectl_t *q)
{
    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "DELETE", .kind = "queues" };

    queuectl_warn_queue_delete(q);

    rc = queuectl_confirm(q, "Delete queue %s in %s and all its messages?",
                          q->arguments[0], q->project);

    return rc ? rc : queuectl_act(q, &r, "deleted");
}


static queuectl_exit_e
queuectl_queues_purge(queuectl_t *q)
{
    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "POST", .kind = "queues" };

    r.path = "/purge";
    rc = queuectl_confirm(q, "Delete all messages from queue %s in %s?",
                          q->arguments[0], q->project);

    return rc ? rc : queuectl_act(q, &r, "purged");
}
