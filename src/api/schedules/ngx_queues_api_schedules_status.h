
/* The "schedules" of GetQueue, which src/api/declared defines and runs. */

#ifndef _NGX_QUEUES_API_RECURRING_H_INCLUDED_
#define _NGX_QUEUES_API_RECURRING_H_INCLUDED_


#include "ngx_queues_api_queues.h"
#include "../../base/cron/ngx_queues_base_cron.h"
#include "../../store/queue/ngx_queues_store_schedule.h"


/* an element of qmcf->schedules, in the order of the directives */
typedef struct {
    ngx_str_t                root;
    ngx_str_t                queue;          /* its name */
    ngx_str_t                name;
    ngx_queues_base_cron_t   cron;
    void                    *runner;         /* of src/api/declared */
} ngx_queues_api_recurring_t;


#define ngx_queues_api_is_schedule_of(schedule, project_root, queue_name)     \
    (ngx_queues_same_name(&(schedule)->queue, queue_name)                     \
     && ngx_queues_same_name(&(schedule)->root, project_root))


#pragma GCC visibility push(hidden)


/* Adds "schedules" to the open object of the queue, and responds with it. */
void ngx_queues_api_respond_with_schedules(ngx_queues_api_t *api,
    ngx_queues_json_t *out, ngx_str_t *queue_name);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_RECURRING_H_INCLUDED_ */
