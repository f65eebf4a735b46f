
#include "ngx_queues_redis_cadence.h"

#include <ngx_event.h>


/* rounds of sends without an overlap, after which a sender counts as alone */
#define NGX_QUEUES_CADENCE_CROWDED    3

/*
 * In ms.  A brief WAIT makes Redis ask the replicas, and ends in its next turn.
 * The shortest pause outlasts it, so the next round causes that turn.
 */
#define NGX_QUEUES_CADENCE_BRIEF      1
#define NGX_QUEUES_CADENCE_LONE       250
#define NGX_QUEUES_CADENCE_MIN_PAUSE  2
#define NGX_QUEUES_CADENCE_MAX_PAUSE  100


void
ngx_queues_redis_cadence_crowd(ngx_queues_redis_cadence_t *cadence)
{
    cadence->crowded = NGX_QUEUES_CADENCE_CROWDED;
}


ngx_msec_t
ngx_queues_redis_cadence_start(ngx_queues_redis_cadence_t *cadence,
    ngx_queues_redis_cadence_round_t round, ngx_msec_t now)
{
    cadence->overlap = round.may_overlap
                       && (cadence->crowded || round.has_held);

    cadence->running++;
    cadence->unread++;

    cadence->started[1] = cadence->started[0];
    cadence->started[0] = now;

    if (round.has_sends) {
        cadence->sending = cadence->unread;
        cadence->crowded -= (cadence->crowded != 0);
    }

    return cadence->overlap ? NGX_QUEUES_CADENCE_BRIEF
                            : NGX_QUEUES_CADENCE_LONE;
}


void
ngx_queues_redis_cadence_read(ngx_queues_redis_cadence_t *cadence,
    ngx_msec_t now)
{
    cadence->unread--;
    cadence->sending -= (cadence->sending != 0);
    cadence->response = now - cadence->started[cadence->unread != 0];
}


void
ngx_queues_redis_cadence_end(ngx_queues_redis_cadence_t *cadence)
{
    if (cadence->unread > --cadence->running) {
        cadence->unread--;
        cadence->sending -= (cadence->sending != 0);
    }
}


/*
 * INFO's reply takes up to two of Redis's turns.  A quarter of that lets the
 * senders that were just confirmed join, and still reaches the next turn.  The
 * share of the age is small, because the pause prolongs that age.
 */

ngx_msec_t
ngx_queues_redis_cadence_pause(const ngx_queues_redis_cadence_t *cadence,
    ngx_uint_t has_sends, ngx_msec_t age)
{
    ngx_msec_t  pause;

    pause = ngx_max(cadence->response / 4, age / 32);

    if (cadence->running == 0) {

        /* only a WAIT hears a fast replica without delay */

        if (has_sends || pause < NGX_QUEUES_CADENCE_MIN_PAUSE) {
            return 0;
        }

    } else if (!cadence->overlap
               || cadence->unread == NGX_QUEUES_CADENCE_UNREAD)
    {
        return NGX_TIMER_INFINITE;
    }

    return ngx_min(ngx_max(pause, NGX_QUEUES_CADENCE_MIN_PAUSE),
                   NGX_QUEUES_CADENCE_MAX_PAUSE);
}
