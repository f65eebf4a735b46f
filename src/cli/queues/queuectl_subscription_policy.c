
/* Retry policies and rate limits, from flags and as rows. */

#include "../core/queuectl_http.h"
#include "queuectl_subscriptions.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>


/* Adds a flag's comma-separated values as an array; 0 if one is invalid. */

static int
queuectl_policy_array(queuectl_buf_t *body, const char *member,
    queuectl_kind_e kind, const char *list, long long min, long long max)
{
    int         valid;
    char       *item;
    size_t      len;
    long long   number;

    queuectl_buf_print(body, "\"%s\":[", member);

    for ( ;; ) {
        len = strcspn(list, ",");
        item = queuectl_copy(list, len);
        valid = queuectl_quantity(kind, item, &number);
        free(item);

        if (!valid || number < min || number > max) {
            return 0;
        }

        queuectl_buf_print(body, "%lld%c", number, list[len] ? ',' : ']');

        if (list[len] == '\0') {
            return 1;
        }

        list += len + 1;
    }
}


static queuectl_exit_e
queuectl_policy_invalid(queuectl_t *q, const char *flag, const char *expected)
{
    const char  *text = queuectl_text(q, flag);

    return queuectl_usage(q, "--%s %s: %s", flag, text,
                          strchr(text, ' ') ? "remove the spaces" : expected);
}


/* An update replaces the whole policy, so it repeats the stored statuses. */

static queuectl_exit_e
queuectl_policy_keep_acknowledge_on(queuectl_t *q, queuectl_buf_t *body)
{
    queuectl_buf_t      id = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a = { 0 };
    queuectl_request_t  r = { .method = "GET", .kind = "subscriptions" };

    rc = queuectl_subscription_id(q, &id);
    r.name = id.data;

    if (rc == QUEUECTL_OK) {

        if (queuectl_http_send(q, &r, &a) == QUEUECTL_OK) {
            queuectl_json_copy(queuectl_json_get(a.json, "retryPolicy"),
                               "acknowledgeOn", body);

        } else if (a.status == 403) {
            queuectl_error("warning: without the permission "
                           "queues.subscriptions.get, --retry also resets "
                           "--acknowledge-on.");

        } else {
            rc = queuectl_http_failed(q, &a);
        }
    }

    queuectl_http_free(&a);
    queuectl_buf_free(&id);

    return rc;
}


