
/* Removes the folders that Redis has released; see docs/internals/backlog.md. */

#ifndef _NGX_QUEUES_STORE_CLEANUP_H_INCLUDED_
#define _NGX_QUEUES_STORE_CLEANUP_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* what Redis knows of a project's files */
typedef struct {
    ngx_str_t   id;             /* of their directory */
    uint64_t    bytes;
    ngx_uint_t  is_held;        /* messages may refer to some */
    ngx_uint_t  has_removals;   /* some are no longer needed */
    int64_t     loss_age;       /* ms since a node found one lost; -1: none */
} ngx_queues_cleanup_directory_t;


#pragma GCC visibility push(hidden)


void ngx_queues_cleanup_init(ngx_cycle_t *cycle);
void ngx_queues_cleanup_exit(void);

/*
 * Reports a project whose files this node cannot reach, that has lost some, or that
 * is at max_size.  Removes the files that have not been needed for "keep".
 */
void ngx_queues_cleanup_visit(const ngx_str_t *root,
    const ngx_queues_cleanup_directory_t *directory);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_CLEANUP_H_INCLUDED_ */
