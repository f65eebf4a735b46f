
/* Push health, which the Pub/Sub subscription resource does not include. */

#include "queuectl_topics.h"


static queuectl_exit_e queuectl_subs_status_add(queuectl_t *q,
    queuectl_span_t item, void *statuses);


cJSON *
queuectl_subs_statuses(queuectl_t *q)
{
    cJSON           *statuses;
    queuectl_buf_t   path = { 0 };

    statuses = cJSON_CreateObject();

    queuectl_topics_path(q, &path, "subscriptions", NULL, ":counts");
    queuectl_list_pages(q, QUEUECTL_LIST_TRY, &path, "subscriptions",
                        queuectl_subs_status_add, statuses);

    return statuses;
}


static queuectl_exit_e
queuectl_subs_status_add(queuectl_t *q, queuectl_span_t item, void *statuses)
{
    cJSON  *sub, *status;

    (void) q;

    sub = cJSON_ParseWithLength(item.data, item.len);
    status = cJSON_DetachItemFromObject(sub, "pushStatus");

    if (!cJSON_AddItemToObject(statuses, queuectl_shown(sub, "name"), status)) {
        cJSON_Delete(status);
    }

    cJSON_Delete(sub);

    return QUEUECTL_OK;
}


void
queuectl_subs_status_show(queuectl_t *q, queuectl_table_t *t, const char *name)
{
    cJSON               *counts;
    queuectl_answer_t    a;
    queuectl_request_t   r = {
        .method = "GET", .pubsub = 1, .kind = "subscriptions",
        .name = queuectl_topics_short(name), .path = ":counts", .no_retry = 1
    };

    if (queuectl_http_send(q, &r, &a) == QUEUECTL_OK) {
        counts = cJSON_ParseWithLength(a.json.data, a.json.len);
        queuectl_table_health(t, cJSON_GetObjectItem(counts, "pushStatus"));
        cJSON_Delete(counts);
    }

    queuectl_http_free(&a);
}
