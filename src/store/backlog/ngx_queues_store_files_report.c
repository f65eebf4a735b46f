
/* Turns a task's outcome into a status, counters, log lines and the finding. */

#include "ngx_queues_store_files_task.h"
#include "ngx_queues_store_faults.h"
#include "../../conf/ngx_queues_conf_findings.h"


#define NGX_QUEUES_FILES_LOG_INTERVAL  60000    /* ms, for each cause */

/* the fault depends on the kind of task */
#define NGX_QUEUES_FILES_OF_KIND       NGX_QUEUES_STAT_NFAULTS

/* it follows from a failure that has been reported */
#define NGX_QUEUES_FILES_REPORTED      (NGX_QUEUES_STAT_NFAULTS + 1)


typedef struct {
    ngx_queues_file_status_e   status;
    ngx_uint_t                 fault;
    const char                *text;
} ngx_queues_files_cause_t;


typedef struct {
    const char                *verb;
    ngx_queues_stat_fault_e    fault;
} ngx_queues_files_action_t;


static const ngx_queues_files_cause_t  ngx_queues_files_causes[] = {

    [NGX_QUEUES_FILES_SUCCESS] = { NGX_QUEUES_FILE_OK, 0, NULL },

    [NGX_QUEUES_FILES_NO_PATH] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_STAT_FAULT_OTHER_ID,
        "this node has no backlog directory" },

    [NGX_QUEUES_FILES_NO_ID] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_STAT_FAULT_ID,
        "the backlog directory's id file is missing or unreadable" },

    [NGX_QUEUES_FILES_BAD_ID] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_STAT_FAULT_ID,
        "the backlog directory's id file does not contain 8 hex digits" },

    [NGX_QUEUES_FILES_LATE_ID] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_STAT_FAULT_ID,
        "reading the backlog directory's id timed out" },

    [NGX_QUEUES_FILES_OTHER_ID] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_STAT_FAULT_OTHER_ID,
        "the project's files are in a backlog directory with another id" },

    [NGX_QUEUES_FILES_BUSY] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_FILES_OF_KIND,
        "too many file operations are waiting" },

    [NGX_QUEUES_FILES_UNREACHABLE] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_FILES_OF_KIND,
        "the worker lacks access to a folder, or descriptors or memory" },

    [NGX_QUEUES_FILES_FAILED_VOLUME] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_FILES_REPORTED,
        "the backlog directory's volume has failed; \"queuectl doctor\" gives "
        "the cause" },

    [NGX_QUEUES_FILES_UNANNOUNCED] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_FILES_REPORTED,
        "this node could not write its token" },

    [NGX_QUEUES_FILES_UNSHARED] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_STAT_FAULT_UNSHARED,
        "another node's writes have not appeared in this backlog directory" },

    [NGX_QUEUES_FILES_UNPROVEN] = {
        NGX_QUEUES_FILE_NO_DIRECTORY, NGX_QUEUES_FILES_REPORTED,
        "a file is missing, and it could not check that all nodes share the "
        "backlog directory" },

    [NGX_QUEUES_FILES_NO_INODES] = {
        NGX_QUEUES_FILE_FAILED, NGX_QUEUES_STAT_FAULT_SPACE,
        "the file system is running out of inodes" },

    [NGX_QUEUES_FILES_NO_SPACE] = {
        NGX_QUEUES_FILE_FAILED, NGX_QUEUES_STAT_FAULT_SPACE,
        "free space is below min_free" },

    [NGX_QUEUES_FILES_NO_ACCESS] = {
        NGX_QUEUES_FILE_FAILED, NGX_QUEUES_STAT_FAULT_ACCESS,
        "the backlog directory is not writable" },

    [NGX_QUEUES_FILES_BAD_NAME] = {
        NGX_QUEUES_FILE_FAILED, NGX_QUEUES_FILES_OF_KIND,
        "the project, folder or file name is invalid" },

    [NGX_QUEUES_FILES_IO_ERROR] = {
        NGX_QUEUES_FILE_FAILED, NGX_QUEUES_FILES_OF_KIND,
        "the file operation failed" },

    [NGX_QUEUES_FILES_TIMEOUT] = {
        NGX_QUEUES_FILE_FAILED, NGX_QUEUES_FILES_OF_KIND,
        "the file operation timed out" },

    [NGX_QUEUES_FILES_MISSING] = {
        NGX_QUEUES_FILE_LOST, NGX_QUEUES_STAT_FAULT_LOSS, "the file is missing" },

    [NGX_QUEUES_FILES_DAMAGED] = {
        NGX_QUEUES_FILE_LOST, NGX_QUEUES_STAT_FAULT_LOSS, "the file is damaged" }
};


