
/*
 * Prepares workers to look the Redis host names up again.  The system's
 * resolver blocks, so they use nginx's, with the system's name servers.  It
 * knows neither /etc/hosts nor search domains: both are dealt with here, while
 * blocking is allowed.
 */

#include "ngx_queues_conf.h"

#include <resolv.h>


#define NGX_QUEUES_CONF_HOSTS        "/etc/hosts"
#define NGX_QUEUES_CONF_RESOLV_CONF  "/etc/resolv.conf"

#define NGX_QUEUES_CONF_SEPARATORS   " \t\r\n"


typedef struct {
    ngx_array_t  servers;       /* ngx_str_t, as "resolver" takes them */
    ngx_array_t  domains;       /* ngx_str_t */
    ngx_uint_t   ndots;
} ngx_queues_conf_dns_t;


static ngx_int_t
ngx_queues_conf_names_add(ngx_array_t *list, const char *format,
    const void *value, size_t len)
{
    u_char     *p;
    ngx_str_t  *item;

    p = ngx_pnalloc(list->pool, ngx_strlen(format) + len);

    item = p ? ngx_array_push(list) : NULL;
    if (item == NULL) {
        return NGX_ERROR;
    }

    item->data = p;
    item->len = ngx_sprintf(p, format, len, value) - p;

    p[item->len] = '\0';

    return NGX_OK;
}


static ngx_int_t
ngx_queues_conf_names_option(ngx_queues_conf_dns_t *dns, char *key, char *word)
{
    size_t      len;
    ngx_int_t   ndots;
    ngx_addr_t  addr;

    len = ngx_strlen(word);

    if (ngx_strcmp(key, "search") == 0) {
        len -= (word[len - 1] == '.');

        return len ? ngx_queues_conf_names_add(&dns->domains, "%*s", word, len)
                   : NGX_OK;
    }

    if (ngx_strcmp(key, "options") == 0
        && ngx_strncmp(word, "ndots:", 6) == 0)
    {
        ndots = ngx_atoi((u_char *) word + 6, len - 6);
        dns->ndots = ngx_max(ndots, 0);
    }

    /* nginx cannot use an IPv6 address with a zone */

    if (ngx_strcmp(key, "nameserver") == 0
        && dns->servers.nelts < NGX_QUEUES_CONF_NAME_SERVERS_MAX
        && ngx_parse_addr(dns->servers.pool, &addr, (u_char *) word, len)
           == NGX_OK)
    {
        return ngx_queues_conf_names_add(&dns->servers,
                                         ngx_strchr(word, ':') ? "[%*s]" : "%*s",
                                         word, len);
    }

    return NGX_OK;
}


/* musl has no res_ninit().  A missing file means the system's defaults. */

