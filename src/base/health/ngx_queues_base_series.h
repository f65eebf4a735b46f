
/*
 * The outcomes of a resource's latest requests.  A series starts with a
 * failure, so working resources need none.
 */

#ifndef _NGX_QUEUES_BASE_SERIES_H_INCLUDED_
#define _NGX_QUEUES_BASE_SERIES_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* seconds for which a failure is reported */
#define NGX_QUEUES_SERIES_RECENT    300

/* seconds without a request after which a series ends */
#define NGX_QUEUES_SERIES_LIFETIME  86400


typedef enum {
    NGX_QUEUES_CAUSE_OTHER = 0,
    NGX_QUEUES_CAUSE_SIGNATURE,
    NGX_QUEUES_CAUSE_CREDENTIAL,
    NGX_QUEUES_CAUSE_PROJECT_FULL,
    NGX_QUEUES_CAUSE_QUEUE_FULL,
    NGX_QUEUES_CAUSE_REDIS_FULL
} ngx_queues_cause_e;


typedef enum {
    NGX_QUEUES_SERIES_QUIET = 0,
    NGX_QUEUES_SERIES_SOME_FAILED,
    NGX_QUEUES_SERIES_FAILING
} ngx_queues_series_state_e;


typedef struct {
    uint64_t            latest;     /* a set bit per failure; bit 0 is last */
    uint64_t            failed;     /* 0: there is no series */
    uint64_t            total;
    time_t              failed_at;  /* this and the cause are of the last one */
    ngx_queues_cause_e  cause;
} ngx_queues_series_t;


#pragma GCC visibility push(hidden)


void ngx_queues_series_fail(ngx_queues_series_t *series,
    ngx_queues_cause_e cause, time_t now);
void ngx_queues_series_succeed(ngx_queues_series_t *series, time_t now);

ngx_queues_series_state_e ngx_queues_series_state(
    const ngx_queues_series_t *series, time_t now);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_SERIES_H_INCLUDED_ */
