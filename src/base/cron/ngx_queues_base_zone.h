
/* A time zone as a table of UTC offsets.  All times are in seconds. */

#ifndef _NGX_QUEUES_BASE_ZONE_H_INCLUDED_
#define _NGX_QUEUES_BASE_ZONE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_BASE_ZONE_PERIODS  320     /* four changes a year */


typedef struct {
    int64_t                   start;          /* Unix time */
    int64_t                   offset;         /* local time minus UTC */
} ngx_queues_base_period_t;


/* The first period starts at 0, and the last one never ends.  Zeroed: UTC. */
typedef struct {
    ngx_uint_t                changes;        /* the last period's index */
    ngx_queues_base_period_t  periods[NGX_QUEUES_BASE_ZONE_PERIODS];
} ngx_queues_base_zone_t;


#pragma GCC visibility push(hidden)


/*
 * Records the offsets of libc's current time zone from 2025 to 2099.  NGX_ERROR
 * if libc fails or the zone has too many changes.
 */
ngx_int_t ngx_queues_base_zone_sample(ngx_queues_base_zone_t *zone);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_ZONE_H_INCLUDED_ */
