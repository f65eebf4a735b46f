
/*
 * Gives a delivery the properties of the request that was enqueued.  r->uri
 * stays the target's: nginx selects locations and files by it, and the sender
 * must not choose those.
 */

#include "ngx_queues_push_client.h"
#include "../../base/text/ngx_queues_base_text.h"


static ngx_str_t  ngx_queues_push_replay_scheme = ngx_string("scheme");
static ngx_str_t  ngx_queues_push_replay_https = ngx_string("https");


/* only an indexed variable has a value that can be set for a request */

ngx_int_t
ngx_queues_push_replay_init(ngx_conf_t *cf)
{
    if (ngx_http_get_variable_index(cf, &ngx_queues_push_replay_scheme)
        == NGX_ERROR
        || ngx_http_get_variable_index(cf, &ngx_queues_push_replay_https)
           == NGX_ERROR)
    {
        return NGX_ERROR;
    }

    return NGX_OK;
}


static void
ngx_queues_push_replay_variable(ngx_http_request_t *r, ngx_str_t *name,
    ngx_str_t *text)
{
    ngx_http_variable_t        *variable;
    ngx_http_variable_value_t  *value;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    variable = ngx_hash_find(&cmcf->variables_hash,
                             ngx_hash_key(name->data, name->len), name->data,
                             name->len);

    value = &r->variables[variable->index];
    value->len = text->len;
    value->data = text->data;
    value->valid = 1;
}


static ngx_int_t
ngx_queues_push_replay_line(ngx_http_request_t *r,
    ngx_queues_base_request_t *original)
{
    ngx_str_t  rest, path;

    if (ngx_queues_text_is(&original->method, "PUT")) {
        r->method = NGX_HTTP_PUT;
        ngx_str_set(&r->method_name, "PUT");

    } else if (ngx_queues_text_is(&original->method, "PATCH")) {
        r->method = NGX_HTTP_PATCH;
        ngx_str_set(&r->method_name, "PATCH");
    }

    /* "proxy_pass http://app$request_uri" needs a path after the name */

    if (original->uri.len && original->uri.data[0] == '/') {
        r->unparsed_uri.len = original->uri.len;
        r->unparsed_uri.data = ngx_pstrdup(r->pool, &original->uri);

        if (r->unparsed_uri.data == NULL) {
            return NGX_ERROR;
        }

        /* a proxy_pass without a URI then sends this one */

        r->valid_unparsed_uri = 1;

        rest = r->unparsed_uri;
        (void) ngx_queues_base_word(&rest, '#', &r->args);
        (void) ngx_queues_base_word(&r->args, '?', &path);
    }

    r->request_line.len = r->method_name.len + r->unparsed_uri.len
                          + sizeof("  HTTP/1.1") - 1;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_push_replay_host(ngx_http_request_t *r, ngx_str_t *host)
{
    ngx_str_t  *server;

    server = &r->headers_in.server;

    server->len = ngx_queues_base_host_length(host);
    server->data = ngx_pnalloc(r->pool, server->len);

    if (server->data == NULL) {
        return NGX_ERROR;
    }

    ngx_strlow(server->data, host->data, server->len);

#if (NGX_QUEUES_HAVE_REQUEST_PORT)
    {
    u_char     *last, *colon;
    ngx_int_t   port;

    last = host->data + host->len;
    colon = ngx_strlchr(host->data + server->len, last, ':');
    port = colon ? ngx_atoi(colon + 1, last - colon - 1) : 0;

    r->port = (port > 0 && port <= 65535) ? (in_port_t) port : 0;
    }
#endif

    return NGX_OK;
}


static void
ngx_queues_push_replay_port(struct sockaddr *address, ngx_str_t *text)
{
    ngx_int_t  port;

    port = ngx_atoi(text->data, text->len);

    if (port > 0 && port <= 65535) {
        ngx_inet_set_port(address, (in_port_t) port);
    }
}


static ngx_int_t
ngx_queues_push_replay_client(ngx_connection_t *c,
    ngx_queues_base_request_t *original)
{
    ngx_int_t   rc;
    ngx_addr_t  address;

    rc = ngx_parse_addr(c->pool, &address, original->remote_addr.data,
                        original->remote_addr.len);

    if (rc == NGX_ERROR) {
        return NGX_ERROR;
    }

    if (rc == NGX_DECLINED) {
        c->socklen = sizeof(struct sockaddr_un);
        c->sockaddr = ngx_pcalloc(c->pool, c->socklen);

        if (c->sockaddr == NULL) {
            return NGX_ERROR;
        }

        c->sockaddr->sa_family = AF_UNIX;
        ngx_str_set(&c->addr_text, "unix:");

        return NGX_OK;
    }

    c->sockaddr = address.sockaddr;
    c->socklen = address.socklen;
    c->addr_text.len = original->remote_addr.len;
    c->addr_text.data = ngx_pstrdup(c->pool, &original->remote_addr);

    ngx_queues_push_replay_port(c->sockaddr, &original->remote_port);

    return c->addr_text.data ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_push_replay(ngx_http_request_t *r,
    ngx_queues_base_request_t *original, ngx_str_t *host)
{
    static ngx_str_t  on = ngx_string("on");

    if (ngx_queues_text_is(&original->scheme, "https")) {
        ngx_queues_push_replay_variable(r, &ngx_queues_push_replay_scheme,
                                        &ngx_queues_push_replay_https);
        ngx_queues_push_replay_variable(r, &ngx_queues_push_replay_https, &on);
    }

    if (original->host.len) {
        *host = original->host;

        if (ngx_queues_push_replay_host(r, host) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    if (original->remote_addr.len
        && ngx_queues_push_replay_client(r->connection, original) != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_push_replay_port(r->connection->local_sockaddr,
                                &original->server_port);

    return ngx_queues_push_replay_line(r, original);
}
