
#include "ngx_queues_redis_testimony.h"


/* between two readings of a sentinel's clock */
#define NGX_QUEUES_REDIS_CLOCK_JITTER  50       /* ms */


void
ngx_queues_redis_testify(ngx_queues_redis_testimony_t *testimony,
    const ngx_queues_redis_report_t *report)
{
    ngx_uint_t  heard;

    ngx_memzero(testimony, sizeof(ngx_queues_redis_testimony_t));

    testimony->seen = report->asked;
    testimony->denied = report->denied;

    if (report->denied) {

        /* enough for the start of "all", the only use while fencing is off */

        testimony->supports = report->names;
        testimony->absent = !testimony->supports;
        return;
    }

    testimony->epoch = report->epoch;
    testimony->quorum = report->quorum;
    testimony->replicas = report->replicas;
    testimony->witnesses = report->sentinels;
    testimony->announces = 1;
    testimony->disagrees = !report->names;

    if (report->describes) {

        /*
         * A reset or a restart sets both ages to 0 without any reply.  They
         * then grow together until the primary responds.
         */

        heard = report->reply_age >= 0
                && (report->ping_age <= 0
                    || report->ping_age + NGX_QUEUES_REDIS_CLOCK_JITTER
                       < report->reply_age);

        testimony->supports = report->names && report->healthy && heard;
        testimony->seen -= report->reply_age;
        testimony->failing_over = report->failing_over;

    } else {

        /*
         * The leader of a failover names the new primary, but describes the old
         * one until it has reconfigured all replicas.
         */

        testimony->supports = report->names && report->failing_over;
    }

    testimony->absent = !testimony->supports;
}


/* Its counts and plans may change, and its support is not safe without them. */

void
ngx_queues_redis_testimony_lost(ngx_queues_redis_testimony_t *testimony)
{
    testimony->supports = 0;
    testimony->failing_over = 0;
    testimony->replicas = 0;
    testimony->witnesses = 0;
    testimony->announces = 0;
    testimony->absent = 1;
}