static const ngx_queues_files_action_t  ngx_queues_files_actions[] = {
    [NGX_QUEUES_FILES_CHECK] = { "use", NGX_QUEUES_STAT_FAULT_ACCESS },
    [NGX_QUEUES_FILES_WRITE] = { "write to", NGX_QUEUES_STAT_FAULT_WRITE },
    [NGX_QUEUES_FILES_READ] = { "read", NGX_QUEUES_STAT_FAULT_READ },
    [NGX_QUEUES_FILES_REMOVE] = { "remove", NGX_QUEUES_STAT_FAULT_REMOVE },
    [NGX_QUEUES_FILES_DISCARD] = { "remove", NGX_QUEUES_STAT_FAULT_REMOVE },
    [NGX_QUEUES_FILES_LIST] = { "list", NGX_QUEUES_STAT_FAULT_LIST },
    [NGX_QUEUES_FILES_TOKEN] = { "write to", NGX_QUEUES_STAT_FAULT_TOKEN },
    [NGX_QUEUES_FILES_PROBE] = { "write to", NGX_QUEUES_STAT_FAULT_WRITE },
    [NGX_QUEUES_FILES_REREAD] = { "read", NGX_QUEUES_STAT_FAULT_READ }
};


/* What must succeed to end a fault: the same project, folder or file. */

static uint32_t
ngx_queues_files_subject(const ngx_queues_files_task_t *task, ngx_uint_t fault)
{
    size_t       len;
    const char  *path;

    path = (const char *) task->path;

    switch (fault) {

    case NGX_QUEUES_STAT_FAULT_OTHER_ID:
    case NGX_QUEUES_STAT_FAULT_WRITE:
        len = strcspn(path, "/");
        len += path[len] ? 1 + strcspn(path + len + 1, "/") : 0;
        break;

    case NGX_QUEUES_STAT_FAULT_READ:
    case NGX_QUEUES_STAT_FAULT_REMOVE:
    case NGX_QUEUES_STAT_FAULT_LIST:
        len = ngx_strlen(path);
        break;

    default:
        return 0;
    }

    return ngx_crc32_short((u_char *) path, len);
}


static void
ngx_queues_files_clear(const ngx_queues_files_task_t *task, ngx_uint_t which)
{
    if (ngx_queues_fault_lasts(which)) {
        ngx_queues_fault_clear(which, ngx_queues_files_subject(task, which));
    }
}


static ngx_uint_t
ngx_queues_files_is_full(const ngx_queues_files_outcome_t *outcome)
{
    return ngx_queues_files_causes[outcome->cause].fault
           == NGX_QUEUES_STAT_FAULT_SPACE;
}


/* Ends the faults that this outcome disproves. */

static void
ngx_queues_files_recover(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome)
{
    ngx_queues_file_status_e  status;

    status = ngx_queues_files_causes[outcome->cause].status;

    if (outcome->id[0]) {
        ngx_queues_files_clear(task, NGX_QUEUES_STAT_FAULT_ID);
    }

    if (outcome->free >= 0
        && (!task->conf->written
            || (outcome->free >= task->conf->min_free
                && !ngx_queues_files_is_full(outcome))))
    {
        ngx_queues_files_clear(task, NGX_QUEUES_STAT_FAULT_SPACE);
    }

    if (status == NGX_QUEUES_FILE_OK || status == NGX_QUEUES_FILE_LOST
        || (task->kind == NGX_QUEUES_FILES_CHECK
            && ngx_queues_files_is_full(outcome)))
    {
        ngx_queues_files_clear(task, NGX_QUEUES_STAT_FAULT_OTHER_ID);
        ngx_queues_files_clear(task,
                               ngx_queues_files_actions[task->kind].fault);
    }
}


static void
ngx_queues_files_count(const ngx_queues_files_task_t *task,
    ngx_queues_file_status_e status)
{
    if (task->kind == NGX_QUEUES_FILES_WRITE) {
        ngx_queues_stat_add(backlog_errors[NGX_QUEUES_STAT_BACKLOG_WRITE],
                            task->n);

    } else if (status == NGX_QUEUES_FILE_LOST) {
        ngx_queues_stat_add(backlog_errors[NGX_QUEUES_STAT_BACKLOG_LOST], 1);

    } else if (task->kind == NGX_QUEUES_FILES_READ) {
        ngx_queues_stat_add(backlog_errors[NGX_QUEUES_STAT_BACKLOG_READ], 1);
    }
}


