
/*
 * What Publish and Pull have in common over REST and gRPC.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_MESSAGE_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_MESSAGE_H_INCLUDED_


#include "ngx_queues_api_pubsub.h"
#include "../core/ngx_queues_api_wait.h"


typedef struct {
    ngx_queues_store_published_t  *messages;
    ngx_uint_t                     n;
    ngx_queues_json_t              out;      /* their bodies, with commas */
    size_t                         size;     /* of what is decoded */
    ngx_uint_t                     binary;   /* "data" is bytes, not base64 */

    /* the current message */
    ngx_queues_api_input_t         data;
    ngx_queues_api_input_t         attributes;
    ngx_queues_api_input_t         key;
} ngx_queues_api_publish_t;


/* Responds with the messages; NGX_ERROR after an error response. */
typedef ngx_int_t (*ngx_queues_api_pull_write_pt)(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


#pragma GCC visibility push(hidden)


/* The REST routes. */
void ngx_queues_api_publish(ngx_queues_api_t *api);
void ngx_queues_api_pull(ngx_queues_api_t *api);


/* The request, for one ngx_queues_api_input_t, and a message, for the above. */
extern const ngx_queues_api_field_t  ngx_queues_api_publish_fields[];
extern const ngx_queues_api_field_t  ngx_queues_api_publish_message_fields[];


/*
 * Starts a publish of n messages that take about "size" bytes as JSON.  NULL
 * after an error response.
 */
ngx_queues_api_publish_t *ngx_queues_api_publish_begin(ngx_queues_api_t *api,
    ngx_uint_t n, size_t size);

/*
 * Checks the current message and adds it as canonical JSON, the form that
 * responses have.  NGX_ERROR after an error response.
 */
ngx_int_t ngx_queues_api_publish_message(ngx_queues_api_publish_t *ctx);

void ngx_queues_api_publish_store(ngx_queues_api_t *api,
    ngx_queues_api_publish_t *ctx, ngx_queues_api_reply_pt reply);


/* Pulls up to max messages and about "bytes", waiting for at most "ms". */
void ngx_queues_api_pull_start(ngx_queues_api_t *api, int64_t max, size_t bytes,
    ngx_msec_t ms, ngx_queues_api_pull_write_pt write);

/* Writes the ack id of a message; NULL after an error response. */
u_char *ngx_queues_api_pull_ack_id(u_char *p, ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_queues_store_message_t *m);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_MESSAGE_H_INCLUDED_ */
