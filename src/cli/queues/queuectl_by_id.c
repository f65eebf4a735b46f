
/* Retries or runs the messages whose ids are a command's arguments. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <string.h>


#define QUEUECTL_BY_ID_BATCH  100


typedef struct {
    const char       *path;
    const char       *verb;
    long long         done;
    long long         missing;
    long long         no_source;
    int               is_unsure;    /* a response was lost or unclear */
    queuectl_exit_e   rejected;
} queuectl_by_id_t;


static queuectl_exit_e
queuectl_by_id_failed(queuectl_t *q, queuectl_by_id_t *action,
    queuectl_span_t item)
{
    cJSON            *failure;
    const char       *id, *code;
    queuectl_exit_e   rc;

    failure = cJSON_ParseWithLength(item.data, item.len);
    id = queuectl_shown(failure, "messageId");
    code = queuectl_shown(failure, "error");
    rc = QUEUECTL_FAILED;

    if (strcmp(code, "message_not_found") == 0) {
        queuectl_error("message %s is not in queue %s", id, q->arguments[0]);
        action->missing++;
        rc = QUEUECTL_NOT_FOUND;

    } else if (strcmp(code, "message_not_visible") == 0) {
        queuectl_error("message %s is in flight or delayed; move it when it is "
                       "visible. If it waits for a retry, use: queuectl "
                       "messages run-now %s %s", id, q->arguments[0], id);

    } else if (strcmp(code, "message_not_waiting") == 0) {
        queuectl_error("message %s is not waiting: it is visible, running, or "
                       "delayed in a FIFO queue", id);

    } else if (strcmp(code, "no_source_queue") == 0) {
        queuectl_error("message %s has no source queue", id);
        action->no_source++;

    } else {
        queuectl_error("message %s was not changed: %s", id, code);
    }

    cJSON_Delete(failure);

    return rc;
}


static queuectl_exit_e
queuectl_by_id_batch(queuectl_t *q, queuectl_by_id_t *action, int first)
{
    int                i;
    long long          done;
    queuectl_buf_t     body = { 0 };
    queuectl_exit_e    rc;
    queuectl_span_t    failed, item = { 0 };
    queuectl_answer_t  a = { 0 };

    rc = queuectl_redrive_body(q, &body);
    queuectl_buf_member(&body, "messageIds");

    for (i = 0; i < QUEUECTL_BY_ID_BATCH && first + i < q->narguments; i++) {
        queuectl_buf_print(&body, "%c\"%s\"", i ? ',' : '[',
                           q->arguments[first + i]);
    }

    queuectl_buf_text(&body, "]}");

    rc = rc ? rc : queuectl_queues_call(q, "POST", q->arguments[0],
                                        action->path, &body, &a);

    action->is_unsure |= (a.unsure_since != 0);

    if (rc == QUEUECTL_OK
        && !(queuectl_json_member_number(a.json, action->verb, &done)
             && queuectl_json_member(a.json, "failed", &failed)))
    {
        queuectl_error("the response lacks the \"%s\" or \"failed\" field",
                       action->verb);
        rc = QUEUECTL_FAILED;
    }

    if (rc == QUEUECTL_OK) {
        action->done += done;

        if (q->json) {
            queuectl_out_json(a.json);
        }

        while (queuectl_json_next(failed, &item)) {
            action->rejected = queuectl_by_id_failed(q, action, item);
        }
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

    return rc;
}


queuectl_exit_e
queuectl_by_id(queuectl_t *q, const char *path, const char *verb)
{
    int               i;
    queuectl_exit_e   rc;
    queuectl_by_id_t  action = { .path = path, .verb = verb };

    rc = QUEUECTL_OK;

    for (i = 1; !rc && i < q->narguments; i += QUEUECTL_BY_ID_BATCH) {
        rc = queuectl_by_id_batch(q, &action, i);
    }

    if (rc == QUEUECTL_OK || action.done) {
        queuectl_note(q, "%s%lld %s %s", action.is_unsure ? "at least " : "",
                      action.done,
                      action.done == 1 ? "message" : "messages", verb);
    }

    if (strcmp(path, "/redrive") == 0 && (action.missing || action.no_source)) {
        (void) queuectl_redrive_explain(q, action.no_source);

    } else if (action.missing) {
        queuectl_dead_letters_note(q, q->arguments[0]);
    }

    return rc ? rc : action.rejected;
}
