
/*
 * Runs the entries of the queue setting "schedules".  A worker has one timer for
 * each project, and keeps no entries.  It claims the due ones, offers their runs,
 * and repeats until none is due.  Then it records the next due time in the
 * registry of projects, where the first worker of every node finds it in advance.
 *
 * That takes up to one pass over the registry.  Until then, the worker that has
 * stored a change runs the project too.
 *
 * If thousands of runs are due in the same second, the last ones can be a few
 * seconds late.
 */

#include "ngx_queues_api_schedules.h"
#include "../core/ngx_queues_api_sends.h"
#include "../../stat/ngx_queues_stat_metrics.h"
#include "../../store/maintenance/ngx_queues_store_maintain.h"
#include "../../store/maintenance/ngx_queues_store_metrics.h"


#define NGX_QUEUES_API_ENTRIES_BATCHES   8          /* concurrent, per worker */

/* ms */
#define NGX_QUEUES_API_ENTRIES_RECONNECT 250
#define NGX_QUEUES_API_ENTRIES_RETRY     1000
#define NGX_QUEUES_API_ENTRIES_HANDOVER  10000      /* two passes */
#define NGX_QUEUES_API_ENTRIES_YIELD     300        /* to nodes with the zone */
#define NGX_QUEUES_API_ENTRIES_LONGEST   86400000

/* seconds between a project's log lines about retries */
#define NGX_QUEUES_API_ENTRIES_LOG       60


typedef struct {
    ngx_str_node_t   node;          /* str is the root */
    ngx_queue_t      queue;         /* while it waits for its turn */
    ngx_event_t      timer;
    ngx_pool_t      *pool;          /* of the batch */
    ngx_uint_t       calls;         /* of the batch, in progress */
    ngx_msec_t       changed_at;
    time_t           logged_at;

    unsigned         is_busy:1;     /* it waits for its turn, or has a batch */
    unsigned         repeats:1;     /* another batch must follow */
    unsigned         is_changed:1;  /* by this worker, and not handed over */
    unsigned         lacks_zone:1;
} ngx_queues_api_timetable_t;


typedef struct {
    ngx_queues_api_runner_t      runner;
    ngx_queues_api_timetable_t  *project;
    ngx_uint_t                   is_retry;
} ngx_queues_api_claimed_t;


static struct {
    ngx_queues_conf_main_t  *qmcf;
    ngx_rbtree_t             projects;
    ngx_rbtree_node_t        sentinel;
    ngx_queue_t              waiting;
    ngx_uint_t               batches;
} ngx_queues_api_entries;


static void ngx_queues_api_entries_run(void);


/* An earlier deadline stays. */

static void
ngx_queues_api_entries_wake(ngx_queues_api_timetable_t *project, int64_t ms)
{
    ngx_event_t *ev = &project->timer;

    ms = ngx_min(ngx_max(ms, 0), NGX_QUEUES_API_ENTRIES_LONGEST)
         + (project->lacks_zone ? NGX_QUEUES_API_ENTRIES_YIELD : 0);

    if (ev->timer_set) {
        if ((ngx_msec_int_t) (ev->timer.key - ngx_current_msec) <= ms) {
            return;
        }

        /* ngx_add_timer() ignores a small change */

        ngx_del_timer(ev);
    }

    ngx_add_timer(ev, (ngx_msec_t) ms);
}


/* Ends a call.  After the last one of a batch, the project may be freed. */

static void
ngx_queues_api_entries_release(ngx_queues_api_timetable_t *project)
{
    if (--project->calls) {
        return;
    }

    if (project->pool) {
        ngx_destroy_pool(project->pool);
        project->pool = NULL;
    }

    project->is_busy = project->repeats;

    if (project->repeats) {
        ngx_queue_insert_tail(&ngx_queues_api_entries.waiting, &project->queue);

    } else if (!project->timer.timer_set) {
        ngx_rbtree_delete(&ngx_queues_api_entries.projects,
                          &project->node.node);
        ngx_free(project);
    }

    ngx_queues_api_entries.batches--;
    ngx_queues_api_entries_run();
}


static ngx_uint_t
ngx_queues_api_entries_should_log(ngx_queues_api_timetable_t *project,
    ngx_uint_t is_retry)
{
    if (is_retry
        && ngx_abs(ngx_time() - project->logged_at) < NGX_QUEUES_API_ENTRIES_LOG)
    {
        return 0;
    }

    project->logged_at = ngx_time();

    return 1;
}


/* After a failure, the entry is due again when its claim expires. */

