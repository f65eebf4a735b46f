
/* Prints a message of a queue. */

#include "../../base/text/ngx_queues_base_utf8.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_json.h"
#include "queuectl_status.h"
#include "queuectl_triage.h"

#include <string.h>
#include <time.h>
#include <unistd.h>


#define QUEUECTL_LISTED_BODY  1024      /* bytes */


static void queuectl_message_state(queuectl_t *q, queuectl_span_t message);
static void queuectl_message_history(queuectl_t *q, queuectl_span_t message);


queuectl_exit_e
queuectl_receive_form(queuectl_t *q)
{
    if (q->json && queuectl_given(q, "raw")) {
        return queuectl_usage(q, "--json and --raw cannot be combined");
    }

    if (queuectl_given(q, "full")
        && (queuectl_given(q, "raw") || queuectl_given(q, "ids")))
    {
        return queuectl_usage(q, "--full cannot be combined with --raw or "
                                 "--ids");
    }

    if (queuectl_given(q, "raw") && queuectl_given(q, "state")
        && strcmp(queuectl_text(q, "state"), "finished") == 0)
    {
        return queuectl_usage(q, "--raw does not list finished jobs; for their "
                                 "bodies, use --json, and for a reply, use "
                                 "queuectl messages get");
    }

    if (queuectl_number(q, "max", 1) == 0) {
        return queuectl_usage(q, "--max must be at least 1");
    }

    return QUEUECTL_OK;
}


static int
queuectl_has_own_label(const char *attribute)
{
    return strncmp(attribute, "ezgh.deadLetter", strlen("ezgh.deadLetter")) == 0
           || strcmp(attribute, QUEUECTL_PRIORITY) == 0
           || queuectl_is_request_attribute(attribute);
}


queuectl_span_t
queuectl_message_in_state(queuectl_span_t message, const char *state,
    queuectl_buf_t *copy)
{
    if (strcmp(state, "inFlight") != 0 || !queuectl_json_is_object(message)) {
        return message;
    }

    queuectl_buf_clear(copy);
    queuectl_buf_add(copy, message.data, message.len - 1);
    queuectl_buf_member_text(copy, "state", state);
    queuectl_buf_text(copy, "}");

    return queuectl_buf_span(copy);
}


int
queuectl_message_running_time(queuectl_span_t message, queuectl_buf_t *text)
{
    long long       receives = 0;
    struct tm       tm = { 0 };
    queuectl_buf_t  started = { 0 };

    if (!queuectl_json_member_is(message, "state", "inFlight")
        || queuectl_message_is_waiting(message))
    {
        return 0;
    }

    if (queuectl_json_member_text(message, "firstReceivedAt", &started)
        && strptime(started.data, QUEUECTL_TIME_FORMAT, &tm))
    {
        /* a retry's time includes the earlier attempts and their delays */

        (void) queuectl_json_member_number(message, "receiveCount", &receives);

        queuectl_buf_text(text, receives > 1 ? "first started "
                                             : "running for ");
        queuectl_buf_seconds(text, time(NULL) - timegm(&tm));
        queuectl_buf_text(text, receives > 1 ? " ago" : "");

    } else {
        queuectl_buf_text(text, "running");
    }

    queuectl_buf_free(&started);

    return 1;
}


void
queuectl_body_print(queuectl_t *q, const char *label, queuectl_span_t body)
{
    queuectl_buf_t  start = { 0 };

    if (q->cuts_bodies && body.len > QUEUECTL_LISTED_BODY) {
        queuectl_buf_add(&start, body.data,
                         ngx_queues_base_utf8_prefix((const u_char *) body.data,
                                              body.len, QUEUECTL_LISTED_BODY));
        queuectl_buf_print(&start, "\n... (%zu bytes in all)", body.len);

        body = queuectl_buf_span(&start);
        q->has_cut_body = 1;
    }

    queuectl_message_lines(q, label, body);
    queuectl_buf_free(&start);
}


