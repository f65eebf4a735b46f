
/* Addresses of the nodes that a cluster or a sentinel announces. */

#include "ngx_queues_redis_link.h"
#include "../net/ngx_queues_net.h"


static ngx_int_t ngx_queues_redis_node_addrs(ngx_pool_t *pool,
    ngx_queues_conf_node_t *node, ngx_addr_t *addrs, ngx_uint_t naddrs);


ngx_queues_conf_node_t *
ngx_queues_redis_node_create(ngx_pool_t *pool, ngx_queues_conf_redis_t *conf,
    ngx_str_t *host, in_port_t port)
{
    u_char                  *text;
    ngx_int_t                rc;
    ngx_addr_t               addr;
    ngx_uint_t               i, ipv6;
    ngx_queues_conf_node_t  *node, *seed;

    seed = NULL;

    for (i = 0; i < conf->nseeds; i++) {
        if (ngx_queues_text_equal(&conf->seeds[i].host, host)) {
            seed = &conf->seeds[i];

            if (seed->port == port) {
                return seed;
            }
        }
    }

    node = ngx_pcalloc(pool, sizeof(ngx_queues_conf_node_t));
    text = ngx_pnalloc(pool, host->len + sizeof("[]:65535"));

    if (node == NULL || text == NULL) {
        return NULL;
    }

    ipv6 = (ngx_strlchr(host->data, host->data + host->len, ':') != NULL);

    node->address.data = text;
    node->address.len = ngx_sprintf(text, ipv6 ? "[%V]:%d" : "%V:%d", host,
                                    (int) port)
                        - text;
    node->host.data = text + ipv6;
    node->host.len = host->len;
    node->port = port;

    rc = ngx_parse_addr(pool, &addr, host->data, host->len);

    node->named = (rc == NGX_DECLINED);

    if (seed) {
        node->dns = seed->dns;

    } else if (node->named) {
        node->dns.source = conf->resolver ? NGX_QUEUES_CONF_DNS_RESOLVER
                                          : NGX_QUEUES_CONF_DNS_SYSTEM;
        node->dns.name = node->host;
    }

    if (rc == NGX_OK) {
        rc = ngx_queues_redis_node_addrs(pool, node, &addr, 1);

    } else if (node->named && seed && seed->naddrs) {
        rc = ngx_queues_redis_node_addrs(pool, node, seed->addrs, seed->naddrs);
    }

    return (rc == NGX_ERROR) ? NULL : node;
}


static ngx_int_t
ngx_queues_redis_node_addrs(ngx_pool_t *pool, ngx_queues_conf_node_t *node,
    ngx_addr_t *addrs, ngx_uint_t naddrs)
{
    ngx_uint_t           i;
    ngx_resolver_addr_t  from;

    node->addrs = ngx_pcalloc(pool, naddrs * sizeof(ngx_addr_t));
    if (node->addrs == NULL) {
        return NGX_ERROR;
    }

    for (i = 0; i < naddrs; i++) {
        from.sockaddr = addrs[i].sockaddr;
        from.socklen = addrs[i].socklen;

        if (ngx_queues_net_copy_addr(pool, &node->addrs[i], &from, node->port)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    node->naddrs = naddrs;

    return NGX_OK;
}
