
/* The attributes of message groups, job keys and priorities on standard queues. */

#ifndef _NGX_QUEUES_API_GROUPS_H_INCLUDED_
#define _NGX_QUEUES_API_GROUPS_H_INCLUDED_


#include "ngx_queues_api.h"


#define NGX_QUEUES_API_GROUP_ATTRIBUTE  "ezgh.groupId"
#define NGX_QUEUES_API_KEY_ATTRIBUTE    "ezgh.key"

#define NGX_QUEUES_API_PRIORITY_ATTRIBUTE  "ezgh.priority"

#define NGX_QUEUES_API_GROUP_RULE                                             \
    "\"group_id=\" needs a queue with \"fifo\" or \"fair_groups=on\""

#define ngx_queues_api_group_write(out, group)                                \
    ngx_queues_api_attribute_write(out, NGX_QUEUES_API_GROUP_ATTRIBUTE, group)

#define ngx_queues_api_group_add(pool, group, attributes)                     \
    ngx_queues_api_attribute_add(pool, NGX_QUEUES_API_GROUP_ATTRIBUTE, group, \
                                 attributes)


#pragma GCC visibility push(hidden)


/*
 * Writes a member of a message's attributes.  Redis compares values as they are
 * stored, and ends one at the first quote, so every API must write the same
 * escapes.
 */
void ngx_queues_api_attribute_write(ngx_queues_json_t *out, const char *name,
    ngx_str_t *value);

/* Replaces stored attributes, which may be empty, with a copy that has it. */
ngx_int_t ngx_queues_api_attribute_add(ngx_pool_t *pool, const char *name,
    ngx_str_t *value, ngx_str_t *attributes);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_GROUPS_H_INCLUDED_ */
