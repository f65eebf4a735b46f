
/*
 * Chooses the address of each connection attempt.  An address from an earlier
 * lookup, or from other name servers, may belong to another Redis, which would
 * confirm sends that are then lost.  So each attempt asks the name's own
 * source, and uses anything else only if that fails or leads to a replica.
 *
 * The source depends on where the name was when nginx loaded its configuration:
 *
 *   /etc/hosts  None.  The address changes only at a reload.
 *   DNS         The name servers in /etc/resolv.conf, in their order.  While
 *               they fail or return a replica, "resolver" is asked too.
 *   Nowhere     The source from before the reload, if that was DNS.  Otherwise
 *               "resolver" and those name servers in turn, without search
 *               domains, until one returns a working address.
 */

#include "ngx_queues_redis_link.h"
#include "../net/ngx_queues_net.h"


/* ms for which a new configuration's addresses need no lookup */
#define NGX_QUEUES_REDIS_FRESH  1000

#define ngx_queues_redis_peers_led(l)                                         \
    ((l)->leader && ngx_queues_redis_link_usable((l)->leader))


static void ngx_queues_redis_peers_handler(ngx_resolver_ctx_t *ctx);
static void ngx_queues_redis_peers_connect_handler(ngx_event_t *ev);
static ngx_int_t ngx_queues_redis_peers_store(ngx_queues_redis_link_t *l,
    ngx_resolver_addr_t *from, ngx_uint_t naddrs, ngx_queues_conf_dns_e source);


static ngx_msec_t  ngx_queues_redis_peers_loaded;


void
ngx_queues_redis_peers_init(void)
{
    ngx_queues_redis_peers_loaded = ngx_current_msec;

    /* in a replacement worker, the slot still has the pid of the dead one */

    if (ngx_process_slot < ngx_last_process
        && ngx_processes[ngx_process_slot].pid > 0)
    {
        ngx_queues_redis_peers_loaded -= NGX_QUEUES_REDIS_FRESH;
    }
}


void
ngx_queues_redis_peers_set(ngx_queues_redis_link_t *l,
    ngx_queues_conf_node_t *node)
{
    ngx_queues_redis_peers_free(l);

    l->node = node;
    l->peers.known.addrs = node->addrs;
    l->peers.known.naddrs = node->naddrs;
    l->peers.known.source = NGX_QUEUES_CONF_DNS_NONE;
}


ngx_resolver_ctx_t *
ngx_queues_redis_peers_lookup(ngx_queues_redis_link_t *l, ngx_uint_t backup,
    ngx_uint_t name_server)
{
    ngx_uint_t                by_system;
    ngx_resolver_ctx_t       *ctx;
    ngx_queues_conf_redis_t  *conf;

    conf = l->conf;

    switch (l->node->dns.source) {

    case NGX_QUEUES_CONF_DNS_SYSTEM:
        by_system = !backup || conf->resolver == NULL;
        break;

    case NGX_QUEUES_CONF_DNS_RESOLVER:
        by_system = 0;
        break;

    case NGX_QUEUES_CONF_DNS_EITHER:
        by_system = backup;
        break;

    default:
        return NGX_NO_RESOLVER;
    }

    ctx = ngx_resolve_start(by_system ? conf->system_resolvers[name_server]
                                      : conf->resolver, NULL);

    if (ctx == NULL || ctx == NGX_NO_RESOLVER) {
        return ctx;
    }

    ctx->name = by_system ? l->node->dns.name : l->node->host;
    ctx->data = l;
    ctx->cancelable = 1;
    ctx->timeout = by_system
                   ? ngx_max(conf->connect_timeout / conf->nsystem_resolvers, 1)
                   : ngx_min(conf->connect_timeout, conf->resolver_timeout);

    return ctx;
}


/* A pass tries each known address, and then the other name servers. */

