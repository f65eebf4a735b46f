
/* The queues_project_limit directive. */

#ifndef _NGX_QUEUES_CONF_PROJECT_LIMIT_H_INCLUDED_
#define _NGX_QUEUES_CONF_PROJECT_LIMIT_H_INCLUDED_


#include "ngx_queues_conf_pattern.h"


#define NGX_QUEUES_CONF_LIMIT_SUFFIX_MAX                                      \
    (sizeof(":limit::") + NGX_OFF_T_LEN + NGX_INT_T_LEN)


typedef struct {
    ngx_queues_conf_pattern_t  pattern;
    off_t                      memory;   /* bytes; 0: no limit */
    ngx_int_t                  queues;   /* 0: no limit */
    ngx_str_t                  suffix;   /* of the key that declares the limit:
                                            see redis/lib/quota.lua */
} ngx_queues_conf_project_limit_t;


#pragma GCC visibility push(hidden)

char *ngx_queues_conf_set_project_limit(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);

/* The limit of the project "ngxq:{org/project}"; NULL if it has none. */
ngx_queues_conf_project_limit_t *ngx_queues_conf_project_limit(
    const ngx_str_t *root);

/* The same, in the limits of a configuration that is still loading. */
ngx_queues_conf_project_limit_t *ngx_queues_conf_match_limit(
    const ngx_array_t *list, const ngx_str_t *root);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_CONF_PROJECT_LIMIT_H_INCLUDED_ */
