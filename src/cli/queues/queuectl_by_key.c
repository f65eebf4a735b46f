
/* Gets and deletes unreceived messages by their job keys. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <string.h>


#define QUEUECTL_BY_KEY_MAX    100

/* of 100 messages in flight; bounds the cost of a key that has no job */
#define QUEUECTL_BY_KEY_PAGES  10


static queuectl_exit_e
queuectl_by_key_check(queuectl_t *q)
{
    if (q->narguments > 1 || queuectl_filter_given(q)
        || queuectl_given(q, "state") || queuectl_given(q, "max"))
    {
        return queuectl_usage(q, "--job-key cannot be combined with ids or "
                                 "filters");
    }

    return QUEUECTL_OK;
}


static void
queuectl_by_key_missing(queuectl_t *q, const char *key)
{
    queuectl_error("queue %s has no unreceived message with the key \"%s\"",
                   q->arguments[0], key);
}


static void
queuectl_by_key_note_job(queuectl_t *q, const char *state, const char *id)
{
    queuectl_note(q, "a job with this key %s; see: queuectl messages get %s %s",
                  state, q->arguments[0], id);
}


/* Returns 1 if the page has a job of the key. */

static int
queuectl_by_key_note_page(queuectl_t *q, queuectl_span_t page)
{
    queuectl_buf_t   id = { 0 };
    queuectl_span_t  messages = queuectl_json_get(page, "messages");
    queuectl_span_t  message = { 0 };

    while (queuectl_json_next(messages, &message)) {
        if (queuectl_json_member_is(queuectl_json_get(message, "attributes"),
                                    "ezgh.key", queuectl_text(q, "job-key"))
            && queuectl_json_member_text(message, "messageId", &id))
        {
            queuectl_by_key_note_job(q, queuectl_message_is_waiting(message)
                                        ? "is retrying" : "is running",
                                     id.data);
            queuectl_buf_free(&id);
            return 1;
        }
    }

    return 0;
}


/*
 * A peek by key omits running and retrying jobs, so this scans them.  Returns 1
 * if one has the key.
 */

static int
queuectl_by_key_note_received(queuectl_t *q)
{
    int                 pages, is_found = 0, has_more = !q->quiet;
    queuectl_buf_t      path = { 0 }, token = { 0 };
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "GET", .kind = "queues", .name = q->arguments[0],
        .no_retry = 1
    };

    for (pages = 0; has_more && pages < QUEUECTL_BY_KEY_PAGES; pages++) {
        queuectl_buf_text(&path, "/messages?limit=100&state=inFlight");
        queuectl_path_query(&path, "pageToken", token.data);
        queuectl_buf_free(&token);
        r.path = path.data;

        has_more = queuectl_http_send(q, &r, &a) == QUEUECTL_OK;
        is_found = has_more && queuectl_by_key_note_page(q, a.json);
        has_more = has_more && !is_found
                   && queuectl_json_member_text(a.json, "nextPageToken", &token);

        queuectl_http_free(&a);
        queuectl_buf_free(&path);
    }

    if (has_more) {
        queuectl_note(q, "to check all running and retrying jobs: queuectl "
                         "messages search %s --attribute ezgh.key=KEY",
                      q->arguments[0]);
    }

    queuectl_buf_free(&token);

    return is_found;
}


queuectl_exit_e
queuectl_by_key_get(queuectl_t *q)
{
    queuectl_buf_t     path = { 0 }, redriven = { 0 };
    queuectl_exit_e    rc;
    queuectl_span_t    message = { 0 };
    queuectl_answer_t  a = { 0 };

    rc = queuectl_by_key_check(q);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    queuectl_path(q, &path, "queues", q->arguments[0], "/messages");
    queuectl_path_query(&path, "key", queuectl_text(q, "job-key"));

    rc = queuectl_call(q, "GET", &path, NULL, &a);

    if (rc == QUEUECTL_OK
        && !queuectl_json_next(queuectl_json_get(a.json, "messages"), &message))
    {
        queuectl_by_key_missing(q, queuectl_text(q, "job-key"));
        rc = QUEUECTL_NOT_FOUND;

        if (!queuectl_by_key_note_received(q)
            && queuectl_json_member_text(a.json, "redrivenMessageId", &redriven))
        {
            queuectl_by_key_note_job(q, "was redriven", redriven.data);
        }

        queuectl_buf_free(&redriven);
    }

    rc = rc ? rc : queuectl_message_show(q, message);
    queuectl_http_free(&a);

    return rc;
}


static queuectl_exit_e
queuectl_by_key_failed(queuectl_t *q, queuectl_span_t item)
{
    cJSON            *failure;
    const char       *key;
    queuectl_exit_e   rc;

    failure = cJSON_ParseWithLength(item.data, item.len);
    key = queuectl_shown(failure, "key");
    rc = QUEUECTL_NOT_FOUND;

    if (cJSON_HasObjectItem(failure, "messageId")) {
        queuectl_error("a message with the key \"%s\" has been received; to "
                       "stop its retries, run \"queuectl messages delete %s "
                       "%s\", and then repeat this command",
                       key, q->arguments[0],
                       queuectl_shown(failure, "messageId"));
        rc = QUEUECTL_FAILED;

    } else {
        queuectl_by_key_missing(q, key);
    }

    cJSON_Delete(failure);

    return rc;
}


static queuectl_exit_e
queuectl_by_key_body(queuectl_t *q, queuectl_buf_t *body, size_t *n)
{
    size_t  i;

    queuectl_buf_text(body, "{\"keys\":[");

    for (*n = 0, i = 0; i < q->ngiven; i++) {
        if (strcmp(q->given[i].flag->name, "job-key") != 0) {
            continue;
        }

        queuectl_buf_text(body, (*n)++ ? "," : "");

        if (queuectl_buf_json(body, queuectl_span(q->given[i].text), NULL) == -1
            || *n > QUEUECTL_BY_KEY_MAX)
        {
            return queuectl_usage(q, "--job-key: expected up to 100 keys of "
                                     "printable ASCII characters");
        }
    }

    queuectl_buf_text(body, "]}");

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_by_key_delete(queuectl_t *q)
{
    size_t             n = 0;
    long long          deleted = 0;
    queuectl_buf_t     body = { 0 };
    queuectl_exit_e    rc, failure;
    queuectl_span_t    failed, item = { 0 };
    queuectl_answer_t  a = { 0 };

    rc = queuectl_by_key_check(q);
    rc = rc ? rc : queuectl_by_key_body(q, &body, &n);
    rc = rc ? rc : queuectl_confirm(q, "Delete %zu %s from queue %s in %s?", n,
                                    n == 1 ? "message" : "messages",
                                    q->arguments[0], q->project);
    rc = rc ? rc : queuectl_queues_call(q, "POST", q->arguments[0],
                                        "/messages/delete", &body, &a);

    if (rc == QUEUECTL_OK) {
        if (q->json) {
            queuectl_out_json(a.json);
        }

        (void) queuectl_json_member_number(a.json, "deleted", &deleted);
        queuectl_note(q, "%lld %s deleted", deleted,
                      deleted == 1 ? "message" : "messages");

        failed = queuectl_json_get(a.json, "failed");

        while (queuectl_json_next(failed, &item)) {
            failure = queuectl_by_key_failed(q, item);

            /* "not found" must not hide a job that can still run */

            rc = (rc == QUEUECTL_FAILED) ? rc : failure;
        }
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

    return rc;
}
