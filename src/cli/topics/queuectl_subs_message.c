
/* Messages of subscriptions of topics: their data is bytes. */

#include "queuectl_subs.h"
#include "../text/queuectl_bytes.h"
#include "../text/queuectl_json.h"


static void queuectl_subs_people(queuectl_t *q, queuectl_span_t received,
    queuectl_span_t message, queuectl_buf_t *data);


queuectl_exit_e
queuectl_subs_print(queuectl_t *q, queuectl_span_t received)
{
    int              bad;
    queuectl_buf_t   data = { 0 }, text = { 0 };
    queuectl_span_t  message;

    if (q->json) {
        queuectl_out_json(received);
        return QUEUECTL_OK;
    }

    message = queuectl_json_get(received, "message");

    queuectl_json_member_text(message, "data", &text);

    bad = !queuectl_json_is_object(message)
          || queuectl_bytes_read(&data, queuectl_buf_span(&text)) == -1;

    if (bad) {
        queuectl_error("the response has a malformed message");

    } else if (queuectl_given(q, "raw") || queuectl_given(q, "lines")) {
        queuectl_buf_text(&data, queuectl_given(q, "lines") ? "\n" : "");
        fwrite(data.data, 1, data.len, stdout);

    } else {
        queuectl_subs_people(q, received, message, &data);
    }

    queuectl_buf_free(&data);
    queuectl_buf_free(&text);

    return bad ? QUEUECTL_FAILED : QUEUECTL_OK;
}


static void
queuectl_subs_people(queuectl_t *q, queuectl_span_t received,
    queuectl_span_t message, queuectl_buf_t *data)
{
    static const queuectl_message_label_t  published[] = {
        { "messageId", "Message" },
        { "publishTime", "Published" },
        { "orderingKey", "Key" },
        { NULL, NULL }
    }, delivered[] = {
        { "deliveryAttempt", "Attempt" },
        { "ackId", "Ack id" },
        { NULL, NULL }
    };

    queuectl_message_fields(q, message, published);
    queuectl_message_fields(q, received, delivered);
    queuectl_message_attributes(q, message, NULL);
    queuectl_message_lines(q, "Data", queuectl_buf_span(data));
    putchar('\n');
}