static queuectl_exit_e
queuectl_policy_acknowledge_on(queuectl_t *q, queuectl_buf_t *body)
{
    const char  *statuses = queuectl_text(q, "acknowledge-on");

    if (statuses == NULL && strcmp(q->command->group, "subscriptions") == 0
        && strcmp(q->command->name, "update") == 0)
    {
        return queuectl_policy_keep_acknowledge_on(q, body);
    }

    if (statuses == NULL || strcmp(statuses, "off") == 0) {
        return QUEUECTL_OK;
    }

    queuectl_buf_text(body, ",");

    if (!queuectl_policy_array(body, "acknowledgeOn", QUEUECTL_NUMBER, statuses,
                               300, 499))
    {
        return queuectl_policy_invalid(q, "acknowledge-on", "expected HTTP "
                                       "statuses of 300 to 499, such as "
                                       "302,303, or off");
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_policy_retry(queuectl_t *q, queuectl_buf_t *body, const char *delays)
{
    const char       *statuses;
    queuectl_exit_e   rc;

    statuses = queuectl_text(q, "pause-on");

    queuectl_buf_text(body, "{");

    if (!queuectl_policy_array(body, "delaysSeconds", QUEUECTL_SECONDS, delays,
                               1, 86400))
    {
        return queuectl_policy_invalid(q, "retry", "expected delays of 1s to "
                                       "24h, such as 5s,1m,2h, or off");
    }

    if (statuses) {
        queuectl_buf_text(body, ",");

        if (!queuectl_policy_array(body, "pauseOn", QUEUECTL_NUMBER, statuses,
                                   300, 599))
        {
            return queuectl_policy_invalid(q, "pause-on", "expected HTTP "
                                           "statuses of 300 to 599, such as "
                                           "404,410");
        }
    }

    if (queuectl_given(q, "pause-after")) {
        queuectl_buf_member_number(body, "pauseAfterSeconds",
                                   queuectl_number(q, "pause-after", 0));
    }

    rc = queuectl_policy_acknowledge_on(q, body);

    queuectl_buf_text(body, "}");

    return rc;
}


static queuectl_exit_e
queuectl_policy_rate(queuectl_t *q, queuectl_buf_t *body, const char *rate)
{
    int              valid, is_queue;
    char            *count;
    long long        requests, seconds;
    const char      *period;
    queuectl_buf_t   time = { 0 };

    is_queue = (strcmp(q->command->group, "queues") == 0);

    /* "10r/s" is also valid, as in nginx.conf */

    period = strstr(rate, "r/");
    count = queuectl_copy(rate, period ? (size_t) (period - rate)
                                       : strcspn(rate, "/"));
    period = strchr(rate, '/');
    valid = period && queuectl_quantity(QUEUECTL_NUMBER, count, &requests);

    if (valid) {
        queuectl_buf_print(&time, "%s%s",
                           isalpha((unsigned char) period[1]) ? "1" : "",
                           period + 1);

        valid = time.len
                && queuectl_quantity(QUEUECTL_SECONDS, time.data, &seconds);
    }

    free(count);
    queuectl_buf_free(&time);

    if (!valid) {
        return queuectl_policy_invalid(q, "rate", is_queue
            ? "expected messages per period, such as 100/m or 5/10s, or off"
            : "expected requests per period, such as 100/m or 5/10s, or off");
    }

    queuectl_buf_print(body, "{\"%s\":%lld,\"periodSeconds\":%lld",
                       is_queue ? "messages" : "requests", requests, seconds);

    if (queuectl_given(q, "burst")) {
        queuectl_buf_member_number(body, "burst",
                                   queuectl_number(q, "burst", 1));
    }

    queuectl_buf_text(body, "}");

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_subscription_policies(queuectl_t *q, queuectl_buf_t *body)
{
    int               off;
    size_t            i, n;
    const char       *value;
    queuectl_exit_e   rc;

    static const struct {
        const char       *flag;
        const char       *options[4];
        const char       *member;
        queuectl_exit_e (*add)(queuectl_t *q, queuectl_buf_t *body,
                               const char *value);
    } policies[] = {
        { "retry", { "pause-on", "pause-after", "acknowledge-on" },
          "retryPolicy", queuectl_policy_retry },
        { "rate", { "burst" }, "rateLimit", queuectl_policy_rate }
    };

    rc = QUEUECTL_OK;

    for (i = 0; !rc && i < sizeof(policies) / sizeof(policies[0]); i++) {
        value = queuectl_text(q, policies[i].flag);
        off = (value == NULL || strcmp(value, "off") == 0);

        for (n = 0; off && policies[i].options[n]; n++) {
            if (queuectl_given(q, policies[i].options[n])) {
                return queuectl_usage(q, "--%s needs --%s with a value other "
                                         "than off", policies[i].options[n],
                                      policies[i].flag);
            }
        }

        if (value == NULL) {
            continue;
        }

        queuectl_buf_member(body, policies[i].member);

        if (off) {
            queuectl_buf_text(body, "null");

        } else {
            rc = policies[i].add(q, body, value);
        }
    }

    return rc;
}


static void
queuectl_policy_row(queuectl_table_t *t, const char *label, const cJSON *array,
    queuectl_kind_e kind)
{
    const cJSON     *item;
    queuectl_buf_t   text = { 0 };

    cJSON_ArrayForEach(item, array) {
        queuectl_buf_text(&text, text.len ? ", " : "");

        if (kind == QUEUECTL_SECONDS) {
            queuectl_buf_seconds(&text, item->valueint);

        } else {
            queuectl_buf_print(&text, "%d", item->valueint);
        }
    }

    if (text.len) {
        queuectl_table_row(t, label, text.data);
    }

    queuectl_buf_free(&text);
}


void
queuectl_table_policies(queuectl_table_t *t, const cJSON *subscription)
{
    const cJSON     *retry, *rate;
    queuectl_buf_t   period = { 0 };

    retry = cJSON_GetObjectItem(subscription, "retryPolicy");
    rate = cJSON_GetObjectItem(subscription, "rateLimit");

    queuectl_policy_row(t, "Retry delays",
                        cJSON_GetObjectItem(retry, "delaysSeconds"),
                        QUEUECTL_SECONDS);
    queuectl_policy_row(t, "Pause on", cJSON_GetObjectItem(retry, "pauseOn"),
                        QUEUECTL_NUMBER);

    if (cJSON_HasObjectItem(retry, "pauseAfterSeconds")) {
        queuectl_table_add(t, "Pause after");
        queuectl_table_seconds(t,
                            queuectl_shown_number(retry, "pauseAfterSeconds"));
    }

    queuectl_policy_row(t, "Acknowledge on",
                        cJSON_GetObjectItem(retry, "acknowledgeOn"),
                        QUEUECTL_NUMBER);

    if (cJSON_HasObjectItem(subscription, "warning")) {
        queuectl_table_member(t, "Warning", subscription, "warning");
    }

    if (cJSON_IsObject(rate)) {
        queuectl_buf_seconds(&period,
                             queuectl_shown_number(rate, "periodSeconds"));

        queuectl_table_add(t, "Rate limit");
        queuectl_table_print_cell(t, "%lld per %s, burst %lld",
                                  queuectl_shown_number(rate,
                                      cJSON_HasObjectItem(rate, "messages")
                                      ? "messages" : "requests"),
                                  period.data,
                                  queuectl_shown_number(rate, "burst"));
        queuectl_buf_free(&period);
    }
}
