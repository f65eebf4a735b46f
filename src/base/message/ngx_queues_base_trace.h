
/* The header values of W3C Trace Context.  A valid one has no line break. */

#ifndef _NGX_QUEUES_BASE_TRACE_H_INCLUDED_
#define _NGX_QUEUES_BASE_TRACE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#pragma GCC visibility push(hidden)


ngx_uint_t ngx_queues_base_is_traceparent(ngx_str_t *value);

/* 0 also for a list without members. */
ngx_uint_t ngx_queues_base_is_tracestate(ngx_str_t *value);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_TRACE_H_INCLUDED_ */