static void
ngx_queues_api_entries_offered(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_claimed_t *claimed = data;

    if (claimed->runner.call.run) {
        ngx_queues_api_send_scheduled(ngx_queues_api_entries.qmcf,
                                      &claimed->runner.call.ref, result);
    }

    if (result->code == NGX_QUEUES_STORE_OK) {
        ngx_queues_api_runner_report(&claimed->runner, result->reply);

    } else if (result->code != NGX_QUEUES_STORE_NO_QUEUE
               && !ngx_queues_store_is_outage(result)
               && ngx_queues_api_entries_should_log(claimed->project,
                                                    claimed->is_retry))
    {
        ngx_queues_api_runner_failed(&claimed->runner, result);
    }

    ngx_queues_api_entries_release(claimed->project);
}


static void
ngx_queues_api_entries_decline(ngx_queues_api_claimed_t *claimed)
{
    ngx_queues_api_runner_t *runner = &claimed->runner;
    ngx_str_t *zone = &runner->call.entry.time_zone;

    u_char  cause[128];

    *ngx_snprintf(cause, sizeof(cause) - 1,
                  zone->len && runner->cron.zone == NULL
                  ? "this node lacks the time zone \"%V\""
                  : "this node cannot read its cron expression", zone) = '\0';

    claimed->project->lacks_zone = 1;

    ngx_queues_api_runner_ignored(runner, (char *) cause);

    if (ngx_queues_api_entries_should_log(claimed->project, claimed->is_retry)) {
        ngx_queues_stat_add(runs[NGX_QUEUES_STAT_RUN_FAILED], 1);

        ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                      "schedule %V is left to other nodes, because %s; update "
                      "tzdata and ngx_queues, and reload nginx",
                      &runner->label, cause);
    }
}


/* NGX_OK if a call has started.  The claim's texts end with this function. */

