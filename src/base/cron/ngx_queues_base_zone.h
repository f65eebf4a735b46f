
/*
 * A time zone as a table of UTC offsets.  All times are in seconds.
 * localtime_r() does not fit: it has one zone per process, and reads files.
 */

#ifndef _NGX_QUEUES_BASE_ZONE_H_INCLUDED_
#define _NGX_QUEUES_BASE_ZONE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_BASE_ZONE_PERIODS  320     /* four changes a year */

/* 2025 to 2099; fixed, so that a node with a wrong clock gets the same table */
#define NGX_QUEUES_BASE_ZONE_FROM     1735689600
#define NGX_QUEUES_BASE_ZONE_UNTIL    4102444800


typedef struct {
    int64_t                   start;          /* Unix time */
    int64_t                   offset;         /* local time minus UTC */
} ngx_queues_base_period_t;


/* The first period starts at 0, and the last one never ends. */
typedef struct {
    ngx_uint_t                changes;        /* the last period's index */
    ngx_queues_base_period_t *periods;
} ngx_queues_base_zone_t;


#pragma GCC visibility push(hidden)


/*
 * zone->periods must have space for NGX_QUEUES_BASE_ZONE_PERIODS.  NGX_ERROR if
 * the file is malformed or the zone has too many changes.
 */
ngx_int_t ngx_queues_base_zone_parse(ngx_queues_base_zone_t *zone,
    const ngx_str_t *file);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_ZONE_H_INCLUDED_ */
