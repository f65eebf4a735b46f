
/* What a send takes of a message that was received: its bytes, not a copy. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "../core/queuectl_send.h"
#include "queuectl_triage.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>


#define QUEUECTL_LINE_DROPPED_BYTES  400
#define QUEUECTL_LINE_FIELDS         10


static void queuectl_line_add(queuectl_buf_t *object, const char *field,
    queuectl_span_t name, queuectl_span_t value);
static void queuectl_line_drop(queuectl_span_t name);
static void queuectl_line_attributes(queuectl_span_t attributes,
    queuectl_buf_t *object);


/* the quoted names of the reserved attributes that were not sent */

static queuectl_buf_t  queuectl_line_dropped;

static int  queuectl_line_has_unused_key;


/* what receive, peek and get add to a message */

static const char *const  queuectl_line_history[] = {
    "messageId", "sentAt", "firstReceivedAt", "receiveCount", "receiptHandle",
    "seq", "state", "nextAttemptAt", "lastFailure", "stack", "progress",
    "finishedAt", "runMilliseconds", "reply", NULL
};


/* Peek shows a lost body as an empty one, which must not be sent instead. */

static int
queuectl_line_is_message(queuectl_span_t line)
{
    if (!queuectl_line_is_object(line)) {
        return 0;
    }

    if (queuectl_message_is_lost(queuectl_json_value(line))) {
        queuectl_error("the line has \"bodyLost\", so its body is not the "
                       "original; remove the line, or pass --keep-going");
        return 0;
    }

    return 1;
}


/* The queue is read once, and only if a line has a priority. */

static int
queuectl_line_has_priority(queuectl_t *q, queuectl_span_t line)
{
    queuectl_span_t    attributes = queuectl_json_get(line, "attributes");
    queuectl_answer_t  a;

    static int  is_allowed = -1;

    if (queuectl_json_is_null(queuectl_json_get(line, "priority"))
        && queuectl_json_get(attributes, QUEUECTL_PRIORITY).len == 0)
    {
        return 0;
    }

    if (is_allowed == -1) {
        is_allowed = queuectl_queue_try_get(q, q->arguments[0], &a)
                     && queuectl_json_member_true(a.json, "priorities");
        queuectl_http_free(&a);

        if (!is_allowed) {
            queuectl_error("warning: no priority is sent, because queue %s "
                           "lacks --priorities on, or could not be read",
                           q->arguments[0]);
        }
    }

    return is_allowed;
}


/*
 * Other systems' exports have a "key" that repeats, and their messages must not
 * replace each other.  So it applies only together with an action.  Likewise,
 * their "priority" must not fail a send to a queue without priorities.
 */

static void
queuectl_line_fields(const char **fields, int has_key, int has_priority)
{
    static const char *const  always[] = {
        "body", "attributes", "delaySeconds", "deliverAt", "groupId",
        "deduplicationId"
    };

    memcpy(fields, always, sizeof(always));
    fields += sizeof(always) / sizeof(always[0]);

    if (has_key) {
        *fields++ = "key";
        *fields++ = "ifExists";
        *fields++ = "replaces";
    }

    if (has_priority) {
        *fields++ = "priority";
    }

    *fields = NULL;
}


