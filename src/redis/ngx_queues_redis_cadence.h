
/*
 * Decides when the next round of sends starts, and how long its WAIT blocks.
 * It reads no clock and does no I/O.  See ngx_queues_redis_round.c.
 */

#ifndef _NGX_QUEUES_REDIS_CADENCE_H_INCLUDED_
#define _NGX_QUEUES_REDIS_CADENCE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* without INFO's reply: one in Redis's present turn, and one for its next */
#define NGX_QUEUES_CADENCE_UNREAD  2


typedef struct {
    ngx_uint_t  running;        /* rounds that have not ended */
    ngx_uint_t  unread;         /* of those, the ones without INFO's reply */
    ngx_uint_t  sending;        /* of those, up to the last one with sends */

    ngx_msec_t  started[NGX_QUEUES_CADENCE_UNREAD];     /* the latest first */
    ngx_msec_t  response;       /* the time that the last INFO took */

    ngx_uint_t  crowded;        /* rounds until a sender counts as alone */
    ngx_uint_t  overlap;        /* the last round's WAIT is brief */
} ngx_queues_redis_cadence_t;


typedef struct {
    unsigned    has_sends:1;
    unsigned    has_held:1;     /* earlier sends are unconfirmed */
    unsigned    may_overlap:1;
} ngx_queues_redis_cadence_round_t;


#pragma GCC visibility push(hidden)

/* A send has to wait for a round, and another send is unconfirmed. */
void ngx_queues_redis_cadence_crowd(ngx_queues_redis_cadence_t *cadence);

/* Returns the timeout of the round's WAIT, in ms. */
ngx_msec_t ngx_queues_redis_cadence_start(ngx_queues_redis_cadence_t *cadence,
    ngx_queues_redis_cadence_round_t round, ngx_msec_t now);

/* INFO's reply has come.  A round without INFO only ends. */
void ngx_queues_redis_cadence_read(ngx_queues_redis_cadence_t *cadence,
    ngx_msec_t now);
void ngx_queues_redis_cadence_end(ngx_queues_redis_cadence_t *cadence);

/*
 * Returns the pause before the next round, in ms.  NGX_TIMER_INFINITE: ask
 * again after a reply.  The age is that of the oldest unconfirmed send.
 */
ngx_msec_t ngx_queues_redis_cadence_pause(
    const ngx_queues_redis_cadence_t *cadence, ngx_uint_t has_sends,
    ngx_msec_t age);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_CADENCE_H_INCLUDED_ */
