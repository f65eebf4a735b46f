
#include "ngx_queues_store_spool_replay.h"
#include "../../stat/ngx_queues_stat_metrics.h"


#define NGX_QUEUES_REPLAY_BATCH         64      /* files */
#define NGX_QUEUES_REPLAY_NEARLY_DONE   256

/* all in ms */
#define NGX_QUEUES_REPLAY_BACKOFF       8
#define NGX_QUEUES_REPLAY_PAUSE         250
#define NGX_QUEUES_REPLAY_RELIST        2000

/* so many files add 1 ms to that, which keeps the listings' cost constant */
#define NGX_QUEUES_REPLAY_FILES_PER_MS  10

#define NGX_QUEUES_REPLAY_LOG_PAUSE     10      /* seconds */

#define ngx_queues_replay_is_first(replay)                                    \
    ((replay)->place == NGX_QUEUES_SPOOL_NEW)

/* after a reload, the shared state is the new worker's */
#define ngx_queues_replay_must_stop()                                         \
    (ngx_terminate || ngx_queues_stat_superseded(ngx_queues_spool->qmcf))


static void ngx_queues_replay_step(ngx_event_t *ev);


static void
ngx_queues_replay_drop_listing(ngx_queues_replay_t *replay)
{
    free(replay->listing.files);

    replay->listing.files = NULL;
    replay->listing.n = 0;
    replay->position = 0;
}


/* A kept file is in Redis, so it has an age only if that cannot be confirmed. */

static void
ngx_queues_replay_publish_age(ngx_queues_replay_t *replay)
{
    uint64_t  sequence;

    if (replay->position == replay->listing.n
        || !(ngx_queues_replay_is_first(replay) || replay->obstacle))
    {
        if (!replay->listing.has_more || !ngx_queues_replay_is_first(replay)) {
            replay->progress->oldest = 0;
        }

        return;
    }

    sequence = replay->listing.files[replay->position].sequence;

    if (replay->progress->oldest == 0 || sequence > replay->progress->seen_up_to) {
        replay->progress->seen = ngx_current_msec;
        replay->progress->seen_up_to = replay->listing.newest;
    }

    replay->progress->oldest = (time_t) ngx_max(sequence / 1000000, 1);
}


/* Lets new requests go to Redis, unless a file was written since the listing. */

static void
ngx_queues_replay_drained(ngx_queues_replay_t *replay)
{
    ngx_queues_spool_state_t *state = replay->state;

    if (state->drained != replay->written && state->written == replay->written) {
        ngx_log_error(NGX_LOG_NOTICE, ngx_cycle->log, 0,
                      "the spool of \"%s\" has been replayed", state->name);

        replay->logged = NULL;
    }

    state->limit = NGX_QUEUES_STORE_OK;
    state->drained = replay->written;
}


static void
ngx_queues_replay_count(ngx_queues_replay_t *replay,
    ngx_queues_spool_place_e destination)
{
    if (destination == NGX_QUEUES_SPOOL_REJECTED) {
        ngx_queues_stat_add(spool[NGX_QUEUES_STAT_SPOOL_REJECTED], 1);

    } else if (destination == NGX_QUEUES_SPOOL_KEPT) {
        ngx_queues_stat_add(spool[ngx_queues_replay_is_first(replay)
                                  ? NGX_QUEUES_STAT_SPOOL_REPLAYED
                                  : NGX_QUEUES_STAT_SPOOL_RESTORED], 1);
    }
}


/* Returns 1 if the replay must not go on with its task's result. */

static ngx_uint_t
ngx_queues_replay_task_failed(ngx_queues_replay_t *replay)
{
    if (ngx_queues_replay_must_stop()) {
        return 1;
    }

    if (replay->err == 0) {
        return 0;
    }

    /* the folder is gone, which the next listing shows */

    replay->failure = replay->err == NGX_ENOENT ? 0 : replay->err;
    replay->list_at = ngx_current_msec;

    if (ngx_queues_replay_is_first(replay)) {
        replay->state->is_open = 1;
    }

    ngx_queues_replay_batch_free(&replay->batch);
    ngx_add_timer(&replay->timer, NGX_QUEUES_REPLAY_RELIST);

    return 1;
}


/* If the last stuck file can be moved now, the others are replayed again. */

static void
ngx_queues_replay_retry_stuck(ngx_queues_replay_t *replay)
{
    ngx_queues_spool_stuck_t *stuck = &replay->listing.stuck;

    ngx_fd_t  directory;

    directory = ngx_queues_spool_open_directory();
    if (directory == -1) {
        return;
    }

    stuck->err = ngx_queues_spool_move(directory, replay->state->name,
                                       &stuck->last, replay->place,
                                       stuck->destination);

    if (stuck->err == 0 || stuck->err == NGX_ENOENT) {
        stuck->n = 0;
    }

    ngx_queues_files_close(directory);
}


