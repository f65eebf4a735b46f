
/* What the files about logs, the queues of the Queen API, share. */

#ifndef QUEUECTL_LOGS_H_INCLUDED_
#define QUEUECTL_LOGS_H_INCLUDED_


#include "../core/queuectl.h"
#include "../core/queuectl_http.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_text.h"


/* a location of this API has its project */

#define QUEUECTL_LOGS_API  (QUEUECTL_ENDPOINT|QUEUECTL_KEY)

/* flags of what prints messages */

#define QUEUECTL_LOGS_FORM                                                    \
    { "raw", 'r', QUEUECTL_SWITCH, NULL,                                      \
      "Print only payloads, each followed by a newline" },                    \
    { "text", 0, QUEUECTL_SWITCH, NULL,                                       \
      "Like --raw, but decode JSON strings to plain text" }

/* the group of pops without one, in the API and as it is shown and typed */

#define QUEUECTL_LOGS_QUEUE_MODE  "__QUEUE_MODE__"
#define QUEUECTL_LOGS_NO_GROUP    "(no group)"

/* a timestamp before all messages */

#define QUEUECTL_LOGS_BEGINNING  "1970-01-01T00:00:00Z"


/* queuectl_logs_call.c */

/* "/api/v1/" and these, to NULL: every second one is a name, to be encoded */

void queuectl_logs_path(queuectl_buf_t *path, ...)
    __attribute__((sentinel));

/* queuectl_call for an answer that is shown as JSON, or not at all */

queuectl_exit_e queuectl_logs_do(queuectl_t *q, const char *method,
    queuectl_buf_t *path, queuectl_buf_t *body);

/* a member as a flag has it, or else as another object does; or none */

queuectl_exit_e queuectl_logs_member(queuectl_t *q, const char *flag,
    queuectl_span_t otherwise, const char *member, queuectl_buf_t *object);

/* a cell of whatever a member is, "-" where there is none; of a time */

void queuectl_logs_cell(queuectl_table_t *t, queuectl_span_t object,
    const char *name);
void queuectl_logs_seconds(queuectl_table_t *t, queuectl_span_t object,
    const char *name);

/* Translate a group's name to and from the API's.  NULL stays NULL. */

const char *queuectl_logs_api_group(const char *typed);
const char *queuectl_logs_shown_group(const char *name);

/* a row of a label and such a cell */

void queuectl_logs_field(queuectl_table_t *t, const char *label,
    queuectl_span_t object, const char *name);


/* queuectl_logs_show.c */

void queuectl_logs_show(queuectl_t *q, queuectl_span_t queue);
queuectl_exit_e queuectl_logs_list(queuectl_t *q);
queuectl_exit_e queuectl_logs_get(queuectl_t *q);


/*
 * queuectl_logs_groups.c: those of a queue, or with NULL of all, on stdout; or
 * beside something else, which a key may read that may not read groups.
 */

queuectl_exit_e queuectl_logs_groups_of(queuectl_t *q, const char *queue,
    int beside);


/*
 * queuectl_logs_message.c: on stdout, as JSON, its payload alone (--raw,
 * --text), or for people. As JSON the payload is what the server sent. Before
 * that, whether the flags of QUEUECTL_LOGS_FORM go together.
 */

queuectl_exit_e queuectl_logs_message_form(queuectl_t *q);
queuectl_exit_e queuectl_logs_message(queuectl_t *q, queuectl_span_t message);


/*
 * queuectl_logs_messages.c: a page of "messages" or of "dlq", of what the flags
 * choose; all of a page on stdout, counted.
 */

queuectl_exit_e queuectl_logs_messages_page(queuectl_t *q, const char *kind,
    long long limit, long long offset, const char *to, queuectl_answer_t *a);
queuectl_exit_e queuectl_logs_messages_print(queuectl_t *q,
    queuectl_span_t page, long long *n);


#endif /* QUEUECTL_LOGS_H_INCLUDED_ */
