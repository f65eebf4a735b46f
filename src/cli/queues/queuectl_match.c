
/* Decides whether a message matches a search. */

#include "../text/queuectl_bytes.h"
#include "../text/queuectl_json.h"
#include "queuectl_queues.h"

#include <string.h>


static int queuectl_match_text(queuectl_span_t message, const char *text);
static int queuectl_match_pair(queuectl_span_t name, queuectl_span_t value,
    const char *text);
static int queuectl_match_contains(queuectl_span_t string, const char *text);
static int queuectl_match_base64(queuectl_span_t string, const char *text);
static int queuectl_match_bytes(queuectl_buf_t *bytes, const char *text);
static int queuectl_match_equals(queuectl_span_t object, const char *name,
    const char *text);


int
queuectl_message_matches(queuectl_span_t message, const char *text,
    queuectl_span_t required)
{
    int              found;
    queuectl_buf_t   key = { 0 }, expected = { 0 };
    queuectl_span_t  attributes, name = { 0 }, value;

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

    return found && (text == NULL || queuectl_match_text(message, text));
}


/*
 * Parts of generated ids and timestamps would match most short numbers.
 * So would a reason, which can quote the ids of a whole batch.
 */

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
               && text[strspn(text, "0123456789abcdefABCDEF-")] != '\0'
               && queuectl_match_contains(value, text))
           || queuectl_match_equals(message, "messageId", text);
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
            && queuectl_match_bytes(&value, text);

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
            && queuectl_match_bytes(&bytes, text);

    queuectl_buf_free(&encoded);
    queuectl_buf_free(&bytes);

    return found;
}


static int
queuectl_match_bytes(queuectl_buf_t *bytes, const char *text)
{
    size_t  i;

    /* the bytes can include NUL */

    for (i = 0; i < bytes->len; i += strlen(bytes->data + i) + 1) {
        if (strcasestr(bytes->data + i, text)) {
            return 1;
        }
    }

    return 0;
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
