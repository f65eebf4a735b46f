
/* What fails, as it goes on: what was seen before is not said again. */

#ifndef QUEUECTL_TAIL_H_INCLUDED_
#define QUEUECTL_TAIL_H_INCLUDED_


#include "../core/queuectl.h"
#include "../text/queuectl_text.h"


typedef struct {
    queuectl_strings_t        ids;
    queuectl_buf_t            last;     /* the newest of them: when */
} queuectl_tail_letters_t;


typedef struct {
    char                     *name;
    long long                 depth;
    queuectl_tail_letters_t   before;   /* of the last look, and of this one */
    queuectl_tail_letters_t   now;
} queuectl_tail_queue_t;


typedef struct {
    queuectl_strings_t        subscriptions;
    queuectl_strings_t        failed;   /* each one's last error: when; or "" */

    queuectl_strings_t        ids;      /* of the queues */
    queuectl_tail_queue_t    *queues;
} queuectl_tail_t;


/* an event on stdout: members of JSON, or a line */

void queuectl_tail_event(queuectl_t *q, queuectl_buf_t *json,
    queuectl_buf_t *line);

/* queuectl_tail_queues.c */

queuectl_exit_e queuectl_tail_queues(queuectl_t *q, queuectl_tail_t *t);
void queuectl_tail_queues_free(queuectl_tail_t *t);


#endif /* QUEUECTL_TAIL_H_INCLUDED_ */
