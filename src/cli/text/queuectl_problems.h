
/* Prints the "problems" of a queue, gate or Pub/Sub subscription. */

#ifndef QUEUECTL_PROBLEMS_H_INCLUDED_
#define QUEUECTL_PROBLEMS_H_INCLUDED_


#include "queuectl_out.h"


/* printed as "PURPOSE: queuectl COMMAND NAME FLAGS" */

typedef struct {
    const char  *code;                  /* NULL ends a table */
    const char  *purpose;
    const char  *command;
    const char  *flags;                 /* NULL: the command takes no name */
} queuectl_remedy_t;


#define queuectl_problems_of(resource)                                        \
    cJSON_GetObjectItem(resource, "problems")


/* a cell with the titles, or "all_clear" if the server found no problem */

void queuectl_table_status(queuectl_table_t *t, const cJSON *resource,
    const char *all_clear);

/* rows with each problem's title, message, advice and remedies */

void queuectl_table_problems(queuectl_table_t *t, const cJSON *resource,
    const char *all_clear, const queuectl_remedy_t *remedies);

/* sorts an array or object: the worst first, and otherwise as they were */

void queuectl_problems_sort(cJSON *resources);

/* follows a sorted list with the causes, which are too long for a cell */

void queuectl_problems_note(queuectl_t *q, const cJSON *resources,
    const char *noun);


#endif /* QUEUECTL_PROBLEMS_H_INCLUDED_ */
