
#include "ngx_queues_redis_status.h"
#include "ngx_queues_redis_shard.h"


/* a search that fails is continued by the next one */
#define NGX_QUEUES_REDIS_KEY_TRIES  4096


ngx_int_t
ngx_queues_redis_clock_offset(ngx_str_t *key, time_t *offset)
{
    ngx_queues_redis_shard_t  *owner;

    owner = ngx_queues_redis_map.running
            ? ngx_queues_redis_map.slots[ngx_queues_redis_map_slot(key)].owner
            : NULL;

    *offset = owner ? owner->clock_offset : 0;

    return (owner && owner->has_clock) ? NGX_OK : NGX_AGAIN;
}


ngx_uint_t
ngx_queues_redis_ready(ngx_str_t *key)
{
    ngx_queues_redis_slot_t   *slot;
    ngx_queues_redis_shard_t  *shard;

    if (!ngx_queues_redis_map.running) {
        return 0;
    }

    if (key) {
        slot = &ngx_queues_redis_map.slots[ngx_queues_redis_map_slot(key)];

        return slot->owner && slot->redirect == NULL
               && ngx_queues_redis_shard_ready(slot->owner);
    }

    shard = NULL;

    do {
        shard = ngx_queues_redis_shard_next(shard);
    } while (shard && !ngx_queues_redis_shard_ready(shard));

    return shard != NULL;
}


ngx_uint_t
ngx_queues_redis_sharded(void)
{
    return ngx_queues_redis_mode_is(CLUSTER);
}


ngx_uint_t
ngx_queues_redis_fails_over(void)
{
    ngx_queues_redis_shard_t  *shard;

    shard = ngx_queues_redis_owner(0);

    return !ngx_queues_redis_mode_is(STANDALONE)
           || (shard && ngx_queues_redis_hold_on(&shard->commands));
}


ngx_queues_stat_outage_t
ngx_queues_redis_outage(ngx_str_t *key)
{
    ngx_queues_redis_shard_t  *shard;

    shard = ngx_queues_redis_owner(ngx_queues_redis_map_slot(key));

    if (shard && (shard->outage.began || shard->commands.link->made)) {
        return shard->outage;
    }

    /* the worker has started during the outage, as after a reload */

    return ngx_queues_stat_node->outage;
}


ngx_uint_t
ngx_queues_redis_blocked(ngx_str_t *key)
{
    ngx_queues_redis_slot_t  *slot;

    if (!ngx_queues_redis_sharded()) {
        return 0;
    }

    slot = &ngx_queues_redis_map.slots[ngx_queues_redis_map_slot(key)];

    if (slot->owner == NULL) {

        /* before the first map, nothing is known */

        return !ngx_queue_empty(&ngx_queues_redis_map.shards);
    }

    return slot->redirect || ngx_queues_redis_shard_failing(slot->owner);
}


void
ngx_queues_redis_any_key(ngx_str_t *key)
{
    ngx_uint_t  tries;

    static u_char      text[sizeof("ngxq:{}") + NGX_INT_T_LEN];
    static ngx_uint_t  tag;

    key->data = text;

    for (tries = 0; tries < NGX_QUEUES_REDIS_KEY_TRIES; tries++, tag++) {
        key->len = ngx_sprintf(text, "ngxq:{%ui}", tag) - text;

        if (!ngx_queues_redis_blocked(key) || !ngx_queues_redis_ready(NULL)) {
            return;
        }
    }
}


void
ngx_queues_redis_visit_links(ngx_queues_redis_visit_pt visit, void *data)
{
    ngx_uint_t                 i;
    ngx_queues_redis_link_t   *links[3];
    ngx_queues_redis_shard_t  *shard;

    for (shard = ngx_queues_redis_shard_next(NULL);
         shard;
         shard = ngx_queues_redis_shard_next(shard))
    {
        links[0] = shard->commands.link;
        links[1] = shard->hints;
        links[2] = shard->sends.link;

        for (i = 0; shard->nslots && i < 3 && links[i]; i++) {
            visit(data, &shard->node->address, &links[i]->role->name,
                  ngx_queues_redis_link_usable(links[i])
                  && ngx_queues_redis_shard_ready(shard));
        }
    }
}
