
/*
 * Asks before an update of a topic or a subscription removes messages.  A
 * topic's retention also keeps the messages of its subscriptions, acknowledged
 * or not, if their own is shorter.
 */

#include "queuectl_topics.h"
#include "../core/queuectl_retention.h"
#include "../text/queuectl_json.h"

#include <stdlib.h>
#include <string.h>


/* of a duration such as "600s"; 0 if it is missing */

static long long
queuectl_topics_seconds(queuectl_span_t resource, const char *member)
{
    long long       seconds = 0;
    queuectl_buf_t  text = { 0 };

    if (queuectl_json_member_text(resource, member, &text) && text.len) {
        seconds = strtoll(text.data, NULL, 10);
    }

    queuectl_buf_free(&text);

    return seconds;
}


static queuectl_exit_e
queuectl_topics_retention_read(queuectl_t *q, const char *kind,
    queuectl_answer_t *a)
{
    queuectl_request_t  r = {
        .method = "GET", .pubsub = 1, .kind = kind, .name = q->arguments[0]
    };

    return queuectl_retention_read(q, &r, a);
}


queuectl_exit_e
queuectl_topics_retention_confirm(queuectl_t *q)
{
    queuectl_exit_e    rc;
    queuectl_answer_t  topic;

    if (!queuectl_given(q, "retention") && !queuectl_given(q, "no-retention")) {
        return QUEUECTL_OK;
    }

    rc = queuectl_topics_retention_read(q, "topics", &topic);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_retention_confirm_shorter(q,
                "messages retained by the topic",
                queuectl_topics_seconds(topic.json, "messageRetentionDuration"),
                queuectl_number(q, "retention", 0));
    }

    queuectl_http_free(&topic);

    return rc;
}


static queuectl_exit_e
queuectl_subs_retention_compare(queuectl_t *q, queuectl_span_t sub,
    int drops_acked)
{
    long long          of_topic, before, after;
    queuectl_exit_e    rc = QUEUECTL_OK;
    queuectl_answer_t  status;

    of_topic = queuectl_topics_seconds(sub, "topicMessageRetentionDuration");
    before = queuectl_topics_seconds(sub, "messageRetentionDuration");
    after = queuectl_number(q, "retention", before);
    after = after > of_topic ? after : of_topic;

    if (after < before) {
        queuectl_subs_counts(q, q->arguments[0], &status);
        rc = queuectl_retention_confirm(q,
                       queuectl_json_get(status.json, "counts"), before, after);
        queuectl_http_free(&status);
    }

    if (rc == QUEUECTL_OK
        && queuectl_json_member_true(sub, "retainAckedMessages"))
    {
        rc = queuectl_retention_confirm_shorter(q, "acknowledged messages",
                                        before, drops_acked ? of_topic : after);
    }

    return rc;
}


queuectl_exit_e
queuectl_subs_retention_confirm(queuectl_t *q)
{
    const char         *retain_acked = queuectl_text(q, "retain-acked");
    queuectl_exit_e     rc;
    queuectl_answer_t   sub;

    int  drops_acked = retain_acked && strcmp(retain_acked, "off") == 0;

    if (!queuectl_given(q, "retention") && !drops_acked) {
        return QUEUECTL_OK;
    }

    rc = queuectl_topics_retention_read(q, "subscriptions", &sub);
    rc = rc ? rc : queuectl_subs_retention_compare(q, sub.json, drops_acked);

    queuectl_http_free(&sub);

    return rc;
}
