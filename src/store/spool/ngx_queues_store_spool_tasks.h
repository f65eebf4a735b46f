
/*
 * Runs the spool's file operations in nginx's default thread pool.  They take
 * only some of its threads, so a hanging disk leaves the rest to other sites.
 */

#ifndef _NGX_QUEUES_STORE_SPOOL_TASKS_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_TASKS_H_INCLUDED_


#include "../core/ngx_queues_store_disk.h"


/* a share of the pool's threads */
typedef struct {
    void                       *pool;
    ngx_uint_t                  free;
    ngx_queue_t                 queues;     /* that have tasks */
    ngx_event_t                 retry;
} ngx_queues_spool_threads_t;


/* Queues take turns, so a flood of one folder does not hold up another. */
typedef struct {
    ngx_queues_spool_threads_t  *threads;
    ngx_queue_t                  tasks;
    ngx_queue_t                  link;
} ngx_queues_spool_queue_t;


typedef struct {
    ngx_queues_spool_queue_t    *queue;     /* the owner sets these two */
    void                        *data;

    void                       (*work)(void *data);
    void                       (*done)(void *data);
    ngx_queues_files_thread_t    thread;
    ngx_queue_t                  link;
    ngx_msec_t                   started;
    ngx_uint_t                   is_running;
} ngx_queues_spool_task_t;


#pragma GCC visibility push(hidden)

void ngx_queues_spool_threads_init(ngx_queues_spool_threads_t *threads,
    void *pool, ngx_uint_t n);
void ngx_queues_spool_queue_init(ngx_queues_spool_queue_t *queue,
    ngx_queues_spool_threads_t *threads);

/* Calls work in a thread, and then done in the event loop. */
void ngx_queues_spool_task_start(ngx_queues_spool_task_t *task,
    void (*work)(void *data), void (*done)(void *data));

/* For a task that was started, but is not running yet. */
void ngx_queues_spool_task_cancel(ngx_queues_spool_task_t *task);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_TASKS_H_INCLUDED_ */
