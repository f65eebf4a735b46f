
/* The health of a push subscription or backlog, as all APIs show it. */

#ifndef _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_
#define _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_


#include "ngx_queues_api.h"


#define NGX_QUEUES_API_LAST_EXPIRED_MAX                                       \
    sizeof(",\"lastExpiredAt\":\"2000-01-01T00:00:00.000Z\"")


#pragma GCC visibility push(hidden)


/* If no node delivers a subscription, explains why this one does not. */
void ngx_queues_api_subscription_diagnose(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription);

void ngx_queues_api_status_write(ngx_queues_json_t *out, const char *name,
    ngx_queues_store_subscription_t *subscription);

size_t ngx_queues_api_status_length(
    ngx_queues_store_subscription_t *subscription);
u_char *ngx_queues_api_status_print(u_char *p,
    ngx_queues_store_subscription_t *subscription);

/* Prints a comma and the member "lastExpiredAt", unless the time is 0. */
u_char *ngx_queues_api_last_expired_print(u_char *p, int64_t seconds);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUSH_STATUS_H_INCLUDED_ */
