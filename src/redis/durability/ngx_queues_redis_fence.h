
/*
 * Whether a shard's primary is still the primary, and how many replicas a
 * send waits for.  See "Fencing" in docs/internals/redis.md.
 */

#ifndef _NGX_QUEUES_REDIS_FENCE_H_INCLUDED_
#define _NGX_QUEUES_REDIS_FENCE_H_INCLUDED_


#include "../ngx_queues_redis_shard.h"


typedef enum {
    NGX_QUEUES_REDIS_FENCE_OPEN = 0,
    NGX_QUEUES_REDIS_FENCE_PENDING,     /* calls wait for the verdict */
    NGX_QUEUES_REDIS_FENCE_CLOSED       /* calls are rejected */
} ngx_queues_redis_fence_e;


typedef struct {
    ngx_uint_t                 wanted;      /* by the next WAIT */
    ngx_uint_t                 awaited;     /* by the last one */

    /* the primary's view; each count is a subset of the one before */
    ngx_uint_t                 online;
    ngx_uint_t                 attached;    /* heard from recently */
    ngx_uint_t                 loaded;      /* past their first copy */

    ngx_uint_t                 peak;        /* of attached */
    ngx_uint_t                 announced;   /* by sentinels or the slot map */

    ngx_msec_t                 observed_at;
    ngx_msec_t                 dropped;     /* when a count last fell */

    /* the primary's replication offset at the last two samples */
    off_t                      older_offset;
    off_t                      newer_offset;
    ngx_msec_t                 sampled;

    unsigned                   observed:1;  /* on the present connection */
    unsigned                   was_announced:1;
    unsigned                   went_silent:1;   /* one that still counts */
} ngx_queues_redis_replicas_t;


struct ngx_queues_redis_fence_s {
    ngx_queues_redis_replicas_t  replicas;

    ngx_queues_redis_fence_e   state;
    ngx_queue_t                held;        /* calls */
    ngx_event_t                timer;

    ngx_msec_t                 lease;       /* when the evidence expires */
    ngx_msec_t                 doubted;     /* when the hearing began */
    ngx_msec_t                 updated;
    ngx_msec_t                 started;     /* when the counts became known */
    ngx_msec_t                 asked;       /* when the last query was sent */

    const char                *off;         /* why fencing is off, or NULL */

    unsigned                   starting:1;  /* sends wait for the count */
    unsigned                   doubt:1;
    unsigned                   asking:1;
    unsigned                   busy:1;      /* the last query failed */
    unsigned                   no_info:1;
    unsigned                   no_role:1;
};


#define ngx_queues_redis_known_replicas(replicas)                             \
    ngx_max((replicas)->announced, (replicas)->peak)

#define ngx_queues_redis_is_before(time, other)                               \
    ((ngx_msec_int_t) ((time) - (other)) < 0)


#pragma GCC visibility push(hidden)

/* _fence.c */
ngx_int_t ngx_queues_redis_fence_open(ngx_queues_redis_shard_t *shard);
void ngx_queues_redis_fence_close(ngx_queues_redis_shard_t *shard);
/* Called when the command connection becomes ready. */
void ngx_queues_redis_fence_connected(ngx_queues_redis_shard_t *shard);
/* Applies new evidence.  Calls no command's handler. */
void ngx_queues_redis_fence_update(ngx_queues_redis_shard_t *shard);
ngx_int_t ngx_queues_redis_fence_admit(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_command_t *cmd);

/* _replicas.c */
void ngx_queues_redis_replicas_observe(ngx_queues_redis_shard_t *shard,
    ngx_str_t *info, ngx_msec_t asked);
void ngx_queues_redis_replicas_announce(ngx_queues_redis_shard_t *shard,
    ngx_uint_t count);
/* With "all", makes sends wait for at least that many. */
void ngx_queues_redis_replicas_raise(ngx_queues_redis_shard_t *shard,
    ngx_uint_t count);
ngx_uint_t ngx_queues_redis_replicas_await(ngx_queues_redis_shard_t *shard);
/* Whether the reply to WAIT confirms its sends. */
ngx_uint_t ngx_queues_redis_replicas_suffice(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_reply_t *reply);
/* Whether sends wait for more replicas than can confirm them. */
ngx_uint_t ngx_queues_redis_replicas_short(ngx_queues_redis_shard_t *shard);
/* Stops counting missing replicas, if none of them can have been promoted. */
void ngx_queues_redis_replicas_release(ngx_queues_redis_shard_t *shard);

/* _witness.c: the sentinels, or the primaries of a cluster */
ngx_int_t ngx_queues_redis_witness_init(ngx_queues_conf_redis_t *conf);
/* Whether so many have seen the primary since then that none was elected. */
ngx_uint_t ngx_queues_redis_witness_confirms(ngx_queues_redis_shard_t *shard,
    ngx_msec_t since);

/* The rest is for sentinels.  Polling connects to all of them. */
void ngx_queues_redis_witness_poll(void);
/* Not from a callback of one of those connections. */
void ngx_queues_redis_witness_stop(void);
/* Asks the sentinel of the discovery connection about the replicas. */
void ngx_queues_redis_witness_survey(ngx_queues_redis_link_t *l);
ngx_uint_t ngx_queues_redis_witness_failing_over(void);
/* Whether a sentinel denies SENTINEL MASTER. */
ngx_uint_t ngx_queues_redis_witness_denied(void);
/* The number of known sentinels that queues_redis does not list. */
ngx_uint_t ngx_queues_redis_witness_unlisted(void);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_FENCE_H_INCLUDED_ */
