
/* A file of lines, in batches; after a failure it is known which line it was. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "queuectl_send.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>


/* nginx' own client_max_body_size is 1m: a batch stays below it */

#define QUEUECTL_LOAD_BYTES  (768 * 1024)


typedef struct {
    const queuectl_sending_t  *sending;

    queuectl_buf_t      *objects;
    long long           *lines;
    size_t               n;
    size_t               most;          /* of a batch that the server takes */
    size_t               bytes;
    long long            line;          /* the one that was read last */
    long long            next;          /* the first that is not stored */
    long long            sent;
    long long            duplicates;    /* of those that are sent */
    long long            failed;
    int                  unsure;        /* the last batch may be stored */
    long long            read;          /* bytes of the file */
    queuectl_progress_t  progress;
} queuectl_load_t;


static queuectl_exit_e queuectl_load_lines(queuectl_t *q, queuectl_load_t *l,
    FILE *f);
static queuectl_exit_e queuectl_load_line(queuectl_t *q, queuectl_load_t *l,
    queuectl_span_t line);
static queuectl_exit_e queuectl_load_send(queuectl_t *q, queuectl_load_t *l);
static queuectl_exit_e queuectl_load_stored(queuectl_t *q, queuectl_load_t *l,
    size_t n, queuectl_answer_t *a);
static void queuectl_load_write(queuectl_load_t *l, size_t n,
    queuectl_buf_t *body);
static size_t queuectl_load_blamed(size_t n, queuectl_answer_t *a);
static queuectl_exit_e queuectl_load_failed(queuectl_t *q, queuectl_load_t *l,
    size_t n, queuectl_answer_t *a);
static void queuectl_load_unknown(queuectl_load_t *l, size_t n);
static void queuectl_load_drop(queuectl_load_t *l, size_t i, size_t n);
static void queuectl_load_end(queuectl_t *q, queuectl_load_t *l,
    queuectl_exit_e rc);


queuectl_exit_e
queuectl_load(queuectl_t *q, const queuectl_sending_t *s, FILE *f)
{
    struct stat      st;
    queuectl_load_t  l = { .sending = s, .most = s->batch };
    queuectl_exit_e  rc;

    l.objects = queuectl_alloc(s->batch * sizeof(queuectl_buf_t));
    l.lines = queuectl_alloc(s->batch * sizeof(long long));
    l.next = queuectl_number(q, "start-line", 1);

    queuectl_progress_init(q, &l.progress, "messages",
        fstat(fileno(f), &st) == 0 && S_ISREG(st.st_mode) ? st.st_size : 0);

    rc = queuectl_load_lines(q, &l, f);

    if (rc == QUEUECTL_OK && l.n) {
        rc = queuectl_load_send(q, &l);
    }

    if (rc == QUEUECTL_OK && l.failed) {
        rc = QUEUECTL_FAILED;
    }

    queuectl_load_end(q, &l, rc);

    queuectl_load_drop(&l, 0, l.n);
    free(l.objects);
    free(l.lines);

    return rc;
}


static queuectl_exit_e
queuectl_load_lines(queuectl_t *q, queuectl_load_t *l, FILE *f)
{
    long long          start;
    queuectl_exit_e    rc;
    queuectl_span_t    span;
    queuectl_reader_t  reader;

    rc = QUEUECTL_OK;
    start = l->next;

    queuectl_reader_init(&reader, f, queuectl_text(q, "file"),
                         queuectl_input_is_json(q, l->sending)
                         ? QUEUECTL_READ_TRIMMED : QUEUECTL_READ_BODIES);

    while (rc == QUEUECTL_OK && queuectl_reader_next(&reader)) {
        l->line = reader.number;
        l->read = reader.offset;

        span = (queuectl_span_t) { reader.line, reader.len };

        if (l->line >= start) {
            rc = queuectl_load_line(q, l, span);
        }

        if (queuectl_interrupts()) {
            rc = QUEUECTL_INTERRUPTED;
        }
    }

    l->line = reader.number;
    l->read = reader.offset;

    return queuectl_reader_end(&reader, rc);
}


