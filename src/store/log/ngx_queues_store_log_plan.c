
#include "ngx_queues_store_log_call.h"


/*
 * Links the items of each partition.  One whose id another one of them has is
 * not sent: it is linked to those that repeat, and has its first one's number
 * in the place of its offset.
 */

ngx_int_t
ngx_queues_store_log_push_plan(ngx_queues_store_call_t *call,
    ngx_queues_store_log_push_t *push)
{
    ngx_uint_t                     i, n, queue, lane, first, changed;
    ngx_queues_store_log_set_t    *set;
    ngx_queues_store_log_item_t   *items;
    ngx_queues_store_log_work_t   *work;
    ngx_queues_store_log_table_t   table;

    n = push->nitems;
    items = push->items;
    work = call->context;

    work->push = *push;
    work->queues = ngx_palloc(call->pool, n * sizeof(ngx_uint_t));
    work->lanes = ngx_pcalloc(call->pool,
                              n * sizeof(ngx_queues_store_log_set_t));

    if (work->queues == NULL || work->lanes == NULL
        || ngx_queues_store_log_table_init(&table, work->scratch, n) != NGX_OK)
    {
        return NGX_ERROR;
    }

    queue = 0;
    lane = 0;

    for (i = 0; i < n; i++) {

        /* the one before is most often of the same partition */

        changed = (i == 0
                   || !ngx_queues_text_equal(&items[i].queue,
                                             &items[i - 1].queue));
        if (changed) {
            queue = ngx_queues_store_log_table_add(&table, 0, 0,
                                                   &items[i].queue,
                                                   work->nqueues);
            if (queue == work->nqueues) {
                work->queues[work->nqueues++] = i;
            }
        }

        if (changed
            || !ngx_queues_text_equal(&items[i].lane, &items[i - 1].lane))
        {
            lane = ngx_queues_store_log_table_add(&table, 1, queue,
                                                  &items[i].lane, work->nlanes);
            if (lane == work->nlanes) {
                work->lanes[work->nlanes++].queue = queue;
            }
        }

        first = ngx_queues_store_log_table_add(&table, 2, lane, &items[i].id,
                                               i);

        if (first != i) {
            items[i].offset = first;
            items[i].next = work->repeated;
            work->repeated = i;
            continue;
        }

        set = &work->lanes[lane];

        if (set->n) {
            items[set->last].next = i;
        }

        ngx_queues_store_log_append(set, i);
    }

    return NGX_OK;
}
