
#include "ngx_queues_base_request.h"
#include "../text/ngx_queues_base_text.h"


#define ngx_queues_base_request_part(name, member)                            \
    { ngx_string("ezgh." name), offsetof(ngx_queues_base_request_t, member) }


const ngx_queues_base_request_part_t  ngx_queues_base_request_parts[] = {
    ngx_queues_base_request_part("method", method),
    ngx_queues_base_request_part("uri", uri),
    ngx_queues_base_request_part("host", host),
    ngx_queues_base_request_part("scheme", scheme),
    ngx_queues_base_request_part("serverPort", server_port),
    ngx_queues_base_request_part("remoteAddr", remote_addr),
    ngx_queues_base_request_part("remotePort", remote_port),
    { ngx_null_string, 0 }
};


const ngx_queues_base_request_part_t *
ngx_queues_base_request_find(ngx_str_t *attribute)
{
    const ngx_queues_base_request_part_t  *part;

    for (part = ngx_queues_base_request_parts; part->name.len; part++) {
        if (ngx_queues_text_equal(&part->name, attribute)) {
            return part;
        }
    }

    return NULL;
}


ngx_uint_t
ngx_queues_base_is_header_name(ngx_str_t *name)
{
    return name->len && ngx_queues_base_consists_of(name, "-!#$%&'*+.^_`|~");
}


size_t
ngx_queues_base_host_length(ngx_str_t *host)
{
    u_char  *end, *last;

    last = host->data + host->len;

    /* an IPv6 address has colons of its own */

    end = ngx_strlchr(host->data, last, ']');
    end = ngx_strlchr(end ? end : host->data, last, ':');
    end = end ? end : last;

    return end - host->data - (end > host->data && end[-1] == '.');
}
