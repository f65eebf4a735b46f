
/* When rounds of sends start, and how long their WAIT blocks. */

#include "unit.h"

/* NOLINTNEXTLINE(bugprone-suspicious-include): only src/base is linked */
#include "../../src/redis/ngx_queues_redis_cadence.c"


#define NEVER  NGX_TIMER_INFINITE

#define start(...)                                                            \
    ngx_queues_redis_cadence_start(&cadence,                                  \
                     (ngx_queues_redis_cadence_round_t) { __VA_ARGS__ }, now)

#define start_sends()       start(.has_sends = 1, .may_overlap = 1)
#define start_repetition()  start(.has_held = 1, .may_overlap = 1)

#define pause_for(has_sends, age)                                             \
    ngx_queues_redis_cadence_pause(&cadence, has_sends, age)

#define check(condition, what)  unit_ok(condition, what, NULL)


static ngx_queues_redis_cadence_t  cadence;
static ngx_msec_t                  now;


static void
reset(void)
{
    ngx_memzero(&cadence, sizeof(cadence));
}


static void
read_after(ngx_msec_t time)
{
    now += time;
    ngx_queues_redis_cadence_read(&cadence, now);
}


static void
end_after(ngx_msec_t time)
{
    read_after(time);
    ngx_queues_redis_cadence_end(&cadence);
}


static void
test_lone_sender(void)
{
    reset();

    check(pause_for(1, 0) == 0, "a lone send starts immediately");
    check(start_sends() == 250, "its WAIT lasts 250 ms");

    read_after(4);
    check(pause_for(1, 4) == NEVER, "no round starts behind that WAIT");

    ngx_queues_redis_cadence_end(&cadence);
    check(pause_for(0, 63) == 0, "a young send is repeated immediately");
    check(pause_for(0, 64) == 2, "an older one after 1/32 of its age");
    check(pause_for(0, 60000) == 100, "or after 100 ms");
    check(pause_for(1, 60000) == 0, "waiting sends need no pause");
    check(start_repetition() == 1, "a repetition's WAIT is brief");
}


static void
test_overlap(void)
{
    reset();
    ngx_queues_redis_cadence_crowd(&cadence);

    check(start_sends() == 1, "while sends overlap, WAIT is brief");
    check(pause_for(1, 0) == 2, "the next round starts after it");

    now += 10;
    (void) start_sends();
    check(pause_for(1, 0) == NEVER, "at most two rounds lack INFO's reply");

    read_after(70);
    check(pause_for(1, 0) == 20, "the pause is a quarter of its response time");
    check(pause_for(1, 3200) == 100, "or the age's share, if that is more");

    ngx_queues_redis_cadence_end(&cadence);
    end_after(30);
    check(cadence.response == 100, "each round has its own response time");

    (void) start_repetition();
    end_after(1);
    check(start_sends() == 1, "a round without sends ends no overlap");

    end_after(1);
    check(start_sends() == 250, "three rounds of sends do");
}


static void
test_no_overlap(void)
{
    reset();
    ngx_queues_redis_cadence_crowd(&cadence);

    (void) start(.has_sends = 1, .has_held = 1);
    check(pause_for(1, 0) == NEVER, "without offsets, rounds do not overlap");

    ngx_queues_redis_cadence_end(&cadence);
    check(cadence.unread == 0 && cadence.sending == 0 && pause_for(1, 0) == 0,
          "a round without INFO ends with its WAIT");
}


static void
test_unread_sends(void)
{
    reset();

    (void) start_repetition();
    check(cadence.sending == 0, "a repetition has no sends");

    (void) start(.has_sends = 1, .has_held = 1, .may_overlap = 1);
    end_after(1);
    check(cadence.sending != 0, "sends are outstanding after an earlier round");

    read_after(1);
    check(cadence.sending == 0, "until their own INFO's reply");
}


int
main(void)
{
    /* the clock wraps around */

    now = (ngx_msec_t) -50;

    test_lone_sender();
    test_overlap();
    test_no_overlap();
    test_unread_sends();

    return unit_done();
}
