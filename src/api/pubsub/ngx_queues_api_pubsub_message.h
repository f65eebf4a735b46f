
/*
 * What Publish has in common over REST and gRPC.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_MESSAGE_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_MESSAGE_H_INCLUDED_


#include "ngx_queues_api_pubsub.h"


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


#pragma GCC visibility push(hidden)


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


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_MESSAGE_H_INCLUDED_ */
