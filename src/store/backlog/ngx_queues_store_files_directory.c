
/* The directory's id, its periodic check, and the folders that are synced. */

#include "ngx_queues_store_files_io.h"
#include "ngx_queues_store_nodes.h"

#include <openssl/rand.h>


#define NGX_QUEUES_FILES_CHECK_INTERVAL  5000     /* ms */

#define NGX_QUEUES_FILES_SYNCED          64       /* folders */
#define NGX_QUEUES_FILES_SYNCED_TIME     10000    /* ms */


/* a folder whose own entry, and those of its parents, are on disk */
typedef struct {
    ngx_msec_t  since;
    u_char      path[NGX_QUEUES_FILES_PATH_MAX];
} ngx_queues_files_synced_t;


/* zeros if it is unknown; workers inherit it from the master */
static u_char  ngx_queues_files_id[NGX_QUEUES_BASE_DIRECTORY_LEN];

static ngx_event_t                ngx_queues_files_check_timer;
static ngx_queues_files_synced_t  ngx_queues_files_synced
                                      [NGX_QUEUES_FILES_SYNCED];


/* Creates a synced file with the id.  Any worker user can read it. */

static ngx_int_t
ngx_queues_files_write_id(ngx_fd_t directory, const char *name,
    const u_char *line)
{
    ngx_fd_t   fd;
    ngx_err_t  err;

    fd = openat(directory, name, O_WRONLY|O_CREAT|O_EXCL|O_CLOEXEC, 0644);
    if (fd == -1) {
        return NGX_ERROR;
    }

    /* overrides the umask; not every file system has modes */

    (void) fchmod(fd, 0644);

    err = (ngx_queues_files_write_all(fd, line, ngx_strlen(line)) == NGX_OK
           && fsync(fd) == 0)
          ? 0 : ngx_errno;

    (void) close(fd);

    if (err) {
        (void) unlinkat(directory, name, 0);
        ngx_set_errno(err);
        return NGX_ERROR;
    }

    return NGX_OK;
}


/*
 * If several nodes start together, the first link wins, and nobody sees a
 * partial id.  Without hard links, an exclusive create decides.
 */

static ngx_err_t
ngx_queues_files_create_id(ngx_fd_t directory)
{
    char       temp[sizeof(NGX_QUEUES_FILES_ID "..tmp")
                    + NGX_QUEUES_BASE_DIRECTORY_LEN];
    u_char     random[NGX_QUEUES_BASE_DIRECTORY_LEN / 2];
    u_char     line[NGX_QUEUES_BASE_DIRECTORY_LEN + sizeof("\n")];
    ngx_err_t  err;

    if (RAND_bytes(random, sizeof(random)) != 1) {
        return EIO;
    }

    ngx_sprintf(ngx_hex_dump(line, random, sizeof(random)), "\n%Z");
    ngx_sprintf((u_char *) temp, NGX_QUEUES_FILES_ID ".%*s.tmp%Z",
                (size_t) NGX_QUEUES_BASE_DIRECTORY_LEN, line);

    if (ngx_queues_files_write_id(directory, temp, line) != NGX_OK) {
        return ngx_errno;
    }

    err = 0;

    if (linkat(directory, temp, directory, NGX_QUEUES_FILES_ID, 0) == -1
        && ngx_queues_files_write_id(directory, NGX_QUEUES_FILES_ID, line)
           != NGX_OK
        && ngx_errno != NGX_EEXIST)
    {
        err = ngx_errno;
    }

    (void) unlinkat(directory, temp, 0);

    if (err == 0 && ngx_queues_files_sync_entries(directory) != NGX_OK) {
        err = ngx_errno;
    }

    ngx_queues_files_sync_parent(directory);

    return err;
}


static ngx_queues_conf_backlog_path_t *
ngx_queues_files_path_of(ngx_cycle_t *cycle)
{
    ngx_queues_conf_main_t *qmcf = ngx_queues_conf_of_cycle(cycle);

    return qmcf ? qmcf->backlog_path : NULL;
}


