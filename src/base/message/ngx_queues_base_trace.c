
#include "ngx_queues_base_trace.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_TRACEPARENT_LEN     55
#define NGX_QUEUES_BASE_TRACESTATE_MEMBERS  32
#define NGX_QUEUES_BASE_TRACESTATE_TEXT     256     /* of a key or a value */

#define NGX_QUEUES_BASE_TRACE_HEX    "0123456789abcdef"
#define NGX_QUEUES_BASE_TRACE_ALNUM  "0123456789abcdefghijklmnopqrstuvwxyz"


static ngx_uint_t
ngx_queues_base_trace_has_only(const u_char *p, size_t len, const char *allowed)
{
    while (len && *p && ngx_strchr(allowed, *p)) {
        p++;
        len--;
    }

    return len == 0;
}


ngx_uint_t
ngx_queues_base_is_traceparent(ngx_str_t *value)
{
    ngx_str_t   rest, field;
    ngx_uint_t  i;

    /* version, trace id, parent id and flags */
    static const size_t  lengths[] = { 2, 32, 16, 2 };

    rest = *value;

    for (i = 0; i < 4; i++) {
        if (ngx_queues_base_word(&rest, '-', &field) != NGX_OK
            || field.len != lengths[i]
            || !ngx_queues_base_trace_has_only(field.data, field.len,
                                               NGX_QUEUES_BASE_TRACE_HEX))
        {
            return 0;
        }

        /* an id of zeros is invalid */

        if (field.len > 2
            && ngx_queues_base_trace_has_only(field.data, field.len, "0"))
        {
            return 0;
        }
    }

    if (ngx_memcmp(value->data, "00", 2) == 0) {
        return value->len == NGX_QUEUES_BASE_TRACEPARENT_LEN;
    }

    /* later versions may append fields */

    return ngx_memcmp(value->data, "ff", 2) != 0
           && ngx_queues_text_is_printable(&rest);
}


/* "key=value", without surrounding whitespace */

static ngx_uint_t
ngx_queues_base_trace_is_member(ngx_str_t member)
{
    ngx_str_t  key;

    if (ngx_queues_base_word(&member, '=', &key) != NGX_OK
        || key.len == 0 || key.len > NGX_QUEUES_BASE_TRACESTATE_TEXT
        || member.len == 0 || member.len > NGX_QUEUES_BASE_TRACESTATE_TEXT)
    {
        return 0;
    }

    return ngx_queues_base_trace_has_only(key.data, 1,
                                          NGX_QUEUES_BASE_TRACE_ALNUM)
           && ngx_queues_base_trace_has_only(key.data, key.len,
                                          NGX_QUEUES_BASE_TRACE_ALNUM "_-*/@")
           && ngx_queues_text_is_printable(&member)
           && memchr(member.data, '=', member.len) == NULL;
}


ngx_uint_t
ngx_queues_base_is_tracestate(ngx_str_t *value)
{
    ngx_str_t   rest, member;
    ngx_uint_t  n;

    rest = *value;
    n = 0;

    while (ngx_queues_base_word(&rest, ',', &member) == NGX_OK) {
        ngx_queues_base_trim(&member, " \t");

        if (member.len && !ngx_queues_base_trace_is_member(member)) {
            return 0;
        }

        n += (member.len != 0);
    }

    return n > 0 && n <= NGX_QUEUES_BASE_TRACESTATE_MEMBERS;
}
