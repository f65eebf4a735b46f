
/* A receive hides messages whose content is lost, and does not mention them. */

#include "../text/queuectl_json.h"
#include "queuectl_triage.h"


void
queuectl_withheld_warn(queuectl_t *q)
{
    queuectl_span_t     messages, message = { 0 };
    queuectl_answer_t   response;
    queuectl_request_t  request = {
        .method = "GET", .kind = "queues", .name = q->arguments[0],
        .path = "/messages?state=inFlight&limit=100", .no_retry = 1
    };

    if (queuectl_http_send(q, &request, &response) == QUEUECTL_OK
        && queuectl_json_member(response.json, "messages", &messages))
    {
        while (queuectl_json_next(messages, &message)) {
            if (queuectl_message_is_lost(message)) {
                queuectl_message_warn_lost(q, message);
            }
        }
    }

    queuectl_http_free(&response);
}
