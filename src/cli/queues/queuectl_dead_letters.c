
/* Points from a queue to its dead letters. */

#include "queuectl_status.h"


typedef enum {
    QUEUECTL_ROLE_OTHER = 0,    /* dead-letter queue, archive, or unknown */
    QUEUECTL_ROLE_SOURCE,       /* it has a dead-letter queue */
    QUEUECTL_ROLE_PLAIN
} queuectl_role_e;


/* NULL if the queue has no dead-letter queue */

static const char *
queuectl_dead_letter_queue_id(const cJSON *queue)
{
    const cJSON  *policy = cJSON_GetObjectItem(queue, "redrivePolicy");

    return cJSON_GetStringValue(cJSON_GetObjectItem(policy,
                                                    "deadLetterQueueId"));
}


cJSON *
queuectl_dead_letter_queue(queuectl_t *q, const cJSON *queue)
{
    const char  *id = queuectl_dead_letter_queue_id(queue);

    return id ? queuectl_queue_read(q, id) : NULL;
}


int
queuectl_dead_letters_summary(const cJSON *dead, queuectl_buf_t *text)
{
    const char   *name = queuectl_shown(dead, "name");
    const cJSON  *counts = cJSON_GetObjectItem(dead, "counts");

    if (queuectl_backlog_of(dead) <= 0) {
        return 0;
    }

    queuectl_buf_print(text, "%lld in %s, the oldest expires in ",
                       queuectl_backlog_of(dead), name);
    queuectl_buf_seconds(text,
                         queuectl_shown_number(counts, "nextExpiryInSeconds"));
    queuectl_buf_print(text, "; see: queuectl messages reasons %s", name);

    return 1;
}


void
queuectl_dead_letters_note(queuectl_t *q, const char *name)
{
    cJSON           *queue, *dead;
    queuectl_buf_t   text = { 0 };

    queue = (q->quiet || q->json) ? NULL : queuectl_queue_read(q, name);
    dead = queuectl_dead_letter_queue(q, queue);

    if (queuectl_dead_letters_summary(dead, &text)) {
        queuectl_note(q, "dead letters: %s", text.data);
    }

    cJSON_Delete(dead);
    cJSON_Delete(queue);
    queuectl_buf_free(&text);
}


/* of the first argument's queue; adds a source's dead-letter queue by name */

static queuectl_role_e
queuectl_queue_role(queuectl_t *q, queuectl_buf_t *dead_letter_queue)
{
    cJSON            *dead, *queue = queuectl_queue_read(q, q->arguments[0]);
    const char       *id = queuectl_dead_letter_queue_id(queue);
    queuectl_role_e   role;

    if (!cJSON_HasObjectItem(cJSON_GetObjectItem(queue, "counts"),
                             "deadLetterSource")
        || queuectl_queue_count(queue, "deadLetterSource") > 0
        || queuectl_queue_is_archive(queue))
    {
        role = QUEUECTL_ROLE_OTHER;

    } else if (id) {
        role = QUEUECTL_ROLE_SOURCE;
        dead = queuectl_queue_read(q, id);
        queuectl_buf_text(dead_letter_queue,
                          dead ? queuectl_shown(dead, "name") : id);
        cJSON_Delete(dead);

    } else {
        role = QUEUECTL_ROLE_PLAIN;
    }

    cJSON_Delete(queue);

    return role;
}


int
queuectl_redrive_explain(queuectl_t *q, long long unmoved)
{
    const char       *name = q->arguments[0];
    queuectl_buf_t    dead = { 0 };
    queuectl_role_e   role = queuectl_queue_role(q, &dead);

    if (role == QUEUECTL_ROLE_SOURCE) {
        queuectl_error("%s is not a dead-letter queue. Its dead letters go to "
                       "%s; use: queuectl %s %s %s%s", name, dead.data,
                       q->command->group, q->command->name, dead.data,
                       q->command->most == 1 ? "" : " ...");

    } else if (unmoved && role == QUEUECTL_ROLE_PLAIN) {
        queuectl_error("%lld not moved: %s is not a dead-letter queue, and has "
                       "none. --destination QUEUE would move its live "
                       "messages.", unmoved, name);

    } else if (unmoved) {
        queuectl_error("%lld not moved: they, or earlier messages in their "
                       "group, have no existing source queue. Use "
                       "--destination QUEUE.", unmoved);
    }

    queuectl_buf_free(&dead);

    return role == QUEUECTL_ROLE_SOURCE;
}


void
queuectl_destination_warn(queuectl_t *q)
{
    queuectl_buf_t  dead = { 0 };

    if (queuectl_given(q, "destination")
        && queuectl_queue_role(q, &dead) == QUEUECTL_ROLE_SOURCE)
    {
        queuectl_error("warning: this moves the live messages of %s. Its dead "
                       "letters are in %s.", q->arguments[0], dead.data);
    }

    queuectl_buf_free(&dead);
}
