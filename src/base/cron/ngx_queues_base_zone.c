
#include "ngx_queues_base_zone.h"


/* fixed, so that a node that starts with a wrong clock gets the same table */
#define NGX_QUEUES_BASE_ZONE_FROM   1735689600
#define NGX_QUEUES_BASE_ZONE_UNTIL  ngx_min(4102444800, NGX_MAX_TIME_T_VALUE)

/* no zone changes its offset twice in a day */
#define NGX_QUEUES_BASE_ZONE_STEP   86400


static ngx_int_t
ngx_queues_base_zone_offset(int64_t time, int64_t *offset)
{
    time_t     seconds;
    struct tm  local;

    seconds = (time_t) time;

    if (localtime_r(&seconds, &local) == NULL) {
        return NGX_ERROR;
    }

    *offset = local.tm_gmtoff;

    return NGX_OK;
}


/* period->start has another offset than "before": moves it to the change */

static ngx_int_t
ngx_queues_base_zone_bisect(ngx_queues_base_period_t *period, int64_t before)
{
    int64_t  middle, offset;

    while (period->start - before > 1) {
        middle = before + (period->start - before) / 2;

        if (ngx_queues_base_zone_offset(middle, &offset) != NGX_OK) {
            return NGX_ERROR;
        }

        if (offset == period->offset) {
            period->start = middle;

        } else {
            before = middle;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_zone_sample(ngx_queues_base_zone_t *zone)
{
    int64_t                    time, offset;
    ngx_queues_base_period_t  *period;

    zone->changes = 0;

    period = zone->periods;
    period->start = 0;

    time = NGX_QUEUES_BASE_ZONE_FROM;

    if (ngx_queues_base_zone_offset(time, &period->offset) != NGX_OK) {
        return NGX_ERROR;
    }

    while (time + NGX_QUEUES_BASE_ZONE_STEP <= NGX_QUEUES_BASE_ZONE_UNTIL) {
        time += NGX_QUEUES_BASE_ZONE_STEP;

        if (ngx_queues_base_zone_offset(time, &offset) != NGX_OK) {
            return NGX_ERROR;
        }

        if (offset == period->offset) {
            continue;
        }

        if (zone->changes + 1 == NGX_QUEUES_BASE_ZONE_PERIODS) {
            return NGX_ERROR;
        }

        period = &zone->periods[++zone->changes];
        period->start = time;
        period->offset = offset;

        if (ngx_queues_base_zone_bisect(period,
                                        time - NGX_QUEUES_BASE_ZONE_STEP)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}
