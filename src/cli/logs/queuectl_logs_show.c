
/* Logs as they are shown: one, or the list of them. */

#include "queuectl_logs.h"
#include "../text/queuectl_json.h"


static void queuectl_logs_show_options(queuectl_table_t *t,
    queuectl_span_t options);
static void queuectl_logs_show_partitions(queuectl_t *q,
    queuectl_span_t queue);
static void queuectl_logs_show_names(queuectl_span_t queue);
static queuectl_exit_e queuectl_logs_row(queuectl_t *q, queuectl_span_t queue,
    void *data);
static int queuectl_logs_chosen(queuectl_t *q, queuectl_span_t queue);


void
queuectl_logs_show(queuectl_t *q, queuectl_span_t queue)
{
    int               configured;
    queuectl_span_t   span;
    queuectl_table_t  t;

    if (q->json) {
        queuectl_out_json(queue);
        return;
    }

    configured = queuectl_json_member(queue, "queueId", &span);
    queuectl_table_init(&t, NULL, 2);

    queuectl_logs_field(&t, "Name", queue, configured ? "queue" : "name");
    queuectl_logs_field(&t, "Id", queue, configured ? "queueId" : "id");
    queuectl_logs_field(&t, "Namespace", queue, "namespace");
    queuectl_logs_field(&t, "Task", queue, "task");

    if (queuectl_json_member(queue, "options", &span)) {
        queuectl_logs_show_options(&t, span);
    }

    if (queuectl_json_member(queue, "createdAt", &span)) {
        queuectl_logs_field(&t, "Created", queue, "createdAt");
    }

    if (queuectl_json_member(queue, "totals", &span)) {
        queuectl_logs_field(&t, "Partitions", span, "partitions");
        queuectl_logs_field(&t, "Messages", span, "total");
        queuectl_logs_field(&t, "Dead-lettered", span, "deadLetter");
        queuectl_logs_field(&t, "Total pushed", span, "pushed");
    }

    queuectl_table_end(q, &t);
    queuectl_logs_show_partitions(q, queue);
}


static void
queuectl_logs_show_options(queuectl_table_t *t, queuectl_span_t options)
{
    int        retention, dead, sealed;
    size_t     i;
    long long  lease;

    static const struct {
        const char  *option;
        const char  *label;
    } times[] = {
        { "leaseTime", "Lease time" },
        { "delayedProcessing", "Delayed processing" },
        { "windowBuffer", "Window buffer" },
        { "dedupWindowSeconds", "Deduplication window" },
        { "maxWaitTimeSeconds", "Max wait time" },
        { "retentionSeconds", "Retention" },
        { "completedRetentionSeconds", "Completed retention" },
    };

    retention = queuectl_json_member_true(options, "retentionEnabled");

    queuectl_logs_field(t, "Retry limit", options, "retryLimit");

    for (i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        queuectl_table_add(t, times[i].label);

        if (i >= 5 && !retention) {
            queuectl_table_add(t, "off");

        } else if (i == 0
                   && queuectl_json_member_number(options, "leaseTime", &lease)
                   && lease == 0)
        {
            queuectl_table_seconds(t, 60);    /* as the server reads it */

        } else {
            queuectl_logs_seconds(t, options, times[i].option);
        }
    }

    dead = queuectl_json_member_true(options, "deadLetterQueue")
           || queuectl_json_member_true(options, "dlqAfterMaxRetries");
    sealed = queuectl_json_member_true(options, "encryptionEnabled");

    queuectl_table_row(t, "Dead letters", dead ? "on" : "off");
    queuectl_table_row(t, "Encryption", sealed ? "on" : "off");
}


