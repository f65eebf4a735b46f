
#include "ngx_queues_store_spool_folder.h"


ngx_queues_spool_conf_t  *ngx_queues_spool;


static void
ngx_queues_spool_tally_change(ngx_queues_spool_tally_t *tally,
    const ngx_queues_spool_tally_t *change, int64_t n)
{
    tally->files = ngx_max(tally->files + n * change->files, 0);
    tally->messages = ngx_max(tally->messages + n * change->messages, 0);
    tally->bytes = ngx_max(tally->bytes + n * change->bytes, 0);
}


void
ngx_queues_spool_tally_add(ngx_queues_spool_tally_t *tally,
    const ngx_queues_spool_file_t *file, int64_t n)
{
    ngx_queues_spool_tally_t  change = {
        .files = 1,
        .messages = file->messages,
        .bytes = ngx_align((int64_t) file->size, NGX_QUEUES_SPOOL_BLOCK)
    };

    ngx_queues_spool_tally_change(tally, &change, n);
}


/* It follows the clock, so that two masters agree during a binary upgrade. */

uint64_t
ngx_queues_spool_next_sequence(ngx_queues_spool_state_t *state,
    uint64_t minimum)
{
    uint64_t        next;
    struct timeval  now;

    ngx_gettimeofday(&now);

    next = ngx_max((uint64_t) now.tv_sec * 1000000 + now.tv_usec, minimum);

    ngx_shmtx_lock(state->mutex);

    next = ngx_max(next, state->sequence + 1);
    state->sequence = next;

    ngx_shmtx_unlock(state->mutex);

    return next;
}


static int64_t
ngx_queues_spool_bytes(ngx_queues_spool_state_t *state)
{
    return state->tallies[NGX_QUEUES_SPOOL_NEW].bytes
           + state->tallies[NGX_QUEUES_SPOOL_KEPT].bytes
           + state->tallies[NGX_QUEUES_SPOOL_REJECTED].bytes;
}


ngx_int_t
ngx_queues_spool_reserve(ngx_queues_spool_state_t *state,
    const ngx_queues_spool_file_t *file)
{
    ngx_uint_t                fits;
    ngx_queues_spool_tally_t  writing = { 0, 0, 0 };

    ngx_shmtx_lock(state->mutex);

    /* older writes were abandoned, or their worker has crashed */

    if (ngx_abs(ngx_queues_spool_elapsed(state->write_started))
        <= ngx_queues_spool->timeout)
    {
        writing = state->writing;
    }

    ngx_queues_spool_tally_add(&writing, file, 1);

    fits = ngx_queues_spool_bytes(state) + writing.bytes
           <= ngx_queues_spool->max_size;

    if (fits) {
        state->writing = writing;
        state->write_started = ngx_current_msec;
    }

    ngx_shmtx_unlock(state->mutex);

    return fits ? NGX_OK : NGX_DECLINED;
}


ngx_uint_t
ngx_queues_spool_commit(ngx_queues_spool_state_t *state,
    const ngx_queues_spool_file_t *file, ngx_uint_t is_written)
{
    ngx_uint_t  is_first;

    ngx_shmtx_lock(state->mutex);

    is_first = is_written && !ngx_queues_spool_has_files(state);

    ngx_queues_spool_tally_add(&state->writing, file, -1);

    if (is_written) {
        ngx_queues_spool_tally_add(&state->tallies[NGX_QUEUES_SPOOL_NEW], file,
                                   1);
        state->written++;
    }

    ngx_shmtx_unlock(state->mutex);

    return is_first;
}


void
ngx_queues_spool_count_move(ngx_queues_spool_state_t *state,
    const ngx_queues_spool_file_t *file, ngx_queues_spool_place_e from,
    ngx_queues_spool_place_e to)
{
    ngx_shmtx_lock(state->mutex);

    ngx_queues_spool_tally_add(&state->tallies[from], file, -1);

    if (to != NGX_QUEUES_SPOOL_DELETED) {
        ngx_queues_spool_tally_add(&state->tallies[to], file, 1);
    }

    ngx_shmtx_unlock(state->mutex);
}


/* A file that came during the listing can count twice until the next one. */

void
ngx_queues_spool_count_listing(ngx_queues_spool_state_t *state,
    ngx_queues_spool_place_e place, const ngx_queues_spool_tally_t *before,
    const ngx_queues_spool_tally_t *listed)
{
    ngx_shmtx_lock(state->mutex);

    ngx_queues_spool_tally_change(&state->tallies[place], before, -1);
    ngx_queues_spool_tally_change(&state->tallies[place], listed, 1);

    ngx_shmtx_unlock(state->mutex);
}


