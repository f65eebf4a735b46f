
/* Patterns of projects, as in queues_project_limit and queues_backlog. */

#ifndef _NGX_QUEUES_CONF_PATTERN_H_INCLUDED_
#define _NGX_QUEUES_CONF_PATTERN_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* "ngxq:{org/project}" */
#define NGX_QUEUES_CONF_ROOT_MAX  (sizeof("ngxq:{/}") - 1 + 2 * 64)


/* the first member of each entry of a list */

typedef struct {
    ngx_str_t   text;
    ngx_uint_t  rank;           /* the highest matching rank applies */
} ngx_queues_conf_pattern_t;


#pragma GCC visibility push(hidden)

/* Reads the first argument of the current directive. */
char *ngx_queues_conf_pattern_parse(ngx_conf_t *cf,
    ngx_queues_conf_pattern_t *pattern);

/*
 * Copies an entry of "size" bytes into the list, which can be all zeros.
 * "advice" ends the error for a duplicate pattern.
 */
char *ngx_queues_conf_pattern_add(ngx_conf_t *cf, ngx_array_t *list,
    ngx_queues_conf_pattern_t *entry, size_t size, const char *advice);

/* The entry for the project "ngxq:{org/project}", or NULL. */
void *ngx_queues_conf_pattern_match(const ngx_array_t *list,
    const ngx_str_t *root);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_CONF_PATTERN_H_INCLUDED_ */