void
ngx_queues_files_prepare(ngx_cycle_t *cycle)
{
    ngx_fd_t                         directory;
    ngx_err_t                        err;
    ngx_flag_t                       known;
    ngx_queues_files_outcome_t       outcome = { .err = 0 };
    ngx_queues_conf_backlog_path_t  *conf, *old;

    conf = ngx_queues_files_path_of(cycle);
    old = ngx_queues_files_path_of(cycle->old_cycle);

    known = conf && old && ngx_queues_files_id[0]
            && ngx_strcmp(conf->name.data, old->name.data) == 0;

    if (!known) {
        ngx_memzero(ngx_queues_files_id, sizeof(ngx_queues_files_id));
    }

    if (conf == NULL) {
        return;
    }

    ngx_queues_files_set_owner(cycle, (char *) conf->name.data, "backlog");

    if (ngx_test_config) {
        return;
    }

    /* the workers' check reports an id that cannot be read */

    directory = open((char *) conf->name.data, NGX_QUEUES_FILES_DIRECTORY);
    if (directory == -1) {
        return;
    }

    /* if an id has disappeared, the volume is probably not mounted */

    if (ngx_queues_files_read_id(directory, &outcome) != NGX_OK
        && outcome.err == NGX_ENOENT && !known)
    {
        err = ngx_queues_files_create_id(directory);

        if (err) {
            ngx_log_error(NGX_LOG_ERR, cycle->log, err,
                          "cannot create the backlog directory's id "
                          "\"%V/%s\": make the directory writable, and reload "
                          "nginx; if a network file system denies root access, "
                          "create the file as the worker user with \"openssl "
                          "rand -hex 4\"", &conf->name, NGX_QUEUES_FILES_ID);
        }

        (void) ngx_queues_files_read_id(directory, &outcome);
    }

    if (outcome.id[0]) {
        ngx_memcpy(ngx_queues_files_id, outcome.id, sizeof(outcome.id));
    }

    (void) close(directory);
}


static void
ngx_queues_files_start_check(ngx_event_t *ev)
{
    ngx_queues_files_op_t  *op;

    if (ngx_exiting) {
        return;
    }

    ngx_add_timer(ev, NGX_QUEUES_FILES_CHECK_INTERVAL);

    ngx_queues_volume_tick();

    if (ngx_worker == 0) {
        ngx_queues_nodes_tick();
    }

    op = ngx_queues_files_op_create(1, NULL, NULL);
    if (op == NULL) {
        return;
    }

    if (ngx_queues_files_op_add(op, NGX_QUEUES_FILES_CHECK, 1, 0) == NULL) {
        ngx_queues_files_op_free(op);
        return;
    }

    ngx_queues_files_op_start(op);
}


void
ngx_queues_files_init(ngx_cycle_t *cycle)
{
    ngx_event_t *ev = &ngx_queues_files_check_timer;

    ngx_queues_files_queue_init(cycle);

    if (ngx_queues_conf_backlog_path() == NULL) {
        ngx_queues_stat_node->backlog_measured = 0;
        ngx_memzero(ngx_queues_stat_node->faults,
                    NGX_QUEUES_STAT_FAULT_DIRECTORIES
                    * sizeof(ngx_queues_stat_fault_t));
        return;
    }

    ev->handler = ngx_queues_files_start_check;
    ev->data = cycle;
    ev->log = cycle->log;
    ev->cancelable = 1;

    /* from the event loop, when the thread pools are certain to be ready */

    ngx_add_timer(ev, 0);
}


ngx_str_t *
ngx_queues_files_directory_id(void)
{
    static ngx_str_t  id = { sizeof(ngx_queues_files_id), ngx_queues_files_id };

    return ngx_queues_files_id[0] ? &id : NULL;
}


static ngx_queues_files_synced_t *
ngx_queues_files_synced_slot(const u_char *folder)
{
    return &ngx_queues_files_synced[ngx_hash_key((u_char *) folder,
                                                 ngx_strlen(folder))
                                    % NGX_QUEUES_FILES_SYNCED];
}


ngx_flag_t
ngx_queues_files_parents_synced(const u_char *folder)
{
    ngx_queues_files_synced_t  *slot;

    slot = ngx_queues_files_synced_slot(folder);

    return ngx_current_msec - slot->since < NGX_QUEUES_FILES_SYNCED_TIME
           && ngx_strcmp(slot->path, folder) == 0;
}


void
ngx_queues_files_remember(const ngx_queues_files_task_t *task)
{
    const u_char *id = task->outcome.id;

    ngx_queues_files_synced_t  *slot;

    if (id[0] && ngx_memcmp(ngx_queues_files_id, id, sizeof(task->id)) != 0) {
        ngx_memcpy(ngx_queues_files_id, id, sizeof(task->id));
        ngx_memzero(ngx_queues_files_synced, sizeof(ngx_queues_files_synced));
    }

    if (task->kind == NGX_QUEUES_FILES_WRITE && !task->parents_synced
        && task->outcome.cause == NGX_QUEUES_FILES_SUCCESS)
    {
        slot = ngx_queues_files_synced_slot(task->path);

        slot->since = ngx_current_msec;
        ngx_memcpy(slot->path, task->path, sizeof(slot->path));
    }
}
