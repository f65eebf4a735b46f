
/*
 * The calls for due work: a few at once, the others in turn.  What fails is
 * tried again, later and later.
 */

#include "ngx_queues_store_maintain.h"
#include "../backlog/ngx_queues_store_cleanup.h"
#include "../core/ngx_queues_store_call.h"
#include "../../redis/ngx_queues_redis_status.h"


#define NGX_QUEUES_STORE_STEPS         10         /* queues in one call */
#define NGX_QUEUES_STORE_CALLS         8          /* at once, of a worker */

/* all in ms */
#define NGX_QUEUES_STORE_FAR           86400000   /* a timer's longest */
#define NGX_QUEUES_STORE_BEHIND        1000       /* after those who are */
#define NGX_QUEUES_STORE_BEHIND_JITTER 2000       /* first: at least, more */
#define NGX_QUEUES_STORE_LINK          500        /* look for the link again */
#define NGX_QUEUES_STORE_PAUSE         30000      /* longest, of the worker */
#define NGX_QUEUES_STORE_REFUSED       300000     /* longest, of a project */


typedef struct {
    void          *unused[3];

    /* event ident must be after 3 pointers as in ngx_connection_t */
    ngx_socket_t   ident;

    ngx_event_t    pause;        /* while it runs nothing is called */
    ngx_event_t    run;          /* posted */
    ngx_event_t    recount;      /* while the limit of calls is reached */

    ngx_queue_t    calling;      /* projects */
    ngx_uint_t     failures;     /* in a row, of whatever project */
    time_t         logged;
    ngx_uint_t     history;      /* queues_history */

    ngx_str_t      holder;
    u_char         name[NGX_MAXHOSTNAMELEN + NGX_INT64_LEN + 2 + 16];
} ngx_queues_store_work_t;


typedef struct {
    ngx_str_t      holder;
    uint64_t       steps;
    ngx_uint_t     history;
    ngx_uint_t     used;
} ngx_queues_store_maintain_args_t;


typedef struct {
    ngx_uint_t         leased;   /* this worker holds the lease */
    int64_t            next;     /* ms, -1: never; or until the lease ends */
    int64_t            active;   /* push subscriptions */
    ngx_queues_list_t  directories;  /* one, if the project has files */
} ngx_queues_store_maintained_t;


static const ngx_queues_function_t  ngx_queues_store_maintain_function = {
    .name = "maintain",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_maintain_args_t, holder, TEXT),
        ngx_queues_column(ngx_queues_store_maintain_args_t, steps, UINT),
        ngx_queues_column(ngx_queues_store_maintain_args_t, history, FLAG),
        ngx_queues_column(ngx_queues_store_maintain_args_t, used, FLAG)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_maintained_t, leased, FLAG),
        ngx_queues_column(ngx_queues_store_maintained_t, next, INT),
        ngx_queues_column(ngx_queues_store_maintained_t, active, INT),
        ngx_queues_column_rows(ngx_queues_store_maintained_t, directories, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_cleanup_directory_t, id, TEXT),
                ngx_queues_column(ngx_queues_cleanup_directory_t, bytes, UINT),
                ngx_queues_column(ngx_queues_cleanup_directory_t, is_held, FLAG),
                ngx_queues_column(ngx_queues_cleanup_directory_t, has_removals,
                                  FLAG),
                ngx_queues_column(ngx_queues_cleanup_directory_t, loss_age,
                                  INT))))
};


static ngx_queues_store_work_t  ngx_queues_store_work;


static void
ngx_queues_store_work_pause_handler(ngx_event_t *ev)
{
    ngx_queues_store_work_run();
}


/* Calls that are stuck on an unavailable shard do not count to the limit. */

static ngx_uint_t
ngx_queues_store_work_active(void)
{
    ngx_uint_t                   n;
    ngx_queue_t                 *q, *calling;
    ngx_queues_store_project_t  *p;

    calling = &ngx_queues_store_work.calling;
    n = 0;

    for (q = ngx_queue_head(calling); q != calling; q = ngx_queue_next(q)) {
        p = ngx_queue_data(q, ngx_queues_store_project_t, queue);
        n += ngx_queues_store_ready(&p->root);
    }

    return n;
}


/* nobody's own: Redis is not as it should be */

