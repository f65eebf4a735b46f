
/* Removes the folders that Redis has released; see docs/internals/backlog.md. */

#ifndef _NGX_QUEUES_STORE_CLEANUP_H_INCLUDED_
#define _NGX_QUEUES_STORE_CLEANUP_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#pragma GCC visibility push(hidden)


void ngx_queues_cleanup_init(ngx_cycle_t *cycle);
void ngx_queues_cleanup_exit(void);

/*
 * The project has released folders in the directory with this id.  If that is
 * this node's directory, removes those that are older than "keep".
 */
void ngx_queues_cleanup_visit(const ngx_str_t *root,
    const ngx_str_t *directory_id);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_CLEANUP_H_INCLUDED_ */
