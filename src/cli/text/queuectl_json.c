
#include "queuectl_json.h"

#include "../../base/json/ngx_queues_base_json.h"

#include <ctype.h>
#include <string.h>


static int queuectl_json_step(queuectl_span_t container, int first,
    queuectl_span_t *name, queuectl_span_t *value);


int
queuectl_json_check(queuectl_span_t text)
{
    ngx_str_t                      raw = { text.len, (u_char *) text.data };
    const char                    *error;
    ngx_queues_base_json_value_t   value;

    return ngx_queues_base_json_parse(&raw, &value, &error) == NGX_OK ? 0 : -1;
}


queuectl_span_t
queuectl_json_value(queuectl_span_t text)
{
    while (isspace((u_char) text.data[0])) {
        text.data++;
        text.len--;
    }

    while (isspace((u_char) text.data[text.len - 1])) {
        text.len--;
    }

    return text;
}


int
queuectl_json_is_object(queuectl_span_t value)
{
    return value.len && value.data[0] == '{';
}


int
queuectl_json_is_string(queuectl_span_t value)
{
    return value.len && value.data[0] == '"';
}


int
queuectl_json_is_null(queuectl_span_t value)
{
    return value.len == 0 || value.data[0] == 'n';
}


int
queuectl_json_equals(queuectl_span_t string, const char *text)
{
    int             equal;
    queuectl_buf_t  decoded = { 0 };

    equal = queuectl_json_text(string, &decoded) && decoded.len == strlen(text)
            && memcmp(decoded.data, text, decoded.len) == 0;

    queuectl_buf_free(&decoded);

    return equal;
}


queuectl_span_t
queuectl_json_get(queuectl_span_t object, const char *name)
{
    queuectl_span_t  key = { 0 }, value;

    while (queuectl_json_next_member(object, &key, &value)) {
        if (queuectl_json_equals(key, name)) {
            return value;
        }
    }

    return queuectl_span("");
}


int
queuectl_json_member(queuectl_span_t object, const char *name,
    queuectl_span_t *value)
{
    *value = queuectl_json_get(object, name);

    return value->len != 0;
}


int
queuectl_json_next(queuectl_span_t array, queuectl_span_t *item)
{
    return array.len && array.data[0] == '['
           && queuectl_json_step(array, item->data == NULL, NULL, item);
}


int
queuectl_json_next_member(queuectl_span_t object, queuectl_span_t *name,
    queuectl_span_t *value)
{
    return queuectl_json_is_object(object)
           && queuectl_json_step(object, name->data == NULL, name, value);
}


static int
queuectl_json_step(queuectl_span_t container, int first, queuectl_span_t *name,
    queuectl_span_t *value)
{
    size_t                        quote;
    ngx_str_t                     key;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  next;

    it.pos = (u_char *) (first ? container.data + 1 : value->data + value->len);
    it.last = (u_char *) container.data + container.len - 1;
    it.object = (name != NULL);

    if (ngx_queues_base_json_next(&it, &key, &next) != NGX_OK) {
        return 0;
    }

    /* the scanner strips the quotes of strings, but spans are whole values */

    if (name) {
        name->data = (char *) key.data - 1;
        name->len = key.len + 2;
    }

    quote = (next.type == NGX_QUEUES_BASE_JSON_STRING);

    value->data = (char *) next.raw.data - quote;
    value->len = next.raw.len + 2 * quote;

    return 1;
}


int
queuectl_json_text(queuectl_span_t string, queuectl_buf_t *b)
{
    ngx_str_t  raw;

    if (!queuectl_json_is_string(string)) {
        return 0;
    }

    raw.len = string.len - 2;
    queuectl_buf_add(b, string.data + 1, raw.len);
    raw.data = (u_char *) b->data + b->len - raw.len;

    b->len = (char *) ngx_queues_base_json_decode(raw.data, &raw) - b->data;
    b->data[b->len] = '\0';

    return 1;
}


int
queuectl_json_member_text(queuectl_span_t object, const char *name,
    queuectl_buf_t *b)
{
    return queuectl_json_text(queuectl_json_get(object, name), b);
}


int
queuectl_json_member_number(queuectl_span_t object, const char *name,
    long long *number)
{
    size_t           i;
    queuectl_span_t  value;

    if (!queuectl_json_member(object, name, &value) || value.len > 18) {
        return 0;
    }

    *number = 0;

    for (i = 0; i < value.len; i++) {
        if (value.data[i] < '0' || value.data[i] > '9') {
            return 0;
        }

        *number = 10 * *number + value.data[i] - '0';
    }

    return 1;
}


int
queuectl_json_member_true(queuectl_span_t object, const char *name)
{
    return queuectl_json_get(object, name).data[0] == 't';
}


int
queuectl_json_member_is(queuectl_span_t object, const char *name,
    const char *text)
{
    return queuectl_json_equals(queuectl_json_get(object, name), text);
}


void
queuectl_json_add(queuectl_buf_t *b, queuectl_span_t name,
    queuectl_span_t value)
{
    queuectl_buf_print(b, "%s%.*s:%.*s", b->data[b->len - 1] == '{' ? "" : ",",
                       (int) name.len, name.data, (int) value.len, value.data);
}


void
queuectl_json_copy(queuectl_span_t object, const char *name, queuectl_buf_t *b)
{
    queuectl_span_t  value;

    if (queuectl_json_member(object, name, &value)) {
        queuectl_buf_member_span(b, name, value);
    }
}