static ngx_int_t
ngx_queues_api_entries_offer(ngx_queues_api_timetable_t *project,
    ngx_queues_schedule_claim_t *claim, int64_t now)
{
    ngx_str_t *root = &project->node.str;
    ngx_queues_conf_main_t *qmcf = ngx_queues_api_entries.qmcf;

    ngx_str_t                  name;
    ngx_queues_api_runner_t   *runner;
    ngx_queues_api_claimed_t  *claimed;

    claimed = ngx_pcalloc(project->pool, sizeof(ngx_queues_api_claimed_t));
    if (claimed == NULL) {
        return NGX_ERROR;
    }

    claimed->project = project;
    claimed->is_retry = claim->is_retry;

    runner = &claimed->runner;

    if (ngx_queues_format(project->pool, &runner->call.ref, "%V", &claim->ref)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    runner->call.entry = claim->entry;
    runner->call.digest = claim->digest;
    runner->call.after = claim->through;

    (void) ngx_queues_store_root_name(root, &name);

    if (ngx_queues_format(project->pool, &runner->label,
                          "\"%V\" of queue \"%V/%V\"", &claim->entry.name,
                          &name, &claim->queue_name)
        != NGX_OK
        || ngx_queues_api_runner_init(runner, project->pool, claim->is_fifo)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (ngx_queues_api_schedule_compile(qmcf, &claim->entry, &runner->cron)
        != NGX_OK)
    {
        ngx_queues_api_entries_decline(claimed);
        return NGX_DECLINED;
    }

    /* the declared schedule runs instead, and reports the clash */

    if (ngx_queues_api_schedule_declared(qmcf, root, &claim->queue_name,
                                         &claim->entry.name))
    {
        runner->call.next_run = ngx_queues_base_cron_next(&runner->cron, now);

        return ngx_queues_store_schedule_check(root, &runner->call,
                                      ngx_queues_api_entries_offered, claimed);
    }

    return ngx_queues_api_runner_offer(runner, root, now,
                                       ngx_queues_api_entries_offered, claimed);
}


/* Nothing is due for "next" ms, or ever for -1. */

static void
ngx_queues_api_entries_sleep(ngx_queues_api_timetable_t *project, int64_t next)
{
    ngx_msec_t age = ngx_current_msec - project->changed_at;

    ngx_queues_store_note_schedules(&project->node.str, next);

    /* the last visit corrects a stale time that another node has recorded */

    if (project->is_changed && age < NGX_QUEUES_API_ENTRIES_HANDOVER) {
        ngx_queues_api_entries_wake(project,
                              (int64_t) (NGX_QUEUES_API_ENTRIES_HANDOVER - age));

    } else {
        project->is_changed = 0;
    }

    if (next >= 0 && (ngx_worker == 0 || project->is_changed)) {
        ngx_queues_api_entries_wake(project, next);
    }
}


static void
ngx_queues_api_entries_claimed(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_timetable_t *project = data;
    ngx_queues_schedule_claims_t *reply = result->reply;

    ngx_uint_t                    i;
    ngx_queues_schedule_claim_t  *claims;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_store_background_done("find the due schedules", result);
        ngx_queues_api_entries_wake(project, NGX_QUEUES_API_ENTRIES_RETRY);

    } else if (reply->claims.nelts == 0 && reply->next != 0) {
        ngx_queues_api_entries_sleep(project, reply->next);

    } else {
        project->repeats = 1;
        project->pool = ngx_create_pool(NGX_DEFAULT_POOL_SIZE, ngx_cycle->log);

        claims = reply->claims.elts;

        /* the allocator logs its failures, and the claims expire */

        for (i = 0; project->pool && i < reply->claims.nelts; i++) {
            if (ngx_queues_api_entries_offer(project, &claims[i],
                                             reply->now_ms / 1000)
                == NGX_OK)
            {
                project->calls++;
            }
        }
    }

    ngx_queues_api_entries_release(project);
}


/* Projects take turns, a batch at a time. */

static void
ngx_queues_api_entries_run(void)
{
    ngx_queue_t *waiting = &ngx_queues_api_entries.waiting;

    ngx_queues_api_timetable_t  *project;

    while (!ngx_queue_empty(waiting)
           && ngx_queues_api_entries.batches < NGX_QUEUES_API_ENTRIES_BATCHES
           && !ngx_terminate
           && !ngx_queues_stat_superseded(ngx_queues_api_entries.qmcf))
    {
        project = ngx_queue_data(ngx_queue_head(waiting),
                                 ngx_queues_api_timetable_t, queue);

        ngx_queue_remove(&project->queue);
        project->repeats = 0;

        if (ngx_queues_store_ready(&project->node.str)
            && ngx_queues_store_schedule_claim(&project->node.str, NULL,
                                        ngx_queues_api_entries_claimed, project)
               == NGX_OK)
        {
            project->calls = 1;
            ngx_queues_api_entries.batches++;

        } else {
            project->is_busy = 0;
            ngx_queues_api_entries_wake(project,
                                        NGX_QUEUES_API_ENTRIES_RECONNECT);
        }
    }
}


static void
ngx_queues_api_entries_timer(ngx_event_t *ev)
{
    ngx_queues_api_timetable_t *project = ev->data;

    if (project->is_busy) {
        project->repeats = 1;
        return;
    }

    project->is_busy = 1;

    ngx_queue_insert_tail(&ngx_queues_api_entries.waiting, &project->queue);
    ngx_queues_api_entries_run();
}


/* NULL when out of memory; the registry then returns the project again. */

static ngx_queues_api_timetable_t *
ngx_queues_api_entries_project(ngx_str_t *root)
{
    ngx_rbtree_t *projects = &ngx_queues_api_entries.projects;

    ngx_queues_api_timetable_t  *project;

    /* without a hash, the tree is ordered by the roots */

    project = (void *) ngx_str_rbtree_lookup(projects, root, 0);
    if (project) {
        return project;
    }

    project = ngx_calloc(sizeof(*project) + root->len, ngx_cycle->log);
    if (project == NULL) {
        return NULL;
    }

    project->node.str = (ngx_str_t) { root->len, (u_char *) &project[1] };
    ngx_memcpy(&project[1], root->data, root->len);

    ngx_rbtree_insert(projects, &project->node.node);

    ngx_queues_net_event_init(&project->timer, ngx_queues_api_entries_timer,
                              project, ngx_cycle->log);

    return project;
}


static void
ngx_queues_api_entries_due(ngx_str_t *root, int64_t ms)
{
    ngx_queues_api_timetable_t *project = ngx_queues_api_entries_project(root);

    if (project) {
        ngx_queues_api_entries_wake(project, ms);
    }
}


void
ngx_queues_api_entries_changed(ngx_str_t *root)
{
    ngx_queues_api_timetable_t *project = ngx_queues_api_entries_project(root);

    /* in case this worker exits first */

    ngx_queues_store_note_schedules(root, NGX_QUEUES_API_ENTRIES_RETRY);

    if (project) {
        project->is_changed = 1;
        project->changed_at = ngx_current_msec;

        ngx_queues_api_entries_wake(project, 0);
    }
}


void
ngx_queues_api_entries_start(ngx_queues_conf_main_t *qmcf)
{
    ngx_queues_api_entries.qmcf = qmcf;

    ngx_rbtree_init(&ngx_queues_api_entries.projects,
                    &ngx_queues_api_entries.sentinel,
                    ngx_str_rbtree_insert_value);
    ngx_queue_init(&ngx_queues_api_entries.waiting);

    ngx_queues_store_schedules_due = ngx_queues_api_entries_due;
}
