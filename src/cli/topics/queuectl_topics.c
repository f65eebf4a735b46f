
/* Topics by themselves. */

#include "queuectl_topics.h"
#include "../core/queuectl_fields.h"
#include "../core/queuectl_retention.h"


static queuectl_exit_e queuectl_topics_topic_create(queuectl_t *q);
static queuectl_exit_e queuectl_topics_topic_update(queuectl_t *q);
static queuectl_exit_e queuectl_topics_settings(queuectl_t *q,
    queuectl_buf_t *body, queuectl_buf_t *mask);


#define QUEUECTL_TOPICS_RETENTION                                             \
    { "retention", 0, QUEUECTL_SECONDS, "TIME",                               \
      "Retain all messages for seeks, 10m-31d (default: off)" }

static const queuectl_flag_t  queuectl_topics_create_flags[] = {
    QUEUECTL_TOPICS_RETENTION,
    QUEUECTL_TOPICS_LABEL,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_topics_update_flags[] = {
    QUEUECTL_TOPICS_RETENTION,
    { "no-retention", 0, QUEUECTL_SWITCH, NULL, "Disable topic retention" },
    QUEUECTL_TOPICS_LABELS,
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_topics_commands[] = {
    { "topics", "create", "TOPIC", 1, 1, QUEUECTL_API, "Create a topic",
      "  queuectl topics create orders\n"
      "  queuectl topics create orders --retention 7d --label team=sales\n",
      queuectl_topics_create_flags, queuectl_topics_topic_create },

    { "topics", "list", "", 0, 0, QUEUECTL_API, "List topics",
      "The list is limited to resources that the key may list.\n",
      queuectl_names_flags, queuectl_topics_list },

    { "topics", "get", "TOPIC", 1, 1, QUEUECTL_API, "Show a topic", NULL,
      NULL, queuectl_topics_get },

    { "topics", "update", "TOPIC", 1, 1, QUEUECTL_API,
      "Change a topic's settings",
      "Unspecified settings keep their current values.\n\n"
      QUEUECTL_RETENTION_HELP
      "  queuectl topics update orders --retention 7d\n",
      queuectl_topics_update_flags, queuectl_topics_topic_update },

    { "topics", "delete", "TOPIC", 1, 1, QUEUECTL_API,
      "Delete a topic",
      "Its subscriptions keep their messages but receive no new ones. Asks\n"
      "for confirmation unless you pass --yes. Warns if it is the dead-letter\n"
      "topic of a subscription.\n",
      queuectl_yes_flags, queuectl_topics_delete },

    { "topics", "subscriptions", "TOPIC", 1, 1, QUEUECTL_API,
      "List a topic's subscriptions", "Prints one name per line.\n",
      NULL, queuectl_topics_subscriptions },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static const queuectl_field_t  queuectl_topics_retention[] = {
    { "retention", "messageRetentionDuration", QUEUECTL_FIELD_DURATION },
    { NULL, NULL, 0 }
};


static queuectl_exit_e
queuectl_topics_settings(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask)
{
    queuectl_exit_e  rc;

    rc = queuectl_fields(q, queuectl_topics_retention, NULL, "no-retention",
                         body, mask);

    return rc ? rc : queuectl_topics_labels(q, body, mask);
}


static queuectl_exit_e
queuectl_topics_topic_create(queuectl_t *q)
{
    return queuectl_topics_create(q, &queuectl_topics_topics, q->arguments[0],
                                  queuectl_topics_settings);
}


static queuectl_exit_e
queuectl_topics_changes(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask)
{
    queuectl_exit_e  rc = queuectl_topics_settings(q, body, mask);

    return rc ? rc : queuectl_topics_retention_confirm(q);
}


static queuectl_exit_e
queuectl_topics_topic_update(queuectl_t *q)
{
    return queuectl_topics_update(q, queuectl_topics_changes);
}
