
/*
 * Keeps the slot map current, from CLUSTER SLOTS and MOVED.  The shards are
 * queried in turn.  The discovery connection is used only if none is ready.
 *
 * The map is refreshed after a MOVED, while a slot is not served, and every
 * 30 s.  Discovery tries the seeds, then all known nodes.
 */

#include "ngx_queues_redis_discovery.h"
#include "ngx_queues_redis_error.h"
#include "../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_REDIS_MAP_AGE  30000      /* ms */


typedef struct {
    ngx_msec_t  refreshed;
    ngx_uint_t  stale;          /* a primary has changed since */
} ngx_queues_redis_cluster_t;


static void ngx_queues_redis_cluster_check(ngx_queues_redis_link_t *l,
    ngx_uint_t degraded);
static void ngx_queues_redis_cluster_ready(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_cluster_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static const char *ngx_queues_redis_cluster_apply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply);
static ngx_int_t ngx_queues_redis_cluster_range(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *range, ngx_array_t *endpoints);
static ngx_int_t ngx_queues_redis_cluster_assign(int64_t first, int64_t last,
    ngx_queues_redis_endpoint_t *primary);


const ngx_queues_redis_source_t  ngx_queues_redis_cluster_source = {
    ngx_queues_redis_cluster_check,
    ngx_queues_redis_cluster_ready,
    NULL
};

static ngx_str_t  ngx_queues_redis_cluster_slots[] = {
    ngx_string("CLUSTER"), ngx_string("SLOTS")
};

static ngx_queues_redis_cluster_t  ngx_queues_redis_cluster;


static void
ngx_queues_redis_cluster_check(ngx_queues_redis_link_t *l, ngx_uint_t degraded)
{
    ngx_queues_redis_shard_t  *shard;

    if (!degraded && !ngx_queues_redis_cluster.stale
        && ngx_current_msec - ngx_queues_redis_cluster.refreshed
           < NGX_QUEUES_REDIS_MAP_AGE)
    {
        return;
    }

    for (shard = ngx_queues_redis_shard_next(NULL);
         shard;
         shard = ngx_queues_redis_shard_next(shard))
    {
        if (ngx_queues_redis_shard_ready(shard)) {
            ngx_queue_remove(&shard->queue);
            ngx_queue_insert_tail(&ngx_queues_redis_map.shards, &shard->queue);

            (void) ngx_queues_redis_link_query(shard->commands.link,
                                               ngx_queues_redis_cluster_slots,
                                               2,
                                               ngx_queues_redis_cluster_done);
            return;
        }
    }

    ngx_queues_redis_discovery_resume(l);
}


static void
ngx_queues_redis_cluster_ready(ngx_queues_redis_link_t *l)
{
    (void) ngx_queues_redis_discovery_query(l, ngx_queues_redis_cluster_slots,
                                            2, ngx_queues_redis_cluster_done);
}


static void
ngx_queues_redis_cluster_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    const char  *error;

    if (reply == NULL) {
        return;
    }

    error = ngx_queues_redis_cluster_apply(l, reply);

    if (error) {
        ngx_queues_redis_discovery_reject(l, reply, error);

    } else if (l->shard == NULL) {
        l->stopped = 1;
        ngx_queues_redis_link_leave(l);
    }
}


/* Returns NULL or the error.  Slots that are not listed keep their owner. */

