
/* Acknowledgements and longer leases, by the handles that a pop prints. */

#include "queuectl_logs_ack.h"
#include "../text/queuectl_json.h"
#include "queuectl_logs.h"
#include "../text/queuectl_reader.h"
#include "../core/queuectl_send.h"

#include <string.h>


static queuectl_exit_e queuectl_logs_ack(queuectl_t *q);
static queuectl_exit_e queuectl_logs_ack_status(queuectl_t *q,
    queuectl_logs_acks_t *acks);
static queuectl_exit_e queuectl_logs_ack_stdin(queuectl_logs_acks_t *acks);
static queuectl_exit_e queuectl_logs_ack_text(queuectl_logs_acks_t *acks,
    const char *text);
static queuectl_exit_e queuectl_logs_extend(queuectl_t *q);
static queuectl_exit_e queuectl_logs_extend_one(queuectl_t *q,
    const char *handle, queuectl_table_t *table);


static const queuectl_flag_t  queuectl_logs_ack_flags[] = {
    { "failed", 0, QUEUECTL_SWITCH, NULL,
      "Redeliver, up to the queue's retry limit" },
    { "retry", 0, QUEUECTL_SWITCH, NULL,
      "Redeliver without counting toward the retry limit" },
    { "dlq", 0, QUEUECTL_SWITCH, NULL, "Dead-letter the messages" },
    { "error", 0, QUEUECTL_TEXT, "TEXT",
      "Failure reason, with --failed, --retry or --dlq" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_logs_extend_flags[] = {
    { "lease", 0, QUEUECTL_SECONDS, "TIME",
      "Lease duration from now (default: 1m)" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_logs_ack_commands[] = {
    { "logs", "ack", "HANDLE...", 1, -1, QUEUECTL_LOGS_API,
      "Acknowledge messages or mark them as failed",
      "Acknowledging a message also completes all earlier messages in its\n"
      "partition. A failed message blocks later ones. Pass \"-\" to read\n"
      "handles, or the output of logs pop --json, from stdin, one per line.\n"
      "A handle is partitionId:leaseId:consumerGroup:transactionId, with\n"
      "each part percent-encoded. The group is empty for a pop without one.\n\n"
      "  queuectl logs ack 66d38ac9-...:01a22dbd-...:billing:order-1\n"
      "  queuectl logs ack \"$HANDLE\" --failed --error 'no such account'\n"
      "  queuectl logs ack - < messages.jsonl\n",
      queuectl_logs_ack_flags, queuectl_logs_ack },

    { "logs", "extend", "HANDLE...", 1, -1, QUEUECTL_LOGS_API,
      "Extend message leases",
      "Extends the lease on all messages of the same pop. A lease is never\n"
      "shortened. An expired lease cannot be extended (exit code 1).\n\n"
      "  queuectl logs extend \"$HANDLE\" --lease 10m\n",
      queuectl_logs_extend_flags, queuectl_logs_extend },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_ack(queuectl_t *q)
{
    int                   i;
    queuectl_exit_e       rc;
    queuectl_logs_acks_t  acks = { .shown = 1 };

    rc = queuectl_logs_ack_status(q, &acks);

    for (i = 0; i < q->narguments && rc == QUEUECTL_OK; i++) {
        rc = strcmp(q->arguments[i], "-") == 0
             ? queuectl_logs_ack_stdin(&acks)
             : queuectl_logs_ack_text(&acks, q->arguments[i]);
    }

    if (rc == QUEUECTL_OK) {
        rc = queuectl_logs_acks_send(q, &acks);
    }

    queuectl_logs_acks_free(&acks);

    return rc;
}


static queuectl_exit_e
queuectl_logs_ack_status(queuectl_t *q, queuectl_logs_acks_t *acks)
{
    size_t       i;
    const char  *error;

    static const char *const  words[] = { "failed", "retry", "dlq" };

    for (i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (!queuectl_given(q, words[i])) {
            continue;
        }

        if (acks->status) {
            return queuectl_usage(q, "--%s and --%s cannot be combined",
                                  acks->status, words[i]);
        }

        acks->status = words[i];
    }

    error = queuectl_text(q, "error");

    if (error && acks->status == NULL) {
        return queuectl_usage(q, "--error requires --failed, --retry or --dlq");
    }

    if (error
        && queuectl_buf_json(&acks->error, queuectl_span(error), NULL) == -1)
    {
        return queuectl_usage(q, "--error is not UTF-8");
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_logs_ack_stdin(queuectl_logs_acks_t *acks)
{
    char               *line;
    queuectl_exit_e     rc;
    queuectl_span_t     span;
    queuectl_reader_t   reader;

    rc = QUEUECTL_OK;
    queuectl_reader_init(&reader, stdin, NULL, QUEUECTL_READ_TRIMMED);

    while (rc == QUEUECTL_OK && queuectl_reader_next(&reader)) {
        line = reader.line;
        span = (queuectl_span_t) { line, reader.len };

        if (line[0] == '{' || line[0] == '[') {
            if (!queuectl_line_is_object(span)
                || !queuectl_logs_acks_message(acks,
                                               queuectl_json_value(span)))
            {
                queuectl_error("expected a message from logs pop --json: %.60s",
                               line);
                rc = QUEUECTL_USAGE;
            }

        } else {
            rc = queuectl_logs_ack_text(acks, line);
        }
    }

    return queuectl_reader_end(&reader, rc);
}


static queuectl_exit_e
queuectl_logs_ack_text(queuectl_logs_acks_t *acks, const char *text)
{
    int             i, ok;
    queuectl_buf_t  parts[QUEUECTL_LOGS_ACK_NPARTS] = { 0 }, message = { 0 };

    ok = queuectl_logs_handle_read(text, QUEUECTL_LOGS_ACK_NPARTS, parts);
    queuectl_buf_text(&message, "{");

    for (i = 0; i < QUEUECTL_LOGS_ACK_NPARTS; i++) {
        queuectl_buf_member(&message, queuectl_logs_ack_names[i]);
        ok = ok && queuectl_buf_json(&message, queuectl_buf_span(&parts[i]),
                                     NULL) == 0;
        queuectl_buf_free(&parts[i]);
    }

    queuectl_buf_text(&message, "}");
    ok = ok && queuectl_logs_acks_message(acks, queuectl_buf_span(&message));

    if (!ok) {
        queuectl_error("invalid handle: %s", text);
    }

    queuectl_buf_free(&message);

    return ok ? QUEUECTL_OK : QUEUECTL_USAGE;
}


static queuectl_exit_e
queuectl_logs_extend(queuectl_t *q)
{
    int               i;
    queuectl_exit_e   rc, worst;
    queuectl_table_t  table;

    static const char *const  headings[] = { "LEASED UNTIL", "HANDLE" };

    queuectl_table_init(&table, headings, 2);
    worst = QUEUECTL_OK;

    for (i = 0; i < q->narguments && worst <= QUEUECTL_FAILED; i++) {
        rc = queuectl_logs_extend_one(q, q->arguments[i], &table);
        worst = rc ? rc : worst;
    }

    queuectl_table_end(q, &table);

    return worst;
}


static queuectl_exit_e
queuectl_logs_extend_one(queuectl_t *q, const char *handle,
    queuectl_table_t *table)
{
    int                i;
    long long          renewed;
    queuectl_buf_t     parts[QUEUECTL_LOGS_ACK_NPARTS] = { 0 }, path;
    queuectl_buf_t     body = { 0 };
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    if (!queuectl_logs_handle_read(handle, QUEUECTL_LOGS_ACK_NPARTS, parts)
        || parts[QUEUECTL_LOGS_ACK_LEASE].len == 0)
    {
        queuectl_error("invalid handle: %s", handle);
        rc = QUEUECTL_USAGE;
        goto done;
    }

    queuectl_buf_print(&body, "{\"seconds\":%lld}",
                       queuectl_number(q, "lease", 60));
    queuectl_logs_path(&path, "lease/", parts[QUEUECTL_LOGS_ACK_LEASE].data,
                       "/extend", NULL);

    rc = queuectl_call(q, "POST", &path, &body, &a);

    if (rc == QUEUECTL_OK
        && (!queuectl_json_member_number(a.json, "renewed", &renewed)
            || renewed == 0))
    {
        queuectl_error("the lease has expired: %s", handle);
        rc = QUEUECTL_FAILED;

    } else if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);

    } else if (rc == QUEUECTL_OK) {
        queuectl_logs_cell(table, a.json, "expiresAt");
        queuectl_table_add(table, handle);
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

done:

    for (i = 0; i < QUEUECTL_LOGS_ACK_NPARTS; i++) {
        queuectl_buf_free(&parts[i]);
    }

    return rc;
}
