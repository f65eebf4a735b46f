
/*
 * Confirmations for an update of the first argument's retention.  "before" and
 * "after" are retentions in seconds.  Only a shorter one can cause a question.
 */

#ifndef QUEUECTL_RETENTION_H_INCLUDED_
#define QUEUECTL_RETENTION_H_INCLUDED_


#include "queuectl_http.h"


#define QUEUECTL_RETENTION_HELP                                               \
    "A shorter retention applies to stored messages immediately. If it can\n" \
    "remove any, the command asks for confirmation unless you pass --yes.\n\n"


/*
 * Reads the resource.  If the key may only update it, this asks instead, and
 * leaves the response empty.  The caller frees the response in any case.
 */

queuectl_exit_e queuectl_retention_read(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a);
queuectl_exit_e queuectl_retention_confirm_unread(queuectl_t *q);

/* asks if the counts of a queue or a subscription show a loss */

queuectl_exit_e queuectl_retention_confirm(queuectl_t *q,
    queuectl_span_t counts, long long before, long long after);

/* asks for every reduction, if the API does not report the age of "what" */

queuectl_exit_e queuectl_retention_confirm_shorter(queuectl_t *q,
    const char *what, long long before, long long after);


#endif /* QUEUECTL_RETENTION_H_INCLUDED_ */
