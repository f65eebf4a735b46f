
/* Resolves queue ids to names for human-readable output. */

#include "../text/queuectl_out.h"
#include "queuectl_queues.h"

#include <string.h>


/* after this many lookups, listing the queues takes fewer requests */

#define QUEUECTL_NAMES_LOOKUPS  3


static void queuectl_names_fetch(queuectl_t *q, const char *id);
static queuectl_exit_e queuectl_names_add(queuectl_t *q, queuectl_span_t item,
    void *data);


const char *
queuectl_queue_name(queuectl_t *q, const char *id)
{
    const char  *name;

    if (q->json) {
        return id;
    }

    if (q->queue_names == NULL) {
        q->queue_names = cJSON_CreateObject();
    }

    if (!cJSON_HasObjectItem(q->queue_names, id)) {
        queuectl_names_fetch(q, id);
    }

    name = cJSON_GetStringValue(cJSON_GetObjectItem(q->queue_names, id));

    return name ? name : id;
}


static void
queuectl_names_fetch(queuectl_t *q, const char *id)
{
    queuectl_buf_t     path = { 0 };
    queuectl_answer_t  a;

    if (q->name_lookups++ != QUEUECTL_NAMES_LOOKUPS) {
        if (queuectl_queue_try_get(q, id, &a)) {
            queuectl_names_add(q, a.json, NULL);
        }

        queuectl_http_free(&a);

    } else {
        queuectl_path(q, &path, "queues", NULL, "");
        queuectl_list_pages(q, QUEUECTL_LIST_TRY, &path, "queues",
                            queuectl_names_add, NULL);
    }

    if (!cJSON_HasObjectItem(q->queue_names, id)) {
        cJSON_AddNullToObject(q->queue_names, id);
    }
}


static queuectl_exit_e
queuectl_names_add(queuectl_t *q, queuectl_span_t item, void *data)
{
    cJSON  *queue = cJSON_ParseWithLength(item.data, item.len);

    (void) data;

    queuectl_queue_name_learn(q, queue);
    cJSON_Delete(queue);

    return QUEUECTL_OK;
}


void
queuectl_queue_name_learn(queuectl_t *q, const cJSON *queue)
{
    const char  *name = queuectl_shown(queue, "name");

    if (q->queue_names == NULL) {
        q->queue_names = cJSON_CreateObject();
    }

    cJSON_AddStringToObject(q->queue_names, queuectl_shown(queue, "queue"),
                            name);
    cJSON_AddStringToObject(q->queue_names, queuectl_shown(queue, "queueId"),
                            name);
}


int
queuectl_is_id(const char *text, const char *prefix)
{
    return strlen(text) == strlen(prefix) + sizeof("7m2k9x0q4r1s") - 1
           ? strncmp(text, prefix, strlen(prefix)) == 0
           : strlen(text) == 36
             && strspn(text, "0123456789abcdefABCDEF-") == 36;
}
