
#include "queuectl_settle.h"
#include "queuectl_http.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>


typedef struct {
    const queuectl_settling_t  *how;
    void                       *data;
    int                         shown;
    queuectl_table_t            table;
} queuectl_settle_t;


/* those that are not acknowledged for one reason: a lease is over for all of them */

typedef struct {
    size_t                      n;
    queuectl_buf_t              why;
} queuectl_settle_lost_t;


static queuectl_exit_e queuectl_settle_results(queuectl_t *q,
    queuectl_settle_t *s, size_t from, size_t n, queuectl_span_t answer);
static void queuectl_settle_lose(queuectl_settle_lost_t *lost, const char *why);
static void queuectl_settle_lost(queuectl_settle_lost_t *lost);


queuectl_exit_e
queuectl_settle_check_stdout(queuectl_t *q)
{
    struct stat  output;

    if (queuectl_given(q, "yes")
        || (fstat(STDOUT_FILENO, &output) == 0
            && !S_ISFIFO(output.st_mode) && !S_ISSOCK(output.st_mode)))
    {
        return QUEUECTL_OK;
    }

    return queuectl_usage(q, "stdout is a pipe or a socket, so acknowledged "
                             "messages would be lost if its reader fails; "
                             "write to a file, or pass --yes");
}


queuectl_exit_e
queuectl_settle(queuectl_t *q, const queuectl_settling_t *how, void *data,
    size_t n, int shown)
{
    size_t               from, count, most;
    const char          *headings[] = { "RESULT", how->heading };
    queuectl_buf_t       body = { 0 };
    queuectl_exit_e      rc, worst;
    queuectl_answer_t    a;
    queuectl_settle_t    s = { .how = how, .data = data, .shown = shown };
    queuectl_request_t   r = { .method = "POST", .path = how->path };

    queuectl_table_init(&s.table, headings, 2);

    r.body = &body;
    r.public = how->public;

    /* what has been printed is not to come again because of a Ctrl-C */

    r.finish = !shown;
    r.patient = !shown;

    rc = worst = QUEUECTL_OK;
    most = n;

    for (from = 0; from < n && rc <= QUEUECTL_FAILED; from += count) {
        queuectl_buf_clear(&body);
        count = how->write(data, from, most, &body);

        rc = queuectl_http_send(q, &r, &a);

        if (rc == QUEUECTL_OK) {
            rc = queuectl_settle_results(q, &s, from, count, a.json);

        } else if (a.status == 413 && count > 1) {
            most = count / 2;
            count = 0;
            rc = QUEUECTL_OK;

        } else {
            rc = queuectl_http_failed(q, &a);
        }

        worst = rc ? rc : worst;
        queuectl_http_free(&a);
    }

    queuectl_table_end(q, &s.table);

    queuectl_buf_free(&body);

    return worst;
}


queuectl_exit_e
queuectl_settle_check(queuectl_t *q, const queuectl_settling_t *how, void *data,
    size_t n, queuectl_span_t answer)
{
    queuectl_settle_t  s = { .how = how, .data = data };

    return queuectl_settle_results(q, &s, 0, n, answer);
}


static queuectl_exit_e
queuectl_settle_results(queuectl_t *q, queuectl_settle_t *s, size_t from,
    size_t n, queuectl_span_t answer)
{
    size_t                  i;
    queuectl_exit_e         rc;
    queuectl_span_t         results, item = { 0 };
    queuectl_settled_t      settled;
    queuectl_settle_lost_t  lost = { 0 };

    results = s->how->member ? queuectl_json_get(answer, s->how->member)
                             : answer;
    rc = QUEUECTL_OK;

    for (i = from; i < from + n; i++) {
        if (!queuectl_json_next(results, &item)) {
            queuectl_error("the response has too few results");
            rc = QUEUECTL_FAILED;
            break;
        }

        memset(&settled, 0, sizeof(queuectl_settled_t));
        s->how->result(s->data, i, item, &settled);

        if (s->shown && q->json) {
            queuectl_out_json(item);

        } else if (s->shown) {
            queuectl_table_row(&s->table, settled.result.data,
                               queuectl_buf_span(&settled.name).data);

        } else if (settled.failed) {
            queuectl_settle_lose(&lost, settled.why ? settled.why
                                                    : settled.result.data);
        }

        rc = settled.failed ? QUEUECTL_FAILED : rc;

        queuectl_buf_free(&settled.result);
        queuectl_buf_free(&settled.name);
    }

    queuectl_settle_lost(&lost);
    queuectl_buf_free(&lost.why);

    return rc;
}


static void
queuectl_settle_lose(queuectl_settle_lost_t *lost, const char *why)
{
    if (lost->n && strcmp(lost->why.data, why) != 0) {
        queuectl_settle_lost(lost);
    }

    queuectl_buf_clear(&lost->why);
    queuectl_buf_text(&lost->why, why);
    lost->n++;
}


/* after a second try they may be acknowledged all the same, by the first one */

static void
queuectl_settle_lost(queuectl_settle_lost_t *lost)
{
    if (lost->n) {
        queuectl_error("%zu %s may be redelivered: %s", lost->n,
                       lost->n == 1 ? "message" : "messages", lost->why.data);
        lost->n = 0;
    }
}


queuectl_exit_e
queuectl_settle_printed(queuectl_exit_e rc, queuectl_exit_e settled)
{
    if (settled > QUEUECTL_FAILED) {
        queuectl_error("some printed messages were not acknowledged and will "
                       "be redelivered");
    }

    return settled ? settled : rc;
}
