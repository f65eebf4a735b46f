
#ifndef _NGX_QUEUES_NET_AUTHORITY_H_INCLUDED_
#define _NGX_QUEUES_NET_AUTHORITY_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_http.h>


/*
 * The host and optional port of a request, as the client has written them.
 * HTTP/3 has ":authority" instead of a Host header, and HTTP/1.0 can have
 * neither: then the result is empty.
 */

static ngx_inline ngx_str_t
ngx_queues_net_authority(ngx_http_request_t *r)
{
    if (r->headers_in.host) {
        return r->headers_in.host->value;
    }

    /* a subrequest has no host_start */

    if (r->main->host_end) {
        return (ngx_str_t) { r->main->host_end - r->main->host_start,
                             r->main->host_start };
    }

    return r->headers_in.server;
}


#endif /* _NGX_QUEUES_NET_AUTHORITY_H_INCLUDED_ */
