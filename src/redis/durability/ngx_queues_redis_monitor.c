
/*
 * The address that a primary lists can lead nowhere, or to another server, as
 * behind NAT.  So a failure is not reported, and a server proves nothing until
 * it has shown the primary's replication id.  That takes INFO.
 */

#include "ngx_queues_redis_fence.h"
#include "ngx_queues_redis_listing.h"
#include "../ngx_queues_redis_discovery.h"
#include "../ngx_queues_redis_text.h"


/* ms in which a live replica can refute the evidence */
#define NGX_QUEUES_REDIS_RETIREMENT  1000


typedef struct {
    ngx_queue_t                queue;
    ngx_pool_t                *pool;
    ngx_queues_redis_shard_t  *shard;
    ngx_queues_redis_link_t   *link;
    uint32_t                   address;

    uint32_t                   primary;     /* a hash of the one that it had */
    ngx_msec_t                 asked;
    ngx_msec_t                 since;       /* it has seemed retired */

    unsigned                   identified:1;    /* and primary is set */
    unsigned                   seems_retired:1;
    unsigned                   any_age:1;       /* old data is electable */

    /* on this connection */
    unsigned                   replied:1;       /* to INFO */
    unsigned                   has_factor:1;
} ngx_queues_redis_monitor_t;


#define ngx_queues_redis_monitor_data(q)                                      \
    ngx_queue_data(q, ngx_queues_redis_monitor_t, queue)

#define ngx_queues_redis_monitor_needs_factor(monitor)                        \
    ((monitor)->shard->fence->monitors.may_config && !(monitor)->has_factor)


static ngx_queues_redis_replica_t *ngx_queues_redis_monitor_replica(
    ngx_queues_redis_shard_t *shard, uint32_t address);
static ngx_uint_t ngx_queues_redis_monitor_exists(
    ngx_queues_redis_shard_t *shard, uint32_t address);
static void ngx_queues_redis_monitor_create(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_replica_t *replica);
static ngx_int_t ngx_queues_redis_monitor_endpoint(
    ngx_queues_redis_shard_t *shard, ngx_queues_redis_replica_t *replica,
    ngx_queues_redis_endpoint_t *endpoint);
static void ngx_queues_redis_monitor_destroy(
    ngx_queues_redis_monitor_t *monitor);
