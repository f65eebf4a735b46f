
/*
 * StreamingPull.  See "Streams" in docs/internals/pubsub.md.
 *
 * sub_leases lowers the worker's upper bound on the outstanding messages: at
 * the flow control limit, every 1,000 messages, and when a batch's first lease
 * expires.  A lease that ended without a report in the mailbox has expired.  A
 * silent client's batch is checked a second early, and stops pulls until it
 * expires, so the stream cannot lease it again.
 *
 * A response has up to 100 messages.  The rate limit counts the first request,
 * and each one with ack ids.  An error in handling ack ids ends the stream, so
 * temporary_failed_ack_ids is never set.  After a reload, a stream whose client
 * does not read is reset after about 3 s.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_GRPC_STREAM_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_GRPC_STREAM_H_INCLUDED_


#include "ngx_queues_api_pubsub_grpc.h"


/* messages per response: Redis leases up to so many with a single record */
#define NGX_QUEUES_PUBSUB_STREAM_BATCH  100

/* ms between the pulls of an idle stream, which keep its subscription alive */
#define NGX_QUEUES_PUBSUB_STREAM_IDLE   3600000


/* the messages sent on a stream that are not known to be settled */

typedef struct {
    ngx_queues_store_pull_t      pull;

    int64_t                      max_messages;  /* INT64_MAX: no limit */
    int64_t                      max_bytes;
    int64_t                      messages;
    int64_t                      bytes;

    ngx_rbtree_t                 by_token;      /* of batches */
    ngx_rbtree_t                 by_due;
    ngx_rbtree_node_t            sentinels[2];

    ngx_queues_store_pull_t      checked;       /* as of the last check */
    ngx_msec_t                   checked_at;
    ngx_uint_t                   unchecked;     /* sent since the last check */
    ngx_uint_t                   checking;      /* the first batches by_due */

    /* the client has sent nothing since the pull with this token */
    uint64_t                     silent_from;
    ngx_uint_t                   expiring;      /* batches; they stop pulls */
} ngx_queues_pubsub_flow_t;


typedef struct {
    ngx_queues_grpc_stream_t     grpc;          /* must be first */
    ngx_queues_pubsub_flow_t     flow;

    uint64_t                     queue;         /* 0 before the first pull */
    ngx_int_t                    delivered;
    ngx_uint_t                   wakes;         /* before the last check */

    Ngxq__StreamingPullRequest  *request;       /* what is left to settle */

    unsigned                     fetching:1;    /* a pull or a lease check */
    unsigned                     parked_full:1; /* on its own wait list */
    unsigned                     settling:1;
    unsigned                     half_closed:1;
    unsigned                     heartbeats:1;  /* get a response */
    unsigned                     heartbeat_due:1;
    unsigned                     exactly_once:1;
    unsigned                     ordered:1;
} ngx_queues_pubsub_stream_t;


#define ngx_queues_pubsub_flow_full(flow)                                     \
    ((flow)->messages >= (flow)->max_messages                                 \
     || (flow)->bytes >= (flow)->max_bytes                                    \
     || (flow)->expiring)


#pragma GCC visibility push(hidden)


/* Starts a pull or a lease check, unless the stream is busy or waiting. */
void ngx_queues_pubsub_stream_fetch(ngx_queues_pubsub_stream_t *stream);

/* As ngx_queues_grpc_stream_alloc(), with subscription_properties written. */
ngx_queues_grpc_output_t *ngx_queues_pubsub_stream_response(
    ngx_queues_pubsub_stream_t *stream, size_t size, size_t extra);


/* Those with a result return NGX_ERROR when out of memory. */

/* Limits of 0 or less mean none.  The batches are freed with the pool. */
ngx_int_t ngx_queues_pubsub_flow_init(ngx_queues_pubsub_flow_t *flow,
    ngx_pool_t *pool, int64_t max_messages, int64_t max_bytes);

/* Records the messages of a pull, and moves on to the next token. */
ngx_int_t ngx_queues_pubsub_flow_add(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_store_result_t *result, size_t *sizes);

/* Asks Redis what is still leased; "done" gets the api. */
ngx_int_t ngx_queues_pubsub_flow_check(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_api_t *api, ngx_queues_store_done_pt done);

/*
 * Applies the result.  NGX_DECLINED if a silent client has let a lease expire,
 * NGX_ERROR if the result is unexpected.
 */
ngx_int_t ngx_queues_pubsub_flow_checked(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_store_result_t *result);

/* The ms until the next check is due; 0 or less if it is due now. */
ngx_msec_int_t ngx_queues_pubsub_flow_delay(ngx_queues_pubsub_flow_t *flow);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_GRPC_STREAM_H_INCLUDED_ */