/* Writes the path and the cause, with a null. */

static void
ngx_queues_files_describe(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome, u_char *text)
{
    u_char  *p, *last;

    last = text + NGX_QUEUES_STAT_FAULT_MAX - 1;

    p = ngx_slprintf(text, last, "cannot %s \"%s%s%s\", because %s",
                     ngx_queues_files_actions[task->kind].verb,
                     task->conf ? task->conf->name.data : (u_char *) "",
                     task->conf && task->path[0] ? "/" : "", task->path,
                     ngx_queues_files_causes[outcome->cause].text);

    if (outcome->err) {
        p = ngx_slprintf(p, last, " (%d: ", outcome->err);
        p = ngx_strerror(outcome->err, p, last - p);
        p = ngx_slprintf(p, last, ")");

    } else if (outcome->cause == NGX_QUEUES_FILES_NO_SPACE) {
        p = ngx_slprintf(p, last, " (%O of %O bytes)", outcome->free,
                         task->conf->min_free);

    } else if (outcome->cause == NGX_QUEUES_FILES_NO_INODES) {
        p = ngx_slprintf(p, last, " (%O are free)", outcome->inodes);

    } else if (outcome->cause == NGX_QUEUES_FILES_OTHER_ID && outcome->id[0]) {
        p = ngx_slprintf(p, last, " (%*s, not %*s)", sizeof(task->id), task->id,
                         sizeof(outcome->id), outcome->id);
    }

    *p = '\0';
}


static void
ngx_queues_files_log(const ngx_queues_files_task_t *task,
    ngx_queues_files_cause_e cause, const u_char *text)
{
    ngx_msec_t                *logged;
    const ngx_queues_check_t  *check;

    static ngx_msec_t  times[NGX_QUEUES_FILES_NKINDS][NGX_QUEUES_FILES_NCAUSES];

    logged = &times[task->kind][cause];

    /* all workers check the same directory, so one logs for the node */

    if ((task->kind == NGX_QUEUES_FILES_CHECK && ngx_worker != 0)
        || (*logged
            && ngx_current_msec - *logged < NGX_QUEUES_FILES_LOG_INTERVAL))
    {
        return;
    }

    *logged = ngx_current_msec;

    if (ngx_queues_files_causes[cause].status == NGX_QUEUES_FILE_LOST) {
        ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                      "backlog file lost: %s; restore it from a backup, then "
                      "redrive the dead letters", text);
        return;
    }

    check = &ngx_queues_checks[cause == NGX_QUEUES_FILES_UNSHARED
                               ? NGX_QUEUES_CHECK_BACKLOG_UNSHARED
                               : NGX_QUEUES_CHECK_BACKLOG_PATH];

    ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                  "backlog directory failed: %s: %s; %s (check \"%V\")",
                  text, check->message, check->fix, &check->name);
}


static void
ngx_queues_files_raise(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome)
{
    u_char      text[NGX_QUEUES_STAT_FAULT_MAX];
    ngx_uint_t  which;

    which = ngx_queues_files_causes[outcome->cause].fault;

    if (which == NGX_QUEUES_FILES_REPORTED) {
        return;
    }

    if (which == NGX_QUEUES_FILES_OF_KIND) {
        which = ngx_queues_files_actions[task->kind].fault;
    }

    ngx_queues_files_describe(task, outcome, text);
    ngx_queues_files_log(task, outcome->cause, text);

    ngx_queues_fault_set(which, ngx_queues_files_subject(task, which), text);
}


void
ngx_queues_files_report(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome, ngx_queues_file_t *file)
{
    file->status = ngx_queues_files_causes[outcome->cause].status;
    file->cause = ngx_queues_files_causes[outcome->cause].text;

    ngx_queues_files_recover(task, outcome);

    if (task->kind == NGX_QUEUES_FILES_CHECK) {

        /* after a reload, the new workers report on their own directory */

        if (ngx_exiting) {
            return;
        }

        ngx_queues_stat_node->backlog_free = ngx_max(outcome->free, 0);
        ngx_queues_stat_node->backlog_inodes = outcome->inodes;
        ngx_queues_stat_node->backlog_measured = (outcome->free >= 0);

        if (ngx_queues_files_is_full(outcome) && !task->conf->written) {
            return;
        }
    }

    if (file->status != NGX_QUEUES_FILE_OK) {
        ngx_queues_files_count(task, file->status);
        ngx_queues_files_raise(task, outcome);
    }
}