static void ngx_queues_redis_monitor_ready(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_monitor_ask(ngx_queues_redis_monitor_t *monitor);
static void ngx_queues_redis_monitor_factor_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_monitor_info_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_monitor_lost(ngx_queues_redis_link_t *l,
    ngx_queue_t *sent, ngx_queue_t *unsent);
static void ngx_queues_redis_monitor_record(ngx_queues_redis_monitor_t *monitor,
    ngx_uint_t seems_retired);
static uint32_t ngx_queues_redis_monitor_hash(ngx_str_t *info,
    const char *label);


static const ngx_queues_redis_role_t  ngx_queues_redis_monitor_role = {
    ngx_string("a replica"),
    ngx_string("ngx_queues-replica"),
    NGX_QUEUES_STAT_LINK_DISCOVERY,
    0,
    ngx_queues_redis_monitor_ready,
    ngx_queues_redis_discovery_reply,
    ngx_queues_redis_monitor_lost
};


void
ngx_queues_redis_monitor_primary(ngx_queues_redis_shard_t *shard,
    ngx_str_t *info)
{
    shard->fence->monitors.history = ngx_queues_redis_monitor_hash(info,
                                                           "\nmaster_replid:");
}


void
ngx_queues_redis_monitor_poll(ngx_queues_redis_shard_t *shard)
{
    ngx_queue_t *monitors = &shard->fence->monitors.queue;
    ngx_queues_redis_verdict_t *verdict = &shard->fence->verdict;

    ngx_uint_t                   i;
    ngx_queue_t                 *q, *next;
    ngx_queues_redis_monitor_t  *monitor;
    ngx_queues_redis_replica_t  *replica;

    if (!ngx_queues_redis_mode_is(CLUSTER) || !verdict->conf->replicas_all) {
        return;
    }

    for (q = ngx_queue_head(monitors); q != monitors; q = next) {
        next = ngx_queue_next(q);

        monitor = ngx_queues_redis_monitor_data(q);
        replica = ngx_queues_redis_monitor_replica(shard, monitor->address);

        if (replica == NULL) {
            ngx_queues_redis_monitor_destroy(monitor);

        } else if (!monitor->identified) {

            /* it may have been loading its first copy; the pause doubles */

            if (ngx_current_msec - monitor->asked
                >= monitor->asked - monitor->link->since)
            {
                ngx_queues_redis_monitor_ask(monitor);
            }

        } else if (!replica->in_service) {
            ngx_queues_redis_link_hurry(monitor->link);
            ngx_queues_redis_monitor_ask(monitor);

        } else if (ngx_queues_redis_monitor_needs_factor(monitor)) {
            ngx_queues_redis_monitor_ask(monitor);
        }
    }

    for (i = 0; i < verdict->replicas.nelts && !verdict->no_info; i++) {
        replica = &verdict->replicas.elts[i];

        if (replica->in_service
            && !ngx_queues_redis_monitor_exists(shard, replica->address)
            && ngx_queues_redis_monitor_replica(shard, replica->address))
        {
            ngx_queues_redis_monitor_create(shard, replica);
        }
    }
}


void
ngx_queues_redis_monitor_mark(ngx_queues_redis_shard_t *shard)
{
    ngx_queue_t *monitors = &shard->fence->monitors.queue;
    ngx_queues_redis_replicas_t *replicas = &shard->fence->verdict.replicas;

    ngx_uint_t                   i, is_pending;
    ngx_queue_t                 *q;
    ngx_queues_redis_monitor_t  *monitor;
    ngx_queues_redis_replica_t  *replica;

    for (i = 0; i < replicas->nelts; i++) {
        replicas->elts[i].retired = 0;
    }

    for (q = ngx_queue_head(monitors); q != monitors; q = ngx_queue_next(q)) {
        monitor = ngx_queues_redis_monitor_data(q);
        replica = ngx_queues_redis_monitor_replica(shard, monitor->address);

        if (replica == NULL || !monitor->seems_retired
            || (ngx_msec_int_t) (replicas->observed_at - monitor->since)
               < NGX_QUEUES_REDIS_RETIREMENT)
        {
            continue;
        }

        if (replica->in_service) {
            monitor->seems_retired = 0;
            continue;
        }

        /* a server that has accepted a new connection may only be slow */

        is_pending = monitor->link->state > NGX_QUEUES_REDIS_LINK_CONNECTING
                     && !monitor->replied;

        replica->retired = !is_pending;
    }
}


void
ngx_queues_redis_monitor_close(ngx_queues_redis_shard_t *shard)
{
    ngx_queue_t *monitors = &shard->fence->monitors.queue;

    ngx_queue_t  *q, *next;

    for (q = ngx_queue_head(monitors); q != monitors; q = next) {
        next = ngx_queue_next(q);

        ngx_queues_redis_monitor_destroy(ngx_queues_redis_monitor_data(q));
    }
}


/* NULL also if replicas share the address: a connection reaches only one. */

static ngx_queues_redis_replica_t *
ngx_queues_redis_monitor_replica(ngx_queues_redis_shard_t *shard,
    uint32_t address)
{
    ngx_queues_redis_replicas_t *replicas = &shard->fence->verdict.replicas;

    ngx_uint_t                   i;
    ngx_queues_redis_replica_t  *found;

    found = NULL;

    for (i = 0; i < replicas->nelts; i++) {
        if (replicas->elts[i].address != address) {
            continue;
        }

        if (found) {
            return NULL;
        }

        found = &replicas->elts[i];
    }

    return found;
}


static ngx_uint_t
ngx_queues_redis_monitor_exists(ngx_queues_redis_shard_t *shard,
    uint32_t address)
{
    ngx_queue_t *monitors = &shard->fence->monitors.queue;

    ngx_queue_t                 *q;
    ngx_queues_redis_monitor_t  *monitor;

    for (q = ngx_queue_head(monitors); q != monitors; q = ngx_queue_next(q)) {
        monitor = ngx_queues_redis_monitor_data(q);

        if (monitor->address == address) {
            return 1;
        }
    }

    return 0;
}


/* Without memory, the next poll tries again. */

static void
ngx_queues_redis_monitor_create(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_replica_t *replica)
{
    ngx_queues_conf_redis_t *conf = ngx_queues_redis_map.conf;

    ngx_pool_t                   *pool;
    ngx_queues_conf_node_t       *node;
    ngx_queues_redis_link_t      *l;
    ngx_queues_redis_monitor_t   *monitor;
    ngx_queues_redis_endpoint_t   endpoint;

    if (ngx_queues_redis_monitor_endpoint(shard, replica, &endpoint)
        != NGX_OK)
    {
        return;
    }

    pool = ngx_create_pool(1024, ngx_cycle->log);
    if (pool == NULL) {
        return;
    }

    monitor = ngx_pcalloc(pool, sizeof(ngx_queues_redis_monitor_t));
    node = ngx_queues_redis_node_create(pool, conf, &endpoint.host,
                                        endpoint.port);

    l = (monitor && node)
        ? ngx_queues_redis_link_create(conf, node,
                                       &ngx_queues_redis_monitor_role)
        : NULL;

    if (l == NULL) {
        ngx_destroy_pool(pool);
        return;
    }

    monitor->pool = pool;
    monitor->shard = shard;
    monitor->link = l;
    monitor->address = replica->address;

    ngx_queue_insert_tail(&shard->fence->monitors.queue, &monitor->queue);

    l->data = monitor;

    ngx_queues_redis_link_make_optional(l);
    ngx_queues_redis_link_start(l);
}


/* The name is "HOST:PORT", without brackets.  A long one is truncated. */

static ngx_int_t
ngx_queues_redis_monitor_endpoint(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_replica_t *replica, ngx_queues_redis_endpoint_t *endpoint)
{
    u_char     *colon;
    ngx_int_t   port;
    ngx_str_t   host;

    colon = (u_char *) strrchr((char *) replica->name, ':');
    if (colon == NULL) {
        return NGX_DECLINED;
    }

    host = (ngx_str_t) { colon - replica->name, replica->name };
    port = ngx_atoi(colon + 1, ngx_strlen(colon + 1));

    if (ngx_queues_redis_listing_address(&host, port) != replica->address) {
        return NGX_DECLINED;
    }

    return ngx_queues_redis_discovery_endpoint(shard->commands.link, &host,
                                               port, endpoint);
}


static void
ngx_queues_redis_monitor_destroy(ngx_queues_redis_monitor_t *monitor)
{
    ngx_queue_remove(&monitor->queue);

    ngx_queues_redis_link_destroy(monitor->link);
    ngx_destroy_pool(monitor->pool);
}


static void
ngx_queues_redis_monitor_ready(ngx_queues_redis_link_t *l)
{
    /* an idle worker sends nothing, and each query has a time limit */

    ngx_del_timer(&l->alive);

    ngx_queues_redis_monitor_ask(l->data);
}


static void
ngx_queues_redis_monitor_ask(ngx_queues_redis_monitor_t *monitor)
{
    static ngx_str_t  info[] = {
        ngx_string("INFO"), ngx_string("replication")
    };
    static ngx_str_t  factor[] = {
        ngx_string("CONFIG"), ngx_string("GET"),
        ngx_string("cluster-replica-validity-factor")
    };

    if (ngx_queues_redis_monitor_needs_factor(monitor)) {
        (void) ngx_queues_redis_discovery_query(monitor->link, factor, 3,
                                         ngx_queues_redis_monitor_factor_done);
        return;
    }

    if (ngx_queues_redis_discovery_query(monitor->link, info, 2,
                                         ngx_queues_redis_monitor_info_done)
        == NGX_OK)
    {
        monitor->asked = ngx_current_msec;
    }
}


static void
ngx_queues_redis_monitor_factor_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;
    ngx_queues_redis_monitor_t *monitor = l->data;

    monitor->has_factor = 1;

    if (reply->nelts == 2) {
        monitor->any_age = ngx_queues_text_is(&reply->elts[1].str, "0");
    }

    ngx_queues_redis_monitor_ask(monitor);
}


