
/* The work of a survey's tasks.  The state of each is a batch. */

#ifndef _NGX_QUEUES_STORE_SURVEY_IO_H_INCLUDED_
#define _NGX_QUEUES_STORE_SURVEY_IO_H_INCLUDED_


#include "ngx_queues_store_files_task.h"
#include "ngx_queues_store_survey.h"


#define ngx_queues_survey_batch_size(n)                                       \
    (sizeof(ngx_queues_survey_batch_t) + (n) * sizeof(ngx_queues_survey_folder_t))

#define ngx_queues_survey_organization_directory(position)                    \
    (ngx_strcmp((position)->organization, NGX_QUEUES_FILES_ID) == 0           \
     ? NGX_QUEUES_FILES_ID NGX_QUEUES_FILES_ID_SUFFIX                         \
     : (const char *) (position)->organization)


#pragma GCC visibility push(hidden)


/* Runs work on a copy of a batch that has folders. */
ngx_int_t ngx_queues_survey_submit(ngx_queues_files_work_pt work,
    const ngx_queues_survey_batch_t *batch, ngx_queues_files_done_pt done,
    void *data);

/* A batch with only this folder, for ngx_free(); NULL if there is no memory. */
ngx_queues_survey_batch_t *ngx_queues_survey_single(
    const ngx_queues_survey_batch_t *batch, ngx_uint_t index);

/*
 * Lists the next folders of one project, by name, and moves the position past
 * them.  Lists none if it only met empty directories, or the phase has ended.
 */
void ngx_queues_survey_list(ngx_queues_files_task_t *task, ngx_fd_t directory);

/* Whether the directory certainly has no folder.  Ignores the task's state. */
ngx_uint_t ngx_queues_survey_is_empty(ngx_queues_files_task_t *task,
    ngx_fd_t directory);

/* Sets the bytes of the only folder, or drops it if it does not exist. */
void ngx_queues_survey_measure(ngx_queues_files_task_t *task, ngx_fd_t directory);

/* Drops the only folder if it does not exist. */
void ngx_queues_survey_probe(ngx_queues_files_task_t *task, ngx_fd_t directory);

/* Keeps only the folders that do not exist, or are empty. */
void ngx_queues_survey_find_missing(ngx_queues_files_task_t *task,
    ngx_fd_t directory);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SURVEY_IO_H_INCLUDED_ */
