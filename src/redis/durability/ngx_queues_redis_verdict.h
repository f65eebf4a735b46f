
/*
 * Decides whether a primary may be used, and whether a send is confirmed.  The
 * result depends only on the arguments, so t/unit/failover.t can search for
 * losses.  See "Fencing" in docs/internals/redis.md.
 *
 * The inputs are the primary's list of replicas and the witnesses' testimonies.
 * Each worker polls both twice a second.  The number of replicas that the
 * witnesses know falls only while they confirm the primary.
 *
 * A sentinel confirms if it names the primary and had a reply from it within
 * 2.5 s.  One that names another primary with a higher epoch overrules the
 * rest.  A reset or a restart sets last-ok-ping-reply to 0 without any reply,
 * so that age counts only if it differs from last-ping-sent.  In a cluster,
 * a primary confirms if it hears this one: see _witness.c.
 *
 * Without a lease, calls wait.  Once a replica has also been missing for 2 s,
 * they are rejected, and the worker looks for another primary.  With Sentinel,
 * queues_zone keeps the known replicas, so a new worker misses a replica that
 * the sentinels have forgotten.
 *
 * "queues_redis_replicas all" and the default have three more rules:
 *
 * - A missing replica counts until the witnesses confirm the primary from at
 *   least 1 s after it went missing.  A worker tracks up to 64 replicas per
 *   primary, by address.
 * - ROLE follows each WAIT, which gives only a number.  The replicas that
 *   acknowledged are those with the highest offsets.  If a new one ended the
 *   wait in the place of another, it counts from then on, and the worker waits
 *   again.
 * - A new worker needs one confirmation, because it cannot know which replicas
 *   were there before.  If the witnesses know more replicas than it sees, those
 *   count as missing.  It holds sends for up to 4 s meanwhile, so a long-dead
 *   replica fails no send after a reload with Sentinel.  A worker that was
 *   fenced needs a confirmation too, because a new replica can reuse an
 *   address.  No confirmation counts while a sentinel is failing over.  With
 *   Sentinel or Cluster, a new worker also holds sends for up to 2.5 s while a
 *   replica is at offset 0, because that one may be in sync.
 *
 * The default differs from "all" in two ways.  It has no minimum of one
 * replica.  And if fencing is off or too few sentinels are listed, the listed
 * witnesses release a missing replica, which "all" keeps counting.
 *
 * In a cluster, a missing replica pauses sends for a few seconds longer than
 * node_timeout, or than 1.5 node timeouts if it hangs or is cut off, or if INFO
 * is denied.  That includes a replica that loads a copy after it was in sync.
 * One that is retired (_monitor.h) is released as soon as with Sentinel.
 *
 * A replica's first copy normally delays no send, and standalone mode can take
 * 5 s to notice that it has caught up.  But an idle primary's first replica
 * counts immediately, because both offsets are 0.  That can pause sends for
 * 4.6 s, or in a cluster that denies INFO, as long as for a hang.
 */

#ifndef _NGX_QUEUES_REDIS_VERDICT_H_INCLUDED_
#define _NGX_QUEUES_REDIS_VERDICT_H_INCLUDED_


#include "ngx_queues_redis_replicas.h"
#include "ngx_queues_redis_testimony.h"
#include "../../conf/ngx_queues_conf_redis.h"
#include "../../stat/ngx_queues_stat_marks.h"


typedef enum {
    NGX_QUEUES_REDIS_GATE_OPEN = 0,
    NGX_QUEUES_REDIS_GATE_PENDING,      /* calls wait */
    NGX_QUEUES_REDIS_GATE_CLOSED        /* calls are rejected */
} ngx_queues_redis_gate_e;


typedef enum {
    NGX_QUEUES_REDIS_FENCING_ON = 0,
    NGX_QUEUES_REDIS_FENCING_NO_INFO,
    NGX_QUEUES_REDIS_FENCING_DENIED,    /* SENTINEL MASTER */
    NGX_QUEUES_REDIS_FENCING_UNLISTED   /* more than half of the sentinels */
} ngx_queues_redis_fencing_e;


