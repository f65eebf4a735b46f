
/* Logs by themselves: how they are made, changed and deleted. */

#include "queuectl_logs.h"
#include "../core/queuectl_fields.h"
#include "../core/queuectl_retention.h"
#include "../text/queuectl_json.h"

#include <limits.h>


static queuectl_exit_e queuectl_logs_configure(queuectl_t *q);
static queuectl_exit_e queuectl_logs_current(queuectl_t *q,
    queuectl_answer_t *a);
static queuectl_exit_e queuectl_logs_body(queuectl_t *q,
    queuectl_span_t current, queuectl_buf_t *body);
static void queuectl_logs_merge(queuectl_span_t options, queuectl_span_t given,
    queuectl_buf_t *body);
static queuectl_exit_e queuectl_logs_options(queuectl_t *q,
    queuectl_span_t current, queuectl_buf_t *given);
static void queuectl_logs_retention(queuectl_t *q, queuectl_span_t current,
    queuectl_buf_t *given);
static queuectl_exit_e queuectl_logs_retention_confirm(queuectl_t *q,
    queuectl_span_t log, queuectl_span_t request);
static long long queuectl_logs_max_age(queuectl_span_t log, int is_consumed);
static queuectl_exit_e queuectl_logs_delete(queuectl_t *q);


