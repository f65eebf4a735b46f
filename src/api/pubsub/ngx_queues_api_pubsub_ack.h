
/*
 * The ids of an acknowledgement.  For src/api only.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_ACK_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_ACK_H_INCLUDED_


#include "ngx_queues_api_pubsub.h"


/* thousands of ids */
#define NGX_QUEUES_API_ACK_BODY  1048576


typedef struct ngx_queues_api_ack_s  ngx_queues_api_ack_t;

typedef void (*ngx_queues_api_ack_pt)(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx);


/* with exactly-once delivery */

typedef enum {
    NGX_QUEUES_API_ACK_CONFIRMED = 0,
    NGX_QUEUES_API_ACK_INVALID,
    NGX_QUEUES_API_ACK_UNORDERED              /* before an earlier message */
} ngx_queues_api_ack_outcome_e;


typedef struct {
    ngx_str_t                    id;          /* as it came, JSON text */
    ngx_queues_store_receipt_t   receipt;
    ngx_queues_api_ack_outcome_e outcome;
} ngx_queues_api_ack_id_t;


struct ngx_queues_api_ack_s {
    ngx_queues_api_t            *api;
    ngx_pool_t                  *pool;
    ngx_queues_api_ack_pt        settled;     /* replaces the response, unless
                                                 the whole request failed */
    int64_t                      seconds;     /* -1: acknowledge */
    ngx_uint_t                   n;
    ngx_queues_api_ack_id_t     *ids;         /* in the order of their pulls */
    ngx_queues_store_receipt_t  *receipts;

    ngx_str_t                    invalid;     /* the first one, or NULL data */
    ngx_uint_t                   mixed;       /* of several subscriptions */

    ngx_uint_t                   waiting;     /* calls */
    ngx_uint_t                   nok;
    ngx_uint_t                   nrefused;
    ngx_uint_t                   nunordered;  /* among those */
    size_t                       list_max;    /* protobuf bytes; 0: no limit */
    ngx_uint_t                   once;        /* exactly-once delivery */
    ngx_queues_store_result_t    failed;      /* the error of one of them */
};


#pragma GCC visibility push(hidden)


/*
 * The steps of a request: begin, deadline unless it is an ack, reserve (for n
 * ids in "size" bytes), id for each, store.  NULL or NGX_ERROR after an error
 * response.
 */
ngx_queues_api_ack_t *ngx_queues_api_ack_begin(ngx_queues_api_t *api,
    ngx_pool_t *pool);
ngx_int_t ngx_queues_api_ack_deadline(ngx_queues_api_ack_t *ctx,
    int64_t seconds);
ngx_int_t ngx_queues_api_ack_reserve(ngx_queues_api_ack_t *ctx, ngx_uint_t n,
    size_t size);
void ngx_queues_api_ack_id(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx,
    ngx_str_t *id);
void ngx_queues_api_ack_store(ngx_queues_api_t *api, ngx_queues_api_ack_t *ctx);

/* The REST routes acknowledge and modifyAckDeadline. */
void ngx_queues_api_ack(ngx_queues_api_t *api);

/* Responds with the ids that exactly-once delivery has not confirmed. */
void ngx_queues_api_ack_failures(ngx_queues_api_t *api,
    ngx_queues_api_ack_t *ctx);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_ACK_H_INCLUDED_ */