static queuectl_exit_e
queuectl_load_line(queuectl_t *q, queuectl_load_t *l, queuectl_span_t line)
{
    queuectl_buf_t   object = { 0 };
    queuectl_exit_e  rc;

    rc = l->sending->object(q, line, l->line, &object);

    if (rc != QUEUECTL_OK) {
        queuectl_buf_free(&object);

        if (rc == QUEUECTL_USAGE) {
            return rc;
        }

        queuectl_error("line %lld was not sent", l->line);
        l->failed++;

        if (queuectl_given(q, "keep-going")) {
            return QUEUECTL_OK;
        }

        /* those before it are, so that one may go on with it */

        rc = l->n ? queuectl_load_send(q, l) : QUEUECTL_OK;
        l->next = l->line;

        return rc ? rc : QUEUECTL_FAILED;
    }

    if (l->n && l->bytes + object.len > QUEUECTL_LOAD_BYTES) {
        rc = queuectl_load_send(q, l);

        if (rc != QUEUECTL_OK) {
            queuectl_buf_free(&object);
            return rc;
        }
    }

    l->objects[l->n] = object;
    l->lines[l->n++] = l->line;
    l->bytes += object.len;

    return l->n == l->sending->batch ? queuectl_load_send(q, l) : QUEUECTL_OK;
}


static void
queuectl_load_write(queuectl_load_t *l, size_t n, queuectl_buf_t *body)
{
    size_t  i;

    queuectl_buf_clear(body);
    queuectl_buf_text(body, l->sending->before);

    for (i = 0; i < n; i++) {
        queuectl_buf_text(body, i ? "," : "");
        queuectl_buf_add(body, l->objects[i].data, l->objects[i].len);
    }

    queuectl_buf_text(body, "]}");
}


/* sends the batch, or what is left of it without a line, in parts if need be */

static queuectl_exit_e
queuectl_load_send(queuectl_t *q, queuectl_load_t *l)
{
    size_t              n, most;
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_answer_t   a;
    queuectl_request_t  r = l->sending->request;

    r.name = q->arguments[0];
    r.body = &body;
    r.patient = 1;
    r.once = (l->sending->window != NULL);

    rc = QUEUECTL_OK;
    most = l->most;

    while (rc == QUEUECTL_OK && l->n) {
        n = l->n < most ? l->n : most;

        queuectl_load_write(l, n, &body);
        r.divisible = n > 1;

        rc = queuectl_http_send(q, &r, &a);

        if (rc == QUEUECTL_OK) {
            rc = queuectl_load_stored(q, l, n, &a);

        } else if (a.status == 413 && n > 1) {
            l->most = most = n / 2;
            rc = QUEUECTL_OK;

        } else if (n > 1
                   && (queuectl_http_queue_full(&a)
                       || (a.status == 400 && l->sending->blind
                           && queuectl_load_blamed(n, &a) == n)))
        {
            most = n / 2;
            rc = QUEUECTL_OK;

        } else {
            rc = queuectl_load_failed(q, l, n, &a);
            most = l->most;
        }

        queuectl_http_free(&a);
    }

    l->bytes = 0;
    queuectl_buf_free(&body);
    queuectl_progress(&l->progress, l->read, l->sent);

    return rc;
}


static queuectl_exit_e
queuectl_load_stored(queuectl_t *q, queuectl_load_t *l, size_t n,
    queuectl_answer_t *a)
{
    long long  duplicates = 0;

    if (queuectl_input_stored(q, l->sending, a, n, 0, &duplicates)) {
        queuectl_load_unknown(l, n);
        return QUEUECTL_FAILED;
    }

    /* if a retry finds its own batch, those are no duplicates in the input */

    if (!a->unsure_since || !l->sending->window) {
        l->duplicates += duplicates;

    } else if (duplicates < (long long) n
               && time(NULL) - a->unsure_since >= l->sending->window(q))
    {
        queuectl_error("warning: lines %lld to %lld may have been stored "
                       "twice, because their retry came after the queue's "
                       "deduplication window", l->lines[0], l->lines[n - 1]);
    }

    l->sent += (long long) n;
    l->next = l->lines[n - 1] + 1;
    queuectl_load_drop(l, 0, n);

    return QUEUECTL_OK;
}


