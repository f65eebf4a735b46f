
/* queues_rate_limit, as the APIs apply it. */

#ifndef _NGX_QUEUES_API_LIMIT_H_INCLUDED_
#define _NGX_QUEUES_API_LIMIT_H_INCLUDED_


#include "ngx_queues_api.h"


/* queues_rate_limit applies its rates to each of these separately */
typedef enum {
    NGX_QUEUES_API_MAIN_BUCKETS = 0,
    NGX_QUEUES_API_ACK_BUCKETS
} ngx_queues_api_buckets_e;


#pragma GCC visibility push(hidden)

/*
 * Counts a call that is permitted against queues_rate_limit.  NGX_DECLINED with
 * api->error set where it is over a limit.
 * The route decides whether and in which buckets it counts.
 */
ngx_int_t ngx_queues_api_limit(ngx_queues_api_t *api);

/* The same in the given buckets, whatever the route. */
ngx_int_t ngx_queues_api_limit_in(ngx_queues_api_t *api,
    ngx_queues_api_buckets_e set);

/*
 * Tells the limit the id of the call's queue, which may be spelled otherwise
 * in its path.  Every done that gets to know the id calls it, also where the
 * client has gone.
 */
void ngx_queues_api_limit_learn(ngx_queues_api_t *api, uint64_t queue);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_LIMIT_H_INCLUDED_ */