static ngx_int_t
ngx_queues_conf_names_read(ngx_conf_t *cf, ngx_queues_conf_dns_t *dns)
{
    FILE       *file;
    char       *line, *key, *word, *rest;
    size_t      size;
    ngx_int_t   rc;

    dns->ndots = 1;

    if (ngx_array_init(&dns->servers, cf->pool, 4, sizeof(ngx_str_t)) != NGX_OK
        || ngx_array_init(&dns->domains, cf->pool, 4, sizeof(ngx_str_t))
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    file = fopen(NGX_QUEUES_CONF_RESOLV_CONF, "re");
    line = NULL;
    size = 0;
    rc = NGX_OK;

    while (file && rc == NGX_OK && getline(&line, &size, file) != -1) {
        line[strcspn(line, "#;")] = '\0';

        key = strtok_r(line, NGX_QUEUES_CONF_SEPARATORS, &rest);
        if (key == NULL) {
            continue;
        }

        /* the last of these lines counts */

        if (ngx_strcmp(key, "search") == 0 || ngx_strcmp(key, "domain") == 0) {
            key = "search";
            dns->domains.nelts = 0;
        }

        while (rc == NGX_OK
               && (word = strtok_r(NULL, NGX_QUEUES_CONF_SEPARATORS, &rest)))
        {
            rc = ngx_queues_conf_names_option(dns, key, word);
        }
    }

    free(line);

    if (file) {
        (void) fclose(file);
    }

    if (rc == NGX_OK && dns->servers.nelts == 0) {
        return ngx_queues_conf_names_option(dns, "nameserver", "127.0.0.1");
    }

    return rc;
}


static ngx_uint_t
ngx_queues_conf_names_in_hosts(ngx_str_t *host)
{
    FILE        *file;
    char        *line, *word, *rest;
    size_t       size;
    ngx_uint_t   found;

    file = fopen(NGX_QUEUES_CONF_HOSTS, "re");
    if (file == NULL) {
        return 0;
    }

    line = NULL;
    size = 0;
    found = 0;

    while (!found && getline(&line, &size, file) != -1) {
        line[strcspn(line, "#")] = '\0';

        for (word = strtok_r(line, NGX_QUEUES_CONF_SEPARATORS, &rest);
             word && !found;
             word = strtok_r(NULL, NGX_QUEUES_CONF_SEPARATORS, &rest))
        {
            found = ngx_strlen(word) == host->len
                    && ngx_strncasecmp((u_char *) word, host->data, host->len)
                       == 0;
        }
    }

    free(line);
    (void) fclose(file);

    return found;
}


/* Returns the host's entry in the running configuration, if DNS gave it. */

static ngx_queues_conf_name_t *
ngx_queues_conf_names_previous(ngx_cycle_t *old, ngx_str_t *host)
{
    ngx_uint_t               i;
    ngx_queues_conf_main_t  *qmcf;
    ngx_queues_conf_node_t  *seed;

    qmcf = NULL;

    /* that configuration may not have loaded this module */

    for (i = 0; old && i < old->modules_n; i++) {
        if (old->modules[i] == &ngx_queues_module) {
            qmcf = ngx_http_cycle_get_module_main_conf(old, ngx_queues_module);
        }
    }

    for (i = 0; qmcf && qmcf->redis.seeds && i < qmcf->redis.nseeds; i++) {
        seed = &qmcf->redis.seeds[i];

        if (seed->dns.source == NGX_QUEUES_CONF_DNS_SYSTEM
            && ngx_queues_same_name(&seed->host, host))
        {
            return &seed->dns;
        }
    }

    return NULL;
}


/*
 * NGX_DECLINED if the name servers lack the name, which the system may still
 * find, as with mDNS.  NGX_AGAIN if they fail.
 */

static ngx_int_t
ngx_queues_conf_names_query(ngx_str_t *name, ngx_addr_t *expected)
{
    int     type;
    u_char  answer[NS_PACKETSZ];

    type = (expected->sockaddr->sa_family == AF_INET) ? ns_t_a : ns_t_aaaa;

    if (res_query((char *) name->data, ns_c_in, type, answer, sizeof(answer))
        != -1)
    {
        return NGX_OK;
    }

    return (h_errno == HOST_NOT_FOUND || h_errno == NO_DATA) ? NGX_DECLINED
                                                             : NGX_AGAIN;
}


static ngx_uint_t
ngx_queues_conf_names_overlap(ngx_queues_conf_node_t *seed, ngx_url_t *url)
{
    ngx_addr_t  *a, *b;

    for (a = seed->addrs; a < seed->addrs + seed->naddrs; a++) {
        for (b = url->addrs; b < url->addrs + url->naddrs; b++) {
            if (ngx_cmp_sockaddr(a->sockaddr, a->socklen, b->sockaddr,
                                 b->socklen, 0)
                == NGX_OK)
            {
                return 1;
            }
        }
    }

    return 0;
}


/*
 * Tries an absolute name, and returns whether the search ends with it.  If its
 * lookup fails, it may still be the one that the system has found.  So it is
 * kept, unless a later name has one of the seed's addresses.
 */

static ngx_uint_t
ngx_queues_conf_names_try(ngx_conf_t *cf, ngx_queues_conf_node_t *seed,
    ngx_str_t *absolute, ngx_queues_conf_name_t *previous)
{
    ngx_int_t   in_dns;
    ngx_str_t   name = { absolute->len - 1, absolute->data };
    ngx_url_t   url = { .host = *absolute };
    ngx_uint_t  found;

    found = (ngx_inet_resolve_host(cf->temp_pool, &url) == NGX_OK);
    in_dns = ngx_queues_conf_names_query(absolute, seed->addrs);
    found |= (in_dns == NGX_OK);

    if (previous && previous->answered
        && ngx_queues_same_name(&previous->name, &name))
    {
        /* the seed's addresses may be those of a later domain's server */

        if (url.naddrs == 0) {
            seed->naddrs = 0;
            return 1;
        }

    } else if (seed->dns.source == NGX_QUEUES_CONF_DNS_SYSTEM
               && !(url.naddrs && ngx_queues_conf_names_overlap(seed, &url)))
    {
        return 0;
    }

    if (found || in_dns == NGX_AGAIN) {
        seed->dns.source = NGX_QUEUES_CONF_DNS_SYSTEM;
        seed->dns.name = name;
        seed->dns.answered = (found && in_dns != NGX_DECLINED);
    }

    return found;
}


/*
 * Repeats the system's search, to learn which name it found.  Sets no source if
 * the addresses did not come from DNS, where the same name may belong to
 * another server.
 */

static ngx_int_t
ngx_queues_conf_names_complete(ngx_conf_t *cf, ngx_queues_conf_dns_t *dns,
    ngx_queues_conf_node_t *seed, ngx_queues_conf_name_t *previous)
{
    u_char      *p;
    ngx_str_t    host, name, *domains;
    ngx_uint_t   i, dots, ndomains, bare;

    host = seed->host;

    if (ngx_queues_conf_names_in_hosts(&host)) {
        return NGX_OK;
    }

    domains = dns->domains.elts;
    ndomains = dns->domains.nelts;

    if (host.data[host.len - 1] == '.') {
        host.len--;
        ndomains = 0;
    }

    for (dots = 0, i = 0; i < host.len; i++) {
        dots += (host.data[i] == '.');
    }

    /* the position of the name without a domain */

    bare = (dots >= dns->ndots) ? 0 : ndomains;

    for (i = 0; i <= ndomains; i++) {
        name.data = ngx_pnalloc(cf->pool,
                                host.len + 3 + (i == bare ? 0 : domains->len));
        if (name.data == NULL) {
            return NGX_ERROR;
        }

        p = ngx_sprintf(name.data, "%V.", &host);

        if (i != bare) {
            p = ngx_sprintf(p, "%V.", domains++);
        }

        *p = '\0';

        name.len = p - name.data;

        if (ngx_queues_conf_names_try(cf, seed, &name, previous)) {
            break;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_conf_names_source(ngx_conf_t *cf, ngx_queues_conf_dns_t *dns,
    ngx_queues_conf_node_t *seed)
{
    ngx_uint_t               i;
    ngx_queues_conf_name_t  *previous;

    previous = ngx_queues_conf_names_previous(cf->cycle->old_cycle,
                                              &seed->host);

    if (seed->named && seed->naddrs
        && ngx_queues_conf_names_complete(cf, dns, seed, previous) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (seed->naddrs) {
        seed->dns.ipv4_only = 1;

        for (i = 0; i < seed->naddrs; i++) {
            if (seed->addrs[i].sockaddr->sa_family != AF_INET) {
                seed->dns.ipv4_only = 0;
            }
        }

        return NGX_OK;
    }

    if (previous == NULL) {
        seed->dns.source = NGX_QUEUES_CONF_DNS_EITHER;
        seed->dns.name = seed->host;
        return NGX_OK;
    }

    /* without its addresses, which may be from before a failover */

    seed->dns = *previous;
    seed->dns.name.data = ngx_pstrdup(cf->pool, &previous->name);

    return seed->dns.name.data ? NGX_OK : NGX_ERROR;
}


static ngx_resolver_t *
ngx_queues_conf_names_resolver(ngx_conf_t *cf, ngx_str_t *servers, ngx_uint_t n)
{
    ngx_resolver_t  *resolver;

    resolver = ngx_resolver_create(cf, servers, n);

    /*
     * Answers expire immediately.  Even "valid=1s" keeps one for up to two
     * seconds, in which another container can take the address.
     */

    if (resolver) {
        resolver->valid = -1;
    }

    return resolver;
}


/* The same name servers without a cache. */

static ngx_resolver_t *
ngx_queues_conf_names_copy(ngx_conf_t *cf, ngx_resolver_t *original)
{
#if (NGX_QUEUES_HAVE_RESOLVER_LIST)

    return original;

#else

    ngx_uint_t                  i;
    ngx_array_t                 servers;
    ngx_resolver_t             *copy;
    ngx_resolver_connection_t  *rec;

    if (ngx_array_init(&servers, cf->pool, 4, sizeof(ngx_str_t)) != NGX_OK) {
        return NULL;
    }

    rec = original->connections.elts;

    for (i = 0; i < original->connections.nelts; i++) {
        if (ngx_queues_conf_names_add(&servers, "%*s", rec[i].server.data,
                                      rec[i].server.len)
            != NGX_OK)
        {
            return NULL;
        }
    }

    copy = ngx_queues_conf_names_resolver(cf, servers.elts, servers.nelts);
    if (copy == NULL) {
        return NULL;
    }

#if (NGX_HAVE_INET6)
    copy->ipv6 = original->ipv6;
#if (nginx_version >= 1023001)
    copy->ipv4 = original->ipv4;
#endif
#endif

    return copy;

#endif
}


static ngx_int_t
ngx_queues_conf_names_system(ngx_conf_t *cf, ngx_queues_conf_redis_t *redis,
    ngx_array_t *servers, ngx_uint_t ipv6)
{
    ngx_str_t *server = servers->elts;

    ngx_uint_t       i;
    ngx_resolver_t  *resolver;

    for (i = 0; i < servers->nelts; i++) {
        resolver = ngx_queues_conf_names_resolver(cf, &server[i], 1);
        if (resolver == NULL) {
            return NGX_ERROR;
        }

#if (NGX_HAVE_INET6)
        /* unlike the system, nginx fails a lookup if only AAAA fails */
        resolver->ipv6 = ipv6;
#endif

        redis->system_resolvers[i] = resolver;
    }

    redis->nsystem_resolvers = servers->nelts;

    return NGX_OK;
}


ngx_int_t
ngx_queues_conf_follow_names(ngx_conf_t *cf, ngx_queues_conf_redis_t *redis)
{
    ngx_uint_t               i, ipv6;
    ngx_queues_conf_dns_t    dns;
    ngx_queues_conf_node_t  *seed;

    /* in the other modes, Redis can announce names */

    if (redis->mode == NGX_QUEUES_CONF_STANDALONE && !redis->seeds->named) {
        return NGX_OK;
    }

    if (ngx_queues_conf_names_read(cf, &dns) != NGX_OK) {
        return NGX_ERROR;
    }

    /* workers ask for IPv6 addresses unless all hosts have only IPv4 ones */

    ipv6 = 0;

    for (i = 0; i < redis->nseeds; i++) {
        seed = &redis->seeds[i];

        if (ngx_queues_conf_names_source(cf, &dns, seed) != NGX_OK) {
            return NGX_ERROR;
        }

        ipv6 |= !seed->dns.ipv4_only;

        if (seed->naddrs == 0) {
            ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                          "host not found in \"queues_redis %V\": %s until DNS "
                          "has \"%V\" (without search domains); check the name "
                          "for a typo", &seed->address,
                          redis->nseeds > 1 ? "it is skipped"
                                            : "requests get 503",
                          &seed->dns.name);
        }
    }

    if (redis->resolver) {
        redis->resolver = ngx_queues_conf_names_copy(cf, redis->resolver);
        if (redis->resolver == NULL) {
            return NGX_ERROR;
        }
    }

    return ngx_queues_conf_names_system(cf, redis, &dns.servers, ipv6);
}