static void
queuectl_message_text(queuectl_t *q, queuectl_span_t message,
    const char *member, const char *label,
    void (*print)(queuectl_t *q, const char *label, queuectl_span_t text))
{
    queuectl_buf_t  text = { 0 };

    if (queuectl_json_member_text(message, member, &text)) {
        print(q, label, queuectl_buf_span(&text));
    }

    queuectl_buf_free(&text);
}


queuectl_exit_e
queuectl_message_print(queuectl_t *q, queuectl_span_t message)
{
    queuectl_span_t  body = queuectl_json_get(message, "body");

    static const queuectl_message_label_t  labels[] = {
        { "sentAt", "Sent" },
        { "finishedAt", "Finished" },
        { "deliverAt", "Due" },
        { "nextAttemptAt", "Next retry" },
        { "lastFailure", "Last error" },
        { "groupId", "Group" },
        { "seq", "Sequence" },
        { "receiptHandle", "Handle" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  priority[] = {
        { QUEUECTL_PRIORITY, "Priority" },
        { NULL, NULL }
    };

    if (q->json) {
        queuectl_out_json(message);
        return QUEUECTL_OK;
    }

    if (queuectl_given(q, "raw")) {
        if (queuectl_message_is_finished(message)) {
            return queuectl_reply_print_raw(message);
        }

        if (!queuectl_json_is_string(body)) {
            queuectl_error("the response has a message without a body");
            return QUEUECTL_FAILED;
        }

        if (queuectl_message_is_lost(message)) {
            queuectl_message_warn_lost(q, message);

        } else {
            queuectl_out_raw(body, 1);
        }

        return QUEUECTL_OK;
    }

    queuectl_message_state(q, message);
    queuectl_message_fields(q, message, labels);
    queuectl_message_fields(q, queuectl_json_get(message, "attributes"),
                            priority);
    queuectl_message_history(q, message);
    queuectl_message_text(q, message, "stack", "Stack", queuectl_message_lines);
    queuectl_message_attributes(q, message, queuectl_has_own_label);
    queuectl_request_print(q, message);

    /* under "Body", this text could be mistaken for the content */

    if (queuectl_message_is_lost(message)) {
        queuectl_message_field(q, "Body lost",
                               queuectl_span("the stored body and attributes "
                                             "are missing or damaged"));

    } else {
        queuectl_message_text(q, message, "body", "Body", queuectl_body_print);
        queuectl_reply_print(q, message);
    }

    putchar('\n');

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_message_list(queuectl_t *q, queuectl_span_t message)
{
    int  was_in_rows = q->in_rows;

    q->in_rows = !q->json && !queuectl_given(q, "raw")
                 && !queuectl_given(q, "full")
                 && !queuectl_message_is_finished(message)
                 && queuectl_message_is_request(message);

    if (q->in_rows) {
        queuectl_message_row(q, message, !was_in_rows);
        q->rows++;
        return QUEUECTL_OK;
    }

    if (was_in_rows) {
        putchar('\n');
    }

    q->cuts_bodies = !queuectl_given(q, "full") && isatty(STDOUT_FILENO);

    return queuectl_message_print(q, message);
}


void
queuectl_message_list_end(queuectl_t *q)
{
    if (q->rows || q->has_cut_body) {
        queuectl_note(q, "for %s bodies, add --full, or run: queuectl messages "
                         "get %s MESSAGE", q->rows ? "headers and" : "whole",
                      q->arguments[0]);
    }
}


void
queuectl_peek_nothing(queuectl_t *q, const char *state)
{
    cJSON           *queue;
    size_t           i;
    long long        count;
    const char      *first = NULL;
    queuectl_buf_t   others = { 0 };

    static const char *const  states[] = {
        "visible", "running", "retrying", "delayed", NULL
    };

    queue = q->quiet ? NULL : queuectl_queue_read(q, q->arguments[0]);

    for (i = 0; states[i]; i++) {
        count = queuectl_queue_count(queue, states[i]);

        if (count > 0 && strcmp(states[i], state) != 0) {
            queuectl_buf_print(&others, "%s%lld %s", first ? ", " : "", count,
                               states[i]);
            first = first ? first : states[i];
        }
    }

    if (first) {
        queuectl_note(q, "no %s messages, but %s; see: queuectl peek %s "
                         "--state %s", state, others.data, q->arguments[0],
                      first);

    } else if (queuectl_shown_number(queue, "finishedRetentionSeconds") > 0
               && strcmp(state, "finished") != 0)
    {
        queuectl_note(q, "no messages; for finished jobs: queuectl peek %s "
                         "--state finished", q->arguments[0]);

    } else if (queue) {
        queuectl_note(q, "no messages");

    } else {
        queuectl_note(q, "no %s messages", state);
    }

    queuectl_dead_letters_note(q, q->arguments[0]);
    queuectl_buf_free(&others);
    cJSON_Delete(queue);
}


void
queuectl_message_warn_lost(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t  id = { 0 };

    queuectl_json_member_text(message, "messageId", &id);
    queuectl_error("warning: skipped message %s, whose body is lost",
                   id.len ? id.data : "-");
    queuectl_buf_free(&id);

    q->skipped++;
}


static void
queuectl_message_state(queuectl_t *q, queuectl_span_t message)
{
    long long       progress, run_ms;
    queuectl_buf_t  state = { 0 };

    static const queuectl_message_label_t  id[] = {
        { "messageId", "Message" },
        { NULL, NULL }
    };

    queuectl_message_fields(q, message, id);

    if (queuectl_json_member_text(message, "state", &state)) {
        if (strcmp(state.data, "inFlight") == 0) {
            queuectl_buf_text(&state, queuectl_message_is_waiting(message)
                                      ? " (waiting for a retry)"
                                      : " (running)");
        }

        queuectl_message_field(q, "State", queuectl_buf_span(&state));
    }

    queuectl_buf_clear(&state);

    if (queuectl_message_running_time(message, &state)) {
        queuectl_message_field(q, "Activity", queuectl_buf_span(&state));

    } else if (queuectl_message_is_waiting(message)
               && !queuectl_json_is_string(queuectl_message_reason(message)))
    {
        queuectl_message_field(q, "Activity",
                               queuectl_span(QUEUECTL_POSTPONED));
    }

    if (queuectl_json_member_number(message, "progress", &progress)) {
        queuectl_buf_clear(&state);
        queuectl_buf_print(&state, "%lld%%", progress);
        queuectl_message_field(q, "Progress", queuectl_buf_span(&state));
    }

    if (queuectl_json_member_number(message, "runMilliseconds", &run_ms)) {
        queuectl_buf_clear(&state);
        queuectl_buf_print(&state, "%.3fs", (double) run_ms / 1000);
        queuectl_message_field(q, "Duration", queuectl_buf_span(&state));
    }

    queuectl_buf_free(&state);
}


static void
queuectl_message_history(queuectl_t *q, queuectl_span_t message)
{
    long long        receives;
    queuectl_buf_t   source = { 0 };
    queuectl_span_t  attributes;

    static const queuectl_message_label_t  received[] = {
        { "receiveCount", "Receives" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  failed[] = {
        { "ezgh.deadLetteredAt", "Failed" },
        { "ezgh.deadLetterReceiveCount", "Attempts" },
        { "ezgh.deadLetterReason", "Reason" },
        { NULL, NULL }
    };

    attributes = queuectl_json_get(message, "attributes");
    queuectl_json_member_text(attributes, "ezgh.deadLetterSourceQueue",
                              &source);

    /* a dead letter's count restarts, and 0 would read as "never delivered" */

    if (queuectl_json_member_number(message, "receiveCount", &receives)
        && (receives || source.len == 0))
    {
        queuectl_message_fields(q, message, received);
    }

    if (source.len) {
        queuectl_message_field(q, "Source",
                           queuectl_span(queuectl_queue_name(q, source.data)));
    }

    queuectl_message_fields(q, attributes, failed);
    queuectl_buf_free(&source);
}
