
/*
 * A message's delay is in seconds.  From NGX_QUEUES_API_ABSOLUTE on, it is a
 * Unix time in ms, which Redis compares with its own clock.  If it has
 * NGX_QUEUES_API_OPTIONAL added, Redis ignores it if the retention is too short.
 */

#ifndef _NGX_QUEUES_API_SCHEDULE_H_INCLUDED_
#define _NGX_QUEUES_API_SCHEDULE_H_INCLUDED_


#include "ngx_queues_api_queues.h"


#define NGX_QUEUES_API_OPTIONAL   INT64_C(100000000000)
#define NGX_QUEUES_API_ABSOLUTE   INT64_C(1000000000000)
#define NGX_QUEUES_API_DELAY_MAX  NGX_QUEUES_STORE_RETENTION_MAX

#define ngx_queues_api_delay_field(delay)                                     \
    ((delay) >= NGX_QUEUES_API_ABSOLUTE ? "deliverAt" : "delaySeconds")


#pragma GCC visibility push(hidden)


/* Rejects the field if the message already has a delay. */
ngx_int_t ngx_queues_api_read_deliver_at(ngx_queues_api_input_t *in,
    int64_t *delay);

/* Accepts a time in nginx's syntax, or an RFC 3339 timestamp. */
ngx_int_t ngx_queues_api_parse_delay(ngx_str_t *text, int64_t *delay);

/* The shortest retention that allows this delay, in seconds. */
int64_t ngx_queues_api_retention_needed(int64_t delay);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SCHEDULE_H_INCLUDED_ */