static void
ngx_queues_redis_monitor_info_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;
    ngx_queues_redis_monitor_t *monitor = l->data;
    ngx_str_t *info = &reply->str;

    uint32_t    history, primary;
    ngx_str_t   role, down;
    ngx_uint_t  has_moved, is_too_old;

    monitor->replied = 1;

    role = ngx_queues_redis_text_field(info, "\nrole:", CR);

    /* one that is a primary may have been elected */

    if (!ngx_queues_text_is(&role, "slave")) {
        ngx_queues_redis_monitor_record(monitor, 0);
        return;
    }

    history = monitor->shard->fence->monitors.history;
    primary = ngx_queues_redis_monitor_hash(info, "\nmaster_host:")
              + ngx_queues_redis_text_number(info, "\nmaster_port:", CR);

    down = ngx_queues_redis_text_field(info,
                                      "\nmaster_link_down_since_seconds:", CR);

    if (down.len == 0
        && ngx_queues_redis_monitor_hash(info, "\nmaster_replid:") == history)
    {
        monitor->identified = 1;
        monitor->primary = primary;
    }

    /* after a failover, it follows a primary that continues this history */

    has_moved = primary != monitor->primary
                && ngx_queues_redis_monitor_hash(info, "\nmaster_replid2:")
                   != history;

    is_too_old = ngx_queues_text_is(&down, "-1") && !monitor->any_age;

    ngx_queues_redis_monitor_record(monitor, has_moved || is_too_old);
}


static void
ngx_queues_redis_monitor_lost(ngx_queues_redis_link_t *l, ngx_queue_t *sent,
    ngx_queue_t *unsent)
{
    ngx_queues_redis_monitor_t *monitor = l->data;

    ngx_queues_redis_link_discard(l, sent, unsent);

    if (l->end != NGX_QUEUES_REDIS_LINK_BROKEN) {
        ngx_queues_redis_monitor_record(monitor,
                                        l->end == NGX_QUEUES_REDIS_LINK_CLOSED
                                        && !monitor->any_age);
    }

    monitor->replied = 0;
    monitor->has_factor = 0;

    /* a service can hide its replicas for good, so the pause grows */

    l->refused = 1;
}


static void
ngx_queues_redis_monitor_record(ngx_queues_redis_monitor_t *monitor,
    ngx_uint_t seems_retired)
{
    if (!monitor->seems_retired) {
        monitor->since = ngx_current_msec;
    }

    monitor->seems_retired = seems_retired && monitor->identified;
}


static uint32_t
ngx_queues_redis_monitor_hash(ngx_str_t *info, const char *label)
{
    ngx_str_t  value;

    value = ngx_queues_redis_text_field(info, label, CR);

    return ngx_murmur_hash2(value.data, value.len);
}
