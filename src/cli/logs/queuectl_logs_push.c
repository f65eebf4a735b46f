
/* Messages on their way to a log: payloads are sent as given, byte for byte. */

#include "queuectl_logs.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_reader.h"
#include "../core/queuectl_send.h"

#include <time.h>


/* the server takes 10,000; a batch has some 750 KiB at most */

#define QUEUECTL_LOGS_PUSH_BATCH  1000


static queuectl_exit_e queuectl_logs_push(queuectl_t *q);
static queuectl_exit_e queuectl_logs_push_object(queuectl_t *q,
    queuectl_span_t payload, long long line, queuectl_buf_t *object);
static queuectl_exit_e queuectl_logs_push_payload(queuectl_t *q,
    queuectl_span_t payload, queuectl_buf_t *object);
static queuectl_exit_e queuectl_logs_push_line(queuectl_span_t *line,
    queuectl_span_t *payload);
static queuectl_exit_e queuectl_logs_push_id(queuectl_t *q,
    queuectl_span_t message, long long line, queuectl_buf_t *object);
static void queuectl_logs_push_uuid(queuectl_buf_t *id);
static int queuectl_logs_push_duplicate(queuectl_span_t item);
static void queuectl_logs_push_notice(queuectl_t *q, queuectl_span_t item);
static void queuectl_logs_push_print(queuectl_span_t item);


