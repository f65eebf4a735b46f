
/*
 * Posts tasks to the thread pool, and times them out.  A thread cannot be
 * interrupted, so a task that has timed out is "overdue" until it returns.
 */

#include "ngx_queues_store_files_task.h"
#include "ngx_queues_store_nodes.h"


/* of the default pool's 32 threads; slow syncs leave the rest for reads */
#define NGX_QUEUES_FILES_WRITERS       24

/* of all tasks, including their copies of messages */
#define NGX_QUEUES_FILES_WRITE_BYTES   (16 * 1024 * 1024)
#define NGX_QUEUES_FILES_BYTES         (24 * 1024 * 1024)

/* with this many timeouts, further tasks fail immediately */
#define NGX_QUEUES_FILES_STALLED       8
#define NGX_QUEUES_FILES_HUNG_CHECKS   4

#define ngx_queues_files_is_writer(task)                                      \
    ((task)->kind == NGX_QUEUES_FILES_WRITE                                   \
     || (task)->kind == NGX_QUEUES_FILES_REMOVE                               \
     || (task)->kind == NGX_QUEUES_FILES_DISCARD)


typedef struct {
    ngx_queue_t   waiting;      /* writers beyond the limit */
    ngx_queue_t   overdue;
    ngx_msec_t    timeout;
    size_t        bytes;
    ngx_uint_t    writers;      /* that are posted */
    ngx_uint_t    overdue_writers;
    ngx_uint_t    checks;       /* that are posted */
    ngx_uint_t    late_ids;     /* timeouts since a task last returned */
} ngx_queues_files_queue_t;


static void ngx_queues_files_returned(ngx_event_t *ev);
static void ngx_queues_files_op_end(ngx_event_t *ev);


static ngx_queues_files_queue_t  ngx_queues_files_queue;


void
ngx_queues_files_queue_init(ngx_cycle_t *cycle)
{
    ngx_queues_files_queue_t *q = &ngx_queues_files_queue;

    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_cycle_get_module_main_conf(cycle, ngx_queues_module);

    ngx_queue_init(&q->waiting);
    ngx_queue_init(&q->overdue);

    q->timeout = qmcf->redis.timeout;
}


ngx_queues_files_op_t *
ngx_queues_files_op_create(ngx_uint_t n, ngx_queues_files_done_pt done,
    void *data)
{
    ngx_queues_files_op_t  *op;

    op = ngx_calloc(sizeof(ngx_queues_files_op_t)
                    + n * (sizeof(ngx_queues_file_t) + sizeof(void *)),
                    ngx_cycle->log);
    if (op == NULL) {
        return NULL;
    }

    op->done = done;
    op->data = data;
    op->files = (ngx_queues_file_t *) (op + 1);
    op->tasks = (ngx_queues_files_task_t **) (op->files + n);

    op->event.handler = ngx_queues_files_op_end;
    op->event.data = op;
    op->event.log = ngx_cycle->log;

    return op;
}


ngx_queues_files_task_t *
ngx_queues_files_op_add(ngx_queues_files_op_t *op, ngx_queues_files_kind_e kind,
    ngx_uint_t n, size_t extra)
{
    size_t                    size;
    ngx_queues_files_task_t  *task;

    size = sizeof(ngx_queues_files_task_t)
           + n * sizeof(ngx_queues_files_item_t);

    task = ngx_alloc(size + extra, ngx_cycle->log);
    if (task == NULL) {
        return NULL;
    }

    ngx_memzero(task, size);

    task->kind = kind;
    task->conf = ngx_queues_conf_backlog_path();
    task->n = n;
    task->outcome.free = -1;
    task->items = (ngx_queues_files_item_t *) (task + 1);
    task->op = op;
    task->size = size + extra;

    op->tasks[op->ntasks++] = task;
    ngx_queues_files_queue.bytes += task->size;

    return task;
}


static void
ngx_queues_files_task_free(ngx_queues_files_task_t *task)
{
    ngx_queues_files_queue.bytes -= task->size;

    ngx_free(task->buffer);
    ngx_free(task);
}


