
/* push_report: a call that settles deliveries, and stores their reports. */

#ifndef _NGX_QUEUES_STORE_REPORTS_H_INCLUDED_
#define _NGX_QUEUES_STORE_REPORTS_H_INCLUDED_


#include "ngx_queues_store_push.h"
#include "../core/ngx_queues_store_call.h"


#pragma GCC visibility push(hidden)


/*
 * Like ngx_queues_store_start(), but wraps the call's function in push_report.
 * The first member of its context must point to that function.
 */
ngx_int_t ngx_queues_store_start_reporting(ngx_queues_store_call_t *call,
    const void *args, ngx_queues_list_t *reports);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_REPORTS_H_INCLUDED_ */
