
/* The field "ack" of a receive, and "ackResults" in its response. */

#ifndef _NGX_QUEUES_API_RECEIVE_ACK_H_INCLUDED_
#define _NGX_QUEUES_API_RECEIVE_ACK_H_INCLUDED_


#include "ngx_queues_api_messages.h"


typedef struct ngx_queues_api_acks_s  ngx_queues_api_acks_t;


#pragma GCC visibility push(hidden)


/* The field's type; the member is a pointer to ngx_queues_api_acks_t. */
ngx_int_t ngx_queues_api_acks_read(ngx_queues_api_input_t *in, void *member);

/*
 * Starts the acks, and sets receive->after_ack if there are any.  The receive
 * must be started next.  NGX_ERROR when out of memory.
 */
ngx_int_t ngx_queues_api_acks_start(ngx_queues_api_acks_t *acks,
    ngx_queues_store_receive_t *receive);

/* Takes the result of that receive, and makes it fail if the acks did. */
void ngx_queues_api_acks_finish(ngx_queues_api_acks_t *acks,
    ngx_queues_store_result_t *result);

void ngx_queues_api_acks_write(ngx_queues_api_acks_t *acks,
    ngx_queues_json_t *out);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_RECEIVE_ACK_H_INCLUDED_ */
