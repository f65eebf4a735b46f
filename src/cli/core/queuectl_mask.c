
/* Hides credentials in the attributes of an enqueued request. */

#include "queuectl_message.h"

#include <string.h>
#include <strings.h>


#define QUEUECTL_MASK_HEADER  "ezgh.header."
#define QUEUECTL_MASK_TEXT    "(hidden)"


static int
queuectl_mask_contains(const char *name, size_t len, const char *word)
{
    size_t  i;

    for (i = 0; i + strlen(word) <= len; i++) {
        if (strncasecmp(name + i, word, strlen(word)) == 0) {
            return 1;
        }
    }

    return 0;
}


/* the dashboard has the same rule, in 63_message_mask.js */

static int
queuectl_mask_applies(const char *name, size_t len)
{
    const char *const  *word;

    static const char *const  words[] = {
        "auth", "cookie", "credential", "jwt", "key", "passw", "secret",
        "session", "token", NULL
    };

    for (word = words; *word; word++) {
        if (queuectl_mask_contains(name, len, *word)) {
            return !queuectl_mask_contains(name, len, "idempotency");
        }
    }

    return 0;
}


static void
queuectl_mask_uri(queuectl_buf_t *out, const char *uri)
{
    size_t  len, name;

    len = strcspn(uri, "?");
    queuectl_buf_add(out, uri, len);

    /* each parameter begins with its "?" or "&" */

    for (uri += len; *uri; uri += len) {
        len = 1 + strcspn(uri + 1, "&");
        name = 1 + strcspn(uri + 1, "&=");

        if (name < len && queuectl_mask_applies(uri, name)) {
            queuectl_buf_add(out, uri, name + 1);
            queuectl_buf_text(out, QUEUECTL_MASK_TEXT);

        } else {
            queuectl_buf_add(out, uri, len);
        }
    }
}


void
queuectl_mask(queuectl_buf_t *out, const char *name, queuectl_span_t value)
{
    if (strncmp(name, QUEUECTL_MASK_HEADER, strlen(QUEUECTL_MASK_HEADER)) == 0
        && queuectl_mask_applies(name, strlen(name)))
    {
        queuectl_buf_text(out, QUEUECTL_MASK_TEXT);

    } else if (value.len && strcmp(name, "ezgh.uri") == 0) {
        queuectl_mask_uri(out, value.data);

    } else if (value.len) {
        queuectl_buf_add(out, value.data, value.len);
    }
}
