
/* A task for a thread.  For the sources of ngx_queues_store_files.h only. */

#ifndef _NGX_QUEUES_STORE_FILES_TASK_H_INCLUDED_
#define _NGX_QUEUES_STORE_FILES_TASK_H_INCLUDED_


#include "ngx_queues_store_files.h"
#include "../core/ngx_queues_store_disk.h"
#include "../../stat/ngx_queues_stat_metrics.h"


#define NGX_QUEUES_FILES_ID           "id"

/* the directory of the organization "id"; no name contains a dot */
#define NGX_QUEUES_FILES_ID_SUFFIX    ".org"

/* "ORG/PROJECT/FOLDER/NAME", with its null */
#define NGX_QUEUES_FILES_PATH_MAX                                             \
    (2 * NGX_QUEUES_CONF_NAME_MAX + NGX_QUEUES_BASE_FOLDER_MAX                \
     + NGX_QUEUES_BASE_FILE_NAME_LEN + sizeof("///"))


typedef enum {
    NGX_QUEUES_FILES_CHECK = 0,
    NGX_QUEUES_FILES_WRITE,
    NGX_QUEUES_FILES_READ,
    NGX_QUEUES_FILES_REMOVE,
    NGX_QUEUES_FILES_DISCARD,

    /* for ngx_queues_files_submit() */
    NGX_QUEUES_FILES_LIST,
    NGX_QUEUES_FILES_TOKEN,
    NGX_QUEUES_FILES_PROBE,
    NGX_QUEUES_FILES_REREAD,
    NGX_QUEUES_FILES_NKINDS
} ngx_queues_files_kind_e;


typedef enum {
    NGX_QUEUES_FILES_QUEUED = 0,         /* until its thread has read the id */
    NGX_QUEUES_FILES_RUNNING,
    NGX_QUEUES_FILES_FINISHED,           /* the worker may read the outcome */
    NGX_QUEUES_FILES_ABANDONED           /* it timed out */
} ngx_queues_files_state_e;


typedef enum {
    NGX_QUEUES_FILES_SUCCESS = 0,
    NGX_QUEUES_FILES_NO_PATH,
    NGX_QUEUES_FILES_NO_ID,
    NGX_QUEUES_FILES_BAD_ID,
    NGX_QUEUES_FILES_LATE_ID,
    NGX_QUEUES_FILES_OTHER_ID,
    NGX_QUEUES_FILES_BUSY,
    NGX_QUEUES_FILES_UNREACHABLE,
    NGX_QUEUES_FILES_FAILED_VOLUME,
    NGX_QUEUES_FILES_UNANNOUNCED,
    NGX_QUEUES_FILES_UNSHARED,
    NGX_QUEUES_FILES_UNPROVEN,           /* missing, but perhaps only here */
    NGX_QUEUES_FILES_NO_SPACE,
    NGX_QUEUES_FILES_NO_INODES,
    NGX_QUEUES_FILES_NO_ACCESS,
    NGX_QUEUES_FILES_BAD_NAME,
    NGX_QUEUES_FILES_IO_ERROR,
    NGX_QUEUES_FILES_TIMEOUT,
    NGX_QUEUES_FILES_MISSING,
    NGX_QUEUES_FILES_DAMAGED,
    NGX_QUEUES_FILES_NCAUSES
} ngx_queues_files_cause_e;


typedef struct {
    ngx_queues_files_cause_e    cause;
    ngx_err_t                   err;
    off_t                       free;    /* bytes; -1: not measured */
    off_t                       inodes;  /* free; -1: no limit */
    u_char                      id[NGX_QUEUES_BASE_DIRECTORY_LEN];  /* as read,
                                                                  or zeros */
} ngx_queues_files_outcome_t;


typedef struct {
    ngx_queues_file_t           file;
    size_t                      total;
    u_char                      name[NGX_QUEUES_BASE_FILE_NAME_LEN + 1];
    u_char                      reference[NGX_QUEUES_BASE_REFERENCE_MAX];
} ngx_queues_files_item_t;


typedef struct ngx_queues_files_op_s    ngx_queues_files_op_t;
typedef struct ngx_queues_files_task_s  ngx_queues_files_task_t;

/* What a thread does once it has checked the directory's id. */
typedef void (*ngx_queues_files_work_pt)(ngx_queues_files_task_t *task,
    ngx_fd_t directory);


/*
 * The thread owns the outcome, the buffer and the items until the state is
 * FINISHED.  The fields before them do not change while it runs.
 */

