
/* The commands that help with each of a queue's problems. */

#include "queuectl_status.h"

#include <string.h>


static const queuectl_remedy_t  queuectl_queue_remedies[] = {
    { "deliveries_failing", "For the target and its last success",
      "subscriptions get", "" },
    { "deliveries_failing", "After the fix, to run retries now",
      "messages run-now", "" },
    { "jobs_failing", "For the reasons", "messages reasons", "" },
    { "jobs_failing", "To see when it began", "queues history", "" },
    { "jobs_failing", "After the fix, to run retries now",
      "messages run-now", "" },
    { "retries_failing", "For the reasons",
      "messages reasons", " --state retrying" },
    { "retries_failing", "To see when it began", "queues history", "" },
    { "retries_failing", "After the fix, to run retries now",
      "messages run-now", "" },
    { "no_handler", "For the job names",
      "messages reasons", " --state retrying" },
    { "no_handler", "After the fix, to run retries now",
      "messages run-now", "" },
    { "no_workers", "To list the workers", "queues workers", "" },
    { "schedule_blocked", "To find the job",
      "messages search", " --attribute ezgh.schedule=NAME" },
    { "results_dropped", "For each queue's memory", "queues list", NULL },
    { "project_full", "For each queue's memory", "queues list", NULL },
    { "in_flight_limit", "To list the running jobs",
      "peek", " --state running" },
    { "full", "To raise the limit", "queues update", " --max-backlog N" },
    { "paused", "To resume", "queues resume", "" },
    { "subscription_paused", "To resume", "subscriptions resume", "" },
    { "reports_dropped", "For the report queue", "subscriptions get", "" },
    { "dead_letters", "For the reasons", "messages reasons", "" },
    { "dead_letters", "After the fix, to redrive them", "queues redrive", "" },
    { "backlog_growing", "To list the running jobs",
      "peek", " --state running" },
    { "backlog_growing", "To compare sends and acks", "queues history", "" },
    { "old_backlog", "To list the running jobs", "peek", " --state running" },
    { "old_backlog", "To compare sends and acks", "queues history", "" },
    { "expired", "To keep messages longer",
      "queues update", " --retention TIME" },
    { "retrying", "For the reasons", "messages reasons", " --state retrying" },
    { "retrying", "To run them now", "messages run-now", "" },
    { "rate_limited", "To raise the limit", "queues update", " --rate N/TIME" },
    { NULL, NULL, NULL, NULL }
};


/* A command that would find no message is no help. */

static int
queuectl_remedy_helps(const queuectl_remedy_t *remedy, const cJSON *queue)
{
    static const char  option[] = " --state ";

    if (remedy->flags
        && strncmp(remedy->flags, option, sizeof(option) - 1) == 0)
    {
        return queuectl_queue_count(queue, remedy->flags + sizeof(option) - 1)
               > 0;
    }

    if (strcmp(remedy->command, "messages reasons") == 0) {
        return queuectl_backlog_of(queue) > 0;
    }

    /* run-now also ends a subscription's backoff */

    return strcmp(remedy->command, "messages run-now") != 0
           || strcmp(remedy->code, "deliveries_failing") == 0
           || queuectl_queue_count(queue, "retrying") > 0;
}


static void
queuectl_table_health(queuectl_table_t *t, const cJSON *queue)
{
    size_t                    n = 0;
    const queuectl_remedy_t  *remedy;
    queuectl_remedy_t         helpful[sizeof(queuectl_queue_remedies)
                                      / sizeof(queuectl_remedy_t)] = { { 0 } };

    for (remedy = queuectl_queue_remedies; remedy->code; remedy++) {
        if (queuectl_remedy_helps(remedy, queue)) {
            helpful[n++] = *remedy;
        }
    }

    queuectl_table_problems(t, queue,
                            queuectl_all_clear(queue, "Healthy (archive)"),
                            helpful);
}


void
queuectl_table_advice(queuectl_t *q, queuectl_table_t *t, const cJSON *queue)
{
    cJSON           *dead = queuectl_dead_letter_queue(q, queue);
    const char      *holder = queuectl_shown(dead, "name");
    queuectl_buf_t   summary = { 0 };

    queuectl_table_health(t, queue);

    if (queuectl_dead_letters_summary(dead, &summary)) {
        queuectl_table_row(t, "Dead letters", summary.data);
        queuectl_table_add(t, "");
        queuectl_table_print_cell(t, "  After the fix, to redrive them: "
                                     "queuectl queues redrive %s", holder);

        if (queuectl_queue_count(dead, "deadLetterSource") > 1) {
            queuectl_table_add(t, "");
            queuectl_table_print_cell(t, "  Other queues use %s too, so some "
                                         "may be theirs.", holder);
        }
    }

    cJSON_Delete(dead);
    queuectl_buf_free(&summary);
}
