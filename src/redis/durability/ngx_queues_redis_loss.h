
/* Detects that Redis has lost sends that this node confirmed. */

#ifndef _NGX_QUEUES_REDIS_LOSS_H_INCLUDED_
#define _NGX_QUEUES_REDIS_LOSS_H_INCLUDED_


#include "../ngx_queues_redis_shard.h"


struct ngx_queues_redis_loss_s {
    ngx_queues_redis_mark_t  *mark;
    ngx_msec_t                last;         /* when the last send left */
    ngx_msec_t                disconnected; /* or when the shard was opened */
    ngx_uint_t                calls;        /* since the last increment */
};


#pragma GCC visibility push(hidden)

void ngx_queues_redis_loss_init(ngx_queues_conf_redis_t *conf);

/* the hooks "lost", "send" and "answered" */
void ngx_queues_redis_loss_disconnected(ngx_queues_redis_shard_t *shard);
void ngx_queues_redis_loss_send(ngx_queues_redis_link_t *l,
    ngx_queues_redis_command_t *cmd);
void ngx_queues_redis_loss_answered(ngx_queues_redis_mark_t *mark,
    ngx_queues_redis_reading_t *reading);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_LOSS_H_INCLUDED_ */