static const char *
ngx_queues_redis_cluster_apply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply)
{
    ngx_uint_t    i, invalid;
    ngx_pool_t   *pool;
    ngx_array_t  *endpoints;

    if (reply->type != NGX_QUEUES_REDIS_ARRAY) {
        return ngx_queues_redis_error_explain(reply,
                   "the Redis user needs the permission +cluster|slots",
                   "the server is not a cluster node; set queues_redis_mode "
                   "to \"standalone\" or \"sentinel=NAME\"");
    }

    if (reply->nelts == 0) {
        return "no slots are assigned; run \"redis-cli --cluster create\"";
    }

    pool = ngx_create_pool(1024, ngx_cycle->log);
    if (pool == NULL) {
        return "no memory";
    }

    endpoints = ngx_array_create(pool, 8, sizeof(ngx_queues_redis_endpoint_t));
    if (endpoints == NULL) {
        ngx_destroy_pool(pool);
        return "no memory";
    }

    invalid = 0;

    for (i = 0; i < reply->nelts; i++) {
        if (ngx_queues_redis_cluster_range(l, &reply->elts[i], endpoints)
            != NGX_OK)
        {
            invalid = 1;
        }
    }

    ngx_queues_redis_map_commit();

    if (invalid) {
        ngx_destroy_pool(pool);
        return "a slot range has no valid address; check "
               "cluster-announce-hostname and cluster-preferred-endpoint-type";
    }

    ngx_queues_redis_discovery_learn(endpoints);

    ngx_queues_redis_cluster.refreshed = ngx_current_msec;
    ngx_queues_redis_cluster.stale = 0;

    return NULL;
}


/* first slot, last slot, the primary, replicas; a node is host, port, ... */

static ngx_int_t
ngx_queues_redis_cluster_range(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *range, ngx_array_t *endpoints)
{
    ngx_int_t                     rc;
    ngx_uint_t                    i;
    ngx_queues_redis_reply_t     *node;
    ngx_queues_redis_endpoint_t   endpoint;

    rc = NGX_DECLINED;

    for (i = 2; i < range->nelts; i++) {
        node = &range->elts[i];

        if (node->nelts < 2
            || ngx_queues_redis_discovery_endpoint(l, &node->elts[0].str,
                                                   node->elts[1].integer,
                                                   &endpoint)
               != NGX_OK)
        {
            continue;
        }

        if (ngx_queues_redis_discovery_remember(endpoints, &endpoint)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        if (i == 2) {
            rc = ngx_queues_redis_cluster_assign(range->elts[0].integer,
                                                 range->elts[1].integer,
                                                 &endpoint);

            /* an isolated node still lists the replicas that it has lost */

            if (rc == NGX_OK) {
                ngx_queues_redis_map.durability->announce(
                               ngx_queues_redis_owner(range->elts[0].integer),
                               range->nelts - 3);
            }
        }
    }

    return rc;
}


static ngx_int_t
ngx_queues_redis_cluster_assign(int64_t first, int64_t last,
    ngx_queues_redis_endpoint_t *primary)
{
    ngx_queues_redis_shard_t  *shard;

    if (first < 0 || first > last || last >= NGX_QUEUES_REDIS_SLOTS) {
        return NGX_DECLINED;
    }

    shard = ngx_queues_redis_shard_get(&primary->host, primary->port);
    if (shard == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_redis_map_assign(first, last, shard);

    return NGX_OK;
}


void
ngx_queues_redis_cluster_expire(void)
{
    ngx_queues_redis_cluster.stale = 1;
}


/* "MOVED SLOT HOST:PORT"; an IPv6 address has no brackets */

void
ngx_queues_redis_cluster_moved(ngx_queues_redis_link_t *l, ngx_str_t *error)
{
    u_char                       *last;
    ngx_int_t                     slot, port;
    ngx_str_t                     host, code, number;
    ngx_queues_redis_endpoint_t   primary;

    ngx_queues_stat_add(redirects, 1);

    ngx_queues_redis_cluster_expire();

    host = *error;

    if (ngx_queues_base_word(&host, ' ', &code) != NGX_OK
        || ngx_queues_base_word(&host, ' ', &number) != NGX_OK)
    {
        return;
    }

    last = host.data + host.len;

    while (host.len && host.data[host.len - 1] != ':') {
        host.len--;
    }

    if (host.len == 0) {
        return;
    }

    slot = ngx_atoi(number.data, number.len);
    port = ngx_atoi(host.data + host.len, last - host.data - host.len);

    host.len--;

    if (ngx_queues_redis_discovery_endpoint(l, &host, port, &primary) == NGX_OK
        && ngx_queues_redis_cluster_assign(slot, slot, &primary) == NGX_OK)
    {
        ngx_queues_redis_map_commit();
    }
}
