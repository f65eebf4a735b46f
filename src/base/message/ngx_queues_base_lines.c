
#include "ngx_queues_base_lines.h"
#include "../text/ngx_queues_base_text.h"


const ngx_str_t  ngx_queues_base_webhook_id = ngx_string("webhook-id");


ngx_uint_t
ngx_queues_base_header_same(const ngx_str_t *one, const ngx_str_t *two)
{
    size_t  i;

    if (one->len != two->len) {
        return 0;
    }

    for (i = 0; i < one->len; i++) {
        if ((one->data[i] == '_' ? '-' : ngx_tolower(one->data[i]))
            != (two->data[i] == '_' ? '-' : ngx_tolower(two->data[i])))
        {
            return 0;
        }
    }

    return 1;
}


ngx_uint_t
ngx_queues_base_header_listed(const ngx_str_t *name, const ngx_str_t *list)
{
    while (list->len && !ngx_queues_base_header_same(name, list)) {
        list++;
    }

    return list->len != 0;
}


ngx_uint_t
ngx_queues_base_header_prefixed(const ngx_str_t *name, const ngx_str_t *prefix,
    ngx_uint_t is_raw)
{
    ngx_str_t  head = { ngx_min(name->len, prefix->len), name->data };
    ngx_str_t  tail = { name->len - head.len, name->data + head.len };

    static const ngx_str_t  common[] = {
        ngx_string("-signature"), ngx_string("-delivery-id"), ngx_null_string
    };
    static const ngx_str_t  raw[] = {
        ngx_string("-message-id"), ngx_string("-receive-count"),
        ngx_string("-sent-at"), ngx_null_string
    };

    return ngx_queues_base_header_same(&head, prefix)
           && (ngx_queues_base_header_listed(&tail, common)
               || (is_raw && ngx_queues_base_header_listed(&tail, raw)));
}


ngx_int_t
ngx_queues_base_lines_next(ngx_str_t *rest, ngx_str_t *name, ngx_str_t *value)
{
    if (ngx_queues_base_word(rest, LF, value) != NGX_OK
        || ngx_queues_base_word(value, ':', name) != NGX_OK)
    {
        return NGX_DONE;
    }

    ngx_queues_base_trim(value, " \r");

    return NGX_OK;
}


ngx_str_t
ngx_queues_base_lines_find(ngx_str_t lines, const ngx_str_t *name)
{
    ngx_str_t  found, value;

    while (ngx_queues_base_lines_next(&lines, &found, &value) == NGX_OK) {
        if (ngx_queues_base_header_same(&found, name)) {
            return (ngx_str_t) { lines.data - found.data, found.data };
        }
    }

    return (ngx_str_t) ngx_null_string;
}


void
ngx_queues_base_lines_remove(ngx_str_t *lines, const ngx_str_t *name)
{
    ngx_str_t  line = ngx_queues_base_lines_find(*lines, name);

    if (line.len == 0) {
        return;
    }

    lines->len -= line.len;

    ngx_memmove(line.data, line.data + line.len,
                lines->data + lines->len - line.data);
    ngx_memzero(lines->data + lines->len, line.len);
}


void
ngx_queues_base_lines_set(ngx_str_t *lines, const ngx_str_t *name,
    const ngx_str_t *value)
{
    u_char  *p;

    ngx_queues_base_lines_remove(lines, name);

    p = ngx_cpymem(lines->data + lines->len, name->data, name->len);
    p = ngx_queues_base_copy(p, ": ");
    p = ngx_cpymem(p, value->data, value->len);

    lines->len = ngx_queues_base_copy(p, CRLF) - lines->data;
}
