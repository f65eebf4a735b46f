
/* The input of a verdict that does not come from the primary. */

#ifndef _NGX_QUEUES_REDIS_TESTIMONY_H_INCLUDED_
#define _NGX_QUEUES_REDIS_TESTIMONY_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* A sentinel's replies to GET-MASTER-ADDR-BY-NAME and MASTER. */

typedef struct {
    ngx_msec_t                     asked;
    ngx_int_t                      reply_age;   /* last-ok-ping-reply */
    ngx_int_t                      ping_age;    /* last-ping-sent */
    ngx_int_t                      epoch;       /* config-epoch */
    ngx_uint_t                     quorum;
    ngx_uint_t                     replicas;
    ngx_uint_t                     sentinels;   /* including itself */

    unsigned                       names:1;     /* the first has our primary */
    unsigned                       describes:1; /* and so does the second */
    unsigned                       healthy:1;   /* no flag but "master" */
    unsigned                       failing_over:1;
    unsigned                       denied:1;    /* only "names" is known */
} ngx_queues_redis_report_t;


/*
 * What a witness has said.  Witnesses are the servers that elect a primary: the
 * listed sentinels, or the primaries of a cluster.
 */

typedef struct {
    ngx_msec_t                     seen;        /* when it heard the primary */
    ngx_int_t                      epoch;
    ngx_uint_t                     quorum;      /* 0: unknown */
    ngx_uint_t                     replicas;
    ngx_uint_t                     witnesses;   /* that it knows; 0: unknown */

    unsigned                       supports:1;  /* and seen is set */
    unsigned                       disagrees:1; /* names another primary */
    unsigned                       failing_over:1;
    unsigned                       announces:1; /* replicas is set */
    unsigned                       denied:1;
    unsigned                       absent:1;    /* unreachable, or no support */
} ngx_queues_redis_testimony_t;


#pragma GCC visibility push(hidden)

void ngx_queues_redis_testify(ngx_queues_redis_testimony_t *testimony,
    const ngx_queues_redis_report_t *report);
/* The connection to the witness has failed. */
void ngx_queues_redis_testimony_lost(ngx_queues_redis_testimony_t *testimony);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_TESTIMONY_H_INCLUDED_ */
