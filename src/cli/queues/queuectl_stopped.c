
/* Explains why a queue delivers nothing. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_queues.h"


static int
queuectl_queue_at_in_flight_limit(queuectl_span_t queue)
{
    queuectl_span_t  problem = { 0 };

    while (queuectl_json_next(queuectl_json_get(queue, "problems"), &problem)) {
        if (queuectl_json_member_is(problem, "code", "in_flight_limit")) {
            return 1;
        }
    }

    return 0;
}


void
queuectl_stopped_note(queuectl_t *q, int check_limit)
{
    const char         *name = q->arguments[0];
    queuectl_answer_t   a = { 0 };

    if (!q->quiet && queuectl_queue_try_get(q, name, &a)) {

        if (queuectl_json_member_is(a.json, "state", "paused")) {
            queuectl_note(q, "queue %s is paused; to resume it: queuectl "
                             "queues resume %s", name, name);
        }

        if (check_limit && queuectl_queue_at_in_flight_limit(a.json)) {
            queuectl_note(q, "queue %s is at its in-flight limit; see: "
                             "queuectl peek %s --state running", name, name);
        }

        if (check_limit && queuectl_json_member_true(a.json, "rateLimited")) {
            queuectl_note(q, "queue %s is at its rate limit; to change it: "
                             "queuectl queues update %s --rate N/TIME",
                          name, name);
        }
    }

    queuectl_http_free(&a);
}
