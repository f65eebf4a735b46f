
/* Decides whether a message matches a search. */

#include "../core/queuectl_fields.h"
#include "../text/queuectl_bytes.h"
#include "../text/queuectl_json.h"
#include "queuectl_triage.h"

#include <string.h>


static int queuectl_match_attributes(queuectl_span_t message,
    queuectl_filter_t *filter);
static int queuectl_match_group(queuectl_span_t message,
    queuectl_filter_t *filter);
static int queuectl_match_time(queuectl_span_t message,
    queuectl_filter_t *filter);
static int queuectl_match_reason(queuectl_span_t string, const char *text);
static int queuectl_match_text(queuectl_span_t message, const char *text);
static int queuectl_match_pair(queuectl_span_t name, queuectl_span_t value,
    const char *text);
static int queuectl_match_contains(queuectl_span_t string, const char *text);
static int queuectl_match_base64(queuectl_span_t string, const char *text);


int
queuectl_filter_given(queuectl_t *q)
{
    return queuectl_given(q, "match") || queuectl_given(q, "attribute")
           || queuectl_given(q, "reason") || queuectl_given(q, "since")
           || queuectl_given(q, "until");
}


/* As an age in seconds, a Unix time or a year would select nearly anything. */

static queuectl_exit_e
queuectl_filter_time(queuectl_t *q, const char *flag, queuectl_buf_t *time)
{
    const char  *text = queuectl_text(q, flag);

    if (text && text[0] && text[strspn(text, "0123456789")] == '\0') {
        return queuectl_usage(q, "--%s %s: expected a timestamp such as "
                                 "2026-08-01T12:00:00Z or an age with a unit, "
                                 "such as 90s", flag, text);
    }

    return text ? queuectl_fields_time(q, flag, time) : QUEUECTL_OK;
}


queuectl_exit_e
queuectl_filter_read(queuectl_t *q, queuectl_filter_t *filter)
{
    size_t           i;
    const char      *name;
    queuectl_exit_e  rc;

    filter->text = q->narguments > 1 ? q->arguments[1]
                                     : queuectl_text(q, "match");
    filter->reason = queuectl_text(q, "reason");

    /* an unset shell variable must not select every message for deletion */

    if (filter->text && filter->text[0] == '\0') {
        return queuectl_usage(q, "TEXT must not be empty");
    }

    for (i = 0; i < q->ngiven; i++) {
        name = q->given[i].flag->name;

        if ((strcmp(name, "match") == 0 || strcmp(name, "reason") == 0)
            && strcmp(q->given[i].text, queuectl_text(q, name)) != 0)
        {
            return queuectl_usage(q, "--%s can be given only once", name);
        }
    }

    if (filter->reason && filter->reason[strspn(filter->reason, " ")] == '\0') {
        return queuectl_usage(q, "--reason must not be empty");
    }

    queuectl_buf_text(&filter->attributes, "{");
    rc = queuectl_fields_pairs(q, "attribute", "attributes",
                               &filter->attributes);
    queuectl_buf_text(&filter->attributes, "}");

    rc = rc ? rc : queuectl_filter_time(q, "since", &filter->since);
    rc = rc ? rc : queuectl_filter_time(q, "until", &filter->until);

    return rc;
}


void
queuectl_filter_free(queuectl_filter_t *filter)
{
    queuectl_buf_free(&filter->attributes);
    queuectl_buf_free(&filter->since);
    queuectl_buf_free(&filter->until);
}


static int
queuectl_match_metadata(queuectl_span_t message, queuectl_filter_t *filter)
{
    return (filter->reason == NULL || queuectl_match_group(message, filter))
           && (filter->since.len + filter->until.len == 0
               || queuectl_match_time(message, filter));
}


int
queuectl_message_may_match(queuectl_span_t message, queuectl_filter_t *filter)
{
    return queuectl_message_is_lost(message)
           && queuectl_match_metadata(message, filter);
}


int
queuectl_message_matches(queuectl_span_t message, queuectl_filter_t *filter)
{
    return queuectl_match_metadata(message, filter)
           && queuectl_match_attributes(message, filter)
           && (filter->text == NULL
               || queuectl_match_text(message, filter->text));
}


int
queuectl_message_is_waiting(queuectl_span_t message)
{
    return queuectl_json_is_string(queuectl_json_get(message, "nextAttemptAt"));
}


int
queuectl_message_is_lost(queuectl_span_t message)
{
    return queuectl_json_member_true(message, "bodyLost");
}


/* A dead letter can also fail in its dead-letter queue, and then has both. */

queuectl_span_t
queuectl_message_reason(queuectl_span_t message)
{
    queuectl_span_t  failure;

    if (queuectl_json_member(message, "lastFailure", &failure)) {
        return failure;
    }

    return queuectl_json_get(queuectl_json_get(message, "attributes"),
                             "ezgh.deadLetterReason");
}


int
queuectl_message_time(queuectl_span_t message, queuectl_buf_t *time)
{
    queuectl_span_t  attributes = queuectl_json_get(message, "attributes");

    if (queuectl_json_member_text(message, "finishedAt", time)) {
        return 0;
    }

    if (queuectl_json_member_text(attributes, "ezgh.deadLetteredAt", time)) {
        return 1;
    }

    queuectl_json_member_text(message, "sentAt", time);

    return 0;
}


