
/*
 * The state of the volume, which a node's workers share.  After a write has timed
 * out, sends store records without waiting.  After many files in a row could not
 * be read, receives also fail immediately.  A probe in the background ends both.
 */

#include "ngx_queues_store_files_io.h"
#include "ngx_queues_store_faults.h"


#define NGX_QUEUES_VOLUME_FAILED_READS  8
#define NGX_QUEUES_VOLUME_TRUSTED       60000   /* ms after a recovery */

#define NGX_QUEUES_VOLUME_PROBE         NGX_QUEUES_FILES_ID ".probe"
#define NGX_QUEUES_VOLUME_PROBE_SYNCS   5     /* as a folder's first write */


/* this worker's last read that failed */
typedef struct {
    u_char      path[NGX_QUEUES_FILES_PATH_MAX];    /* empty: none */
    ngx_uint_t  streak;                             /* of different files */
} ngx_queues_volume_failure_t;


static ngx_queues_volume_failure_t  ngx_queues_volume_failure;


ngx_queues_files_cause_e
ngx_queues_volume_admit(ngx_queues_files_kind_e kind)
{
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;

    if (kind != NGX_QUEUES_FILES_READ && kind != NGX_QUEUES_FILES_WRITE) {
        return NGX_QUEUES_FILES_SUCCESS;
    }

    if (volume->has_failed
        || (kind == NGX_QUEUES_FILES_WRITE && volume->is_slow))
    {
        return NGX_QUEUES_FILES_FAILED_VOLUME;
    }

    return (kind == NGX_QUEUES_FILES_WRITE && volume->is_unshared)
           ? NGX_QUEUES_FILES_UNSHARED : NGX_QUEUES_FILES_SUCCESS;
}


/* If the volume works, bad files must not keep stopping all other reads. */

static ngx_uint_t
ngx_queues_volume_is_trusted(void)
{
    ngx_msec_t  recovered_at = ngx_queues_stat_node->volume.recovered_at;

    return recovered_at
           && (ngx_msec_int_t) (ngx_current_msec - recovered_at)
              < NGX_QUEUES_VOLUME_TRUSTED
           && !ngx_queues_fault_lasts(NGX_QUEUES_STAT_FAULT_TOKEN);
}


static void
ngx_queues_volume_observe_read(const ngx_queues_files_task_t *task,
    ngx_queues_files_cause_e cause)
{
    ngx_queues_volume_failure_t *failure = &ngx_queues_volume_failure;

    if (cause == NGX_QUEUES_FILES_SUCCESS) {
        failure->streak = 0;
        return;
    }

    if ((cause != NGX_QUEUES_FILES_IO_ERROR && cause != NGX_QUEUES_FILES_TIMEOUT)
        || ngx_strcmp(failure->path, task->path) == 0)
    {
        return;
    }

    ngx_memcpy(failure->path, task->path, sizeof(failure->path));

    if (!ngx_queues_fault_lasts(NGX_QUEUES_STAT_FAULT_READ)) {
        ngx_queues_stat_node->volume.recovered_at = 0;      /* a new failure */
    }

    if (++failure->streak >= NGX_QUEUES_VOLUME_FAILED_READS
        && (cause == NGX_QUEUES_FILES_TIMEOUT || !ngx_queues_volume_is_trusted()))
    {
        failure->streak = 0;
        ngx_queues_stat_node->volume.has_failed = 1;
    }
}


