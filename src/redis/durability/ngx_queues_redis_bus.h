
/*
 * Finds the primaries of a cluster that hear a shard's primary.  The worker
 * publishes a probe there, and has subscribed on the others.  The probe goes
 * straight to each node over the cluster bus.  A node that receives it raises
 * no new suspicion for a node timeout, but keeps a FAIL flag that it has set.
 */

#ifndef _NGX_QUEUES_REDIS_BUS_H_INCLUDED_
#define _NGX_QUEUES_REDIS_BUS_H_INCLUDED_


#include "../ngx_queues_redis_shard.h"


/* the last probe that a witness has passed on */

typedef struct {
    ngx_uint_t                 witness;     /* its id; 0: none */
    ngx_msec_t                 sent;
} ngx_queues_redis_heard_t;


typedef struct {
    ngx_uint_t                 id;          /* unique in this worker */
    ngx_uint_t                 index;       /* unique among the open shards */
    ngx_array_t                heard;       /* by the witness's index */

    ngx_msec_t                 published;   /* the last probe */
    ngx_msec_t                 asked;       /* the last SUBSCRIBE */

    unsigned                   publishing:1;
    unsigned                   repeat:1;    /* for a new subscription */
    unsigned                   subscribing:1;
    unsigned                   subscribed:1;

    /* A proxy can reject what the ACL allows.  Only a success clears these. */
    unsigned                   rejects_publish:1;
    unsigned                   rejects_subscribe:1;

    unsigned                   paused:1;    /* until the next inspection */
} ngx_queues_redis_bus_t;


#define ngx_queues_redis_bus_rejected(bus)                                    \
    ((bus)->rejects_publish || (bus)->rejects_subscribe)


#pragma GCC visibility push(hidden)

ngx_int_t ngx_queues_redis_bus_open(ngx_queues_redis_shard_t *shard);

/* Whether the configuration and the number of primaries call for probes. */
ngx_uint_t ngx_queues_redis_bus_applies(void);
/* Whether the shard needs them now, or will when a known replica fails. */
ngx_uint_t ngx_queues_redis_bus_needed(ngx_queues_redis_shard_t *shard);

/* Sends a probe if the verdict waits for witnesses. */
void ngx_queues_redis_bus_poll(ngx_queues_redis_shard_t *shard);

/* Whether the witness has heard the shard's primary, and since when. */
ngx_uint_t ngx_queues_redis_bus_heard(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_shard_t *witness, ngx_msec_t *since);

/* An inspection has found whether the ACL denies PUBLISH or SUBSCRIBE. */
void ngx_queues_redis_bus_inspected(ngx_queues_redis_shard_t *shard,
    ngx_uint_t is_denied);

/* The hooks "notified" and "unsubscribed". */
ngx_int_t ngx_queues_redis_bus_notified(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_reply_t *reply);
void ngx_queues_redis_bus_unsubscribed(ngx_queues_redis_shard_t *shard);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_BUS_H_INCLUDED_ */
