
/* Warns before a change that nginx ignores or undoes. */

#include "../core/queuectl_retention.h"
#include "../text/queuectl_out.h"
#include "queuectl_queues.h"
#include "queuectl_subscriptions.h"

#include <string.h>


#define queuectl_setting_declarable(member, label, flag, ...)  { member, flag },


/* a field as "declared" names it, and a flag that changes it */

typedef struct {
    const char  *field;
    const char  *flag;
} queuectl_declarable_t;


static const queuectl_declarable_t  queuectl_queue_declarables[] = {
    QUEUECTL_QUEUE_SETTINGS(queuectl_setting_declarable)
    { "retryPolicy", "retry" },
    { "rateLimit", "rate" },
    { "redrivePolicy", "dead-letter-queue" },
    { "redrivePolicy", "max-receive-count" },
    { "redrivePolicy", "no-dead-letter-queue" },
    { "redrivePolicy.onExpiry", "on-expiry" },
    { NULL, NULL }
};

static const queuectl_declarable_t  queuectl_subscription_declarables[] = {
    { "target.name", "location" },
    { "target.timeoutSeconds", "delivery-timeout" },
    { "batchSize", "batch-size" },
    { "maxConcurrency", "max-concurrency" },
    { "retryPolicy", "retry" },
    { "rateLimit", "rate" },
    { NULL, NULL }
};


static void
queuectl_warn_undone(queuectl_t *q, queuectl_span_t fields,
    const queuectl_declarable_t *declarable)
{
    queuectl_buf_t   flags = { 0 };
    queuectl_span_t  field;

    for ( /* void */ ; declarable->field; declarable++) {
        field = (queuectl_span_t) { 0 };

        while (queuectl_given(q, declarable->flag)
               && queuectl_json_next(fields, &field))
        {
            if (queuectl_json_equals(field, declarable->field)) {
                queuectl_buf_print(&flags, "%s--%s", flags.len ? ", " : "",
                                   declarable->flag);
            }
        }
    }

    if (flags.len) {
        queuectl_error("warning: the next reload of nginx undoes %s. To keep "
                       "the change, make it in the queue's queues_queue line "
                       "in nginx.conf.", flags.data);
    }

    queuectl_buf_free(&flags);
}


static queuectl_exit_e
queuectl_warn_retentions(queuectl_t *q, queuectl_span_t queue)
{
    long long        before;
    queuectl_exit_e  rc = QUEUECTL_OK;

    if (queuectl_json_member_number(queue, "retentionSeconds", &before)) {
        rc = queuectl_retention_confirm(q, queuectl_json_get(queue, "counts"),
                               before, queuectl_number(q, "retention", before));
    }

    if (rc == QUEUECTL_OK
        && queuectl_json_member_number(queue, "finishedRetentionSeconds",
                                       &before))
    {
        rc = queuectl_retention_confirm_shorter(q, "records of finished jobs",
                      before, queuectl_number(q, "finished-retention", before));
    }

    return rc;
}


queuectl_exit_e
queuectl_warn_queue_update(queuectl_t *q)
{
    cJSON               *subscription = NULL;
    const char          *name = q->arguments[0];
    queuectl_exit_e      rc = QUEUECTL_OK;
    queuectl_span_t      declared;
    queuectl_answer_t    a;
    queuectl_request_t   r = {
        .method = "GET", .kind = "queues", .name = name
    };

    if (queuectl_given(q, "retention")
        || queuectl_given(q, "finished-retention"))
    {
        rc = queuectl_retention_read(q, &r, &a);

    } else {
        (void) queuectl_queue_try_get(q, name, &a);
    }

    declared = queuectl_json_get(a.json, "declared");

    queuectl_warn_undone(q, queuectl_json_get(declared, "settings"),
                         queuectl_queue_declarables);

    if (queuectl_given(q, "retry")) {
        subscription = queuectl_subscription_of(q, name);
    }

    if (cJSON_IsObject(cJSON_GetObjectItem(subscription, "retryPolicy"))) {

        if (queuectl_json_member_true(declared, "subscription")) {
            queuectl_error("warning: push deliveries use the subscription's "
                           "delays instead. To change them, set retry= in the "
                           "queue's queues_queue line in nginx.conf.");

        } else {
            queuectl_error("warning: push deliveries use the subscription's "
                           "delays instead. To change them: queuectl "
                           "subscriptions update %s --retry %s", name,
                           queuectl_text(q, "retry"));
        }
    }

    rc = rc ? rc : queuectl_warn_retentions(q, a.json);

    cJSON_Delete(subscription);
    queuectl_http_free(&a);

    return rc;
}


