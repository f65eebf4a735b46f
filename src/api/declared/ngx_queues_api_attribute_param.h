
/* "attribute=" of queues_enqueue and queues_schedule. */

#ifndef _NGX_QUEUES_API_ATTRIBUTE_PARAM_H_INCLUDED_
#define _NGX_QUEUES_API_ATTRIBUTE_PARAM_H_INCLUDED_


#include "../queues/ngx_queues_api_messages.h"


#define NGX_QUEUES_API_ATTRIBUTE_FLAGS                                        \
    (NGX_QUEUES_PARAM_REPEATABLE|NGX_QUEUES_PARAM_PAIR|NGX_QUEUES_PARAM_SPACES)


typedef struct {
    ngx_str_t                   name;
    ngx_str_t                   text;
    ngx_http_complex_value_t   *value;          /* only in queues_enqueue */
} ngx_queues_api_attribute_param_t;


#pragma GCC visibility push(hidden)

/* Appends NAME:VALUE to the n attributes.  Returns NULL, or the fix. */
const char *ngx_queues_api_attribute_param(ngx_str_t *pair,
    ngx_queues_api_attribute_param_t *attributes, ngx_uint_t *n);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_ATTRIBUTE_PARAM_H_INCLUDED_ */
