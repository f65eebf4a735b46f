
/*
 * Periodic inspection of the Redis server over the command connection.  Every
 * command used here is optional: no request depends on its result.
 */

#ifndef _NGX_QUEUES_REDIS_INSPECT_H_INCLUDED_
#define _NGX_QUEUES_REDIS_INSPECT_H_INCLUDED_


#include "ngx_queues_redis_link.h"


typedef struct {
    ngx_event_t                timer;
    ngx_msec_t                 interval;
    ngx_int_t                  known;       /* maxmemory-policy was read */
    ngx_int_t                  evicts;
} ngx_queues_redis_inspect_t;


typedef struct {
    /* state of the pass in progress */
    ngx_queues_redis_reply_t  *libraries;
    ngx_str_t                  candidate;   /* points into libraries */

    /*
     * Checksums of the names that this worker has removed.  A library that
     * comes back may have a user that CLIENT LIST does not show, so it stays.
     */
    ngx_array_t               *removed;
} ngx_queues_redis_cleanup_t;


#pragma GCC visibility push(hidden)

/* Called when the connection becomes ready, and when it is lost. */
void ngx_queues_redis_inspect_start(ngx_queues_redis_link_t *l);
void ngx_queues_redis_inspect_stop(ngx_queues_redis_link_t *l);

/* Removes a function library of another version if no node uses it. */
void ngx_queues_redis_cleanup_start(ngx_queues_redis_link_t *l);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_INSPECT_H_INCLUDED_ */
