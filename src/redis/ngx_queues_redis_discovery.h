
/* Finding the primaries: from the nodes of a cluster, or from sentinels. */

#ifndef _NGX_QUEUES_REDIS_DISCOVERY_H_INCLUDED_
#define _NGX_QUEUES_REDIS_DISCOVERY_H_INCLUDED_


#include "ngx_queues_redis_shard.h"


typedef struct {
    ngx_str_t     host;
    in_port_t     port;
    ngx_msec_t    announced;
} ngx_queues_redis_endpoint_t;


/* What differs between the modes.  The argument is the discovery connection. */

typedef struct {
    /* called twice a second; degraded: some slot is not served */
    void        (*check)(ngx_queues_redis_link_t *l, ngx_uint_t degraded);
    void        (*ready)(ngx_queues_redis_link_t *l);
    void        (*lost)(ngx_queues_redis_link_t *l);        /* may be NULL */
} ngx_queues_redis_source_t;


#pragma GCC visibility push(hidden)

/* _discovery.c: one connection that tries the known nodes in turn */
ngx_int_t ngx_queues_redis_discovery_init(ngx_queues_conf_redis_t *conf,
    const ngx_queues_redis_source_t *source);
void ngx_queues_redis_discovery_exit(void);

/* NULL in standalone mode. */
ngx_queues_redis_link_t *ngx_queues_redis_discovery_link(void);

/* Adds a copy of the endpoint to the array, unless it is there. */
ngx_int_t ngx_queues_redis_discovery_remember(ngx_array_t *endpoints,
    ngx_queues_redis_endpoint_t *endpoint);

/* Sets the endpoints to try after the seeds, and takes over their pool. */
void ngx_queues_redis_discovery_learn(ngx_array_t *endpoints);

/* Connects, unless the connection is in use. */
void ngx_queues_redis_discovery_resume(ngx_queues_redis_link_t *l);

/*
 * A query with a time limit, for a connection whose role has the reply handler
 * below.  NGX_DECLINED while the previous query awaits its reply.
 */
ngx_int_t ngx_queues_redis_discovery_query(ngx_queues_redis_link_t *l,
    ngx_str_t *args, ngx_uint_t nargs, ngx_queues_redis_done_pt done);
void ngx_queues_redis_discovery_reply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply);

/* Logs why the reply is of no use, and moves on to the next node. */
void ngx_queues_redis_discovery_reject(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply, const char *reason);

/* Validates an announced address.  An empty host means that of l. */
ngx_int_t ngx_queues_redis_discovery_endpoint(ngx_queues_redis_link_t *l,
    ngx_str_t *host, int64_t port, ngx_queues_redis_endpoint_t *endpoint);

/* _cluster.c */
extern const ngx_queues_redis_source_t  ngx_queues_redis_cluster_source;
/* The next check reads the slot map again. */
void ngx_queues_redis_cluster_expire(void);
void ngx_queues_redis_cluster_moved(ngx_queues_redis_link_t *l,
    ngx_str_t *error);

/* _sentinel.c */
ngx_int_t ngx_queues_redis_sentinel_init(ngx_queues_conf_redis_t *conf);
/* The configuration with the sentinels' credentials. */
ngx_queues_conf_redis_t *ngx_queues_redis_sentinel_conf(void);
/* Queries "SENTINEL subcommand NAME". */
ngx_int_t ngx_queues_redis_sentinel_ask(ngx_queues_redis_link_t *l,
    const char *subcommand, ngx_queues_redis_done_pt done);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_DISCOVERY_H_INCLUDED_ */
