
/* The list of queues. */

#include "../core/queuectl_http.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_queues.h"

#include <string.h>


#define QUEUECTL_OLD_BACKLOG_SECONDS  900
#define QUEUECTL_DISK_COLUMN          9


static queuectl_exit_e queuectl_queue_item(queuectl_t *q,
    queuectl_span_t item, void *data);
static queuectl_exit_e queuectl_queue_counted(queuectl_t *q,
    queuectl_span_t item, void *data);
static void queuectl_queue_row(queuectl_t *q, queuectl_span_t item,
    queuectl_table_t *table);
static void queuectl_queue_status(queuectl_table_t *table,
    queuectl_span_t item, const cJSON *queue);


queuectl_exit_e
queuectl_queues_list(queuectl_t *q)
{
    int               counts, full;
    queuectl_buf_t    path = { 0 };
    queuectl_exit_e   rc;
    queuectl_table_t  table;

    const char  *headings[] = {
        "NAME", "KIND", "STATUS", ">VISIBILITY", ">RETENTION", ">DELAY",
        "DEAD LETTERS", "CREATED", ">MEMORY", ">DISK", ">VISIBLE",
        ">IN FLIGHT", ">DELAYED", ">RETRYING"
    };

    counts = queuectl_given(q, "counts");

    if (counts && queuectl_given(q, "names")) {
        return queuectl_usage(q, "--counts and --names cannot be combined");
    }

    queuectl_table_init(&table, headings, counts ? 14 : 10);

    full = !q->json && !queuectl_given(q, "names");

    queuectl_path(q, &path, "queues", NULL, "");
    queuectl_path_query(&path, "prefix", queuectl_text(q, "prefix"));

    rc = queuectl_list_pages(q, full ? QUEUECTL_LIST_FULL : 0, &path, "queues",
                             counts ? queuectl_queue_counted
                                    : queuectl_queue_item, &table);

    queuectl_table_hide_unused(&table, headings, QUEUECTL_DISK_COLUMN);

    if (!queuectl_table_end(q, &table) && rc == QUEUECTL_OK && full) {
        queuectl_note(q, "no queues in %s", q->project);
    }

    return rc;
}


static queuectl_exit_e
queuectl_queue_item(queuectl_t *q, queuectl_span_t item, void *data)
{
    if (q->json) {
        queuectl_out_json(item);

    } else if (queuectl_given(q, "names")) {
        queuectl_out_string("", queuectl_json_get(item, "name"), "-", "\n");

    } else {
        queuectl_queue_row(q, item, data);
    }

    return QUEUECTL_OK;
}


/* if the list has no counts, each queue is requested */

static queuectl_exit_e
queuectl_queue_counted(queuectl_t *q, queuectl_span_t item, void *data)
{
    queuectl_buf_t     id = { 0 };
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    if (queuectl_json_get(item, "counts").len) {
        return queuectl_queue_item(q, item, data);
    }

    if (!queuectl_json_member_text(item, "queueId", &id) || id.len == 0) {
        queuectl_error("the response has a queue without an id");
        queuectl_buf_free(&id);
        return QUEUECTL_FAILED;
    }

    rc = queuectl_queues_call(q, "GET", id.data, "", NULL, &a);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_queue_item(q, a.json, data);
    }

    /* one that was deleted meanwhile is not one of the list */

    if (a.status == 404) {
        rc = QUEUECTL_OK;
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&id);

    return rc;
}