static const queuectl_flag_t  queuectl_logs_configure_flags[] = {
    { "lease-time", 0, QUEUECTL_SECONDS, "TIME",
      "Lease duration for popped messages (default: 5m)" },
    { "retry-limit", 0, QUEUECTL_NUMBER, "N",
      "Maximum retries of a failed message (default: 3)" },
    { "delayed-processing", 0, QUEUECTL_SECONDS, "TIME",
      "Delivery delay for new messages (default: 0)" },
    { "window-buffer", 0, QUEUECTL_SECONDS, "TIME",
      "Time to collect messages before delivery (default: 0)" },
    { "dedup-window", 0, QUEUECTL_SECONDS, "TIME",
      "Deduplication window; 0 disables it (default: 1h)" },
    { "retention", 0, QUEUECTL_SECONDS, "TIME",
      "Maximum age of any message (default: 0, unlimited)" },
    { "completed-retention", 0, QUEUECTL_SECONDS, "TIME",
      "Maximum age once consumed by all groups (default: 0, unlimited)" },
    { "max-wait-time", 0, QUEUECTL_SECONDS, "TIME",
      "Maximum age even if retention is off (default: 0, unlimited)" },
    { "dead-letters", 0, QUEUECTL_TEXT, "on|off",
      "Dead-letter messages that exceed the retry limit (default: on)" },
    { "encryption", 0, QUEUECTL_TEXT, "on|off",
      "Encrypt payloads at rest (default: off)" },
    { "namespace", 0, QUEUECTL_TEXT, "LABEL", "Namespace label" },
    { "task", 0, QUEUECTL_TEXT, "LABEL", "Task label" },
    { "replace", 0, QUEUECTL_SWITCH, NULL,
      "Reset unspecified options to their defaults" },
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_logs_list_flags[] = {
    { "namespace", 0, QUEUECTL_TEXT, "LABEL", "Filter by namespace" },
    { "task", 0, QUEUECTL_TEXT, "LABEL", "Filter by task" },
    QUEUECTL_FLAG_NAMES,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_logs_get_flags[] = {
    { "partitions", 0, QUEUECTL_NUMBER, "N",
      "Number of partitions to show, 1-1000 (default: 20)" },
    { "names", 'n', QUEUECTL_SWITCH, NULL,
      "Print only partition names, one per line" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_commands[] = {
    { "logs", "configure", "QUEUE", 1, 1, QUEUECTL_LOGS_API,
      "Create a Queen queue or change its options",
      "Reads the current options first, so that unspecified options keep\n"
      "their values. --replace resets them, and needs no permission to read.\n"
      "The first push or pop also creates a queue.\n\n"
      QUEUECTL_RETENTION_HELP
      "  queuectl logs configure orders --lease-time 1m --retention 7d\n"
      "  queuectl logs configure orders --dead-letters off\n",
      queuectl_logs_configure_flags, queuectl_logs_configure },

    { "logs", "list", "", 0, 0, QUEUECTL_LOGS_API,
      "List Queen queues",
      "Lists every queue that the key may read. PENDING counts the messages\n"
      "not yet consumed by pops without a group.\n",
      queuectl_logs_list_flags, queuectl_logs_list },

    { "logs", "get", "QUEUE", 1, 1, QUEUECTL_LOGS_API,
      "Show a queue's options, partitions and groups",
      NULL, queuectl_logs_get_flags, queuectl_logs_get },

    { "logs", "delete", "QUEUE", 1, 1, QUEUECTL_LOGS_API,
      "Delete a queue with its messages, groups and dead letters",
      "Asks for confirmation unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_logs_delete },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_configure(queuectl_t *q)
{
    int                keeps_options, limits_age;
    queuectl_buf_t     path, body = { 0 };
    queuectl_exit_e    rc;
    queuectl_span_t    none = { 0 };
    queuectl_answer_t  before = { 0 }, a = { 0 };

    keeps_options = !queuectl_given(q, "replace");
    limits_age = queuectl_number(q, "retention", 0)
                 || queuectl_number(q, "completed-retention", 0)
                 || queuectl_number(q, "max-wait-time", 0);

    rc = (keeps_options || limits_age) ? queuectl_logs_current(q, &before)
                                       : QUEUECTL_OK;
    rc = rc ? rc : queuectl_logs_body(q, keeps_options ? before.json : none,
                                      &body);
    rc = rc ? rc : queuectl_logs_retention_confirm(q, before.json,
                                                   queuectl_buf_span(&body));

    if (rc == QUEUECTL_OK) {
        queuectl_logs_path(&path, "configure", NULL);
        rc = queuectl_call(q, "POST", &path, &body, &a);
    }

    if (rc == QUEUECTL_OK) {
        queuectl_logs_show(q, a.json);
    }

    queuectl_http_free(&a);
    queuectl_http_free(&before);
    queuectl_buf_free(&body);

    return rc;
}


/* a configure replaces all options: what is there is written again */

static queuectl_exit_e
queuectl_logs_current(queuectl_t *q, queuectl_answer_t *a)
{
    queuectl_buf_t      path;
    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "GET" };

    queuectl_logs_path(&path, "resources/queues/", q->arguments[0],
                       "?limit=1", NULL);

    r.path = path.data;

    rc = queuectl_http_send(q, &r, a);

    /* it is to be made */

    if (a->status == 404
        && queuectl_json_member_is(a->json, "error", "Queue not found"))
    {
        queuectl_http_free(a);
        rc = QUEUECTL_OK;

    } else if (a->status == 403 && queuectl_given(q, "replace")) {
        queuectl_http_free(a);
        rc = queuectl_retention_confirm_unread(q);

    } else if (rc != QUEUECTL_OK) {
        rc = queuectl_http_failed(q, a);

        if (a->status == 403) {
            queuectl_error("Cannot read the current options. --replace works "
                           "without them, and resets unspecified options.");
        }
    }

    queuectl_buf_free(&path);

    return rc;
}


static queuectl_exit_e
queuectl_logs_body(queuectl_t *q, queuectl_span_t current,
    queuectl_buf_t *body)
{
    queuectl_buf_t   given = { 0 };
    queuectl_exit_e  rc;
    queuectl_span_t  options;

    queuectl_buf_text(body, "{");

    if (queuectl_buf_member_text(body, "queue", q->arguments[0]) == -1) {
        return queuectl_usage(q, "the name is not UTF-8");
    }

    rc = queuectl_logs_member(q, "namespace", current, "namespace", body);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_logs_member(q, "task", current, "task", body);
    }

    options = queuectl_json_get(current, "options");

    queuectl_buf_text(&given, "{");

    if (rc == QUEUECTL_OK) {
        rc = queuectl_logs_options(q, options, &given);
    }

    queuectl_buf_text(&given, "}");

    queuectl_buf_member(body, "options");
    queuectl_logs_merge(options, queuectl_buf_span(&given), body);
    queuectl_buf_text(body, "}");
    queuectl_buf_free(&given);

    return rc;
}


/* options as they were written, but for those that are given */

static void
queuectl_logs_merge(queuectl_span_t options, queuectl_span_t given,
    queuectl_buf_t *body)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  name = { 0 }, value, ours;

    queuectl_buf_add(body, given.data, given.len - 1);

    while (queuectl_json_next_member(options, &name, &value)) {
        queuectl_buf_clear(&text);
        queuectl_json_text(name, &text);

        if (!queuectl_json_member(given, text.data, &ours)) {
            queuectl_json_add(body, name, value);
        }
    }

    queuectl_buf_text(body, "}");
    queuectl_buf_free(&text);
}


static queuectl_exit_e
queuectl_logs_options(queuectl_t *q, queuectl_span_t current,
    queuectl_buf_t *given)
{
    queuectl_exit_e  rc;

    static const queuectl_field_t  options[] = {
        { "lease-time", "leaseTime", QUEUECTL_FIELD_NUMBER },
        { "retry-limit", "retryLimit", QUEUECTL_FIELD_NUMBER },
        { "delayed-processing", "delayedProcessing", QUEUECTL_FIELD_NUMBER },
        { "window-buffer", "windowBuffer", QUEUECTL_FIELD_NUMBER },
        { "dedup-window", "dedupWindowSeconds", QUEUECTL_FIELD_NUMBER },
        { "max-wait-time", "maxWaitTimeSeconds", QUEUECTL_FIELD_NUMBER },
        { "encryption", "encryptionEnabled", QUEUECTL_FIELD_ON_OFF },
        { "dead-letters", "deadLetterQueue", QUEUECTL_FIELD_ON_OFF },
        { "dead-letters", "dlqAfterMaxRetries", QUEUECTL_FIELD_ON_OFF },
        { NULL, NULL, 0 }
    };

    rc = queuectl_fields(q, options, NULL, NULL, given, NULL);

    if (rc == QUEUECTL_OK) {
        queuectl_logs_retention(q, current, given);
    }

    return rc;
}


/*
 * One switch is for both of these. Where it was off the one that is not named
 * is not to begin to count.
 */

static void
queuectl_logs_retention(queuectl_t *q, queuectl_span_t current,
    queuectl_buf_t *given)
{
    int     off;
    size_t  i;

    static const struct {
        const char  *flag;
        const char  *option;
    } times[] = {
        { "retention", "retentionSeconds" },
        { "completed-retention", "completedRetentionSeconds" },
    };

    if (!queuectl_given(q, times[0].flag) && !queuectl_given(q, times[1].flag))
    {
        return;
    }

    off = !queuectl_json_member_true(current, "retentionEnabled");

    for (i = 0; i < 2; i++) {
        if (off || queuectl_given(q, times[i].flag)) {
            queuectl_buf_member_number(given, times[i].option,
                                       queuectl_number(q, times[i].flag, 0));
        }
    }

    queuectl_buf_member_json(given, "retentionEnabled", "true");
}


/* The API has no age of a log's oldest message, so every reduction asks. */

static queuectl_exit_e
queuectl_logs_retention_confirm(queuectl_t *q, queuectl_span_t log,
    queuectl_span_t request)
{
    int        is_consumed;
    long long  stored;

    if (!queuectl_json_member_number(queuectl_json_get(log, "totals"), "total",
                                     &stored)
        || stored == 0)
    {
        return QUEUECTL_OK;
    }

    /* ask once, about the greater loss */

    is_consumed = queuectl_logs_max_age(request, 0)
                  >= queuectl_logs_max_age(log, 0);

    return queuectl_retention_confirm_shorter(q,
                                is_consumed ? "consumed messages" : "messages",
                                queuectl_logs_max_age(log, is_consumed),
                                queuectl_logs_max_age(request, is_consumed));
}


/* in seconds, by the "options" of a log or a request; LLONG_MAX: unlimited */

static long long
queuectl_logs_max_age(queuectl_span_t log, int is_consumed)
{
    cJSON            *options;
    size_t            i, applying;
    long long         limit, shortest = LLONG_MAX;
    queuectl_span_t   text = queuectl_json_get(log, "options");

    static const char *const  limits[] = {
        "maxWaitTimeSeconds", "retentionSeconds", "completedRetentionSeconds"
    };

    applying = !queuectl_json_member_true(text, "retentionEnabled") ? 1
               : is_consumed ? 3 : 2;

    /* options are as they were written, perhaps as 1e3 */

    options = cJSON_ParseWithLength(text.data, text.len);

    for (i = 0; i < applying; i++) {
        limit = queuectl_shown_number(options, limits[i]);

        if (limit > 0 && limit < shortest) {
            shortest = limit;
        }
    }

    cJSON_Delete(options);

    return shortest;
}


static queuectl_exit_e
queuectl_logs_delete(queuectl_t *q)
{
    queuectl_buf_t     path;
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    rc = queuectl_confirm(q, "Delete Queen queue %s in %s and all its "
                          "messages?", q->arguments[0],
                          queuectl_scope_name(q));

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    queuectl_logs_path(&path, "resources/queues/", q->arguments[0], NULL);
    rc = queuectl_call(q, "DELETE", &path, NULL, &a);

    /* to this API that is no error: whoever has misspelt it learns of it */

    if (rc == QUEUECTL_OK
        && queuectl_json_get(a.json, "existed").data[0] == 'f')
    {
        queuectl_error("Queue not found: %s", q->arguments[0]);
        rc = QUEUECTL_NOT_FOUND;
    }

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);

    } else if (rc == QUEUECTL_OK) {
        queuectl_note(q, "deleted %s", q->arguments[0]);
    }

    queuectl_http_free(&a);

    return rc;
}
