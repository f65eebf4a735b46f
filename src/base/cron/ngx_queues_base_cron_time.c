
#include "ngx_queues_base_cron.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_CRON_DAY_SECONDS  86400
#define NGX_QUEUES_BASE_CRON_ALL_HOURS    0xffffff
#define NGX_QUEUES_BASE_CRON_END_YEAR     10000
#define NGX_QUEUES_BASE_CRON_THURSDAY     4     /* 1970-01-01 */

/* this many years from 1970 on have every possible calendar */
#define NGX_QUEUES_BASE_CRON_CYCLE_YEARS  28


/* "months" and "days" count from 1970, and "day" within the month */

static ngx_uint_t
ngx_queues_base_cron_date(int64_t months, int64_t day, int64_t *days)
{
    return ngx_queues_base_calendar_days(1970 + months / 12, months % 12 + 1,
                                         day, days)
           == NGX_OK;
}


static ngx_uint_t
ngx_queues_base_cron_has_weekday(const ngx_queues_base_cron_t *cron,
    int64_t days, int64_t week)
{
    int64_t  weekday;

    weekday = (days + NGX_QUEUES_BASE_CRON_THURSDAY) % 7;

    return ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_WEEKDAY,
                                   ngx_queues_base_cron_weekday(weekday, week));
}


static ngx_uint_t
ngx_queues_base_cron_runs_on(const ngx_queues_base_cron_t *cron, int64_t months,
    int64_t day, int64_t days)
{
    int64_t     unused;
    ngx_uint_t  by_date, by_weekday;

    by_date = ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_DAY, day)
              || (ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_DAY,
                                           NGX_QUEUES_BASE_CRON_LAST_DAY)
                  && !ngx_queues_base_cron_date(months, day + 1, &unused));

    by_weekday = ngx_queues_base_cron_has_weekday(cron, days, 0)
                 || ngx_queues_base_cron_has_weekday(cron, days, (day + 6) / 7)
                 || (ngx_queues_base_cron_has_weekday(cron, days,
                                                 NGX_QUEUES_BASE_CRON_LAST_WEEK)
                     && !ngx_queues_base_cron_date(months, day + 7, &unused));

    return cron->either_day ? by_date || by_weekday : by_date && by_weekday;
}


/* the first matching second of a day that is not before "from", or -1 */

static int64_t
ngx_queues_base_cron_time_of_day(const ngx_queues_base_cron_t *cron,
    int64_t from)
{
    int64_t  minute;

    for (minute = (ngx_max(from, 0) + 59) / 60; minute < 24 * 60; minute++) {

        if (!ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_HOUR,
                                      minute / 60))
        {
            minute += 59 - minute % 60;

        } else if (ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_MINUTE,
                                            minute % 60))
        {
            return minute * 60;
        }
    }

    return -1;
}


/* the first matching local time from "from" on, and before that year */

static int64_t
ngx_queues_base_cron_next_local(const ngx_queues_base_cron_t *cron,
    int64_t from, int64_t end_year)
{
    int64_t  today, months, day, days, second;

    today = ngx_max(from, 0) / NGX_QUEUES_BASE_CRON_DAY_SECONDS;

    /* the search starts a little early: months average 30.4369 days */

    months = ngx_max(today * 1000 / 30437 - 1, 0);

    for ( /* void */ ; 1970 + months / 12 < end_year; months++) {

        if (!ngx_queues_base_cron_has(cron, NGX_QUEUES_BASE_CRON_MONTH,
                                      months % 12 + 1))
        {
            continue;
        }

        for (day = 1; ngx_queues_base_cron_date(months, day, &days); day++) {

            if (days < today) {
                day += today - days - 1;
                continue;
            }

            if (!ngx_queues_base_cron_runs_on(cron, months, day, days)) {
                continue;
            }

            second = ngx_queues_base_cron_time_of_day(cron,
                                from - days * NGX_QUEUES_BASE_CRON_DAY_SECONDS);
            if (second >= 0) {
                return days * NGX_QUEUES_BASE_CRON_DAY_SECONDS + second;
            }
        }
    }

    return NGX_QUEUES_BASE_CRON_NEVER;
}


