
/* A message of a log, on stdout. */

#include "queuectl_logs.h"
#include "../text/queuectl_json.h"
#include "queuectl_logs_ack.h"
#include "../core/queuectl_message.h"


static void queuectl_logs_message_fields(queuectl_t *q,
    queuectl_span_t message);


queuectl_exit_e
queuectl_logs_message_form(queuectl_t *q)
{
    if (q->json && (queuectl_given(q, "raw") || queuectl_given(q, "text"))) {
        return queuectl_usage(q, "--json cannot be combined with --raw or "
                                 "--text");
    }

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_logs_message(queuectl_t *q, queuectl_span_t message)
{
    queuectl_span_t  payload;

    if (q->json) {
        queuectl_out_json(message);
        return QUEUECTL_OK;
    }

    if (!queuectl_json_member(message, "data", &payload)) {
        queuectl_error("the response has a message without a payload");
        return QUEUECTL_FAILED;
    }

    if (queuectl_given(q, "raw") || queuectl_given(q, "text")) {
        queuectl_out_raw(payload, queuectl_given(q, "text"));
        return QUEUECTL_OK;
    }

    queuectl_logs_message_fields(q, message);
    queuectl_message_lines(q, "Payload", payload);
    putchar('\n');

    return QUEUECTL_OK;
}


static void
queuectl_logs_message_fields(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  span;

    static const queuectl_message_label_t  place[] = {
        { "transactionId", "Message" },
        { "partition", "Partition" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  status[] = {
        { "status", "Status" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  origin[] = {
        { "createdAt", "Pushed" },
        { "producerSub", "Producer" },
        { "traceId", "Trace" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  failure[] = {
        { "failedAt", "Failed" },
        { "errorMessage", "Error" },
        { "retryCount", "Retries" },
        { NULL, NULL }
    };

    queuectl_message_fields(q, message, place);

    /* the message's own status is Queen's, which ignores some consumers */

    queuectl_message_fields(q, queuectl_json_member(message, "consumption", &span)
                               ? span : message, status);
    queuectl_message_fields(q, message, origin);

    if (queuectl_json_member_is(message, "consumerGroup",
                                QUEUECTL_LOGS_QUEUE_MODE))
    {
        queuectl_buf_text(&text, QUEUECTL_LOGS_NO_GROUP);
        queuectl_message_field(q, "Group", queuectl_buf_span(&text));

    } else if (queuectl_json_member_text(message, "consumerGroup", &text)) {
        queuectl_message_field(q, "Group", queuectl_buf_span(&text));
    }

    queuectl_buf_clear(&text);
    queuectl_message_fields(q, message, failure);

    if (queuectl_json_member(message, "headers", &span)
        && span.len > sizeof("null") - 1)
    {
        queuectl_message_field(q, "Headers", span);
    }

    if (queuectl_logs_handle(message, &text)) {
        queuectl_message_field(q, "Handle", queuectl_buf_span(&text));
    }

    queuectl_buf_clear(&text);

    if (queuectl_json_member(message, "failedAt", &span)
        && queuectl_logs_letter(message, &text))
    {
        queuectl_message_field(q, "Letter", queuectl_buf_span(&text));
    }

    queuectl_buf_free(&text);
}
