
/* Fencing, the wait for replicas, and loss detection. */

#ifndef _NGX_QUEUES_REDIS_DURABILITY_H_INCLUDED_
#define _NGX_QUEUES_REDIS_DURABILITY_H_INCLUDED_


#include "../ngx_queues_redis.h"


#pragma GCC visibility push(hidden)

extern const ngx_queues_redis_durability_t  ngx_queues_redis_durability;

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_DURABILITY_H_INCLUDED_ */
