
/* Lists and measures folders, in a thread. */

#include "ngx_queues_store_survey_io.h"
#include "ngx_queues_store_files_io.h"
#include "ngx_queues_store_permit.h"


/* organizations and projects that one task opens */
#define NGX_QUEUES_SURVEY_VISITS    50

/* no folder follows this cursor */
#define NGX_QUEUES_SURVEY_LAST      "ffffffffffffffff"

#define NGX_QUEUES_SURVEY_ID_ORG    NGX_QUEUES_FILES_ID NGX_QUEUES_FILES_ID_SUFFIX


/* The smallest names of a directory, in order.  Each element begins with one. */
typedef struct {
    u_char                     *elts;
    size_t                      size;
    ngx_uint_t                  n;
    ngx_uint_t                  max;
} ngx_queues_survey_names_t;


typedef enum {
    NGX_QUEUES_SURVEY_ORGANIZATIONS = 0,
    NGX_QUEUES_SURVEY_PROJECTS,
    NGX_QUEUES_SURVEY_FOLDERS
} ngx_queues_survey_level_e;


typedef struct {
    ngx_queues_files_task_t    *task;
    ngx_fd_t                    directory;
    ngx_queues_survey_batch_t  *batch;
    ngx_uint_t                  visits;
    ngx_uint_t                  was_denied;   /* access to some directory */
} ngx_queues_survey_walk_t;


ngx_uint_t
ngx_queues_survey_is_folder(const ngx_str_t *name)
{
    size_t  i;

    for (i = 0; i < name->len; i++) {
        if (!name->data[i] || !strchr("0123456789abcdef", name->data[i])) {
            return 0;
        }
    }

    return name->len == NGX_QUEUES_BASE_FOLDER_MAX;
}


/*
 * Opens the directory that has the names of this level or, with a folder, its
 * files.  Follows no symbolic link.  Returns NULL with errno set.
 */

static DIR *
ngx_queues_survey_open(ngx_fd_t directory,
    const ngx_queues_survey_position_t *position, ngx_queues_survey_level_e level,
    const u_char *folder)
{
    ngx_fd_t     fd, parent;
    ngx_uint_t   i;
    const char  *path[] = {
        ".",
        ngx_queues_survey_organization_directory(position),
        (const char *) position->project,
        (const char *) folder
    };

    fd = directory;

    for (i = (level != NGX_QUEUES_SURVEY_ORGANIZATIONS);
         i <= level + (ngx_uint_t) (folder != NULL) && fd != -1;
         i++)
    {
        parent = fd;
        fd = openat(parent, path[i], NGX_QUEUES_FILES_DIRECTORY|O_NOFOLLOW);

        if (parent != directory) {
            ngx_queues_files_close(parent);
        }
    }

    return ngx_queues_files_entries(fd);
}


static ngx_uint_t
ngx_queues_survey_is_absent(ngx_err_t err)
{
    return err == NGX_ENOENT || err == NGX_ENOTDIR || err == ELOOP;
}


/* Returns NULL at the end, and after it has set the task's error. */

static u_char *
ngx_queues_survey_read(ngx_queues_files_task_t *task, DIR *dir)
{
    struct dirent  *entry;

    while (task->state != NGX_QUEUES_FILES_ABANDONED) {
        ngx_set_errno(0);
        entry = readdir(dir);

        if (entry == NULL) {
            if (ngx_errno && ngx_errno != NGX_ENOENT) {
                (void) ngx_queues_files_io_error(task);
            }

            break;
        }

        if (entry->d_name[0] != '.') {
            return (u_char *) entry->d_name;
        }
    }

    return NULL;
}


/* Returns what an entry names, or NULL if it is before the position or foreign. */

static const u_char *
ngx_queues_survey_accept(const ngx_queues_survey_position_t *position,
    ngx_queues_survey_level_e level, u_char *entry)
{
    ngx_str_t      name = { ngx_strlen(entry), entry };
    const u_char  *first;

    if (level == NGX_QUEUES_SURVEY_FOLDERS) {
        return ngx_queues_survey_is_folder(&name)
               && ngx_strcmp(entry, position->cursor) > 0 ? entry : NULL;
    }

    first = position->project;

    if (level == NGX_QUEUES_SURVEY_ORGANIZATIONS) {
        first = position->organization;

        if (ngx_queues_text_is(&name, NGX_QUEUES_FILES_ID)) {
            return NULL;
        }

        if (ngx_queues_text_is(&name, NGX_QUEUES_SURVEY_ID_ORG)) {
            ngx_str_set(&name, NGX_QUEUES_FILES_ID);
        }
    }

    return ngx_queues_conf_is_name(&name) && ngx_strcmp(name.data, first) >= 0
           ? name.data : NULL;
}


