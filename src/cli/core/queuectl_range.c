
/*
 * The server knows the ranges, but states them for JSON fields, in seconds and
 * bytes.  This restates one for the flag that the user typed.
 */

#include "queuectl_http.h"

#include <stdio.h>
#include <string.h>


static void
queuectl_range_limit(queuectl_buf_t *text, queuectl_kind_e kind, long long n)
{
    if (n && kind == QUEUECTL_SECONDS) {
        queuectl_buf_seconds(text, n);

    } else if (n && kind == QUEUECTL_BYTES && n % 1048576 == 0) {
        queuectl_buf_print(text, "%lldm", n / 1048576);

    } else if (n && kind == QUEUECTL_BYTES && n % 1024 == 0) {
        queuectl_buf_print(text, "%lldk", n / 1024);

    } else {
        queuectl_buf_print(text, "%lld", n);
    }
}


void
queuectl_range_restate(queuectl_t *q, queuectl_buf_t *message)
{
    size_t             i;
    long long          min, max;
    const char        *range, *word;
    queuectl_given_t  *given;

    /* "from 60 to 900" or "from 60s to 900s" */

    range = strstr(message->data, " from ");

    if (range == NULL
        || sscanf(range, " from %18lld%*[s ]to %18lld", &min, &max) != 2
        || max <= min)
    {
        return;
    }

    /*
     * A flag's last word is part of its field's name.  The client's own
     * timeouts are not sent.
     */

    for (i = q->ngiven; i-- > 0; /* void */) {
        given = &q->given[i];
        word = strrchr(given->flag->name, '-');
        word = word ? word + 1 : given->flag->name;

        if (given->flag->kind == QUEUECTL_SWITCH
            || given->flag->kind == QUEUECTL_TEXT
            || (given->number >= min && given->number <= max)
            || strcasestr(message->data, word) == NULL
            || strcmp(given->flag->name, "timeout") == 0
            || strcmp(given->flag->name, "connect-timeout") == 0)
        {
            continue;
        }

        queuectl_buf_clear(message);
        queuectl_buf_print(message, "--%s %s: expected ", given->flag->name,
                           given->text);
        queuectl_range_limit(message, given->flag->kind, min);
        queuectl_buf_text(message, " to ");
        queuectl_range_limit(message, given->flag->kind, max);

        return;
    }
}
