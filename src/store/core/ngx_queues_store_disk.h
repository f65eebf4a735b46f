
/* The file and thread code that the backlog and the spool share. */

#ifndef _NGX_QUEUES_STORE_DISK_H_INCLUDED_
#define _NGX_QUEUES_STORE_DISK_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_event.h>

#if (NGX_THREADS)
#include <ngx_thread_pool.h>
#endif


#define NGX_QUEUES_FILES_DIRECTORY  (O_RDONLY|O_DIRECTORY|O_CLOEXEC)

/* O_NONBLOCK: opening a FIFO must not hang */
#define NGX_QUEUES_FILES_INPUT      (O_RDONLY|O_NONBLOCK|O_CLOEXEC)


typedef struct {
    off_t               size;           /* bytes */
    off_t               free;
    off_t               inodes;         /* free; -1: no limit */
    ngx_uint_t          lacks_inodes;   /* they are below their reserve */
} ngx_queues_files_space_t;


typedef struct {
#if (NGX_THREADS)
    ngx_thread_task_t   task;
    void              (*work)(void *data, ngx_log_t *log);
#else
    ngx_uint_t          unused;
#endif
} ngx_queues_files_thread_t;


#pragma GCC visibility push(hidden)


/* Blocking calls, for threads and the master.  A failure sets errno. */

ngx_int_t ngx_queues_files_write_all(ngx_fd_t fd, const u_char *p, size_t size);
ngx_int_t ngx_queues_files_sync_entries(ngx_fd_t directory);

/* For a directory that nginx may have just created.  It ignores failures. */
void ngx_queues_files_sync_parent(ngx_fd_t directory);

/* For a descriptor without unsynced data.  Preserves errno. */
void ngx_queues_files_close(ngx_fd_t fd);

/* Creates a file and syncs its content, or leaves none. */
ngx_int_t ngx_queues_files_create(ngx_fd_t folder, const u_char *name,
    const ngx_str_t *content);

/*
 * Reads a whole file into text->data, which the caller frees in any case.
 * NGX_DECLINED if it is no regular file, is empty, or exceeds max bytes.
 */
ngx_int_t ngx_queues_files_load(ngx_fd_t fd, size_t max, ngx_str_t *text);

/*
 * Opens a folder, which it creates if necessary.  It syncs the parent of an
 * existing one too, because its creator may not have done that yet.  It follows
 * no symbolic link.
 */
ngx_fd_t ngx_queues_files_make_folder(ngx_fd_t parent, const char *name);

/* fdopendir(), which closes fd if it fails.  fd may be -1. */
DIR *ngx_queues_files_entries(ngx_fd_t fd);

ngx_int_t ngx_queues_files_space(ngx_fd_t directory,
    ngx_queues_files_space_t *space);

/* In the master: gives a directory to the worker user, or logs a warning. */
void ngx_queues_files_set_owner(ngx_cycle_t *cycle, const char *path,
    const char *purpose);


/*
 * Runs work in a thread of the pool, and then done, with data in its event.
 * NGX_ERROR if the pool's queue is full, or the pool is gone.
 */
ngx_int_t ngx_queues_files_run_thread(void *pool,
    ngx_queues_files_thread_t *thread, void (*work)(void *data, ngx_log_t *log),
    ngx_event_handler_pt done, void *data);

/*
 * Counts the threads for which no timer waits.  An exiting worker stays in its
 * event loop for them, because nginx would wait in a busy loop.
 */
void ngx_queues_files_linger(ngx_int_t change);

void ngx_queues_files_exit(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_DISK_H_INCLUDED_ */
