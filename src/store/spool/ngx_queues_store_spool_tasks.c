
#include "ngx_queues_store_spool_tasks.h"
#include "../../net/ngx_queues_net_event.h"


/* ms, after the pool's own queue was full */
#define NGX_QUEUES_SPOOL_POOL_PAUSE  100


static void ngx_queues_spool_dispatch(ngx_event_t *ev);


void
ngx_queues_spool_threads_init(ngx_queues_spool_threads_t *threads, void *pool,
    ngx_uint_t n)
{
    threads->pool = pool;
    threads->free = n;

    ngx_queue_init(&threads->queues);
    ngx_queues_net_event_init(&threads->retry, ngx_queues_spool_dispatch,
                              threads, ngx_cycle->log);
}


void
ngx_queues_spool_queue_init(ngx_queues_spool_queue_t *queue,
    ngx_queues_spool_threads_t *threads)
{
    queue->threads = threads;

    ngx_queue_init(&queue->tasks);
}


void
ngx_queues_spool_task_start(ngx_queues_spool_task_t *task,
    void (*work)(void *data), void (*done)(void *data))
{
    ngx_queues_spool_queue_t *queue = task->queue;

    task->work = work;
    task->done = done;

    if (ngx_queue_empty(&queue->tasks)) {
        ngx_queue_insert_tail(&queue->threads->queues, &queue->link);
    }

    ngx_queue_insert_tail(&queue->tasks, &task->link);
    ngx_queues_spool_dispatch(&queue->threads->retry);
}


void
ngx_queues_spool_task_cancel(ngx_queues_spool_task_t *task)
{
    ngx_queue_remove(&task->link);

    if (ngx_queue_empty(&task->queue->tasks)) {
        ngx_queue_remove(&task->queue->link);
    }
}


static void
ngx_queues_spool_task_work(void *data, ngx_log_t *log)
{
    ngx_queues_spool_task_t *task = data;

    task->work(task->data);
}


static void
ngx_queues_spool_task_returned(ngx_event_t *ev)
{
    ngx_queues_spool_task_t *task = ev->data;
    ngx_queues_spool_threads_t *threads = task->queue->threads;

    task->is_running = 0;
    threads->free++;

    ngx_queues_spool_dispatch(&threads->retry);
    ngx_queues_files_linger(-1);

    task->done(task->data);
}


static void
ngx_queues_spool_dispatch(ngx_event_t *ev)
{
    ngx_queues_spool_threads_t *threads = ev->data;

    ngx_queues_spool_task_t   *task;
    ngx_queues_spool_queue_t  *queue;

    while (threads->free && !ev->timer_set
           && !ngx_queue_empty(&threads->queues))
    {
        queue = ngx_queue_data(ngx_queue_head(&threads->queues),
                               ngx_queues_spool_queue_t, link);
        task = ngx_queue_data(ngx_queue_head(&queue->tasks),
                              ngx_queues_spool_task_t, link);

        if (ngx_queues_files_run_thread(threads->pool, &task->thread,
                                        ngx_queues_spool_task_work,
                                        ngx_queues_spool_task_returned, task)
            != NGX_OK)
        {
            ngx_add_timer(ev, NGX_QUEUES_SPOOL_POOL_PAUSE);
            return;
        }

        task->is_running = 1;
        task->started = ngx_current_msec;
        threads->free--;

        ngx_queue_remove(&task->link);
        /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): it is queued */
        ngx_queue_remove(&queue->link);

        if (!ngx_queue_empty(&queue->tasks)) {
            ngx_queue_insert_tail(&threads->queues, &queue->link);
        }

        ngx_queues_files_linger(1);
    }
}
