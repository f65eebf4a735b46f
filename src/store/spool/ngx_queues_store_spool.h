
/*
 * queues_spool keeps requests in this node's files while Redis cannot take
 * them.  docs/internals/spool.md has its invariants.
 */

#ifndef _NGX_QUEUES_STORE_SPOOL_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_H_INCLUDED_


#include "../log/ngx_queues_store_log.h"
#include "../queue/ngx_queues_store_queue.h"
#include "../../conf/ngx_queues_conf.h"


/* seconds after which a waiting request is reported */
#define NGX_QUEUES_SPOOL_LATE  10


/* of an inbox, or of a project's logs */
typedef struct ngx_queues_spool_folder_s  ngx_queues_spool_folder_t;


typedef struct {
    ngx_str_t    name;
    int64_t      waiting;           /* requests */
    int64_t      rejected;
    int64_t      bytes;
    int64_t      unstored_messages;
    int64_t      rejected_messages;
    time_t       oldest_age;
} ngx_queues_spool_status_t;


typedef enum {
    NGX_QUEUES_SPOOL_UNDECLARED = 0,
    NGX_QUEUES_SPOOL_APPLIED,
    NGX_QUEUES_SPOOL_APPLYING,
    NGX_QUEUES_SPOOL_UNAPPLIED      /* the last attempt failed */
} ngx_queues_spool_declaration_e;


/* what the replay needs from queues_queue and queues_enqueue */
typedef struct {
    /* Also starts to apply it, if that is due or the queue is missing. */
    ngx_queues_spool_declaration_e  (*declaration)(
        ngx_queues_store_sending_t *send, ngx_uint_t is_missing);

    /* A send with an archive was stored. */
    void                            (*copied)(ngx_queues_store_sending_t *send,
        ngx_queues_store_send_reply_t *reply);
} ngx_queues_spool_hooks_t;


#pragma GCC visibility push(hidden)


extern const ngx_command_t  ngx_queues_spool_commands[];


/*
 * Sets the folder for a location's requests; NULL if it has no spool.  names
 * are the organization, the project and, except for logs, the queue.
 */
ngx_int_t ngx_queues_spool_add_folder(ngx_conf_t *cf,
    ngx_queues_conf_loc_t *qlcf, ngx_str_t *names,
    ngx_queues_spool_folder_t **folder);

/* At the end of the configuration.  NGX_ERROR after an [emerg]. */
ngx_int_t ngx_queues_spool_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf);

/* In the master, and in each worker. */
void ngx_queues_spool_prepare(ngx_cycle_t *cycle);
ngx_int_t ngx_queues_spool_init(ngx_queues_conf_main_t *qmcf,
    const ngx_queues_spool_hooks_t *hooks);


/*
 * These copy their arguments and work like the store's functions, but the
 * result can also be NGX_QUEUES_STORE_SPOOLED.
 */

/* For one message.  If it does not fit its queue, it never gets a file. */
ngx_int_t ngx_queues_spool_send(ngx_queues_spool_folder_t *folder,
    const ngx_queues_store_sending_t *send, ngx_uint_t fits);

/* For a push for which ngx_queues_spool_takes() is true. */
ngx_int_t ngx_queues_spool_push(ngx_queues_spool_folder_t *folder,
    ngx_str_t *root, ngx_queues_store_log_push_t *push,
    ngx_queues_store_done_pt done, void *data);

ngx_uint_t ngx_queues_spool_takes(ngx_queues_store_log_push_t *push);

/*
 * For a request that can neither be spooled nor overtake the folder's files.
 * NGX_DECLINED if it may go to Redis now.  Otherwise the result says if it may.
 */
ngx_int_t ngx_queues_spool_await(ngx_queues_spool_folder_t *folder,
    ngx_queues_store_done_pt done, void *data);


/*
 * Of the logs of an organization and a project.  Returns whether they have a
 * folder.  If not, the status is all zeros.
 */
ngx_uint_t ngx_queues_spool_logs_status(ngx_str_t *names,
    ngx_queues_spool_status_t *status);

/* The same for a queue of a project ("org/project"). */
ngx_uint_t ngx_queues_spool_inbox_status(ngx_str_t *project, ngx_str_t *queue,
    ngx_queues_spool_status_t *status);

/* Visits each folder whose contents are known. */
void ngx_queues_spool_visit(
    void (*visit)(void *data, ngx_queues_spool_status_t *status), void *data);

/* Whether the node has the finding spool_failing. */
ngx_uint_t ngx_queues_spool_is_failing(void);

/* The same, but not for a failed write, which may concern only one folder. */
ngx_uint_t ngx_queues_spool_is_unusable(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_H_INCLUDED_ */
