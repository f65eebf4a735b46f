
/* Messages on their way to a queue, a topic or a log. */

#ifndef QUEUECTL_SEND_H_INCLUDED_
#define QUEUECTL_SEND_H_INCLUDED_


#include "queuectl.h"
#include "queuectl_http.h"
#include "../text/queuectl_text.h"


#define QUEUECTL_LOAD_FLAGS                                                   \
    { "start-line", 0, QUEUECTL_NUMBER, "N", "Resume at this input line" },   \
    { "keep-going", 0, QUEUECTL_SWITCH, NULL, "Skip rejected lines" }


/* how an API takes them: the command has the flags file, lines, jsonl,
   start-line and keep-going */

typedef struct {
    queuectl_request_t  request;        /* its name is the first argument */

    const char         *single;         /* a flag that is not for lines */
    const char         *jsonl[9];       /* flags that --jsonl has no use for */

    const char         *before;         /* the objects of a body */
    size_t              batch;          /* so many at most */
    unsigned            bare:1;         /* one alone is a body, as it is */
    unsigned            blind:1;        /* a refusal may not say of which */
    unsigned            json:1;         /* bodies are JSON, unless --text */
    unsigned            always_jsonl:1; /* as if --jsonl were given */
    unsigned            whole:1;        /* --json prints whole responses */

    /* the object of a body (0), or of the line of that number */

    queuectl_exit_e   (*object)(queuectl_t *q, queuectl_span_t body,
                                long long line, queuectl_buf_t *object);

    const char         *stored;         /* the member of an answer that has
                                           them; NULL: it is the answer */

    /* whether one of these was there before; or NULL */

    int               (*duplicate)(queuectl_span_t item);

    /* seconds that a batch's Idempotency-Key lasts; NULL: it has none */

    long long         (*window)(queuectl_t *q);

    /* reports an unusual outcome of one of these; or NULL */

    void              (*notice)(queuectl_t *q, queuectl_span_t item);

    /* prints one stored message for people */

    void              (*print)(queuectl_span_t item);
} queuectl_sending_t;


/* queuectl_input.c: the second argument, a file or stdin; whole or in lines */

queuectl_exit_e queuectl_input(queuectl_t *q, const queuectl_sending_t *s);

/* whether the input is JSON, as opposed to bodies that are sent unchanged */

int queuectl_input_is_json(queuectl_t *q, const queuectl_sending_t *s);

/* whether an answer is one of so many messages that were stored; if so, it is
   printed (for people only if "shown") and its duplicates are counted */

queuectl_exit_e queuectl_input_stored(queuectl_t *q,
    const queuectl_sending_t *s, queuectl_answer_t *a, size_t n, int shown,
    long long *duplicates);

/* queuectl_load.c: each line of a file is one */

queuectl_exit_e queuectl_load(queuectl_t *q, const queuectl_sending_t *s,
    FILE *f);

/*
 * queuectl_unused.c: checks the fields of a line that are in neither list.
 * A misspelled applied field is an error, and any other gets one warning.
 */

queuectl_exit_e queuectl_unused_fields(queuectl_span_t object, long long line,
    const char *const *applied, const char *const *history);

/* whether the name is in a list that ends with NULL */

int queuectl_is_listed(queuectl_buf_t *name, const char *const *fields);


#endif /* QUEUECTL_SEND_H_INCLUDED_ */