static ngx_uint_t
ngx_queues_redis_peers_backup_due(ngx_queues_redis_link_t *l)
{
    ngx_uint_t  tries, step;

    tries = ngx_max(ngx_queues_redis_peers_known(l)->naddrs, 1);

    if (l->node->dns.source == NGX_QUEUES_CONF_DNS_EITHER) {
        return l->peers.failures / tries % 2;
    }

    step = l->peers.failures % (tries + 1);

    if (step == 0) {
        l->peers.replica = 0;
    }

    return step == tries && l->leader == NULL
           && (l->node->dns.failing || l->peers.replica);
}


static void
ngx_queues_redis_peers_resolve(ngx_queues_redis_link_t *l, ngx_uint_t backup)
{
    ngx_resolver_ctx_t  *ctx;

    ctx = ngx_queues_redis_peers_lookup(l, backup, l->peers.name_server);

    if (ctx == NULL || ctx == NGX_NO_RESOLVER) {
        ngx_queues_redis_link_connect(l);
        return;
    }

    ctx->handler = ngx_queues_redis_peers_handler;

    l->peers.ctx = ctx;

    /* the handler may run before it returns */

    if (ngx_resolve_name(ctx) != NGX_OK) {
        l->peers.ctx = NULL;
        ngx_queues_redis_link_connect(l);
    }
}


static void
ngx_queues_redis_peers_next_server_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t *l = ev->data;

    l->peers.name_server++;

    /* for an unknown name, the system's name servers are the backup */

    ngx_queues_redis_peers_resolve(l, l->node->dns.source
                                      == NGX_QUEUES_CONF_DNS_EITHER);
}


void
ngx_queues_redis_peers_start(ngx_queues_redis_link_t *l)
{
    ngx_uint_t  fresh;

    l->peers.name_server = 0;
    l->peers.secondary = 0;
    l->peers.backup = 0;
    l->peers.provisional = 0;

    fresh = !l->failed && l->node->naddrs
            && ngx_current_msec - ngx_queues_redis_peers_loaded
               < NGX_QUEUES_REDIS_FRESH;

    if (fresh || l->node->dns.source == NGX_QUEUES_CONF_DNS_NONE
        || ngx_queues_redis_peers_led(l))
    {
        ngx_queues_redis_link_connect(l);
        return;
    }

    l->peers.provisional = 1;

    ngx_queues_redis_peers_resolve(l, ngx_queues_redis_peers_backup_due(l));
}


/* Returns the name server's bit in "answered", or 0 for "resolver". */

static ngx_uint_t
ngx_queues_redis_peers_server_bit(ngx_queues_conf_redis_t *conf,
    ngx_resolver_ctx_t *ctx)
{
    ngx_uint_t  i;

    for (i = 0; i < conf->nsystem_resolvers; i++) {
        if (ctx->resolver == conf->system_resolvers[i]) {
            return (ngx_uint_t) 1 << i;
        }
    }

    return 0;
}


ngx_int_t
ngx_queues_redis_peers_learn(ngx_queues_redis_link_t *l,
    ngx_resolver_ctx_t *ctx)
{
    ngx_uint_t                  server, removed;
    ngx_queues_conf_dns_e       source;
    ngx_queues_conf_name_t     *dns;
    ngx_queues_redis_answer_t  *known;

    dns = &l->node->dns;
    known = ngx_queues_redis_peers_known(l);

    server = ngx_queues_redis_peers_server_bit(l->conf, ctx);
    source = server ? NGX_QUEUES_CONF_DNS_SYSTEM : NGX_QUEUES_CONF_DNS_RESOLVER;

    /* public name servers deny every private name, which proves nothing */

    removed = ctx->state == NGX_RESOLVE_NXDOMAIN
              && (server ? (dns->answered & server) != 0
                         : source == known->source);

    if (server) {
        dns->answered |= (ctx->state == NGX_OK) ? server : 0;
        dns->failing = (ctx->state != NGX_OK && !removed);
    }

    if (removed) {
        known->naddrs = 0;
        l->node->naddrs = 0;
        l->peers.replica = 0;
        return NGX_OK;
    }

    if (ctx->state != NGX_OK
        || (dns->source != source && dns->source != NGX_QUEUES_CONF_DNS_EITHER))
    {
        return NGX_DECLINED;
    }

    return ngx_queues_redis_peers_store(l, ctx->addrs, ctx->naddrs, source);
}


