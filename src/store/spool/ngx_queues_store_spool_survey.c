
/*
 * In the first worker: checks the spool's directory every second, and starts the
 * replays of each folder, also of those that nginx.conf does not name.
 */

#include "ngx_queues_store_spool_parts.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../stat/ngx_queues_stat_metrics.h"


#define NGX_QUEUES_SPOOL_SURVEY_INTERVAL  1000      /* ms */

/* of the default pool's 32 threads; a folder that hangs takes two */
#define NGX_QUEUES_SPOOL_REPLAYERS        6

/* new folders in one survey */
#define NGX_QUEUES_SPOOL_FOUND            64


typedef struct {
    ngx_str_node_t               node;
    ngx_queues_replay_t          replays[NGX_QUEUES_SPOOL_REPLAYS];
} ngx_queues_spool_known_t;


typedef struct {
    ngx_event_t                  timer;
    ngx_queues_spool_threads_t   threads;
    ngx_queues_spool_queue_t     queue;
    ngx_queues_replay_t         *replays;
    ngx_err_t                    failure;       /* of the last survey */
    ngx_uint_t                   is_busy;
    ngx_uint_t                   has_returned;

    /* the thread uses these while the survey is busy */
    ngx_queues_spool_task_t      task;
    ngx_rbtree_t                 known;
    ngx_rbtree_node_t            sentinel;
    ngx_err_t                    err;
    ngx_uint_t                   nfound;
    u_char                       found[NGX_QUEUES_SPOOL_FOUND]
                                      [NGX_QUEUES_SPOOL_FOLDER_MAX];
} ngx_queues_spool_survey_t;


static ngx_uint_t
ngx_queues_spool_is_new_folder(ngx_queues_spool_survey_t *survey, u_char *name)
{
    ngx_str_t  text = { ngx_strlen(name), name };

    return *name != '.' && text.len < NGX_QUEUES_SPOOL_FOLDER_MAX
           && ngx_strchr(name, '.')
           && ngx_queues_base_consists_of(&text, "-_.")
           && ngx_str_rbtree_lookup(&survey->known, &text,
                                    ngx_crc32_short(name, text.len))
              == NULL;
}


