
/* Problems and push health, which a Pub/Sub subscription does not include. */

#include "queuectl_topics.h"


static const queuectl_remedy_t  queuectl_subs_remedies[] = {
    { "expired", "To keep messages longer",
      "subs update", " --retention TIME" },
    { NULL, NULL, NULL, NULL }
};


static void
queuectl_subs_status_move(cJSON *status, cJSON *sub)
{
    size_t   i;
    cJSON   *value;

    static const char *const  members[] = { "problems", "pushStatus", NULL };

    for (i = 0; members[i]; i++) {
        value = cJSON_DetachItemFromObject(status, members[i]);

        if (!cJSON_AddItemToObject(sub, members[i], value)) {
            cJSON_Delete(value);
        }
    }
}


static queuectl_exit_e
queuectl_subs_status_add(queuectl_t *q, queuectl_span_t item, void *subs)
{
    cJSON  *status = cJSON_ParseWithLength(item.data, item.len);

    (void) q;

    queuectl_subs_status_move(status,
        cJSON_GetObjectItemCaseSensitive(subs, queuectl_shown(status, "name")));
    cJSON_Delete(status);

    return QUEUECTL_OK;
}


void
queuectl_subs_statuses(queuectl_t *q, cJSON *subs)
{
    queuectl_buf_t  path = { 0 };

    queuectl_topics_path(q, &path, "subscriptions", NULL, ":counts");
    queuectl_list_pages(q, QUEUECTL_LIST_TRY, &path, "subscriptions",
                        queuectl_subs_status_add, subs);
}


void
queuectl_subs_counts(queuectl_t *q, const char *name, queuectl_answer_t *a)
{
    queuectl_request_t  r = {
        .method = "GET", .pubsub = 1, .kind = "subscriptions",
        .name = queuectl_topics_short(name), .path = ":counts", .no_retry = 1
    };

    (void) queuectl_http_send(q, &r, a);
}


void
queuectl_subs_status_show(queuectl_t *q, queuectl_table_t *t, cJSON *sub)
{
    cJSON              *status;
    queuectl_answer_t   a;

    queuectl_subs_counts(q, queuectl_shown(sub, "name"), &a);
    status = cJSON_ParseWithLength(a.json.data, a.json.len);
    queuectl_subs_status_move(status, sub);

    queuectl_table_problems(t, sub, "healthy", queuectl_subs_remedies);
    queuectl_table_deliveries(t, cJSON_GetObjectItem(sub, "pushStatus"));

    cJSON_Delete(status);
    queuectl_http_free(&a);
}