static void
ngx_queues_survey_insert(ngx_queues_survey_names_t *names, const u_char *name)
{
    u_char      *slot;
    ngx_uint_t   i;

    for (i = names->n; i > 0; i--) {
        if (ngx_strcmp(names->elts + (i - 1) * names->size, name) <= 0) {
            break;
        }
    }

    if (i == names->max) {
        return;
    }

    names->n += (names->n < names->max);
    slot = names->elts + i * names->size;

    ngx_memmove(slot + names->size, slot, (names->n - 1 - i) * names->size);
    ngx_memzero(slot, names->size);
    ngx_memcpy(slot, name, ngx_strlen(name));
}


/* A directory that the worker may not read is not one that it has created. */

static ngx_int_t
ngx_queues_survey_select(ngx_queues_survey_walk_t *walk,
    ngx_queues_survey_level_e level, ngx_queues_survey_names_t *names)
{
    ngx_queues_survey_position_t *position = &walk->batch->position;

    DIR           *dir;
    u_char        *entry;
    const u_char  *name;

    dir = ngx_queues_survey_open(walk->directory, position, level, NULL);

    if (dir == NULL) {
        walk->was_denied |= (ngx_errno == NGX_EACCES);

        return ngx_queues_survey_is_absent(ngx_errno) || ngx_errno == NGX_EACCES
               ? NGX_OK : ngx_queues_files_io_error(walk->task);
    }

    while ((entry = ngx_queues_survey_read(walk->task, dir))) {
        name = ngx_queues_survey_accept(position, level, entry);

        if (name) {
            ngx_queues_survey_insert(names, name);
        }
    }

    (void) closedir(dir);

    return walk->task->outcome.cause == NGX_QUEUES_FILES_SUCCESS ? NGX_OK
                                                                 : NGX_ERROR;
}


/* This and the next function return NGX_DECLINED if no folder is left there. */

