
/* Calls of the Queen API, and what its files share. */

#include "queuectl_logs.h"
#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"

#include <stdarg.h>
#include <string.h>


void
queuectl_logs_path(queuectl_buf_t *path, ...)
{
    int          name;
    va_list      args;
    const char  *text;

    memset(path, 0, sizeof(queuectl_buf_t));
    queuectl_buf_text(path, "/api/v1/");

    va_start(args, path);
    name = 0;

    while ((text = va_arg(args, const char *)) != NULL) {
        if (name) {
            queuectl_buf_url(path, text);

        } else {
            queuectl_buf_text(path, text);
        }

        name = !name;
    }

    va_end(args);
}


queuectl_exit_e
queuectl_logs_do(queuectl_t *q, const char *method, queuectl_buf_t *path,
    queuectl_buf_t *body)
{
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    rc = queuectl_call(q, method, path, body, &a);

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);
    }

    queuectl_http_free(&a);

    return rc;
}


queuectl_exit_e
queuectl_logs_member(queuectl_t *q, const char *flag,
    queuectl_span_t otherwise, const char *member, queuectl_buf_t *object)
{
    if (!queuectl_given(q, flag)) {
        queuectl_json_copy(otherwise, member, object);
    }

    return queuectl_fields_text(q, flag, member, object);
}


void
queuectl_logs_cell(queuectl_table_t *t, queuectl_span_t object,
    const char *name)
{
    queuectl_buf_t   text = { 0 };
    queuectl_span_t  value;

    if (queuectl_json_member(object, name, &value)
        && !queuectl_json_text(value, &text)
        && !(value.len == 4 && memcmp(value.data, "null", 4) == 0))
    {
        queuectl_buf_add(&text, value.data, value.len);
    }

    queuectl_table_add(t, text.len ? text.data : "-");
    queuectl_buf_free(&text);
}


void
queuectl_logs_seconds(queuectl_table_t *t, queuectl_span_t object,
    const char *name)
{
    long long  seconds;

    /* options are as they were written, perhaps as 1e3 */

    if (queuectl_json_member_number(object, name, &seconds)) {
        queuectl_table_seconds(t, seconds);

    } else {
        queuectl_logs_cell(t, object, name);
    }
}


void
queuectl_logs_field(queuectl_table_t *t, const char *label,
    queuectl_span_t object, const char *name)
{
    queuectl_table_add(t, label);
    queuectl_logs_cell(t, object, name);
}


const char *
queuectl_logs_api_group(const char *typed)
{
    return typed && strcmp(typed, QUEUECTL_LOGS_NO_GROUP) == 0
           ? QUEUECTL_LOGS_QUEUE_MODE : typed;
}


const char *
queuectl_logs_shown_group(const char *name)
{
    return name && strcmp(name, QUEUECTL_LOGS_QUEUE_MODE) == 0
           ? QUEUECTL_LOGS_NO_GROUP : name;
}
