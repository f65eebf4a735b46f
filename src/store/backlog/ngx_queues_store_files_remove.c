
/* Removes folders and files, in a thread. */

#include "ngx_queues_store_files_io.h"


/*
 * Opens the directory that is "depth" levels down the path, without following
 * a symbolic link.  Sets "rest" to the remaining levels.
 */

static ngx_fd_t
ngx_queues_files_descend(ngx_fd_t base, const char *path, ngx_uint_t depth,
    const char **rest)
{
    char      name[NGX_QUEUES_FILES_PATH_MAX];
    size_t    len;
    ngx_fd_t  fd, parent;

    for (fd = base; depth && fd != -1; depth--) {
        len = strcspn(path, "/");

        ngx_memcpy(name, path, len);
        name[len] = '\0';
        path += len + 1;

        parent = fd;
        fd = openat(parent, name, NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);

        if (parent != base) {
            ngx_queues_files_close(parent);
        }
    }

    *rest = path;

    return fd;
}


/* Unlinks a folder's entries, and goes on after an error. */

static ngx_int_t
ngx_queues_files_empty_folder(ngx_fd_t project, const char *name)
{
    DIR            *dir;
    ngx_fd_t        fd;
    ngx_err_t       err;
    struct dirent  *entry;

    fd = openat(project, name, NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);
    if (fd == -1) {
        return NGX_ERROR;
    }

    dir = fdopendir(fd);
    if (dir == NULL) {
        ngx_queues_files_close(fd);
        return NGX_ERROR;
    }

    err = 0;

    /* if this ends early, the caller's rmdir() fails */

    while ((entry = readdir(dir)) != NULL) {

        if (ngx_strcmp(entry->d_name, ".") != 0
            && ngx_strcmp(entry->d_name, "..") != 0
            && unlinkat(fd, entry->d_name, 0) == -1 && ngx_errno != NGX_ENOENT)
        {
            err = ngx_errno;
        }
    }

    (void) closedir(dir);
    ngx_set_errno(err);

    return err ? NGX_ERROR : NGX_OK;
}


void
ngx_queues_files_remove(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_fd_t     project;
    const char  *name;

    project = ngx_queues_files_descend(directory, (char *) task->path, 2,
                                       &name);

    /* Redis forgets the folder next, so it must not reappear after a crash */

    if (project == -1
        || ngx_queues_files_empty_folder(project, name) != NGX_OK
        || unlinkat(project, name, AT_REMOVEDIR) == -1
        || ngx_queues_files_sync_entries(project) != NGX_OK)
    {
        if (ngx_errno == NGX_ENOENT) {
            (void) ngx_queues_files_verify_id(task, directory);

        } else {
            (void) ngx_queues_files_io_error(task);
        }
    }

    if (project != -1) {
        ngx_queues_files_close(project);
    }
}


void
ngx_queues_files_discard_item(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    char         path[NGX_QUEUES_FILES_PATH_MAX];
    ngx_fd_t     folder;
    const char  *name;

    folder = ngx_queues_files_descend(directory, (char *) task->path, 3, &name);

    if ((folder == -1 || unlinkat(folder, name, 0) == -1)
        && ngx_errno != NGX_ENOENT)
    {
        (void) ngx_queues_files_io_error(task);
    }

    if (folder != -1) {
        ngx_queues_files_close(folder);

        /* this fails while the folder has other files */

        ngx_cpystrn((u_char *) path, task->path, name - (char *) task->path);
        (void) unlinkat(directory, path, AT_REMOVEDIR);
    }
}
