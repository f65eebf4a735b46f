
/*
 * The replicas that a worker knows of one primary.  They are told apart by
 * their addresses, so that a new one cannot stand in for one that was promoted.
 * Like _verdict.c, this reads no clock and does no I/O.
 */

#ifndef _NGX_QUEUES_REDIS_REPLICAS_H_INCLUDED_
#define _NGX_QUEUES_REDIS_REPLICAS_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_REDIS_MAX_REPLICAS  64
#define NGX_QUEUES_REDIS_REPLICA_NAME  128

/* A replica has caught up if it has what is one to two of these old. */
#define NGX_QUEUES_REDIS_OFFSET_SAMPLE  1500    /* ms */

/* A partition does not cut all connections at the same instant. */
#define NGX_QUEUES_REDIS_CUT_MARGIN     1000    /* ms */


/* The primary's list of its online replicas, from INFO or ROLE. */

typedef struct {
    uint32_t                     address;       /* a hash */
    ngx_str_t                    host;          /* points into the reply */
    ngx_uint_t                   port;
    off_t                        offset;        /* acknowledged */
    off_t                        lag;           /* seconds since its report */
    ngx_uint_t                   silent;
} ngx_queues_redis_listed_t;

typedef struct {
    off_t                        offset;        /* of the primary */
    ngx_uint_t                   syncing;       /* others, not yet online */
    ngx_queues_redis_listed_t    last_syncing;  /* if there are any */
    ngx_uint_t                   has_placeholder;   /* that hides replicas */
    ngx_uint_t                   nelts;
    ngx_queues_redis_listed_t    elts[NGX_QUEUES_REDIS_MAX_REPLICAS];
} ngx_queues_redis_listing_t;


typedef struct {
    uint32_t                     address;
    ngx_msec_t                   lost_at;       /* unless it is in service */

    /* from the last listing that had it; the verdict does not use them */
    off_t                        offset;
    u_char                       name[NGX_QUEUES_REDIS_REPLICA_NAME];

    unsigned                     following:1;   /* online and not silent */
    unsigned                     in_service:1;  /* and past its first copy */
    unsigned                     counted:1;     /* "all" waits for it */
    unsigned                     went_silent:1; /* rather than disconnected */
    unsigned                     retired:1;     /* see _monitor.h */
    unsigned                     matched:1;     /* by the current listing */

    /* It has reported an offset, or was out of sight for a while. */
    unsigned                     may_have_data:1;
} ngx_queues_redis_replica_t;

typedef struct {
    ngx_queues_redis_replica_t   elts[NGX_QUEUES_REDIS_MAX_REPLICAS];
    ngx_uint_t                   nelts;

    ngx_msec_t                   observed_at;

    /* the primary's replication offset at the last two samples */
    off_t                        older_offset;
    off_t                        newer_offset;
    ngx_msec_t                   sampled;

    unsigned                     observed:1;    /* on the present connection */

    /* The first listing counts only the replicas that are in service. */
    unsigned                     selective:1;

    /* None can be released, so a new replica takes a missing one's place. */
    unsigned                     replaceable:1;
} ngx_queues_redis_replicas_t;


typedef struct {
    ngx_uint_t                   following;
    ngx_uint_t                   counted;
    ngx_uint_t                   confirming;    /* counted and in service */
} ngx_queues_redis_census_t;


#pragma GCC visibility push(hidden)

ngx_queues_redis_census_t ngx_queues_redis_replicas_census(
    const ngx_queues_redis_replicas_t *replicas);

void ngx_queues_redis_replicas_observe(ngx_queues_redis_replicas_t *replicas,
    const ngx_queues_redis_listing_t *listing, ngx_msec_t asked,
    ngx_msec_t now);

/* Adds missing replicas without an address until that many are counted. */
void ngx_queues_redis_replicas_expect(ngx_queues_redis_replicas_t *replicas,
    ngx_uint_t count, ngx_msec_t now);

/*
 * Whether every counted replica is among those that acknowledged a WAIT, given
 * their number and the listing that followed.  They all count from now on.
 */
ngx_uint_t ngx_queues_redis_replicas_acknowledged(
    ngx_queues_redis_replicas_t *replicas,
    const ngx_queues_redis_listing_t *listing, ngx_uint_t acks);

/* The counted replica that is furthest behind, or NULL. */
const ngx_queues_redis_replica_t *ngx_queues_redis_replicas_slowest(
    const ngx_queues_redis_replicas_t *replicas);

/* Stops counting the replica, and forgets it unless it follows the primary. */
void ngx_queues_redis_replicas_release(ngx_queues_redis_replicas_t *replicas,
    ngx_queues_redis_replica_t *replica);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_REPLICAS_H_INCLUDED_ */
