
#include "ngx_queues_base_series.h"


/* seconds for which a high share of failures describes the present */
#define NGX_QUEUES_SERIES_CURRENT    60

/* webhooks can be rare, and a wrong secret does not correct itself */
#define NGX_QUEUES_SERIES_SIGNATURE  3600

#define ngx_queues_series_last(series, n)                                     \
    (uint64_t) __builtin_popcountll((series)->latest << (64 - (n)))

/* a clock that went back must not prolong a series */
#define ngx_queues_series_age(series, now)  ngx_abs((now) - (series)->failed_at)


void
ngx_queues_series_fail(ngx_queues_series_t *series, ngx_queues_cause_e cause,
    time_t now)
{
    if (ngx_queues_series_age(series, now)
        >= (ngx_queues_series_last(series, 1) ? NGX_QUEUES_SERIES_LIFETIME
                                              : NGX_QUEUES_SERIES_RECENT))
    {
        ngx_memzero(series, sizeof(ngx_queues_series_t));
    }

    series->latest = (series->latest << 1) | 1;
    series->failed++;
    series->total++;
    series->failed_at = now;
    series->cause = cause;
}


void
ngx_queues_series_succeed(ngx_queues_series_t *series, time_t now)
{
    if (ngx_queues_series_age(series, now) >= NGX_QUEUES_SERIES_RECENT) {
        ngx_memzero(series, sizeof(ngx_queues_series_t));
        return;
    }

    series->latest <<= 1;
    series->total++;
}


/*
 * A series is failing after three failures in a row, or if at least five and
 * 25% of its latest 64 requests failed.  Ten successes in a row end that.
 */

ngx_queues_series_state_e
ngx_queues_series_state(const ngx_queues_series_t *series, time_t now)
{
    time_t    age;
    uint64_t  in_a_row, failed;

    age = ngx_queues_series_age(series, now);

    /* one bad request is its sender's mistake, but a full project is not */

    in_a_row = (series->cause == NGX_QUEUES_CAUSE_PROJECT_FULL
                && age < NGX_QUEUES_SERIES_CURRENT) ? 1 : 3;

    if (ngx_queues_series_last(series, in_a_row) == in_a_row
        && age < (series->cause == NGX_QUEUES_CAUSE_SIGNATURE
                  ? NGX_QUEUES_SERIES_SIGNATURE : NGX_QUEUES_SERIES_RECENT))
    {
        return NGX_QUEUES_SERIES_FAILING;
    }

    failed = ngx_queues_series_last(series, 64);

    if (failed >= 5 && failed * 4 >= ngx_min(series->total, 64)
        && ngx_queues_series_last(series, 10) > 0
        && age < NGX_QUEUES_SERIES_CURRENT)
    {
        return NGX_QUEUES_SERIES_FAILING;
    }

    return (series->failed && age < NGX_QUEUES_SERIES_RECENT)
           ? NGX_QUEUES_SERIES_SOME_FAILED : NGX_QUEUES_SERIES_QUIET;
}
