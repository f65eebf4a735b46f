
/*
 * The keys that all projects share.  In a cluster, the project list and the
 * push membership each have a standby in the other's slot, so that one shard's
 * outage does not affect every project.  The numbers select those slots.
 *
 * Three slots hold global keys.  Each has a fallback, provided that slots 297
 * and 9570 are not both unavailable:
 *
 *     9570  ngxq:known.  Readers use its copy in slot 297.
 *     1602  ngxq:projects.  Worker 0 of each node maintains every known
 *           project: see ngx_queues_store_registry.c.
 *     297   The members of push.  Workers join a standby list in slot 9570.
 *           Disagreement only unbalances push, because ownership is stored in
 *           the project.
 */

#ifndef _NGX_QUEUES_STORE_GLOBAL_H_INCLUDED_
#define _NGX_QUEUES_STORE_GLOBAL_H_INCLUDED_


#include "../../redis/ngx_queues_redis_status.h"


#define NGX_QUEUES_STORE_KNOWN          "ngxq:{ngxq:known}"        /* 9570 */
#define NGX_QUEUES_STORE_KNOWN_STANDBY  "ngxq:{ngxq:known:23829}"  /* 297 */
#define NGX_QUEUES_STORE_PUSH_STANDBY   "ngxq:{push:27479}"        /* 9570 */


#pragma GCC visibility push(hidden)

/* These return the standby while only it is available. */
ngx_str_t *ngx_queues_store_known_key(void);
ngx_str_t *ngx_queues_store_push_key(void);

ngx_uint_t ngx_queues_store_push_on_standby(void);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_GLOBAL_H_INCLUDED_ */
