
#include "queuectl_http.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"

#include <string.h>


static queuectl_exit_e queuectl_error_transport(queuectl_t *q,
    queuectl_answer_t *a);
static int queuectl_error_member(queuectl_span_t json, const char *name,
    queuectl_buf_t *safe);
static void queuectl_error_hint(queuectl_t *q, const char *code);
static void queuectl_error_key(queuectl_t *q, int denied);
static void queuectl_error_logs(queuectl_t *q, queuectl_answer_t *a,
    const char *text);
static int queuectl_error_is_usage(queuectl_t *q, queuectl_answer_t *a,
    const char *text);


static queuectl_exit_e
queuectl_error_transport(queuectl_t *q, queuectl_answer_t *a)
{
    const char  *why;

    why = a->message[0] ? a->message : curl_easy_strerror(a->code);

    switch (a->code) {

    case CURLE_PEER_FAILED_VERIFICATION:
        queuectl_error("%s: the server is not trusted: %s\n"
                       "Pass its CA certificate with --cacert FILE.",
                       q->endpoint, why);
        break;

    case CURLE_SSL_CACERT_BADFILE:
        queuectl_error("%s: %s\n--cacert takes a file of PEM certificates.",
                       q->cacert ? q->cacert : q->endpoint, why);
        return QUEUECTL_USAGE;

    case CURLE_WRITE_ERROR:
        queuectl_error("%s: the response is larger than 256 MiB", q->endpoint);
        break;

    default:
        queuectl_error("%s: %s", q->endpoint, why);

        if (a->sent) {
            queuectl_error("The request may or may not have been applied.%s",
                           a->code == CURLE_OPERATION_TIMEDOUT
                           ? " Use --timeout TIME to wait longer." : "");
        } else {
            queuectl_error("The endpoint is from %s. Check it, and that the "
                           "server is running.", q->endpoint_from);
        }

        break;
    }

    return QUEUECTL_UNAVAILABLE;
}


queuectl_exit_e
queuectl_error_status(long status)
{
    switch (status) {

    case 401:
    case 403:
        return QUEUECTL_AUTH;

    case 404:
        return QUEUECTL_NOT_FOUND;

    case 409:
        return QUEUECTL_CONFLICT;

    case 429:
        return QUEUECTL_UNAVAILABLE;
    }

    return status >= 500 ? QUEUECTL_UNAVAILABLE : QUEUECTL_FAILED;
}


static void
queuectl_error_hint(queuectl_t *q, const char *code)
{
    int     denied = strcasecmp(code, "permission_denied") == 0;
    size_t  i;

    static const struct {
        const char  *code;
        const char  *group;             /* NULL: of any command */
        const char  *hint;
    } hints[] = {
        { "queue_not_found", NULL,
          "To list the queues in %s: queuectl queues list" },
        { "subscription_not_found", NULL,
          "To list the subscriptions in %s: queuectl subscriptions list" },
        { "gate_not_found", NULL,
          "To list the gates in %s: queuectl gates list" },
        { "queue_exists", NULL,
          "To change its settings: queuectl queues update" },
        { "subscription_exists", NULL,
          "To change the existing subscription: queuectl subscriptions "
          "update" },
        { "queue_in_use", NULL,
          "To detach it from a source queue: queuectl queues update QUEUE "
          "--no-dead-letter-queue" },
        { "NOT_FOUND", "topics",
          "To list the topics in %s: queuectl topics list" },
        { "NOT_FOUND", "subs",
          "To list the subscriptions in %s: queuectl subs list" },
        { "NOT_FOUND", "snapshots",
          "To list the snapshots in %s: queuectl snapshots list" },
        { "not_found", NULL,
          "Check that nginx has a location for this command's API." },
    };

    if (denied || strcasecmp(code, "unauthenticated") == 0) {
        queuectl_error_key(q, denied);
        return;
    }

    for (i = 0; i < sizeof(hints) / sizeof(hints[0]); i++) {
        if (strcmp(hints[i].code, code) == 0
            && (hints[i].group == NULL
                || (q->group && strcmp(hints[i].group, q->group) == 0)))
        {
            queuectl_error(hints[i].hint, q->project);
        }
    }
}


static void
queuectl_error_key(queuectl_t *q, int denied)
{
    if (denied) {
        queuectl_error(q->key ? "The key is from %s." : "No key is configured.",
                       q->key_from);

    } else if (q->key) {
        queuectl_error("The server rejected the key from %s.", q->key_from);

    } else {
        queuectl_error("Provide a key with QUEUES_KEY, --key-file FILE or "
                       "queuectl config set key.");
    }
}


/* the Queen API has a text, and few codes */

