
/*
 * An HTTP request as a message.  No send can set an "ezgh." attribute, so these
 * come from nginx.conf's directives, or from an import that has checked them.
 */

#ifndef _NGX_QUEUES_BASE_REQUEST_H_INCLUDED_
#define _NGX_QUEUES_BASE_REQUEST_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* followed by a lowercase name; a character of the value stands for a byte */
#define NGX_QUEUES_BASE_HEADER    "ezgh.header."
#define NGX_QUEUES_BASE_ENCODING  "ezgh.bodyEncoding"

/*
 * The sender's spelling of the names that are not all lowercase, separated by
 * commas.  It precedes the headers.
 */
#define NGX_QUEUES_BASE_HEADER_NAMES  "ezgh.headerNames"

/*
 * "Name:length" for each line of a repeated header, separated by commas.  The
 * header's own attribute has the values joined by two bytes.  It precedes the
 * headers.
 */
#define NGX_QUEUES_BASE_HEADER_LINES  "ezgh.headerLines"

/* also set by the SQS API */
#define NGX_QUEUES_BASE_DEDUPLICATION  "ezgh.deduplicationId"

/* set by queues_schedule */
#define NGX_QUEUES_BASE_SCHEDULE       "ezgh.schedule"
#define NGX_QUEUES_BASE_SCHEDULED_FOR  "ezgh.scheduledFor"

/* the subscription that a delivery report is about */
#define NGX_QUEUES_BASE_REPORT  "ezgh.report"

#define NGX_QUEUES_BASE_HEADER_NAME_MAX  100

#define ngx_queues_base_request_value(request, part)                          \
    ((ngx_str_t *) ((u_char *) (request) + (part)->offset))


/* what "request" keeps in addition to the headers; any part may be empty */
typedef struct {
    ngx_str_t  method;
    ngx_str_t  uri;            /* as sent, with the query */
    ngx_str_t  host;           /* as sent, with the port */
    ngx_str_t  scheme;
    ngx_str_t  server_port;
    ngx_str_t  remote_addr;
    ngx_str_t  remote_port;
} ngx_queues_base_request_t;


typedef struct {
    ngx_str_t  name;           /* of the attribute, encoded like a header */
    size_t     offset;
} ngx_queues_base_request_part_t;


#pragma GCC visibility push(hidden)


/* ends with an empty name */
extern const ngx_queues_base_request_part_t  ngx_queues_base_request_parts[];


/* The part that an attribute holds, or NULL. */
const ngx_queues_base_request_part_t *ngx_queues_base_request_find(
    ngx_str_t *attribute);

/* 1 for an HTTP token, which needs no escaping in JSON. */
ngx_uint_t ngx_queues_base_is_header_name(ngx_str_t *name);

/* The length of a Host value without its port and final dot, as in $host. */
size_t ngx_queues_base_host_length(ngx_str_t *host);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_REQUEST_H_INCLUDED_ */