queuectl_exit_e
queuectl_send_line(queuectl_t *q, queuectl_span_t line, long long number,
    queuectl_buf_t *object)
{
    int               from_fifo, has_action, has_priority;
    const char       *if_exists = queuectl_text(q, "if-exists");
    const char       *applied[QUEUECTL_LINE_FIELDS + 1];
    queuectl_buf_t    field = { 0 };
    queuectl_span_t   name = { 0 }, value;

    if (!queuectl_line_is_message(line)) {
        return QUEUECTL_FAILED;
    }

    line = queuectl_json_value(line);

    if (queuectl_json_is_null(queuectl_json_get(line, "body"))) {
        queuectl_error("the line has no \"body\" field; use --lines to send "
                       "each line as a body");
        return QUEUECTL_FAILED;
    }

    has_action = !queuectl_json_is_null(queuectl_json_get(line, "ifExists"));
    has_priority = queuectl_line_has_priority(q, line);
    queuectl_line_fields(applied, has_action || if_exists, has_priority);

    if (queuectl_unused_fields(line, number, applied, queuectl_line_history)) {
        return QUEUECTL_FAILED;
    }

    /* in a FIFO export, the due time comes from the queue's delay */

    from_fifo = !queuectl_json_is_null(queuectl_json_get(line, "seq"))
                && !queuectl_json_is_null(queuectl_json_get(line, "groupId"));

    queuectl_buf_text(object, "{");

    while (queuectl_json_next_member(line, &name, &value)) {
        queuectl_buf_clear(&field);
        queuectl_json_text(name, &field);

        if (queuectl_json_is_null(value)
            || !queuectl_is_listed(&field, applied)
            || (from_fifo && strcmp(field.data, "deliverAt") == 0))
        {
            continue;
        }

        if (strcmp(field.data, "attributes") == 0) {
            queuectl_buf_member(object, "attributes");
            queuectl_line_attributes(value, object);

        } else {
            queuectl_line_add(object, field.data, name, value);
        }
    }

    if (has_priority
        && queuectl_json_is_null(queuectl_json_get(line, "priority")))
    {
        value = queuectl_json_get(line, "attributes");
        queuectl_line_add(object, "priority", queuectl_span("\"priority\""),
                          queuectl_json_get(value, QUEUECTL_PRIORITY));
    }

    if (!queuectl_json_is_null(queuectl_json_get(line, "key")) && !has_action) {
        if (if_exists) {
            queuectl_buf_member_text(object, "ifExists", if_exists);

        } else {
            queuectl_line_has_unused_key = 1;
        }
    }

    queuectl_buf_text(object, "}");
    queuectl_buf_free(&field);

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_import_line(queuectl_span_t line, queuectl_buf_t *object)
{
    queuectl_buf_t   field = { 0 };
    queuectl_span_t  name = { 0 }, value;

    if (!queuectl_line_is_message(line)) {
        return QUEUECTL_FAILED;
    }

    line = queuectl_json_value(line);
    queuectl_buf_text(object, "{");

    while (queuectl_json_next_member(line, &name, &value)) {
        queuectl_buf_clear(&field);
        queuectl_json_text(name, &field);

        if (!queuectl_json_is_null(value)) {
            queuectl_line_add(object, field.data, name, value);
        }
    }

    queuectl_buf_text(object, "}");
    queuectl_buf_free(&field);

    return QUEUECTL_OK;
}


/*
 * A FIFO send needs a deduplication id, which peek does not return. Using the
 * message id keeps equal bodies apart and makes an import safe to retry.
 */

queuectl_exit_e
queuectl_export_line(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t   line = { 0 };
    queuectl_span_t  group, id;

    (void) q;

    if (queuectl_json_member(message, "groupId", &group)
        && queuectl_json_member(message, "messageId", &id))
    {
        queuectl_buf_add(&line, message.data, message.len - 1);
        queuectl_buf_member_span(&line, "deduplicationId", id);
        queuectl_buf_text(&line, "}");

        message = queuectl_buf_span(&line);
    }

    queuectl_out_json(message);
    queuectl_buf_free(&line);

    return QUEUECTL_OK;
}


/* 3600.0, 3.6e3 or "3600"; the string "3.600" could mean 3.6 or 3600 */

static int
queuectl_line_integer(queuectl_span_t value, long long *integer)
{
    int              valid;
    char            *end;
    double           number;
    queuectl_buf_t   text = { 0 };

    if (queuectl_json_text(value, &text)) {
        valid = text.len && strspn(text.data, "0123456789") == text.len;

    } else {
        queuectl_buf_add(&text, value.data, value.len);
        valid = 1;
    }

    number = strtod(text.data, &end);
    valid = valid && *end == '\0' && number >= 0 && number <= INT_MAX;
    *integer = valid ? (long long) number : 0;

    queuectl_buf_free(&text);

    return valid && (double) *integer == number;
}


/* Adds a member in the API's spelling. The server reports invalid values. */

static void
queuectl_line_add(queuectl_buf_t *object, const char *field,
    queuectl_span_t name, queuectl_span_t value)
{
    long long       integer;
    queuectl_buf_t  text = { 0 }, utc = { 0 };

    if (strcmp(field, "deliverAt") == 0 && queuectl_json_text(value, &text)
        && strlen(text.data) == text.len
        && queuectl_buf_timestamp(&utc, text.data))
    {
        queuectl_buf_member_text(object, field, utc.data);

    } else if ((strcmp(field, "delaySeconds") == 0
                || strcmp(field, "priority") == 0)
               && queuectl_line_integer(value, &integer))
    {
        queuectl_buf_member_number(object, field, integer);

    } else {
        queuectl_json_add(object, name, value);
    }

    queuectl_buf_free(&text);
    queuectl_buf_free(&utc);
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
            if (strstr(text.data, "ezgh.deadLetter") != text.data
                && strcmp(text.data, QUEUECTL_PRIORITY) != 0)
            {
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

    if (queuectl_line_has_unused_key) {
        queuectl_error("warning: to send the field \"key\" as a job key, add "
                       "--if-exists replace or --if-exists keep");
    }

    queuectl_buf_free(names);
}
