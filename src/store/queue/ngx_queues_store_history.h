
/* A queue's stored history: see redis/queue/history.lua. */

#ifndef _NGX_QUEUES_STORE_HISTORY_H_INCLUDED_
#define _NGX_QUEUES_STORE_HISTORY_H_INCLUDED_


#include "../core/ngx_queues_store_function.h"


typedef struct {
    ngx_str_t          ref;
    uint64_t           step;        /* 60 or 3600 seconds */
} ngx_queues_store_history_args_t;


typedef struct {
    int64_t            at;          /* Unix seconds */
    uint64_t           sent;
    uint64_t           acknowledged;
    uint64_t           dead_lettered;
    uint64_t           visible;
    uint64_t           in_flight;
    uint64_t           delayed;
    uint64_t           retrying;
    uint64_t           failed_attempts;
} ngx_queues_store_point_t;


typedef struct {
    ngx_queues_list_t  points;
} ngx_queues_store_history_t;


#pragma GCC visibility push(hidden)


/* The reply is an ngx_queues_store_history_t. */
ngx_queues_store_declare(ngx_queues_store_queue_history,
    ngx_queues_store_history_args_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_HISTORY_H_INCLUDED_ */
