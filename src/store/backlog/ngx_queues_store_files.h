
/*
 * The backlog directory; see docs/internals/backlog.md.  All file I/O runs in a
 * thread pool, checks the directory's id first, and ends for the caller after
 * queues_redis_timeout.  Failures are logged, counted and reported as a finding
 * here.
 *
 * A node's workers share the volume's state.  After a write times out, sends
 * store records immediately.  After reads of several files fail in a row,
 * receives also fail immediately.  Only a background probe ends either state,
 * so no request waits to find out.
 */

#ifndef _NGX_QUEUES_STORE_FILES_H_INCLUDED_
#define _NGX_QUEUES_STORE_FILES_H_INCLUDED_


#include "../../base/message/ngx_queues_base_packed.h"


typedef enum {
    NGX_QUEUES_FILE_OK = 0,
    NGX_QUEUES_FILE_NO_DIRECTORY,   /* the node is at fault, not one file */
    NGX_QUEUES_FILE_FAILED,         /* an error, a timeout or no space */
    NGX_QUEUES_FILE_LOST            /* reading: missing or damaged */
} ngx_queues_file_status_e;


typedef struct {
    ngx_queues_file_status_e   status;
    const char                *cause;       /* a constant, unless it is OK */
    ngx_str_t                  reference;   /* as it is stored in Redis */
    ngx_str_t                  body;
    ngx_str_t                  attributes;  /* without the reason */
    size_t                     size;        /* of a file that was written */
} ngx_queues_file_t;


/*
 * Called exactly once, and never before the function that started the operation
 * has returned.  The files are in the caller's order, and live until it
 * returns.  Each has its own status.
 */
typedef void (*ngx_queues_files_done_pt)(void *data, ngx_queues_file_t *files,
    ngx_uint_t n);


#pragma GCC visibility push(hidden)


/* In the master: reads the id, and creates it if the directory is new. */
void ngx_queues_files_prepare(ngx_cycle_t *cycle);

void ngx_queues_files_init(ngx_cycle_t *cycle);

/* The directory's id as this worker last read it; NULL if it never could. */
ngx_str_t *ngx_queues_files_directory_id(void);

/*
 * These copy their arguments.  root is "ngxq:{org/project}".  After NGX_ERROR,
 * which means no memory, done is not called.
 */

/* Takes each body and attributes, and gives the reference and size. */
ngx_int_t ngx_queues_files_write(const ngx_str_t *root, const ngx_str_t *folder,
    const ngx_queues_file_t *files, ngx_uint_t n, ngx_queues_files_done_pt done,
    void *data);

/* Takes each reference, and gives the body and attributes. */
ngx_int_t ngx_queues_files_read(const ngx_str_t *root,
    const ngx_queues_file_t *files, ngx_uint_t n, ngx_queues_files_done_pt done,
    void *data);

/*
 * Removes a folder with its files, if the directory has this id.  If there are
 * survivors, each after a comma, it removes only the other files.  The result is
 * one status, which is also OK if the folder did not exist, and the size that
 * remains.
 */
ngx_int_t ngx_queues_files_remove_folder(const ngx_str_t *root,
    const ngx_str_t *directory_id, const ngx_str_t *folder,
    const ngx_str_t *survivors, ngx_queues_files_done_pt done, void *data);

/* Removes a file of a released folder, and then the folder if it is empty. */
void ngx_queues_files_discard(const ngx_str_t *root,
    const ngx_str_t *reference);

/*
 * Reports that n files were not written, because the project uses another
 * directory or this worker has no id.
 */
void ngx_queues_files_report_other_directory(const ngx_str_t *root,
    ngx_uint_t n);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_FILES_H_INCLUDED_ */
