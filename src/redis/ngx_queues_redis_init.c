
#include "ngx_queues_redis_discovery.h"


ngx_int_t
ngx_queues_redis_init(ngx_cycle_t *cycle, ngx_queues_conf_redis_t *conf,
    ngx_queues_redis_wake_pt wake,
    const ngx_queues_redis_durability_t *durability,
    const ngx_queues_redis_checks_t *checks)
{
    ngx_queues_redis_shard_t  *shard;

    ngx_queues_redis_map.durability = durability;
    ngx_queues_redis_map.checks = checks;

    if (ngx_queues_redis_map_init(conf) != NGX_OK
        || durability->init(conf) != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_redis_deadline_init(conf->timeout);
    ngx_queues_redis_route_init();
    ngx_queues_redis_peers_init();

    if (ngx_queues_redis_wake_init(wake) != NGX_OK) {
        return NGX_ERROR;
    }

    if (conf->mode == NGX_QUEUES_CONF_CLUSTER) {
        return ngx_queues_redis_discovery_init(conf,
                                              &ngx_queues_redis_cluster_source);
    }

    if (conf->mode == NGX_QUEUES_CONF_SENTINEL) {
        return ngx_queues_redis_sentinel_init(conf);
    }

    shard = ngx_queues_redis_shard_get(&conf->seeds->host, conf->seeds->port);
    if (shard == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_redis_map_assign(0, 0, shard);
    ngx_queues_redis_map_commit();

    return NGX_OK;
}


void
ngx_queues_redis_exit(ngx_cycle_t *cycle)
{
    ngx_queues_redis_shard_t  *shard;

    if (!ngx_queues_redis_map.running) {
        return;
    }

    /* a handler that starts another call gets NGX_ERROR */

    ngx_queues_redis_map.running = 0;

    /* this needs the slots' owners, which the next step forgets */

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        ngx_queues_redis_wake_farewell(shard);
    }

    ngx_queues_redis_route_exit();
    ngx_queues_redis_discovery_exit();

    while (!ngx_queue_empty(&ngx_queues_redis_map.shards)) {
        ngx_queues_redis_shard_close(ngx_queues_redis_shard_next(NULL));
    }

    ngx_queues_redis_wake_exit();
    ngx_queues_redis_deadline_exit();
}
