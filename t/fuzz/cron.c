
/*
 * A cron expression, and after a line feed four bytes of a time.  An accepted
 * expression has a next run, which matches it as libc reads that time, and its
 * values written as plain lists give the same run.
 */

#include "fuzz.h"
#include "cron/ngx_queues_base_cron.h"


#define FUZZ_LONGEST_GAP  (8 * 366 * 86400)     /* from February 29, 2096 */


static void
fuzz_check_run(ngx_queues_base_cron_t *cron, time_t run)
{
    struct tm   tm;
    ngx_uint_t  days;

    fuzz_assert(gmtime_r(&run, &tm) && tm.tm_sec == 0);
    fuzz_assert(cron->values[0] >> tm.tm_min & cron->values[1] >> tm.tm_hour
                & cron->values[3] >> (tm.tm_mon + 1) & 1);

    days = (cron->values[2] >> tm.tm_mday & 1)
           + (cron->values[4] >> tm.tm_wday & 1);

    fuzz_assert(days >= (cron->either_day ? 1 : 2));
}


static void
fuzz_check_lists(ngx_queues_base_cron_t *cron, int64_t after, int64_t run)
{
    int                     field, value;
    char                    buf[5 * 64 * 3], *p;
    ngx_str_t               text;
    ngx_queues_base_cron_t  again = { 0 };

    for (p = buf, field = 0; field < 5; field++) {
        fuzz_assert(cron->values[field]);

        for (value = 0; value < 64; value++) {
            if (cron->values[field] >> value & 1) {
                p += sprintf(p, "%d,", value);
            }
        }

        p[-1] = ' ';
    }

    text = fuzz_copy((u_char *) buf, p - buf);

    fuzz_assert(ngx_queues_base_cron_parse(&again, &text) == NULL);

    again.either_day = cron->either_day;

    fuzz_assert(ngx_queues_base_cron_next(&again, after) == run);

    free(text.data);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int64_t                 after, run;
    ngx_str_t               text, rest = { size, (u_char *) data };
    ngx_queues_base_cron_t  cron = { 0 };

    text = fuzz_take(&rest, '\n');
    after = (int64_t) fuzz_number(&rest, 4);

    if (ngx_queues_base_cron_parse(&cron, &text) == NULL) {
        run = ngx_queues_base_cron_next(&cron, after);

        fuzz_assert(run > after && run <= after + FUZZ_LONGEST_GAP);
        fuzz_assert(ngx_queues_base_cron_latest(&cron, after, run) == run);
        fuzz_assert(ngx_queues_base_cron_latest(&cron, after, run - 1) == 0);

        fuzz_check_run(&cron, (time_t) run);
        fuzz_check_lists(&cron, after, run);
    }

    free(text.data);

    return 0;
}
