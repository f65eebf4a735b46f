
/* Prints a queue or one of its messages. */

#include "../text/queuectl_out.h"
#include "../text/queuectl_json.h"
#include "queuectl_subscriptions.h"
#include "queuectl_triage.h"

#include <string.h>


#define queuectl_setting_shown(member, label, flag, letter, kind, ...)        \
    { member, label, kind },


static void queuectl_show_optional(queuectl_t *q, queuectl_table_t *t,
    const cJSON *queue);
static void queuectl_show_counts(queuectl_table_t *t, const cJSON *counts,
    const char *name);
static void queuectl_show_dead_letters(queuectl_t *q, queuectl_table_t *t,
    queuectl_span_t span, const cJSON *queue);
static void queuectl_message_state(queuectl_t *q, queuectl_span_t message);
static void queuectl_message_history(queuectl_t *q, queuectl_span_t message);


void
queuectl_queue_show(queuectl_t *q, queuectl_span_t span)
{
    size_t             i;
    cJSON             *queue;
    long long          value;
    const cJSON       *item;
    queuectl_table_t   t;

    static const struct {
        const char       *member;
        const char       *label;
        queuectl_kind_e   kind;
    } settings[] = { QUEUECTL_QUEUE_SETTINGS(queuectl_setting_shown) };

    if (q->json) {
        queuectl_out_json(span);
        return;
    }

    queue = cJSON_ParseWithLength(span.data, span.len);
    queuectl_table_init(&t, NULL, 2);

    queuectl_table_member(&t, "Name", queue, "name");
    queuectl_table_add(&t, "Ids");
    queuectl_table_print_cell(&t, "%s, %s", queuectl_shown(queue, "queue"),
                              queuectl_shown(queue, "queueId"));
    queuectl_table_member(&t, "Kind", queue, "kind");

    if (cJSON_HasObjectItem(queue, "state")) {
        queuectl_table_member(&t, "State", queue, "state");
    }

    for (i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        value = queuectl_shown_number(queue, settings[i].member);

        if (settings[i].label == NULL
            || (value <= 0
                && strcmp(settings[i].member, "deduplicationWindowSeconds")
                   == 0))
        {
            continue;
        }

        queuectl_table_add(&t, settings[i].label);

        if (settings[i].kind == QUEUECTL_TEXT) {
            item = cJSON_GetObjectItemCaseSensitive(queue, settings[i].member);
            queuectl_table_add(&t, cJSON_IsTrue(item) ? "on" : "off");

        } else if (settings[i].kind == QUEUECTL_SECONDS) {
            queuectl_table_seconds(&t, value);

        } else if (settings[i].kind == QUEUECTL_NUMBER && value == 0) {
            queuectl_table_add(&t, "no limit");

        } else {
            queuectl_table_print_cell(&t, "%lld%s", value,
                            settings[i].kind == QUEUECTL_BYTES ? " bytes" : "");
        }
    }

    queuectl_show_optional(q, &t, queue);

    queuectl_table_member(&t, "Created", queue, "createdAt");
    queuectl_table_member(&t, "Updated", queue, "updatedAt");

    item = cJSON_GetObjectItemCaseSensitive(queue, "counts");

    if (cJSON_IsObject(item)) {
        queuectl_show_counts(&t, item, queuectl_shown(queue, "name"));
        queuectl_show_dead_letters(q, &t, span, queue);
    }

    item = cJSON_GetObjectItemCaseSensitive(queue, "totals");

    if (cJSON_IsObject(item)) {
        queuectl_table_number(&t, "Sent", item, "sent");
        queuectl_table_number(&t, "Acknowledged", item, "acknowledged");
        queuectl_table_number(&t, "Expired", item, "expired");
        queuectl_table_number(&t, "Dead-lettered", item, "deadLettered");

        if (cJSON_HasObjectItem(item, "failedAttempts")) {
            queuectl_table_number(&t, "Failed attempts", item,
                                  "failedAttempts");
        }
    }

    queuectl_table_end(q, &t);
    cJSON_Delete(queue);
}


