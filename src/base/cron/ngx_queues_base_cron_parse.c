
#include "ngx_queues_base_cron.h"
#include "../text/ngx_queues_base_scan.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_CRON_SUNDAY   7         /* in addition to 0 */

/* the bit of day 0 in every week */
#define NGX_QUEUES_BASE_CRON_SUNDAYS  0x01010101010101

#define ngx_queues_base_cron_rule(field, values)                              \
    "the " field " must be \"*\" or a list of values (" values ") and "       \
    "ascending ranges, each with an optional step, as in \"*/2\""

/* a rule whose ending differs between nginx.conf and the API */
#define ngx_queues_base_cron_advice(is_json, rule, conf, json)                \
    ((is_json) ? rule json : rule conf)

#define ngx_queues_base_cron_command_rule(is_json)                            \
    ngx_queues_base_cron_advice(is_json,                                      \
        "remove the command, because a schedule only sends a message; "       \
        "describe the job for a worker in ",                                  \
        "\"body=\", or let a push target call your application at \"uri=\"",  \
        "\"body\"")

#define ngx_queues_base_cron_is_empty(field)  ((field)->pos == (field)->last)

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
    { 1, 31, "", ngx_queues_base_cron_rule("day of the month", "1 to 31")
      "; \"L\" is the last day, but \"L-2\", \"LW\" and \"15W\" are not "
      "supported" },
    { 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec",
      ngx_queues_base_cron_rule("month", "1 to 12, or jan to dec") },
    { 0, NGX_QUEUES_BASE_CRON_SUNDAY, "sunmontuewedthufrisat",
      ngx_queues_base_cron_rule("day of the week", "0 to 7, or sun to sat")
      "; a single day can end in \"#1\" to \"#5\" or \"L\", as in \"mon#1\" "
      "for a month's first Monday or \"friL\" for its last Friday" }
};


static const struct {
    ngx_str_t  name;
    ngx_str_t  fields;
} ngx_queues_base_cron_shortcuts[] = {
    { ngx_string("@hourly"), ngx_string("0 * * * *") },
    { ngx_string("@daily"), ngx_string("0 0 * * *") },
    { ngx_string("@midnight"), ngx_string("0 0 * * *") },
    { ngx_string("@weekly"), ngx_string("0 0 * * 0") },
    { ngx_string("@monthly"), ngx_string("0 0 1 * *") },
    { ngx_string("@yearly"), ngx_string("0 0 1 1 *") },
    { ngx_string("@annually"), ngx_string("0 0 1 1 *") },
    { ngx_null_string, ngx_null_string }
};


static ngx_uint_t
ngx_queues_base_cron_at(const ngx_queues_base_scan_t *in, u_char c)
{
    return in->pos < in->last && *in->pos == c;
}


static ngx_uint_t
ngx_queues_base_cron_take_last(ngx_queues_base_scan_t *in)
{
    return ngx_queues_base_scan_take(in, 'L')
           || ngx_queues_base_scan_take(in, 'l');
}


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


/* the suffix of a day of the week */

static int64_t
ngx_queues_base_cron_week(ngx_queues_base_scan_t *in)
{
    if (ngx_queues_base_scan_take(in, '#')) {
        return ngx_queues_base_cron_number(in, 1, 5);
    }

    return ngx_queues_base_cron_take_last(in) ? NGX_QUEUES_BASE_CRON_LAST_WEEK
                                              : 0;
}


/* the values of one item of a list */

