
/*
 * Replies that are text with named fields: INFO and CLIENT LIST.
 */

#ifndef _NGX_QUEUES_REDIS_TEXT_H_INCLUDED_
#define _NGX_QUEUES_REDIS_TEXT_H_INCLUDED_


#include "../base/text/ngx_queues_base_text.h"


/* The text between the label and the terminator; empty if there is none. */

static ngx_inline ngx_str_t
ngx_queues_redis_text_field(ngx_str_t *text, const char *label,
    u_char terminator)
{
    u_char     *start, *end, *last;
    size_t      len;
    ngx_str_t   value = ngx_string("");

    len = ngx_strlen(label);

    if (text->len < len) {
        return value;
    }

    last = text->data + text->len;
    start = ngx_strlcasestrn(text->data, last, (u_char *) label, len - 1);

    if (start) {
        value.data = start + len;
        end = ngx_strlchr(value.data, last, terminator);
        value.len = (end ? end : last) - value.data;
    }

    return value;
}


/* A field as a number; NGX_ERROR if it is missing. */

static ngx_inline off_t
ngx_queues_redis_text_number(ngx_str_t *text, const char *label,
    u_char terminator)
{
    u_char     *comma;
    ngx_str_t   value;

    value = ngx_queues_redis_text_field(text, label, terminator);

    /* newer servers append fields */

    comma = ngx_strlchr(value.data, value.data + value.len, ',');

    return ngx_atoof(value.data, comma ? (size_t) (comma - value.data)
                                       : value.len);
}


#endif /* _NGX_QUEUES_REDIS_TEXT_H_INCLUDED_ */
