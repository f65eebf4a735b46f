
/* The routes about the backlog directory, which are outside all projects. */

#ifndef _NGX_QUEUES_API_BACKLOG_H_INCLUDED_
#define _NGX_QUEUES_API_BACKLOG_H_INCLUDED_


#include "ngx_queues_api_queues.h"


#define ngx_queues_api_is_backlog_route(route)                                \
    ngx_queues_text_starts(&(route)->path, "/v1/backlog/")


#pragma GCC visibility push(hidden)


extern const ngx_queues_api_route_t  ngx_queues_api_backlog_routes[];


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_BACKLOG_H_INCLUDED_ */