/* which one of so many it is, by "messages[3].body", or their number */

static size_t
queuectl_load_blamed(size_t n, queuectl_answer_t *a)
{
    size_t           i;
    unsigned long    at;
    char            *end;
    queuectl_buf_t   field = { 0 };

    static const char  before[] = "messages[";

    i = n;

    if (a->status == 400 && queuectl_http_blamed(a, &field)
        && field.len > sizeof(before)
        && memcmp(field.data, before, sizeof(before) - 1) == 0)
    {
        at = strtoul(field.data + sizeof(before) - 1, &end, 10);

        if (*end == ']' && at < n) {
            i = at;
        }
    }

    queuectl_buf_free(&field);

    return i;
}


static queuectl_exit_e
queuectl_load_failed(queuectl_t *q, queuectl_load_t *l, size_t n,
    queuectl_answer_t *a)
{
    size_t           i;
    queuectl_exit_e  rc;

    rc = queuectl_http_failed(q, a);

    /* an invalid flag would make every other line fail too */

    if (rc == QUEUECTL_USAGE) {
        return rc;
    }

    i = queuectl_load_blamed(n, a);

    /* the line itself, where the batch is one line and is refused as such */

    if (i == n && n == 1 && (a->status == 400 || a->status == 413)) {
        i = 0;
    }

    if (i < n) {
        queuectl_error("line %lld was rejected", l->lines[i]);
        l->failed++;

        if (queuectl_given(q, "keep-going")) {
            queuectl_load_drop(l, i, 1);
            return QUEUECTL_OK;
        }

        return rc;
    }

    /* no answer, or none that says whether they were stored */

    if (a->unsure_since) {
        queuectl_load_unknown(l, n);
    }

    return rc;
}


static void
queuectl_load_unknown(queuectl_load_t *l, size_t n)
{
    queuectl_error("lines %lld to %lld may or may not have been stored",
                   l->lines[0], l->lines[n - 1]);
    l->unsure = 1;
}


static void
queuectl_load_drop(queuectl_load_t *l, size_t i, size_t n)
{
    size_t  j;

    for (j = i; j < i + n; j++) {
        queuectl_buf_free(&l->objects[j]);
    }

    l->n -= n;

    memmove(&l->objects[i], &l->objects[i + n],
            (l->n - i) * sizeof(queuectl_buf_t));
    memmove(&l->lines[i], &l->lines[i + n], (l->n - i) * sizeof(long long));
}


static void
queuectl_load_end(queuectl_t *q, queuectl_load_t *l, queuectl_exit_e rc)
{
    queuectl_progress_end(&l->progress);

    if (rc == QUEUECTL_OK || queuectl_given(q, "keep-going")) {
        queuectl_note(q, "%lld %s sent, %lld %s rejected", l->sent,
                      l->sent == 1 ? "message" : "messages", l->failed,
                      l->failed == 1 ? "line" : "lines");
    }

    if (l->duplicates) {
        queuectl_note(q, l->duplicates == 1
                      ? "%lld duplicate message was not stored again"
                      : "%lld duplicate messages were not stored again",
                      l->duplicates);
    }

    if (rc == QUEUECTL_OK || (rc == QUEUECTL_USAGE && l->sent == 0)
        || (rc == QUEUECTL_FAILED && queuectl_given(q, "keep-going")))
    {
        return;
    }

    if (l->sent == 0 && l->unsure) {
        queuectl_error("no message was confirmed");

    } else if (l->sent == 0) {
        queuectl_error("nothing was sent");

    } else {
        queuectl_error("%lld %s sent; resume with --start-line %lld", l->sent,
                       l->sent == 1 ? "message" : "messages",
                       l->n ? l->lines[0] : l->next);
    }
}
