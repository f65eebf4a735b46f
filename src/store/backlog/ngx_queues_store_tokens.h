
/* The nodes' token files, DIR/nodes.d/TOKEN.  Each contains a stamp. */

#ifndef _NGX_QUEUES_STORE_TOKENS_H_INCLUDED_
#define _NGX_QUEUES_STORE_TOKENS_H_INCLUDED_


#include "ngx_queues_store_files_task.h"


/* the dot keeps it apart from the organizations */
#define NGX_QUEUES_TOKENS_FOLDER   "nodes.d"

#define NGX_QUEUES_TOKEN_LEN       16
#define NGX_QUEUES_TOKENS_LISTED   1000
#define NGX_QUEUES_TOKENS_REMOVED  20      /* as in nodes_compare */

/* ms by which a slow write can set a file's stamp back */
#define NGX_QUEUES_TOKEN_OVERTAKEN  15000

/* The token was retired, or the directory has been replaced by an older copy. */
#define ngx_queues_token_is_stale(stamp, previous)                            \
    ((stamp) + NGX_QUEUES_TOKEN_OVERTAKEN < (previous))


typedef struct {
    u_char              name[NGX_QUEUES_TOKEN_LEN + 1];
    uint64_t            stamp;
} ngx_queues_token_t;


typedef struct {
    ngx_queues_token_t  own;
    uint64_t            previous;   /* the stamp of its last write; 0: none */
    ngx_uint_t          nretired;
    ngx_queues_token_t  retired[NGX_QUEUES_TOKENS_REMOVED];
} ngx_queues_tokens_renewal_t;


typedef struct {
    ngx_uint_t          is_empty;   /* the directory is known to have no folder */
    ngx_uint_t          n;
    ngx_queues_token_t  tokens[NGX_QUEUES_TOKENS_LISTED];
} ngx_queues_tokens_listing_t;


#pragma GCC visibility push(hidden)


ngx_uint_t ngx_queues_token_is_name(const u_char *name);

/* Whether the directory has the token of a write, with its stamp. */
ngx_uint_t ngx_queues_token_is_present(ngx_queues_files_task_t *task,
    ngx_fd_t directory);

/* The work of two tasks, whose states are a renewal and a listing. */
void ngx_queues_tokens_renew(ngx_queues_files_task_t *task, ngx_fd_t directory);
void ngx_queues_tokens_list(ngx_queues_files_task_t *task, ngx_fd_t directory);

/* A listing that also sets is_empty. */
void ngx_queues_tokens_survey(ngx_queues_files_task_t *task, ngx_fd_t directory);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_TOKENS_H_INCLUDED_ */
