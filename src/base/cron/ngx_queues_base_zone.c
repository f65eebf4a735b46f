
/* Reads the files of the time zone database: TZif, version 2 or later. */

#include "ngx_queues_base_zone.h"
#include "../text/ngx_queues_base_scan.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_ZONE_HOUR        3600
#define NGX_QUEUES_BASE_ZONE_DAY         86400

/* bytes */
#define NGX_QUEUES_BASE_ZONE_HEADER      44
#define NGX_QUEUES_BASE_ZONE_TYPE        6

/* the rules of the year before the table decide its first offset */
#define NGX_QUEUES_BASE_ZONE_FIRST_YEAR  2024
#define NGX_QUEUES_BASE_ZONE_LAST_YEAR   2099


typedef struct {
    uint64_t   ntimes;
    uint64_t   ntypes;
    u_char    *times;        /* of the transitions */
    u_char    *indexes;      /* each transition's type */
    u_char    *types;        /* each starts with its offset */
} ngx_queues_base_zone_block_t;


/* a yearly change: "Mmonth.week.day", "Jday" or "day", then "/time" */
typedef struct {
    int64_t     month;       /* 0 if day counts within the year */
    int64_t     week;        /* 5: the last */
    int64_t     day;
    ngx_uint_t  is_julian;   /* from 1, and without February 29 */
    int64_t     time;        /* local, before the change */
    int64_t     offset;      /* after the change */
} ngx_queues_base_zone_rule_t;


static uint64_t
ngx_queues_base_zone_uint(const u_char *p, size_t size)
{
    uint64_t  n;

    for (n = 0; size; size--) {
        n = n << 8 | *p++;
    }

    return n;
}


/* takes a header and its data, whose times have that many bytes */

