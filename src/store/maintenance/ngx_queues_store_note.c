
/*
 * What the registry of projects is told: when each is to be looked after.
 */

#include "ngx_queues_store_batch.h"
#include "ngx_queues_store_maintain.h"
#include "../core/ngx_queues_store_call.h"


#define NGX_QUEUES_STORE_NOTE_GAP  20      /* ms between calls */

#define NGX_QUEUES_STORE_NOTE_RETRY  5000  /* ms, for schedules */


void  (*ngx_queues_store_schedules_due)(ngx_str_t *root, int64_t ms);

static ngx_queues_store_batch_t  ngx_queues_store_note;


static const ngx_queues_function_t  ngx_queues_store_project_note_function = {
    .name = "project_note",
    .args = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_batch_args_t, projects, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_batch_row_t, root, TEXT),
                ngx_queues_column(ngx_queues_store_batch_row_t, delay, TEXT))))
};


static void
ngx_queues_store_note_row(ngx_queue_t *q, ngx_queues_store_batch_row_t *row)
{
    int64_t                      ms;
    ngx_queues_store_project_t  *p;

    p = ngx_queue_data(q, ngx_queues_store_project_t, notes);

    ms = (ngx_msec_int_t) (p->moment - ngx_current_msec);
    ms = p->nothing ? -1 : ngx_max(ms, 0);

    row->root = p->root;
    row->delay.data = row->digits;
    row->delay.len = ngx_sprintf(row->digits, "%L", ms) - row->digits;
}


static void
ngx_queues_store_note_told(ngx_queue_t *q)
{
    ngx_queues_store_project_t  *p;

    p = ngx_queue_data(q, ngx_queues_store_project_t, notes);

    p->noting = 0;
}


static void
ngx_queues_store_note_failed(const char *reason)
{
    ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                  "could not update the maintenance schedule: %s (expiry and "
                  "dead-lettering may be late in idle projects)", reason);
}


static ngx_queues_store_batch_kind_t  ngx_queues_store_note_kind = {
    &ngx_queues_store_project_note_function,
    ngx_string(NGX_QUEUES_STORE_REGISTRY),
    NGX_QUEUES_STORE_NOTE_GAP,
    ngx_queues_store_note_row,
    ngx_queues_store_note_told,
    ngx_queues_store_note_failed
};


void
ngx_queues_store_note_init(ngx_cycle_t *cycle)
{
    ngx_queues_store_batch_init(&ngx_queues_store_note,
                                &ngx_queues_store_note_kind, cycle);
}


void
ngx_queues_store_note_exit(void)
{
    ngx_queues_store_batch_exit(&ngx_queues_store_note);
}


static void
ngx_queues_store_note_put(ngx_queues_store_project_t *p, ngx_queue_t *list)
{
    if (p->noting) {
        ngx_queue_remove(&p->notes);
    }

    p->noting = 1;
    ngx_queue_insert_tail(list, &p->notes);

    ngx_queues_store_batch_next(&ngx_queues_store_note);
}


void
ngx_queues_store_note_now(ngx_queues_store_project_t *p, ngx_msec_t ms)
{
    p->moment = ngx_current_msec + ms;
    p->nothing = 0;

    ngx_queues_store_note_put(p, &ngx_queues_store_note.urgent);
}


void
ngx_queues_store_note_soon(ngx_queues_store_project_t *p, ngx_msec_t ms)
{
    p->moment = ngx_current_msec + ms;
    p->nothing = 0;

    ngx_queues_store_note_put(p, &ngx_queues_store_note.later);
}


void
ngx_queues_store_note_nothing(ngx_queues_store_project_t *p)
{
    p->nothing = 1;

    ngx_queues_store_note_put(p, &ngx_queues_store_note.later);
}


static void
ngx_queues_store_note_schedules_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_str_t *root = data;

    /* a timeout is followed by the call's real end */

    if (rc == NGX_QUEUES_REDIS_TIMEOUT) {
        return;
    }

    if (rc != NGX_QUEUES_REDIS_OK && !ngx_exiting && !ngx_terminate) {
        ngx_queues_store_schedules_due(root, NGX_QUEUES_STORE_NOTE_RETRY);

        if (ngx_queues_store_ready(&ngx_queues_store_note_kind.key)) {
            ngx_queues_store_note_failed(ngx_queues_redis_result_text(rc));
        }
    }

    ngx_free(root);
}


void
ngx_queues_store_note_schedules(ngx_str_t *root, int64_t ms)
{
    ngx_str_t                      *copy;
    ngx_queues_store_batch_row_t    row;
    ngx_queues_store_batch_args_t   args = { { &row, 1 } };

    /* a member that stays costs only one call */

    if (ms < 0 && ngx_queues_redis_blocked(&ngx_queues_store_note_kind.key)) {
        return;
    }

    row.root.len = sizeof(NGX_QUEUES_STORE_SCHEDULED) - 1 + root->len;

    copy = ngx_alloc(sizeof(ngx_str_t) + row.root.len, ngx_cycle->log);
    if (copy == NULL) {
        ngx_queues_store_schedules_due(root, NGX_QUEUES_STORE_NOTE_RETRY);
        return;
    }

    row.root.data = (u_char *) &copy[1];

    copy->len = root->len;
    copy->data = ngx_sprintf(row.root.data, NGX_QUEUES_STORE_SCHEDULED "%V",
                             root)
                 - root->len;

    row.delay.data = row.digits;
    row.delay.len = ngx_sprintf(row.digits, "%L", ms) - row.digits;

    if (ngx_queues_store_invoke_raw(&ngx_queues_store_project_note_function,
                                    &ngx_queues_store_note_kind.key, &args,
                                    ngx_queues_store_note_schedules_done, copy)
        != NGX_OK)
    {
        ngx_free(copy);
        ngx_queues_store_schedules_due(root, NGX_QUEUES_STORE_NOTE_RETRY);
    }
}
