
/*
 * Removes ids and numbers from a reason. The dashboard computes the same keys,
 * and t/data/triage.json tests both.
 */

#include "queuectl_triage.h"

#include <ctype.h>
#include <string.h>


static int
queuectl_reason_ends_with(queuectl_span_t word, const char *suffix)
{
    size_t  len = strlen(suffix);

    return word.len >= len
           && strncasecmp(word.data + word.len - len, suffix, len) == 0;
}


/* the "503" of "status_code=503", or the "E11000" of "code E11000" */

static int
queuectl_reason_is_code(queuectl_span_t word, size_t digits,
    queuectl_span_t previous)
{
    size_t  i;

    static const char *const  words[] = {
        "http", "status", "error", "errno", "returned", "responded"
    };

    if (digits == 0 || digits > 5 || word.len > 10) {
        return 0;
    }

    for (i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (digits == word.len && queuectl_reason_ends_with(previous, words[i]))
        {
            return 1;
        }
    }

    return queuectl_reason_ends_with(previous, "code")
           || queuectl_reason_ends_with(previous, "sqlstate");
}


/* whether the text starts with one of these whole words, in any case */

static int
queuectl_reason_starts_with(const char *text, const char *const *words)
{
    size_t  len;

    for ( /* void */ ; *words; words++) {
        len = strlen(*words);

        if (strncasecmp(text, *words, len) == 0
            && !isalnum((unsigned char) text[len]))
        {
            return 1;
        }
    }

    return 0;
}


/* an HTTP or SMTP status, as in "502 Bad Gateway", "(503)" or "response 503" */

static int
queuectl_reason_is_status(queuectl_span_t word, queuectl_span_t previous)
{
    size_t       i;
    const char  *before, *after;

    static const char *const  leading[] = {
        "worker", "response", "exception", "failed", "failure", "got",
        "received", "replied", "with", "smtp", NULL
    };

    static const char *const  trailing[] = {
        "status", "response", "error", "client error", "server error",
        "bad request", "unauthorized", "forbidden", "too many requests",
        "internal server error", "bad gateway", "service unavailable",
        "gateway timeout", NULL
    };

    static const char *const  units[] = {
        "ms", "s", "seconds", "bytes", "rows", "items", NULL
    };

    if (word.len != 3 || strspn(word.data, "0123456789") != 3
        || word.data[0] < '1' || word.data[0] > '5')
    {
        return 0;
    }

    after = word.data + word.len + (word.data[word.len] == ' ');

    if (queuectl_reason_starts_with(after, units)) {
        return 0;
    }

    /* in lower case, "404 not found" is more likely about an id */

    if (previous.len == 0 || queuectl_reason_starts_with(after, trailing)
        || strncmp(after, "Not Found", sizeof("Not Found") - 1) == 0)
    {
        return 1;
    }

    before = word.data - 1 - (word.data[-1] == ' ');

    if (strchr("([{<", *before) && *after && strchr(")]}>", *after)) {
        return 1;
    }

    for (i = 0; leading[i]; i++) {
        if (queuectl_reason_ends_with(previous, leading[i])) {
            return 1;
        }
    }

    return 0;
}


/* "ORA-00001", but not the id in "order ORD-1042" */

static int
queuectl_reason_is_vendor_code(queuectl_span_t word, queuectl_span_t previous)
{
    size_t  capitals, digits;

    static const char *const  nouns[] = {
        "id", "order", "invoice", "ticket", "customer", "user", "account",
        "product", "sku", NULL
    };

    capitals = strspn(word.data, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

    if (capitals < 2 || word.data[capitals] != '-') {
        return 0;
    }

    digits = strspn(word.data + capitals + 1, "0123456789");

    return digits >= 1 && digits <= 6 && capitals + 1 + digits == word.len
           && (previous.len == 0 || previous.data[previous.len] == ':'
               || !queuectl_reason_starts_with(previous.data, nouns));
}


/* such as "psycopg2.errors.UniqueViolation" or "ERR_HTTP2_GOAWAY_SESSION" */

static int
queuectl_reason_names_error(queuectl_span_t word)
{
    size_t  len;

    for (len = word.len; word.len; word.len--) {
        if (queuectl_reason_ends_with(word, "error")
            || queuectl_reason_ends_with(word, "exception"))
        {
            return 1;
        }
    }

    return len > 4 && strncasecmp(word.data, "err_", 4) == 0;
}


/* Ids, numbers and addresses vary, but "http 503" and "s3" name a cause. */

static int
queuectl_reason_varies(queuectl_span_t word, queuectl_span_t previous)
{
    size_t         i, digits, letters, hex;
    unsigned char  c;

    digits = letters = hex = 0;

    for (i = 0; i < word.len; i++) {
        c = (unsigned char) word.data[i];
        digits += isdigit(c) != 0;
        letters += isalpha(c) != 0;
        hex += isxdigit(c) != 0;
    }

    if (memchr(word.data, '@', word.len)) {
        return 1;
    }

    if (queuectl_reason_is_code(word, digits, previous)
        || queuectl_reason_is_status(word, previous)
        || queuectl_reason_is_vendor_code(word, previous)
        || queuectl_reason_names_error(word))
    {
        return 0;
    }

    if (letters && word.len <= 6 && letters == word.len - 1
        && isdigit((unsigned char) word.data[letters]))
    {
        return 0;
    }

    return digits || (hex == word.len && hex >= 8);
}


/* trims the text, and turns white space and control characters into one space */

static void
queuectl_reason_squeeze(queuectl_span_t reason, queuectl_buf_t *line)
{
    int     space;
    size_t  i;

    space = 0;

    for (i = 0; i < reason.len; i++) {
        if ((unsigned char) reason.data[i] <= ' ' || reason.data[i] == 0x7f) {
            space = line->len != 0;
            continue;
        }

        queuectl_buf_text(line, space ? " " : "");
        queuectl_buf_add(line, reason.data + i, 1);
        space = 0;
    }
}


void
queuectl_reason_key(queuectl_span_t reason, queuectl_buf_t *key)
{
    size_t                i, end;
    queuectl_buf_t        line = { 0 };
    queuectl_span_t       word, previous = { 0 };
    const unsigned char  *text;

    queuectl_reason_squeeze(reason, &line);
    reason = queuectl_buf_span(&line);
    text = (const unsigned char *) reason.data;

    queuectl_buf_text(key, "");

    for (i = 0; i < reason.len; i = end) {
        end = i + 1;

        if (!isalnum(text[i])) {
            queuectl_buf_add(key, text + i, 1);
            continue;
        }

        while (end < reason.len
               && (isalnum(text[end])
                   || (text[end] && strchr("-_.@", text[end])
                       && end + 1 < reason.len && isalnum(text[end + 1]))))
        {
            end++;
        }

        word = (queuectl_span_t) { reason.data + i, end - i };

        if (queuectl_reason_varies(word, previous)) {
            queuectl_buf_text(key, "*");

        } else {
            queuectl_buf_add(key, word.data, word.len);
        }

        /* a status code follows the version in "HTTP/1.1 503" */

        if (i < 5 || strncasecmp(reason.data + i - 5, "http/", 5) != 0) {
            previous = word;
        }
    }

    queuectl_buf_free(&line);
}
