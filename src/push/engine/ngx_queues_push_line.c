
/*
 * Jobs that are to claim stand in a line, and have a slot for the delivery
 * that may come of it.  A job takes no more than what it leaves free, so that
 * no endpoint has all slots while its answers do not come; and those of whom
 * that is known share a half of them.  Some are left to those who have none.
 */

#include "ngx_queues_push_ability.h"


#define NGX_QUEUES_PUSH_CLAIMS   64      /* at once, of a worker */
#define NGX_QUEUES_PUSH_RESERVE  8       /* this part of the slots */
#define NGX_QUEUES_PUSH_CONNECTING  2    /* at once, before an answer */
#define NGX_QUEUES_PUSH_HANGS    5000    /* ms: an attempt that takes longer */


typedef struct {
    ngx_queue_t   jobs[NGX_QUEUES_PUSH_NLINES];
    ngx_uint_t    n[NGX_QUEUES_PUSH_NLINES];
    uint64_t      arrivals;
    unsigned      serving:1;
    unsigned      was_woken:1;       /* the job that got the last slot */
} ngx_queues_push_lines_t;


static void ngx_queues_push_line_handler(ngx_event_t *ev);
static ngx_queues_push_job_t *ngx_queues_push_line_next(ngx_uint_t *left);
static void ngx_queues_push_line_serve(ngx_queues_push_job_t *job);
static ngx_uint_t ngx_queues_push_slow_share_is_full(void);
static ngx_uint_t ngx_queues_push_job_may(ngx_queues_push_job_t *job);
static ngx_uint_t ngx_queues_push_job_hangs(ngx_queues_push_job_t *job);
static ngx_uint_t ngx_queues_push_job_must_yield(ngx_queues_push_job_t *job);


static ngx_queues_push_lines_t  ngx_queues_push_lines;


void
ngx_queues_push_line_init(void)
{
    ngx_uint_t  i;

    for (i = 0; i < NGX_QUEUES_PUSH_NLINES; i++) {
        ngx_queue_init(&ngx_queues_push_lines.jobs[i]);
    }

    ngx_queues_push_event(&ngx_queues_push_engine.serve,
                          ngx_queues_push_line_handler, NULL);
}


void
ngx_queues_push_line_run(void)
{
    ngx_uint_t                i;
    ngx_queues_push_lines_t  *l;

    l = &ngx_queues_push_lines;

    if (l->serving) {

        /* nginx runs posted events until there are none */

        return;
    }

    for (i = 0; i < NGX_QUEUES_PUSH_NLINES; i++) {
        if (l->n[i]) {
            ngx_post_event(&ngx_queues_push_engine.serve, &ngx_posted_events);
            return;
        }
    }
}


static void
ngx_queues_push_line_handler(ngx_event_t *ev)
{
    ngx_uint_t              claims, left[NGX_QUEUES_PUSH_NLINES];
    ngx_queues_push_job_t  *job;

    if (ngx_queues_push_engine.draining) {
        return;
    }

    if (!ngx_queues_store_ready(NULL)) {

        /* the link comes back by itself, and nobody asks Redis meanwhile */

        ngx_queues_push_pause();
        return;
    }

    ngx_queues_push_lines.serving = 1;

    /*
     * One pass over the wait lists.  A job that cannot claim yet moves to the
     * end of its list.  There are at most as many such jobs as slots in use.
     */

    ngx_memcpy(left, ngx_queues_push_lines.n, sizeof(left));

    while (ngx_queues_push_engine.claim_calls < NGX_QUEUES_PUSH_CLAIMS) {
        job = ngx_queues_push_line_next(left);
        if (job == NULL) {
            break;
        }

        left[job->place]--;
        claims = job->claims;

        ngx_queues_push_line_serve(job);

        /*
         * Each full claim allows one more at once.  A burst's claims double with
         * each round trip, and at most about half of them find nothing.
         */

        if (job->waiting && job->claims > claims
            && job->claims <= job->full_claims)
        {
            left[job->place]++;
        }
    }

    ngx_queues_push_lines.serving = 0;

    if (ngx_queues_push_slots_connections() == 0) {

        /* nobody says when there is one again */

        ngx_queues_push_pause();
    }
}


