
/* Calls of the API. */

#ifndef QUEUECTL_HTTP_H_INCLUDED_
#define QUEUECTL_HTTP_H_INCLUDED_


#include "queuectl.h"
#include "../text/queuectl_text.h"


typedef struct {
    const char       *method;
    const char       *kind;             /* see queuectl_path; or NULL */
    const char       *name;
    const char       *path;             /* after these, or else the whole */
    queuectl_buf_t   *body;             /* NULL: none */
    long              wait;             /* seconds that the server may wait */
    long              limit;            /* 0, or seconds instead of all that */
    unsigned          pubsub:1;         /* see queuectl_topics_path */
    unsigned          once:1;           /* an Idempotency-Key goes with it */
    unsigned          public:1;         /* without the key */
    unsigned          patient:1;        /* part of long work: many retries */
    unsigned          finish:1;         /* Ctrl-C does not end it */
    unsigned          no_retry:1;
    unsigned          divisible:1;      /* not retried if the queue is full */
} queuectl_request_t;


typedef struct {
    CURLcode          code;
    long              sent;             /* bytes of the request; 0: none */
    long              status;           /* 0: no answer */
    long              retry_after;
    int               is_rejected;      /* the last try had no effect */
    time_t            unsure_since;     /* start of the first try that failed
                                           but may have taken effect; or 0 */
    queuectl_buf_t    body;
    queuectl_span_t   json;             /* its value; empty: none, or no JSON */
    char              message[CURL_ERROR_SIZE];
} queuectl_answer_t;


/*
 * Sends a request, again where the answer is to come again. QUEUECTL_OK for a
 * status of 2xx with JSON or nothing; all else is in the answer, and what
 * queuectl_http_failed says of it is what the program ends with.
 * The answer is freed by the caller in any case.
 */

queuectl_exit_e queuectl_http_send(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a);

/* whether a send was rejected by the queue's maxBacklog */

int queuectl_http_queue_full(queuectl_answer_t *a);

/* both at once; the answer is discarded if "a" is NULL */

queuectl_exit_e queuectl_http_call(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a);

void queuectl_http_free(queuectl_answer_t *a);


/* queuectl_identify.c: fails if another application has the command's path */

queuectl_exit_e queuectl_identify(queuectl_t *q);

/*
 * queuectl_scope.c: makes q->project the project that the command really acts
 * on, and fails if another one is set.  Without a scope, that is NULL for logs.
 */

queuectl_exit_e queuectl_scope_apply(queuectl_t *q, const char *scope);

/* for a confirmation question; a proxy can hide the header that names it */
#define queuectl_scope_name(q)                                                \
    ((q)->project ? (q)->project : "this endpoint's project")


/* queuectl_error.c: says what went wrong and what to do next */

queuectl_exit_e queuectl_http_failed(queuectl_t *q, queuectl_answer_t *a);

/* the exit code for the status of a failed request */

queuectl_exit_e queuectl_error_status(long status);

/* rewrites the server's message if it is about the range of a given flag */

void queuectl_range_restate(queuectl_t *q, queuectl_buf_t *message);

/* the field that is to blame, where the answer names one */

int queuectl_http_blamed(queuectl_answer_t *a, queuectl_buf_t *field);


/* queuectl_full_names.c: rewrites the command's arguments and flags */

queuectl_exit_e queuectl_full_names_shorten(queuectl_t *q);


/* queuectl_path.c: /v1/organizations/ORG/projects/PROJECT and what follows */

void queuectl_path(queuectl_t *q, queuectl_buf_t *path, const char *kind,
    const char *name, const char *rest);

/* /v1/projects/PROJECT/KIND/NAME and what follows: the organization is the
   server's own */

void queuectl_topics_path(queuectl_t *q, queuectl_buf_t *path,
    const char *kind, const char *name, const char *rest);

/* adds the member "projects/PROJECT/KIND/NAME"; -1 if that is not UTF-8 */
int queuectl_topics_member(queuectl_t *q, queuectl_buf_t *object,
    const char *member, const char *kind, const char *name);

/* "?name=value", or "&" where there is one before; NULL for no value */

void queuectl_path_query(queuectl_buf_t *path, const char *name,
    const char *value);

/* a call without anything special; frees the path. A body of NULL is none */

queuectl_exit_e queuectl_call(queuectl_t *q, const char *method,
    queuectl_buf_t *path, queuectl_buf_t *body, queuectl_answer_t *a);

/* calls the first argument's resource, then notes "DONE NAME" unless NULL */

queuectl_exit_e queuectl_act(queuectl_t *q, queuectl_request_t *r,
    const char *done);

/* all items of a list, page by page; what is returned but QUEUECTL_OK ends it */

typedef queuectl_exit_e (*queuectl_item_pt)(queuectl_t *q,
    queuectl_span_t item, void *data);

queuectl_exit_e queuectl_list(queuectl_t *q, const char *kind,
    const char *filter, const char *value, queuectl_item_pt handler,
    void *data);

/* how the lists of an API have pages */

#define QUEUECTL_LIST_QUEEN     0x01    /* limit, after and next */
#define QUEUECTL_LIST_OPTIONAL  0x02    /* an empty list may not be there */
#define QUEUECTL_LIST_SILENT    0x04    /* no retries or error messages */

/* for details that the output can do without */
#define QUEUECTL_LIST_TRY       (QUEUECTL_LIST_OPTIONAL|QUEUECTL_LIST_SILENT)

/* replaces the token with the page's; fails if they are the same */

queuectl_exit_e queuectl_list_token(queuectl_span_t page, const char *member,
    queuectl_buf_t *token);

/* queuectl_list for any path, which it frees */

queuectl_exit_e queuectl_list_pages(queuectl_t *q, unsigned flags,
    queuectl_buf_t *path, const char *member, queuectl_item_pt handler,
    void *data);


#endif /* QUEUECTL_HTTP_H_INCLUDED_ */
