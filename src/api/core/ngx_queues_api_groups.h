
/* Message groups on standard queues. */

#ifndef _NGX_QUEUES_API_GROUPS_H_INCLUDED_
#define _NGX_QUEUES_API_GROUPS_H_INCLUDED_


#include "ngx_queues_api.h"


#define NGX_QUEUES_API_GROUP_ATTRIBUTE  "ezgh.groupId"

#define NGX_QUEUES_API_GROUP_RULE                                             \
    "\"group_id=\" needs a queue with \"fifo\" or \"fair_groups=on\""


#pragma GCC visibility push(hidden)


/*
 * Writes the group as a member of a message's attributes.  Redis compares names
 * as they are stored, and ends one at the first quote, so every API must write
 * the same escapes.
 */
void ngx_queues_api_group_write(ngx_queues_json_t *out, ngx_str_t *group);

/* Replaces stored attributes, which may be empty, with a copy that has it. */
ngx_int_t ngx_queues_api_group_add(ngx_pool_t *pool, ngx_str_t *group,
    ngx_str_t *attributes);

/*
 * A send with groups must choose its Redis function by the queue's kind.  Each
 * worker remembers some standard queues, and takes the others for FIFO queues.
 * A wrong guess costs one more call.
 */
ngx_uint_t ngx_queues_api_guess_fifo(ngx_queues_api_t *api);
void ngx_queues_api_remember_kind(ngx_queues_api_t *api, ngx_uint_t fifo);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_GROUPS_H_INCLUDED_ */
