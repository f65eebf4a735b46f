
/* What the files about subscriptions share. */

#ifndef QUEUECTL_SUBSCRIPTIONS_H_INCLUDED_
#define QUEUECTL_SUBSCRIPTIONS_H_INCLUDED_


#include "../core/queuectl.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_text.h"


/* on stdout, as JSON or for people; its secret only where it is to be shown */

void queuectl_subscription_show(queuectl_t *q, queuectl_span_t span,
    int secret);

queuectl_exit_e queuectl_subscriptions_list(queuectl_t *q);

/* adds "target" to a request body if any of its flags is given */

queuectl_exit_e queuectl_subscription_target(queuectl_t *q,
    queuectl_buf_t *body);

/* the same for "retryPolicy" and "rateLimit", and their rows; queues have
   a retry policy of the same form */

queuectl_exit_e queuectl_subscription_policies(queuectl_t *q,
    queuectl_buf_t *body);
void queuectl_table_policies(queuectl_table_t *t, const cJSON *subscription);


#endif /* QUEUECTL_SUBSCRIPTIONS_H_INCLUDED_ */
