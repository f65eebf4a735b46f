
/* Points from a queue to its dead letters. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_queues.h"


int
queuectl_dead_letters_summary(queuectl_t *q, queuectl_span_t queue,
    queuectl_buf_t *text)
{
    cJSON              *dead;
    long long           count;
    const char         *name;
    const cJSON        *counts;
    queuectl_buf_t      id = { 0 };
    queuectl_span_t     policy;
    queuectl_answer_t   a = { 0 };

    dead = NULL;

    if (queuectl_json_member(queue, "redrivePolicy", &policy)
        && queuectl_json_member_text(policy, "deadLetterQueueId", &id)
        && queuectl_queue_try_get(q, id.data, &a))
    {
        dead = cJSON_ParseWithLength(a.json.data, a.json.len);
    }

    name = queuectl_shown(dead, "name");
    counts = cJSON_GetObjectItemCaseSensitive(dead, "counts");
    count = queuectl_shown_number(counts, "visible")
            + queuectl_shown_number(counts, "inFlight");

    if (count > 0) {
        queuectl_buf_print(text, "%lld in %s, the oldest expires in ", count,
                           name);
        queuectl_buf_seconds(text,
                  queuectl_shown_number(dead, "retentionSeconds")
                  - queuectl_shown_number(counts, "oldestMessageAgeSeconds"));
        queuectl_buf_print(text, "; see: queuectl messages reasons %s", name);
    }

    cJSON_Delete(dead);
    queuectl_http_free(&a);
    queuectl_buf_free(&id);

    return count > 0;
}


void
queuectl_dead_letters_note(queuectl_t *q, const char *name)
{
    queuectl_buf_t     text = { 0 };
    queuectl_answer_t  a = { 0 };

    if (!q->quiet && !q->json && queuectl_queue_try_get(q, name, &a)
        && queuectl_dead_letters_summary(q, a.json, &text))
    {
        queuectl_note(q, "dead letters: %s", text.data);
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&text);
}
