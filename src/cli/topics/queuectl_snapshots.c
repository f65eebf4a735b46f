
/* Snapshots of subscriptions of topics, and seeks to these or to a time. */

#include "queuectl_topics.h"


static queuectl_exit_e queuectl_snapshots_create(queuectl_t *q);
static queuectl_exit_e queuectl_snapshots_members(queuectl_t *q,
    queuectl_buf_t *body, queuectl_buf_t *mask);
static queuectl_exit_e queuectl_snapshots_seek(queuectl_t *q);
static queuectl_exit_e queuectl_snapshots_target(queuectl_t *q,
    queuectl_buf_t *body);


static const queuectl_flag_t  queuectl_snapshots_create_flags[] = {
    QUEUECTL_TOPICS_LABEL,
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_snapshots_seek_flags[] = {
    { "to", 0, QUEUECTL_TEXT, "TIMESTAMP",
      "Seek to a timestamp, such as 2026-11-30T12:00:00Z" },
    { "ago", 0, QUEUECTL_SECONDS, "TIME",
      "Seek back from the current local time" },
    { "snapshot", 0, QUEUECTL_TEXT, "SNAPSHOT",
      "Seek to a snapshot" },
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_snapshots_commands[] = {
    { "subs", "seek", "SUBSCRIPTION", 1, 1, QUEUECTL_API,
      "Seek a subscription to a time or a snapshot",
      "Messages published before that time are marked as acknowledged. Later\n"
      "messages are redelivered if they are still retained. To retain\n"
      "acknowledged messages, set --retain-acked on the subscription or\n"
      "--retention on the topic. Asks for confirmation unless you pass\n"
      "--yes.\n\n"
      "  queuectl subs seek billing --ago 1h\n"
      "  queuectl subs seek billing --to 2026-11-30T12:00:00Z\n"
      "  queuectl subs seek billing --snapshot before-the-update\n",
      queuectl_snapshots_seek_flags, queuectl_snapshots_seek },

    { "snapshots", "create", "SUBSCRIPTION SNAPSHOT", 2, 2, QUEUECTL_API,
      "Snapshot a subscription's unacknowledged messages",
      "Seeking to the snapshot redelivers these messages and all later ones.\n"
      "A snapshot expires 7 days after its oldest message was published.\n\n"
      "  queuectl snapshots create billing before-the-update\n",
      queuectl_snapshots_create_flags, queuectl_snapshots_create },

    { "snapshots", "list", "", 0, 0, QUEUECTL_API, "List snapshots",
      "The list is limited to resources that the key may list.\n",
      queuectl_names_flags, queuectl_topics_list },

    { "snapshots", "get", "SNAPSHOT", 1, 1, QUEUECTL_API, "Show a snapshot",
      NULL, NULL, queuectl_topics_get },

    { "snapshots", "delete", "SNAPSHOT", 1, 1, QUEUECTL_API,
      "Delete a snapshot", "Asks for confirmation unless you pass --yes.\n",
      queuectl_yes_flags, queuectl_topics_delete },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_snapshots_create(queuectl_t *q)
{
    return queuectl_topics_create(q, &queuectl_topics_snapshots,
                                  q->arguments[1],
                                  queuectl_snapshots_members);
}


static queuectl_exit_e
queuectl_snapshots_members(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask)
{
    if (queuectl_topics_member(q, body, "subscription", "subscriptions",
                               q->arguments[0])
        == -1)
    {
        return queuectl_usage(q, "the name is not UTF-8");
    }

    return queuectl_topics_labels(q, body, mask);
}


static queuectl_exit_e
queuectl_snapshots_seek(queuectl_t *q)
{
    queuectl_buf_t   body = { 0 };
    queuectl_exit_e  rc;

    rc = queuectl_snapshots_target(q, &body);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_confirm(q, "Seek subscription %s in %s and mark earlier "
                                 "messages as acknowledged?",
                              q->arguments[0], q->project);
    }

    if (rc == QUEUECTL_OK) {
        rc = queuectl_subs_act(q, ":seek", &body, "seek completed for");
    }

    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_snapshots_target(queuectl_t *q, queuectl_buf_t *body)
{
    int          bad;
    const char  *to, *snapshot;

    to = queuectl_text(q, "to");
    snapshot = queuectl_text(q, "snapshot");

    if ((to != NULL) + (snapshot != NULL) + queuectl_given(q, "ago") != 1) {
        return queuectl_usage(q, "specify exactly one of --to, --ago and "
                                 "--snapshot");
    }

    bad = 0;
    queuectl_buf_text(body, "{");

    if (to) {
        bad = queuectl_buf_member_text(body, "time", to) == -1;

    } else if (snapshot) {
        bad = queuectl_topics_member(q, body, "snapshot", "snapshots", snapshot)
              == -1;

    } else {
        queuectl_buf_text(body, "\"time\":\"");
        queuectl_buf_ago(body, queuectl_number(q, "ago", 0));
        queuectl_buf_text(body, "\"");
    }

    queuectl_buf_text(body, "}");

    return bad ? queuectl_usage(q, "--%s is not UTF-8", to ? "to" : "snapshot")
               : QUEUECTL_OK;
}
