
#include "ngx_queues_store_disk.h"

#include <openssl/crypto.h>
#include <sys/statvfs.h>


/* or a tenth of all; a default ext4 has this many for each GiB */
#define NGX_QUEUES_FILES_FREE_INODES  65536

#define NGX_QUEUES_FILES_LINGER       1000     /* ms */


static ngx_int_t   ngx_queues_files_unawaited;
static ngx_flag_t  ngx_queues_files_pools_gone;


void
ngx_queues_files_close(ngx_fd_t fd)
{
    ngx_err_t  err;

    err = ngx_errno;
    (void) close(fd);
    ngx_set_errno(err);
}


ngx_int_t
ngx_queues_files_write_all(ngx_fd_t fd, const u_char *p, size_t size)
{
    ssize_t  n;

    for ( /* void */ ; size; p += n, size -= n) {
        n = write(fd, p, size);

        if (n == -1) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* EINVAL: the file system cannot sync a directory, as with SMB. */

ngx_int_t
ngx_queues_files_sync_entries(ngx_fd_t directory)
{
    return (fsync(directory) == 0 || ngx_errno == NGX_EINVAL) ? NGX_OK
                                                              : NGX_ERROR;
}


/* The parent may be private. */

void
ngx_queues_files_sync_parent(ngx_fd_t directory)
{
    ngx_fd_t  parent;

    parent = openat(directory, "..", NGX_QUEUES_FILES_DIRECTORY);

    if (parent != -1) {
        (void) ngx_queues_files_sync_entries(parent);
        (void) close(parent);
    }
}


ngx_int_t
ngx_queues_files_create(ngx_fd_t folder, const u_char *name,
    const ngx_str_t *content)
{
    ngx_fd_t   fd;
    ngx_err_t  err;

    fd = openat(folder, (const char *) name, O_WRONLY|O_CREAT|O_EXCL|O_CLOEXEC,
                0600);
    if (fd == -1) {
        return NGX_ERROR;
    }

    err = (ngx_queues_files_write_all(fd, content->data, content->len) == NGX_OK
           && fsync(fd) == 0)
          ? 0 : ngx_errno;

    if (close(fd) == -1 && err == 0) {
        err = ngx_errno;
    }

    if (err) {
        (void) unlinkat(folder, (const char *) name, 0);
        ngx_set_errno(err);
        return NGX_ERROR;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_files_load(ngx_fd_t fd, size_t max, ngx_str_t *text)
{
    ssize_t          n;
    ngx_file_info_t  info;

    ngx_str_null(text);

    if (ngx_fd_info(fd, &info) == -1) {
        return NGX_ERROR;
    }

    if (!ngx_is_file(&info) || info.st_size == 0 || info.st_size > (off_t) max)
    {
        return NGX_DECLINED;
    }

    text->data = malloc(info.st_size);
    if (text->data == NULL) {
        return NGX_ERROR;
    }

    while (text->len < (size_t) info.st_size) {
        n = read(fd, text->data + text->len, info.st_size - text->len);

        if (n <= 0) {
            return n == 0 ? NGX_DECLINED : NGX_ERROR;
        }

        text->len += n;
    }

    return NGX_OK;
}


ngx_fd_t
ngx_queues_files_make_folder(ngx_fd_t parent, const char *name)
{
    if ((mkdirat(parent, name, 0700) == -1 && ngx_errno != NGX_EEXIST)
        || ngx_queues_files_sync_entries(parent) != NGX_OK)
    {
        return -1;
    }

    return openat(parent, name, NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);
}


DIR *
ngx_queues_files_entries(ngx_fd_t fd)
{
    DIR  *dir;

    dir = fd == -1 ? NULL : fdopendir(fd);

    if (dir == NULL && fd != -1) {
        ngx_queues_files_close(fd);
    }

    return dir;
}


ngx_int_t
ngx_queues_files_space(ngx_fd_t directory, ngx_queues_files_space_t *space)
{
    struct statvfs  fs;

    if (fstatvfs(directory, &fs) == -1) {
        return NGX_ERROR;
    }

    /* bucket mounts report more than an off_t holds */

    if (__builtin_mul_overflow(fs.f_blocks, fs.f_frsize, &space->size)) {
        space->size = NGX_MAX_OFF_T_VALUE;
    }

    if (__builtin_mul_overflow(fs.f_bavail, fs.f_frsize, &space->free)) {
        space->free = NGX_MAX_OFF_T_VALUE;
    }

    space->inodes = (fs.f_files && fs.f_favail <= NGX_MAX_OFF_T_VALUE)
                    ? (off_t) fs.f_favail : -1;
    space->lacks_inodes = fs.f_favail < ngx_min(fs.f_files / 10,
                                                NGX_QUEUES_FILES_FREE_INODES);

    return NGX_OK;
}


/* As ngx_create_paths(), but an error here would end the master in a reload. */

void
ngx_queues_files_set_owner(ngx_cycle_t *cycle, const char *path,
    const char *purpose)
{
    ngx_file_info_t   info;
    ngx_core_conf_t  *ccf;

    ccf = (ngx_core_conf_t *) ngx_get_conf(cycle->conf_ctx, ngx_core_module);

    if (ccf->user == (ngx_uid_t) NGX_CONF_UNSET_UINT) {
        return;
    }

    if (ngx_file_info(path, &info) == NGX_FILE_ERROR
        || (info.st_uid != ccf->user && chown(path, ccf->user, -1) == -1)
        || ((info.st_mode & S_IRWXU) != S_IRWXU
            && chmod(path, info.st_mode | S_IRWXU) == -1))
    {
        /* the log of the other warnings that "nginx -t" prints */

        ngx_log_error(NGX_LOG_WARN, cycle->old_cycle->log, ngx_errno,
                      "cannot give the %s directory \"%s\" to the worker "
                      "user; run \"queuectl doctor\" to check that the workers "
                      "can use it", purpose, path);
    }
}


#if (NGX_THREADS)

static void
ngx_queues_files_thread_handler(void *data, ngx_log_t *log)
{
    ngx_queues_files_thread_t  *thread = data;

    thread->work(thread->task.event.data, log);

    /*
     * nginx does not join its threads, so OpenSSL would free an ending thread's
     * state while the worker's exit() frees it too.
     */

    OPENSSL_thread_stop();
}

#endif


ngx_int_t
ngx_queues_files_run_thread(void *pool, ngx_queues_files_thread_t *thread,
    void (*work)(void *data, ngx_log_t *log), ngx_event_handler_pt done,
    void *data)
{
    if (ngx_queues_files_pools_gone) {
        return NGX_ERROR;
    }

#if (NGX_THREADS)

    thread->work = work;
    thread->task.ctx = thread;
    thread->task.handler = ngx_queues_files_thread_handler;
    thread->task.event.handler = done;
    thread->task.event.data = data;
    thread->task.event.log = ngx_cycle->log;

    return ngx_thread_task_post(pool, &thread->task);

#else

    return NGX_ERROR;

#endif
}


static void
ngx_queues_files_linger_handler(ngx_event_t *ev)
{
    if (ngx_queues_files_unawaited) {
        ngx_add_timer(ev, NGX_QUEUES_FILES_LINGER);

    } else if (ev->timer_set) {
        ngx_del_timer(ev);
    }
}


void
ngx_queues_files_linger(ngx_int_t change)
{
    static ngx_event_t  timer;

    timer.handler = ngx_queues_files_linger_handler;
    timer.data = (void *) ngx_cycle;
    timer.log = ngx_cycle->log;

    ngx_queues_files_unawaited += change;
    ngx_queues_files_linger_handler(&timer);
}


void
ngx_queues_files_exit(void)
{
    ngx_queues_files_pools_gone = 1;
}