static const queuectl_flag_t  queuectl_logs_push_flags[] = {
    { "partition", 0, QUEUECTL_TEXT, "PARTITION",
      "Partition name (default: Default)" },
    { "id", 0, QUEUECTL_TEXT, "ID",
      "Transaction id; input lines get ID-1, ID-2 and so on" },
    { "trace", 0, QUEUECTL_TEXT, "ID", "Trace id, returned with the message" },
    { "text", 0, QUEUECTL_SWITCH, NULL,
      "Encode plain text input as a JSON string" },
    { "file", 'f', QUEUECTL_TEXT, "FILE",
      "Read input from this file (\"-\" for stdin)" },
    { "lines", 'l', QUEUECTL_SWITCH, NULL,
      "Send each non-empty line as a message" },
    { "jsonl", 0, QUEUECTL_SWITCH, NULL,
      "Read messages in the format of logs pop --json" },
    QUEUECTL_LOAD_FLAGS,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_push_commands[] = {
    { "logs", "push", "QUEUE [PAYLOAD]", 1, 2, QUEUECTL_LOGS_API,
      "Push a message, or one per input line",
      "The payload comes from PAYLOAD, --file or stdin (the default, or\n"
      "\"-\"). It must be JSON and is stored byte for byte. A --jsonl line\n"
      "needs a payload or data field, and may have partition, headers,\n"
      "transactionId and traceId. --partition and --id override theirs.\n\n"
      "queuectl generates missing transaction ids, so a retry after a 503\n"
      "creates no duplicates within the queue's deduplication window.\n"
      "Pushing a file again with the same --id is deduplicated too.\n\n"
      "  queuectl logs push orders '{\"orderId\": 1}' --partition acct-42\n"
      "  date | queuectl logs push orders --text\n"
      "  queuectl logs push orders --jsonl --file orders.jsonl --id import-7\n",
      queuectl_logs_push_flags, queuectl_logs_push },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_push(queuectl_t *q)
{
    static const queuectl_sending_t  sending = {
        .request = { .method = "POST", .path = "/api/v1/push" },
        .jsonl = { "lines", "text", "trace" },
        .before = "{\"items\":[",
        .batch = QUEUECTL_LOGS_PUSH_BATCH,
        .blind = 1,
        .json = 1,
        .object = queuectl_logs_push_object,
        .duplicate = queuectl_logs_push_duplicate,
        .notice = queuectl_logs_push_notice,
        .print = queuectl_logs_push_print
    };

    /* of lines it would make ids that other files have as well */

    if (queuectl_text(q, "id") && queuectl_text(q, "id")[0] == '\0') {
        return queuectl_usage(q, "--id is empty");
    }

    return queuectl_input(q, &sending);
}


static queuectl_exit_e
queuectl_logs_push_object(queuectl_t *q, queuectl_span_t payload,
    long long line, queuectl_buf_t *object)
{
    int              jsonl;
    queuectl_exit_e  rc;
    queuectl_span_t  message = { 0 };

    static const char *const  applied[] = {
        "payload", "data", "partition", "transactionId", "traceId", "headers",
        NULL
    };

    /* what logs pop, messages and dead add to a message */

    static const char *const  history[] = {
        "id", "producerSub", "createdAt", "partitionId", "leaseId",
        "consumerGroup", "queue", "errorMessage", "retryCount", "failedAt",
        "queuePath", "namespace", "task", "status", "queueStatus", "busStatus",
        "consumption", "deadLetterId", "leaseExpiresAt", NULL
    };

    jsonl = line && queuectl_given(q, "jsonl");

    if (jsonl) {
        message = payload;
        rc = queuectl_logs_push_line(&message, &payload);
        rc = rc ? rc : queuectl_unused_fields(message, line, applied, history);

        if (rc != QUEUECTL_OK) {
            return rc;
        }
    }

    queuectl_buf_text(object, "{");

    if (queuectl_buf_member_text(object, "queue", q->arguments[0]) == -1) {
        return queuectl_usage(q, "the name is not UTF-8");
    }

    rc = queuectl_logs_member(q, "partition", message, "partition", object);
    rc = rc ? rc : queuectl_logs_member(q, "trace", message, "traceId", object);
    queuectl_json_copy(message, "headers", object);
    rc = rc ? rc : queuectl_logs_push_id(q, message, line, object);

    if (rc == QUEUECTL_OK) {
        queuectl_buf_member(object, "payload");

        if (jsonl) {
            queuectl_buf_add(object, payload.data, payload.len);

        } else {
            rc = queuectl_logs_push_payload(q, payload, object);
        }
    }

    queuectl_buf_text(object, "}");

    return rc;
}


static queuectl_exit_e
queuectl_logs_push_payload(queuectl_t *q, queuectl_span_t payload,
    queuectl_buf_t *object)
{
    size_t  bad;

    if (queuectl_given(q, "text")) {
        if (queuectl_buf_json(object, payload, &bad) == -1) {
            queuectl_error("byte %zu of the payload is not UTF-8; encode "
                           "binary data as base64", bad + 1);
            return QUEUECTL_FAILED;
        }

        return QUEUECTL_OK;
    }

    if (queuectl_json_check(payload) == -1) {
        queuectl_error("the payload is not JSON; use --text to send plain "
                       "text%s", queuectl_given(q, "lines")
                       ? ", or jq -c to put each value on one line" : "");
        return QUEUECTL_FAILED;
    }

    payload = queuectl_json_value(payload);
    queuectl_buf_add(object, payload.data, payload.len);

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_logs_push_line(queuectl_span_t *line, queuectl_span_t *payload)
{
    if (!queuectl_line_is_object(*line)) {
        return QUEUECTL_FAILED;
    }

    *line = queuectl_json_value(*line);

    if (!queuectl_json_member(*line, "payload", payload)
        && !queuectl_json_member(*line, "data", payload))
    {
        queuectl_error("the line has no \"payload\" or \"data\" field; use "
                       "--lines to send each line as a payload");
        return QUEUECTL_FAILED;
    }

    return QUEUECTL_OK;
}


/* an id of our own: a call that is made again stores nothing twice */

static queuectl_exit_e
queuectl_logs_push_id(queuectl_t *q, queuectl_span_t message, long long line,
    queuectl_buf_t *object)
{
    int               bad;
    const char       *text;
    queuectl_buf_t    id = { 0 };
    queuectl_span_t   value;

    text = queuectl_text(q, "id");

    if (text == NULL
        && queuectl_json_member(message, "transactionId", &value)
        && queuectl_json_is_string(value) && value.len > 2)
    {
        queuectl_buf_member_span(object, "transactionId", value);

        return QUEUECTL_OK;
    }

    if (text && line) {
        queuectl_buf_print(&id, "%s-%lld", text, line);

    } else if (text) {
        queuectl_buf_text(&id, text);

    } else {
        queuectl_logs_push_uuid(&id);
    }

    bad = queuectl_buf_member_text(object, "transactionId", id.data);
    queuectl_buf_free(&id);

    return bad ? queuectl_usage(q, "--id is not UTF-8") : QUEUECTL_OK;
}


/* version 7, as the server makes them */

static void
queuectl_logs_push_uuid(queuectl_buf_t *id)
{
    int              i;
    long long        ms;
    unsigned char    bytes[16];
    struct timespec  now;

    clock_gettime(CLOCK_REALTIME, &now);
    ms = now.tv_sec * 1000LL + now.tv_nsec / 1000000;

    queuectl_random(bytes, sizeof(bytes));

    for (i = 0; i < 6; i++) {
        bytes[i] = ms >> (40 - 8 * i);
    }

    bytes[6] = 0x70 | (bytes[6] & 0x0f);
    bytes[8] = 0x80 | (bytes[8] & 0x3f);

    for (i = 0; i < 16; i++) {
        queuectl_buf_print(id, i == 4 || i == 6 || i == 8 || i == 10
                               ? "-%02x" : "%02x", bytes[i]);
    }
}


static int
queuectl_logs_push_duplicate(queuectl_span_t item)
{
    return queuectl_json_member_is(item, "status", "duplicate");
}


static void
queuectl_logs_push_notice(queuectl_t *q, queuectl_span_t item)
{
    static int  is_reported;

    if (!is_reported && queuectl_json_member_is(item, "status", "buffered")) {
        is_reported = 1;
        queuectl_note(q, "messages wait in the node's spool until Redis takes "
                         "them; see queuectl doctor");
    }
}


static void
queuectl_logs_push_print(queuectl_span_t item)
{
    queuectl_out_string("pushed ", queuectl_json_get(item, "transaction_id"),
                 "", queuectl_logs_push_duplicate(item) ? " (duplicate)\n"
                                                        : "\n");
}