void
queuectl_warn_queue_delete(queuectl_t *q)
{
    queuectl_answer_t  a;

    if (queuectl_queue_try_get(q, q->arguments[0], &a)
        && queuectl_json_is_object(queuectl_json_get(a.json, "declared")))
    {
        queuectl_error("warning: nginx.conf declares this queue, so nginx "
                       "creates it again within seconds, without its messages. "
                       "To delete it for good, first remove its queues_queue "
                       "line and reload.");
    }

    queuectl_http_free(&a);
}


void
queuectl_warn_subscription_change(queuectl_t *q, const char *id)
{
    queuectl_buf_t      queue = { 0 };
    queuectl_span_t     declared;
    queuectl_answer_t   subscription, a = { 0 };
    queuectl_request_t  r = {
        .method = "GET", .kind = "subscriptions", .name = id, .no_retry = 1
    };

    if (queuectl_http_send(q, &r, &subscription) == QUEUECTL_OK
        && queuectl_json_member_text(subscription.json, "queue", &queue))
    {
        (void) queuectl_queue_try_get(q, queue.data, &a);
    }

    declared = queuectl_json_get(a.json, "declared");

    if (queuectl_number(q, "batch-size", 1) > 1
        && !queuectl_given(q, "url") && !queuectl_given(q, "location")
        && queuectl_json_member_true(subscription.json, "unwrap"))
    {
        queuectl_error("warning: deliveries ignore --batch-size, because a "
                       "target with unwrap gets one request at a time.");
    }

    queuectl_warn_undone(q, queuectl_json_get(declared, "subscriptionSettings"),
                         queuectl_subscription_declarables);

    if (queuectl_json_member_true(declared, "subscription")) {

        if (strcmp(q->command->name, "delete") == 0) {
            queuectl_error("warning: nginx.conf declares this subscription, so "
                           "nginx creates it again within seconds, with a new "
                           "secret. To delete it for good, first remove push= "
                           "and reload. To stop deliveries: queuectl "
                           "subscriptions pause %s", q->arguments[0]);

        } else if (queuectl_given(q, "url")) {
            queuectl_error("warning: --url conflicts with the queue's push= in "
                           "nginx.conf, which the next reload reports as an "
                           "error. Remove push= there.");
        }
    }

    queuectl_http_free(&subscription);
    queuectl_http_free(&a);
    queuectl_buf_free(&queue);
}


void
queuectl_table_declared(queuectl_table_t *t, const cJSON *queue)
{
    const cJSON                  *declared, *field;
    queuectl_buf_t                flags = { 0 };
    const queuectl_declarable_t  *known;

    declared = cJSON_GetObjectItem(queue, "declared");

    if (!cJSON_IsObject(declared)) {
        return;
    }

    queuectl_buf_text(&flags, "");

    cJSON_ArrayForEach(field, cJSON_GetObjectItem(declared, "settings")) {
        for (known = queuectl_queue_declarables; known->field; known++) {

            if (cJSON_IsString(field)
                && strcmp(field->valuestring, known->field) == 0
                && strncmp(known->flag, "no-", 3) != 0)
            {
                queuectl_buf_print(&flags, "%s--%s",
                                   flags.len ? ", " : "; a reload restores ",
                                   known->flag);
            }
        }
    }

    queuectl_table_add(t, "Declared");
    queuectl_table_print_cell(t, "in nginx.conf%s", flags.data);
    queuectl_buf_free(&flags);
}
