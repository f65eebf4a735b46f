
/* The import of exported messages: a send that restores "ezgh." attributes. */

#ifndef _NGX_QUEUES_API_IMPORT_H_INCLUDED_
#define _NGX_QUEUES_API_IMPORT_H_INCLUDED_


#include "ngx_queues_api_messages.h"


#pragma GCC visibility push(hidden)


extern const ngx_queues_api_route_t  ngx_queues_api_import_routes[];


/* Returns the number of messages, or NGX_ERROR after an error response. */
ngx_int_t ngx_queues_api_read_import(ngx_queues_api_t *api,
    ngx_queues_store_send_t *messages);

/*
 * Checks the attributes, and writes them in the form and order in which they
 * are stored on arrival.  Adds to message->length what counts toward the size.
 */
ngx_int_t ngx_queues_api_import_attributes(ngx_queues_api_input_t *in,
    ngx_queues_store_send_t *message, ngx_uint_t *base64);

/* The rule that a decoded "ezgh." attribute breaks on its own, or NULL. */
const char *ngx_queues_api_import_value_error(ngx_http_request_t *r,
    ngx_str_t *name, ngx_str_t *value);

/* Copies the content of a JSON string, decoded and with a final NUL. */
ngx_int_t ngx_queues_api_import_decode(ngx_queues_api_t *api, ngx_str_t *raw,
    ngx_str_t *text);

/* Reads a groupId or deduplicationId, if it is present. */
ngx_int_t ngx_queues_api_read_fifo_id(ngx_queues_api_input_t *in, void *member);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_IMPORT_H_INCLUDED_ */
