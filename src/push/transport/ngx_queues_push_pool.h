
/* What _pool.c and _idle.c share. */

#ifndef _NGX_QUEUES_PUSH_POOL_H_INCLUDED_
#define _NGX_QUEUES_PUSH_POOL_H_INCLUDED_


#include "ngx_queues_push_client.h"


/* the connections whose host and port, or whose address, have the same hash */

typedef struct {
    ngx_queue_t                idle;         /* the newest one is first */
    ngx_queue_t                busy;         /* attempts, also connecting */
    ngx_queue_t                by_address;   /* idle, the newest one first */
} ngx_queues_push_bucket_t;


/* in the connection's pool, also while an attempt uses it */

struct ngx_queues_push_kept_s {
    ngx_queue_t                queue;
    ngx_queue_t                bucket_link;
    ngx_queue_t                address_link;
    ngx_queues_push_bucket_t  *bucket;
    ngx_queue_t               *by_address;
    ngx_connection_t          *connection;
    ngx_str_t                  host;
    ngx_uint_t                 port;
    ngx_sockaddr_t             sockaddr;
    socklen_t                  socklen;
    ngx_msec_t                 opened;
    ngx_msec_t                 idle_since;
    ngx_msec_t                 idle_limit;
    unsigned                   probation;    /* its TCP_USER_TIMEOUT */
};


#pragma GCC visibility push(hidden)


/* _pool.c.  oldest returns NULL if the pool is empty. */
ngx_uint_t ngx_queues_push_pool_is_for(ngx_queues_push_kept_t *kept,
    ngx_str_t *host, ngx_uint_t port);
ngx_uint_t ngx_queues_push_pool_is_old(ngx_queues_push_kept_t *kept);
ngx_queues_push_kept_t *ngx_queues_push_pool_oldest(void);
void ngx_queues_push_pool_close(ngx_queues_push_kept_t *kept);

/*
 * _idle.c.  files is the worker's limit.  expire runs when a connection becomes
 * old, and again at its idle limit.
 */
void ngx_queues_push_idle_init(ngx_cycle_t *cycle, ngx_uint_t files);
void ngx_queues_push_idle_expire(ngx_queues_push_kept_t *kept);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_POOL_H_INCLUDED_ */
