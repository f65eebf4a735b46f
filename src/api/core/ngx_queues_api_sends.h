
/*
 * Counts accepted and rejected sends for the problems of their resource.  Each
 * request counts once, and other operations are ignored.
 */

#ifndef _NGX_QUEUES_API_SENDS_H_INCLUDED_
#define _NGX_QUEUES_API_SENDS_H_INCLUDED_


#include "ngx_queues_api.h"


#pragma GCC visibility push(hidden)


/* The limit that has made a call fail, or NGX_QUEUES_CAUSE_OTHER. */
ngx_queues_cause_e ngx_queues_api_send_cause(ngx_queues_store_result_t *result);

void ngx_queues_api_send_accepted(ngx_queues_api_t *api);

/* Counts an error response. */
void ngx_queues_api_send_failed(ngx_queues_api_t *api,
    ngx_queues_api_told_t *told);

/*
 * Call this before the response if that does not name the cause.  Returns as
 * ngx_queues_traffic_fail().
 */
ngx_uint_t ngx_queues_api_send_rejected(ngx_queues_api_t *api,
    ngx_uint_t status, ngx_queues_cause_e cause, ngx_str_t *message);

/*
 * Call this before a request with this error goes to a fallback location, whose
 * outcome then counts instead.  NGX_ERROR when out of memory.
 */
ngx_int_t ngx_queues_api_send_passed_on(ngx_queues_api_t *api,
    ngx_uint_t status, ngx_str_t *location);

/* Counts the result of a schedule's run, which has no request. */
void ngx_queues_api_send_scheduled(ngx_queues_conf_main_t *qmcf, ngx_str_t *ref,
    ngx_queues_store_result_t *result);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SENDS_H_INCLUDED_ */