static void
ngx_queues_replay_list_work(void *data)
{
    ngx_queues_replay_t *replay = data;
    u_char *folder = replay->state->name;

    if (replay->listing.stuck.n) {
        ngx_queues_replay_retry_stuck(replay);
    }

    /* first, so that a file that is moved up meanwhile is in one of the two */

    if (ngx_queues_replay_is_first(replay)) {
        replay->rejected_err = ngx_queues_spool_list(folder,
                                  NGX_QUEUES_SPOOL_REJECTED, &replay->rejected);
    }

    replay->err = ngx_queues_spool_list(folder, replay->place,
                                        &replay->listing);
}


static void
ngx_queues_replay_update_stuck(ngx_queues_replay_t *replay)
{
    ngx_queues_spool_listing_t *listing = &replay->listing;
    ngx_queues_spool_stuck_t *stuck = &replay->progress->stuck;

    if (stuck->n && listing->stuck.err == 0) {
        ngx_queues_replay_count(replay, stuck->destination);

        if (stuck->destination == NGX_QUEUES_SPOOL_KEPT) {
            ngx_queues_spool_count_move(replay->state, &stuck->last,
                                        replay->place, stuck->destination);
        }
    }

    stuck->err = listing->stuck.err;
    stuck->n = listing->nstuck;

    /* a file has been added among them, and only Redis can tell which */

    if (listing->nstuck > listing->stuck.n) {
        stuck->n = 0;
        listing->has_more = 1;

        ngx_queues_replay_drop_listing(replay);
    }
}


static void
ngx_queues_replay_listed(void *data)
{
    ngx_queues_replay_t *replay = data;
    ngx_queues_spool_state_t *state = replay->state;
    ngx_queues_spool_listing_t *listing = &replay->listing;

    int64_t  count;

    if (ngx_queues_replay_task_failed(replay)) {
        return;
    }

    ngx_queues_replay_update_stuck(replay);

    /* the files can be from before a step of the clock, or from another node */

    (void) ngx_queues_spool_next_sequence(state, listing->newest);

    if (ngx_queues_replay_is_first(replay)) {

        if (listing->n || listing->has_more) {
            state->drained = replay->written - 1;

        } else {
            ngx_queues_replay_drained(replay);
        }

        ngx_queues_spool_count_listing(state, NGX_QUEUES_SPOOL_REJECTED,
                                    &replay->tallies[NGX_QUEUES_SPOOL_REJECTED],
                                    &replay->rejected.tally);
        state->is_open = 1;
    }

    ngx_queues_spool_count_listing(state, replay->place,
                                   &replay->tallies[replay->place],
                                   &listing->tally);

    replay->progress->is_listed |= (listing->n || !listing->has_more);
    replay->failure = listing->unwritable ? listing->unwritable
                                          : replay->rejected_err;

    if (listing->n == 0) {
        replay->obstacle = NULL;
    }

    count = listing->tally.files;

    /* once it is behind, a small gain would soon be lost again */

    replay->is_behind = replay->fewest
                        && count * (replay->is_behind ? 2 : 1) >= replay->fewest;
    replay->fewest = replay->is_behind ? replay->fewest : count;
    replay->list_at = ngx_current_msec + NGX_QUEUES_REPLAY_RELIST
                      + (count + replay->rejected.tally.files)
                        / NGX_QUEUES_REPLAY_FILES_PER_MS;

    ngx_queues_replay_publish_age(replay);
    ngx_queues_replay_step(&replay->timer);
}


static void
ngx_queues_replay_list(ngx_queues_replay_t *replay)
{
    ngx_queues_spool_state_t *state = replay->state;

    ngx_queues_replay_drop_listing(replay);

    ngx_shmtx_lock(state->mutex);

    replay->written = state->written;
    ngx_memcpy(replay->tallies, state->tallies, sizeof(state->tallies));

    ngx_shmtx_unlock(state->mutex);

    replay->rejected = (ngx_queues_spool_listing_t) { .n = 0 };
    replay->listing = (ngx_queues_spool_listing_t) {
        .horizon = ngx_queues_spool_next_sequence(state, 0),
        .stuck = replay->progress->stuck
    };

    ngx_queues_spool_task_start(&replay->task, ngx_queues_replay_list_work,
                                ngx_queues_replay_listed);
}


static void
ngx_queues_replay_read_work(void *data)
{
    ngx_queues_replay_t *replay = data;
    ngx_uint_t left = replay->listing.n - replay->position;

    replay->err = ngx_queues_replay_batch_read(&replay->batch,
                                     replay->state->name, replay->place,
                                     &replay->listing.files[replay->position],
                                     ngx_min(left, replay->batch_size));
}