/*
 * The backup's answer serves one attempt.  It must not replace the known
 * addresses yet: it may be the unreachable public side of a private endpoint.
 */

static void
ngx_queues_redis_peers_try_backup(ngx_queues_redis_link_t *l,
    ngx_resolver_addr_t *addr)
{
    ngx_queues_redis_address_t  *current;

    current = &l->peers.current;

    ngx_memcpy(&current->sockaddr, addr->sockaddr, addr->socklen);
    ngx_inet_set_port(&current->sockaddr.sockaddr, l->node->port);

    current->socklen = addr->socklen;
    current->len = ngx_sock_ntop(&current->sockaddr.sockaddr, current->socklen,
                                 current->text, sizeof(current->text), 1);

    l->peers.backup = 1;
    l->peers.provisional = l->node->dns.failing;
}


static void
ngx_queues_redis_peers_handler(ngx_resolver_ctx_t *ctx)
{
    ngx_queues_redis_link_t *l = ctx->data;

    ngx_event_handler_pt  next = ngx_queues_redis_peers_connect_handler;

    if (ngx_queues_redis_peers_learn(l, ctx) == NGX_OK) {
        l->peers.secondary = (l->peers.name_server > 0);
        l->peers.provisional = l->peers.secondary;

    } else if (ctx->state == NGX_OK && ctx->resolver == l->conf->resolver
               && l->leader == NULL)
    {
        ngx_queues_redis_peers_try_backup(l,
                                       &ctx->addrs[ngx_random() % ctx->naddrs]);
    }

    /* like the system, ask the next name server only if this one has failed */

    if (ctx->state != NGX_OK && ctx->state != NGX_RESOLVE_NXDOMAIN
        && ctx->resolver != l->conf->resolver
        && l->peers.name_server + 1 < l->conf->nsystem_resolvers)
    {
        next = ngx_queues_redis_peers_next_server_handler;

    } else if (ctx->state != NGX_OK) {
        ngx_log_error(NGX_LOG_WARN, &l->log, 0,
                      "%V could not be resolved (%i: %s)%s", &ctx->name,
                      ctx->state, ngx_resolver_strerror(ctx->state),
                      ngx_queues_redis_peers_known(l)->naddrs
                      ? "; the last known addresses are used" : "");
    }

    l->peers.ctx = NULL;

    ngx_resolve_name_done(ctx);

    /*
     * A failed attempt can start or cancel lookups of this name, which is not
     * safe while the resolver calls its handlers.
     */

    ngx_queues_net_event_init(&l->peers.resolved, next, l, &l->log);

    ngx_post_event(&l->peers.resolved, &ngx_posted_events);
}


static void
ngx_queues_redis_peers_connect_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_connect(ev->data);
}


static ngx_uint_t
ngx_queues_redis_peers_unchanged(ngx_queues_redis_answer_t *known,
    ngx_resolver_addr_t *addrs, ngx_uint_t naddrs)
{
    ngx_uint_t  i, j, found;

    found = 0;

    for (i = 0; i < known->naddrs; i++) {
        for (j = 0; j < naddrs; j++) {
            if (ngx_cmp_sockaddr(known->addrs[i].sockaddr,
                                 known->addrs[i].socklen, addrs[j].sockaddr,
                                 addrs[j].socklen, 0)
                == NGX_OK)
            {
                found++;
                break;
            }
        }
    }

    return found == known->naddrs && found == naddrs;
}


