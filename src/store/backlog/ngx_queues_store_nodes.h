
/*
 * Proves that all nodes share the backlog directory, and that no other deployment
 * uses it.  Each node keeps a token in the directory and in Redis, and
 * redis/maintenance/nodes.lua compares the two sets.
 */

#ifndef _NGX_QUEUES_STORE_NODES_H_INCLUDED_
#define _NGX_QUEUES_STORE_NODES_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


typedef enum {
    NGX_QUEUES_NODES_COMPARE = 0,
    NGX_QUEUES_NODES_RENEW,         /* writes this node's token first */
    NGX_QUEUES_NODES_ADOPT          /* drops the tokens that stand in the way */
} ngx_queues_nodes_action_e;


typedef struct {
    const char  *problem;       /* NULL, or why nothing could be compared */
    uint64_t     unseen;        /* nodes whose writes have not been seen here */
    uint64_t     foreign;       /* nodes that Redis does not know */
    uint64_t     dropped;       /* tokens, by NGX_QUEUES_NODES_ADOPT */
    ngx_uint_t   is_unshared;   /* nodes have been unseen for over a minute */
    ngx_uint_t   may_remove;    /* folders */
} ngx_queues_nodes_verdict_t;


/* Called once, and never before the function that was given it has returned. */
typedef void (*ngx_queues_nodes_done_pt)(void *data,
    const ngx_queues_nodes_verdict_t *verdict);


#pragma GCC visibility push(hidden)


/* done may be NULL.  After NGX_ERROR, which means no memory, it is not called. */
ngx_int_t ngx_queues_nodes_compare(ngx_queues_nodes_action_e action,
    ngx_queues_nodes_done_pt done, void *data);

/* From now on, this node keeps a token even if it writes no files. */
void ngx_queues_nodes_join(void);

/* Whether Redis has this node's token, and the token is in the directory. */
ngx_uint_t ngx_queues_nodes_is_announced(void);

/* Renews the token, if this node keeps one.  One worker calls it every 5 s. */
void ngx_queues_nodes_tick(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_NODES_H_INCLUDED_ */
