
/*
 * What Pull has in common over REST and gRPC.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_PULL_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_PULL_H_INCLUDED_


#include "ngx_queues_api_pubsub.h"
#include "../core/ngx_queues_api_wait.h"


/* Responds with the messages; NGX_ERROR after an error response. */
typedef ngx_int_t (*ngx_queues_api_pull_write_pt)(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


#pragma GCC visibility push(hidden)


/* Pulls up to max messages and about "bytes", waiting for at most "ms". */
void ngx_queues_api_pull_start(ngx_queues_api_t *api, int64_t max, size_t bytes,
    ngx_msec_t ms, ngx_queues_api_pull_write_pt write);

/* Writes the ack id of a message; NULL after an error response. */
u_char *ngx_queues_api_pull_ack_id(u_char *p, ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_message_t *m);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_PULL_H_INCLUDED_ */
