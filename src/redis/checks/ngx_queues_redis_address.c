
/*
 * In standalone mode, a failover moves the host name.  These checks report a
 * name that workers cannot follow, and one that has moved while the old server
 * still runs.  The worker does not reconnect, because some services rotate
 * their answers, unless it connected after a failed lookup.  Then it repeats
 * the lookup with each inspection, and disconnects if the name has moved.
 */

#include "ngx_queues_redis_inspect.h"


#define NGX_QUEUES_REDIS_LOOKUP_INTERVAL  30000     /* ms */

/* consecutive lookups that make a finding */
#define NGX_QUEUES_REDIS_LOOKUP_PATIENCE  3


static void ngx_queues_redis_address_done(ngx_resolver_ctx_t *ctx);


void
ngx_queues_redis_address_check(ngx_queues_redis_link_t *l, ngx_uint_t now)
{
    ngx_uint_t                  turn, nservers;
    ngx_resolver_ctx_t         *ctx;
    ngx_queues_redis_lookup_t  *lookup;

    lookup = &l->shard->inspect->lookup;

    if (!l->node->named || !ngx_queues_redis_mode_is(STANDALONE)
        || ngx_queues_text_is_nocase(&l->node->host, "localhost")
        || lookup->ctx)
    {
        return;
    }

    if (!now && lookup->answered && lookup->failures == 0
        && !l->peers.provisional
        && ngx_current_msec - lookup->answered
           < NGX_QUEUES_REDIS_LOOKUP_INTERVAL)
    {
        return;
    }

    /* while they fail, the system's name servers and "resolver" take turns */

    nservers = l->conf->nsystem_resolvers;
    turn = l->node->dns.failing ? lookup->failures % (nservers + 1) : 0;

    ctx = ngx_queues_redis_peers_lookup(l, turn == nservers,
                                        turn < nservers ? turn : 0);
    if (ctx == NULL) {
        return;
    }

    if (ctx == NGX_NO_RESOLVER) {
        ngx_queues_redis_finding_set(l->shard, NGX_QUEUES_CHECK_FIXED_ADDRESS,
                                     1, "the name comes from /etc/hosts or "
                                     "another source than DNS");
        return;
    }

    ctx->handler = ngx_queues_redis_address_done;

    lookup->ctx = ctx;

    /* the handler may run before it returns */

    if (ngx_resolve_name(ctx) != NGX_OK) {
        lookup->ctx = NULL;
    }
}


static ngx_uint_t
ngx_queues_redis_address_listed(ngx_queues_redis_address_t *address,
    ngx_resolver_ctx_t *ctx)
{
    ngx_uint_t  i;

    for (i = 0; ctx->state == NGX_OK && i < ctx->naddrs; i++) {
        if (ngx_cmp_sockaddr(ctx->addrs[i].sockaddr, ctx->addrs[i].socklen,
                             &address->sockaddr.sockaddr, address->socklen, 0)
            == NGX_OK)
        {
            return 1;
        }
    }

    return 0;
}


static void
ngx_queues_redis_address_disconnect(ngx_queues_redis_link_t *l)
{
    if (l && l->state >= NGX_QUEUES_REDIS_LINK_CONNECTING) {
        ngx_queues_redis_link_drop(l, "the Redis host name no longer has this "
                                      "address");
    }
}


static void
ngx_queues_redis_address_compare(ngx_queues_redis_link_t *l,
    ngx_resolver_ctx_t *ctx)
{
    ngx_queues_redis_lookup_t   *lookup;
    ngx_queues_redis_address_t  *connected;

    lookup = &l->shard->inspect->lookup;
    connected = &l->peers.current;

    /* the answers of one second count once */

    lookup->misses += (ctx->valid != lookup->valid);
    lookup->valid = ctx->valid;

    if (ngx_queues_redis_address_listed(connected, ctx)) {
        lookup->misses = 0;
    }

    ngx_queues_redis_finding_set(l->shard, NGX_QUEUES_CHECK_MOVED_ADDRESS,
                                 lookup->misses
                                 >= NGX_QUEUES_REDIS_LOOKUP_PATIENCE,
                                 "this node is connected to %*s, which the "
                                 "name no longer has", connected->len,
                                 connected->text);
}


static void
ngx_queues_redis_address_done(ngx_resolver_ctx_t *ctx)
{
    ngx_queues_redis_link_t *l = ctx->data;

    ngx_queues_redis_lookup_t  *lookup;

    lookup = &l->shard->inspect->lookup;

    /* only the first name server can confirm a later one's answer */

    if (ngx_queues_redis_peers_learn(l, ctx) == NGX_OK
        && l->peers.provisional
        && (!l->peers.secondary
            || ctx->resolver == l->conf->system_resolvers[0]))
    {
        l->peers.provisional = 0;

        if (!ngx_queues_redis_address_listed(&l->peers.current, ctx)) {
            ngx_queues_redis_address_disconnect(l);
            ngx_queues_redis_address_disconnect(l->shard->sends.link);
            ngx_queues_redis_address_disconnect(l->shard->hints);
        }
    }

    if (ctx->state) {
        lookup->failures++;

    } else {
        lookup->failures = 0;
        lookup->answered = ngx_current_msec;

        ngx_queues_redis_address_compare(l, ctx);
    }

    ngx_queues_redis_finding_set(l->shard, NGX_QUEUES_CHECK_FIXED_ADDRESS,
                                 lookup->failures
                                 >= NGX_QUEUES_REDIS_LOOKUP_PATIENCE,
                                 "DNS lookups of the name fail (%s)",
                                 ngx_resolver_strerror(ctx->state));

    lookup->ctx = NULL;

    ngx_resolve_name_done(ctx);
}


void
ngx_queues_redis_address_stop(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_lookup_t  *lookup;

    lookup = &l->shard->inspect->lookup;

    if (lookup->ctx) {
        ngx_resolve_name_done(lookup->ctx);
        lookup->ctx = NULL;
    }

    /* the next connection may have another address */

    lookup->answered = 0;
    lookup->misses = 0;

    ngx_queues_redis_finding_set(l->shard, NGX_QUEUES_CHECK_MOVED_ADDRESS, 0,
                                 "");
}
