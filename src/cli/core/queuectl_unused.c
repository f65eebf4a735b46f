
/* Reports the fields of an input line that a command does not send. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_send.h"

#include <ctype.h>
#include <string.h>


/* limits the warnings about a file in which each line has other names */
#define QUEUECTL_UNUSED_WARNINGS  100


static queuectl_strings_t  queuectl_unused_reported;


int
queuectl_is_listed(queuectl_buf_t *name, const char *const *fields)
{
    for ( /* void */ ; *fields; fields++) {
        if (name->len == strlen(*fields) && strcmp(name->data, *fields) == 0) {
            return 1;
        }
    }

    return 0;
}


/* "deliver_at" and "Deliver At" are spellings of "deliverAt" */

static int
queuectl_unused_is_spelling(const char *name, const char *field)
{
    for ( /* void */ ; *name; name++) {
        if (strchr("_- ", *name) == NULL
            && tolower((unsigned char) *name)
               != tolower((unsigned char) *field++))
        {
            return 0;
        }
    }

    return *field == '\0';
}


static queuectl_exit_e
queuectl_unused_report(queuectl_buf_t *name, long long line,
    const char *const *applied)
{
    size_t               i;
    queuectl_buf_t       list = { 0 };
    queuectl_strings_t  *reported = &queuectl_unused_reported;

    for (i = 0; applied[i]; i++) {
        if (queuectl_unused_is_spelling(name->data, applied[i])) {
            queuectl_error("unknown field \"%s\"; rename it to \"%s\"",
                           name->data, applied[i]);
            return QUEUECTL_FAILED;
        }
    }

    if (reported->n == QUEUECTL_UNUSED_WARNINGS
        || queuectl_strings_find(reported, name->data) < reported->n)
    {
        return QUEUECTL_OK;
    }

    queuectl_strings_add(reported, queuectl_span(name->data));

    for (i = 0; applied[i]; i++) {
        queuectl_buf_print(&list, "%s%s", i ? ", " : "", applied[i]);
    }

    queuectl_error("warning: ignoring the unknown field \"%s\", first on line "
                   "%lld. Known fields: %s", name->data, line, list.data);
    queuectl_buf_free(&list);

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_unused_fields(queuectl_span_t object, long long line,
    const char *const *applied, const char *const *history)
{
    queuectl_buf_t   text = { 0 };
    queuectl_exit_e  rc;
    queuectl_span_t  name = { 0 }, value;

    rc = QUEUECTL_OK;

    while (!rc && queuectl_json_next_member(object, &name, &value)) {
        queuectl_buf_clear(&text);
        queuectl_json_text(name, &text);

        if (!queuectl_json_is_null(value)
            && !queuectl_is_listed(&text, applied)
            && !queuectl_is_listed(&text, history))
        {
            rc = queuectl_unused_report(&text, line, applied);
        }
    }

    queuectl_buf_free(&text);

    return rc;
}
