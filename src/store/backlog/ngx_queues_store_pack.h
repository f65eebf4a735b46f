
/* Sends that may have to be packed.  For src/store only. */

#ifndef _NGX_QUEUES_STORE_PACK_H_INCLUDED_
#define _NGX_QUEUES_STORE_PACK_H_INCLUDED_


#include "../queue/ngx_queues_store_queue_call.h"


/* smaller messages gain too little, and stay as they are */
#define NGX_QUEUES_STORE_PACK_MIN  512

#define ngx_queues_store_plain_size(message)                                  \
    ((message)->body.len + (message)->attributes.len)


#pragma GCC visibility push(hidden)

/*
 * Takes over a send with a large message, or returns NGX_DECLINED if the project
 * has no queues_backlog.
 */
ngx_int_t ngx_queues_store_pack(const ngx_queues_store_sending_t *send);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_PACK_H_INCLUDED_ */
