
/* Prints a queue's stored history. */

#include "../text/queuectl_out.h"
#include "queuectl_queues.h"

#include <string.h>


static void
queuectl_history_table(queuectl_t *q, queuectl_span_t points)
{
    int               valid;
    size_t            i;
    long long         count;
    queuectl_buf_t    at;
    queuectl_span_t   point = { 0 };
    queuectl_table_t  table;

    static const char *const  headings[] = {
        "TIME", ">SENT", ">ACKNOWLEDGED", ">DEAD-LETTERED", ">VISIBLE",
        ">IN FLIGHT", ">DELAYED", ">RETRYING", ">FAILED"
    };

    static const char *const  counts[] = {
        "sent", "acknowledged", "deadLettered", "visible", "inFlight",
        "delayed", "retrying", "failedAttempts", NULL
    };

    queuectl_table_init(&table, headings,
                        sizeof(headings) / sizeof(headings[0]));

    while (queuectl_json_next(points, &point)) {
        at = (queuectl_buf_t) { 0 };
        valid = queuectl_json_member_text(point, "at", &at) && at.len;

        queuectl_table_add(&table, valid ? at.data : "-");
        queuectl_buf_free(&at);

        for (i = 0; counts[i]; i++) {
            if (queuectl_json_member_number(point, counts[i], &count)) {
                queuectl_table_print_cell(&table, "%lld", count);

            } else {
                queuectl_table_add(&table, "-");
            }
        }
    }

    if (!queuectl_table_end(q, &table)) {
        queuectl_note(q, "no history for %s in this range: the queue is idle, "
                         "its first full minute or hour has not ended, or "
                         "queues_history is off", q->arguments[0]);
    }
}


queuectl_exit_e
queuectl_queues_history(queuectl_t *q)
{
    const char        *range;
    queuectl_buf_t     path = { 0 };
    queuectl_exit_e    rc;
    queuectl_span_t    points;
    queuectl_answer_t  a;

    range = queuectl_text(q, "range");

    if (range && strcmp(range, "3h") != 0 && strcmp(range, "7d") != 0) {
        return queuectl_usage(q, "--range %s: expected 3h or 7d", range);
    }

    queuectl_path(q, &path, "queues", q->arguments[0], "/history");
    queuectl_path_query(&path, "range", range);

    rc = queuectl_call(q, "GET", &path, NULL, &a);

    if (rc == QUEUECTL_OK && !queuectl_required(a.json, "points", &points)) {
        rc = QUEUECTL_FAILED;
    }

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);

    } else if (rc == QUEUECTL_OK) {
        queuectl_history_table(q, points);
    }

    queuectl_http_free(&a);

    return rc;
}