/*
 * Jobs get slots in the order of their arrival, but a woken one can take every
 * second slot.  "left" counts each wait list's remaining jobs in this pass.
 */

static ngx_queues_push_job_t *
ngx_queues_push_line_next(ngx_uint_t *left)
{
    ngx_uint_t                place;
    ngx_queues_push_job_t    *job, *oldest;
    ngx_queues_push_lines_t  *l;

    l = &ngx_queues_push_lines;
    oldest = NULL;

    for (place = 0; place < NGX_QUEUES_PUSH_NLINES; place++) {

        if (left[place] == 0 || l->n[place] == 0
            || (place != NGX_QUEUES_PUSH_PROBES
                && ngx_queues_push_slots_free() == 0)
            || (place == NGX_QUEUES_PUSH_SLOW
                && ngx_queues_push_slow_share_is_full()))
        {
            continue;
        }

        job = ngx_queue_data(ngx_queue_head(&l->jobs[place]),
                             ngx_queues_push_job_t, line);

        if (place == NGX_QUEUES_PUSH_PROBES
            || (place == NGX_QUEUES_PUSH_WOKEN && !l->was_woken))
        {
            return job;
        }

        if (oldest == NULL || job->arrival < oldest->arrival) {
            oldest = job;
        }
    }

    return oldest;
}


static void
ngx_queues_push_line_serve(ngx_queues_push_job_t *job)
{
    ngx_queues_push_line_e  place;

    place = job->place;

    ngx_queues_push_job_leave(job);

    if (!ngx_queues_store_ready(&job->project->root)) {

        /* only its shard is unavailable: no backoff, and no slot taken */

        job->failures = 0;
        ngx_queues_push_job_pause(job);
        return;
    }

    if (place != NGX_QUEUES_PUSH_PROBES && ngx_queues_push_job_hangs(job)) {
        ngx_queues_push_job_slow(job, 1);
    }

    if (job->probe) {
        ngx_queues_push_job_start(job);

    } else if (ngx_queues_push_job_may(job)) {
        ngx_queues_push_lines.was_woken = (place == NGX_QUEUES_PUSH_WOKEN);
        ngx_queues_push_job_start(job);

    } else {
        ngx_queues_push_job_line(job);
    }
}


/* queues_push_max_deliveries, unless there are too few connections for it */

static ngx_uint_t
ngx_queues_push_line_limit(void)
{
    ngx_uint_t  total;

    total = ngx_queues_push_slots_total();

    return ngx_min(ngx_queues_push_engine.conf->max, total);
}


static ngx_uint_t
ngx_queues_push_slow_share_is_full(void)
{
    return 2 * (ngx_queues_push_engine.slow + 1) > ngx_queues_push_line_limit()
           && ngx_queues_push_engine.slow;
}


static ngx_uint_t
ngx_queues_push_job_may(ngx_queues_push_job_t *job)
{
    ngx_uint_t  slots, reserve, open;

    slots = ngx_queues_push_slots_free();

    open = job->open + job->nhandled + job->claims;

    if (slots == 0 || open >= ngx_max(job->window, 1)) {
        return 0;
    }

    if (job->slow && ngx_queues_push_slow_share_is_full()) {
        return 0;
    }

    if (open == 0) {
        return 1;
    }

    /*
     * A handshake costs more than all else of a delivery, so who has not
     * answered is not given many of them at once.
     */

    if (!job->answers
        && job->connecting + job->claims >= NGX_QUEUES_PUSH_CONNECTING)
    {
        return 0;
    }

    /* silent endpoints leave half of the total for first attempts */

    if (ngx_queues_push_job_is_silent(job)
        && ngx_queues_push_slots_used() > ngx_queues_push_slots_total() / 2)
    {
        return 0;
    }

    reserve = ngx_queues_push_line_limit() / NGX_QUEUES_PUSH_RESERVE;

    return open + reserve < slots;
}


