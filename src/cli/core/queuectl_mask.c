
/* Hides credentials in the attributes of an enqueued request. */

#include "queuectl_message.h"
#include "../../base/ngx_queues_base_credential.h"

#include <string.h>


#define QUEUECTL_MASK_HEADER  "ezgh.header."
#define QUEUECTL_MASK_TEXT    "(hidden)"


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

        if (name < len && ngx_queues_base_names_credential(uri, name)) {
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
        && ngx_queues_base_names_credential(name, strlen(name)))
    {
        queuectl_buf_text(out, QUEUECTL_MASK_TEXT);

    } else if (value.len && strcmp(name, "ezgh.uri") == 0) {
        queuectl_mask_uri(out, value.data);

    } else if (value.len) {
        queuectl_buf_add(out, value.data, value.len);
    }
}
