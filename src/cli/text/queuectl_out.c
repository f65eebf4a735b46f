
#include "queuectl_out.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>


static void queuectl_line(const char *format, va_list args);


void
queuectl_out_json(queuectl_span_t value)
{
    const char  *p, *last;

    /* some answers have no body */

    if (value.len == 0) {
        return;
    }

    p = value.data;
    last = p + value.len;

    if (memchr(p, '\n', value.len) == NULL && memchr(p, '\r', value.len) == NULL)
    {
        fwrite(p, 1, value.len, stdout);
        putchar('\n');
        return;
    }

    /* strings have no raw line ends: these are between values */

    for ( /* void */ ; p < last; p++) {
        putchar((*p == '\n' || *p == '\r') ? ' ' : *p);
    }

    putchar('\n');
}


void
queuectl_out_raw(queuectl_span_t value, int decode)
{
    queuectl_buf_t  text = { 0 };

    if (decode && queuectl_json_text(value, &text)) {
        value = queuectl_buf_span(&text);
    }

    fwrite(value.data, 1, value.len, stdout);
    putchar('\n');
    queuectl_buf_free(&text);
}


void
queuectl_out_object(queuectl_buf_t *object)
{
    queuectl_buf_text(object, "}");
    queuectl_out_json(queuectl_buf_span(object));
    queuectl_buf_free(object);
}


void
queuectl_out_safe(const char *text)
{
    queuectl_out_between(stdout, "", queuectl_span(text), "\n");
}


void
queuectl_out_between(FILE *out, const char *before, queuectl_span_t text,
    const char *after)
{
    queuectl_buf_t  line = { 0 };

    queuectl_buf_text(&line, before);
    queuectl_buf_safe(&line, text, 0);
    queuectl_buf_text(&line, after);

    fwrite(line.data, 1, line.len, out);
    queuectl_buf_free(&line);
}


void
queuectl_out_string(const char *before, queuectl_span_t string,
    const char *missing, const char *after)
{
    queuectl_buf_t  text = { 0 };

    queuectl_json_text(string, &text);
    queuectl_out_between(stdout, before,
                         queuectl_span(text.len ? text.data : missing), after);
    queuectl_buf_free(&text);
}


/* of the first failed flush; a write that failed earlier leaves none */

static int  queuectl_out_errno;


int
queuectl_out_written(void)
{
    if (fflush(stdout) != 0 && queuectl_out_errno == 0) {
        queuectl_out_errno = errno;
    }

    return !ferror(stdout);
}


queuectl_exit_e
queuectl_out_flush(void)
{
    static int  told;

    if (queuectl_out_written()) {
        return QUEUECTL_OK;
    }

    if (!told) {
        queuectl_error("cannot write: %s", queuectl_out_errno
                       ? strerror(queuectl_out_errno) : "some output was lost");
        told = 1;
    }

    return QUEUECTL_FAILED;
}


static void
queuectl_line(const char *format, va_list args)
{
    queuectl_buf_t  text = { 0 }, line = { 0 };

    queuectl_buf_vprint(&text, format, args);

    /* over what a bar has drawn */

    if (isatty(STDERR_FILENO)) {
        queuectl_buf_text(&line, "\r\033[K");
    }

    queuectl_buf_text(&line, "queuectl: ");
    queuectl_buf_safe(&line, queuectl_buf_span(&text), 1);
    queuectl_buf_text(&line, "\n");

    fflush(stdout);
    fwrite(line.data, 1, line.len, stderr);

    queuectl_buf_free(&line);
    queuectl_buf_free(&text);
}


void
queuectl_error(const char *format, ...)
{
    va_list  args;

    va_start(args, format);
    queuectl_line(format, args);
    va_end(args);
}


void
queuectl_note(queuectl_t *q, const char *format, ...)
{
    va_list  args;

    if (q->quiet) {
        return;
    }

    va_start(args, format);
    queuectl_line(format, args);
    va_end(args);
}


int
queuectl_required(queuectl_span_t response, const char *name,
    queuectl_span_t *value)
{
    if (!queuectl_json_member(response, name, value)) {
        queuectl_error("the response has no \"%s\" field", name);
    }

    return value->len != 0;
}


queuectl_exit_e
queuectl_confirm(queuectl_t *q, const char *format, ...)
{
    char            answer[16];
    va_list         args;
    queuectl_buf_t  question = { 0 };

    if (queuectl_given(q, "yes")) {
        return QUEUECTL_OK;
    }

    if (!isatty(STDIN_FILENO)) {
        return queuectl_usage(q, "cannot ask for confirmation without a "
                                 "terminal; pass --yes");
    }

    va_start(args, format);
    queuectl_buf_vprint(&question, format, args);
    va_end(args);

    queuectl_out_between(stderr, "", queuectl_buf_span(&question), " [y/N] ");
    queuectl_buf_free(&question);

    if (fgets(answer, sizeof(answer), stdin) == NULL
        || (strcasecmp(answer, "y\n") != 0 && strcasecmp(answer, "yes\n") != 0))
    {
        queuectl_error("cancelled");
        return queuectl_interrupts() ? QUEUECTL_INTERRUPTED : QUEUECTL_FAILED;
    }

    return QUEUECTL_OK;
}


const char *
queuectl_shown(const cJSON *object, const char *name)
{
    const cJSON  *item;

    item = cJSON_GetObjectItemCaseSensitive(object, name);

    return cJSON_IsString(item) ? item->valuestring : "-";
}


long long
queuectl_shown_number(const cJSON *object, const char *name)
{
    const cJSON  *item;

    item = cJSON_GetObjectItemCaseSensitive(object, name);

    /* beyond that no conversion is defined */

    if (!cJSON_IsNumber(item) || item->valuedouble < -9e15
        || item->valuedouble > 9e15)
    {
        return 0;
    }

    return (long long) item->valuedouble;
}
