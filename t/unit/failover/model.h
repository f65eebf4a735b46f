
/*
 * A model of one primary, its replicas and witnesses, and one nginx worker that
 * sends in every tick.  The worker runs the module's own verdict.
 */

#ifndef _MODEL_H_INCLUDED_
#define _MODEL_H_INCLUDED_


#include "../../../src/redis/durability/ngx_queues_redis_verdict.h"


#define TICK            100         /* ms */
#define START           100000      /* so that 0 can mean "never" */

#define MAX_REPLICAS    5
#define MAX_WITNESSES   7
#define MAX_HELD        64

/* hosts; in a cluster, the witnesses are the other primaries */
#define WORKER          0
#define PRIMARY         1
#define FIRST_REPLICA   2
#define FIRST_WITNESS   (FIRST_REPLICA + MAX_REPLICAS)
#define HOSTS           (FIRST_WITNESS + MAX_WITNESSES)


typedef enum {
    LINK_UP = 0,
    LINK_DROPS,                     /* connections hang */
    LINK_RESETS                     /* connections close */
} link_e;


typedef struct {
    uint32_t      address;
    ngx_uint_t    connected;        /* the primary lists it */
    ngx_msec_t    loaded_at;        /* when its full copy ends */
    ngx_msec_t    acked_at;
    off_t         offset;
    off_t         acked;

    /* the last period in which it had every write */
    ngx_msec_t    synced_from;
    ngx_msec_t    synced_until;

    ngx_msec_t    joined_at;        /* when it first had the data */
    ngx_msec_t    seen_at;          /* by any witness */
} replica_t;


typedef struct {
    ngx_uint_t    primary;          /* the host that a sentinel monitors */
    ngx_int_t     epoch;
    uint32_t      known;            /* a set of replicas and sentinels */

    ngx_msec_t    phase;            /* of its timers */
    ngx_msec_t    replied_at;       /* the primary */
    ngx_msec_t    pinged_at;        /* 0: no ping is unanswered */
    ngx_msec_t    reported_at[HOSTS];   /* that the primary is down */

    ngx_msec_t    promotes_at;      /* 0: it leads no failover */
    ngx_msec_t    names_at;         /* when it learns of the promotion */
} witness_t;


typedef struct {
    ngx_queues_redis_verdict_t    verdict;
    ngx_queues_redis_testimony_t  testimonies[MAX_WITNESSES + 1];

    /* its connections to a cluster's replicas */
    ngx_uint_t                    monitors[HOSTS];
    ngx_msec_t                    closed_at[HOSTS];

    ngx_msec_t                    started_at;
    ngx_msec_t                    polls_at;
    ngx_uint_t                    mapped;       /* replicas in the slot map */

    /* the latest sends, which wait for replicas; each adds 1 to the offset */
    off_t                         held;
    ngx_msec_t                    sent_at[MAX_HELD];
    ngx_uint_t                    lacks_replica;
} worker_t;


typedef struct {
    ngx_queues_conf_redis_t  conf;
    ngx_uint_t               nwitnesses;
    ngx_uint_t               listed;
    ngx_uint_t               quorum;
    ngx_msec_t               timeout;       /* down-after or node timeout */

    ngx_msec_t               now;
    ngx_uint_t               alive[HOSTS];
    link_e                   links[HOSTS][HOSTS];   /* by who connects */

    replica_t                replicas[HOSTS];
    witness_t                witnesses[HOSTS];
    worker_t                 worker;

    off_t                    offset;        /* of the primary */
    ngx_msec_t               failed_since;  /* its FAIL flag, or 0 */
    ngx_msec_t               isolated_at;   /* it last lacked a majority */
    ngx_uint_t               serving;       /* it accepts writes */
    ngx_msec_t               answered_at[HOSTS];    /* each other primary */

    ngx_uint_t               promoted;      /* a host, or 0 */
    ngx_msec_t               promoted_at;
    ngx_uint_t               leader;        /* the sentinel that did it */

    off_t                    confirmed;     /* the last such send */
    ngx_msec_t               failed_at;     /* the last send that had to wait */
    ngx_uint_t               expired;       /* sends that waited in vain */
} model_t;


#define each_replica(host)                                                    \
    for ((host) = FIRST_REPLICA; (host) < FIRST_WITNESS; (host)++)

#define each_witness(host, m)                                                 \
    for ((host) = FIRST_WITNESS; (host) < FIRST_WITNESS + (m)->nwitnesses;    \
         (host)++)

#define is_cluster(m)  ((m)->conf.mode == NGX_QUEUES_CONF_CLUSTER)

#define reaches(m, from, to)                                                  \
    ((m)->alive[from] && (m)->alive[to] && (m)->links[from][to] == LINK_UP)

/* for a timer of that period, and that many ms after the others */
#define is_due(m, period, phase)  (((m)->now + (phase)) % (period) == 0)


/* search.c: a number below the limit */
ngx_uint_t draw(ngx_uint_t limit);

/* replication.c */
void replication_add(model_t *m, ngx_uint_t host, ngx_msec_t loading);
void replication_tick(model_t *m);
void replication_list(model_t *m, ngx_queues_redis_listing_t *listing);
ngx_uint_t replication_wait(model_t *m, ngx_uint_t wanted);
void replication_promote(model_t *m, uint32_t candidates);

/* sentinel.c */
void sentinel_start(model_t *m, ngx_uint_t host);
void sentinel_restart(model_t *m, ngx_uint_t host);
void sentinel_reset(model_t *m, ngx_uint_t host);
void sentinel_fail_over(model_t *m, ngx_uint_t host);
void sentinel_tick(model_t *m);
void sentinel_report(model_t *m, ngx_uint_t host,
    ngx_queues_redis_report_t *report);

/* cluster.c */
void cluster_tick(model_t *m);
ngx_uint_t cluster_listed_replicas(model_t *m);

/* worker.c */
void worker_start(model_t *m, ngx_uint_t reload);
void worker_tick(model_t *m);


#endif /* _MODEL_H_INCLUDED_ */
