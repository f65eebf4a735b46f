
#ifndef _NGX_QUEUES_CONF_TIME_ZONE_H_INCLUDED_
#define _NGX_QUEUES_CONF_TIME_ZONE_H_INCLUDED_


#include "../base/cron/ngx_queues_base_zone.h"


#pragma GCC visibility push(hidden)


/* Loads a zone by its IANA name.  Logs the cause of a failure. */
ngx_queues_base_zone_t *ngx_queues_conf_time_zone(ngx_conf_t *cf,
    ngx_str_t *name);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_CONF_TIME_ZONE_H_INCLUDED_ */
