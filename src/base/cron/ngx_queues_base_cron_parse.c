
#include "ngx_queues_base_cron.h"
#include "../text/ngx_queues_base_scan.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_CRON_SUNDAY     7       /* in addition to 0 */
#define NGX_QUEUES_BASE_CRON_LEAP_YEAR  2000

#define ngx_queues_base_cron_rule(field, values)                              \
    "the " field " must be \"*\" or a list of values (" values ") and "       \
    "ascending ranges; only \"*\" and ranges take a step, as in \"*/2\""

#define ngx_queues_base_cron_is_space(c)  ((c) == ' ' || (c) == '\t')


typedef struct {
    int64_t      min;
    int64_t      max;
    const char  *names;       /* three letters for each value from min on */
    const char  *rule;
} ngx_queues_base_cron_syntax_t;


static const ngx_queues_base_cron_syntax_t
    ngx_queues_base_cron_syntax[NGX_QUEUES_BASE_CRON_FIELDS] =
{
    { 0, 59, "", ngx_queues_base_cron_rule("minute", "0 to 59") },
    { 0, 23, "", ngx_queues_base_cron_rule("hour", "0 to 23") },
    { 1, 31, "", ngx_queues_base_cron_rule("day of the month", "1 to 31") },
    { 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec",
      ngx_queues_base_cron_rule("month", "1 to 12, or jan to dec") },
    { 0, NGX_QUEUES_BASE_CRON_SUNDAY, "sunmontuewedthufrisat",
      ngx_queues_base_cron_rule("day of the week", "0 to 7, or sun to sat") }
};


static int64_t
ngx_queues_base_cron_number(ngx_queues_base_scan_t *in, int64_t min,
    int64_t max)
{
    int64_t  number;

    number = ngx_queues_base_scan_digits(in, 1, 9);

    if (ngx_queues_base_scan_at_digit(in)) {
        number = number * 10 + ngx_queues_base_scan_digits(in, 1, 9);
    }

    in->failed |= (number < min || number > max);

    return number;
}


static int64_t
ngx_queues_base_cron_value(ngx_queues_base_scan_t *in,
    const ngx_queues_base_cron_syntax_t *syntax)
{
    const char  *name;

    for (name = syntax->names; *name && in->last - in->pos >= 3; name += 3) {
        if ((in->pos[0] | 0x20) == name[0] && (in->pos[1] | 0x20) == name[1]
            && (in->pos[2] | 0x20) == name[2])
        {
            in->pos += 3;
            return syntax->min + (name - syntax->names) / 3;
        }
    }

    return ngx_queues_base_cron_number(in, syntax->min, syntax->max);
}


/* the values of one item of a list */

static uint64_t
ngx_queues_base_cron_item(ngx_queues_base_scan_t *in,
    const ngx_queues_base_cron_syntax_t *syntax)
{
    int64_t   first, last, step;
    uint64_t  values;

    first = syntax->min;
    last = syntax->max;

    if (!ngx_queues_base_scan_take(in, '*')) {
        first = ngx_queues_base_cron_value(in, syntax);

        if (!ngx_queues_base_scan_take(in, '-')) {
            return in->failed ? 0 : (uint64_t) 1 << first;
        }

        last = ngx_queues_base_cron_value(in, syntax);

        /* "fri-sun" */

        if (syntax->max == NGX_QUEUES_BASE_CRON_SUNDAY && first && last == 0) {
            last = NGX_QUEUES_BASE_CRON_SUNDAY;
        }
    }

    step = ngx_queues_base_scan_take(in, '/')
           ? ngx_queues_base_cron_number(in, 1, syntax->max - syntax->min + 1)
           : 1;

    in->failed |= (first > last);

    for (values = 0; !in->failed && first <= last; first += step) {
        values |= (uint64_t) 1 << first;
    }

    return values;
}


/* takes the next field off the text; it is empty at the end */

static ngx_queues_base_scan_t
ngx_queues_base_cron_field(ngx_queues_base_scan_t *text)
{
    ngx_queues_base_scan_t  field = { NULL, NULL, 0 };

    while (text->pos < text->last && ngx_queues_base_cron_is_space(*text->pos))
    {
        text->pos++;
    }

    field.pos = text->pos;

    while (text->pos < text->last && !ngx_queues_base_cron_is_space(*text->pos))
    {
        text->pos++;
    }

    field.last = text->pos;

    return field;
}


static ngx_uint_t
ngx_queues_base_cron_has_date(const ngx_queues_base_cron_t *cron)
{
    int64_t  month, day, days;

    for (month = 1; month <= 12; month++) {
        for (day = 1; day <= 31; day++) {
            if (ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_MONTH,
                                         month)
                && ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_DAY, day)
                && ngx_queues_base_calendar_days(NGX_QUEUES_BASE_CRON_LEAP_YEAR,
                                                 month, day, &days)
                   == NGX_OK)
            {
                return 1;
            }
        }
    }

    return 0;
}


const char *
ngx_queues_base_cron_parse(ngx_queues_base_cron_t *cron, const ngx_str_t *text)
{
    ngx_uint_t              i;
    ngx_queues_base_scan_t  rest, *in, fields[NGX_QUEUES_BASE_CRON_FIELDS + 1];

    rest = ngx_queues_base_scan(text);

    for (i = 0; i <= NGX_QUEUES_BASE_CRON_FIELDS; i++) {
        fields[i] = ngx_queues_base_cron_field(&rest);

        if ((fields[i].pos < fields[i].last)
            != (i < NGX_QUEUES_BASE_CRON_FIELDS))
        {
            return "specify five fields (minute, hour, day of the month, "
                   "month, day of the week) and quote the whole parameter, as "
                   "in \"cron=0 9 * * mon-fri\"";
        }
    }

    cron->either_day = 1;

    for (i = 0; i < NGX_QUEUES_BASE_CRON_FIELDS; i++) {
        in = &fields[i];

        if ((i == NGX_QUEUES_BASE_CRON_DAY || i == NGX_QUEUES_BASE_CRON_WEEKDAY)
            && in->last - in->pos == 1 && *in->pos == '*')
        {
            cron->either_day = 0;
        }

        cron->values[i] = 0;

        do {
            cron->values[i] |= ngx_queues_base_cron_item(in,
                                               &ngx_queues_base_cron_syntax[i]);
        } while (ngx_queues_base_scan_take(in, ','));

        if (in->failed || in->pos != in->last) {
            return ngx_queues_base_cron_syntax[i].rule;
        }
    }

    cron->values[NGX_QUEUES_BASE_CRON_WEEKDAY] |= ngx_queues_base_cron_has(cron,
                    NGX_QUEUES_BASE_CRON_WEEKDAY, NGX_QUEUES_BASE_CRON_SUNDAY);

    return cron->either_day || ngx_queues_base_cron_has_date(cron)
           ? NULL
           : "it never matches, because none of its months has such a day";
}
