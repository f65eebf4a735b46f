
/* The health of a push subscription or backlog, as all APIs show it. */

#ifndef _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_
#define _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_


#include "ngx_queues_api.h"


#pragma GCC visibility push(hidden)


/* If no node delivers a subscription, explains why this one does not. */
void ngx_queues_api_subscription_diagnose(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription);

void ngx_queues_api_status_write(ngx_queues_json_t *out, const char *name,
    ngx_queues_store_subscription_t *subscription);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_ */
