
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


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_GROUPS_H_INCLUDED_ */