void
ngx_queues_volume_observe(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome)
{
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;

    ngx_err_t   err;
    ngx_uint_t  is_late;

    err = outcome->err;
    is_late = (outcome->cause == NGX_QUEUES_FILES_TIMEOUT
               || outcome->cause == NGX_QUEUES_FILES_LATE_ID);

    switch (task->kind) {

    case NGX_QUEUES_FILES_READ:
        ngx_queues_volume_observe_read(task, outcome->cause);
        break;

    case NGX_QUEUES_FILES_WRITE:
    case NGX_QUEUES_FILES_TOKEN:
        volume->is_slow |= is_late;
        break;

    case NGX_QUEUES_FILES_PROBE:
        volume->is_slow = is_late;

        /* a full or read-only volume must still be drained */

        if (volume->has_failed
            && (outcome->cause == NGX_QUEUES_FILES_SUCCESS || err == NGX_ENOSPC
                || err == EDQUOT || err == EROFS || err == NGX_EACCES))
        {
            volume->has_failed = 0;
            volume->recovered_at = ngx_current_msec;
        }

        /* the fault can be about a project that has sent nothing since */

        if (outcome->cause == NGX_QUEUES_FILES_SUCCESS) {
            ngx_queues_fault_clear(NGX_QUEUES_STAT_FAULT_WRITE,
                        ngx_queues_fault(NGX_QUEUES_STAT_FAULT_WRITE)->subject);
        }

        break;

    default:
        break;
    }
}


/* Reads from the device, as far as the file system allows. */

static ngx_int_t
ngx_queues_volume_read(ngx_fd_t fd)
{
    u_char   buf[4096];
    off_t    offset;
    ssize_t  n;

    (void) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);

    offset = lseek(fd, 0, SEEK_SET);

    do {
        n = read(fd, buf, sizeof(buf));
    } while (n > 0);

    return (offset == -1 || n == -1) ? NGX_ERROR : NGX_OK;
}


/* All nodes use one file, whose content does not matter. */

static void
ngx_queues_volume_probe(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t    fd;
    ngx_uint_t  i;

    fd = openat(directory, (char *) task->path,
                O_RDWR|O_CREAT|O_NONBLOCK|O_NOFOLLOW|O_CLOEXEC, 0600);

    if (fd == -1) {
        (void) ngx_queues_files_io_error(task);
        return;
    }

    for (i = 0; i < NGX_QUEUES_VOLUME_PROBE_SYNCS; i++) {
        if (task->state == NGX_QUEUES_FILES_ABANDONED
            || ngx_queues_files_write_all(fd, (u_char *) "\n", 1) != NGX_OK
            || fsync(fd) == -1)
        {
            break;
        }
    }

    if (i < NGX_QUEUES_VOLUME_PROBE_SYNCS || ngx_queues_volume_read(fd) != NGX_OK)
    {
        (void) ngx_queues_files_io_error(task);
    }

    ngx_queues_files_close(fd);
}


static void
ngx_queues_volume_reread(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t  fd;

    fd = openat(directory, (char *) task->path,
                O_RDONLY|O_NONBLOCK|O_NOFOLLOW|O_CLOEXEC);

    if (fd == -1 ? ngx_errno != NGX_ENOENT : ngx_queues_volume_read(fd) != NGX_OK)
    {
        (void) ngx_queues_files_io_error(task);
    }

    if (fd != -1) {
        ngx_queues_files_close(fd);
    }
}


static void
ngx_queues_volume_reread_done(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    u_char *path = ngx_queues_volume_failure.path;

    if (result->status == NGX_QUEUES_FILE_OK
        && ngx_strcmp(path, result->body.data) == 0)
    {
        path[0] = '\0';
    }
}


void
ngx_queues_volume_tick(void)
{
    ngx_queues_stat_volume_t *volume = &ngx_queues_stat_node->volume;
    u_char *path = ngx_queues_volume_failure.path;

    if (ngx_worker == 0 && (volume->has_failed || volume->is_slow)) {
        (void) ngx_queues_files_submit(NGX_QUEUES_FILES_PROBE,
                                       NGX_QUEUES_VOLUME_PROBE,
                                       ngx_queues_volume_probe, NULL, 0, NULL,
                                       NULL);
    }

    /* so the finding lasts until the file is readable or gone */

    if (path[0]) {
        (void) ngx_queues_files_submit(NGX_QUEUES_FILES_REREAD, (char *) path,
                                       ngx_queues_volume_reread, path,
                                       NGX_QUEUES_FILES_PATH_MAX,
                                       ngx_queues_volume_reread_done, NULL);
    }
}