static ngx_uint_t
ngx_queues_push_job_hangs(ngx_queues_push_job_t *job)
{
    ngx_queue_t                 *q;
    ngx_queues_push_delivery_t  *d;

    if (job->slow || job->open == 0) {
        return 0;
    }

    q = ngx_queue_head(&job->deliveries);
    d = ngx_queue_data(q, ngx_queues_push_delivery_t, queue);

    return ngx_current_msec - d->since > NGX_QUEUES_PUSH_HANGS;
}


void
ngx_queues_push_job_slow(ngx_queues_push_job_t *job, ngx_uint_t slow)
{
    if (job->slow == slow) {
        return;
    }

    job->slow = slow;

    if (slow) {
        ngx_queues_push_engine.slow += job->open;

    } else {
        ngx_queues_push_engine.slow -= job->open;
    }

    if (job->waiting) {
        ngx_queues_push_job_line(job);
    }
}


void
ngx_queues_push_job_wake(ngx_queues_push_job_t *job)
{
    if (job->claims) {

        /* it may have been answered before the reason of this */

        job->again = 1;
        return;
    }

    if (job->timer.timer_set && !job->paused
        && !ngx_queues_push_job_is_unreadable(job))
    {
        ngx_del_timer(&job->timer);
    }

    job->wanted = 1;

    ngx_queues_push_job_line(job);
}


void
ngx_queues_push_job_probe(ngx_queues_push_job_t *job)
{
    job->probe = 1;

    ngx_queues_push_job_line(job);
}


void
ngx_queues_push_job_line(ngx_queues_push_job_t *job)
{
    ngx_queues_push_line_e    place;
    ngx_queues_push_lines_t  *l;

    if (!ngx_queues_push_job_ready(job)) {
        ngx_queues_push_job_leave(job);
        return;
    }

    if (job->probe) {
        place = NGX_QUEUES_PUSH_PROBES;

    } else if (job->slow) {
        place = NGX_QUEUES_PUSH_SLOW;

    } else {
        place = job->drained ? NGX_QUEUES_PUSH_WOKEN : NGX_QUEUES_PUSH_BRISK;
    }

    if (job->waiting && job->place == place) {
        return;
    }

    ngx_queues_push_job_leave(job);

    l = &ngx_queues_push_lines;

    job->waiting = 1;
    job->place = place;
    job->arrival = l->arrivals++;

    ngx_queue_insert_tail(&l->jobs[place], &job->line);
    l->n[place]++;

    ngx_queues_push_line_run();
}


void
ngx_queues_push_job_leave(ngx_queues_push_job_t *job)
{
    if (job->waiting) {
        ngx_queue_remove(&job->line);
        ngx_queues_push_lines.n[job->place]--;
        job->waiting = 0;
    }
}


void
ngx_queues_push_job_pause(ngx_queues_push_job_t *job)
{
    if (job->paused) {

        /* by another one of the claims that failed together */

        return;
    }

    job->failures++;
    job->paused = 1;

    ngx_queues_push_timer(&job->timer,
                          ngx_queues_push_backoff(job->failures));

    ngx_queues_push_job_leave(job);
}


ngx_uint_t
ngx_queues_push_line_first(ngx_queues_push_job_t *job)
{
    /* it has just had a slot, so its wait starts again */

    ngx_queues_push_job_leave(job);
    ngx_queues_push_job_line(job);

    if (!job->waiting || job->probe || ngx_queues_push_job_must_yield(job)
        || !ngx_queues_push_job_may(job))
    {
        return 0;
    }

    ngx_queues_push_job_leave(job);

    return 1;
}


/* The job is in a line itself. */

static ngx_uint_t
ngx_queues_push_job_must_yield(ngx_queues_push_job_t *job)
{
    ngx_uint_t  *n;

    n = ngx_queues_push_lines.n;

    if ((ngx_msec_int_t) (job->turn_end - ngx_current_msec) > 0) {
        return n[NGX_QUEUES_PUSH_WOKEN] > (job->place == NGX_QUEUES_PUSH_WOKEN);
    }

    return n[NGX_QUEUES_PUSH_WOKEN] + n[NGX_QUEUES_PUSH_BRISK]
           + n[NGX_QUEUES_PUSH_SLOW] > 1;
}
