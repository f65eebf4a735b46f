
/* The run times of a cron expression or an interval, in Unix seconds. */

#ifndef _NGX_QUEUES_BASE_CRON_H_INCLUDED_
#define _NGX_QUEUES_BASE_CRON_H_INCLUDED_


#include "ngx_queues_base_zone.h"


/* the year 10000 */
#define NGX_QUEUES_BASE_CRON_NEVER      253402300800

#define NGX_QUEUES_BASE_CRON_COUNT_MAX  10000

/* the bit of "L" among the days of the month */
#define NGX_QUEUES_BASE_CRON_LAST_DAY   0

/* The bit of "DAY#N".  A plain day has the week 0, and "DAYL" the last week. */
#define ngx_queues_base_cron_weekday(day, week)  ((week) * 8 + (day))
#define NGX_QUEUES_BASE_CRON_LAST_WEEK  6

/* the most bytes that ngx_queues_base_cron_clarify() adds to an expression */
#define NGX_QUEUES_BASE_CRON_GROWTH     (sizeof("1-31") + sizeof("0-6"))


typedef enum {
    NGX_QUEUES_BASE_CRON_MINUTE = 0,
    NGX_QUEUES_BASE_CRON_HOUR,
    NGX_QUEUES_BASE_CRON_DAY,
    NGX_QUEUES_BASE_CRON_MONTH,
    NGX_QUEUES_BASE_CRON_WEEKDAY,
    NGX_QUEUES_BASE_CRON_FIELDS
} ngx_queues_base_cron_field_e;


typedef struct {
    int64_t                        every;       /* if not 0, the only member */
    const ngx_queues_base_zone_t  *zone;        /* NULL: UTC */

    /* a bit for each value; Sunday is 0 */
    uint64_t                       values[NGX_QUEUES_BASE_CRON_FIELDS];
    ngx_uint_t                     either_day;  /* one day field suffices */
    ngx_uint_t                     is_json;     /* rules name API fields */
} ngx_queues_base_cron_t;


#pragma GCC visibility push(hidden)


/* Sets values and either_day.  Returns the broken rule, or NULL. */
const char *ngx_queues_base_cron_parse(ngx_queues_base_cron_t *cron,
    const ngx_str_t *text);

/*
 * Takes a valid expression, and returns 1 if a crontab requires both of its day
 * fields to match while this parser requires either.  It then writes each
 * meaning without that ambiguity, into the caller's buffers.  "both" may be an
 * expression that never matches.
 */
ngx_uint_t ngx_queues_base_cron_clarify(const ngx_str_t *text,
    ngx_str_t *either, ngx_str_t *both);

/* 1 if the expression matches any date. */
ngx_uint_t ngx_queues_base_cron_has_date(const ngx_queues_base_cron_t *cron);

/* The first run later than "after", which must not be negative. */
int64_t ngx_queues_base_cron_next(const ngx_queues_base_cron_t *cron,
    int64_t after);

/* The last run later than "after" and not later than "until", or 0. */
int64_t ngx_queues_base_cron_latest(const ngx_queues_base_cron_t *cron,
    int64_t after, int64_t until);

/*
 * The number of runs in that range.  For an expression, counting stops at
 * NGX_QUEUES_BASE_CRON_COUNT_MAX.
 */
int64_t ngx_queues_base_cron_count(const ngx_queues_base_cron_t *cron,
    int64_t after, int64_t until);


#pragma GCC visibility pop


static ngx_inline ngx_uint_t
ngx_queues_base_cron_has(const ngx_queues_base_cron_t *cron,
    ngx_queues_base_cron_field_e field, int64_t value)
{
    return cron->values[field] >> value & 1;
}


#endif /* _NGX_QUEUES_BASE_CRON_H_INCLUDED_ */
