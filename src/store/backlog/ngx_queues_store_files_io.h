
/* Blocking calls, for threads and the master.  A failure sets errno. */

#ifndef _NGX_QUEUES_STORE_FILES_IO_H_INCLUDED_
#define _NGX_QUEUES_STORE_FILES_IO_H_INCLUDED_


#include "ngx_queues_store_files_task.h"


#define NGX_QUEUES_FILES_DIRECTORY  (O_RDONLY|O_DIRECTORY|O_CLOEXEC)


#pragma GCC visibility push(hidden)


ngx_int_t ngx_queues_files_write_all(ngx_fd_t fd, const u_char *p, size_t size);
ngx_int_t ngx_queues_files_sync_entries(ngx_fd_t directory);

/* For a descriptor without unsynced data.  Preserves errno. */
void ngx_queues_files_close(ngx_fd_t fd);


/* These set the outcome instead. */

ngx_int_t ngx_queues_files_read_id(ngx_fd_t directory,
    ngx_queues_files_outcome_t *outcome);
ngx_int_t ngx_queues_files_verify_id(ngx_queues_files_task_t *task,
    ngx_fd_t directory);

/* Records errno, and returns NGX_ERROR. */
ngx_int_t ngx_queues_files_io_error(ngx_queues_files_task_t *task);

void ngx_queues_files_remove(ngx_queues_files_task_t *task, ngx_fd_t directory);
void ngx_queues_files_discard_item(ngx_queues_files_task_t *task,
    ngx_fd_t directory);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_FILES_IO_H_INCLUDED_ */
