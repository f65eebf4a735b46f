
/*
 * The file operations, which run in threads.  All paths are relative to one
 * descriptor of the directory, so an unmount cannot come between reading the
 * id and opening a file.
 */

#include "ngx_queues_store_files_io.h"
#include "ngx_queues_store_tokens.h"


/* room for a record's clear header */
#define NGX_QUEUES_FILES_HEADER_MAX   4096


static ngx_int_t
ngx_queues_files_error(ngx_queues_files_outcome_t *outcome,
    ngx_queues_files_cause_e cause, ngx_err_t err)
{
    outcome->cause = cause;
    outcome->err = err;

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_files_io_error(ngx_queues_files_task_t *task)
{
    return ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_IO_ERROR,
                                  ngx_errno);
}


ngx_int_t
ngx_queues_files_read_id(ngx_fd_t directory,
    ngx_queues_files_outcome_t *outcome)
{
    char      text[NGX_QUEUES_BASE_DIRECTORY_LEN + sizeof("\n?")];
    ssize_t   n;
    ngx_fd_t  fd;

    fd = openat(directory, NGX_QUEUES_FILES_ID, NGX_QUEUES_FILES_INPUT);
    n = -1;

    if (fd != -1) {
        n = read(fd, text, sizeof(text) - 1);
        ngx_queues_files_close(fd);
    }

    if (n == -1) {
        return ngx_queues_files_error(outcome, NGX_QUEUES_FILES_NO_ID,
                                      ngx_errno);
    }

    if (n && text[n - 1] == '\n') {
        n--;
    }

    text[n] = '\0';

    if (n != NGX_QUEUES_BASE_DIRECTORY_LEN
        || strspn(text, "0123456789abcdef") != (size_t) n)
    {
        return ngx_queues_files_error(outcome, NGX_QUEUES_FILES_BAD_ID, 0);
    }

    ngx_memcpy(outcome->id, text, n);

    return NGX_OK;
}


ngx_int_t
ngx_queues_files_verify_id(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    if (ngx_queues_files_read_id(directory, &task->outcome) != NGX_OK) {
        return NGX_ERROR;
    }

    if (task->kind != NGX_QUEUES_FILES_CHECK
        && ngx_memcmp(task->outcome.id, task->id, sizeof(task->id)) != 0)
    {
        return ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_OTHER_ID,
                                      0);
    }

    return NGX_OK;
}


/* Sets the free space and inodes, and fails if either is below its reserve. */

static ngx_int_t
ngx_queues_files_measure(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_files_space_t  space;

    if (ngx_queues_files_space(directory, &space) != NGX_OK) {
        return ngx_queues_files_io_error(task);
    }

    task->outcome.free = space.free;
    task->outcome.inodes = space.inodes;

    if (task->outcome.free < task->conf->min_free) {
        return ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_NO_SPACE,
                                      0);
    }

    if (task->conf->min_free && space.lacks_inodes) {
        return ngx_queues_files_error(&task->outcome,
                                      NGX_QUEUES_FILES_NO_INODES, 0);
    }

    return NGX_OK;
}


static void
ngx_queues_files_check(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    (void) ngx_queues_files_measure(task, directory);

    if (faccessat(directory, ".", W_OK, 0) == -1) {
        (void) ngx_queues_files_error(&task->outcome,
                                      NGX_QUEUES_FILES_NO_ACCESS, ngx_errno);
    }
}


/*
 * Creates the organization, the project and the folder, and opens the last.
 * It follows no symbolic link, because cleanup would not.
 */

static ngx_fd_t
ngx_queues_files_create_folder(ngx_queues_files_task_t *task,
    ngx_fd_t directory)
{
    char      path[NGX_QUEUES_FILES_PATH_MAX], *name, *rest;
    ngx_fd_t  fd, parent;

    ngx_memcpy(path, task->path, sizeof(path));

    fd = directory;
    name = strtok_r(path, "/", &rest);

    while (name && fd != -1) {
        parent = fd;
        fd = ngx_queues_files_make_folder(parent, name);

        if (parent != directory) {
            ngx_queues_files_close(parent);
        }

        name = strtok_r(NULL, "/", &rest);
    }

    return fd;
}