static void
ngx_queues_replay_read_done(void *data)
{
    ngx_queues_replay_t *replay = data;

    if (ngx_queues_replay_task_failed(replay)) {
        return;
    }

    if (replay->batch.n) {
        ngx_queues_replay_batch_send(&replay->batch);
        return;
    }

    ngx_queues_replay_batch_free(&replay->batch);
    ngx_add_timer(&replay->timer, NGX_QUEUES_REPLAY_PAUSE);
}


/* A file is deleted only if Redis still has it some time after it was stored. */

static ngx_queues_spool_place_e
ngx_queues_replay_destination(ngx_queues_replay_t *replay,
    ngx_queues_replay_entry_t *entry)
{
    if (entry->outcome == NGX_QUEUES_REPLAY_REJECTED) {
        return NGX_QUEUES_SPOOL_REJECTED;
    }

    return (entry->outcome == NGX_QUEUES_REPLAY_KNOWN
            && !ngx_queues_replay_is_first(replay))
           ? NGX_QUEUES_SPOOL_DELETED : NGX_QUEUES_SPOOL_KEPT;
}


static void
ngx_queues_replay_move_work(void *data)
{
    ngx_queues_replay_t *replay = data;

    ngx_fd_t                    directory;
    ngx_uint_t                  i;
    ngx_queues_replay_entry_t  *entry;

    directory = ngx_queues_spool_open_directory();

    if (directory == -1) {
        replay->err = ngx_errno;
        return;
    }

    for (i = 0; i < replay->batch.nfinished; i++) {
        entry = &replay->batch.entries[i];

        entry->err = entry->outcome == NGX_QUEUES_REPLAY_GONE
                     ? NGX_ENOENT
                     : ngx_queues_spool_move(directory, replay->state->name,
                                 &entry->file, replay->place,
                                 ngx_queues_replay_destination(replay, entry));
    }

    ngx_queues_files_close(directory);
}


static void
ngx_queues_replay_moved(void *data)
{
    ngx_queues_replay_t *replay = data;
    ngx_queues_spool_stuck_t *stuck = &replay->progress->stuck;

    ngx_uint_t                  i;
    ngx_queues_spool_place_e    to;
    ngx_queues_replay_entry_t  *entry;

    if (ngx_queues_replay_task_failed(replay)) {
        return;
    }

    for (i = 0; i < replay->batch.nfinished; i++) {
        entry = &replay->batch.entries[i];
        to = ngx_queues_replay_destination(replay, entry);

        if (entry->err == 0) {
            ngx_queues_replay_count(replay, to);
            ngx_queues_spool_count_move(replay->state, &entry->file,
                                        replay->place, to);

        } else if (entry->err != NGX_ENOENT) {
            *stuck = (ngx_queues_spool_stuck_t) { stuck->n + 1, entry->file, to,
                                                  entry->err };
        }
    }

    ngx_queues_replay_batch_free(&replay->batch);

    if (replay->obstacle) {
        ngx_add_timer(&replay->timer, replay->backoff);

    } else {
        ngx_queues_replay_step(&replay->timer);
    }
}


static void
ngx_queues_replay_log(ngx_queues_replay_t *replay)
{
    u_char *folder = replay->state->name;

    u_char                      name[NGX_QUEUES_SPOOL_NAME_LEN + 1];
    ngx_uint_t                  i;
    ngx_queues_replay_entry_t  *entry;

    for (i = 0; i < replay->batch.nfinished; i++) {
        entry = &replay->batch.entries[i];

        if (entry->outcome == NGX_QUEUES_REPLAY_REJECTED) {
            ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                          "spooled request cannot be stored, and moves to "
                          "\"%V/%s/rejected/%s\": %s%s%V",
                          &ngx_queues_spool->path, folder,
                          ngx_queues_spool_name_print(name, &entry->file),
                          entry->reason, entry->detail.len ? ": " : "",
                          &entry->detail);
        }
    }

    if (replay->obstacle && replay->obstacle != replay->logged
        && replay->backoff == NGX_QUEUES_REPLAY_PAUSE
        && ngx_abs(ngx_time() - replay->logged_at) >= NGX_QUEUES_REPLAY_LOG_PAUSE)
    {
        replay->logged = replay->obstacle;
        replay->logged_at = ngx_time();

        ngx_log_error(NGX_LOG_WARN, ngx_cycle->log, 0,
                      "the replay of \"%s\" waits: %s", folder, replay->obstacle);
    }
}


/* Tells all workers what to do with new requests. */

