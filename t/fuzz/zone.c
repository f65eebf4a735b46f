
/* A time zone file.  An accepted one is a sorted table that gives run times. */

#include "fuzz.h"
#include "cron/ngx_queues_base_cron.h"


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int64_t                   after;
    ngx_str_t                 file, daily = ngx_string("30 2 * * *");
    ngx_uint_t                i;
    ngx_queues_base_period_t  periods[NGX_QUEUES_BASE_ZONE_PERIODS];
    ngx_queues_base_zone_t    zone = { .periods = periods };
    ngx_queues_base_cron_t    cron = { .zone = &zone };

    file = fuzz_copy(data, size);

    if (ngx_queues_base_zone_parse(&zone, &file) == NGX_OK) {
        fuzz_assert(periods[0].start == 0);

        for (i = 0; i <= zone.changes; i++) {
            fuzz_assert(i == 0 || periods[i].start > periods[i - 1].start);
            fuzz_assert(periods[i].start < NGX_QUEUES_BASE_ZONE_UNTIL);
            fuzz_assert(ngx_abs(periods[i].offset) <= 86400);
        }

        after = periods[zone.changes / 2].start;

        fuzz_assert(ngx_queues_base_cron_parse(&cron, &daily) == NULL);
        fuzz_assert(ngx_queues_base_cron_next(&cron, after) > after);
    }

    free(file.data);

    return 0;
}
