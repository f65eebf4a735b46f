
/* Blocking calls, for threads and the master.  A failure sets the outcome. */

#ifndef _NGX_QUEUES_STORE_FILES_IO_H_INCLUDED_
#define _NGX_QUEUES_STORE_FILES_IO_H_INCLUDED_


#include "ngx_queues_store_files_task.h"


#pragma GCC visibility push(hidden)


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
