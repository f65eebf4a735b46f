
/*
 * A search by id can read a whole backlog.  Its first step runs immediately.
 * After that, the searches of a project take turns, so that any number of them
 * delays the worker's other calls by only one step.
 */

#include "ngx_queues_api_search.h"


#define ngx_queues_api_search_of(q)                                           \
    ngx_queue_data(q, ngx_queues_api_search_t, queue)


static void ngx_queues_api_search_done(void *data,
    ngx_queues_store_result_t *result);


static ngx_queue_t  ngx_queues_api_searches_waiting = {
    &ngx_queues_api_searches_waiting, &ngx_queues_api_searches_waiting
};

static ngx_queue_t  ngx_queues_api_searches_running = {
    &ngx_queues_api_searches_running, &ngx_queues_api_searches_running
};


static ngx_uint_t
ngx_queues_api_search_running(ngx_str_t *root)
{
    ngx_str_t    *other;
    ngx_queue_t  *q, *running;

    running = &ngx_queues_api_searches_running;

    for (q = ngx_queue_head(running); q != running; q = ngx_queue_next(q)) {
        other = &(ngx_queues_api_search_of(q))->api->root;

        if (ngx_memn2cmp(other->data, root->data, other->len, root->len) == 0) {
            return 1;
        }
    }

    return 0;
}


static ngx_int_t
ngx_queues_api_search_call(ngx_queues_api_search_t *search)
{
    ngx_int_t          rc;
    ngx_queues_api_t  *api;

    api = search->api;

    ngx_queue_init(&search->queue);

    rc = ngx_queues_store_lookup(&api->root, &api->ref, &search->lookup,
                                 ngx_queues_api_search_done, search);

    ngx_queues_api_started(api, rc);

    return rc;
}


static void
ngx_queues_api_search_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_search_t *search = data;

    ngx_queue_t       *q, *next, *waiting;
    ngx_queues_api_t  *api;

    ngx_queue_remove(&search->queue);

    /* may add this search to the waiting ones, or free it */

    ngx_queues_api_done_any(search->api, result);

    waiting = &ngx_queues_api_searches_waiting;

    for (q = ngx_queue_head(waiting); q != waiting; q = next) {
        next = ngx_queue_next(q);
        search = ngx_queues_api_search_of(q);
        api = search->api;

        if (ngx_queues_api_search_running(&api->root)) {
            continue;
        }

        ngx_queue_remove(q);

        if (!ngx_queues_api_abandoned(api)
            && ngx_queues_api_search_call(search) == NGX_OK)
        {
            ngx_queue_insert_tail(&ngx_queues_api_searches_running, q);
        }

        ngx_queues_http_op_release(api->op);
    }
}


void
ngx_queues_api_search_step(ngx_queues_api_t *api,
    ngx_queues_api_search_t *search)
{
    if (search->api == NULL) {
        search->api = api;
        (void) ngx_queues_api_search_call(search);
        return;
    }

    ngx_queues_http_op_hold(api->op);
    ngx_queue_insert_tail(&ngx_queues_api_searches_waiting, &search->queue);
}
