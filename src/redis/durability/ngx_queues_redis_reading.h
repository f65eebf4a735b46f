
/* Loss detection marks and their readings.  For _loss.c only. */

#ifndef _NGX_QUEUES_REDIS_READING_H_INCLUDED_
#define _NGX_QUEUES_REDIS_READING_H_INCLUDED_


#include "../ngx_queues_redis_link.h"
#include "../../stat/ngx_queues_stat_marks.h"


#define NGX_QUEUES_LOSS_KEY_SIZE                                              \
    (sizeof("ngxq:node::{}:mark") + 16 + NGX_INT32_LEN)


/* a worker's view of a mark */

struct ngx_queues_redis_mark_s {
    ngx_queues_stat_mark_t   *shared;
    ngx_uint_t                slot;
    uint32_t                  server;     /* where it was last read */
    ngx_msec_t                moved;      /* when that changed */
    ngx_uint_t                checking;
    ngx_str_t                 key;
    u_char                    text[NGX_QUEUES_LOSS_KEY_SIZE];
};


/* one increment or periodic check */

struct ngx_queues_redis_reading_s {
    ngx_queues_redis_mark_t  *mark;
    ngx_queues_redis_link_t  *link;       /* valid while a reply is handled */
    ngx_uint_t                references;

    /* the state when the command left */
    int64_t                   expected;
    ngx_atomic_uint_t         accepted;
    ngx_atomic_uint_t         covered;
    uint32_t                  resets;
    uint32_t                  server;
    ngx_msec_t                since;

    int64_t                   increment;  /* 0: a check */
    int64_t                   found;      /* before the increment; -1: none */
    time_t                    time;       /* of Redis, for a renewal */

    unsigned                  flush:1;        /* as for the send before it */
    unsigned                  confirmed:1;    /* that send */
    unsigned                  reconfigured:1; /* expected is another Redis's */
};


#pragma GCC visibility push(hidden)

void ngx_queues_redis_reading_init(ngx_queues_conf_redis_t *conf);

/* An increment if it follows a send, otherwise a check.  NULL: no memory. */
ngx_queues_redis_reading_t *ngx_queues_redis_reading_create(
    ngx_queues_redis_mark_t *mark, ngx_queues_redis_link_t *l, ngx_uint_t send);
ngx_int_t ngx_queues_redis_reading_start(ngx_queues_redis_reading_t *reading);

/* Makes the value of a confirmed increment the least that Redis must have. */
void ngx_queues_redis_reading_raise(ngx_queues_redis_reading_t *reading);

/* Drops a reference. */
void ngx_queues_redis_reading_release(ngx_queues_redis_reading_t *reading);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_READING_H_INCLUDED_ */