struct ngx_queues_files_task_s {
    ngx_queues_files_kind_e          kind;
    ngx_queues_files_work_pt         work;      /* NULL: that of its kind */
    ngx_queues_conf_backlog_path_t  *conf;
    ngx_uint_t                       n;
    ngx_flag_t                       parents_synced;
    uint64_t                         token;     /* of a write: this node's, */
    uint64_t                         stamp;     /* and its last stamp */
    u_char                           id[NGX_QUEUES_BASE_DIRECTORY_LEN];

    /* below the directory: a file to read or discard, or else a folder */
    u_char                           path[NGX_QUEUES_FILES_PATH_MAX];

    ngx_atomic_t                     state;

    ngx_queues_files_outcome_t       outcome;
    u_char                          *buffer;    /* what was read */
    ngx_queues_files_item_t         *items;

    /* the worker's */

    ngx_queues_files_thread_t        thread;
    ngx_queue_t                      queue;     /* while waiting or overdue */
    ngx_queues_files_op_t           *op;        /* NULL once that has ended */
    size_t                           size;      /* of this allocation */
    ngx_queues_files_cause_e         given_up;  /* SUCCESS if it has finished */
    unsigned                         waiting:1; /* for its turn to be posted */
    unsigned                         posted:1;
    unsigned                         began:1;   /* before it timed out */
};


/* one call, which ends when its tasks have ended or its timer expires */

struct ngx_queues_files_op_s {
    ngx_event_t                      event;
    ngx_queues_files_done_pt         done;
    void                            *data;
    ngx_queues_file_t               *files;
    ngx_queues_files_task_t        **tasks;
    ngx_uint_t                       ntasks;
    ngx_uint_t                       pending;
};


/* a submitted task's state, or a removal's survivors */
#define ngx_queues_files_state(task)  ((void *) ((task)->items + 1))

/* an outcome that no thread has produced */
#define ngx_queues_files_failure(why)                                         \
    (&(ngx_queues_files_outcome_t) { .cause = (why), .free = -1 })


#pragma GCC visibility push(hidden)


/* ngx_queues_store_files.c */

/*
 * Runs work in a thread, with a copy of the state; NULL stands for zeros.  path
 * is below the directory, and names the task in reports.  done gets one file.
 * If that is OK, its body is the state as the work left it.
 */
ngx_int_t ngx_queues_files_submit(ngx_queues_files_kind_e kind,
    const char *path, ngx_queues_files_work_pt work, const void *state,
    size_t size, ngx_queues_files_done_pt done, void *data);


/* ngx_queues_store_files_queue.c */

void ngx_queues_files_queue_init(ngx_cycle_t *cycle);

/* An operation on n files, which has room for as many tasks. */
ngx_queues_files_op_t *ngx_queues_files_op_create(ngx_uint_t n,
    ngx_queues_files_done_pt done, void *data);

/* Adds a task for the next n files, with "extra" bytes after its items. */
ngx_queues_files_task_t *ngx_queues_files_op_add(ngx_queues_files_op_t *op,
    ngx_queues_files_kind_e kind, ngx_uint_t n, size_t extra);

/* A task whose outcome already has a cause fails without a thread. */
void ngx_queues_files_op_start(ngx_queues_files_op_t *op);
void ngx_queues_files_op_free(ngx_queues_files_op_t *op);


/* ngx_queues_store_files_io.c */

/* What the thread does. */
void ngx_queues_files_run(void *data, ngx_log_t *log);


/* ngx_queues_store_files_report.c */

/* Counts and logs an outcome, updates the finding, and sets file's status. */
void ngx_queues_files_report(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome, ngx_queues_file_t *file);


/* ngx_queues_store_volume.c */

/* Why the volume's state does not allow such a task; SUCCESS if it does. */
ngx_queues_files_cause_e ngx_queues_volume_admit(ngx_queues_files_kind_e kind);

void ngx_queues_volume_observe(const ngx_queues_files_task_t *task,
    const ngx_queues_files_outcome_t *outcome);

/* Finds out whether the volume works again.  Workers call it every 5 s. */
void ngx_queues_volume_tick(void);


/* ngx_queues_store_files_directory.c */

/* Remembers the id and the synced folder of a task that has finished. */
void ngx_queues_files_remember(const ngx_queues_files_task_t *task);
ngx_flag_t ngx_queues_files_parents_synced(const u_char *folder);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_FILES_TASK_H_INCLUDED_ */
