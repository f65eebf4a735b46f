
/*
 * Creates or updates a queue.  A missing dead-letter queue is created only
 * after the server has found the other fields valid.
 */

#include "queuectl_queues.h"


/* the minimum retention, as for dead_letter= in nginx.conf */
#define QUEUECTL_DEAD_LETTER_SECONDS  (30 * 86400LL)

#define QUEUECTL_LONGEST_RETENTION    (400 * 86400LL)


/* "source" is the queue, or the request that creates it */

static long long
queuectl_dead_queue_retention(queuectl_t *q, queuectl_span_t source)
{
    long long  seconds = 0;

    (void) queuectl_json_member_number(source, "retentionSeconds", &seconds);
    seconds = queuectl_number(q, "retention", seconds);

    /* the default is no choice, and dead letters pile up in normal operation */

    return (seconds > QUEUECTL_DEAD_LETTER_SECONDS
            && seconds < QUEUECTL_LONGEST_RETENTION)
           ? seconds : QUEUECTL_DEAD_LETTER_SECONDS;
}


static queuectl_exit_e
queuectl_dead_queue_create(queuectl_t *q, const char *name,
    queuectl_span_t source, int *is_created)
{
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "POST", .kind = "queues", .body = &body, .once = 1
    };

    queuectl_buf_text(&body, "{");
    queuectl_buf_member_text(&body, "name", name);
    queuectl_json_copy(source, "kind", &body);
    queuectl_buf_member_number(&body, "retentionSeconds",
                               queuectl_dead_queue_retention(q, source));
    queuectl_buf_text(&body, "}");

    rc = queuectl_http_send(q, &r, &a);
    *is_created = (rc == QUEUECTL_OK);

    /* it is of another kind, or a concurrent command has created it */

    if (queuectl_json_member_is(a.json, "error", "queue_exists")) {
        rc = QUEUECTL_OK;

    } else if (rc != QUEUECTL_OK) {
        queuectl_error("cannot create the dead-letter queue %s", name);
        rc = queuectl_http_failed(q, &a);
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

    return rc;
}


/* The server rejects this if another queue has started to use it. */

static int
queuectl_dead_queue_undo(queuectl_t *q, const char *name)
{
    int                 is_deleted;
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "DELETE", .kind = "queues", .name = name, .no_retry = 1
    };

    is_deleted = queuectl_http_send(q, &r, &a) == QUEUECTL_OK;
    queuectl_http_free(&a);

    return is_deleted;
}


static queuectl_exit_e
queuectl_queue_save_again(queuectl_t *q, queuectl_request_t *r,
    queuectl_span_t source, queuectl_answer_t *a)
{
    int               is_created;
    const char       *name = queuectl_text(q, "dead-letter-queue");
    queuectl_exit_e   rc;

    if (queuectl_is_id(name, "que_")
        || queuectl_json_member_is(source, "name", name))
    {
        return queuectl_http_failed(q, a);
    }

    queuectl_http_free(a);

    rc = queuectl_dead_queue_create(q, name, source, &is_created);
    rc = rc ? rc : queuectl_http_call(q, r, a);

    if (is_created
        && !(a->status / 100 == 4 && queuectl_dead_queue_undo(q, name)))
    {
        queuectl_note(q, "created the dead-letter queue %s, which keeps "
                         "messages for %lld days", name,
                      queuectl_dead_queue_retention(q, source) / 86400);
    }

    return rc;
}


queuectl_exit_e
queuectl_queue_save(queuectl_t *q, const char *name, queuectl_buf_t *body)
{
    queuectl_exit_e     rc;
    queuectl_answer_t   a, current = { 0 };
    queuectl_request_t  r = {
        .method = name ? "PATCH" : "POST", .kind = "queues", .name = name,
        .body = body, .once = (name == NULL)
    };

    rc = queuectl_http_send(q, &r, &a);

    if (a.status == 400 && queuectl_given(q, "dead-letter-queue")
        && queuectl_json_member_is(a.json, "field",
                                   "redrivePolicy.deadLetterQueueId")
        && (name == NULL || queuectl_queue_try_get(q, name, &current)))
    {
        rc = queuectl_queue_save_again(q, &r,
                             name ? current.json : queuectl_buf_span(body), &a);

    } else if (rc != QUEUECTL_OK) {
        rc = queuectl_http_failed(q, &a);
    }

    if (rc == QUEUECTL_OK) {
        queuectl_queue_show(q, a.json);
    }

    queuectl_http_free(&a);
    queuectl_http_free(&current);

    return rc;
}
