
/* What a send takes of a message that was received: its bytes, not a copy. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "../core/queuectl_send.h"
#include "queuectl_queues.h"

#include <string.h>


#define QUEUECTL_LINE_DROPPED_BYTES  400


static void queuectl_line_drop(queuectl_span_t name);
static void queuectl_line_attributes(queuectl_span_t attributes,
    queuectl_buf_t *object);


/* the quoted names of the reserved attributes that were not sent */

static queuectl_buf_t  queuectl_line_dropped;


queuectl_exit_e
queuectl_send_line(queuectl_span_t line, queuectl_buf_t *object)
{
    queuectl_span_t  value, span;

    if (!queuectl_line_is_object(line)) {
        return QUEUECTL_FAILED;
    }

    value = queuectl_json_value(line);

    if (!queuectl_json_member(value, "body", &span)) {
        queuectl_error("the line has no \"body\" field");
        return QUEUECTL_FAILED;
    }

    queuectl_buf_text(object, "{\"body\":");
    queuectl_buf_add(object, span.data, span.len);

    queuectl_json_copy(value, "delaySeconds", object);
    queuectl_json_copy(value, "groupId", object);
    queuectl_json_copy(value, "deduplicationId", object);

    /* an export has the due time of every delayed message, also with FIFO */

    if (!queuectl_json_member(value, "seq", &span)
        && !queuectl_json_member(value, "delaySeconds", &span))
    {
        queuectl_json_copy(value, "deliverAt", object);
    }

    if (queuectl_json_member(value, "attributes", &span)) {
        queuectl_buf_member(object, "attributes");
        queuectl_line_attributes(span, object);
    }

    queuectl_buf_text(object, "}");

    return QUEUECTL_OK;
}


/* those that the server gives to dead letters are not for senders */

static void
queuectl_line_attributes(queuectl_span_t attributes,
    queuectl_buf_t *object)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  name = { 0 }, value;

    if (!queuectl_json_is_object(attributes)) {
        queuectl_buf_add(object, attributes.data, attributes.len);
        return;
    }

    queuectl_buf_text(object, "{");

    while (queuectl_json_next_member(attributes, &name, &value)) {
        queuectl_buf_clear(&text);
        queuectl_json_text(name, &text);

        if (text.len && strncasecmp(text.data, "ezgh.", 5) == 0) {
            if (strstr(text.data, "ezgh.deadLetter") != text.data) {
                queuectl_line_drop(name);
            }

            continue;
        }

        queuectl_json_add(object, name, value);
    }

    queuectl_buf_text(object, "}");
    queuectl_buf_free(&text);
}


static void
queuectl_line_drop(queuectl_span_t name)
{
    queuectl_buf_t  *names = &queuectl_line_dropped;

    if (names->len > QUEUECTL_LINE_DROPPED_BYTES
        || (names->len && memmem(names->data, names->len, name.data, name.len)))
    {
        return;
    }

    queuectl_buf_text(names, names->len ? ", " : "");
    queuectl_buf_add(names, name.data, name.len);
}


void
queuectl_send_line_warn(void)
{
    queuectl_buf_t  *names = &queuectl_line_dropped;

    if (names->len) {
        queuectl_error("warning: reserved attributes were dropped: %s%s. To "
                       "keep them, use queuectl messages import or queuectl "
                       "queues redrive --destination QUEUE.", names->data,
                       names->len > QUEUECTL_LINE_DROPPED_BYTES
                       ? " and possibly more" : "");
    }

    queuectl_buf_free(names);
}