static ngx_int_t
ngx_queues_survey_walk_project(ngx_queues_survey_walk_t *walk)
{
    ngx_queues_survey_batch_t *batch = walk->batch;

    ngx_queues_survey_names_t  folders = {
        .elts = (u_char *) batch->folders, .size = sizeof(batch->folders[0]),
        .max = NGX_QUEUES_SURVEY_BATCH
    };

    if (ngx_strcmp(batch->position.cursor, NGX_QUEUES_SURVEY_LAST) == 0) {
        return NGX_DECLINED;
    }

    if (ngx_queues_survey_select(walk, NGX_QUEUES_SURVEY_FOLDERS, &folders)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    batch->n = folders.n;

    ngx_sprintf(batch->position.cursor, "%s%Z",
                folders.n == folders.max ? batch->folders[folders.n - 1].name
                                         : (u_char *) NGX_QUEUES_SURVEY_LAST);

    return folders.n ? NGX_OK : NGX_DECLINED;
}


/*
 * Selects one name more than it may visit, so that the position can move to it.
 * The recursion goes from organizations to projects, and no further.
 */

static ngx_int_t
ngx_queues_survey_walk(ngx_queues_survey_walk_t *walk,
    ngx_queues_survey_level_e level)
{
    ngx_queues_survey_position_t *position = &walk->batch->position;

    u_char      *current;
    u_char       found[NGX_QUEUES_SURVEY_VISITS + 1][NGX_QUEUES_SURVEY_NAME_SIZE];
    ngx_int_t    rc;
    ngx_uint_t   i;

    ngx_queues_survey_names_t  names = {
        .elts = (u_char *) found, .size = sizeof(found[0]),
        .max = NGX_QUEUES_SURVEY_VISITS + 1
    };

    if (ngx_queues_survey_select(walk, level, &names) != NGX_OK) {
        return NGX_ERROR;
    }

    current = level == NGX_QUEUES_SURVEY_PROJECTS ? position->project
                                                  : position->organization;
    rc = NGX_DECLINED;

    for (i = 0; i < names.n && rc == NGX_DECLINED; i++) {

        if (ngx_strcmp(current, found[i]) != 0) {
            position->project[0] = '\0';
            position->cursor[0] = '\0';
            ngx_memcpy(current, found[i], sizeof(found[i]));
        }

        if (walk->visits++ == NGX_QUEUES_SURVEY_VISITS) {
            return NGX_OK;
        }

        rc = level == NGX_QUEUES_SURVEY_PROJECTS
             ? ngx_queues_survey_walk_project(walk)
             : ngx_queues_survey_walk(walk, NGX_QUEUES_SURVEY_PROJECTS);
    }

    return rc;
}


void
ngx_queues_survey_list(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_survey_walk_t  walk = {
        .task = task, .directory = directory,
        .batch = ngx_queues_files_state(task)
    };

    if (ngx_queues_survey_walk(&walk, NGX_QUEUES_SURVEY_ORGANIZATIONS)
        == NGX_DECLINED)
    {
        walk.batch->position = (ngx_queues_survey_position_t) {
            .phase = NGX_QUEUES_SURVEY_MISSING
        };
    }
}


ngx_uint_t
ngx_queues_survey_is_empty(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_int_t                 rc;
    ngx_queues_survey_walk_t  walk = { .task = task, .directory = directory };

    walk.batch = calloc(1, ngx_queues_survey_batch_size(NGX_QUEUES_SURVEY_BATCH));

    if (walk.batch == NULL) {
        (void) ngx_queues_files_io_error(task);
        return 0;
    }

    do {
        walk.visits = 0;
        rc = ngx_queues_survey_walk(&walk, NGX_QUEUES_SURVEY_ORGANIZATIONS);
    } while (rc == NGX_OK && walk.batch->n == 0);

    ngx_free(walk.batch);

    return rc == NGX_DECLINED && !walk.was_denied;
}


/* Returns NULL if the folder does not exist, and after it has set an error. */

static DIR *
ngx_queues_survey_open_folder(ngx_queues_files_task_t *task, ngx_fd_t directory,
    const ngx_queues_survey_folder_t *folder)
{
    ngx_queues_survey_batch_t *batch = ngx_queues_files_state(task);

    DIR  *dir;

    dir = ngx_queues_survey_open(directory, &batch->position,
                                 NGX_QUEUES_SURVEY_FOLDERS, folder->name);

    if (dir == NULL && !ngx_queues_survey_is_absent(ngx_errno)) {
        (void) ngx_queues_files_io_error(task);
    }

    return dir;
}


void
ngx_queues_survey_probe(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_survey_batch_t *batch = ngx_queues_files_state(task);

    DIR  *dir;

    dir = ngx_queues_survey_open_folder(task, directory, batch->folders);
    batch->n = (dir != NULL);

    if (dir) {
        (void) closedir(dir);
    }
}


/* Counts each file as max_size does. */

void
ngx_queues_survey_measure(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_survey_batch_t *batch = ngx_queues_files_state(task);

    DIR              *dir;
    u_char           *name;
    ngx_file_info_t   info;

    dir = ngx_queues_survey_open_folder(task, directory, batch->folders);

    if (dir == NULL) {
        batch->n = 0;
        return;
    }

    while ((name = ngx_queues_survey_read(task, dir))) {

        if (fstatat(dirfd(dir), (char *) name, &info, AT_SYMLINK_NOFOLLOW) == 0) {
            batch->folders->bytes += ngx_max(info.st_size,
                                             NGX_QUEUES_PERMIT_FILE_MIN);

        } else if (ngx_errno != NGX_ENOENT) {
            (void) ngx_queues_files_io_error(task);
            break;
        }
    }

    (void) closedir(dir);
}


void
ngx_queues_survey_find_missing(ngx_queues_files_task_t *task, ngx_fd_t directory)
{
    ngx_queues_survey_batch_t *batch = ngx_queues_files_state(task);

    DIR         *dir;
    ngx_uint_t   i, missing;

    missing = 0;

    for (i = 0; i < batch->n; i++) {
        dir = ngx_queues_survey_open_folder(task, directory, &batch->folders[i]);

        if (dir == NULL || ngx_queues_survey_read(task, dir) == NULL) {
            batch->folders[missing++] = batch->folders[i];
        }

        if (dir) {
            (void) closedir(dir);
        }

        if (task->outcome.cause != NGX_QUEUES_FILES_SUCCESS
            || task->state == NGX_QUEUES_FILES_ABANDONED)
        {
            return;
        }
    }

    batch->n = missing;

    /* the whole volume may have gone meanwhile */

    if (missing) {
        (void) ngx_queues_files_verify_id(task, directory);
    }
}
