
/* Removes folders and files, in a thread. */

#include "ngx_queues_store_files_io.h"
#include "ngx_queues_store_permit.h"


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


static ngx_int_t
ngx_queues_files_remove_entry(ngx_queues_files_task_t *task, ngx_fd_t folder,
    const char *name)
{
    ngx_file_info_t  info;

    if (ngx_strcmp(name, ".") == 0 || ngx_strcmp(name, "..") == 0) {
        return NGX_OK;
    }

    if (ngx_strstr(ngx_queues_files_state(task), name) == NULL) {
        return (unlinkat(folder, name, 0) == 0 || ngx_errno == NGX_ENOENT)
               ? NGX_OK : NGX_ERROR;
    }

    if (fstatat(folder, name, &info, AT_SYMLINK_NOFOLLOW) == -1) {
        return NGX_ERROR;
    }

    task->items->file.size += ngx_max(info.st_size, NGX_QUEUES_PERMIT_FILE_MIN);

    return NGX_OK;
}


/* Unlinks a folder's entries except the survivors, and goes on after an error. */

static ngx_int_t
ngx_queues_files_empty_folder(ngx_queues_files_task_t *task, ngx_fd_t project,
    const char *name)
{
    DIR            *dir;
    ngx_fd_t        fd;
    ngx_err_t       err;
    struct dirent  *entry;

    fd = openat(project, name, NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);

    dir = ngx_queues_files_entries(fd);
    if (dir == NULL) {
        return NGX_ERROR;
    }

    err = 0;

    do {
        ngx_set_errno(0);
        entry = readdir(dir);

        if (entry ? ngx_queues_files_remove_entry(task, fd, entry->d_name) != NGX_OK
                  : ngx_errno != 0)
        {
            err = ngx_errno;
        }
    } while (entry);

    (void) closedir(dir);
    ngx_set_errno(err);

    return err ? NGX_ERROR : NGX_OK;
}


void
ngx_queues_files_remove(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    const char *survivors = ngx_queues_files_state(task);

    ngx_fd_t     project;
    const char  *name;

    project = ngx_queues_files_descend(directory, (char *) task->path, 2,
                                       &name);

    /* Redis forgets the folder next, so it must not reappear after a crash */

    if (project == -1
        || ngx_queues_files_empty_folder(task, project, name) != NGX_OK
        || (!survivors[0] && unlinkat(project, name, AT_REMOVEDIR) == -1)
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
