
/* The health of a push subscription, as all APIs show it. */

#ifndef _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_
#define _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_


#include "ngx_queues_api.h"


#pragma GCC visibility push(hidden)


/* Marks a subscription as failing if no node can resolve its endpoint. */
void ngx_queues_api_subscription_diagnose(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription);

size_t ngx_queues_api_status_length(
    ngx_queues_store_subscription_t *subscription);
u_char *ngx_queues_api_status_print(u_char *p,
    ngx_queues_store_subscription_t *subscription);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_ */
