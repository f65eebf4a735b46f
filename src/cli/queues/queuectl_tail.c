
#include "queuectl_tail.h"
#include "queuectl_queues.h"
#include "../core/queuectl_http.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>


#define QUEUECTL_TAIL_INTERVAL  5


static queuectl_exit_e queuectl_tail(queuectl_t *q);
static queuectl_exit_e queuectl_tail_subscription(queuectl_t *q,
    queuectl_span_t item, void *data);
static void queuectl_tail_failing(queuectl_t *q, queuectl_span_t item,
    queuectl_span_t error, const char *id);
static void queuectl_tail_recovered(queuectl_t *q, const char *id);


static const queuectl_flag_t  queuectl_tail_flags[] = {
    { "interval", 'i', QUEUECTL_SECONDS, "TIME",
      "Polling interval, 1s-1d (default: 5s)" },
    { "once", '1', QUEUECTL_SWITCH, NULL, "Print current failures and exit" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_tail_commands[] = {
    { NULL, "tail", "", 0, 0, QUEUECTL_API,
      "Watch failed deliveries and dead letters",
      "Prints current failures, then new subscription errors, recoveries and\n"
      "dead letters until you press Ctrl-C. Polling continues while the\n"
      "server is unavailable.\n\n"
      "  queuectl tail --interval 10s\n"
      "  queuectl tail --once --json\n",
      queuectl_tail_flags, queuectl_tail },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_tail(queuectl_t *q)
{
    int              once;
    long long        interval;
    queuectl_exit_e  rc;
    queuectl_tail_t  t = { 0 };

    once = queuectl_given(q, "once");
    interval = queuectl_number(q, "interval", QUEUECTL_TAIL_INTERVAL);

    if (interval < 1 || interval > 86400) {
        return queuectl_usage(q, "--interval %s: expected 1s to 1d",
                              queuectl_text(q, "interval"));
    }

    /* the next look is another try */

    if (q->retries < 0 && !once) {
        q->retries = 0;
    }

    do {
        rc = queuectl_list(q, "subscriptions", NULL, NULL,
                           queuectl_tail_subscription, &t);
        rc = rc ? rc : queuectl_tail_queues(q, &t);

        if (queuectl_out_flush() != QUEUECTL_OK) {
            rc = QUEUECTL_FAILED;
            break;
        }

        if (once || (rc != QUEUECTL_OK && rc != QUEUECTL_UNAVAILABLE)) {
            break;
        }

        rc = queuectl_sleep(interval * 1000);

    } while (rc == QUEUECTL_OK);

    queuectl_strings_free(&t.subscriptions);
    queuectl_strings_free(&t.failed);
    queuectl_tail_queues_free(&t);

    return rc;
}


static queuectl_exit_e
queuectl_tail_subscription(queuectl_t *q, queuectl_span_t item, void *data)
{
    queuectl_tail_t  *t = data;

    size_t           i;
    queuectl_buf_t   id = { 0 }, at = { 0 };
    queuectl_span_t  status, error;

    if (queuectl_json_member_text(item, "subscription", &id) && id.len
        && queuectl_json_member(item, "status", &status))
    {
        i = queuectl_strings_find(&t->subscriptions, id.data);

        if (i == t->subscriptions.n) {
            queuectl_strings_add(&t->subscriptions, queuectl_buf_span(&id));
            queuectl_strings_add(&t->failed, queuectl_span(""));
        }

        error = queuectl_json_get(status, "lastError");

        if (queuectl_json_member_is(status, "health", "failing")) {
            queuectl_json_member_text(error, "at", &at);
        }

        if (at.len && strcmp(t->failed.items[i], at.data) != 0) {
            queuectl_tail_failing(q, item, error, id.data);

        } else if (at.len == 0 && t->failed.items[i][0]) {
            queuectl_tail_recovered(q, id.data);
        }

        free(t->failed.items[i]);
        t->failed.items[i] = queuectl_copy(at.data, at.len);
    }

    queuectl_buf_free(&id);
    queuectl_buf_free(&at);

    return QUEUECTL_OK;
}


static void
queuectl_tail_failing(queuectl_t *q, queuectl_span_t item,
    queuectl_span_t error, const char *id)
{
    queuectl_buf_t  json = { 0 }, line = { 0 }, queue_id = { 0 };

    queuectl_buf_text(&json, "{");
    queuectl_buf_member_text(&json, "event", "failing");
    queuectl_buf_member_text(&json, "subscription", id);

    queuectl_buf_print(&line, "subscription %s", id);

    queuectl_json_copy(item, "queue", &json);

    if (queuectl_json_member_text(item, "queue", &queue_id)) {
        queuectl_buf_print(&line, " of %s",
                           queuectl_queue_name(q, queue_id.data));
        queuectl_buf_free(&queue_id);
    }

    queuectl_buf_member_span(&json, "lastError", error);

    queuectl_buf_text(&line, " is failing: ");
    queuectl_json_member_text(error, "class", &line);
    queuectl_buf_text(&line, ", ");
    queuectl_json_member_text(error, "message", &line);

    queuectl_tail_event(q, &json, &line);
}


static void
queuectl_tail_recovered(queuectl_t *q, const char *id)
{
    queuectl_buf_t  json = { 0 }, line = { 0 };

    queuectl_buf_text(&json, "{");
    queuectl_buf_member_text(&json, "event", "recovered");
    queuectl_buf_member_text(&json, "subscription", id);

    queuectl_buf_print(&line, "subscription %s has recovered", id);

    queuectl_tail_event(q, &json, &line);
}


void
queuectl_tail_event(queuectl_t *q, queuectl_buf_t *json, queuectl_buf_t *line)
{
    char        at[32];
    time_t      now;
    struct tm   tm;

    now = time(NULL);
    gmtime_r(&now, &tm);
    strftime(at, sizeof(at), "%Y-%m-%dT%H:%M:%SZ", &tm);

    if (q->json) {
        queuectl_buf_member_text(json, "seenAt", at);
        queuectl_out_object(json);

    } else {
        printf("%s  ", at);
        queuectl_out_safe(line->data);
    }

    queuectl_buf_free(json);
    queuectl_buf_free(line);
}
