
/* Decides whether a message matches a search. */

#include "../core/queuectl_fields.h"
#include "../text/queuectl_bytes.h"
#include "../text/queuectl_json.h"
#include "queuectl_triage.h"

#include <string.h>


#define QUEUECTL_MATCH_HEX  "0123456789abcdefABCDEF"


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
static int queuectl_match_equals(queuectl_span_t object, const char *name,
    const char *text);


int
queuectl_filter_given(queuectl_t *q)
{
    return queuectl_given(q, "match") || queuectl_given(q, "attribute")
           || queuectl_given(q, "reason") || queuectl_given(q, "since")
           || queuectl_given(q, "until");
}


queuectl_exit_e
queuectl_filter_read(queuectl_t *q, queuectl_filter_t *filter)
{
    size_t           i;
    const char      *name;
    queuectl_exit_e  rc;

    filter->text = q->narguments > 1 ? q->arguments[1]
                                     : queuectl_text(q, "match");
    filter->reason_id = queuectl_text(q, "reason");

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

    if (filter->reason_id) {
        queuectl_reason_key((queuectl_span_t) { filter->reason_id,
                                                strlen(filter->reason_id) },
                            &filter->reason);

        if (filter->reason.len == 0) {
            return queuectl_usage(q, "--reason must not be empty");
        }
    }

    queuectl_buf_text(&filter->attributes, "{");
    rc = queuectl_fields_pairs(q, "attribute", "attributes",
                               &filter->attributes);
    queuectl_buf_text(&filter->attributes, "}");

    if (rc == QUEUECTL_OK && queuectl_given(q, "since")) {
        rc = queuectl_fields_time(q, "since", &filter->since);
    }

    if (rc == QUEUECTL_OK && queuectl_given(q, "until")) {
        rc = queuectl_fields_time(q, "until", &filter->until);
    }

    return rc;
}


void
queuectl_filter_free(queuectl_filter_t *filter)
{
    queuectl_buf_free(&filter->attributes);
    queuectl_buf_free(&filter->reason);
    queuectl_buf_free(&filter->since);
    queuectl_buf_free(&filter->until);
}


int
queuectl_message_matches(queuectl_span_t message, queuectl_filter_t *filter)
{
    return (filter->reason_id == NULL || queuectl_match_group(message, filter))
           && (filter->since.len + filter->until.len == 0
               || queuectl_match_time(message, filter))
           && queuectl_match_attributes(message, filter)
           && (filter->text == NULL
               || queuectl_match_text(message, filter->text));
}


int
queuectl_message_time(queuectl_span_t message, queuectl_buf_t *time)
{
    queuectl_span_t  attributes = { 0 };

    queuectl_json_member(message, "attributes", &attributes);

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


static int
queuectl_match_group(queuectl_span_t message, queuectl_filter_t *filter)
{
    int             equal;
    char            id[QUEUECTL_REASON_ID_SIZE];
    queuectl_buf_t  key = { 0 };

    queuectl_message_reason_key(message, &key);
    queuectl_reason_id(key.data, id);

    equal = strcmp(id, filter->reason_id) == 0
            || strcmp(key.data, filter->reason.data) == 0;

    queuectl_buf_free(&key);

    return equal;
}


static int
queuectl_match_attributes(queuectl_span_t message, queuectl_filter_t *filter)
{
    int              found;
    queuectl_buf_t   key = { 0 }, expected = { 0 };
    queuectl_span_t  attributes, required = { 0 }, name = { 0 }, value;

    queuectl_json_member(queuectl_buf_span(&filter->attributes), "attributes",
                         &required);

    found = 1;

    while (found && queuectl_json_next_member(required, &name, &value)) {
        queuectl_buf_clear(&key);
        queuectl_buf_clear(&expected);

        found = queuectl_json_text(name, &key)
                && queuectl_json_text(value, &expected)
                && queuectl_json_member(message, "attributes", &attributes)
                && queuectl_match_equals(attributes, key.data, expected.data);
    }

    queuectl_buf_free(&key);
    queuectl_buf_free(&expected);

    return found;
}


/* Parts of generated ids and timestamps would match most short numbers. */

static int
queuectl_match_text(queuectl_span_t message, const char *text)
{
    queuectl_span_t  attributes = { 0 }, name = { 0 }, value;

    static const char  generated[] = "\"ezgh.deadLetter";

    queuectl_json_member(message, "attributes", &attributes);

    while (queuectl_json_next_member(attributes, &name, &value)) {
        if (queuectl_match_pair(name, value, text)
            || (strncmp(name.data, generated, sizeof(generated) - 1) != 0
                && queuectl_match_contains(value, text)))
        {
            return 1;
        }
    }

    return (queuectl_json_member(message, "body", &value)
            && (queuectl_match_equals(attributes, "ezgh.bodyEncoding", "base64")
                ? queuectl_match_base64(value, text)
                : queuectl_match_contains(value, text)))
           || (queuectl_json_member(message, "groupId", &value)
               && queuectl_match_contains(value, text))
           || (queuectl_json_member(attributes, "ezgh.deadLetterReason", &value)
               && queuectl_match_reason(value, text))
           || queuectl_match_equals(message, "messageId", text);
}


/* A reason can quote the ids of a whole batch, the last one truncated. */

static int
queuectl_match_reason(queuectl_span_t string, const char *text)
{
    int             found;
    char           *p;
    size_t          i;
    queuectl_buf_t  reason = { 0 };

    queuectl_json_text(string, &reason);

    if (text[strspn(text, QUEUECTL_MATCH_HEX "-")] == '\0') {
        for (i = 0; i + 8 < reason.len; i++) {
            p = reason.data + i;

            if (p[8] == '-' && strspn(p, QUEUECTL_MATCH_HEX) == 8) {
                memset(p, ' ', strspn(p, QUEUECTL_MATCH_HEX "-"));
            }
        }
    }

    found = queuectl_text_contains(&reason, text);
    queuectl_buf_free(&reason);

    return found;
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


static int
queuectl_match_equals(queuectl_span_t object, const char *name,
    const char *text)
{
    int             equal;
    queuectl_buf_t  value = { 0 };

    equal = queuectl_json_member_text(object, name, &value)
            && value.len == strlen(text)
            && memcmp(value.data, text, value.len) == 0;

    queuectl_buf_free(&value);

    return equal;
}
