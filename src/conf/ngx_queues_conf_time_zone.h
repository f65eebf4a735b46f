
#ifndef _NGX_QUEUES_CONF_TIME_ZONE_H_INCLUDED_
#define _NGX_QUEUES_CONF_TIME_ZONE_H_INCLUDED_


#include "ngx_queues_conf.h"
#include "../base/cron/ngx_queues_base_zone.h"


#pragma GCC visibility push(hidden)


/* Loads the database, unless that has been done.  It may be empty. */
ngx_int_t ngx_queues_conf_load_time_zones(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/* The zone with this IANA name, or NULL. */
const ngx_queues_base_zone_t *ngx_queues_conf_find_time_zone(
    ngx_queues_conf_main_t *qmcf, ngx_str_t *name);

/* Both of these, for a directive.  Logs the cause of a failure. */
const ngx_queues_base_zone_t *ngx_queues_conf_time_zone(ngx_conf_t *cf,
    ngx_str_t *name);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_CONF_TIME_ZONE_H_INCLUDED_ */
