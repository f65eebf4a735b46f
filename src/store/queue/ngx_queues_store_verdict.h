
/* A queue's problems: the record of redis/problems/verdict.lua. */

#ifndef _NGX_QUEUES_STORE_VERDICT_H_INCLUDED_
#define _NGX_QUEUES_STORE_VERDICT_H_INCLUDED_


#include "../core/ngx_queues_store_function.h"


typedef enum {
    NGX_QUEUES_SEVERITY_ERROR = 0,
    NGX_QUEUES_SEVERITY_WARNING,
    NGX_QUEUES_SEVERITY_INFO,
    NGX_QUEUES_NSEVERITIES
} ngx_queues_severity_e;


typedef struct {
    ngx_str_t          code;
    ngx_str_t          title;
    uint64_t           severity;
    uint64_t           order;
    ngx_str_t          scope;
    ngx_str_t          message;
    ngx_str_t          advice;
    ngx_uint_t         is_minor;
} ngx_queues_store_problem_t;


typedef struct {
    ngx_str_t          queue_id;
    ngx_str_t          topic;           /* of a Pub/Sub subscription */
    ngx_uint_t         is_pushed;
    int64_t            last_expired;    /* seconds, 0: never */
    ngx_uint_t         has_trend;
    int64_t            trend;           /* the backlog's change in 10 minutes */
    ngx_queues_list_t  problems;
} ngx_queues_store_verdict_t;


#pragma GCC visibility push(hidden)

extern const ngx_queues_column_t  ngx_queues_store_verdict_columns[];

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_VERDICT_H_INCLUDED_ */