static void
queuectl_error_logs(queuectl_t *q, queuectl_answer_t *a, const char *text)
{
    queuectl_error("%s (%ld)", text, a->status);

    if (a->status == 401 || a->status == 403) {
        queuectl_error_key(q, a->status == 403);

    } else if (strcmp(text, "Queue not found") == 0) {
        queuectl_error("To list the Queen queues: queuectl logs list");

    } else if (strcmp(text, "Not Found") == 0) {
        queuectl_error("The server has no such route. Check that the "
                       "endpoint's location has queues_queen_api.");
    }
}


/* with no line ends either: what the server says is one line of ours */

static int
queuectl_error_member(queuectl_span_t json, const char *name,
    queuectl_buf_t *safe)
{
    queuectl_buf_t  text = { 0 };

    if (queuectl_json_member_text(json, name, &text)) {
        queuectl_buf_safe(safe, queuectl_buf_span(&text), 0);
    }

    queuectl_buf_free(&text);

    return safe->len != 0;
}


/* in the Pub/Sub API it is among the details of the error */

int
queuectl_http_blamed(queuectl_answer_t *a, queuectl_buf_t *field)
{
    queuectl_span_t  details, detail = { 0 }, violations, first = { 0 };

    if (queuectl_json_member_text(a->json, "field", field)) {
        return 1;
    }

    details = queuectl_json_get(queuectl_json_get(a->json, "error"), "details");

    while (queuectl_json_next(details, &detail)) {
        if (queuectl_json_member(detail, "fieldViolations", &violations)
            && queuectl_json_next(violations, &first))
        {
            return queuectl_json_member_text(first, "field", field);
        }
    }

    return 0;
}


/*
 * Whether a value that the server found invalid is a flag or an argument.
 * Only commands that send messages or handles have other input.  For those,
 * the error must name a field that a given flag has set.
 */

static int
queuectl_error_is_usage(queuectl_t *q, queuectl_answer_t *a, const char *text)
{
    int                     has_input, named;
    size_t                  i;
    const char             *arguments = q->command->arguments;
    queuectl_buf_t          field = { 0 };
    const queuectl_flag_t  *flag;

    static const struct {
        const char  *flag;
        const char  *field;
    } fields[] = {
        { "attribute", "attribute" },
        { "deadline", "ackDeadlineSeconds" },
        { "deduplication-id", "deduplicationId" },
        { "delay", "delaySeconds" },
        { "deliver-at", "deliverAt" },
        { "group", "groupId" },
        { "id", "transactionId" },
        { "job-name", "attribute" },
        { "ordering-key", "orderingKey" },
        { "partition", "partition" },
        { "priority", "priority" },
        { "progress", "progress" },
        { "trace", "traceId" },
        { "visibility-timeout", "visibilityTimeoutSeconds" },
    };

    has_input = strstr(arguments, "HANDLE") || strstr(arguments, "ACKID");

    for (flag = q->command->flags; flag && flag->name; flag++) {
        has_input |= strcmp(flag->name, "keep-going") == 0;
    }

    if (!has_input) {
        return 1;
    }

    if (queuectl_http_blamed(a, &field) && field.len) {
        text = field.data;
    }

    named = 0;

    for (i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        named |= queuectl_given(q, fields[i].flag)
                 && strstr(text, fields[i].field) != NULL;
    }

    queuectl_buf_free(&field);

    return named;
}


queuectl_exit_e
queuectl_http_failed(queuectl_t *q, queuectl_answer_t *a)
{
    int               usage = 0;
    const char       *named;
    queuectl_buf_t    code = { 0 }, message = { 0 }, field = { 0 };
    queuectl_span_t   error, inner;

    if (queuectl_interrupts()) {
        return QUEUECTL_INTERRUPTED;
    }

    if (a->code != CURLE_OK) {
        return queuectl_error_transport(q, a);
    }

    error = a->json;
    named = "error";

    if (queuectl_json_member(error, "error", &inner)
        && queuectl_json_is_object(inner))
    {
        error = inner;
        named = "status";
    }

    if (queuectl_error_member(error, named, &code)
        && queuectl_error_member(error, "message", &message))
    {
        queuectl_error_member(error, "field", &field);

        if (a->status == 400) {
            usage = strcasecmp(code.data, "invalid_argument") == 0
                    && queuectl_error_is_usage(q, a, message.data);
            queuectl_range_restate(q, &message);
        }

        queuectl_error("%s (%s%s%s, %ld)", message.data, code.data,
                       field.len ? " in " : "", field.len ? field.data : "",
                       a->status);
        queuectl_error_hint(q, code.data);

    } else if (code.len) {
        usage = a->status == 400 && queuectl_error_is_usage(q, a, code.data);
        queuectl_error_logs(q, a, code.data);

    } else {
        queuectl_error("%s returned %ld, but not an API response.\n"
                       "The endpoint is from %s. Check that it is correct.",
                       q->endpoint, a->status, q->endpoint_from);
    }

    queuectl_buf_free(&code);
    queuectl_buf_free(&message);
    queuectl_buf_free(&field);

    return usage ? QUEUECTL_USAGE : queuectl_error_status(a->status);
}