static void
ngx_queues_store_work_failed(const char *reason)
{
    ngx_queues_store_work_t  *work;

    work = &ngx_queues_store_work;

    if (!ngx_queues_store_ready(NULL) || work->pause.timer_set) {

        /* a link that is down is waited for without a call */

        return;
    }

    work->failures++;

    ngx_add_timer(&work->pause,
                  ngx_queues_store_maintain_pause(work->failures,
                                                  NGX_QUEUES_STORE_PAUSE));

    ngx_log_error(NGX_LOG_WARN, ngx_cycle->log, 0,
                  "background maintenance is paused: %s "
                  "(retried automatically)", reason);
}


/* the project's own failure: others are not to wait for it */

static void
ngx_queues_store_work_refused(ngx_queues_store_project_t *p,
    const char *reason)
{
    ngx_msec_t  ms;

    p->failures++;

    ms = ngx_queues_store_maintain_pause(p->failures,
                                         NGX_QUEUES_STORE_REFUSED);

    ngx_queues_store_maintain_at(p, ms);
    ngx_queues_store_note_soon(p, ms);

    if (ngx_queues_store_work.logged != ngx_time()) {
        ngx_queues_store_work.logged = ngx_time();

        ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                      "maintenance of \"%V\" failed: %s "
                      "(retried automatically)", &p->root, reason);
    }
}


/* another worker has the lease, for so many ms */

static void
ngx_queues_store_work_behind(ngx_queues_store_project_t *p, ngx_msec_t next)
{
    ngx_msec_t  ms;

    /*
     * Where this worker has noted an earlier moment, that has come, and its
     * holder may have been before it.
     */

    ms = next > NGX_QUEUES_STORE_GRACE ? next - NGX_QUEUES_STORE_GRACE : next;

    ngx_queues_store_note_soon(p, ms);

    if (!p->adopted) {

        /* should the one who is first not come; and not all at once */

        ngx_queues_store_maintain_at(p, next + NGX_QUEUES_STORE_BEHIND
                                     + ngx_random()
                                       % NGX_QUEUES_STORE_BEHIND_JITTER);

    } else if (ms == next) {

        /* the holder's moment has come, and it has not */

        ngx_queues_store_maintain_at(p, next + ngx_random()
                                               % NGX_QUEUES_STORE_BEHIND);

    } else {

        /* the registry will tell when it has to be looked after again */

        ngx_queues_store_project_idle(p);
    }
}


static void
ngx_queues_store_work_settle(ngx_queues_store_project_t *p,
    ngx_queues_redis_reply_t *reply)
{
    int64_t                         next;
    ngx_queues_store_maintained_t  *done;

    done = ngx_queues_store_decode_raw(&ngx_queues_store_maintain_function,
                                       reply);
    if (done == NULL) {
        ngx_queues_store_work_refused(p, "unexpected reply");
        return;
    }

    p->failures = 0;
    p->unreported = 0;

    ngx_queues_store_push_saw(&p->root, done->active);

    if (done->directories.nelts) {
        ngx_queues_cleanup_visit(&p->root, done->directories.elts);
    }

    next = ngx_min(done->next, NGX_QUEUES_STORE_FAR);

    if (!done->leased) {
        ngx_queues_store_work_behind(p, (ngx_msec_t) ngx_max(next, 0));

    } else if (next < 0) {
        ngx_queues_store_project_idle(p);
        ngx_queues_store_note_nothing(p);

    } else if (next == 0) {

        /* after the others that wait: a long work is not in their way */

        ngx_queues_store_maintain_ready(p);
        return;

    } else {
        ngx_queues_store_maintain_at(p, (ngx_msec_t) next);
        ngx_queues_store_note_soon(p, (ngx_msec_t) next);
    }

    if (p->touched) {

        /* noted anew: what is to be noted was of the moment just replaced */

        p->used = 0;

        ngx_queues_store_maintain_use(p);
    }
}


/* whether another project may well fare better */

static ngx_uint_t
ngx_queues_store_work_own(ngx_queues_redis_result_e rc)
{
    switch (rc) {

    case NGX_QUEUES_REDIS_APP:
    case NGX_QUEUES_REDIS_OOM:
    case NGX_QUEUES_REDIS_NOPERM:
    case NGX_QUEUES_REDIS_MOVED:
    case NGX_QUEUES_REDIS_SCRIPT:
    case NGX_QUEUES_REDIS_OTHER:
        return 1;

    default:
        return 0;
    }
}