typedef struct {
    const ngx_queues_conf_redis_t  *conf;
    ngx_queues_redis_replicas_t     replicas;

    ngx_queues_redis_gate_e         calls;
    ngx_queues_redis_gate_e         sends;      /* applies in addition */
    ngx_queues_redis_fencing_e      off;

    ngx_uint_t                      announced;  /* replicas, by witnesses */
    ngx_uint_t                      awaited;    /* by the last WAIT */

    /* witnesses */
    ngx_uint_t                      listed;
    ngx_uint_t                      total;      /* listed or not */
    ngx_uint_t                      quorum;     /* the lowest; 0: unknown */
    ngx_uint_t                      needed;     /* to confirm the primary */
    ngx_uint_t                      present;

    ngx_msec_t                      lease;      /* when the evidence expires */
    ngx_msec_t                      doubted;    /* when the hearing began */
    ngx_msec_t                      informed;   /* when the counts were known */
    ngx_msec_t                      staffed;    /* when enough were present */
    ngx_msec_t                      updated;

    ngx_msec_t                      released;   /* see may_be_isolated */

    /* set by the caller */
    ngx_msec_t                      served;     /* the last stored send left */
    unsigned                        no_info:1;
    unsigned                        no_role:1;

    unsigned                        doubt:1;    /* witnesses renew the lease */
    unsigned                        was_announced:1;
    unsigned                        started:1;  /* "all" knows the replicas */
    unsigned                        understaffed:1;

    /* The primary has stored no send since a replica's pause ended. */
    unsigned                        may_be_isolated:1;
} ngx_queues_redis_verdict_t;


/*
 * The primary does not list its replicas.  In standalone mode, the default then
 * waits for none, so a failover loses the sends that were not yet replicated.
 */
#define ngx_queues_redis_is_blind(verdict)                                    \
    ((verdict)->no_info && (verdict)->no_role)

#define ngx_queues_redis_verdict_is_open(verdict)                             \
    ((verdict)->calls == NGX_QUEUES_REDIS_GATE_OPEN                           \
     && (verdict)->sends == NGX_QUEUES_REDIS_GATE_OPEN)

#define ngx_queues_redis_known_replicas(verdict)                              \
    ngx_max((verdict)->announced, (verdict)->replicas.nelts)


#pragma GCC visibility push(hidden)

void ngx_queues_redis_verdict_init(ngx_queues_redis_verdict_t *verdict,
    const ngx_queues_conf_redis_t *conf, ngx_msec_t now);

/* These pass the known replicas on to a new worker, after its init. */
void ngx_queues_redis_verdict_save(const ngx_queues_redis_verdict_t *verdict,
    ngx_queues_stat_replicas_t *saved);
void ngx_queues_redis_verdict_restore(ngx_queues_redis_verdict_t *verdict,
    const ngx_queues_stat_replicas_t *saved, ngx_msec_t now);

/* Sets the gates.  Follows each new listing or testimony, and a timer. */
void ngx_queues_redis_verdict_update(ngx_queues_redis_verdict_t *verdict,
    const ngx_queues_redis_testimony_t *testimonies, ngx_uint_t count,
    ngx_msec_t now);

/* The server has become a replica, whose own errors lead calls elsewhere. */
void ngx_queues_redis_verdict_demoted(ngx_queues_redis_verdict_t *verdict,
    ngx_msec_t asked);

/* _confirm.c: the number of replicas that a send needs. */
ngx_uint_t ngx_queues_redis_verdict_wanted(
    const ngx_queues_redis_verdict_t *verdict);

/*
 * Judges the reply to a WAIT for "awaited" replicas, and the listing that
 * followed it, if any.  NGX_OK: its sends are confirmed.  NGX_AGAIN: more
 * replicas count now, so wait again.  Otherwise NGX_DECLINED.
 */
ngx_int_t ngx_queues_redis_verdict_confirm(ngx_queues_redis_verdict_t *verdict,
    ngx_uint_t acks, const ngx_queues_redis_listing_t *listing, ngx_msec_t now);

/*
 * The same rule for a send that can wait on: whether it is confirmed by now.  A
 * listed replica that has reached its offset is one that WAIT would count.
 */
ngx_uint_t ngx_queues_redis_verdict_reached(ngx_queues_redis_verdict_t *verdict,
    off_t offset, ngx_uint_t acks, const ngx_queues_redis_listing_t *listing,
    ngx_msec_t now);

#pragma GCC visibility pop


/*
 * In a cluster, with "all" or the default: whether a confirmation could change
 * the verdict now.  The slot map lists "mapped" replicas.
 */

static ngx_inline ngx_uint_t
ngx_queues_redis_verdict_needs_witnesses(
    const ngx_queues_redis_verdict_t *verdict, ngx_uint_t mapped)
{
    ngx_queues_redis_census_t  census;

    if (!verdict->started || verdict->sends == NGX_QUEUES_REDIS_GATE_CLOSED
        || verdict->announced > mapped)
    {
        return 1;
    }

    census = ngx_queues_redis_replicas_census(&verdict->replicas);

    return !ngx_queues_redis_is_blind(verdict)
           && (census.following < ngx_queues_redis_known_replicas(verdict)
               || census.confirming < census.counted);
}


#endif /* _NGX_QUEUES_REDIS_VERDICT_H_INCLUDED_ */