static void
queuectl_logs_show_partitions(queuectl_t *q, queuectl_span_t queue)
{
    long long         shown, all;
    queuectl_span_t   partitions, item = { 0 }, stats;
    queuectl_table_t  t;

    /* lags and leases belong to a group, so "logs group" has them */

    static const char *const  headings[] = {
        "PARTITION", ">MESSAGES", "OLDEST", "NEWEST"
    };

    if (!queuectl_json_member(queue, "partitions", &partitions)) {
        return;
    }

    queuectl_table_init(&t, headings, 4);

    for (shown = 0; queuectl_json_next(partitions, &item); shown++) {
        stats = queuectl_json_get(item, "stats");

        queuectl_logs_cell(&t, item, "name");
        queuectl_logs_cell(&t, stats, "total");
        queuectl_logs_cell(&t, item, "oldestMessage");
        queuectl_logs_cell(&t, item, "newestMessage");
    }

    if (shown) {
        putchar('\n');
        queuectl_table_end(q, &t);
    }

    if (queuectl_json_member(queue, "totals", &stats)
        && queuectl_json_member_number(stats, "partitions", &all)
        && all > shown)
    {
        queuectl_note(q, "showing %lld of %lld partitions; use --partitions N "
                         "for more",
                      shown, all);
    }
}


queuectl_exit_e
queuectl_logs_get(queuectl_t *q)
{
    queuectl_buf_t     path;
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    queuectl_logs_path(&path, "resources/queues/", q->arguments[0], NULL);
    queuectl_buf_print(&path, "?limit=%lld",
                       queuectl_number(q, "partitions", 20));

    rc = queuectl_call(q, "GET", &path, NULL, &a);

    if (rc == QUEUECTL_OK && !q->json && queuectl_given(q, "names")) {
        queuectl_logs_show_names(a.json);

    } else if (rc == QUEUECTL_OK) {
        queuectl_logs_show(q, a.json);

        if (!q->json) {
            rc = queuectl_logs_groups_of(q, q->arguments[0], 1);
        }
    }

    queuectl_http_free(&a);

    return rc;
}


static void
queuectl_logs_show_names(queuectl_span_t queue)
{
    queuectl_span_t  partitions, item = { 0 };

    partitions = queuectl_json_get(queue, "partitions");

    while (queuectl_json_next(partitions, &item)) {
        queuectl_out_string("", queuectl_json_get(item, "name"), "", "\n");
    }
}


queuectl_exit_e
queuectl_logs_list(queuectl_t *q)
{
    queuectl_buf_t    path;
    queuectl_exit_e   rc;
    queuectl_table_t  table;

    static const char *const  headings[] = {
        "NAME", "NAMESPACE", "TASK", ">PARTITIONS", ">MESSAGES", ">PENDING",
        ">DEAD", "CREATED"
    };

    queuectl_table_init(&table, headings, 8);
    queuectl_logs_path(&path, "resources/queues", NULL);

    rc = queuectl_list_pages(q, QUEUECTL_LIST_QUEEN, &path, "queues",
                             queuectl_logs_row, &table);

    if (!queuectl_table_end(q, &table)
        && rc == QUEUECTL_OK && !q->json && !queuectl_given(q, "names"))
    {
        queuectl_note(q, "no queues");
    }

    return rc;
}


static int
queuectl_logs_chosen(queuectl_t *q, queuectl_span_t queue)
{
    size_t       i;
    const char  *text;

    static const char *const  labels[] = { "namespace", "task" };

    for (i = 0; i < sizeof(labels) / sizeof(labels[0]); i++) {
        text = queuectl_text(q, labels[i]);

        if (text && !queuectl_json_member_is(queue, labels[i], text)) {
            return 0;
        }
    }

    return 1;
}


static queuectl_exit_e
queuectl_logs_row(queuectl_t *q, queuectl_span_t queue, void *data)
{
    queuectl_table_t  *table = data;

    queuectl_span_t  messages;

    if (!queuectl_logs_chosen(q, queue)) {
        return QUEUECTL_OK;
    }

    if (q->json) {
        queuectl_out_json(queue);
        return QUEUECTL_OK;
    }

    if (queuectl_given(q, "names")) {
        queuectl_out_string("", queuectl_json_get(queue, "name"), "", "\n");
        return QUEUECTL_OK;
    }

    messages = queuectl_json_get(queue, "messages");

    queuectl_logs_cell(table, queue, "name");
    queuectl_logs_cell(table, queue, "namespace");
    queuectl_logs_cell(table, queue, "task");
    queuectl_logs_cell(table, queue, "partitions");
    queuectl_logs_cell(table, messages, "total");
    queuectl_logs_cell(table, messages, "pending");
    queuectl_logs_cell(table, messages, "deadLetter");
    queuectl_logs_cell(table, queue, "createdAt");

    return QUEUECTL_OK;
}
