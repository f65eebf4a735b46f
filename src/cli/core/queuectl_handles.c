
/* Lists of receipt handles or ack ids, from arguments and stdin. */

#include "queuectl_message.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"

#include <stdlib.h>
#include <string.h>


static queuectl_exit_e queuectl_handles_add(queuectl_strings_t *handles,
    const char *text);


queuectl_exit_e
queuectl_handles_read(queuectl_t *q, queuectl_strings_t *handles, int argument)
{
    int                 i;
    char               *handle;
    queuectl_exit_e     rc;
    queuectl_reader_t   reader;

    rc = QUEUECTL_OK;

    for (i = argument; i < q->narguments && rc == QUEUECTL_OK; i++) {

        if (strcmp(q->arguments[i], "-") != 0) {
            handle = queuectl_trimmed(q->arguments[i]);
            rc = queuectl_handles_add(handles, handle);
            free(handle);
            continue;
        }

        queuectl_reader_init(&reader, stdin, NULL, QUEUECTL_READ_TRIMMED);

        while (rc == QUEUECTL_OK && queuectl_reader_next(&reader)) {
            rc = queuectl_handles_add(handles, reader.line);
        }

        rc = queuectl_reader_end(&reader, rc);
    }

    return rc;
}


static queuectl_exit_e
queuectl_handles_add(queuectl_strings_t *handles, const char *text)
{
    queuectl_buf_t  json = { 0 };

    if (queuectl_buf_json(&json, queuectl_span(text), NULL) == -1) {
        queuectl_error("invalid handle: %s", text);
        queuectl_buf_free(&json);
        return QUEUECTL_USAGE;
    }

    queuectl_strings_add(handles, queuectl_buf_span(&json));
    queuectl_buf_free(&json);

    return QUEUECTL_OK;
}
