
/* The spool's file operations.  They block, so they run in threads. */

#ifndef _NGX_QUEUES_STORE_SPOOL_IO_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_IO_H_INCLUDED_


#include "ngx_queues_store_spool_folder.h"


/* failures without an errno */
#define NGX_QUEUES_SPOOL_AT_MIN_FREE   (-1)
#define NGX_QUEUES_SPOOL_FEW_INODES    (-2)
#define NGX_QUEUES_SPOOL_AT_MAX_SIZE   (-3)
#define NGX_QUEUES_SPOOL_TIMED_OUT     (-4)
#define NGX_QUEUES_SPOOL_NESTED        (-5)

/* the worker is at fault, and probably not for long */
#define ngx_queues_spool_is_shortage(err)                                     \
    ((err) == NGX_ENOMEM || (err) == NGX_EMFILE || (err) == NGX_ENFILE)

#define NGX_QUEUES_SPOOL_ERROR_MAX     128

/* of a place within the directory */
#define NGX_QUEUES_SPOOL_PATH_MAX                                             \
    (NGX_QUEUES_SPOOL_FOLDER_MAX + sizeof("/rejected"))


typedef struct {
    u_char                     *folder;
    ngx_queues_spool_file_t     file;
    ngx_str_t                   text;           /* the encoded record */
    ngx_uint_t                  is_folder_synced;
    ngx_atomic_t                is_abandoned;   /* so it should leave no file */
} ngx_queues_spool_write_t;


typedef struct {
    uint64_t                    horizon;        /* later files are left out */
    ngx_queues_spool_stuck_t    stuck;          /* and these are only counted */

    ngx_queues_spool_file_t    *files;          /* the first ones; malloc'ed */
    ngx_uint_t                  n;
    ngx_uint_t                  has_more;
    ngx_uint_t                  nstuck;
    uint64_t                    newest;         /* of all sequence numbers */
    ngx_queues_spool_tally_t    tally;
    ngx_err_t                   unwritable;     /* why the folder is, or 0 */
} ngx_queues_spool_listing_t;


#pragma GCC visibility push(hidden)


/* These two do not block.  They write a null-terminated text, and return it. */
char *ngx_queues_spool_path(u_char *buf, u_char *folder,
    ngx_queues_spool_place_e place);
const char *ngx_queues_spool_error(u_char *buf, ngx_err_t err);


/* These return -1 with errno. */
ngx_fd_t ngx_queues_spool_open_directory(void);
ngx_fd_t ngx_queues_spool_open(u_char *folder, ngx_queues_spool_place_e place);


/* The others return 0, an errno, or one of the failures above. */

ngx_err_t ngx_queues_spool_check_space(ngx_fd_t directory);

/* After 0, the file survives a power failure. */
ngx_err_t ngx_queues_spool_write(ngx_queues_spool_write_t *write);

/* Also deletes stale temporary files.  It only counts the rejected files. */
ngx_err_t ngx_queues_spool_list(u_char *folder, ngx_queues_spool_place_e place,
    ngx_queues_spool_listing_t *listing);

/* Whether a kept file must wait longer for its second replay. */
ngx_uint_t ngx_queues_spool_is_recent(ngx_fd_t place,
    const ngx_queues_spool_file_t *file);

/* Sets the reason if the content is at fault, and NULL otherwise. */
ngx_err_t ngx_queues_spool_read(ngx_fd_t place,
    const ngx_queues_spool_file_t *file, ngx_pool_t *pool,
    ngx_queues_spool_record_t *record, const char **reason);

/* NGX_ENOENT if the file is gone.  A kept file starts its wait again. */
ngx_err_t ngx_queues_spool_move(ngx_fd_t directory, u_char *folder,
    const ngx_queues_spool_file_t *file, ngx_queues_spool_place_e from,
    ngx_queues_spool_place_e to);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_IO_H_INCLUDED_ */
