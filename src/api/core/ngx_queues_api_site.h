
/*
 * How the APIs work with the rest of a site's configuration: error_page,
 * rewrite, method restrictions and add_header.
 */

#ifndef _NGX_QUEUES_API_SITE_H_INCLUDED_
#define _NGX_QUEUES_API_SITE_H_INCLUDED_


#include "ngx_queues_api.h"


/* an error of nginx that error_page has redirected */
typedef struct {
    ngx_uint_t                       status;
    const ngx_queues_api_surface_t  *surface;  /* NULL: outside of the APIs */
    void                           **loc_conf; /* of the original location */
    unsigned                         named:1;  /* to a named location */
    unsigned                         options:1;
    unsigned                         barred:1; /* from a fallback location */
} ngx_queues_api_rejection_t;


typedef struct {
    ngx_uint_t                       method;
    ngx_str_t                        name;
} ngx_queues_api_method_t;


#pragma GCC visibility push(hidden)


/* in the order of an Allow header */
extern const ngx_queues_api_method_t  ngx_queues_api_methods[];

/* Merge handler: makes error pages record the rejections they redirect. */
char *ngx_queues_api_error_page_watch(ngx_conf_t *cf, void *parent,
    void *child);

/* The first rejection of a main request, or NULL. */
ngx_queues_api_rejection_t *ngx_queues_api_rejection(ngx_http_request_t *r);

/*
 * The error_page that is written beside queues_enqueue for this status, if it
 * leads to a named location; otherwise NULL.  Sets the location's name.
 */
ngx_http_err_page_t *ngx_queues_api_fallback(ngx_http_request_t *r,
    ngx_uint_t status, ngx_str_t *name);

/* Rewrite phase handler that keeps nginx's rejections out of that location. */
ngx_int_t ngx_queues_api_fallback_guard(ngx_http_request_t *r);

/* The API that the path names, while nginx has chosen no location; or NULL. */
const ngx_queues_api_surface_t *ngx_queues_api_surface_by_path(
    ngx_http_request_t *r);

/* Replaces the 2xx of an error page for a rejected API request. */
void ngx_queues_api_error_page_status(ngx_http_request_t *r);

/*
 * The undecoded path and query of the request, without a prefix that a rewrite
 * has removed.  NGX_DECLINED, with the whole target, if r->uri was replaced by
 * something else; NGX_ERROR when out of memory.
 */
ngx_int_t ngx_queues_api_target(ngx_http_request_t *r, ngx_str_t *target);

/* Rewrite phase handler that applies X-HTTP-Method-Override. */
ngx_int_t ngx_queues_api_override_handler(ngx_http_request_t *r);

/* 1 if that handler has found a method that it does not know. */
ngx_uint_t ngx_queues_api_override_invalid(ngx_http_request_t *r);

/* Merges the module's CORS headers into those that add_header has set. */
ngx_int_t ngx_queues_api_cors_merge(ngx_http_request_t *r);

/*
 * Sets value if the request, data, has the header with this lowercase name.
 * NGX_ERROR if it is repeated.
 */
ngx_int_t ngx_queues_api_single_header(void *data, const ngx_str_t *name,
    ngx_str_t *value);

/* The last header with the name, or NULL. */
ngx_table_elt_t *ngx_queues_api_last_header(ngx_list_t *headers,
    ngx_str_t *name);


/* lowercase; these describe a connection, and a delivery has its own */
extern const ngx_str_t  ngx_queues_api_connection_headers[];

/* Takes a lowercase header name. */
ngx_uint_t ngx_queues_api_connection_header(ngx_str_t *name);

/* Copies a header name in lowercase.  Returns like a parameter's reader. */
const char *ngx_queues_api_header_name(ngx_conf_t *cf, ngx_str_t *spelling,
    ngx_str_t *name);

/* Appends any bytes to a JSON string, one character for each. */
void ngx_queues_api_header_latin1(ngx_queues_json_t *out, ngx_str_t *value);


/*
 * Counts a send that nginx rejects with an error page.  A direct call would be
 * a cycle, so the module sets the hook.
 */
typedef void ngx_queues_api_error_page_hook_t(ngx_http_request_t *r,
    const ngx_queues_api_surface_t *surface, ngx_uint_t status);

ngx_queues_api_error_page_hook_t          ngx_queues_api_nginx_error_page;
extern ngx_queues_api_error_page_hook_t  *ngx_queues_api_error_page_hook;


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SITE_H_INCLUDED_ */