/* The monotonic clock keeps it growing if the wall clock goes back. */

static time_t
ngx_queues_spool_age(ngx_queues_spool_progress_t *progress)
{
    time_t oldest = progress->oldest;
    time_t watched = ngx_queues_spool_elapsed(progress->seen) / 1000;

    return oldest ? ngx_max(ngx_time() - oldest, ngx_max(watched, 0)) : 0;
}


void
ngx_queues_spool_summarize(ngx_queues_spool_state_t *state,
    ngx_queues_spool_status_t *status)
{
    ngx_queues_spool_tally_t *tallies = state->tallies;

    time_t      age;
    ngx_uint_t  i;

    status->name = (ngx_str_t) { ngx_strlen(state->name), state->name };
    status->waiting = 0;
    status->oldest_age = 0;

    ngx_shmtx_lock(state->mutex);

    for (i = 0; i < NGX_QUEUES_SPOOL_REPLAYS; i++) {
        age = ngx_queues_spool_age(&state->progress[i]);

        status->waiting += tallies[i].files;
        status->oldest_age = ngx_max(status->oldest_age, age);
    }

    /* operators rely on 0, so it also needs a listing that left nothing out */

    if (status->waiting == 0) {
        status->waiting = ngx_queues_spool_has_files(state);
    }

    status->rejected = tallies[NGX_QUEUES_SPOOL_REJECTED].files;
    status->bytes = ngx_queues_spool_bytes(state);
    status->unstored_messages = tallies[NGX_QUEUES_SPOOL_NEW].messages;
    status->rejected_messages = tallies[NGX_QUEUES_SPOOL_REJECTED].messages;

    ngx_shmtx_unlock(state->mutex);
}


static ngx_uint_t
ngx_queues_spool_folder_status(ngx_str_t *name,
    ngx_queues_spool_status_t *status)
{
    ngx_queues_spool_folder_t  *folder;

    ngx_memzero(status, sizeof(ngx_queues_spool_status_t));

    if (ngx_queues_spool == NULL) {
        return 0;
    }

    for (folder = ngx_queues_spool->folders; folder; folder = folder->next) {
        if (ngx_queues_text_equal(&folder->name, name)) {
            ngx_queues_spool_summarize(folder->state, status);
            return 1;
        }
    }

    return 0;
}


ngx_uint_t
ngx_queues_spool_logs_status(ngx_str_t *names,
    ngx_queues_spool_status_t *status)
{
    u_char     buf[NAME_MAX];
    ngx_str_t  name = { .data = buf };

    name.len = ngx_snprintf(buf, NAME_MAX, "%V.%V", &names[0], &names[1]) - buf;

    return ngx_queues_spool_folder_status(&name, status);
}


ngx_uint_t
ngx_queues_spool_inbox_status(ngx_str_t *project, ngx_str_t *queue,
    ngx_queues_spool_status_t *status)
{
    u_char     *slash, buf[NAME_MAX];
    ngx_str_t   name = { .data = buf };

    name.len = ngx_snprintf(buf, NAME_MAX, "%V.%V", project, queue) - buf;
    slash = ngx_strlchr(buf, buf + name.len, '/');

    if (slash) {
        *slash = '.';
    }

    return ngx_queues_spool_folder_status(&name, status);
}


static void
ngx_queues_spool_visit_state(ngx_queues_spool_state_t *state,
    void (*visit)(void *data, ngx_queues_spool_status_t *status), void *data)
{
    ngx_queues_spool_status_t  status;

    ngx_queues_spool_summarize(state, &status);

    if (status.waiting
        || (state->progress[NGX_QUEUES_SPOOL_NEW].is_listed
            && state->progress[NGX_QUEUES_SPOOL_KEPT].is_listed))
    {
        visit(data, &status);
    }
}


void
ngx_queues_spool_visit(
    void (*visit)(void *data, ngx_queues_spool_status_t *status), void *data)
{
    ngx_uint_t                  i;
    ngx_queues_spool_folder_t  *folder;

    if (ngx_queues_spool == NULL) {
        return;
    }

    for (folder = ngx_queues_spool->folders; folder; folder = folder->next) {
        ngx_queues_spool_visit_state(folder->state, visit, data);
    }

    for (i = 0; i < ngx_queues_spool->orphans->n; i++) {
        ngx_queues_spool_visit_state(&ngx_queues_spool->orphans->states[i],
                                     visit, data);
    }
}