static uint64_t
ngx_queues_base_cron_item(ngx_queues_base_scan_t *in, ngx_uint_t field)
{
    const ngx_queues_base_cron_syntax_t *syntax =
                                            &ngx_queues_base_cron_syntax[field];

    int64_t   first, last, step;
    uint64_t  values;

    if (field == NGX_QUEUES_BASE_CRON_DAY && ngx_queues_base_cron_take_last(in))
    {
        return (uint64_t) 1 << NGX_QUEUES_BASE_CRON_LAST_DAY;
    }

    first = syntax->min;
    last = syntax->max;

    if (!ngx_queues_base_scan_take(in, '*')) {
        first = ngx_queues_base_cron_value(in, syntax);

        if (ngx_queues_base_scan_take(in, '-')) {
            last = ngx_queues_base_cron_value(in, syntax);

            /* "fri-sun" */

            if (field == NGX_QUEUES_BASE_CRON_WEEKDAY && first && last == 0) {
                last = NGX_QUEUES_BASE_CRON_SUNDAY;
            }

        } else if (!ngx_queues_base_cron_at(in, '/')) {
            if (field == NGX_QUEUES_BASE_CRON_WEEKDAY) {
                first = ngx_queues_base_cron_weekday(first,
                                                 ngx_queues_base_cron_week(in));
            }

            return in->failed ? 0 : (uint64_t) 1 << first;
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


/* "*", or "?" as other schedulers write it */

static ngx_uint_t
ngx_queues_base_cron_is_any_day(const ngx_queues_base_scan_t *in)
{
    return in->last - in->pos == 1 && (*in->pos == '*' || *in->pos == '?');
}


/* the values of a field, or 0 if it is invalid */

static uint64_t
ngx_queues_base_cron_list(ngx_queues_base_scan_t in, ngx_uint_t field)
{
    uint64_t  values;

    static const ngx_str_t  all = ngx_string("*");

    if ((field == NGX_QUEUES_BASE_CRON_DAY
         || field == NGX_QUEUES_BASE_CRON_WEEKDAY)
        && ngx_queues_base_cron_is_any_day(&in))
    {
        in = ngx_queues_base_scan(&all);
    }

    values = 0;

    do {
        values |= ngx_queues_base_cron_item(&in, field);
    } while (ngx_queues_base_scan_take(&in, ','));

    if (field == NGX_QUEUES_BASE_CRON_WEEKDAY) {
        values |= values >> NGX_QUEUES_BASE_CRON_SUNDAY
                  & NGX_QUEUES_BASE_CRON_SUNDAYS;
    }

    return in.failed || in.pos != in.last ? 0 : values;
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


/* replaces a shortcut with its fields; returns the broken rule, or NULL */

static const char *
ngx_queues_base_cron_expand(ngx_queues_base_scan_t *text, ngx_uint_t is_json)
{
    size_t                  i, len;
    ngx_queues_base_scan_t  rest, word, extra;

    rest = *text;
    word = ngx_queues_base_cron_field(&rest);

    if (!ngx_queues_base_cron_at(&word, '@')) {
        return NULL;
    }

    len = word.last - word.pos;
    extra = ngx_queues_base_cron_field(&rest);

    for (i = 0; ngx_queues_base_cron_shortcuts[i].name.len; i++) {
        if (len == ngx_queues_base_cron_shortcuts[i].name.len
            && strncasecmp((char *) word.pos,
                      (char *) ngx_queues_base_cron_shortcuts[i].name.data, len)
               == 0)
        {
            *text = ngx_queues_base_scan(
                                     &ngx_queues_base_cron_shortcuts[i].fields);

            return ngx_queues_base_cron_is_empty(&extra)
                   ? NULL : ngx_queues_base_cron_command_rule(is_json);
        }
    }

    if (len == sizeof("@reboot") - 1
        && strncasecmp((char *) word.pos, "@reboot", len) == 0)
    {
        return "a schedule runs at fixed times, not when a node starts; send "
               "the message from your startup script";
    }

    return ngx_queues_base_cron_advice(is_json,
           "specify @hourly, @daily, @midnight, @weekly, @monthly, @yearly, "
           "@annually or five fields; for an interval, use ",
           "\"every=\"", "\"everySeconds\"");
}


/* finds the five fields; returns the broken rule, or NULL */

static const char *
ngx_queues_base_cron_split(const ngx_str_t *text,
    ngx_queues_base_scan_t *fields, ngx_uint_t is_json)
{
    ngx_uint_t              i;
    const char             *rule;
    ngx_queues_base_scan_t  rest, extra;

    rest = ngx_queues_base_scan(text);

    rule = ngx_queues_base_cron_expand(&rest, is_json);
    if (rule) {
        return rule;
    }

    for (i = 0; i < NGX_QUEUES_BASE_CRON_FIELDS; i++) {
        fields[i] = ngx_queues_base_cron_field(&rest);

        if (ngx_queues_base_cron_is_empty(&fields[i])) {
            return ngx_queues_base_cron_advice(is_json,
                   "specify five fields (minute, hour, day of the month, "
                   "month, day of the week)",
                   " and quote the whole parameter, as in "
                   "\"cron=0 9 * * mon-fri\"", ", as in \"0 9 * * mon-fri\"");
        }
    }

    extra = ngx_queues_base_cron_field(&rest);

    if (ngx_queues_base_cron_is_empty(&extra)) {
        return NULL;
    }

    /* libraries disagree on whether seconds come first or last */

    if (ngx_queues_base_scan_at_digit(&extra)
        || ngx_queues_base_cron_at(&extra, '*')
        || ngx_queues_base_cron_list(extra, NGX_QUEUES_BASE_CRON_WEEKDAY))
    {
        return ngx_queues_base_cron_advice(is_json,
               "specify five fields (minute, hour, day of the month, month, "
               "day of the week), without seconds or a year; for runs less "
               "than a minute apart, use ", "\"every=\"", "\"everySeconds\"");
    }

    return ngx_queues_base_cron_command_rule(is_json);
}


/* also takes the "+" that requires both day fields to match */

static ngx_uint_t
ngx_queues_base_cron_either_day(ngx_queues_base_scan_t *day,
    ngx_queues_base_scan_t *weekday)
{
    return !ngx_queues_base_scan_take(weekday, '+')
           && !ngx_queues_base_cron_is_any_day(day)
           && !ngx_queues_base_cron_is_any_day(weekday);
}


const char *
ngx_queues_base_cron_parse(ngx_queues_base_cron_t *cron, const ngx_str_t *text)
{
    ngx_uint_t              i;
    const char             *rule;
    ngx_queues_base_scan_t  fields[NGX_QUEUES_BASE_CRON_FIELDS];

    rule = ngx_queues_base_cron_split(text, fields, cron->is_json);
    if (rule) {
        return rule;
    }

    cron->either_day = ngx_queues_base_cron_either_day(
                                         &fields[NGX_QUEUES_BASE_CRON_DAY],
                                         &fields[NGX_QUEUES_BASE_CRON_WEEKDAY]);

    for (i = 0; i < NGX_QUEUES_BASE_CRON_FIELDS; i++) {
        cron->values[i] = ngx_queues_base_cron_list(fields[i], i);

        if (cron->values[i] == 0) {
            return ngx_queues_base_cron_syntax[i].rule;
        }
    }

    return ngx_queues_base_cron_has_date(cron)
           ? NULL
           : "it never matches, because none of its months has such a day";
}


/* copies up to "last", with a range in place of a leading "*" */

static u_char *
ngx_queues_base_cron_copy_range(u_char *out, ngx_queues_base_scan_t in,
    const u_char *last, const char *range)
{
    if (ngx_queues_base_scan_take(&in, '*')) {
        out = ngx_cpymem(out, range, ngx_strlen(range));
    }

    return ngx_cpymem(out, in.pos, last - in.pos);
}


ngx_uint_t
ngx_queues_base_cron_clarify(const ngx_str_t *text, ngx_str_t *either,
    ngx_str_t *both)
{
    u_char                  *p;
    ngx_queues_base_scan_t  *day, *weekday, fields[NGX_QUEUES_BASE_CRON_FIELDS];

    day = &fields[NGX_QUEUES_BASE_CRON_DAY];
    weekday = &fields[NGX_QUEUES_BASE_CRON_WEEKDAY];

    /* a crontab looks only at the first character of each day field */

    if (ngx_queues_base_cron_split(text, fields, 0)
        || !ngx_queues_base_cron_either_day(day, weekday)
        || !(ngx_queues_base_cron_at(day, '*')
             || ngx_queues_base_cron_at(weekday, '*')))
    {
        return 0;
    }

    p = ngx_cpymem(either->data, text->data, day->pos - text->data);
    p = ngx_queues_base_cron_copy_range(p, *day, weekday->pos, "1-31");
    p = ngx_queues_base_cron_copy_range(p, *weekday, weekday->last, "0-6");
    either->len = p - either->data;

    p = ngx_cpymem(both->data, text->data, weekday->pos - text->data);
    *p++ = '+';
    p = ngx_cpymem(p, weekday->pos, weekday->last - weekday->pos);
    both->len = p - both->data;

    return 1;
}