void
ngx_queues_files_op_free(ngx_queues_files_op_t *op)
{
    ngx_uint_t  i;

    for (i = 0; i < op->ntasks; i++) {
        op->tasks[i]->op = NULL;

        if (!op->tasks[i]->posted) {
            ngx_queues_files_task_free(op->tasks[i]);
        }
    }

    ngx_free(op);
}


static void
ngx_queues_files_op_release(ngx_queues_files_op_t *op)
{
    if (--op->pending == 0) {
        ngx_post_event(&op->event, &ngx_posted_events);
    }
}


/* Ends a task that no thread has. */

static void
ngx_queues_files_fail(ngx_queues_files_task_t *task,
    ngx_queues_files_cause_e cause)
{
    task->outcome.cause = cause;
    task->state = NGX_QUEUES_FILES_FINISHED;

    ngx_queues_files_op_release(task->op);
}


static void
ngx_queues_files_post(ngx_queues_files_task_t *task)
{
    task->posted = ngx_queues_files_run_thread(task->conf->threads,
                                               &task->thread,
                                               ngx_queues_files_run,
                                               ngx_queues_files_returned, task)
                   == NGX_OK;

    if (!task->posted) {
        ngx_queues_files_fail(task, NGX_QUEUES_FILES_BUSY);
        return;
    }

    ngx_queues_files_queue.writers += ngx_queues_files_is_writer(task);
    ngx_queues_files_queue.checks += (task->kind == NGX_QUEUES_FILES_CHECK);
}


static void
ngx_queues_files_post_waiting(void)
{
    ngx_queues_files_queue_t *q = &ngx_queues_files_queue;

    ngx_queue_t              *next;
    ngx_queues_files_task_t  *task;

    next = ngx_queue_head(&q->waiting);

    while (q->writers < NGX_QUEUES_FILES_WRITERS
           && next != ngx_queue_sentinel(&q->waiting))
    {
        task = ngx_queue_data(next, ngx_queues_files_task_t, queue);
        next = ngx_queue_next(next);

        ngx_queue_remove(&task->queue);
        task->waiting = 0;

        ngx_queues_files_post(task);
    }
}


/* Whether a thread still hangs in an earlier attempt at the same thing. */

static ngx_uint_t
ngx_queues_files_hangs(const ngx_queues_files_task_t *task)
{
    ngx_queue_t              *link, *overdue;
    ngx_queues_files_task_t  *other;

    overdue = &ngx_queues_files_queue.overdue;

    /* those that began are at the head, and the pool's size bounds them */

    for (link = ngx_queue_head(overdue);
         link != ngx_queue_sentinel(overdue);
         link = ngx_queue_next(link))
    {
        other = ngx_queue_data(link, ngx_queues_files_task_t, queue);

        if (!other->began) {
            break;
        }

        if ((other->kind == task->kind || task->kind == NGX_QUEUES_FILES_REREAD)
            && ngx_strcmp(other->path, task->path) == 0)
        {
            return 1;
        }
    }

    return 0;
}


/* Why a task must fail immediately, if it must. */

static ngx_queues_files_cause_e
ngx_queues_files_admit(const ngx_queues_files_task_t *task)
{
    ngx_queues_files_queue_t *q = &ngx_queues_files_queue;

    ngx_queues_files_cause_e  cause;

    if (task->conf == NULL) {
        return NGX_QUEUES_FILES_NO_PATH;
    }

    cause = task->outcome.cause != NGX_QUEUES_FILES_SUCCESS
            ? task->outcome.cause : ngx_queues_volume_admit(task->kind);

    if (cause != NGX_QUEUES_FILES_SUCCESS) {
        return cause;
    }

    /* a check ends the stall if the directory works while old threads hang */

    if (task->kind == NGX_QUEUES_FILES_CHECK) {
        return q->checks < NGX_QUEUES_FILES_HUNG_CHECKS
               ? NGX_QUEUES_FILES_SUCCESS : NGX_QUEUES_FILES_LATE_ID;
    }

    if (q->late_ids >= NGX_QUEUES_FILES_STALLED) {
        return NGX_QUEUES_FILES_LATE_ID;
    }

    if (task->kind == NGX_QUEUES_FILES_WRITE) {

        if (q->overdue_writers >= NGX_QUEUES_FILES_STALLED) {
            return NGX_QUEUES_FILES_TIMEOUT;
        }

        return q->bytes > NGX_QUEUES_FILES_WRITE_BYTES
               ? NGX_QUEUES_FILES_BUSY : NGX_QUEUES_FILES_SUCCESS;
    }

    if (ngx_queues_files_hangs(task)) {
        return NGX_QUEUES_FILES_TIMEOUT;
    }

    return q->bytes > NGX_QUEUES_FILES_BYTES
           ? NGX_QUEUES_FILES_BUSY : NGX_QUEUES_FILES_SUCCESS;
}


