
/* Fresh signatures for unwrapped messages that were verified on arrival. */

#ifndef _NGX_QUEUES_PUSH_RESIGN_H_INCLUDED_
#define _NGX_QUEUES_PUSH_RESIGN_H_INCLUDED_


#include "../engine/ngx_queues_push_engine.h"


#pragma GCC visibility push(hidden)


/*
 * Renews the signature in d->head, or adds the token, if the message and the
 * target qualify.  NGX_ERROR: the message must be released, because memory ran
 * out or this node has declined the subscription.
 */
ngx_int_t ngx_queues_push_resign(ngx_queues_push_delivery_t *d,
    ngx_queues_store_message_t *message);

/* Masks that signature or token in a response, which lastError may quote. */
void ngx_queues_push_resign_mask(ngx_queues_push_delivery_t *d,
    ngx_str_t *response);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_RESIGN_H_INCLUDED_ */
