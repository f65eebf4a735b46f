
/*
 * Pub/Sub over gRPC.  Files with "_grpc" in their names are built only with
 * HTTP/2 and protobuf-c.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_GRPC_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_GRPC_H_INCLUDED_


#include "ngx_queues_api_pubsub_ack.h"
#include "ngx_queues_api_pubsub_message.h"
#include "../grpc/ngx_queues_grpc.h"


#define ngx_queues_pubsub_grpc_request(api)                                   \
    ((void *) ngx_queues_grpc_call(api)->decoder.message)


#pragma GCC visibility push(hidden)


#include <ngx_queues_api_pubsub_grpc.pb-c.h>


/* The "dispatch" of the Pub/Sub API. */
ngx_int_t ngx_queues_pubsub_grpc_dispatch(ngx_queues_api_t *api);

/*
 * Checks the decoded request's resource name, the permission and the rate
 * limit.  NGX_ERROR after an error response.
 */
ngx_int_t ngx_queues_pubsub_grpc_admit(ngx_queues_api_t *api);

/* The methods that carry messages, which bypass JSON. */
void ngx_queues_pubsub_grpc_publish(ngx_queues_api_t *api);
void ngx_queues_pubsub_grpc_pull(ngx_queues_api_t *api);
void ngx_queues_pubsub_grpc_acknowledge(ngx_queues_api_t *api);
void ngx_queues_pubsub_grpc_modify(ngx_queues_api_t *api);

/* Opens a StreamingPull and returns as a content handler does. */
ngx_int_t ngx_queues_pubsub_stream_open(ngx_queues_api_t *api);

/* Acks ids, or changes their deadline unless "seconds" is NULL. */
void ngx_queues_pubsub_grpc_settle(ngx_queues_api_t *api,
    ProtobufCBinaryData *ids, size_t n, int32_t *seconds,
    ngx_queues_api_ack_pt settled);

/*
 * Releases the messages that do not fit into one response, and returns the
 * room that the others need.
 */
size_t ngx_queues_pubsub_grpc_fit(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

/*
 * Writes a message as an element of received_messages, and sets the size that
 * counts for flow control.  NULL after an error response.
 */
u_char *ngx_queues_pubsub_grpc_write_received(u_char *p, ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_message_t *message,
    size_t *size);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_GRPC_H_INCLUDED_ */
