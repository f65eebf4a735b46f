
/* Sends that may have to be packed.  For src/store only. */

#ifndef _NGX_QUEUES_STORE_PACK_H_INCLUDED_
#define _NGX_QUEUES_STORE_PACK_H_INCLUDED_


#include "../queue/ngx_queues_store_queue_call.h"


#pragma GCC visibility push(hidden)

/* ngx_queues_store_send_start(), with the large plain bodies compressed. */
ngx_int_t ngx_queues_store_compress(const ngx_queues_store_sending_t *send);

/* Calls a send's handler, because there was no memory to send it again. */
void ngx_queues_pack_fail_send(ngx_queues_store_sending_t *send);

/* The number of a message's group, as in redis/groups/groups.lua; 0: none. */
uint64_t ngx_queues_pack_group(const ngx_str_t *attributes);

/* Whether a message is due too late to be written to a file. */
ngx_uint_t ngx_queues_pack_is_distant(const ngx_queues_store_delay_t *delay);

/* Replaces a send's messages and strings with copies in the pool. */
ngx_int_t ngx_queues_pack_keep(ngx_pool_t *pool,
    ngx_queues_store_sending_t *send);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_PACK_H_INCLUDED_ */
