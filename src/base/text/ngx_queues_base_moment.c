
#include "ngx_queues_base_moment.h"
#include "ngx_queues_base_scan.h"
#include "ngx_queues_base_text.h"


static ngx_int_t ngx_queues_base_moment_read(ngx_str_t *text, ngx_uint_t strict,
    int64_t *ms);
static int64_t ngx_queues_base_moment_date(ngx_queues_base_scan_t *t);
static int64_t ngx_queues_base_moment_clock(ngx_queues_base_scan_t *t,
    ngx_uint_t strict);
static int64_t ngx_queues_base_moment_offset(ngx_queues_base_scan_t *t,
    ngx_uint_t strict);


u_char *
ngx_queues_base_moment_print(u_char *p, uint64_t ms)
{
    p = ngx_queues_base_time_print(p, (int64_t) (ms / 1000));

    p[-1] = '.';

    *p++ = (u_char) ('0' + ms / 100 % 10);
    *p++ = (u_char) ('0' + ms / 10 % 10);
    *p++ = (u_char) ('0' + ms % 10);
    *p++ = 'Z';

    return p;
}


ngx_int_t
ngx_queues_base_moment_parse(ngx_str_t *text, uint64_t *ms)
{
    int64_t  n;

    if (ngx_queues_base_moment_read(text, 0, &n) != NGX_OK) {
        return NGX_ERROR;
    }

    *ms = (uint64_t) ngx_max(n, 0);

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_moment_parse_strict(ngx_str_t *text, int64_t *ms)
{
    return ngx_queues_base_moment_read(text, 1, ms);
}


static ngx_int_t
ngx_queues_base_moment_read(ngx_str_t *text, ngx_uint_t strict, int64_t *ms)
{
    int64_t                 n;
    ngx_queues_base_scan_t  t = ngx_queues_base_scan(text);

    n = ngx_queues_base_moment_date(&t) * 86400000;

    if (strict || t.pos < t.last) {

        if (!ngx_queues_base_scan_take(&t, 'T')
            && !ngx_queues_base_scan_take(&t, 't')
            && (strict || !ngx_queues_base_scan_take(&t, ' ')))
        {
            return NGX_ERROR;
        }

        n += ngx_queues_base_moment_clock(&t, strict);
        n -= ngx_queues_base_moment_offset(&t, strict) * 60000;
    }

    if (t.failed || t.pos != t.last) {
        return NGX_ERROR;
    }

    *ms = n;

    return NGX_OK;
}


/* days since 1970 */

static int64_t
ngx_queues_base_moment_date(ngx_queues_base_scan_t *t)
{
    int64_t     days;
    ngx_uint_t  year, month, day;

    year = ngx_queues_base_scan_digits(t, 4, 9999);
    t->failed |= !ngx_queues_base_scan_take(t, '-');
    month = ngx_queues_base_scan_digits(t, 2, 12);
    t->failed |= !ngx_queues_base_scan_take(t, '-');
    day = ngx_queues_base_scan_digits(t, 2, 31);

    if (t->failed
        || ngx_queues_base_calendar_days(year, month, day, &days) != NGX_OK)
    {
        t->failed = 1;
        return 0;
    }

    return days;
}


/* ms */

static int64_t
ngx_queues_base_moment_clock(ngx_queues_base_scan_t *t, ngx_uint_t strict)
{
    int64_t  n, seconds;

    n = ngx_queues_base_scan_digits(t, 2, 23) * 60;
    t->failed |= !ngx_queues_base_scan_take(t, ':');
    n += ngx_queues_base_scan_digits(t, 2, 59);
    n *= 60;

    if (!ngx_queues_base_scan_take(t, ':')) {
        t->failed |= strict;
        return n * 1000;
    }

    seconds = ngx_queues_base_scan_digits(t, 2, strict ? 59 : 60);
    n += ngx_min(seconds, 59);

    return n * 1000 + ngx_queues_base_scan_fraction(t, strict ? 9 : SIZE_MAX)
                      / 1000000;
}


/* minutes */

static int64_t
ngx_queues_base_moment_offset(ngx_queues_base_scan_t *t, ngx_uint_t strict)
{
    int64_t  n, sign;

    if ((t->pos == t->last && !strict)
        || ngx_queues_base_scan_take(t, 'Z')
        || ngx_queues_base_scan_take(t, 'z'))
    {
        return 0;
    }

    sign = ngx_queues_base_scan_take(t, '-') ? -1 : 1;

    if (sign > 0 && !ngx_queues_base_scan_take(t, '+')) {
        t->failed = 1;
        return 0;
    }

    n = ngx_queues_base_scan_digits(t, 2, 23) * 60;

    if (strict || t->pos < t->last) {
        t->failed |= (!ngx_queues_base_scan_take(t, ':') && strict);
        n += ngx_queues_base_scan_digits(t, 2, 59);
    }

    return sign * n;
}
