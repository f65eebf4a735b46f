
/* Checks the commands that set or delete a dead-letter topic. */

#include "queuectl_topics.h"
#include "../text/queuectl_json.h"

#include <string.h>


#define QUEUECTL_TOPICS_NAMED_SOURCES  10


typedef struct {
    size_t          count;
    queuectl_buf_t  names;
} queuectl_topics_sources_t;


queuectl_exit_e
queuectl_subs_reject_loop(queuectl_t *q, const char *topic)
{
    const char  *dead = queuectl_text(q, "dead-letter-topic");

    if (dead == NULL || strcmp(dead, topic) != 0) {
        return QUEUECTL_OK;
    }

    return queuectl_usage(q, "--dead-letter-topic %s is the subscription's own "
                             "topic, so a failing message would be published "
                             "to it again and again; choose another topic",
                          dead);
}


queuectl_exit_e
queuectl_subs_reject_updated_loop(queuectl_t *q)
{
    queuectl_buf_t      topic = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "GET", .pubsub = 1, .kind = "subscriptions",
        .name = q->arguments[0]
    };

    if (!queuectl_given(q, "dead-letter-topic")) {
        return QUEUECTL_OK;
    }

    rc = queuectl_http_send(q, &r, &a);

    if (rc != QUEUECTL_OK) {
        /* a key that may only update must keep working */
        rc = a.status == 403 ? QUEUECTL_OK : queuectl_http_failed(q, &a);

    } else if (queuectl_json_member_text(a.json, "topic", &topic) && topic.len)
    {
        rc = queuectl_subs_reject_loop(q, queuectl_topics_short(topic.data));
    }

    queuectl_buf_free(&topic);
    queuectl_http_free(&a);

    return rc;
}


static queuectl_exit_e
queuectl_topics_source_add(queuectl_t *q, queuectl_span_t item, void *data)
{
    queuectl_topics_sources_t  *sources = data;

    cJSON        *sub = cJSON_ParseWithLength(item.data, item.len);
    const cJSON  *policy = cJSON_GetObjectItem(sub, "deadLetterPolicy");

    if (policy && !cJSON_IsTrue(cJSON_GetObjectItem(sub, "detached"))
        && strcmp(queuectl_topics_short(queuectl_shown(policy,
                                                       "deadLetterTopic")),
                  q->arguments[0]) == 0
        && sources->count++ < QUEUECTL_TOPICS_NAMED_SOURCES)
    {
        queuectl_buf_print(&sources->names, "%s%s",
                           sources->names.len ? ", " : "",
                           queuectl_topics_short(queuectl_shown(sub, "name")));
    }

    cJSON_Delete(sub);

    return QUEUECTL_OK;
}


void
queuectl_topics_warn_of_sources(queuectl_t *q)
{
    queuectl_buf_t             path = { 0 };
    queuectl_exit_e            rc;
    queuectl_topics_sources_t  sources = { 0 };

    queuectl_topics_path(q, &path, "subscriptions", NULL, "");

    rc = queuectl_list_pages(q, QUEUECTL_LIST_TRY, &path, "subscriptions",
                             queuectl_topics_source_add, &sources);

    if (sources.count > QUEUECTL_TOPICS_NAMED_SOURCES) {
        queuectl_buf_print(&sources.names, " and %zu more",
                           sources.count - QUEUECTL_TOPICS_NAMED_SOURCES);
    }

    if (sources.count) {
        queuectl_error("warning: %s is the dead-letter topic of %s. Without "
                       "it, failing messages are redelivered until they "
                       "expire.", q->arguments[0], sources.names.data);
    }

    if (rc != QUEUECTL_OK) {
        queuectl_note(q, "cannot list the subscriptions to check whether %s is "
                         "a dead-letter topic", q->arguments[0]);
    }

    queuectl_buf_free(&sources.names);
}
