
/* How the parts of the spool start each other, and report their findings. */

#ifndef _NGX_QUEUES_STORE_SPOOL_PARTS_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_PARTS_H_INCLUDED_


#include "ngx_queues_store_spool_replay.h"


#pragma GCC visibility push(hidden)

void ngx_queues_spool_accept_init(void);

/* In the first worker. */
ngx_int_t ngx_queues_spool_survey_init(void);

/* Begins or ends spool_failing after a write.  err is 0 after a success. */
void ngx_queues_spool_report_write(ngx_queues_spool_folder_t *folder,
    ngx_err_t err);

/*
 * Renews or ends the findings, by the directory's error and the replays.  Until
 * the worker has seen the disk respond, it keeps those of its predecessor.
 */
void ngx_queues_spool_report(ngx_err_t err, ngx_queues_replay_t *replays,
    ngx_uint_t has_responded);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_PARTS_H_INCLUDED_ */
