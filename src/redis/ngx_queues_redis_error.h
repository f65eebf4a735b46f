
/*
 * Error replies of Redis and what they mean.
 */

#ifndef _NGX_QUEUES_REDIS_ERROR_H_INCLUDED_
#define _NGX_QUEUES_REDIS_ERROR_H_INCLUDED_


#include "ngx_queues_redis.h"


#pragma GCC visibility push(hidden)

/* Where the error is our function's own, str is left with "CODE text". */
ngx_queues_redis_result_e ngx_queues_redis_error_parse(ngx_str_t *str);

/* The reason to log for a failed command, with the texts for NOPERM and ERR. */
const char *ngx_queues_redis_error_explain(ngx_queues_redis_reply_t *reply,
    const char *denied, const char *unsupported);

/* Logs the cause of rc, the error as Redis sent it, and then the fix. */
void ngx_queues_redis_error_log(ngx_uint_t level, ngx_log_t *log,
    ngx_queues_redis_result_e rc, ngx_str_t *error);

/* This Redis is not the primary, or not any more: look for it again. */
ngx_uint_t ngx_queues_redis_error_moved_on(ngx_queues_redis_result_e rc);

ngx_uint_t ngx_queues_redis_error_no_function(ngx_str_t *str);
ngx_uint_t ngx_queues_redis_error_loaded(ngx_str_t *str);
ngx_uint_t ngx_queues_redis_error_unknown(ngx_str_t *str);
ngx_uint_t ngx_queues_redis_error_unavailable(ngx_str_t *str);
ngx_uint_t ngx_queues_redis_error_permanent(ngx_str_t *str);
ngx_uint_t ngx_queues_redis_error_of_ping(ngx_str_t *str);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_ERROR_H_INCLUDED_ */
