
/*
 * A replay stores the files of FOLDER or .FOLDER in Redis, in their order.  It
 * lists them, and then reads, sends and moves one batch after another.  Tickets
 * make a second replayer harmless, so there is no lock and no stored position.
 */

#ifndef _NGX_QUEUES_STORE_SPOOL_REPLAY_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_REPLAY_H_INCLUDED_


#include "ngx_queues_store_spool_batch.h"


#define NGX_QUEUES_REPLAY_BATCH  64       /* files */
#define NGX_QUEUES_REPLAY_PAUSE  250      /* ms; also the longest backoff */

#define ngx_queues_replay_is_first(replay)                                    \
    ((replay)->place == NGX_QUEUES_SPOOL_NEW)

#define ngx_queues_spool_task_hangs(task)                                     \
    ((task)->is_running                                                       \
     && ngx_queues_spool_elapsed((task)->started)                             \
        > 2 * ngx_queues_spool->timeout)


typedef struct ngx_queues_replay_s  ngx_queues_replay_t;

struct ngx_queues_replay_s {
    ngx_queues_replay_t          *next;
    ngx_queues_spool_state_t     *state;
    ngx_queues_spool_place_e      place;
    ngx_queues_spool_progress_t  *progress;     /* of that place */

    /* for the findings */
    const char                   *obstacle;     /* of the last batch, or NULL */
    ngx_err_t                     failure;      /* of the last list or read */

    ngx_event_t                   timer;
    ngx_queues_spool_task_t       task;
    ngx_err_t                     err;          /* the task's */

    ngx_queues_spool_listing_t    listing;
    ngx_uint_t                    position;
    ngx_msec_t                    list_at;
    ngx_queues_spool_listing_t    rejected;
    ngx_err_t                     rejected_err;

    /* the shared state before the listing */
    ngx_atomic_uint_t             written;
    ngx_queues_spool_tally_t      tallies[NGX_QUEUES_SPOOL_PLACES];

    ngx_queues_replay_batch_t     batch;
    ngx_uint_t                    batch_size;
    ngx_msec_t                    backoff;
    ngx_uint_t                    unobstructed; /* files since an obstacle */

    /* up to this file, an earlier call may have only just stored a request */
    uint64_t                      doubtful;

    /* the files when it was last not behind; 0 after an obstacle */
    int64_t                       fewest;
    ngx_uint_t                    is_behind;    /* their number is not falling */

    const char                   *logged;       /* the last obstacle in the log */
    time_t                        logged_at;
};


#pragma GCC visibility push(hidden)

/* replay is zeroed.  It runs until the worker exits. */
void ngx_queues_replay_start(ngx_queues_replay_t *replay,
    ngx_queues_spool_state_t *state, ngx_queues_spool_place_e place,
    ngx_queues_spool_queue_t *queue);

/* _progress.c */
void ngx_queues_replay_count(ngx_queues_replay_t *replay,
    ngx_queues_spool_place_e destination);
void ngx_queues_replay_publish_age(ngx_queues_replay_t *replay);
void ngx_queues_replay_drained(ngx_queues_replay_t *replay);
void ngx_queues_replay_steer(ngx_queues_replay_t *replay);
void ngx_queues_replay_log(ngx_queues_replay_t *replay);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_REPLAY_H_INCLUDED_ */
