
#include "unit.h"
#include "health/ngx_queues_base_series.h"


#define UNIT_START  1000000


/*
 * A letter is a request: "." succeeds, and "x", "s" and "p" fail for another
 * cause, a signature and a full project.  "w" waits for 5 minutes, "d" a day.
 */

static ngx_queues_series_state_e
unit_state(const char *requests, time_t later)
{
    time_t               now = UNIT_START;
    ngx_queues_series_t  series = { 0 };

    for ( /* void */ ; *requests; requests++) {

        if (*requests == 'w' || *requests == 'd') {
            now += (*requests == 'w') ? 300 : 86400;

        } else if (*requests == '.') {
            ngx_queues_series_succeed(&series, now);

        } else {
            ngx_queues_series_fail(&series,
                              *requests == 's' ? NGX_QUEUES_CAUSE_SIGNATURE
                              : *requests == 'p' ? NGX_QUEUES_CAUSE_PROJECT_FULL
                              : NGX_QUEUES_CAUSE_OTHER, now);
        }
    }

    return ngx_queues_series_state(&series, now + later);
}


int
main(void)
{
    size_t  i;

    static const struct {
        const char                 *requests;
        time_t                      later;
        ngx_queues_series_state_e   state;
    } cases[] = {
        { "...", 0, NGX_QUEUES_SERIES_QUIET },
        { "xx", 299, NGX_QUEUES_SERIES_SOME_FAILED },
        { "xx", 300, NGX_QUEUES_SERIES_QUIET },
        { "xxx", 299, NGX_QUEUES_SERIES_FAILING },
        { "xxx", 300, NGX_QUEUES_SERIES_QUIET },
        { "xxx", -300, NGX_QUEUES_SERIES_QUIET },
        { "xxx.", 0, NGX_QUEUES_SERIES_SOME_FAILED },
        { "sss", 3599, NGX_QUEUES_SERIES_FAILING },
        { "sss", 3600, NGX_QUEUES_SERIES_QUIET },
        { "sssw.", 0, NGX_QUEUES_SERIES_QUIET },
        { "swwswws", 0, NGX_QUEUES_SERIES_FAILING },
        { "ssds", 0, NGX_QUEUES_SERIES_SOME_FAILED },
        { "p", 59, NGX_QUEUES_SERIES_FAILING },
        { "p", 60, NGX_QUEUES_SERIES_SOME_FAILED },
        { "p.", 0, NGX_QUEUES_SERIES_SOME_FAILED },
        { "x.x.x.x.", 0, NGX_QUEUES_SERIES_SOME_FAILED },
        { "x.x.x.x.wx", 0, NGX_QUEUES_SERIES_SOME_FAILED },
        { "x...x...x...x...x...", 59, NGX_QUEUES_SERIES_FAILING },
        { "x...x...x...x...x...", 60, NGX_QUEUES_SERIES_SOME_FAILED },
        { "x...x...x...x...x....", 0, NGX_QUEUES_SERIES_SOME_FAILED },
        { "xxxxxxxxxx.........", 0, NGX_QUEUES_SERIES_FAILING },
        { "xxxxxxxxxx..........", 0, NGX_QUEUES_SERIES_SOME_FAILED }
    };

    for (i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        unit_ok(unit_state(cases[i].requests, cases[i].later) == cases[i].state,
                cases[i].requests, NULL);
    }

    return unit_done();
}
