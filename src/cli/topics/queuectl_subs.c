
/* Subscriptions of topics; those of queues have other files. */

#include "queuectl_subs.h"
#include "../core/queuectl_retention.h"
#include "../text/queuectl_json.h"

#include <string.h>


static queuectl_exit_e queuectl_subs_subscribe(queuectl_t *q);
static queuectl_exit_e queuectl_subs_update(queuectl_t *q);
static queuectl_exit_e queuectl_subs_detach(queuectl_t *q);
static queuectl_exit_e queuectl_subs_push_to(queuectl_t *q);
static queuectl_exit_e queuectl_subs_members(queuectl_t *q,
    queuectl_buf_t *body, queuectl_buf_t *mask);


static const queuectl_flag_t  queuectl_subs_create_flags[] = {
    QUEUECTL_SUBS_SETTINGS,
    { "ordering", 0, QUEUECTL_SWITCH, NULL,
      "Deliver in order within each ordering key" },
    { "filter", 0, QUEUECTL_TEXT, "FILTER",
      "Deliver only messages whose attributes match" },
    { "push-endpoint", 0, QUEUECTL_TEXT, "URL",
      "Push messages to this HTTPS endpoint or location:NAME" },
    QUEUECTL_SUBS_PUSH,
    QUEUECTL_TOPICS_LABEL,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_subs_update_flags[] = {
    QUEUECTL_SUBS_SETTINGS,
    { "no-dead-letter-topic", 0, QUEUECTL_SWITCH, NULL,
      "Disable dead-lettering" },
    { "no-backoff", 0, QUEUECTL_SWITCH, NULL,
      "Redeliver failed messages immediately" },
    QUEUECTL_TOPICS_LABELS,
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_subs_push_flags[] = {
    QUEUECTL_SUBS_PUSH,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_subs_commands[] = {
    { "topics", "subscribe", "TOPIC SUBSCRIPTION", 2, 2, QUEUECTL_API,
      "Create a subscription to a topic",
      "The subscription receives messages published after its creation. It\n"
      "uses pull delivery unless you pass --push-endpoint.\n\n"
      "  queuectl topics subscribe orders billing --ack-deadline 1m\n"
      "  queuectl topics subscribe orders audit --ordering --filter "
      "'attributes.source = \"shop\"'\n"
      "  queuectl topics subscribe orders jobs --dead-letter-topic failed "
      "--max-delivery-attempts 5\n"
      "  queuectl topics subscribe orders hook --push-endpoint "
      "https://hooks.example.com/orders\n",
      queuectl_subs_create_flags, queuectl_subs_subscribe },

    { "subs", "list", "", 0, 0, QUEUECTL_API,
      "List all topics' subscriptions, those with problems first",
      "The list is limited to resources that the key may list.\n",
      queuectl_names_flags, queuectl_topics_list },

    { "subs", "get", "SUBSCRIPTION", 1, 1, QUEUECTL_API,
      "Show a subscription and its problems", NULL, NULL, queuectl_topics_get },

    { "subs", "update", "SUBSCRIPTION", 1, 1, QUEUECTL_API,
      "Change a subscription's settings",
      "Unspecified settings keep their current values.\n\n"
      QUEUECTL_RETENTION_HELP
      "  queuectl subs update billing --min-backoff 5s --max-backoff 5m\n",
      queuectl_subs_update_flags, queuectl_subs_update },

    { "subs", "delete", "SUBSCRIPTION", 1, 1, QUEUECTL_API,
      "Delete a subscription and its messages",
      "Asks for confirmation unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_topics_delete },

    { "subs", "detach", "SUBSCRIPTION", 1, 1, QUEUECTL_API,
      "Permanently detach a subscription from its topic",
      "The subscription loses its messages and receives no new ones. It\n"
      "cannot be reattached. Asks for confirmation unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_subs_detach },

    { "subs", "push-to", "SUBSCRIPTION URL|none", 2, 2, QUEUECTL_API,
      "Switch between push and pull delivery",
      "Pass an HTTPS URL, or location:NAME for a queues_push_target, for push\n"
      "delivery. Pass none for pull. This replaces the whole push\n"
      "configuration. Pending messages are kept.\n\n"
      "  queuectl subs push-to billing https://hooks.example.com/orders\n"
      "  queuectl subs push-to billing none\n",
      queuectl_subs_push_flags, queuectl_subs_push_to },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_subs_subscribe(queuectl_t *q)
{
    return queuectl_topics_create(q, &queuectl_topics_subs, q->arguments[1],
                                  queuectl_subs_members);
}


static queuectl_exit_e
queuectl_subs_members(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask)
{
    queuectl_exit_e  rc;

    if (queuectl_topics_member(q, body, "topic", "topics", q->arguments[0])
        == -1)
    {
        return queuectl_usage(q, "the name is not UTF-8");
    }

    rc = queuectl_subs_reject_loop(q, q->arguments[0]);
    rc = rc ? rc : queuectl_subs_push(q, queuectl_text(q, "push-endpoint"),
                                      body);

    return rc ? rc : queuectl_subs_settings(q, body, mask);
}


static queuectl_exit_e
queuectl_subs_changes(queuectl_t *q, queuectl_buf_t *body, queuectl_buf_t *mask)
{
    queuectl_exit_e  rc = queuectl_subs_settings(q, body, mask);

    rc = rc ? rc : queuectl_subs_reject_updated_loop(q);

    return rc ? rc : queuectl_subs_retention_confirm(q);
}


static queuectl_exit_e
queuectl_subs_update(queuectl_t *q)
{
    return queuectl_topics_update(q, queuectl_subs_changes);
}


static queuectl_exit_e
queuectl_subs_detach(queuectl_t *q)
{
    queuectl_buf_t   body = { 0 };
    queuectl_exit_e  rc;

    rc = queuectl_confirm(q, "Permanently detach subscription %s in %s and "
                             "delete its messages?", q->arguments[0],
                          q->project);

    queuectl_buf_text(&body, "{}");
    rc = rc ? rc : queuectl_subs_act(q, ":detach", &body, "detached");

    queuectl_buf_free(&body);

    return rc;
}


/* Appends a JSON string in a form that is safe to paste into a shell. */

static void
queuectl_subs_shell_argument(queuectl_buf_t *line, queuectl_span_t string)
{
    size_t          i;
    queuectl_buf_t  text = { 0 }, safe = { 0 };

    (void) queuectl_json_text(string, &text);
    queuectl_buf_safe(&safe, queuectl_buf_span(&text), 0);
    queuectl_buf_text(line, " '");

    for (i = 0; i < safe.len; i++) {
        queuectl_buf_print(line, safe.data[i] == '\'' ? "'\\'%c" : "%c",
                           safe.data[i]);
    }

    queuectl_buf_text(line, "'");
    queuectl_buf_free(&text);
    queuectl_buf_free(&safe);
}


/*
 * Lists the stored push settings that the flags omit.  They are not kept,
 * because another endpoint must not get the tokens of the previous one.
 */

static void
queuectl_subs_push_omitted(queuectl_t *q, queuectl_buf_t *flags)
{
    size_t              i;
    queuectl_span_t     config, value;
    queuectl_answer_t   a;
    queuectl_request_t  r = {
        .method = "GET", .pubsub = 1, .kind = "subscriptions",
        .name = q->arguments[0], .no_retry = 1
    };

    static const struct {
        const char  *flag;
        const char  *object;
        const char  *member;
    } settings[] = {
        { "oidc-account", "oidcToken", "serviceAccountEmail" },
        { "oidc-audience", "oidcToken", "audience" },
        { "no-wrapper", NULL, "noWrapper" },
        { "write-metadata", "noWrapper", "writeMetadata" }
    };

    /* a key that may only update gets no list */

    (void) queuectl_http_send(q, &r, &a);
    config = queuectl_json_get(a.json, "pushConfig");

    for (i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        value = settings[i].object
                ? queuectl_json_get(config, settings[i].object) : config;

        if (queuectl_given(q, settings[i].flag)
            || !queuectl_json_member(value, settings[i].member, &value))
        {
            continue;
        }

        queuectl_buf_print(flags, " --%s", settings[i].flag);

        if (queuectl_json_is_string(value)) {
            queuectl_subs_shell_argument(flags, value);
        }
    }

    queuectl_http_free(&a);
}


static queuectl_exit_e
queuectl_subs_push_to(queuectl_t *q)
{
    const char       *url;
    queuectl_buf_t    body = { 0 }, omitted = { 0 };
    queuectl_exit_e   rc;

    url = strcmp(q->arguments[1], "none") == 0 ? NULL : q->arguments[1];

    queuectl_buf_text(&body, "{");
    rc = queuectl_subs_push(q, url, &body);
    queuectl_buf_text(&body, "}");

    if (rc == QUEUECTL_OK && url) {
        queuectl_subs_push_omitted(q, &omitted);
    }

    if (rc == QUEUECTL_OK) {
        rc = queuectl_subs_act(q, ":modifyPushConfig", &body, NULL);
    }

    if (rc == QUEUECTL_OK && omitted.len) {
        queuectl_error("warning: this removed push settings. To restore them, "
                       "repeat the command with:%s", omitted.data);
    }

    if (rc == QUEUECTL_OK && url) {
        queuectl_note(q, "%s now pushes to %s", q->arguments[0], url);

    } else if (rc == QUEUECTL_OK) {
        queuectl_note(q, "%s now uses pull delivery", q->arguments[0]);
    }

    queuectl_buf_free(&omitted);
    queuectl_buf_free(&body);

    return rc;
}
