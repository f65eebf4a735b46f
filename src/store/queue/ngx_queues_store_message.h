
/* A message as JSON, for responses and push deliveries. */

#ifndef _NGX_QUEUES_STORE_MESSAGE_H_INCLUDED_
#define _NGX_QUEUES_STORE_MESSAGE_H_INCLUDED_


#include "ngx_queues_store_queue.h"
#include "../../base/json/ngx_queues_base_writer.h"


/* the likely size of a message's members, so that its body is copied once */
#define ngx_queues_store_message_hint(message)                                \
    ((message)->body.len + (message)->attributes.len + (message)->group.len   \
     + ((message)->origin.source ? 336 : 144))


#pragma GCC visibility push(hidden)


/* Prints the messageId, NGX_QUEUES_BASE_UUID_LEN characters. */
u_char *ngx_queues_store_message_id(u_char *p, ngx_queues_store_place_t *place,
    ngx_queues_base_spot_t *spot);

/* Writes the members body, attributes and sentAt. */
void ngx_queues_store_message_write(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message);

/* The same without the body. */
void ngx_queues_store_message_write_metadata(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message);

/* Writes receiveCount and, for a FIFO queue, groupId and seq. */
void ngx_queues_store_message_write_count(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_MESSAGE_H_INCLUDED_ */