static void
ngx_queues_replay_steer(ngx_queues_replay_t *replay)
{
    ngx_queues_spool_state_t *state = replay->state;

    ngx_queues_replay_entry_t  *next;

    /* room for a few requests does not end a limit, or the spool would grow */

    if (replay->obstacle) {
        next = &replay->batch.entries[replay->batch.nfinished];

        /* it needs no lock: the last byte stays 0 */

        if (next->limit) {
            *ngx_snprintf(state->detail, sizeof(state->detail) - 1, "%V",
                          &next->detail) = '\0';
        }

        state->limit = next->limit;

    } else if (replay->unobstructed >= NGX_QUEUES_REPLAY_BATCH) {
        state->limit = NGX_QUEUES_STORE_OK;
    }

    state->renewed = ngx_current_msec;
    state->must_yield = replay->obstacle == NULL
                        && (replay->is_behind
                            || state->tallies[NGX_QUEUES_SPOOL_NEW].files
                               <= NGX_QUEUES_REPLAY_NEARLY_DONE);

    /* before the files move, because the disk may hang */

    if (replay->position == replay->listing.n && !replay->listing.has_more) {
        ngx_queues_replay_drained(replay);
    }
}


/* Files after the first pending one stay, even if Redis has stored them. */

static void
ngx_queues_replay_sent(void *data)
{
    ngx_queues_replay_t *replay = data;
    ngx_uint_t n = replay->batch.nfinished;
    ngx_uint_t is_complete = (n == replay->batch.n);

    if (ngx_queues_replay_must_stop()) {
        return;
    }

    replay->position += n;
    replay->obstacle = is_complete ? NULL : replay->batch.entries[n].reason;
    replay->unobstructed += n;

    /* a request to pack ends a batch, so the size follows the successes */

    replay->batch_size = ngx_min(is_complete ? 2 * replay->batch_size : n + 1,
                                 NGX_QUEUES_REPLAY_BATCH);
    replay->backoff = n ? NGX_QUEUES_REPLAY_BACKOFF
                        : ngx_min(2 * replay->backoff, NGX_QUEUES_REPLAY_PAUSE);

    if (replay->obstacle) {
        replay->unobstructed = 0;
        replay->fewest = 0;
        replay->is_behind = 0;
    }

    ngx_queues_replay_log(replay);
    ngx_queues_replay_publish_age(replay);

    if (ngx_queues_replay_is_first(replay)) {
        ngx_queues_replay_steer(replay);
    }

    if (n) {
        ngx_queues_spool_task_start(&replay->task, ngx_queues_replay_move_work,
                                    ngx_queues_replay_moved);

    } else {
        ngx_queues_replay_moved(replay);
    }
}


static void
ngx_queues_replay_step(ngx_event_t *ev)
{
    ngx_queues_replay_t *replay = ev->data;
    ngx_queues_spool_state_t *state = replay->state;
    ngx_uint_t is_first = ngx_queues_replay_is_first(replay);
    ngx_uint_t is_due = ngx_queues_spool_elapsed(replay->list_at) >= 0;

    if (ngx_queues_replay_must_stop()) {
        return;
    }

    if (replay->position < replay->listing.n && !is_due) {
        ngx_queues_spool_task_start(&replay->task, ngx_queues_replay_read_work,
                                    ngx_queues_replay_read_done);

    } else if (is_due || replay->listing.has_more
               || (is_first && ngx_queues_spool_has_files(state)))
    {
        ngx_queues_replay_list(replay);

    } else {

        /* after a replay, a write that was in progress makes requests wait */

        ngx_add_timer(ev, is_first && ngx_current_msec - state->renewed
                                      < NGX_QUEUES_SPOOL_YIELD
                          ? NGX_QUEUES_SPOOL_POLL : NGX_QUEUES_REPLAY_PAUSE);
    }
}


void
ngx_queues_replay_start(ngx_queues_replay_t *replay,
    ngx_queues_spool_state_t *state, ngx_queues_spool_place_e place,
    ngx_queues_spool_queue_t *queue)
{
    replay->state = state;
    replay->place = place;
    replay->progress = &state->progress[place];
    replay->task.queue = queue;
    replay->task.data = replay;
    replay->list_at = ngx_current_msec;
    replay->batch.done = ngx_queues_replay_sent;
    replay->batch.data = replay;
    replay->batch_size = 1;
    replay->backoff = NGX_QUEUES_REPLAY_BACKOFF;

    ngx_queue_init(&replay->batch.sequence);
    ngx_queues_net_event_init(&replay->timer, ngx_queues_replay_step, replay,
                              ngx_cycle->log);

    /* from the event loop, when the thread pools are certain to be ready */

    ngx_add_timer(&replay->timer, 0);
}