static ngx_fd_t
ngx_queues_files_open_folder(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t  fd;

    if (task->parents_synced) {
        fd = openat(directory, (char *) task->path,
                    NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);

        if (fd != -1 || ngx_errno != NGX_ENOENT) {
            return fd;
        }
    }

    return ngx_queues_files_create_folder(task, directory);
}


/* Sets the item's size if it has written the file. */

static ngx_int_t
ngx_queues_files_write_item(ngx_queues_files_task_t *task, ngx_fd_t folder,
    ngx_queues_files_item_t *item)
{
    u_char     *record, *end;
    ngx_int_t   rc;

    record = malloc(ngx_queues_base_record_bound(item->total));

    end = record ? ngx_queues_base_record_pack(record, &item->file.body,
                                               &item->file.attributes)
                 : NULL;

    if (end == NULL) {
        free(record);
        return ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_IO_ERROR,
                                      NGX_ENOMEM);
    }

    rc = ngx_queues_files_create(folder, item->name,
                                 &(ngx_str_t) { end - record, record });

    if (rc == NGX_OK) {
        item->file.size = end - record;

    } else {
        (void) ngx_queues_files_io_error(task);
    }

    free(record);

    return rc;
}


/* Hands the outcome to the worker.  Returns 0 if the task has timed out. */

static ngx_uint_t
ngx_queues_files_finish(ngx_queues_files_task_t *task)
{
    return ngx_atomic_cmp_set(&task->state, NGX_QUEUES_FILES_RUNNING,
                              NGX_QUEUES_FILES_FINISHED);
}


static void
ngx_queues_files_write_items(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t    folder;
    ngx_int_t   rc;
    ngx_uint_t  i;

    if (ngx_queues_files_measure(task, directory) != NGX_OK) {
        return;
    }

    /* what a lost mount uncovers can have the same id */

    if (!ngx_queues_token_is_present(task, directory)) {
        task->outcome.cause = NGX_QUEUES_FILES_UNANNOUNCED;
        return;
    }

    folder = ngx_queues_files_open_folder(task, directory);

    if (folder == -1) {
        (void) ngx_queues_files_io_error(task);
        return;
    }

    rc = NGX_OK;

    for (i = 0; i < task->n && rc == NGX_OK; i++) {
        rc = task->state == NGX_QUEUES_FILES_ABANDONED
             ? NGX_ABORT
             : ngx_queues_files_write_item(task, folder, &task->items[i]);
    }

    if (rc == NGX_OK && ngx_queues_files_sync_entries(folder) != NGX_OK) {
        rc = ngx_queues_files_io_error(task);
    }

    /* a file that cannot be removed here is removed with its folder */

    if (rc != NGX_OK || !ngx_queues_files_finish(task)) {

        for (i = 0; i < task->n && task->items[i].file.size; i++) {
            (void) unlinkat(folder, (char *) task->items[i].name, 0);
        }
    }

    ngx_queues_files_close(folder);
}


static ngx_int_t
ngx_queues_files_damaged(ngx_queues_files_task_t *task)
{
    return ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_DAMAGED, 0);
}


static ngx_int_t
ngx_queues_files_decode(ngx_queues_files_task_t *task, const ngx_str_t *text)
{
    ngx_int_t                  rc;
    ngx_queues_file_t         *file;
    ngx_queues_base_record_t   record;

    if (ngx_queues_base_record_parse(text, &record) != NGX_OK
        || record.total != task->items->total)
    {
        return ngx_queues_files_damaged(task);
    }

    task->buffer = malloc(record.total + 1);

    rc = task->buffer ? ngx_queues_base_record_unpack(&record, task->buffer)
                      : NGX_ERROR;

    if (rc == NGX_DECLINED) {
        return ngx_queues_files_damaged(task);
    }

    if (rc != NGX_OK) {
        return ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_IO_ERROR,
                                      NGX_ENOMEM);
    }

    file = &task->items->file;

    file->body.data = task->buffer;
    file->body.len = record.body;
    file->attributes.data = task->buffer + record.body;
    file->attributes.len = record.total - record.body;

    return NGX_OK;
}