/* what few queues have */

static void
queuectl_show_optional(queuectl_t *q, queuectl_table_t *t, const cJSON *queue)
{
    long long     group_limit;
    const cJSON  *item;

    item = cJSON_GetObjectItemCaseSensitive(queue, "contentBasedDeduplication");

    if (cJSON_IsTrue(item)) {
        queuectl_table_row(t, "Deduplication", "by content");
    }

    group_limit = queuectl_shown_number(queue, "maxInFlightPerGroup");

    if (group_limit > 0) {
        queuectl_table_add(t, "Fair groups");
        queuectl_table_print_cell(t, "on, at most %lld running per group",
                                  group_limit);

    } else if (cJSON_IsTrue(cJSON_GetObjectItem(queue, "fairGroups"))) {
        queuectl_table_row(t, "Fair groups", "on, no limit per group");
    }

    item = cJSON_GetObjectItemCaseSensitive(queue, "redrivePolicy");

    if (cJSON_IsObject(item)) {
        queuectl_table_add(t, "Dead letters");
        queuectl_table_print_cell(t, "to %s after %lld receives",
            queuectl_queue_name(q, queuectl_shown(item, "deadLetterQueueId")),
            queuectl_shown_number(item, "maxReceiveCount"));

        queuectl_table_row(t, "On expiry",
                 cJSON_IsTrue(cJSON_GetObjectItem(queue, "deadLettersOnExpiry"))
                 ? "dead-letter" : "delete");
    }

    queuectl_table_policies(t, queue);

    cJSON_ArrayForEach(item, cJSON_GetObjectItem(queue, "schedules")) {
        queuectl_table_add(t, "Schedule");
        queuectl_table_print_cell(t, "%s: next run %s, last run %s",
                                  queuectl_shown(item, "name"),
                                  queuectl_shown(item, "nextRunAt"),
                                  queuectl_shown(item, "lastRunAt"));
    }
}


static void
queuectl_show_counts(queuectl_table_t *t, const cJSON *counts, const char *name)
{
    long long  retrying = queuectl_shown_number(counts, "retrying");

    queuectl_table_number(t, "Visible", counts, "visible");
    queuectl_table_number(t, "In flight", counts, "inFlight");

    if (cJSON_HasObjectItem(counts, "retrying")) {
        queuectl_table_add(t, "  Running");
        queuectl_table_print_cell(t, "%lld",
                          queuectl_shown_number(counts, "inFlight") - retrying);
        queuectl_table_add(t, "  Retrying");

        if (retrying > 0) {
            queuectl_table_print_cell(t, "%lld; see: queuectl messages reasons "
                                         "%s --state retrying", retrying, name);

        } else {
            queuectl_table_add(t, "0");
        }
    }

    queuectl_table_number(t, "Delayed", counts, "delayed");
    queuectl_table_number(t, "Source queues", counts, "deadLetterSource");

    queuectl_table_add(t, "Oldest message age");
    queuectl_table_seconds(t,
                     queuectl_shown_number(counts, "oldestMessageAgeSeconds"));

    queuectl_table_add(t, "Memory");
    queuectl_table_size(t, counts, "approximateBytes");

    if (queuectl_shown_number(counts, "approximateDiskBytes") > 0) {
        queuectl_table_add(t, "Disk");
        queuectl_table_size(t, counts, "approximateDiskBytes");
    }
}


/* those in the queue itself, and those in its dead-letter queue */

static void
queuectl_show_dead_letters(queuectl_t *q, queuectl_table_t *t,
    queuectl_span_t span, const cJSON *queue)
{
    const cJSON     *counts;
    queuectl_buf_t   text = { 0 };

    counts = cJSON_GetObjectItemCaseSensitive(queue, "counts");

    if (queuectl_shown_number(counts, "deadLetterSource") > 0
        && queuectl_shown_number(counts, "visible") > 0)
    {
        queuectl_table_add(t, "Oldest expires in");
        queuectl_table_seconds(t,
                  queuectl_shown_number(queue, "retentionSeconds")
                  - queuectl_shown_number(counts, "oldestMessageAgeSeconds"));
    }

    if (queuectl_dead_letters_summary(q, span, &text)) {
        queuectl_table_row(t, "Failed messages", text.data);
    }

    queuectl_buf_free(&text);
}


