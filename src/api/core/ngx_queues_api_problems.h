
/*
 * What is wrong with a resource: the problems of redis/problems/rules.lua, and
 * those that only nginx knows.  The APIs and the metrics show this one list.
 *
 * A shared problem has its cause in the project, the node or Redis.  The metrics
 * omit it, because it would raise an alert for each queue.  They report the cause
 * once, and the queues whose requests have been rejected.
 */

#ifndef _NGX_QUEUES_API_PROBLEMS_H_INCLUDED_
#define _NGX_QUEUES_API_PROBLEMS_H_INCLUDED_


#include "ngx_queues_api.h"
#include "../../store/gates/ngx_queues_store_gate_calls.h"


#define NGX_QUEUES_API_PROBLEMS_MAX  24


/* The worst first.  The texts last as long as this struct and the verdict. */
typedef struct {
    ngx_uint_t                  nelts;
    ngx_queues_store_problem_t  elts[NGX_QUEUES_API_PROBLEMS_MAX];

    size_t                      used;       /* of the messages */
    u_char                      messages[4 * NGX_QUEUES_TRAFFIC_MESSAGE_MAX];
} ngx_queues_api_problems_t;


typedef struct {
    ngx_str_t                    project;       /* "org/project" */
    ngx_str_t                    root;
    ngx_str_t                    name;          /* empty in the Pub/Sub API */
    ngx_queues_store_totals_t   *totals;
    ngx_queues_store_verdict_t  *verdict;
    ngx_uint_t                   hides_push;    /* for lack of a permission */
    ngx_uint_t                   omits_shared;
} ngx_queues_api_checked_t;


/* Whether nginx.conf uses a queue only for copies. */
typedef ngx_uint_t ngx_queues_api_is_archive_t(ngx_queues_conf_main_t *qmcf,
    ngx_str_t *root, ngx_str_t *name);


#pragma GCC visibility push(hidden)


extern const ngx_str_t  ngx_queues_api_severities[NGX_QUEUES_NSEVERITIES];

/* set by src/api/declared */
extern ngx_queues_api_is_archive_t  *ngx_queues_api_is_archive;


/* also for a Pub/Sub subscription */
void ngx_queues_api_queue_problems(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_checked_t *queue, ngx_queues_api_problems_t *problems);

void ngx_queues_api_gate_problems(ngx_queues_conf_main_t *qmcf,
    ngx_str_t *project, ngx_queues_store_gate_t *gate,
    ngx_queues_api_problems_t *problems);

void ngx_queues_api_problems_write(ngx_queues_json_t *out,
    ngx_queues_api_problems_t *problems);

/* Writes those "problems" of a queue that are about its subscription. */
void ngx_queues_api_push_problems_write(ngx_queues_json_t *out,
    ngx_queues_store_verdict_t *verdict);

/*
 * Adds "problems" and the other members of a verdict to an open object.  name
 * is NULL for a Pub/Sub subscription.
 */
void ngx_queues_api_verdict_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_str_t *name, ngx_queues_store_totals_t *totals,
    ngx_queues_store_verdict_t *verdict);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PROBLEMS_H_INCLUDED_ */
