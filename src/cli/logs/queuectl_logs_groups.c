
/* Consumer groups: where they are, and where they go on. */

#include "../core/queuectl_fields.h"
#include "queuectl_logs.h"
#include "../text/queuectl_json.h"

#include <string.h>


#define QUEUECTL_LOGS_GROUP_PARTITIONS  1000    /* of a response */


static queuectl_exit_e queuectl_logs_groups(queuectl_t *q);
static queuectl_exit_e queuectl_logs_group(queuectl_t *q);
static void queuectl_logs_group_queue(queuectl_span_t name,
    queuectl_span_t partitions, queuectl_table_t *table);
static queuectl_exit_e queuectl_logs_seek(queuectl_t *q);
static queuectl_exit_e queuectl_logs_seek_body(queuectl_t *q,
    queuectl_buf_t *body);
static queuectl_exit_e queuectl_logs_delete_group(queuectl_t *q);


static const queuectl_flag_t  queuectl_logs_groups_flags[] = {
    QUEUECTL_FLAG_NAMES,
    { "limit", 0, QUEUECTL_NUMBER, "N",
      "Maximum number of rows (default: all)" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_logs_seek_flags[] = {
    { "to", 0, QUEUECTL_TEXT, "WHEN",
      "New position: beginning, end, a timestamp or an age (required)" },
    { "partition", 0, QUEUECTL_TEXT, "PARTITION", "Use only this partition" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_groups_commands[] = {
    { "logs", "groups", "[QUEUE]", 0, 1, QUEUECTL_LOGS_API,
      "List consumer groups and their lag",
      "Prints one row per group and queue. LAGGING counts the partitions\n"
      "with unconsumed messages. LAG counts those messages, and TIME LAG is\n"
      "the age of the oldest. Pops without a group appear as \"(no group)\",\n"
      "which the other commands accept as GROUP.\n",
      queuectl_logs_groups_flags, queuectl_logs_groups },

    { "logs", "group", "GROUP [QUEUE]", 1, 2, QUEUECTL_LOGS_API,
      "Show a consumer group by queue and partition",
      "Lists the partitions that the group has read or lags in, up to 1,000.\n",
      NULL, queuectl_logs_group },

    { "logs", "seek", "GROUP QUEUE", 2, 2, QUEUECTL_LOGS_API,
      "Move a consumer group's offset",
      "The group resumes at the first message pushed at or after that time,\n"
      "and loses its leases. WHEN is a timestamp such as\n"
      "2026-08-01T12:00:00Z or an age such as 2h.\n\n"
      "  queuectl logs seek billing orders --to 2h\n"
      "  queuectl logs seek billing orders --to end --partition acct-42\n",
      queuectl_logs_seek_flags, queuectl_logs_seek },

    { "logs", "delete-group", "GROUP [QUEUE]", 1, 2, QUEUECTL_LOGS_API,
      "Delete a consumer group from one queue or all",
      "The next pop with this name starts a new group. Asks for confirmation\n"
      "unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_logs_delete_group },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_groups(queuectl_t *q)
{
    return queuectl_logs_groups_of(q, q->narguments ? q->arguments[0] : NULL,
                                   0);
}


static queuectl_exit_e
queuectl_logs_group(queuectl_t *q)
{
    size_t             listed = 0;
    queuectl_buf_t     path;
    queuectl_exit_e    rc;
    queuectl_span_t    name = { 0 }, queue, partitions, item;
    queuectl_table_t   table;
    queuectl_answer_t  a;

    static const char *const  headings[] = {
        "QUEUE", "PARTITION", ">OFFSET", ">LAG", ">TIME LAG", "LEASED",
        "LAST CONSUMED"
    };

    queuectl_logs_path(&path, "consumer-groups/",
                       queuectl_logs_api_group(q->arguments[0]), NULL);
    queuectl_path_query(&path, "queue",
                        q->narguments == 2 ? q->arguments[1] : NULL);
    queuectl_path_query(&path, "includeUnread", "true");
    rc = queuectl_call(q, "GET", &path, NULL, &a);

    queuectl_table_init(&table, headings, 7);

    while (rc == QUEUECTL_OK
           && queuectl_json_next_member(a.json, &name, &queue))
    {
        partitions = queuectl_json_get(queue, "partitions");
        item = (queuectl_span_t) { 0 };

        while (queuectl_json_next(partitions, &item)) {
            listed++;
        }

        if (!q->json) {
            queuectl_logs_group_queue(name, partitions, &table);
        }
    }

    /* "lagging" is the name of another call */

    if (rc == QUEUECTL_OK && !queuectl_json_is_object(a.json)) {
        queuectl_error("the response is not a consumer group; use queuectl "
                       "logs groups for this name");
        rc = QUEUECTL_FAILED;
    }

    /* to this API one that there is not is an empty object */

    if (rc == QUEUECTL_OK && name.data == NULL) {
        queuectl_error("Group not found: %s\n"
                       "To list the groups: queuectl logs groups",
                       queuectl_logs_shown_group(q->arguments[0]));
        rc = QUEUECTL_NOT_FOUND;
    }

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);
    }

    queuectl_table_end(q, &table);

    if (listed >= QUEUECTL_LOGS_GROUP_PARTITIONS) {
        queuectl_note(q, "only %d partitions can be listed%s",
                      QUEUECTL_LOGS_GROUP_PARTITIONS,
                      q->narguments == 2 ? "" : "; pass QUEUE to list one queue's");
    }

    queuectl_http_free(&a);

    return rc;
}


static void
queuectl_logs_group_queue(queuectl_span_t name, queuectl_span_t partitions,
    queuectl_table_t *table)
{
    queuectl_buf_t   queue = { 0 };
    queuectl_span_t  item = { 0 };

    queuectl_json_text(name, &queue);

    while (queuectl_json_next(partitions, &item)) {
        queuectl_table_add(table, queue.data);
        queuectl_logs_cell(table, item, "partition");
        queuectl_logs_cell(table, item, "totalConsumed");
        queuectl_logs_cell(table, item, "offsetLag");
        queuectl_logs_seconds(table, item, "timeLagSeconds");
        queuectl_table_add(table,
                           queuectl_json_member_true(item, "leaseActive")
                           ? "yes" : "-");
        queuectl_logs_cell(table, item, "lastConsumedAt");
    }

    queuectl_buf_free(&queue);
}


static queuectl_exit_e
queuectl_logs_seek(queuectl_t *q)
{
    const char       *partition;
    queuectl_buf_t    path, body = { 0 };
    queuectl_exit_e   rc;

    queuectl_buf_text(&body, "{");

    rc = queuectl_logs_seek_body(q, &body);
    partition = queuectl_text(q, "partition");

    if (rc == QUEUECTL_OK && partition && partition[0] == '\0') {
        rc = queuectl_usage(q, "--partition must not be empty");
    }

    if (rc == QUEUECTL_OK) {
        queuectl_buf_text(&body, "}");
        queuectl_logs_path(&path, "consumer-groups/",
                           queuectl_logs_api_group(q->arguments[0]),
                           "/queues/", q->arguments[1],
                           partition ? "/partitions/" : "/seek", partition,
                           "/seek", NULL);
        rc = queuectl_logs_do(q, "POST", &path, &body);
    }

    if (rc == QUEUECTL_OK && !q->json) {
        queuectl_note(q, "moved the offset of %s",
                      queuectl_logs_shown_group(q->arguments[0]));
    }

    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_logs_seek_body(queuectl_t *q, queuectl_buf_t *body)
{
    const char       *to;
    queuectl_buf_t    time = { 0 };
    queuectl_exit_e   rc;

    to = queuectl_text(q, "to");

    if (to == NULL) {
        return queuectl_usage(q, "--to is required: beginning, end, a "
                                 "timestamp or an age");
    }

    if (strcmp(to, "end") == 0) {
        queuectl_buf_member_json(body, "toEnd", "true");
        return QUEUECTL_OK;
    }

    if (strcmp(to, "beginning") == 0) {
        queuectl_buf_member_text(body, "timestamp", QUEUECTL_LOGS_BEGINNING);
        return QUEUECTL_OK;
    }

    rc = queuectl_fields_time(q, "to", &time);

    if (rc == QUEUECTL_OK) {
        queuectl_buf_member_text(body, "timestamp", time.data);
    }

    queuectl_buf_free(&time);

    return rc;
}


static queuectl_exit_e
queuectl_logs_delete_group(queuectl_t *q)
{
    const char         *group, *queue;
    queuectl_buf_t      path;
    queuectl_exit_e     rc;

    group = queuectl_logs_shown_group(q->arguments[0]);
    queue = q->narguments == 2 ? q->arguments[1] : NULL;

    rc = queuectl_confirm(q, "Delete the offsets of group %s %s%s of %s?",
                          group, queue ? "in " : "in all queues",
                          queue ? queue : "", queuectl_scope_name(q));

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    queuectl_logs_path(&path, "consumer-groups/",
                       queuectl_logs_api_group(group),
                       queue ? "/queues/" : "", queue, NULL);
    rc = queuectl_logs_do(q, "DELETE", &path, NULL);

    if (rc == QUEUECTL_OK && !q->json) {
        queuectl_note(q, "deleted group %s", group);
    }

    return rc;
}
