
/* The findings spool_failing, spool_rejected and spool_waiting. */

#include "ngx_queues_store_spool_parts.h"
#include "../backlog/ngx_queues_store_faults.h"



/* ms without a failed write, after which a successful one ends the finding */
#define NGX_QUEUES_SPOOL_QUIET  1000

/* ms since a batch was read, after which Redis counts as its obstacle */
#define NGX_QUEUES_SPOOL_SLOW   1000

/* of the evidence, which leaves room for the number of further folders */
#define NGX_QUEUES_SPOOL_EVIDENCE_MAX  (NGX_QUEUES_STAT_FAULT_MAX - 32)


typedef struct {
    size_t      len;
    ngx_uint_t  omitted;
    u_char      text[NGX_QUEUES_SPOOL_EVIDENCE_MAX];
} ngx_queues_spool_evidence_t;


ngx_uint_t
ngx_queues_spool_is_unusable(void)
{
    return ngx_queues_fault_lasts(NGX_QUEUES_STAT_FAULT_SPOOL_DISK);
}


ngx_uint_t
ngx_queues_spool_is_failing(void)
{
    return ngx_queues_spool_is_unusable()
           || ngx_queues_fault_lasts(NGX_QUEUES_STAT_FAULT_SPOOL_WRITE);
}


void
ngx_queues_spool_report_write(ngx_queues_spool_folder_t *folder, ngx_err_t err)
{
    ngx_queues_stat_fault_e fault = NGX_QUEUES_STAT_FAULT_SPOOL_WRITE;
    uint32_t subject = ngx_crc32_short(folder->name.data, folder->name.len);

    u_char  buf[NGX_QUEUES_SPOOL_ERROR_MAX];

    if (err) {
        ngx_queues_fault_raise(fault, subject, "cannot write to \"%V/%V\" (%s)",
                               &ngx_queues_spool->path, &folder->name,
                               ngx_queues_spool_error(buf, err));

    } else if (ngx_queues_spool_elapsed(ngx_queues_fault(fault)->seen)
               >= NGX_QUEUES_SPOOL_QUIET)
    {
        ngx_queues_fault_clear(fault, subject);
    }
}


static void
ngx_queues_spool_add_evidence(ngx_queues_spool_evidence_t *evidence,
    const char *fmt, ...)
{
    u_char   *p, *last;
    va_list   args;

    last = evidence->text + sizeof(evidence->text);
    p = ngx_slprintf(evidence->text + evidence->len, last, "%s",
                     evidence->len ? ", " : "");

    va_start(args, fmt);
    p = ngx_vslprintf(p, last, fmt, args);
    va_end(args);

    if (p == last && evidence->len) {
        evidence->omitted++;

    } else {
        evidence->len = p - evidence->text;
    }
}


static void
ngx_queues_spool_conclude(ngx_queues_stat_fault_e fault,
    ngx_queues_spool_evidence_t *evidence, ngx_uint_t may_end)
{
    if (evidence->len) {
        ngx_queues_fault_raise(fault, 0,
                               evidence->omitted ? "%*s, and %ui more" : "%*s",
                               evidence->len, evidence->text, evidence->omitted);

    } else if (may_end) {
        ngx_queues_fault_clear(fault, 0);

    } else if (ngx_queues_fault_lasts(fault)) {
        ngx_queues_fault(fault)->seen = ngx_current_msec;
    }
}


static void
ngx_queues_spool_check_replay(ngx_queues_replay_t *replay,
    ngx_queues_spool_evidence_t *failing)
{
    u_char       buf[NGX_QUEUES_SPOOL_ERROR_MAX];
    u_char       path[NGX_QUEUES_SPOOL_PATH_MAX];
    ngx_err_t    err;
    const char  *action;

    action = "use";
    err = ngx_queues_spool_task_hangs(&replay->task) ? NGX_QUEUES_SPOOL_TIMED_OUT
                                                     : replay->failure;

    if (replay->progress->stuck.n) {
        action = "remove replayed files from";
        err = replay->progress->stuck.err;
    }

    if (err) {
        ngx_queues_spool_add_evidence(failing, "cannot %s \"%V/%s\" (%s)",
                action, &ngx_queues_spool->path,
                ngx_queues_spool_path(path, replay->state->name, replay->place),
                ngx_queues_spool_error(buf, err));
    }
}


/* Of a folder's two replays, which are an array. */

static const char *
ngx_queues_spool_obstacle(ngx_queues_replay_t *replays)
{
    ngx_uint_t  i;

    for (i = 0; i < NGX_QUEUES_SPOOL_REPLAYS; i++) {
        if (ngx_queues_spool_task_hangs(&replays[i].task)) {
            return "the disk does not respond";
        }

        if (replays[i].obstacle) {
            return replays[i].obstacle;
        }

        if (replays[i].batch.calls
            && ngx_queues_spool_elapsed(replays[i].task.started)
               >= NGX_QUEUES_SPOOL_SLOW)
        {
            return "Redis does not respond";
        }

        if (replays[i].failure) {
            return "the folder is unusable";
        }
    }

    return "the replay is running";
}


void
ngx_queues_spool_report(ngx_err_t err, ngx_queues_replay_t *replays,
    ngx_uint_t has_responded)
{
    ngx_str_t *path = &ngx_queues_spool->path;

    u_char                        buf[NGX_QUEUES_SPOOL_ERROR_MAX];
    const char                   *obstacle;
    ngx_queues_replay_t          *replay;
    ngx_queues_spool_status_t     status;
    ngx_queues_spool_evidence_t   failing = { .len = 0 };
    ngx_queues_spool_evidence_t   rejected = { .len = 0 };
    ngx_queues_spool_evidence_t   waiting = { .len = 0 };

    if (err) {
        ngx_queues_spool_add_evidence(&failing, "cannot use \"%V\" (%s)", path,
                                      ngx_queues_spool_error(buf, err));
    }

    for (replay = replays; replay; replay = replay->next) {

        if (err == 0) {
            ngx_queues_spool_check_replay(replay, &failing);
        }

        if (replay->place != NGX_QUEUES_SPOOL_NEW) {
            continue;
        }

        ngx_queues_spool_summarize(replay->state, &status);

        if (status.bytes > ngx_queues_spool->max_size - NGX_QUEUES_SPOOL_BLOCK) {
            ngx_queues_spool_add_evidence(&failing,
                                          "\"%V/%V\" has reached max_size",
                                          path, &status.name);
        }

        if (status.rejected) {
            ngx_queues_spool_add_evidence(&rejected,
                                          "\"%V/%V/rejected\" has %L file%s",
                                          path, &status.name, status.rejected,
                                          status.rejected == 1 ? "" : "s");
        }

        if (status.oldest_age >= NGX_QUEUES_SPOOL_LATE) {
            obstacle = ngx_queues_spool_obstacle(replay);

            /* without the advice that follows a cause */

            ngx_queues_spool_add_evidence(&waiting,
                                  "\"%V\" has %L request%s, up to %T s old (%*s)",
                                  &status.name, status.waiting,
                                  status.waiting == 1 ? "" : "s",
                                  status.oldest_age, strcspn(obstacle, ";"),
                                  obstacle);
        }
    }

    ngx_queues_spool_conclude(NGX_QUEUES_STAT_FAULT_SPOOL_DISK, &failing,
                              has_responded);
    ngx_queues_spool_conclude(NGX_QUEUES_STAT_FAULT_SPOOL_REJECTED, &rejected,
                              has_responded);
    ngx_queues_spool_conclude(NGX_QUEUES_STAT_FAULT_SPOOL_WAITING, &waiting,
                              has_responded);
}