static void
ngx_queues_files_op_post(ngx_queues_files_op_t *op)
{
    ngx_uint_t                 i;
    ngx_queues_files_task_t   *task;
    ngx_queues_files_cause_e   cause;

    op->pending = op->ntasks + 1;

    ngx_add_timer(&op->event, ngx_queues_files_queue.timeout);

    for (i = 0; i < op->ntasks; i++) {
        task = op->tasks[i];
        task->token = ngx_queues_stat_node->volume.token;
        task->stamp = ngx_queues_stat_node->volume.written;

        cause = ngx_queues_files_admit(task);

        if (cause != NGX_QUEUES_FILES_SUCCESS) {
            ngx_queues_files_fail(task, cause);

        } else if (ngx_queues_files_is_writer(task)) {
            task->waiting = 1;
            ngx_queue_insert_tail(&ngx_queues_files_queue.waiting,
                                  &task->queue);

        } else {
            ngx_queues_files_post(task);
        }
    }

    ngx_queues_files_post_waiting();
    ngx_queues_files_op_release(op);
}


static void
ngx_queues_files_op_announced(void *data,
    const ngx_queues_nodes_verdict_t *verdict)
{
    ngx_queues_files_op_t *op = data;

    ngx_uint_t  i;

    for (i = 0; i < op->ntasks && !ngx_queues_nodes_is_announced(); i++) {
        op->tasks[i]->outcome.cause = NGX_QUEUES_FILES_UNANNOUNCED;
    }

    ngx_queues_files_op_post(op);
}


/* Other nodes must be able to know of this one before they miss its files. */

void
ngx_queues_files_op_start(ngx_queues_files_op_t *op)
{
    if (op->ntasks == 0 || op->tasks[0]->kind != NGX_QUEUES_FILES_WRITE
        || ngx_queues_nodes_is_announced()
        || ngx_queues_files_admit(op->tasks[0]) != NGX_QUEUES_FILES_SUCCESS)
    {
        ngx_queues_files_op_post(op);

    } else if (ngx_queues_nodes_compare(NGX_QUEUES_NODES_RENEW,
                                        ngx_queues_files_op_announced, op)
               != NGX_OK)
    {
        ngx_queues_files_op_announced(op, NULL);
    }
}


static void
ngx_queues_files_returned(ngx_event_t *ev)
{
    ngx_queues_files_task_t *task = ev->data;
    ngx_queues_files_queue_t *q = &ngx_queues_files_queue;

    task->posted = 0;

    q->late_ids = 0;
    q->writers -= ngx_queues_files_is_writer(task);
    q->checks -= (task->kind == NGX_QUEUES_FILES_CHECK);

    if (task->state == NGX_QUEUES_FILES_ABANDONED) {
        q->overdue_writers -= ngx_queues_files_is_writer(task);

        ngx_queue_remove(&task->queue);
        ngx_queues_files_linger(-1);
    }

    if (task->op) {
        ngx_queues_files_op_release(task->op);

    } else {
        ngx_queues_files_task_free(task);
    }

    ngx_queues_files_post_waiting();
}


/* Gives up on a task, and returns why; SUCCESS if it has finished after all. */

