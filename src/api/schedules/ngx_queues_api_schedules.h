
/*
 * Schedules: messages that nginx sends at fixed times.  queues_schedule declares
 * one, and the API stores them as entries of the queue setting "schedules".
 */

#ifndef _NGX_QUEUES_API_SCHEDULES_H_INCLUDED_
#define _NGX_QUEUES_API_SCHEDULES_H_INCLUDED_


#include "../declared/ngx_queues_api_declared.h"
#include "../../base/cron/ngx_queues_base_cron.h"
#include "../../conf/ngx_queues_conf_time_zone.h"
#include "../../store/queue/ngx_queues_store_schedule.h"


/* seconds */
#define NGX_QUEUES_API_EVERY_MAX     604800
#define NGX_QUEUES_API_CATCH_UP_MAX  31536000

/* far more than a timer, a reload or a reconnect delays a punctual run */
#define NGX_QUEUES_API_CATCH_UP_MIN  10


/* offers the runs of a schedule of either kind */
typedef struct {
    ngx_queues_base_cron_t       cron;
    ngx_str_t                    label;          /* for the log */

    /* the next call; its attributes hold the run's time at scheduled_for */
    ngx_queues_store_offer_t     call;
    u_char                      *scheduled_for;

    unsigned                     logged_clock:1;
} ngx_queues_api_runner_t;


/* an element of qmcf->schedules, in the order of the directives */
typedef struct {
    ngx_queues_api_runner_t      runner;
    ngx_queues_api_declared_t   *declared;
    ngx_queues_api_address_t     address;
    int64_t                      priority;

    ngx_event_t                  timer;
    int64_t                      redis_ms;       /* Redis's last known time */
    ngx_msec_t                   redis_seen;     /* when it was reported */
    ngx_msec_t                   backoff;
    int64_t                      logged_run;     /* last failed run, or -1 */
    unsigned                     logged_clash:1;
} ngx_queues_api_schedule_t;


#define ngx_queues_api_is_schedule_of(schedule, project_root, queue_name)     \
    (ngx_queues_same_name(&(schedule)->address.names[2], queue_name)          \
     && ngx_queues_same_name(&(schedule)->address.root, project_root))


#pragma GCC visibility push(hidden)


char *ngx_queues_api_schedule_declare(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);

/* Links the schedules to their queues, after all directives have been read. */
ngx_int_t ngx_queues_api_schedules_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

void ngx_queues_api_schedules_start(ngx_cycle_t *cycle,
    ngx_queues_conf_main_t *qmcf);

/* The schedule of that name that this node declares for the queue, or NULL. */
ngx_queues_api_schedule_t *ngx_queues_api_schedule_declared(
    ngx_queues_conf_main_t *qmcf, ngx_str_t *root, ngx_str_t *queue_name,
    ngx_str_t *name);


/* Sets the timing and the default body of a new definition. */
void ngx_queues_api_schedule_complete(ngx_queues_schedule_entry_t *entry);

/* NGX_DECLINED if this node lacks the time zone or rejects the expression. */
ngx_int_t ngx_queues_api_schedule_compile(ngx_queues_conf_main_t *qmcf,
    ngx_queues_schedule_entry_t *entry, ngx_queues_base_cron_t *cron);

/* Encodes the message of call.entry.  A run only overwrites its time. */
ngx_int_t ngx_queues_api_runner_init(ngx_queues_api_runner_t *runner,
    ngx_pool_t *pool, ngx_uint_t is_fifo);

/* Offers the latest run after call.after, or only checks if none is due. */
ngx_int_t ngx_queues_api_runner_offer(ngx_queues_api_runner_t *runner,
    ngx_str_t *root, int64_t now, ngx_queues_store_done_pt done, void *data);

/* Log and count the result of an offer. */
void ngx_queues_api_runner_report(ngx_queues_api_runner_t *runner,
    ngx_queues_store_run_reply_t *reply);
void ngx_queues_api_runner_failed(ngx_queues_api_runner_t *runner,
    ngx_queues_store_result_t *result);

/* Raises the finding schedule_ignored. */
void ngx_queues_api_runner_ignored(ngx_queues_api_runner_t *runner,
    const char *cause);


void ngx_queues_api_entries_start(ngx_queues_conf_main_t *qmcf);

/* The members of ngx_queues_api_scheduler_t. */
ngx_int_t ngx_queues_api_entries_read(ngx_queues_api_input_t *in, void *member);
ngx_int_t ngx_queues_api_entries_admit(ngx_queues_api_t *api,
    ngx_queues_list_t *entries, ngx_str_t *queue_name);
void ngx_queues_api_entries_changed(ngx_str_t *root);
void ngx_queues_api_schedules_respond(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out, ngx_queues_store_queue_t *queue);
void ngx_queues_api_schedules_list(ngx_queues_api_t *api,
    ngx_queues_json_t *out, ngx_queues_store_queue_t *queues, ngx_uint_t n,
    ngx_queues_api_start_pt next);
void ngx_queues_api_entries_reject(ngx_queues_api_t *api,
    ngx_queues_list_t *entries, ngx_str_t error);
void ngx_queues_api_schedules_run_now(ngx_queues_api_t *api);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SCHEDULES_H_INCLUDED_ */
