
/* A worker's "queues_push_max_deliveries" slots. */

#ifndef _NGX_QUEUES_PUSH_SLOTS_H_INCLUDED_
#define _NGX_QUEUES_PUSH_SLOTS_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


typedef enum {
    NGX_QUEUES_PUSH_SLOT_CLAIM = 0,    /* it may become an attempt */
    NGX_QUEUES_PUSH_SLOT_ATTEMPT,
    NGX_QUEUES_PUSH_SLOT_UNSETTLED,    /* its settlement has failed */
    NGX_QUEUES_PUSH_SLOT_USES
} ngx_queues_push_slot_e;


#pragma GCC visibility push(hidden)


void ngx_queues_push_slot_take(ngx_queues_push_slot_e use);

/* Also lets waiting jobs claim. */
void ngx_queues_push_slot_release(ngx_queues_push_slot_e use);

ngx_uint_t ngx_queues_push_slots_taken(ngx_queues_push_slot_e use);
ngx_uint_t ngx_queues_push_slots_used(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_SLOTS_H_INCLUDED_ */