ngx_uint_t
ngx_queues_base_cron_has_date(const ngx_queues_base_cron_t *cron)
{
    return ngx_queues_base_cron_next_local(cron, 0,
                                        1970 + NGX_QUEUES_BASE_CRON_CYCLE_YEARS)
           != NGX_QUEUES_BASE_CRON_NEVER;
}


/* the first run after a time, assuming that the period lasts until that year */

static int64_t
ngx_queues_base_cron_next_in(const ngx_queues_base_cron_t *cron,
    const ngx_queues_base_period_t *period, int64_t previous_offset,
    int64_t after, int64_t end_year)
{
    int64_t  from, local;

    /*
     * With fixed hours, a period takes over at the local time at which the
     * previous one ended.  So it has the skipped times, and no repeated ones.
     */

    from = period->start + (cron->values[NGX_QUEUES_BASE_CRON_HOUR]
                            == NGX_QUEUES_BASE_CRON_ALL_HOURS
                            ? period->offset : previous_offset);

    if (after >= period->start) {
        from = ngx_max(from, after + 1 + period->offset);
    }

    local = ngx_queues_base_cron_next_local(cron, from, end_year);

    return local == NGX_QUEUES_BASE_CRON_NEVER
           ? local : ngx_max(local - period->offset, period->start);
}


int64_t
ngx_queues_base_cron_next(const ngx_queues_base_cron_t *cron, int64_t after)
{
    int64_t                          run, previous_offset, end_year;
    const ngx_queues_base_period_t  *period, *last;

    if (cron->every) {
        return after - after % cron->every + cron->every;
    }

    if (cron->zone == NULL) {
        return ngx_queues_base_cron_next_local(cron, after + 1,
                                               NGX_QUEUES_BASE_CRON_END_YEAR);
    }

    period = cron->zone->periods;
    last = period + cron->zone->changes;

    for (previous_offset = period->offset; period < last; period++) {

        if (after < period[1].start) {

            /* so that a rare date is not searched in full for each period */

            end_year = 1970 + 1 + period[1].start
                                  / NGX_QUEUES_BASE_CRON_DAY_SECONDS / 365;

            run = ngx_queues_base_cron_next_in(cron, period, previous_offset,
                                               after, end_year);
            if (run < period[1].start) {
                return run;
            }
        }

        previous_offset = period->offset;
    }

    return ngx_queues_base_cron_next_in(cron, last, previous_offset, after,
                                        NGX_QUEUES_BASE_CRON_END_YEAR);
}


/* bisects, so that a long downtime costs no more than a short one */

int64_t
ngx_queues_base_cron_latest(const ngx_queues_base_cron_t *cron, int64_t after,
    int64_t until)
{
    int64_t  latest, middle, run;

    /* the usual case needs one search, which can span decades for "mon#5" */

    if (ngx_queues_base_cron_next(cron, after) > until) {
        return 0;
    }

    latest = 0;

    while (after < until) {
        middle = after + (until - after) / 2;
        run = ngx_queues_base_cron_next(cron, middle);

        if (run <= until) {
            latest = run;
            after = run;

        } else {
            until = middle;
        }
    }

    return latest;
}


int64_t
ngx_queues_base_cron_count(const ngx_queues_base_cron_t *cron, int64_t after,
    int64_t until)
{
    int64_t  count;

    if (cron->every) {
        return ngx_max(until / cron->every - after / cron->every, 0);
    }

    for (count = 0; count < NGX_QUEUES_BASE_CRON_COUNT_MAX; count++) {
        after = ngx_queues_base_cron_next(cron, after);

        if (after > until) {
            break;
        }
    }

    return count;
}
