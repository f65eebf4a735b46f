
/* Runs the steps of searches by message id.  For src/api/queues only. */

#ifndef _NGX_QUEUES_API_SEARCH_H_INCLUDED_
#define _NGX_QUEUES_API_SEARCH_H_INCLUDED_


#include "ngx_queues_api_queues.h"
#include "../../store/queue/ngx_queues_store_lookup.h"


/* starts zeroed, in the operation's pool */
typedef struct {
    ngx_queues_store_lookup_t   lookup;
    ngx_queues_api_t           *api;        /* NULL before the first step */
    ngx_queue_t                 queue;
} ngx_queues_api_search_t;


#pragma GCC visibility push(hidden)

/* Runs one step and passes its result, or its error, to api->reply. */
void ngx_queues_api_search_step(ngx_queues_api_t *api,
    ngx_queues_api_search_t *search);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SEARCH_H_INCLUDED_ */
