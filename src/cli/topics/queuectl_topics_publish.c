
/* Messages on their way to a topic. */

#include "queuectl_topics.h"
#include "../text/queuectl_bytes.h"
#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_reader.h"
#include "../core/queuectl_send.h"


/* the server takes ten times as many, and of a topic with many subscriptions
   fewer */

#define QUEUECTL_TOPICS_PUBLISH_BATCH  100


static queuectl_exit_e queuectl_topics_publish(queuectl_t *q);
static queuectl_exit_e queuectl_topics_publish_object(queuectl_t *q,
    queuectl_span_t data, long long line, queuectl_buf_t *object);
static queuectl_exit_e queuectl_topics_publish_line(queuectl_span_t line,
    long long number, queuectl_buf_t *object);
static void queuectl_topics_publish_print(queuectl_span_t id);


static const queuectl_flag_t  queuectl_topics_publish_flags[] = {
    { "file", 'f', QUEUECTL_TEXT, "FILE",
      "Read input from this file (\"-\" for stdin)" },
    { "lines", 'l', QUEUECTL_SWITCH, NULL,
      "Send each non-empty line as a message" },
    { "jsonl", 0, QUEUECTL_SWITCH, NULL,
      "Read messages in the format of subs pull --json" },
    { "attribute", 'a', QUEUECTL_TEXT, "NAME=VALUE",
      "Message attribute (repeatable)" },
    { "ordering-key", 0, QUEUECTL_TEXT, "KEY",
      "Preserve order among messages with this key" },
    QUEUECTL_LOAD_FLAGS,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_topics_publish_commands[] = {
    { "topics", "publish", "TOPIC [DATA]", 1, 2, QUEUECTL_API,
      "Publish a message, or one per input line",
      "The data comes from DATA, --file or stdin (the default, or \"-\"). It\n"
      "may be binary and is stored byte for byte. Lines are sent in batches\n"
      "of 100. A batch is retried after a 429 or 503. A retry after a 503\n"
      "can create duplicates.\n\n"
      "  queuectl topics publish orders '{\"orderId\": 1}' --attribute "
      "source=shop\n"
      "  queuectl topics publish photos --file photo.jpeg\n"
      "  queuectl topics publish orders --file orders.txt --lines "
      "--ordering-key shop-1\n",
      queuectl_topics_publish_flags, queuectl_topics_publish },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_topics_publish(queuectl_t *q)
{
    /* a batch that is too large is refused as such, and blames no message */

    static const queuectl_sending_t  sending = {
        .request = { .method = "POST", .pubsub = 1, .kind = "topics",
                     .path = ":publish" },
        .jsonl = { "attribute", "ordering-key", "lines" },
        .before = "{\"messages\":[",
        .batch = QUEUECTL_TOPICS_PUBLISH_BATCH,
        .blind = 1,
        .stored = "messageIds",
        .whole = 1,
        .object = queuectl_topics_publish_object,
        .print = queuectl_topics_publish_print
    };

    return queuectl_input(q, &sending);
}


static queuectl_exit_e
queuectl_topics_publish_object(queuectl_t *q, queuectl_span_t data,
    long long line, queuectl_buf_t *object)
{
    queuectl_exit_e  rc;

    if (line && queuectl_given(q, "jsonl")) {
        return queuectl_topics_publish_line(data, line, object);
    }

    if (data.len == 0 && !queuectl_given(q, "attribute")) {
        queuectl_error("nothing to publish; a message needs data or an "
                       "attribute");
        return QUEUECTL_USAGE;
    }

    queuectl_buf_text(object, "{\"data\":\"");
    queuectl_bytes_write(object, data);
    queuectl_buf_text(object, "\"");

    rc = queuectl_fields_text(q, "ordering-key", "orderingKey", object);
    rc = rc ? rc : queuectl_fields_pairs(q, "attribute", "attributes", object);
    queuectl_buf_text(object, "}");

    return rc;
}


/* as it was pulled: the message alone, or with what a pull has around it */

static queuectl_exit_e
queuectl_topics_publish_line(queuectl_span_t line, long long number,
    queuectl_buf_t *object)
{
    queuectl_span_t  value, message;

    static const char *const  applied[] = {
        "data", "attributes", "orderingKey", NULL
    };

    static const char *const  history[] = {
        "messageId", "publishTime", "message_id", "publish_time", NULL
    };

    if (!queuectl_line_is_object(line)) {
        return QUEUECTL_FAILED;
    }

    value = queuectl_json_value(line);

    if (queuectl_json_member(value, "message", &message)
        && !queuectl_json_is_null(message))
    {
        value = message;
    }

    if (!queuectl_json_member(value, "data", &message)
        && !queuectl_json_member(value, "attributes", &message))
    {
        queuectl_error("the line has no \"data\" or \"attributes\" field; use "
                       "--lines to send each line as data");
        return QUEUECTL_FAILED;
    }

    if (queuectl_unused_fields(value, number, applied, history)) {
        return QUEUECTL_FAILED;
    }

    queuectl_buf_text(object, "{");
    queuectl_json_copy(value, "data", object);
    queuectl_json_copy(value, "attributes", object);
    queuectl_json_copy(value, "orderingKey", object);
    queuectl_buf_text(object, "}");

    return QUEUECTL_OK;
}


static void
queuectl_topics_publish_print(queuectl_span_t id)
{
    queuectl_out_string("published ", id, "", "\n");
}
