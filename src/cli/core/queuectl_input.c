
/* Where messages to be sent come from; one that is no line is sent here. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "queuectl_send.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>


static queuectl_exit_e queuectl_input_flags(queuectl_t *q,
    const queuectl_sending_t *s);
static queuectl_exit_e queuectl_input_whole(queuectl_t *q,
    const queuectl_sending_t *s, FILE *f);
static queuectl_exit_e queuectl_input_read(FILE *f, queuectl_buf_t *body);
static queuectl_exit_e queuectl_input_one(queuectl_t *q,
    const queuectl_sending_t *s, queuectl_span_t message);


queuectl_exit_e
queuectl_input(queuectl_t *q, const queuectl_sending_t *s)
{
    FILE             *f;
    const char       *file;
    queuectl_exit_e   rc;

    if (q->narguments == 2 && strcmp(q->arguments[1], "-") == 0) {
        q->narguments = 1;
    }

    rc = queuectl_input_flags(q, s);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    if (q->narguments == 2) {
        return queuectl_input_one(q, s, queuectl_span(q->arguments[1]));
    }

    file = queuectl_text(q, "file");

    if (file && strcmp(file, "-") != 0) {
        f = fopen(file, "re");

        if (f == NULL) {
            queuectl_error("%s: %s", file, strerror(errno));
            return QUEUECTL_FAILED;
        }

    } else {
        f = stdin;

        if (isatty(STDIN_FILENO)) {
            queuectl_note(q, "reading from the terminal; press Ctrl-D to "
                             "finish");
        }
    }

    if (s->always_jsonl || queuectl_given(q, "lines")
        || queuectl_given(q, "jsonl"))
    {
        rc = queuectl_load(q, s, f);

    } else {
        rc = queuectl_input_whole(q, s, f);
    }

    if (f != stdin) {
        fclose(f);
    }

    return rc;
}


static queuectl_exit_e
queuectl_input_flags(queuectl_t *q, const queuectl_sending_t *s)
{
    int     lines;
    size_t  i;

    static const char *const  many[] = { "start-line", "keep-going", NULL };

    lines = s->always_jsonl || queuectl_given(q, "lines")
            || queuectl_given(q, "jsonl");

    if (q->narguments == 2 && (lines || queuectl_given(q, "file"))) {
        return queuectl_usage(q, "a body argument and %s cannot be combined",
                              lines ? "--lines or --jsonl" : "--file");
    }

    if (lines && s->single && queuectl_given(q, s->single)) {
        return queuectl_usage(q, "--%s applies to a single message, not to "
                                 "--lines or --jsonl", s->single);
    }

    for (i = 0; queuectl_given(q, "jsonl") && s->jsonl[i]; i++) {
        if (queuectl_given(q, s->jsonl[i])) {
            return queuectl_usage(q, "--jsonl and --%s cannot be combined",
                                  s->jsonl[i]);
        }
    }

    for (i = 0; !lines && many[i]; i++) {
        if (queuectl_given(q, many[i])) {
            return queuectl_usage(q, "--%s requires --lines or --jsonl",
                                  many[i]);
        }
    }

    return QUEUECTL_OK;
}


int
queuectl_input_is_json(queuectl_t *q, const queuectl_sending_t *s)
{
    return s->always_jsonl || queuectl_given(q, "jsonl")
           || (s->json && !queuectl_given(q, "text"));
}


static queuectl_exit_e
queuectl_input_whole(queuectl_t *q, const queuectl_sending_t *s, FILE *f)
{
    queuectl_buf_t   message = { 0 };
    queuectl_exit_e  rc;

    rc = queuectl_input_is_json(q, s)
         ? queuectl_reader_all(f, queuectl_text(q, "file"),
                               QUEUECTL_READ_DOCUMENT, &message)
         : queuectl_input_read(f, &message);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_input_one(q, s, queuectl_buf_span(&message));
    }

    queuectl_buf_free(&message);

    return rc;
}


static queuectl_exit_e
queuectl_input_read(FILE *f, queuectl_buf_t *body)
{
    char    part[65536];
    size_t  n;

    do {
        n = fread(part, 1, sizeof(part), f);
        queuectl_buf_add(body, part, n);
    } while (n == sizeof(part));

    /* Ctrl-C ends a read as well */

    if (queuectl_interrupts()) {
        return QUEUECTL_INTERRUPTED;
    }

    if (ferror(f)) {
        queuectl_error("cannot read: %s", strerror(errno));
        return QUEUECTL_FAILED;
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_input_one(queuectl_t *q, const queuectl_sending_t *s,
    queuectl_span_t message)
{
    long long           duplicates = 0;
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a = { 0 };
    queuectl_request_t  r = s->request;

    r.name = q->arguments[0];
    r.body = &body;

    queuectl_buf_text(&body, s->bare ? "" : s->before);
    rc = s->object(q, message, 0, &body);
    queuectl_buf_text(&body, s->bare ? "" : "]}");

    rc = rc ? rc : queuectl_http_call(q, &r, &a);
    rc = rc ? rc : queuectl_input_stored(q, s, &a, 1, 1, &duplicates);

    queuectl_http_free(&a);
    queuectl_buf_free(&body);

    return rc;
}


/* others than the API may answer 200, to whatever is sent */

queuectl_exit_e
queuectl_input_stored(queuectl_t *q, const queuectl_sending_t *s,
    queuectl_answer_t *a, size_t n, int shown, long long *duplicates)
{
    size_t           i = 0;
    queuectl_span_t  items, item = { 0 };

    items = s->stored ? queuectl_json_get(a->json, s->stored) : a->json;

    while (queuectl_json_next(items, &item)) {
        i++;
    }

    if (i != n) {
        queuectl_error("the response lists %zu messages instead of %zu; they "
                       "may or may not have been stored", i, n);
        return QUEUECTL_FAILED;
    }

    if (q->json && s->whole) {
        queuectl_out_json(a->json);
    }

    for (item.data = NULL; queuectl_json_next(items, &item); /* void */) {
        *duplicates += s->duplicate && s->duplicate(item);

        if (q->json && !s->whole) {
            queuectl_out_json(item);

        } else if (!q->json && shown) {
            s->print(item);
        }

        if (s->notice) {
            s->notice(q, item);
        }
    }

    return QUEUECTL_OK;
}
