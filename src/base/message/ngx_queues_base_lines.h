
/*
 * Header names, and lists of "Name: value" lines that end with CRLF.  In names,
 * "_" equals "-", because FastCGI and uwsgi applications cannot tell them apart.
 */

#ifndef _NGX_QUEUES_BASE_LINES_H_INCLUDED_
#define _NGX_QUEUES_BASE_LINES_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#pragma GCC visibility push(hidden)


extern const ngx_str_t  ngx_queues_base_webhook_id;


ngx_uint_t ngx_queues_base_header_same(const ngx_str_t *one,
    const ngx_str_t *two);

/* The list ends with an empty name. */
ngx_uint_t ngx_queues_base_header_listed(const ngx_str_t *name,
    const ngx_str_t *list);

/* Whether a batch, or a raw delivery, has this header under the prefix. */
ngx_uint_t ngx_queues_base_header_prefixed(const ngx_str_t *name,
    const ngx_str_t *prefix, ngx_uint_t is_raw);

/* Takes the first line off "rest".  NGX_DONE if there is none. */
ngx_int_t ngx_queues_base_lines_next(ngx_str_t *rest, ngx_str_t *name,
    ngx_str_t *value);

/* The first whole line with this name; empty if there is none. */
ngx_str_t ngx_queues_base_lines_find(ngx_str_t lines, const ngx_str_t *name);

/* Removes that line, and wipes the bytes that become free. */
void ngx_queues_base_lines_remove(ngx_str_t *lines, const ngx_str_t *name);

/* Replaces that line by a new last one, for which there must be space. */
void ngx_queues_base_lines_set(ngx_str_t *lines, const ngx_str_t *name,
    const ngx_str_t *value);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_LINES_H_INCLUDED_ */
