
/*
 * This node's recently failed requests, by resource.  They are in shared
 * memory, so that a rejection costs no Redis call.
 */

#ifndef _NGX_QUEUES_STAT_TRAFFIC_H_INCLUDED_
#define _NGX_QUEUES_STAT_TRAFFIC_H_INCLUDED_


#include "../conf/ngx_queues_conf.h"
#include "../base/health/ngx_queues_base_series.h"


#define NGX_QUEUES_TRAFFIC_PROJECT_MAX  136
#define NGX_QUEUES_TRAFFIC_MESSAGE_MAX  320


typedef enum {
    NGX_QUEUES_TRAFFIC_QUEUE = 0,
    NGX_QUEUES_TRAFFIC_QUEUE_ID,
    NGX_QUEUES_TRAFFIC_UNSIGNED,        /* requests to an inbox */
    NGX_QUEUES_TRAFFIC_TOPIC,
    NGX_QUEUES_TRAFFIC_LOG,
    NGX_QUEUES_TRAFFIC_GATE,
    NGX_QUEUES_TRAFFIC_APPLICATION      /* behind a gate */
} ngx_queues_traffic_kind_e;


typedef struct {
    ngx_queues_traffic_kind_e  kind;
    ngx_str_t                  project;         /* "org/project" */
    ngx_str_t                  name;
} ngx_queues_traffic_key_t;


typedef struct {
    ngx_queues_series_t        series;
    u_char                     project[NGX_QUEUES_TRAFFIC_PROJECT_MAX];
    u_char                     message[NGX_QUEUES_TRAFFIC_MESSAGE_MAX];
} ngx_queues_traffic_t;


#pragma GCC visibility push(hidden)


ngx_int_t ngx_queues_traffic_add_zone(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/* Returns 1 if this failure has made the resource count as failing. */
ngx_uint_t ngx_queues_traffic_fail(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key, ngx_queues_cause_e cause,
    ngx_str_t *message);

void ngx_queues_traffic_succeed(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key);

/* The copy is valid unless the result is QUIET. */
ngx_queues_series_state_e ngx_queues_traffic_read(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key, ngx_queues_traffic_t *copy);

/* Lists the projects that keep rejecting sends for this cause, or NULL. */
u_char *ngx_queues_traffic_rejections(ngx_queues_conf_main_t *qmcf,
    ngx_queues_cause_e cause, u_char *buf, size_t size);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STAT_TRAFFIC_H_INCLUDED_ */
