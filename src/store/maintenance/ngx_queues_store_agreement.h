
/* Reports the settings in which this node disagrees with another one. */

#ifndef _NGX_QUEUES_STORE_AGREEMENT_H_INCLUDED_
#define _NGX_QUEUES_STORE_AGREEMENT_H_INCLUDED_


#include "../../conf/ngx_queues_conf.h"


#pragma GCC visibility push(hidden)


/* The first worker compares the settings periodically. */
void ngx_queues_agreement_init(ngx_cycle_t *cycle, ngx_queues_conf_main_t *qmcf);

/* Compares them now, in any worker. */
void ngx_queues_agreement_compare(void);

/* Whether to keep waiting for a comparison that began that long ago. */
ngx_uint_t ngx_queues_agreement_is_pending(ngx_msec_t waited);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_AGREEMENT_H_INCLUDED_ */
