
#include "ngx_queues_store_global.h"
#include "../push/ngx_queues_store_push.h"


/* the normal key, then its standby */

static ngx_str_t  ngx_queues_store_known_keys[] = {
    ngx_string(NGX_QUEUES_STORE_KNOWN),
    ngx_string(NGX_QUEUES_STORE_KNOWN_STANDBY)
};

static ngx_str_t  ngx_queues_store_push_keys[] = {
    ngx_string(NGX_QUEUES_STORE_PUSH_ROOT),
    ngx_string(NGX_QUEUES_STORE_PUSH_STANDBY)
};


static ngx_uint_t
ngx_queues_store_on_standby(ngx_str_t *keys)
{
    return ngx_queues_redis_blocked(&keys[0])
           && !ngx_queues_redis_blocked(&keys[1]);
}


ngx_str_t *
ngx_queues_store_known_key(void)
{
    return ngx_queues_store_known_keys
           + ngx_queues_store_on_standby(ngx_queues_store_known_keys);
}


ngx_str_t *
ngx_queues_store_push_key(void)
{
    return ngx_queues_store_push_keys + ngx_queues_store_push_on_standby();
}


ngx_uint_t
ngx_queues_store_push_on_standby(void)
{
    return ngx_queues_store_on_standby(ngx_queues_store_push_keys);
}
