
/* Explains why a queue delivers nothing. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_queues.h"


#define QUEUECTL_IN_FLIGHT_STANDARD  120000
#define QUEUECTL_IN_FLIGHT_FIFO      20000


int
queuectl_queue_at_in_flight_limit(queuectl_span_t queue)
{
    long long  in_flight;

    return queuectl_json_member_number(queuectl_json_get(queue, "counts"),
                                       "inFlight", &in_flight)
           && in_flight >= (queuectl_json_member_is(queue, "kind", "fifo")
                            ? QUEUECTL_IN_FLIGHT_FIFO
                            : QUEUECTL_IN_FLIGHT_STANDARD);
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
            queuectl_note(q, "queue %s is at its in-flight limit, which "
                             "includes waiting retries; see: queuectl messages "
                             "reasons %s", name, name);
        }
    }

    queuectl_http_free(&a);
}
