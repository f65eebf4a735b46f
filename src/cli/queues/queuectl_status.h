
/* Describes a queue's health and backlog. */

#ifndef QUEUECTL_STATUS_H_INCLUDED_
#define QUEUECTL_STATUS_H_INCLUDED_


#include "../text/queuectl_problems.h"
#include "queuectl_queues.h"


/* delayed messages are not due yet */
#define queuectl_backlog_of(queue)                                            \
    (queuectl_queue_count(queue, "visible")                                   \
     + queuectl_queue_count(queue, "inFlight"))


/* queuectl_status.c */

/* a member of "counts"; 0 if it is missing */
long long queuectl_queue_count(const cJSON *queue, const char *name);

int queuectl_queue_is_archive(const cJSON *queue);

/* the status of a queue without a problem; "archive" is that of an archive */
const char *queuectl_all_clear(const cJSON *queue, const char *archive);

/* adds the size of the backlog, and when it will be gone */
void queuectl_buf_forecast(queuectl_buf_t *text, const cJSON *queue);


/* queuectl_advice.c: rows with the problems and the queue's dead letters */

void queuectl_table_advice(queuectl_t *q, queuectl_table_t *t,
    const cJSON *queue);


#endif /* QUEUECTL_STATUS_H_INCLUDED_ */
