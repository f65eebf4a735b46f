
/*
 * The first replay only renames a file, because unlink() can be slower than a
 * write, and a busy folder would then never empty.
 */

#include "ngx_queues_store_spool_replay.h"
#include "../../stat/ngx_queues_stat_metrics.h"


/* both in ms */
#define NGX_QUEUES_REPLAY_BACKOFF       8
#define NGX_QUEUES_REPLAY_RELIST        2000

/* so many files add 1 ms to that, which keeps the listings' cost constant */
#define NGX_QUEUES_REPLAY_FILES_PER_MS  10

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

    /* new requests wait for the first listing only if it may still succeed */

    if (ngx_queues_replay_is_first(replay)
        && !ngx_queues_spool_is_shortage(replay->err))
    {
        replay->state->is_open = 1;
    }

    ngx_queues_replay_batch_free(&replay->batch);
    ngx_add_timer(&replay->timer, replay->state->is_open
                                  ? NGX_QUEUES_REPLAY_RELIST
                                  : NGX_QUEUES_REPLAY_PAUSE);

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

    uint64_t  last;

    if (ngx_queues_replay_task_failed(replay)) {
        return;
    }

    if (replay->batch.n) {
        last = replay->batch.entries[replay->batch.n - 1].file.sequence;

        replay->doubtful = replay->progress->unsettled;
        replay->progress->unsettled = ngx_max(replay->doubtful, last);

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
            && !ngx_queues_replay_is_first(replay)
            && entry->file.sequence > replay->doubtful)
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

        if (entry->file.sequence >= replay->progress->unsettled
            || replay->position == replay->listing.n)
        {
            replay->progress->unsettled = 0;
        }

        if (entry->err == 0) {
            if (ngx_queues_replay_is_first(replay)
                || entry->outcome != NGX_QUEUES_REPLAY_KNOWN)
            {
                ngx_queues_replay_count(replay, to);
            }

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

    replay->batch_size = is_complete ? 2 * replay->batch_size : n + 1;
    replay->batch_size = ngx_min(replay->batch_size, NGX_QUEUES_REPLAY_BATCH);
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

    ngx_queue_init(&replay->batch.order);
    ngx_queues_net_event_init(&replay->timer, ngx_queues_replay_step, replay,
                              ngx_cycle->log);

    /* from the event loop, when the thread pools are certain to be ready */

    ngx_add_timer(&replay->timer, 0);
}
