
/* The Prefer header (RFC 7240), as far as it limits the wait for a reply. */

#ifndef _NGX_QUEUES_BASE_PREFER_H_INCLUDED_
#define _NGX_QUEUES_BASE_PREFER_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


typedef struct {
    uint64_t  seconds;
    unsigned  has_wait:1;
    unsigned  async:1;
} ngx_queues_base_prefer_t;


#pragma GCC visibility push(hidden)


/*
 * Adds one header line to preferences that start zeroed.  As the RFC requires,
 * the first "wait" counts, and unknown or malformed preferences are ignored.
 */
void ngx_queues_base_prefer_parse(const ngx_str_t *line,
    ngx_queues_base_prefer_t *prefer);

/* How long the client wants to wait: at most "limit". */
ngx_msec_t ngx_queues_base_prefer_wait(const ngx_queues_base_prefer_t *prefer,
    ngx_msec_t limit);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_PREFER_H_INCLUDED_ */