static void
ngx_queues_store_work_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_store_project_t *p = data;

    if (rc == NGX_QUEUES_REDIS_TIMEOUT) {

        /* its own end is still to come; until then it keeps its room */

        if (!ngx_queues_redis_sharded()) {
            ngx_queues_store_work_failed(ngx_queues_redis_result_text(rc));
        }

        return;
    }

    ngx_queue_remove(&p->queue);

    ngx_queues_store_damage(&p->root, reply);

    if (rc == NGX_QUEUES_REDIS_OK) {
        ngx_queues_store_work.failures = 0;
        ngx_queues_store_work_settle(p, reply);

    } else if (ngx_queues_redis_blocked(&p->root)) {
        ngx_queues_store_maintain_ready(p);

    } else if (ngx_queues_store_work_own(rc) || ngx_queues_redis_sharded()) {
        ngx_queues_store_work_refused(p, ngx_queues_redis_result_text(rc));

    } else {
        ngx_queues_store_maintain_ready(p);
        ngx_queues_store_work_failed(ngx_queues_redis_result_text(rc));
    }

    ngx_queues_store_work_run();
}


static void
ngx_queues_store_work_run_handler(ngx_event_t *ev)
{
    ngx_queues_store_work_t           *work;
    ngx_queues_store_project_t        *p;
    ngx_queues_store_maintain_args_t   args;

    work = &ngx_queues_store_work;
    args = (ngx_queues_store_maintain_args_t) { work->holder,
                                                NGX_QUEUES_STORE_STEPS,
                                                work->history, 0 };

    if (ngx_exiting
        || work->pause.timer_set
        || ngx_queues_store_projects_ready() == 0)
    {
        return;
    }

    if (!ngx_queues_store_ready(NULL)) {

        /* the link comes back by itself, and nobody asks Redis meanwhile */

        ngx_add_timer(&work->pause, NGX_QUEUES_STORE_LINK
                                    + ngx_random() % NGX_QUEUES_STORE_LINK);
        return;
    }

    while (ngx_queues_store_work_active() < NGX_QUEUES_STORE_CALLS) {

        p = ngx_queues_store_project_take();
        if (p == NULL) {
            return;
        }

        if (!ngx_queues_store_ready(&p->root)) {
            ngx_queues_store_maintain_at(p, NGX_QUEUES_STORE_LINK
                                        + ngx_random() % NGX_QUEUES_STORE_LINK);
            continue;
        }

        args.used = p->unreported;

        if (ngx_queues_store_invoke_raw(&ngx_queues_store_maintain_function,
                                        &p->root, &args,
                                        ngx_queues_store_work_done, p)
            != NGX_OK)
        {
            ngx_queues_store_project_ready(p);
            ngx_queues_store_work_failed("no memory");
            return;
        }

        ngx_queue_insert_tail(&work->calling, &p->queue);
    }

    ngx_add_timer(&work->recount, NGX_QUEUES_STORE_LINK);
}


ngx_int_t
ngx_queues_store_work_init(ngx_cycle_t *cycle, ngx_uint_t history)
{
    u_char                   *p, bytes[8];
    ngx_queues_store_work_t  *work;

    work = &ngx_queues_store_work;

    work->history = history;
    work->ident = (ngx_socket_t) -1;

    ngx_queues_net_event_init(&work->pause, ngx_queues_store_work_pause_handler,
                              work, cycle->log);

    work->recount = work->pause;

    ngx_queue_init(&work->calling);

    ngx_queues_net_event_init(&work->run, ngx_queues_store_work_run_handler,
                              work, cycle->log);

    /* a text that no other worker has, also after a reboot or in a container */

    if (ngx_queues_store_random(bytes, sizeof(bytes)) != NGX_OK) {
        return NGX_ERROR;
    }

    p = ngx_snprintf(work->name, sizeof(work->name) - 2 * sizeof(bytes),
                     "%V:%P:", &cycle->hostname, ngx_pid);
    p = ngx_hex_dump(p, bytes, sizeof(bytes));

    work->holder = (ngx_str_t) { p - work->name, work->name };

    return NGX_OK;
}


void
ngx_queues_store_work_exit(void)
{
    ngx_queues_store_work_t  *work;

    work = &ngx_queues_store_work;

    ngx_queues_net_event_cancel(&work->pause);
    ngx_queues_net_event_cancel(&work->recount);
    ngx_queues_net_event_cancel(&work->run);
}


void
ngx_queues_store_work_run(void)
{
    ngx_post_event(&ngx_queues_store_work.run, &ngx_posted_events);
}
