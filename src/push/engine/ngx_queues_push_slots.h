
/*
 * A worker's "queues_push_max_deliveries" slots, and the larger limit that also
 * counts stalled attempts.  These rules isolate slow endpoints:
 *
 * - A subscription may hold only as many slots as remain free, but at least
 *   one.
 * - An attempt is stalled once it is a second old and its subscription has had
 *   no response for a second.  It then frees its slot, so 1,000 hanging
 *   endpoints pass through 256 slots in 4 s.
 * - All attempts, including stalled ones, have a total limit: 8 times the
 *   slots, and at most half of the connections or open files.  Beyond the
 *   number of slots, they also leave the last quarter of the connections free.
 * - Once half of the total is used, a subscription without a response in the
 *   last second opens only one attempt.
 * - Subscriptions whose last attempt timed out share half of the slots.
 * - Until an endpoint responds, its subscription opens at most two connections
 *   at a time.  Subscriptions take turns at TLS handshakes.
 *
 * If subscriptions wait for slots:
 *
 * - One that had to connect keeps its slot for as long again, at most 100 ms.
 *   With one batch per turn, its connection would leave the pool before its
 *   next turn, and each delivery would need a handshake.  A longer turn would
 *   take the slots from slower endpoints.
 * - Free slots go to the one that has waited longest.  But one that was idle can
 *   take every second slot, and also ends a turn.  So a lone event does not wait
 *   for all backlogs, and a burst of them waits for each backlog at most once.
 */

#ifndef _NGX_QUEUES_PUSH_SLOTS_H_INCLUDED_
#define _NGX_QUEUES_PUSH_SLOTS_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* ms without a response from its endpoint, after which an attempt is stalled */
#define NGX_QUEUES_PUSH_STALL  1000

#define NGX_QUEUES_PUSH_TURN_MAX  100    /* ms */

#define ngx_queues_push_job_is_silent(job)                                    \
    (ngx_current_msec - (job)->responded_at >= NGX_QUEUES_PUSH_STALL)


struct ngx_queues_push_delivery_s;


typedef enum {
    NGX_QUEUES_PUSH_SLOT_CLAIM = 0,    /* it may become an attempt */
    NGX_QUEUES_PUSH_SLOT_ATTEMPT,
    NGX_QUEUES_PUSH_SLOT_UNSETTLED,    /* its settlement has failed */
    NGX_QUEUES_PUSH_SLOT_STALLED,      /* counts only toward the total limit */
    NGX_QUEUES_PUSH_SLOT_USES
} ngx_queues_push_slot_e;


#pragma GCC visibility push(hidden)


void ngx_queues_push_slots_init(ngx_cycle_t *cycle);

void ngx_queues_push_slot_take(ngx_queues_push_slot_e use);

/* Also lets waiting jobs claim. */
void ngx_queues_push_slot_release(ngx_queues_push_slot_e use);

ngx_uint_t ngx_queues_push_slots_taken(ngx_queues_push_slot_e use);
ngx_uint_t ngx_queues_push_slots_used(void);

/* The limit on all uses together. */
ngx_uint_t ngx_queues_push_slots_total(void);

/* How many claims both limits allow now. */
ngx_uint_t ngx_queues_push_slots_free(void);

/* How many connections nginx has left for further claims. */
ngx_uint_t ngx_queues_push_slots_connections(void);

/* An attempt may move to SLOT_STALLED between these calls. */
void ngx_queues_push_stall_watch(struct ngx_queues_push_delivery_s *d);
void ngx_queues_push_stall_end(struct ngx_queues_push_delivery_s *d);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_SLOTS_H_INCLUDED_ */
