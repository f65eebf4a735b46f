
/* A list of what has been popped, and what is said of it: so many a call. */

#include "queuectl_logs_ack.h"
#include "../text/queuectl_json.h"
#include "../core/queuectl_settle.h"

#include <string.h>


/* what the server takes; a body stays below nginx' own client_max_body_size */

#define QUEUECTL_LOGS_ACKS_CALL   10000
#define QUEUECTL_LOGS_ACKS_BYTES  (768 * 1024)


static size_t queuectl_logs_acks_write(void *data, size_t from, size_t most,
    queuectl_buf_t *body);
static void queuectl_logs_acks_result(void *data, size_t i,
    queuectl_span_t result, queuectl_settled_t *s);


const char *const  queuectl_logs_ack_names[] = {
    "partitionId", "leaseId", "consumerGroup", "transactionId"
};


int
queuectl_logs_acks_message(queuectl_logs_acks_t *acks, queuectl_span_t message)
{
    int              i;
    queuectl_buf_t   object = { 0 };
    queuectl_span_t  parts[QUEUECTL_LOGS_ACK_NPARTS];

    for (i = 0; i < QUEUECTL_LOGS_ACK_NPARTS; i++) {
        if (!queuectl_json_member(message, queuectl_logs_ack_names[i],
                                  &parts[i])
            || !queuectl_json_is_string(parts[i]))
        {
            return 0;
        }
    }

    queuectl_buf_print(&object, "{\"status\":\"%s\"",
                       acks->status ? acks->status : "completed");
    queuectl_json_copy(message, "partitionId", &object);
    queuectl_json_copy(message, "leaseId", &object);
    queuectl_json_copy(message, "transactionId", &object);

    if (acks->error.len) {
        queuectl_buf_member_json(&object, "error", acks->error.data);
    }

    queuectl_buf_text(&object, "}");

    queuectl_strings_add(&acks->objects, queuectl_buf_span(&object));
    queuectl_strings_add(&acks->groups, parts[QUEUECTL_LOGS_ACK_GROUP]);
    queuectl_strings_add(&acks->ids, parts[QUEUECTL_LOGS_ACK_ID]);
    queuectl_buf_free(&object);

    return 1;
}


queuectl_exit_e
queuectl_logs_acks_send(queuectl_t *q, queuectl_logs_acks_t *acks)
{
    static const queuectl_settling_t  settling = {
        .path = "/api/v1/ack/batch",
        .heading = "MESSAGE",
        .write = queuectl_logs_acks_write,
        .result = queuectl_logs_acks_result
    };

    return queuectl_settle(q, &settling, acks, acks->ids.n, acks->shown);
}


/* those of one group that follow each other */

static size_t
queuectl_logs_acks_write(void *data, size_t from, size_t most,
    queuectl_buf_t *body)
{
    queuectl_logs_acks_t  *acks = data;

    size_t       i;
    const char  *group;

    group = acks->groups.items[from];

    queuectl_buf_print(body, "{\"consumerGroup\":%s,\"acknowledgments\":[",
                       group);

    if (most > QUEUECTL_LOGS_ACKS_CALL) {
        most = QUEUECTL_LOGS_ACKS_CALL;
    }

    for (i = from; i < acks->ids.n && i - from < most; i++) {

        if (i > from
            && (strcmp(acks->groups.items[i], group) != 0
                || body->len + strlen(acks->objects.items[i])
                   > QUEUECTL_LOGS_ACKS_BYTES))
        {
            break;
        }

        queuectl_buf_text(body, i > from ? "," : "");
        queuectl_buf_text(body, acks->objects.items[i]);
    }

    queuectl_buf_text(body, "]}");

    return i - from;
}


static void
queuectl_logs_acks_result(void *data, size_t i, queuectl_span_t result,
    queuectl_settled_t *s)
{
    queuectl_logs_acks_t  *acks = data;

    s->failed = !queuectl_json_member_true(result, "success");

    if (!queuectl_json_member_text(result, "error", &s->result)) {
        queuectl_buf_text(&s->result, s->failed ? "failed"
                          : queuectl_json_member_true(result, "dlq")
                          ? "ok, dead-lettered"
                          : queuectl_json_member_true(result, "noop")
                          ? "ok, already acknowledged" : "ok");
    }

    queuectl_json_text(queuectl_span(acks->ids.items[i]), &s->name);
}


void
queuectl_logs_acks_free(queuectl_logs_acks_t *acks)
{
    queuectl_strings_free(&acks->groups);
    queuectl_strings_free(&acks->ids);
    queuectl_strings_free(&acks->objects);
    queuectl_buf_free(&acks->error);
}
