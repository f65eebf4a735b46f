
/*
 * Which projects there are: a sorted set in Redis, where each worker notes those
 * that it has used.  Metrics go through it.
 */

#include "ngx_queues_store_batch.h"
#include "ngx_queues_store_maintain.h"


/* ms; 3 times of it are to end before one is forgotten: known_forget */
#define NGX_QUEUES_STORE_KNOWN_AGAIN  300000


static ngx_queues_store_batch_t  ngx_queues_store_knowing;
static ngx_queues_store_batch_t  ngx_queues_store_known_standby;


static const ngx_queues_function_t  ngx_queues_store_known_note_function = {
    .name = "known_note",
    .args = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_batch_args_t, projects, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_batch_row_t, root, TEXT))))
};


static void
ngx_queues_store_known_row(ngx_queue_t *q, ngx_queues_store_batch_row_t *row)
{
    ngx_queues_store_listing_t  *listing;

    listing = ngx_queue_data(q, ngx_queues_store_listing_t, queue);

    row->root = *listing->root;
    listing->sent = ngx_current_msec;
}


static void
ngx_queues_store_known_told(ngx_queue_t *q)
{
    ngx_queues_store_listing_t  *listing;

    listing = ngx_queue_data(q, ngx_queues_store_listing_t, queue);

    listing->pending = 0;
}


static void
ngx_queues_store_known_failed(const char *reason)
{
    ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                  "could not register projects for metrics: %s (metrics omit "
                  "new projects until a retry succeeds)", reason);
}


static ngx_queues_store_batch_kind_t  ngx_queues_store_known_kind = {
    &ngx_queues_store_known_note_function,
    ngx_string(NGX_QUEUES_STORE_KNOWN),
    0,
    ngx_queues_store_known_row,
    ngx_queues_store_known_told,
    ngx_queues_store_known_failed
};


void
ngx_queues_store_known_init(ngx_cycle_t *cycle)
{
    static ngx_queues_store_batch_kind_t  standby;

    standby = ngx_queues_store_known_kind;
    ngx_str_set(&standby.key, NGX_QUEUES_STORE_KNOWN_STANDBY);

    ngx_queues_store_batch_init(&ngx_queues_store_known_standby, &standby,
                                cycle);
    ngx_queues_store_batch_init(&ngx_queues_store_knowing,
                                &ngx_queues_store_known_kind, cycle);
}


void
ngx_queues_store_known_exit(void)
{
    ngx_queues_store_batch_exit(&ngx_queues_store_knowing);
    ngx_queues_store_batch_exit(&ngx_queues_store_known_standby);
}


static void
ngx_queues_store_known_add(ngx_queues_store_batch_t *batch,
    ngx_queues_store_listing_t *listing, ngx_str_t *root)
{
    if (listing->pending
        || (listing->root
            && ngx_current_msec - listing->sent < NGX_QUEUES_STORE_KNOWN_AGAIN))
    {
        return;
    }

    listing->root = root;
    listing->pending = 1;
    ngx_queue_insert_tail(&batch->urgent, &listing->queue);

    ngx_queues_store_batch_next(batch);
}


void
ngx_queues_store_known_note(ngx_queues_store_project_t *p)
{
    ngx_queues_store_known_add(&ngx_queues_store_knowing, &p->known, &p->root);

    if (ngx_queues_redis_sharded()) {
        ngx_queues_store_known_add(&ngx_queues_store_known_standby, &p->standby,
                                   &p->root);
    }
}


void
ngx_queues_store_known_scraped(ngx_str_t *root)
{
    ngx_queues_store_project_t  *p;

    p = ngx_queues_redis_sharded() ? ngx_queues_store_project_get(root) : NULL;

    if (p) {
        ngx_queues_store_known_note(p);
    }
}