/* timestamps in UTC sort as text; this compares whole seconds */

static int
queuectl_match_time(queuectl_span_t message, queuectl_filter_t *filter)
{
    int             within;
    queuectl_buf_t  time = { 0 };

    static const size_t  len = sizeof("2026-08-01T12:00:00") - 1;

    queuectl_message_time(message, &time);

    within = time.len
             && (filter->since.len == 0
                 || strncmp(time.data, filter->since.data, len) >= 0)
             && (filter->until.len == 0
                 || strncmp(time.data, filter->until.data, len) < 0);

    queuectl_buf_free(&time);

    return within;
}


/* "order 17 not found" must not select the group "order * not found". */

static int
queuectl_match_group(queuectl_span_t message, queuectl_filter_t *filter)
{
    int             equal;
    char            id[QUEUECTL_REASON_ID_SIZE];
    queuectl_buf_t  key = { 0 };

    queuectl_message_reason_key(message, &key);
    queuectl_reason_id(key.data, id);

    equal = strcmp(id, filter->reason) == 0
            || strcmp(key.data, filter->reason) == 0
            || queuectl_json_equals(queuectl_message_reason(message),
                                    filter->reason);

    queuectl_buf_free(&key);

    return equal;
}


static int
queuectl_match_attributes(queuectl_span_t message, queuectl_filter_t *filter)
{
    int              found;
    queuectl_buf_t   key = { 0 }, expected = { 0 };
    queuectl_span_t  attributes, required, name = { 0 }, value;

    attributes = queuectl_json_get(message, "attributes");
    required = queuectl_json_get(queuectl_buf_span(&filter->attributes),
                                 "attributes");
    found = 1;

    while (found && queuectl_json_next_member(required, &name, &value)) {
        queuectl_buf_clear(&key);
        queuectl_buf_clear(&expected);

        found = queuectl_json_text(name, &key)
                && queuectl_json_text(value, &expected)
                && queuectl_json_member_is(attributes, key.data, expected.data);
    }

    queuectl_buf_free(&key);
    queuectl_buf_free(&expected);

    return found;
}


/* Parts of generated ids and timestamps would match most short numbers. */

static int
queuectl_match_text(queuectl_span_t message, const char *text)
{
    queuectl_span_t  attributes, name = { 0 }, value;

    static const char  generated[] = "\"ezgh.deadLetter";

    attributes = queuectl_json_get(message, "attributes");

    while (queuectl_json_next_member(attributes, &name, &value)) {
        if (queuectl_match_pair(name, value, text)
            || (strncmp(name.data, generated, sizeof(generated) - 1) != 0
                && queuectl_match_contains(value, text)))
        {
            return 1;
        }
    }

    value = queuectl_json_get(message, "body");

    return (queuectl_json_member_is(attributes, "ezgh.bodyEncoding", "base64")
            ? queuectl_match_base64(value, text)
            : queuectl_match_contains(value, text))
           || queuectl_match_contains(queuectl_json_get(message, "groupId"),
                                      text)
           || (queuectl_json_member(attributes, "ezgh.deadLetterReason", &value)
               && queuectl_match_reason(value, text))
           || (queuectl_json_member(message, "lastFailure", &value)
               && queuectl_match_reason(value, text))
           || queuectl_json_member_is(message, "messageId", text);
}


/* Unless a worker gave it, a reason can quote the ids of a whole batch. */

static int
queuectl_match_reason(queuectl_span_t string, const char *text)
{
    static const char  worker[] = "\"worker: ";

    return (text[strspn(text, "0123456789abcdefABCDEF-")] != '\0'
            || strncmp(string.data, worker, sizeof(worker) - 1) == 0)
           && queuectl_match_contains(string, text);
}


static int
queuectl_match_pair(queuectl_span_t name, queuectl_span_t value,
    const char *text)
{
    int             equal;
    queuectl_buf_t  pair = { 0 };

    queuectl_json_text(name, &pair);
    queuectl_buf_add(&pair, "=", 1);

    equal = queuectl_json_text(value, &pair)
            && pair.len == strlen(text)
            && memcmp(pair.data, text, pair.len) == 0;

    queuectl_buf_free(&pair);

    return equal;
}


static int
queuectl_match_contains(queuectl_span_t string, const char *text)
{
    int             found;
    queuectl_buf_t  value = { 0 };

    found = queuectl_json_text(string, &value)
            && queuectl_text_contains(&value, text);

    queuectl_buf_free(&value);

    return found;
}


static int
queuectl_match_base64(queuectl_span_t string, const char *text)
{
    int             found;
    queuectl_buf_t  encoded = { 0 }, bytes = { 0 };

    found = queuectl_json_text(string, &encoded)
            && queuectl_bytes_read(&bytes, queuectl_buf_span(&encoded)) == 0
            && queuectl_text_contains(&bytes, text);

    queuectl_buf_free(&encoded);
    queuectl_buf_free(&bytes);

    return found;
}