static void
ngx_queues_files_read_file(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t   fd;
    ngx_err_t  err;
    ngx_int_t  rc;
    ngx_str_t  text;

    fd = openat(directory, (char *) task->path,
                NGX_QUEUES_FILES_INPUT|O_NOFOLLOW);

    if (fd != -1) {
        rc = ngx_queues_files_load(fd,
                               ngx_queues_base_record_bound(task->items->total)
                               + NGX_QUEUES_FILES_HEADER_MAX, &text);

        if (rc == NGX_OK) {
            (void) ngx_queues_files_decode(task, &text);

        } else if (rc == NGX_DECLINED) {
            (void) ngx_queues_files_damaged(task);

        } else {
            (void) ngx_queues_files_io_error(task);
        }

        free(text.data);
        ngx_queues_files_close(fd);
        return;
    }

    err = ngx_errno;

    if (err == NGX_ELOOP) {
        (void) ngx_queues_files_damaged(task);

    } else if (err != NGX_ENOENT && err != NGX_ENOTDIR) {
        (void) ngx_queues_files_io_error(task);

    /* a mount that has just failed can look like an empty directory */

    } else if (ngx_queues_files_verify_id(task, directory) == NGX_OK) {
        (void) ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_MISSING,
                                      0);
    }
}


/*
 * An error that is not the file's own must not hide its message, which another
 * node may be able to read.  F_OK checks only the folders.
 */

static void
ngx_queues_files_read_item(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_err_t  err;

    ngx_queues_files_read_file(task, directory);

    if (task->outcome.cause != NGX_QUEUES_FILES_IO_ERROR) {
        return;
    }

    err = task->outcome.err;

    if (err == NGX_EMFILE || err == NGX_ENFILE || err == NGX_ENOMEM
        || (err == NGX_EACCES
            && faccessat(directory, (char *) task->path, F_OK, 0) == -1))
    {
        task->outcome.cause = NGX_QUEUES_FILES_UNREACHABLE;
    }
}


void
ngx_queues_files_run(void *data, ngx_log_t *log)
{
    ngx_queues_files_task_t *task = data;

    ngx_fd_t   directory;
    ngx_int_t  rc;

    static const ngx_queues_files_work_pt  handlers[] = {
        [NGX_QUEUES_FILES_CHECK] = ngx_queues_files_check,
        [NGX_QUEUES_FILES_WRITE] = ngx_queues_files_write_items,
        [NGX_QUEUES_FILES_READ] = ngx_queues_files_read_item,
        [NGX_QUEUES_FILES_REMOVE] = ngx_queues_files_remove,
        [NGX_QUEUES_FILES_DISCARD] = ngx_queues_files_discard_item
    };

    if (task->state == NGX_QUEUES_FILES_ABANDONED) {
        return;
    }

    directory = open((char *) task->conf->name.data,
                     NGX_QUEUES_FILES_DIRECTORY);

    rc = directory == -1
         ? ngx_queues_files_error(&task->outcome, NGX_QUEUES_FILES_NO_ID,
                                  ngx_errno)
         : ngx_queues_files_verify_id(task, directory);

    if (ngx_atomic_cmp_set(&task->state, NGX_QUEUES_FILES_QUEUED,
                           NGX_QUEUES_FILES_RUNNING)
        && rc == NGX_OK)
    {
        (task->work ? task->work : handlers[task->kind])(task, directory);
    }

    (void) ngx_queues_files_finish(task);

    if (directory != -1) {
        ngx_queues_files_close(directory);
    }
}