static ngx_queues_files_cause_e
ngx_queues_files_abandon(ngx_queues_files_task_t *task)
{
    ngx_queues_files_queue_t *q = &ngx_queues_files_queue;

    if (task->waiting) {
        ngx_queue_remove(&task->queue);
        return NGX_QUEUES_FILES_BUSY;
    }

    if (ngx_atomic_cmp_set(&task->state, NGX_QUEUES_FILES_QUEUED,
                           NGX_QUEUES_FILES_ABANDONED))
    {
        q->late_ids++;
        ngx_queue_insert_tail(&q->overdue, &task->queue);

    } else if (ngx_atomic_cmp_set(&task->state, NGX_QUEUES_FILES_RUNNING,
                                  NGX_QUEUES_FILES_ABANDONED))
    {
        task->began = 1;
        ngx_queue_insert_head(&q->overdue, &task->queue);

    } else {
        return NGX_QUEUES_FILES_SUCCESS;
    }

    q->overdue_writers += ngx_queues_files_is_writer(task);
    ngx_queues_files_linger(1);

    return task->began ? NGX_QUEUES_FILES_TIMEOUT : NGX_QUEUES_FILES_LATE_ID;
}


/* verdict is NULL if none was needed, or there is no memory for one. */

static void
ngx_queues_files_op_finish(void *data, const ngx_queues_nodes_verdict_t *verdict)
{
    ngx_queues_files_op_t *op = data;

    ngx_uint_t                   i, k, n;
    ngx_queues_file_t            result, *file;
    ngx_queues_files_task_t     *task;
    ngx_queues_files_outcome_t   outcome;

    n = 0;

    for (i = 0; i < op->ntasks; i++) {
        task = op->tasks[i];

        if (task->given_up == NGX_QUEUES_FILES_SUCCESS) {
            ngx_queues_files_remember(task);
            outcome = task->outcome;

        } else {
            outcome = *ngx_queues_files_failure(task->given_up);
        }

        if (outcome.cause == NGX_QUEUES_FILES_MISSING) {
            if (verdict == NULL || verdict->problem) {
                outcome.cause = NGX_QUEUES_FILES_UNPROVEN;

            } else if (verdict->unseen) {
                outcome.cause = NGX_QUEUES_FILES_UNSHARED;
            }
        }

        ngx_memzero(&result, sizeof(ngx_queues_file_t));

        ngx_queues_volume_observe(task, &outcome);
        ngx_queues_files_report(task, &outcome, &result);

        for (k = 0; k < task->n; k++) {
            file = &op->files[n++];
            *file = result.status == NGX_QUEUES_FILE_OK ? task->items[k].file
                                                        : result;

            if (task->kind == NGX_QUEUES_FILES_READ) {
                file->reference = task->items[k].file.reference;
            }
        }
    }

    if (op->done) {
        op->done(op->data, op->files, n);
    }

    ngx_queues_files_op_free(op);
}


/* A missing file is lost only if no node can have written it elsewhere. */

static void
ngx_queues_files_op_end(ngx_event_t *ev)
{
    ngx_queues_files_op_t *op = ev->data;

    ngx_uint_t                i, is_missing;
    ngx_queues_files_task_t  *task;

    if (ev->timer_set) {
        ngx_del_timer(ev);
    }

    if (ev->posted) {
        ngx_delete_posted_event(ev);
    }

    /* a task that returns from now on must not end it again */

    op->pending++;
    is_missing = 0;

    for (i = 0; i < op->ntasks; i++) {
        task = op->tasks[i];
        task->given_up = ngx_queues_files_abandon(task);

        is_missing |= (task->given_up == NGX_QUEUES_FILES_SUCCESS
                       && task->outcome.cause == NGX_QUEUES_FILES_MISSING);
    }

    if (!is_missing
        || ngx_queues_nodes_compare(NGX_QUEUES_NODES_COMPARE,
                                    ngx_queues_files_op_finish, op)
           != NGX_OK)
    {
        ngx_queues_files_op_finish(op, NULL);
    }
}
