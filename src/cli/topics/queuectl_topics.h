
/* The Pub/Sub API: topics, their subscriptions, snapshots of these. */

#ifndef QUEUECTL_TOPICS_H_INCLUDED_
#define QUEUECTL_TOPICS_H_INCLUDED_


#include "../core/queuectl.h"
#include "../core/queuectl_http.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_problems.h"
#include "../text/queuectl_text.h"


/* flags that several tables have */

#define QUEUECTL_TOPICS_LABEL                                                 \
    { "label", 0, QUEUECTL_TEXT, "NAME=VALUE",                                \
      "Label (repeatable)" }

#define QUEUECTL_TOPICS_LABELS                                                \
    { "label", 0, QUEUECTL_TEXT, "NAME=VALUE",                                \
      "Label (repeatable); replaces all existing labels" },                   \
    { "no-labels", 0, QUEUECTL_SWITCH, NULL, "Remove all labels" }

/* lines of "name  value", or one row of a list */

typedef void (*queuectl_topics_show_pt)(queuectl_table_t *t,
    const cJSON *item);

/* a kind is "topics", "subscriptions" or "snapshots" */

typedef struct {
    const char               *kind;
    const char               *singular;
    const char               *loss;     /* what a deletion also deletes */
    const char *const        *headings;
    size_t                    columns;
    queuectl_topics_show_pt   row;
    queuectl_topics_show_pt   show;
} queuectl_topics_kind_t;

extern const queuectl_topics_kind_t  queuectl_topics_topics;
extern const queuectl_topics_kind_t  queuectl_topics_subs;
extern const queuectl_topics_kind_t  queuectl_topics_snapshots;


/* queuectl_topics_call.c */

/* the NAME of projects/PROJECT/KIND/NAME */
const char *queuectl_topics_short(const char *name);

/* commands for the kind that the command's group names */

queuectl_exit_e queuectl_topics_get(queuectl_t *q);
queuectl_exit_e queuectl_topics_list(queuectl_t *q);
queuectl_exit_e queuectl_topics_delete(queuectl_t *q);

queuectl_exit_e queuectl_topics_subscriptions(queuectl_t *q);

/* a POST to the first argument's subscription; see queuectl_act */

queuectl_exit_e queuectl_subs_act(queuectl_t *q, const char *rest,
    queuectl_buf_t *body, const char *done);

/* members that flags have given; of a change their names as well, in a mask
   that is NULL otherwise */

typedef queuectl_exit_e (*queuectl_topics_members_pt)(queuectl_t *q,
    queuectl_buf_t *body, queuectl_buf_t *mask);

queuectl_exit_e queuectl_topics_create(queuectl_t *q,
    const queuectl_topics_kind_t *kind, const char *name,
    queuectl_topics_members_pt members);
queuectl_exit_e queuectl_topics_update(queuectl_t *q,
    queuectl_topics_members_pt members);

/* those of the flags --label and --no-labels */

queuectl_exit_e queuectl_topics_labels(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask);


/* queuectl_topics_dead_letters.c */

/* fails if --dead-letter-topic is this topic, or the first argument's topic */

queuectl_exit_e queuectl_subs_reject_loop(queuectl_t *q, const char *topic);
queuectl_exit_e queuectl_subs_reject_updated_loop(queuectl_t *q);

/* names the subscriptions whose dead-letter topic is the first argument */

void queuectl_topics_warn_of_sources(queuectl_t *q);


/* queuectl_topics_retention.c: for an update of the first argument */

queuectl_exit_e queuectl_topics_retention_confirm(queuectl_t *q);
queuectl_exit_e queuectl_subs_retention_confirm(queuectl_t *q);


/* queuectl_subs_status.c */

/* adds "problems" and "pushStatus" to each subscription, by its full name */
void queuectl_subs_statuses(queuectl_t *q, cJSON *subs);

/* without a retry or an error message; the caller frees the response */
void queuectl_subs_counts(queuectl_t *q, const char *name,
    queuectl_answer_t *a);

void queuectl_subs_status_show(queuectl_t *q, queuectl_table_t *t, cJSON *sub);


#endif /* QUEUECTL_TOPICS_H_INCLUDED_ */
