
/* The check-ins of workers: see redis/schedules/workers.lua. */

#ifndef _NGX_QUEUES_STORE_WORKER_H_INCLUDED_
#define _NGX_QUEUES_STORE_WORKER_H_INCLUDED_


#include "ngx_queues_store_schedule.h"


typedef struct {
    ngx_str_t                  id;
    ngx_str_t                  name;
    int64_t                    concurrency;
    int64_t                    running;
    int64_t                    first_seen;    /* these two only in a list */
    int64_t                    last_seen;
} ngx_queues_store_worker_t;


typedef struct {
    ngx_str_t                  ref;
    ngx_str_t                  state;
    ngx_queues_store_worker_t  worker;
    ngx_uint_t                 has_schedules;
    ngx_queues_list_t          entries;
    ngx_str_t                  nulls;         /* see redis/lib/nulls.lua */
} ngx_queues_store_check_in_t;


typedef struct {
    ngx_uint_t                 is_listed;
    ngx_uint_t                 schedules_changed;
} ngx_queues_store_checked_in_t;


typedef struct {
    ngx_queues_list_t          workers;
} ngx_queues_store_workers_t;


#pragma GCC visibility push(hidden)


/* The reply is an ngx_queues_store_checked_in_t. */
ngx_queues_store_declare(ngx_queues_store_worker_check_in,
    ngx_queues_store_check_in_t);

/* Takes a queue's ref.  The reply is an ngx_queues_store_workers_t. */
ngx_queues_store_declare(ngx_queues_store_worker_list, ngx_str_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_WORKER_H_INCLUDED_ */
