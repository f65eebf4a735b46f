
/* What the files about subscriptions share. */

#ifndef QUEUECTL_SUBSCRIPTIONS_H_INCLUDED_
#define QUEUECTL_SUBSCRIPTIONS_H_INCLUDED_


#include "../core/queuectl.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "../text/queuectl_text.h"


/* on stdout, as JSON or for people; its secret only where it is to be shown */

void queuectl_subscription_show(queuectl_t *q, queuectl_span_t span,
    int secret);

queuectl_exit_e queuectl_subscriptions_list(queuectl_t *q);

/* NULL if the queue has none, or the key may not list; the caller deletes it */

cJSON *queuectl_subscription_of(queuectl_t *q, const char *queue);

/* adds the id for the first argument, which is that id or a queue */

queuectl_exit_e queuectl_subscription_id(queuectl_t *q, queuectl_buf_t *id);

/* adds "target" to a request body if any of its flags is given */

queuectl_exit_e queuectl_subscription_target(queuectl_t *q,
    queuectl_buf_t *body);

/* the same for "retryPolicy" and "rateLimit", and their rows; queues have
   both too */

queuectl_exit_e queuectl_subscription_policies(queuectl_t *q,
    queuectl_buf_t *body);
void queuectl_table_policies(queuectl_table_t *t, const cJSON *subscription);

/* adds a null member if the flag "none" is given, which excludes "flag" */

queuectl_exit_e queuectl_subscription_unset(queuectl_t *q, const char *flag,
    const char *none, const char *member, queuectl_buf_t *object);

/* adds the only line of the flag's file, if the flag is given */

queuectl_exit_e queuectl_subscription_read_secret(queuectl_t *q,
    const char *flag, const char *member, queuectl_read_e mode,
    queuectl_buf_t *object);


#endif /* QUEUECTL_SUBSCRIPTIONS_H_INCLUDED_ */