queuectl_exit_e
queuectl_message_print(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  body = queuectl_json_get(message, "body");

    static const queuectl_message_label_t  labels[] = {
        { "sentAt", "Sent" },
        { "deliverAt", "Due" },
        { "nextAttemptAt", "Next retry" },
        { "lastFailure", "Last error" },
        { "groupId", "Group" },
        { "seq", "Sequence" },
        { "receiptHandle", "Handle" },
        { NULL, NULL }
    };

    if (q->json) {
        queuectl_out_json(message);
        return QUEUECTL_OK;
    }

    if (queuectl_given(q, "raw")) {
        if (!queuectl_json_is_string(body)) {
            queuectl_error("the response has a message without a body");
            return QUEUECTL_FAILED;
        }

        if (queuectl_message_is_lost(message)) {
            queuectl_message_warn_lost(q, message);

        } else {
            queuectl_out_raw(body, 1);
        }

        return QUEUECTL_OK;
    }

    queuectl_message_state(q, message);
    queuectl_message_fields(q, message, labels);
    queuectl_message_history(q, message);
    queuectl_message_attributes(q, message, "ezgh.deadLetter");

    /* under "Body", this text could be mistaken for the content */

    if (queuectl_message_is_lost(message)) {
        queuectl_message_field(q, "Body lost",
                               queuectl_span("the stored body and attributes "
                                             "are missing or damaged"));

    } else {
        queuectl_json_text(body, &text);
        queuectl_message_lines(q, "Body", queuectl_buf_span(&text));
        queuectl_buf_free(&text);
    }

    putchar('\n');

    return QUEUECTL_OK;
}


void
queuectl_message_warn_lost(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t  id = { 0 };

    queuectl_json_member_text(message, "messageId", &id);
    queuectl_error("warning: skipped message %s, whose body is lost",
                   id.len ? id.data : "-");
    queuectl_buf_free(&id);

    q->skipped++;
}


static void
queuectl_message_state(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t  state = { 0 };

    static const queuectl_message_label_t  id[] = {
        { "messageId", "Message" },
        { NULL, NULL }
    };

    queuectl_message_fields(q, message, id);

    if (queuectl_json_member_text(message, "state", &state)) {
        if (strcmp(state.data, "inFlight") == 0) {
            queuectl_buf_text(&state, queuectl_message_is_waiting(message)
                                      ? " (waiting for a retry)"
                                      : " (running)");
        }

        queuectl_message_field(q, "State", queuectl_buf_span(&state));
    }

    queuectl_buf_free(&state);
}


static void
queuectl_message_history(queuectl_t *q, queuectl_span_t message)
{
    long long        receives;
    queuectl_buf_t   source = { 0 };
    queuectl_span_t  attributes;

    static const queuectl_message_label_t  received[] = {
        { "receiveCount", "Receives" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  failed[] = {
        { "ezgh.deadLetteredAt", "Failed" },
        { "ezgh.deadLetterReceiveCount", "Attempts" },
        { "ezgh.deadLetterReason", "Reason" },
        { NULL, NULL }
    };

    attributes = queuectl_json_get(message, "attributes");
    queuectl_json_member_text(attributes, "ezgh.deadLetterSourceQueue",
                              &source);

    /* a dead letter's count restarts, and 0 would read as "never delivered" */

    if (queuectl_json_member_number(message, "receiveCount", &receives)
        && (receives || source.len == 0))
    {
        queuectl_message_fields(q, message, received);
    }

    if (source.len) {
        queuectl_message_field(q, "Source",
                           queuectl_span(queuectl_queue_name(q, source.data)));
    }

    queuectl_message_fields(q, attributes, failed);
    queuectl_buf_free(&source);
}
