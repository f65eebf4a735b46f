
/* Sends the runs of a queues_schedule. */

#ifndef _NGX_QUEUES_API_RUNNER_H_INCLUDED_
#define _NGX_QUEUES_API_RUNNER_H_INCLUDED_


#include "ngx_queues_api_declared.h"
#include "../queues/ngx_queues_api_recurring.h"


typedef struct {
    ngx_queues_api_recurring_t  *schedule;
    ngx_queues_api_declared_t   *declared;
    ngx_queues_api_address_t     address;
    ngx_str_t                    label;          /* for the log */
    ngx_str_t                    time_zone;

    /* the next call; its attributes hold the run's time at scheduled_for */
    ngx_queues_store_offer_t     call;
    u_char                      *scheduled_for;

    ngx_event_t                  timer;
    int64_t                      redis_ms;       /* Redis's last known time */
    ngx_msec_t                   redis_seen;     /* when it was reported */
    ngx_msec_t                   backoff;
    int64_t                      logged_run;     /* last failed run, or -1 */
    unsigned                     logged_clock:1;
} ngx_queues_api_runner_t;


#pragma GCC visibility push(hidden)


char *ngx_queues_api_runner_declare(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);

/* Links the schedules to their queues, after all directives have been read. */
ngx_int_t ngx_queues_api_runners_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

void ngx_queues_api_runners_start(ngx_cycle_t *cycle,
    ngx_queues_conf_main_t *qmcf);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_RUNNER_H_INCLUDED_ */
