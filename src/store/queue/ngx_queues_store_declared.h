
/* The settings that queues_queue has set: see redis/queue/declared.lua. */

#ifndef _NGX_QUEUES_STORE_DECLARED_H_INCLUDED_
#define _NGX_QUEUES_STORE_DECLARED_H_INCLUDED_


#include "../core/ngx_queues_store_function.h"


typedef struct {
    uint64_t           index;       /* identifies it in the reply */
    ngx_str_t          owner;       /* "q": the queue; "s": its subscription */
    ngx_str_t          field;
    int64_t            initial;     /* the default; -1: an empty text */
    ngx_uint_t         is_declared;
} ngx_queues_store_declared_t;


typedef struct {
    ngx_str_t          ref;
    ngx_queues_list_t  settings;
} ngx_queues_store_declaration_t;


typedef struct {
    ngx_queues_list_t  indexes;     /* of uint64_t */
} ngx_queues_store_removed_t;


#pragma GCC visibility push(hidden)


/* The reply is an ngx_queues_store_removed_t. */
ngx_queues_store_declare(ngx_queues_store_queue_declared,
    ngx_queues_store_declaration_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_DECLARED_H_INCLUDED_ */
