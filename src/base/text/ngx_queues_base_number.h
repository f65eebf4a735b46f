
/* The Number type of SQS message attributes. */

#ifndef _NGX_QUEUES_BASE_NUMBER_H_INCLUDED_
#define _NGX_QUEUES_BASE_NUMBER_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#pragma GCC visibility push(hidden)


/*
 * 1 for a decimal number of at most 38 digits, with a magnitude from 1e-128 to
 * 1e126.  The text must not be empty.
 */
ngx_uint_t ngx_queues_base_is_number(ngx_str_t *text);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_NUMBER_H_INCLUDED_ */