static ngx_int_t
ngx_queues_redis_peers_store(ngx_queues_redis_link_t *l,
    ngx_resolver_addr_t *from, ngx_uint_t naddrs, ngx_queues_conf_dns_e source)
{
    ngx_uint_t                  i;
    ngx_pool_t                 *pool;
    ngx_addr_t                 *addrs;
    ngx_queues_redis_answer_t  *known;

    known = ngx_queues_redis_peers_known(l);
    known->source = source;

    /* in a rotating order, every turn could get the same address */

    if (ngx_queues_redis_peers_unchanged(known, from, naddrs)) {
        return NGX_OK;
    }

    if (known->pool) {
        ngx_destroy_pool(known->pool);
    }

    pool = ngx_create_pool(512, ngx_cycle->log);
    addrs = pool ? ngx_pcalloc(pool, naddrs * sizeof(ngx_addr_t)) : NULL;

    known->pool = pool;
    known->addrs = addrs;
    known->naddrs = 0;

    for (i = 0; i < naddrs; i++) {
        if (addrs == NULL
            || ngx_queues_net_copy_addr(pool, &addrs[i], &from[i],
                                        l->node->port)
               != NGX_OK)
        {
            ngx_log_error(NGX_LOG_ERR, &l->log, 0,
                          "out of memory for the addresses of %V",
                          &l->node->host);
            return NGX_ERROR;
        }
    }

    known->naddrs = naddrs;

    return NGX_OK;
}


static void
ngx_queues_redis_peers_use(ngx_queues_redis_address_t *address,
    ngx_addr_t *addr)
{
    ngx_memcpy(&address->sockaddr, addr->sockaddr, addr->socklen);
    address->socklen = addr->socklen;

    address->len = ngx_min(addr->name.len, sizeof(address->text));
    ngx_memcpy(address->text, addr->name.data, address->len);
}


ngx_int_t
ngx_queues_redis_peers_select(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_peers_t   *peers;
    ngx_queues_redis_answer_t  *known;

    peers = &l->peers;
    known = ngx_queues_redis_peers_known(l);

    /* a name may have the addresses of the primary and of replicas */

    if (ngx_queues_redis_peers_led(l)) {
        peers->current = l->leader->peers.current;
        peers->source = l->leader->peers.source;

    } else if (peers->backup) {
        peers->source = NGX_QUEUES_CONF_DNS_RESOLVER;

    } else if (known->naddrs) {
        ngx_queues_redis_peers_use(&peers->current,
                                   &known->addrs[peers->turn % known->naddrs]);
        peers->source = known->source;

    } else {
        return NGX_DECLINED;
    }

    return NGX_OK;
}


void
ngx_queues_redis_peers_ready(ngx_queues_redis_link_t *l)
{
    ngx_resolver_addr_t  addr;

    l->peers.failures = 0;

    if (l->node->dns.source == NGX_QUEUES_CONF_DNS_EITHER) {
        l->node->dns.source = l->peers.source;
    }

    if (l->peers.backup) {
        addr.sockaddr = &l->peers.current.sockaddr.sockaddr;
        addr.socklen = l->peers.current.socklen;

        (void) ngx_queues_redis_peers_store(l, &addr, 1, l->peers.source);
    }
}


void
ngx_queues_redis_peers_follow(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_address_t  *wanted;

    wanted = &l->leader->peers.current;

    if (l->state >= NGX_QUEUES_REDIS_LINK_CONNECTING
        && ngx_cmp_sockaddr(&l->peers.current.sockaddr.sockaddr,
                            l->peers.current.socklen,
                            &wanted->sockaddr.sockaddr, wanted->socklen, 1)
           != NGX_OK)
    {
        ngx_queues_redis_link_drop(l, "the Redis primary changed");
    }
}


void
ngx_queues_redis_peers_free(ngx_queues_redis_link_t *l)
{
    if (l->peers.known.pool) {
        ngx_destroy_pool(l->peers.known.pool);
        l->peers.known.pool = NULL;
    }
}
