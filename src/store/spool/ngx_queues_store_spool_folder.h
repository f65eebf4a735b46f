
/* The spool's folders, and what a node's workers share about them. */

#ifndef _NGX_QUEUES_STORE_SPOOL_FOLDER_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_FOLDER_H_INCLUDED_


#include "ngx_queues_store_spool.h"
#include "ngx_queues_store_spool_format.h"
#include "ngx_queues_store_spool_tasks.h"
#include "../../base/message/ngx_queues_base_queue_name.h"


#define NGX_QUEUES_SPOOL_BLOCK       4096

/* "ORG.PROJECT.QUEUE" and a null */
#define NGX_QUEUES_SPOOL_FOLDER_MAX                                           \
    (2 * NGX_QUEUES_CONF_NAME_MAX + NGX_QUEUES_BASE_QUEUE_NAME_MAX + 3)

/* further ones are replayed too, but have no metrics */
#define NGX_QUEUES_SPOOL_ORPHANS     1024

/* ms that a new request waits at most for the end of a replay */
#define NGX_QUEUES_SPOOL_YIELD       1000

/* ms between a worker's checks of the shared state while requests wait */
#define NGX_QUEUES_SPOOL_POLL        2

#define NGX_QUEUES_SPOOL_DETAIL_MAX  512

/* another worker's cached time can be slightly ahead */
#define ngx_queues_spool_elapsed(since)                                       \
    ((ngx_msec_int_t) (ngx_current_msec - (since)))

#define ngx_queues_spool_has_files(state)                                     \
    ((state)->written != (state)->drained)


/* where a folder's file is */
typedef enum {
    NGX_QUEUES_SPOOL_NEW = 0,       /* FOLDER */
    NGX_QUEUES_SPOOL_KEPT,          /* .FOLDER, until its second replay */
    NGX_QUEUES_SPOOL_REJECTED,      /* FOLDER/rejected */
    NGX_QUEUES_SPOOL_DELETED
} ngx_queues_spool_place_e;

#define NGX_QUEUES_SPOOL_REPLAYS     2      /* of the first two places */
#define NGX_QUEUES_SPOOL_PLACES      3


typedef struct {
    int64_t                       files;
    int64_t                       messages;
    int64_t                       bytes;        /* in whole blocks */
} ngx_queues_spool_tally_t;


/* the files at the start of a place that were replayed, but cannot be moved */
typedef struct {
    ngx_uint_t                    n;
    ngx_queues_spool_file_t       last;
    ngx_queues_spool_place_e      destination;  /* of the last */
    ngx_err_t                     err;
} ngx_queues_spool_stuck_t;


typedef struct {
    ngx_uint_t                    is_listed;
    ngx_queues_spool_stuck_t      stuck;

    /* the last file that was sent, until it has been moved; or 0 */
    uint64_t                      unsettled;

    /* the next file: the time in its name (0: none), and when it was seen */
    time_t                        oldest;
    ngx_msec_t                    seen;
    uint64_t                      seen_up_to;   /* the newest file then */
} ngx_queues_spool_progress_t;


/*
 * In shared memory.  Each listing corrects the tallies, so a worker that crashes
 * leaves nothing wrong for long.
 */
typedef struct {
    u_char                        name[NGX_QUEUES_SPOOL_FOLDER_MAX];
    ngx_shmtx_t                  *mutex;

    /* these change under the mutex */
    uint64_t                      sequence;     /* the highest so far */
    ngx_queues_spool_tally_t      tallies[NGX_QUEUES_SPOOL_PLACES];
    ngx_queues_spool_tally_t      writing;
    ngx_msec_t                    write_started;
    ngx_atomic_t                  written;      /* grows before each response */

    /* new requests no longer wait for the first listing */
    ngx_atomic_t                  is_open;

    /* only the replay changes the rest */

    /* "written" at the start of a listing whose files are all in Redis */
    ngx_atomic_t                  drained;

    /* these expire unless the replay renews them */
    ngx_uint_t                    must_yield;
    ngx_queues_store_code_e       limit;        /* at which the replay waits */
    u_char                        detail[NGX_QUEUES_SPOOL_DETAIL_MAX];
    ngx_msec_t                    renewed;

    ngx_queues_spool_progress_t   progress[NGX_QUEUES_SPOOL_REPLAYS];
} ngx_queues_spool_state_t;


/* the folders on the disk that the configuration does not name */
typedef struct {
    ngx_shmtx_t                  *mutex;
    ngx_atomic_t                  n;
    ngx_queues_spool_state_t      states[NGX_QUEUES_SPOOL_ORPHANS];
} ngx_queues_spool_orphans_t;


struct ngx_queues_spool_folder_s {
    ngx_queues_spool_folder_t    *next;
    ngx_str_t                     name;
    ngx_queues_spool_state_t     *state;

    /* of a worker */
    ngx_queue_t                   held;         /* requests that wait */
    ngx_event_t                   poll;
    ngx_queues_spool_queue_t      writes;
    ngx_uint_t                    overdue;      /* so further writes fail */
    time_t                        synced;       /* its entry in the directory */
};


typedef struct ngx_queues_spool_conf_s {
    ngx_str_t                     path;         /* null-terminated */
    off_t                         max_size;
    off_t                         min_free;     /* -1: by the disk's size */
    void                         *threads;      /* ngx_thread_pool_t */
    ngx_msec_int_t                timeout;      /* of a file operation */
    ngx_queues_conf_main_t       *qmcf;
    ngx_queues_spool_folder_t    *folders;
    ngx_queues_spool_orphans_t   *orphans;

    const ngx_queues_spool_hooks_t  *hooks;
} ngx_queues_spool_conf_t;


#pragma GCC visibility push(hidden)


extern ngx_queues_spool_conf_t  *ngx_queues_spool;      /* of a worker */


/* Adds a file n times, which can be negative. */
void ngx_queues_spool_tally_add(ngx_queues_spool_tally_t *tally,
    const ngx_queues_spool_file_t *file, int64_t n);

/* Returns a sequence number above all earlier ones, and of at least minimum. */
uint64_t ngx_queues_spool_next_sequence(ngx_queues_spool_state_t *state,
    uint64_t minimum);

/* Takes space for a write.  NGX_DECLINED at max_size. */
ngx_int_t ngx_queues_spool_reserve(ngx_queues_spool_state_t *state,
    const ngx_queues_spool_file_t *file);

/* Ends that write.  Returns 1 if its file is the folder's first. */
ngx_uint_t ngx_queues_spool_commit(ngx_queues_spool_state_t *state,
    const ngx_queues_spool_file_t *file, ngx_uint_t is_written);

void ngx_queues_spool_count_move(ngx_queues_spool_state_t *state,
    const ngx_queues_spool_file_t *file, ngx_queues_spool_place_e from,
    ngx_queues_spool_place_e to);

/* Corrects a place's tally by a listing, and keeps what was added meanwhile. */
void ngx_queues_spool_count_listing(ngx_queues_spool_state_t *state,
    ngx_queues_spool_place_e place, const ngx_queues_spool_tally_t *before,
    const ngx_queues_spool_tally_t *listed);

void ngx_queues_spool_summarize(ngx_queues_spool_state_t *state,
    ngx_queues_spool_status_t *status);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_FOLDER_H_INCLUDED_ */
