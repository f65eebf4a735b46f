
/*
 * The faults behind the findings about the backlog, the spool, and nodes that
 * disagree.  A node's workers share them.
 */

#ifndef _NGX_QUEUES_STORE_FAULTS_H_INCLUDED_
#define _NGX_QUEUES_STORE_FAULTS_H_INCLUDED_


#include "../../stat/ngx_queues_stat_metrics.h"


#define ngx_queues_fault(which)  (&ngx_queues_stat_node->faults[which])

#define ngx_queues_fault_lasts(which)                                         \
    ngx_queues_stat_fault_lasts(ngx_queues_fault(which))


#pragma GCC visibility push(hidden)


/* Begins or prolongs a fault.  subject is a hash of what has failed, or 0. */
void ngx_queues_fault_set(ngx_queues_stat_fault_e which, uint32_t subject,
    const u_char *evidence);

/* The same, and logs the finding if it is new and not accepted. */
void ngx_queues_fault_raise(ngx_queues_stat_fault_e which, uint32_t subject,
    const char *fmt, ...);

/* Ends a fault, if it is about this subject. */
void ngx_queues_fault_clear(ngx_queues_stat_fault_e which, uint32_t subject);

/* This node could not read a project's packed messages at all. */
void ngx_queues_fault_set_unreadable(const ngx_str_t *root);

/* Whether that happened within the last 10 s. */
ngx_uint_t ngx_queues_fault_is_unreadable(const ngx_str_t *root);

/* Whether other nodes may be able to read files that this one cannot. */
ngx_uint_t ngx_queues_fault_impairs_reads(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_FAULTS_H_INCLUDED_ */
