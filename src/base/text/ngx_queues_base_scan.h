
/* A cursor for short texts such as dates.  Check "failed" once, at the end. */

#ifndef _NGX_QUEUES_BASE_SCAN_H_INCLUDED_
#define _NGX_QUEUES_BASE_SCAN_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


typedef struct {
    u_char      *pos;
    u_char      *last;
    ngx_uint_t   failed;       /* unsigned  failed:1; */
} ngx_queues_base_scan_t;


#define ngx_queues_base_scan(text)                                            \
    (ngx_queues_base_scan_t) { (text)->data, (text)->data + (text)->len, 0 }


static ngx_inline ngx_uint_t
ngx_queues_base_scan_at_digit(ngx_queues_base_scan_t *in)
{
    return in->pos < in->last && *in->pos >= '0' && *in->pos <= '9';
}


/* Skips the next byte and returns 1, if it is this one. */

static ngx_inline ngx_uint_t
ngx_queues_base_scan_take(ngx_queues_base_scan_t *in, u_char c)
{
    if (in->pos == in->last || *in->pos != c) {
        return 0;
    }

    in->pos++;

    return 1;
}


/* Reads a number of exactly n digits. */

static ngx_inline int64_t
ngx_queues_base_scan_digits(ngx_queues_base_scan_t *in, ngx_uint_t n,
    int64_t max)
{
    int64_t  number;

    for (number = 0; n && ngx_queues_base_scan_at_digit(in); n--) {
        number = number * 10 + (*in->pos++ - '0');
    }

    in->failed |= (n != 0 || number > max);

    return number;
}


/* Reads an optional point and 1 to max digits.  Returns nanoseconds. */

static ngx_inline int64_t
ngx_queues_base_scan_fraction(ngx_queues_base_scan_t *in, size_t max)
{
    size_t   n;
    int64_t  ns, unit;

    if (!ngx_queues_base_scan_take(in, '.')) {
        return 0;
    }

    ns = 0;
    unit = 1000000000;

    for (n = 0; ngx_queues_base_scan_at_digit(in); n++) {
        unit /= 10;
        ns += unit * (*in->pos++ - '0');
    }

    in->failed |= (n == 0 || n > max);

    return ns;
}


#endif /* _NGX_QUEUES_BASE_SCAN_H_INCLUDED_ */
