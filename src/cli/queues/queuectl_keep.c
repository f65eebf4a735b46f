
#include "queuectl_keep.h"
#include "queuectl_subscriptions.h"
#include "../text/queuectl_json.h"

#include <string.h>


queuectl_exit_e
queuectl_keep_read(queuectl_t *q, const char *flags, queuectl_answer_t *a)
{
    queuectl_buf_t      id = { 0 };
    queuectl_exit_e     rc = QUEUECTL_OK;
    queuectl_request_t  r = {
        .method = "GET", .kind = q->command->group, .name = q->arguments[0]
    };

    memset(a, 0, sizeof(queuectl_answer_t));

    if (strcmp(q->command->name, "update") != 0) {
        return QUEUECTL_OK;
    }

    if (strcmp(r.kind, "subscriptions") == 0) {
        rc = queuectl_subscription_id(q, &id);
        r.name = id.data;
    }

    if (rc == QUEUECTL_OK && queuectl_http_send(q, &r, a) != QUEUECTL_OK) {
        rc = queuectl_http_failed(q, a);
    }

    if (a->status == 403) {
        queuectl_error("Nothing was changed, because the update must read the "
                       "settings that it keeps. Grant that permission, or add "
                       "%s.", flags);
    }

    queuectl_buf_free(&id);

    return rc;
}


queuectl_exit_e
queuectl_keep(queuectl_t *q, const char *policy, const queuectl_kept_t *members,
    queuectl_buf_t *object)
{
    queuectl_buf_t          omitted = { 0 };
    queuectl_exit_e         rc;
    queuectl_span_t         stored;
    queuectl_answer_t       a;
    const queuectl_kept_t  *kept;

    for (kept = members; kept->flag; kept++) {
        if (!queuectl_given(q, kept->flag)
            && (kept == members || strcmp(kept->flag, kept[-1].flag) != 0))
        {
            queuectl_buf_print(&omitted, "%s--%s", omitted.len ? ", " : "",
                               kept->flag);
        }
    }

    if (omitted.len == 0) {
        return QUEUECTL_OK;
    }

    rc = queuectl_keep_read(q, omitted.data, &a);
    stored = queuectl_json_get(a.json, policy);

    for (kept = members; kept->flag; kept++) {
        if (!queuectl_given(q, kept->flag)) {
            queuectl_json_copy(stored, kept->member, object);
        }
    }

    /* a queue that SQS created deletes without onExpiry, unlike a new policy */

    if (strcmp(policy, "redrivePolicy") == 0 && !queuectl_given(q, "on-expiry")
        && queuectl_json_get(stored, "maxReceiveCount").len
        && queuectl_json_get(stored, "onExpiry").len == 0
        && !queuectl_json_member_true(a.json, "deadLettersOnExpiry"))
    {
        queuectl_buf_member_text(object, "onExpiry", "delete");
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&omitted);

    return rc;
}
