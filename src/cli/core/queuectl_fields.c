
/* What flags say, as members of JSON. */

#include "queuectl_fields.h"
#include "queuectl_http.h"

#include <string.h>


static queuectl_exit_e queuectl_field(queuectl_t *q, const queuectl_field_t *f,
    queuectl_buf_t *object);


static queuectl_exit_e
queuectl_field(queuectl_t *q, const queuectl_field_t *f, queuectl_buf_t *object)
{
    int              on;
    const char      *text;
    queuectl_buf_t   utc = { 0 };

    text = queuectl_text(q, f->flag);

    switch (f->kind) {

    case QUEUECTL_FIELD_NUMBER:
        queuectl_buf_member_number(object, f->member,
                                   queuectl_number(q, f->flag, 0));
        return QUEUECTL_OK;

    case QUEUECTL_FIELD_DURATION:
        queuectl_buf_member(object, f->member);
        queuectl_buf_print(object, "\"%llds\"", queuectl_number(q, f->flag, 0));
        return QUEUECTL_OK;

    case QUEUECTL_FIELD_SWITCH:
        queuectl_buf_member_json(object, f->member, "true");
        return QUEUECTL_OK;

    case QUEUECTL_FIELD_ON_OFF:
        if (!queuectl_fields_on_off(text, &on)) {
            return queuectl_usage(q, "--%s %s: expected on or off", f->flag,
                                  text);
        }

        queuectl_buf_member_json(object, f->member, on ? "true" : "false");
        return QUEUECTL_OK;

    case QUEUECTL_FIELD_TOPIC:
        if (queuectl_topics_member(q, object, f->member, "topics", text) == -1)
        {
            return queuectl_usage(q, "--%s is not UTF-8", f->flag);
        }

        return QUEUECTL_OK;

    case QUEUECTL_FIELD_TIMESTAMP:
        if (!queuectl_buf_timestamp(&utc, text)) {
            /* the server reports what is wrong with it */
            return queuectl_fields_text(q, f->flag, f->member, object);
        }

        queuectl_buf_member_text(object, f->member, utc.data);
        queuectl_buf_free(&utc);
        return QUEUECTL_OK;

    default:
        return queuectl_fields_text(q, f->flag, f->member, object);
    }
}


queuectl_exit_e
queuectl_fields(queuectl_t *q, const queuectl_field_t *fields,
    const char *member, const char *none, queuectl_buf_t *object,
    queuectl_buf_t *mask)
{
    int                      any;
    queuectl_exit_e          rc;
    const queuectl_field_t  *field;

    any = 0;

    for (field = fields; field->flag; field++) {
        if (!queuectl_given(q, field->flag)) {
            continue;
        }

        if (none && queuectl_given(q, none)) {
            return queuectl_usage(q, "--%s and --%s cannot be combined",
                                  field->flag, none);
        }

        if (member && !any) {
            queuectl_buf_member_json(object, member, "{");
        }

        any = 1;
        queuectl_fields_mask(mask, member, field->member);
        rc = queuectl_field(q, field, object);

        if (rc != QUEUECTL_OK) {
            return rc;
        }
    }

    if (member && any) {
        queuectl_buf_text(object, "}");
    }

    if (none && queuectl_given(q, none)) {
        queuectl_fields_mask(mask, NULL, member ? member : fields->member);
    }

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_fields_text(queuectl_t *q, const char *flag, const char *member,
    queuectl_buf_t *object)
{
    const char  *text = queuectl_text(q, flag);

    if (text && queuectl_buf_member_text(object, member, text) == -1) {
        return queuectl_usage(q, "--%s is not UTF-8", flag);
    }

    return QUEUECTL_OK;
}


int
queuectl_fields_on_off(const char *text, int *on)
{
    *on = strcmp(text, "on") == 0;

    return *on || strcmp(text, "off") == 0;
}


void
queuectl_fields_mask(queuectl_buf_t *mask, const char *object,
    const char *member)
{
    if (mask) {
        queuectl_buf_print(mask, "%s%s%s%s", mask->len ? "," : "",
                           object ? object : "", object ? "." : "", member);
    }
}


queuectl_exit_e
queuectl_fields_pairs(queuectl_t *q, const char *flag, const char *member,
    queuectl_buf_t *object)
{
    int                any;
    size_t             i;
    const char        *value;
    queuectl_given_t  *given;

    any = 0;

    for (i = 0; i < q->ngiven; i++) {
        given = &q->given[i];

        if (strcmp(given->flag->name, flag) != 0) {
            continue;
        }

        value = strchr(given->text, '=');

        if (value == NULL || value == given->text) {
            return queuectl_usage(q, "--%s %s: expected NAME=VALUE", flag,
                                  given->text);
        }

        if (!any) {
            queuectl_buf_member_json(object, member, "{");
        }

        any = 1;

        if (queuectl_buf_pair(object, given->text, value - given->text,
                              queuectl_span(value + 1)) == -1)
        {
            return queuectl_usage(q, "--%s is not UTF-8", flag);
        }
    }

    queuectl_buf_text(object, any ? "}" : "");

    return QUEUECTL_OK;
}
