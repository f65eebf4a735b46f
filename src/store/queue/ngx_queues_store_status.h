
/* Counts and push health: the rows of redis/maintenance/status.lua. */

#ifndef _NGX_QUEUES_STORE_STATUS_H_INCLUDED_
#define _NGX_QUEUES_STORE_STATUS_H_INCLUDED_


#include "../core/ngx_queues_store_function.h"
#include "../push/ngx_queues_store_push.h"


typedef struct {
    ngx_str_t                        name;   /* empty: deleted or damaged */
    ngx_queues_store_counts_t        counts;
    ngx_queues_store_totals_t        totals;
    ngx_queues_store_subscription_t  push;   /* empty id: there is none */
    ngx_queues_store_verdict_t       verdict;
} ngx_queues_store_status_t;


typedef struct {
    ngx_queues_list_t                queues;
} ngx_queues_store_statuses_t;


#pragma GCC visibility push(hidden)


/* of a ngx_queues_store_status_t */
extern const ngx_queues_column_t  ngx_queues_store_status_columns[];

/*
 * The arguments are up to 100 queue ids, each an ngx_str_t.  The reply has the
 * status of the first ones, at least one.
 */
ngx_queues_store_declare(ngx_queues_store_queue_status,
    ngx_queues_store_statuses_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_STATUS_H_INCLUDED_ */
