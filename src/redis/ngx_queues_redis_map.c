
/* The slot map: which shard owns a key. */

#include "ngx_queues_redis_shard.h"


ngx_queues_redis_map_t  ngx_queues_redis_map;


ngx_int_t
ngx_queues_redis_map_init(ngx_queues_conf_redis_t *conf)
{
    ngx_queues_redis_map_t  *map;

    map = &ngx_queues_redis_map;

    map->conf = conf;
    map->nslots = ngx_queues_redis_mode_is(CLUSTER) ? NGX_QUEUES_REDIS_SLOTS
                                                    : 1;

    map->slots = ngx_pcalloc(ngx_cycle->pool,
                             map->nslots * sizeof(ngx_queues_redis_slot_t));
    if (map->slots == NULL) {
        return NGX_ERROR;
    }

    ngx_queue_init(&map->shards);

    map->running = 1;

    return NGX_OK;
}


/* CRC-16/XMODEM of the hash tag, or of the whole key if it has none */

ngx_uint_t
ngx_queues_redis_map_slot(ngx_str_t *key)
{
    u_char      *p, *last, *left, *right;
    ngx_uint_t   crc, byte;

    if (ngx_queues_redis_map.nslots == 1) {
        return 0;
    }

    p = key->data;
    last = p + key->len;

    left = ngx_strlchr(p, last, '{');
    right = left ? ngx_strlchr(left, last, '}') : NULL;

    if (right && right > left + 1) {
        p = left + 1;
        last = right;
    }

    for (crc = 0; p < last; p++) {
        byte = (crc >> 8) ^ *p;
        byte ^= byte >> 4;
        crc = ((crc << 8) ^ (byte << 12) ^ (byte << 5) ^ byte) & 0xffff;
    }

    return crc % NGX_QUEUES_REDIS_SLOTS;
}


void
ngx_queues_redis_map_assign(ngx_uint_t first, ngx_uint_t last,
    ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t                 slot;
    ngx_queues_redis_shard_t  *previous;

    for (slot = first; slot <= last; slot++) {
        previous = ngx_queues_redis_owner(slot);

        if (previous == shard) {
            continue;
        }

        ngx_queues_redis_owner(slot) = shard;
        ngx_queues_redis_map.changed = 1;

        shard->nslots++;

        if (previous == NULL) {
            continue;
        }

        /* an outage lasts until the new primary works */

        if (shard->nslots == 1) {
            shard->outage = previous->outage;
            shard->failed = previous->failed;
        }

        if (--previous->nslots == 0) {
            ngx_log_error(NGX_LOG_NOTICE, ngx_cycle->log, 0,
                          "Redis primary %V is replaced by %V",
                          &previous->node->address, &shard->node->address);
        }

        /* held calls must not wait for a probe that a dead node has */

        if (ngx_queues_redis_shard_failing(previous)) {
            ngx_queues_redis_redirect_end(slot);
        }
    }
}


void
ngx_queues_redis_map_commit(void)
{
    ngx_queues_redis_shard_t  *shard;

    if (!ngx_queues_redis_map.changed) {
        return;
    }

    ngx_queues_redis_map.changed = 0;

    for (shard = ngx_queues_redis_shard_next(NULL);
         shard;
         shard = ngx_queues_redis_shard_next(shard))
    {
        ngx_queues_redis_calls_reroute(&shard->commands);
        ngx_queues_redis_calls_reroute(&shard->sends);
    }

    ngx_queues_redis_route_begin();
    ngx_queues_redis_wake_remap();
}