static ngx_int_t
ngx_queues_spool_add_replays(ngx_queues_spool_survey_t *survey,
    ngx_queues_spool_state_t *state)
{
    ngx_uint_t                 i;
    ngx_queues_spool_known_t  *known;

    known = ngx_pcalloc(ngx_cycle->pool, sizeof(ngx_queues_spool_known_t));
    if (known == NULL) {
        return NGX_ERROR;
    }

    known->node.str = (ngx_str_t) { ngx_strlen(state->name), state->name };
    known->node.node.key = ngx_crc32_short(state->name, known->node.str.len);

    ngx_rbtree_insert(&survey->known, &known->node.node);

    for (i = 0; i < NGX_QUEUES_SPOOL_REPLAYS; i++) {
        ngx_queues_replay_start(&known->replays[i], state, i, &survey->queue);

        known->replays[i].next = survey->replays;
        survey->replays = &known->replays[i];
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_spool_add_orphan(ngx_queues_spool_survey_t *survey, u_char *name)
{
    ngx_queues_spool_orphans_t *orphans = ngx_queues_spool->orphans;
    ngx_uint_t is_shared = (orphans->n < NGX_QUEUES_SPOOL_ORPHANS);

    ngx_queues_spool_state_t  *state;

    state = is_shared ? &orphans->states[orphans->n]
                      : ngx_palloc(ngx_cycle->pool, sizeof(*state));
    if (state == NULL) {
        return NGX_ERROR;
    }

    *state = (ngx_queues_spool_state_t) { .mutex = orphans->mutex };
    ngx_cpystrn(state->name, name, sizeof(state->name));

    if (ngx_queues_spool_add_replays(survey, state) != NGX_OK) {
        return NGX_ERROR;
    }

    (void) ngx_atomic_fetch_add(&orphans->n, is_shared);

    return NGX_OK;
}


static void
ngx_queues_spool_survey_work(void *data)
{
    ngx_queues_spool_survey_t *survey = data;

    DIR              *dir;
    u_char           *name;
    struct dirent    *entry;
    ngx_file_info_t   info;

    survey->nfound = 0;

    dir = ngx_queues_files_entries(ngx_queues_spool_open_directory());

    if (dir == NULL) {
        survey->err = ngx_errno;
        return;
    }

    survey->err = faccessat(dirfd(dir), ".", W_OK, 0) == -1
                  ? ngx_errno : ngx_queues_spool_check_space(dirfd(dir));

    /* rsync without a trailing slash puts a retired node's files there */

    name = (u_char *) strrchr((char *) ngx_queues_spool->path.data, '/');

    if (name && name[1] != '.'
        && fstatat(dirfd(dir), (char *) name + 1, &info, 0) == 0)
    {
        survey->err = NGX_QUEUES_SPOOL_NESTED;
    }

    for (ngx_set_errno(0);
         survey->nfound < NGX_QUEUES_SPOOL_FOUND && (entry = readdir(dir));
         ngx_set_errno(0))
    {
        name = (u_char *) entry->d_name + (entry->d_name[0] == '.');

        if (ngx_queues_spool_is_new_folder(survey, name)
            && fstatat(dirfd(dir), entry->d_name, &info, 0) == 0
            && ngx_is_dir(&info))
        {
            ngx_cpystrn(survey->found[survey->nfound++], name,
                        NGX_QUEUES_SPOOL_FOLDER_MAX);
        }
    }

    if (ngx_errno) {
        survey->err = ngx_errno;
    }

    (void) closedir(dir);
}


static void
ngx_queues_spool_surveyed(void *data)
{
    ngx_queues_spool_survey_t *survey = data;

    ngx_uint_t  i;

    if (ngx_queues_stat_superseded(ngx_queues_spool->qmcf)) {
        return;
    }

    survey->is_busy = 0;
    survey->has_returned = 1;
    survey->failure = survey->err;

    /* FOLDER and .FOLDER have one name */

    for (i = 0; i < survey->nfound; i++) {
        if (ngx_queues_spool_is_new_folder(survey, survey->found[i])
            && ngx_queues_spool_add_orphan(survey, survey->found[i]) != NGX_OK)
        {
            survey->failure = NGX_ENOMEM;
        }
    }
}


static void
ngx_queues_spool_survey_tick(ngx_event_t *ev)
{
    ngx_queues_spool_survey_t *survey = ev->data;

    if (ngx_queues_stat_superseded(ngx_queues_spool->qmcf)) {
        return;
    }

    ngx_add_timer(ev, NGX_QUEUES_SPOOL_SURVEY_INTERVAL);

    ngx_queues_spool_report(ngx_queues_spool_task_hangs(&survey->task)
                            ? NGX_QUEUES_SPOOL_TIMED_OUT : survey->failure,
                            survey->replays, survey->has_returned);

    if (!survey->is_busy) {
        survey->is_busy = 1;

        ngx_queues_spool_task_start(&survey->task, ngx_queues_spool_survey_work,
                                    ngx_queues_spool_surveyed);
    }
}


ngx_int_t
ngx_queues_spool_survey_init(void)
{
    ngx_queues_spool_orphans_t *orphans = ngx_queues_spool->orphans;

    ngx_uint_t                  i;
    ngx_queues_spool_folder_t  *folder;
    ngx_queues_spool_survey_t  *survey;

    survey = ngx_pcalloc(ngx_cycle->pool, sizeof(ngx_queues_spool_survey_t));
    if (survey == NULL) {
        return NGX_ERROR;
    }

    ngx_rbtree_init(&survey->known, &survey->sentinel,
                    ngx_str_rbtree_insert_value);

    ngx_queues_spool_threads_init(&survey->threads, ngx_queues_spool->threads,
                                  NGX_QUEUES_SPOOL_REPLAYERS);
    ngx_queues_spool_queue_init(&survey->queue, &survey->threads);

    survey->task.queue = &survey->queue;
    survey->task.data = survey;

    ngx_queues_net_event_init(&survey->timer, ngx_queues_spool_survey_tick,
                              survey, ngx_cycle->log);
    ngx_add_timer(&survey->timer, 0);

    for (folder = ngx_queues_spool->folders; folder; folder = folder->next) {
        if (ngx_queues_spool_add_replays(survey, folder->state) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    /* this worker may replace one that has crashed */

    for (i = 0; i < orphans->n; i++) {
        if (ngx_queues_spool_add_replays(survey, &orphans->states[i]) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}
