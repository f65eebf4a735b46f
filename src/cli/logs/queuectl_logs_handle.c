
/*
 * Some members of a message as one word: percent-encoded, with colons between.
 * They are any text, and are to pass through shells and be copied by hand.
 */

#include "queuectl_logs_ack.h"
#include "../text/queuectl_json.h"
#include "queuectl_logs.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>


static int queuectl_logs_word(queuectl_span_t message,
    const char *const *names, int n, const char *between,
    queuectl_buf_t *word);
static void queuectl_logs_encode(queuectl_buf_t *word, queuectl_buf_t *text);


static const char *const  queuectl_logs_letter_names[] = {
    "partitionId", "transactionId"
};


static int
queuectl_logs_word(queuectl_span_t message, const char *const *names, int n,
    const char *between, queuectl_buf_t *word)
{
    int             i, ok;
    queuectl_buf_t  text = { 0 };

    ok = 1;

    for (i = 0; ok && i < n; i++) {
        queuectl_buf_clear(&text);
        ok = queuectl_json_member_text(message, names[i], &text);

        /* the API reads an empty group as the default one */

        if (strcmp(names[i], "consumerGroup") == 0
            && queuectl_json_member_is(message, names[i],
                                       QUEUECTL_LOGS_QUEUE_MODE))
        {
            queuectl_buf_clear(&text);
        }

        queuectl_buf_text(word, i ? between : "");
        queuectl_logs_encode(word, &text);
    }

    queuectl_buf_free(&text);

    return ok;
}


/* an id may have zeros in it */

static void
queuectl_logs_encode(queuectl_buf_t *word, queuectl_buf_t *text)
{
    size_t  at;

    for (at = 0; at <= text->len; at += strlen(text->data + at) + 1) {
        queuectl_buf_text(word, at ? "%00" : "");
        queuectl_buf_url(word, text->data + at);
    }
}


int
queuectl_logs_handle(queuectl_span_t message, queuectl_buf_t *handle)
{
    return queuectl_logs_word(message, queuectl_logs_ack_names,
                              QUEUECTL_LOGS_ACK_NPARTS, ":", handle);
}


int
queuectl_logs_letter(queuectl_span_t message, queuectl_buf_t *letter)
{
    int        ok;
    long long  id;

    ok = queuectl_logs_word(message, queuectl_logs_letter_names, 2, ":", letter);

    if (queuectl_json_member_number(message, "deadLetterId", &id)) {
        queuectl_buf_print(letter, ":%lld", id);
    }

    return ok;
}


int
queuectl_logs_letter_path(queuectl_span_t message, const char *rest,
    queuectl_buf_t *path)
{
    int        ok;
    long long  id;

    queuectl_logs_path(path, "messages/", NULL);
    ok = queuectl_logs_word(message, queuectl_logs_letter_names, 2, "/", path);
    queuectl_buf_text(path, rest);

    if (queuectl_json_member_number(message, "deadLetterId", &id)) {
        queuectl_buf_print(path, "?deadLetterId=%lld", id);
    }

    if (!ok) {
        queuectl_buf_free(path);
    }

    return ok;
}


int
queuectl_logs_letter_named(const char *letter, const char *rest,
    queuectl_buf_t *path)
{
    int             i, ok, has_id;
    queuectl_buf_t  parts[3] = { 0 };

    /* without its id, a letter names the message */

    has_id = (strchr(letter, ':') != strrchr(letter, ':'));
    ok = queuectl_logs_handle_read(letter, 2 + has_id, parts)
         && (!has_id || (parts[2].len
                         && strspn(parts[2].data, "0123456789") == parts[2].len));

    if (ok) {
        queuectl_logs_path(path, "messages", NULL);

        for (i = 0; i < 2; i++) {
            queuectl_buf_text(path, "/");
            queuectl_buf_text(&parts[i], "");
            queuectl_logs_encode(path, &parts[i]);
        }

        queuectl_buf_text(path, rest);
        queuectl_path_query(path, "deadLetterId", parts[2].data);
    }

    queuectl_buf_free(&parts[0]);
    queuectl_buf_free(&parts[1]);
    queuectl_buf_free(&parts[2]);

    return ok;
}


int
queuectl_logs_handle_read(const char *text, int n, queuectl_buf_t *parts)
{
    int          i;
    char         hex[3], byte;
    const char  *p;

    i = 0;

    for (p = text; *p; p++) {
        byte = *p;

        if (*p == ':') {
            if (++i == n) {
                return 0;
            }

            continue;
        }

        if (*p == '%') {
            if (!isxdigit((unsigned char) p[1])
                || !isxdigit((unsigned char) p[2]))
            {
                return 0;
            }

            memcpy(hex, p + 1, 2);
            hex[2] = '\0';
            byte = strtol(hex, NULL, 16);
            p += 2;
        }

        queuectl_buf_add(&parts[i], &byte, 1);
    }

    return i == n - 1;
}