static void
queuectl_queue_row(queuectl_t *q, queuectl_span_t item,
    queuectl_table_t *table)
{
    size_t        i;
    cJSON        *queue;
    const cJSON  *policy, *counts;

    static const char *const  states[] = {
        "visible", "inFlight", "delayed", "retrying", NULL
    };

    queue = cJSON_ParseWithLength(item.data, item.len);
    policy = cJSON_GetObjectItemCaseSensitive(queue, "redrivePolicy");
    counts = cJSON_GetObjectItemCaseSensitive(queue, "counts");

    queuectl_table_add(table, queuectl_shown(queue, "name"));
    queuectl_table_add(table, queuectl_shown(queue, "kind"));
    queuectl_queue_status(table, item, queue);
    queuectl_table_seconds(table,
        queuectl_shown_number(queue, "visibilityTimeoutSeconds"));
    queuectl_table_seconds(table,
        queuectl_shown_number(queue, "retentionSeconds"));
    queuectl_table_seconds(table, queuectl_shown_number(queue, "delaySeconds"));
    queuectl_table_add(table, cJSON_IsObject(policy)
        ? queuectl_queue_name(q, queuectl_shown(policy, "deadLetterQueueId"))
        : "-");
    queuectl_table_add(table, queuectl_shown(queue, "createdAt"));
    queuectl_table_size(table, counts, "approximateBytes");

    if (queuectl_shown_number(counts, "approximateDiskBytes") > 0) {
        queuectl_table_size(table, counts, "approximateDiskBytes");

    } else {
        queuectl_table_add(table, "-");
    }

    for (i = 0; states[i] && queuectl_given(q, "counts"); i++) {
        if (cJSON_HasObjectItem(counts, states[i])) {
            queuectl_table_print_cell(table, "%lld",
                                      queuectl_shown_number(counts, states[i]));

        } else {
            queuectl_table_add(table, "-");
        }
    }

    cJSON_Delete(queue);
}


static void
queuectl_queue_status(queuectl_table_t *table, queuectl_span_t item,
    const cJSON *queue)
{
    long long        visible, retrying, age, max_backlog;
    const cJSON     *counts, *subscription;
    queuectl_buf_t   text = { 0 };

    counts = cJSON_GetObjectItemCaseSensitive(queue, "counts");
    subscription = cJSON_GetObjectItemCaseSensitive(queue, "subscription");
    visible = queuectl_shown_number(counts, "visible");
    retrying = queuectl_shown_number(counts, "retrying");
    age = queuectl_shown_number(counts, "oldestMessageAgeSeconds");

    if (strcmp(queuectl_shown(subscription, "state"), "paused") == 0) {
        queuectl_buf_text(&text, "paused");

    } else if (cJSON_IsObject(subscription)) {
        queuectl_buf_health(&text, cJSON_GetObjectItem(subscription, "status"));
    }

    if (queuectl_json_member_is(item, "state", "paused")) {
        queuectl_buf_text(&text, text.len ? ", queue paused" : "queue paused");
    }

    if (queuectl_queue_at_in_flight_limit(item)) {
        queuectl_buf_print(&text, "%sin-flight limit", text.len ? ", " : "");
    }

    max_backlog = queuectl_shown_number(queue, "maxBacklog");

    if (max_backlog > 0
        && visible + queuectl_shown_number(counts, "inFlight")
           + queuectl_shown_number(counts, "delayed") >= max_backlog)
    {
        queuectl_buf_text(&text, text.len ? ", full" : "full");
    }

    if (retrying > 0) {
        queuectl_buf_print(&text, "%s%lld retrying", text.len ? ", " : "",
                           retrying);
    }

    if (visible > 0 && queuectl_shown_number(counts, "deadLetterSource") > 0) {
        queuectl_buf_print(&text, "%s%lld dead %s", text.len ? ", " : "",
                           visible, visible == 1 ? "letter" : "letters");

    } else if (visible > 0 && age > QUEUECTL_OLD_BACKLOG_SECONDS
                                 + queuectl_shown_number(queue, "delaySeconds"))
    {
        queuectl_buf_text(&text, text.len ? ", backlog age " : "backlog age ");
        queuectl_buf_seconds(&text, age);
    }

    queuectl_table_add(table, text.len ? text.data : "-");
    queuectl_buf_free(&text);
}