static ngx_int_t
ngx_queues_base_zone_block(ngx_queues_base_scan_t *in, size_t width,
    ngx_queues_base_zone_block_t *block)
{
    u_char    *header;
    uint64_t   flags, leaps, names, size;

    header = in->pos;

    if (in->last - header < NGX_QUEUES_BASE_ZONE_HEADER
        || ngx_memcmp(header, "TZif", 4) != 0 || header[4] < '2')
    {
        return NGX_ERROR;
    }

    flags = ngx_queues_base_zone_uint(header + 20, 4)
            + ngx_queues_base_zone_uint(header + 24, 4);
    leaps = ngx_queues_base_zone_uint(header + 28, 4);
    block->ntimes = ngx_queues_base_zone_uint(header + 32, 4);
    block->ntypes = ngx_queues_base_zone_uint(header + 36, 4);
    names = ngx_queues_base_zone_uint(header + 40, 4);

    size = NGX_QUEUES_BASE_ZONE_HEADER + block->ntimes * (width + 1)
           + block->ntypes * NGX_QUEUES_BASE_ZONE_TYPE + names
           + leaps * (width + 4) + flags;

    if (size > (uint64_t) (in->last - header)) {
        return NGX_ERROR;
    }

    block->times = header + NGX_QUEUES_BASE_ZONE_HEADER;
    block->indexes = block->times + block->ntimes * width;
    block->types = block->indexes + block->ntimes;

    in->pos += size;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_zone_change(ngx_queues_base_zone_t *zone, int64_t time,
    int64_t offset)
{
    ngx_queues_base_period_t *last = &zone->periods[zone->changes];

    time = time <= NGX_QUEUES_BASE_ZONE_FROM ? 0 : time;

    if (time < last->start || ngx_abs(offset) > NGX_QUEUES_BASE_ZONE_DAY) {
        return NGX_ERROR;
    }

    if (time == last->start) {
        last->offset = offset;

    } else if (offset != last->offset && time < NGX_QUEUES_BASE_ZONE_UNTIL) {

        if (zone->changes + 1 == NGX_QUEUES_BASE_ZONE_PERIODS) {
            return NGX_ERROR;
        }

        last[1] = (ngx_queues_base_period_t) { time, offset };
        zone->changes++;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_zone_transition(ngx_queues_base_zone_t *zone,
    ngx_queues_base_zone_block_t *block, int64_t time, size_t type)
{
    if (type >= block->ntypes) {
        return NGX_ERROR;
    }

    return ngx_queues_base_zone_change(zone, time,
               (int32_t) ngx_queues_base_zone_uint(
                           block->types + type * NGX_QUEUES_BASE_ZONE_TYPE, 4));
}


static int64_t
ngx_queues_base_zone_number(ngx_queues_base_scan_t *in, int64_t min,
    int64_t max)
{
    int64_t  n;

    n = 0;

    do {
        n = n * 10 + ngx_queues_base_scan_digits(in, 1, 9);
    } while (n <= max && ngx_queues_base_scan_at_digit(in));

    in->failed |= (n < min || n > max);

    return n;
}


/* "[+-]h[:m[:s]]", in seconds */

static int64_t
ngx_queues_base_zone_duration(ngx_queues_base_scan_t *in)
{
    int64_t  sign, seconds, unit;

    sign = !ngx_queues_base_scan_take(in, '+')
           && ngx_queues_base_scan_take(in, '-') ? -1 : 1;

    seconds = ngx_queues_base_zone_number(in, 0, 7 * 24 - 1)
              * NGX_QUEUES_BASE_ZONE_HOUR;

    for (unit = 60; unit && ngx_queues_base_scan_take(in, ':'); unit /= 60) {
        seconds += unit * ngx_queues_base_zone_number(in, 0, 59);
    }

    return sign * seconds;
}


/* skips "CET" or "<+03>", and returns 1 if there was such an abbreviation */

static ngx_uint_t
ngx_queues_base_zone_abbreviation(ngx_queues_base_scan_t *in)
{
    u_char *start = in->pos;

    if (ngx_queues_base_scan_take(in, '<')) {
        while (in->pos < in->last && *in->pos++ != '>') { /* void */ }

        return 1;
    }

    while (in->pos < in->last
           && (*in->pos | 0x20) >= 'a' && (*in->pos | 0x20) <= 'z')
    {
        in->pos++;
    }

    return in->pos != start;
}


static void
ngx_queues_base_zone_rule(ngx_queues_base_scan_t *in,
    ngx_queues_base_zone_rule_t *rule)
{
    in->failed |= !ngx_queues_base_scan_take(in, ',');

    if (ngx_queues_base_scan_take(in, 'M')) {
        rule->month = ngx_queues_base_zone_number(in, 1, 12);
        in->failed |= !ngx_queues_base_scan_take(in, '.');
        rule->week = ngx_queues_base_zone_number(in, 1, 5);
        in->failed |= !ngx_queues_base_scan_take(in, '.');
        rule->day = ngx_queues_base_zone_number(in, 0, 6);

    } else {
        rule->is_julian = ngx_queues_base_scan_take(in, 'J');
        rule->day = ngx_queues_base_zone_number(in, rule->is_julian != 0, 365);
    }

    rule->time = ngx_queues_base_scan_take(in, '/')
                 ? ngx_queues_base_zone_duration(in)
                 : 2 * (int64_t) NGX_QUEUES_BASE_ZONE_HOUR;
}


/* the local time of a rule's change in a year */

static int64_t
ngx_queues_base_zone_rule_time(ngx_queues_base_zone_rule_t *rule,
    ngx_uint_t year)
{
    int64_t  first, days, unused;

    (void) ngx_queues_base_calendar_days(year, ngx_max(rule->month, 1), 1,
                                         &first);
    days = rule->day;

    if (rule->month) {

        /* day 0 was a Thursday */

        days = (rule->day + 7 - (first + 4) % 7) % 7 + 7 * (rule->week - 1);

        if (ngx_queues_base_calendar_days(year, rule->month, days + 1, &unused)
            != NGX_OK)
        {
            days -= 7;
        }

    } else if (rule->is_julian && (days <= 31 + 28 || year % 4 != 0)) {
        days--;
    }

    return (first + days) * NGX_QUEUES_BASE_ZONE_DAY + rule->time;
}


/* "CET-1CEST,M3.5.0,M10.5.0/3" gives the changes after the last transition */

static ngx_int_t
ngx_queues_base_zone_footer(ngx_queues_base_zone_t *zone,
    ngx_queues_base_scan_t *in, int64_t after)
{
    int64_t                      times[2];
    ngx_uint_t                   i, n, year;
    ngx_queues_base_zone_rule_t  rules[2] = { { 0 }, { 0 } };
    ngx_queues_base_zone_rule_t *summer = &rules[0], *winter = &rules[1];

    in->failed |= !ngx_queues_base_scan_take(in, '\n');

    if (ngx_queues_base_zone_abbreviation(in)) {
        winter->offset = -ngx_queues_base_zone_duration(in);
    }

    if (ngx_queues_base_zone_abbreviation(in)) {
        summer->offset = in->pos < in->last && *in->pos == ','
                         ? winter->offset + NGX_QUEUES_BASE_ZONE_HOUR
                         : -ngx_queues_base_zone_duration(in);

        ngx_queues_base_zone_rule(in, summer);
        ngx_queues_base_zone_rule(in, winter);

    } else {
        summer->offset = winter->offset;
    }

    if (in->failed || !ngx_queues_base_scan_take(in, '\n')) {
        return NGX_ERROR;
    }

    if (summer->offset == winter->offset) {
        return NGX_OK;
    }

    for (year = NGX_QUEUES_BASE_ZONE_FIRST_YEAR;
         year <= NGX_QUEUES_BASE_ZONE_LAST_YEAR;
         year++)
    {
        for (i = 0; i < 2; i++) {
            times[i] = ngx_queues_base_zone_rule_time(&rules[i], year)
                       - rules[!i].offset;
        }

        /* in the south, winter begins first */

        for (n = 0, i = (times[1] < times[0]); n < 2; n++, i = !i) {
            if (times[i] > after
                && ngx_queues_base_zone_change(zone, times[i], rules[i].offset)
                   != NGX_OK)
            {
                return NGX_ERROR;
            }
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_zone_parse(ngx_queues_base_zone_t *zone, const ngx_str_t *file)
{
    int64_t                       time;
    uint64_t                      i;
    ngx_queues_base_scan_t        in;
    ngx_queues_base_zone_block_t  block;

    in = ngx_queues_base_scan(file);

    zone->changes = 0;
    zone->periods[0].start = 0;

    /* the first block is for readers of version 1 */

    if (ngx_queues_base_zone_block(&in, 4, &block) != NGX_OK
        || ngx_queues_base_zone_block(&in, 8, &block) != NGX_OK
        || ngx_queues_base_zone_transition(zone, &block, 0, 0) != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (time = 0, i = 0; i < block.ntimes; i++) {
        time = (int64_t) ngx_queues_base_zone_uint(block.times + i * 8, 8);

        if (ngx_queues_base_zone_transition(zone, &block, time,
                                            block.indexes[i])
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return ngx_queues_base_zone_footer(zone, &in, time);
}
