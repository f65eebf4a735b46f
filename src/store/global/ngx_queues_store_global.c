
#include "ngx_queues_store_global.h"
#include "../push/ngx_queues_store_push.h"


typedef struct {
    ngx_str_t  normal;
    ngx_str_t  standby;
} ngx_queues_store_global_t;


static ngx_queues_store_global_t  ngx_queues_store_global_known = {
    ngx_string(NGX_QUEUES_STORE_KNOWN),
    ngx_string(NGX_QUEUES_STORE_KNOWN_STANDBY)
};

static ngx_queues_store_global_t  ngx_queues_store_global_push = {
    ngx_string(NGX_QUEUES_STORE_PUSH_ROOT),
    ngx_string(NGX_QUEUES_STORE_PUSH_STANDBY)
};


static ngx_str_t *
ngx_queues_store_global_select(ngx_queues_store_global_t *keys)
{
    if (ngx_queues_redis_blocked(&keys->normal)
        && !ngx_queues_redis_blocked(&keys->standby))
    {
        return &keys->standby;
    }

    return &keys->normal;
}


ngx_str_t *
ngx_queues_store_known_key(void)
{
    return ngx_queues_store_global_select(&ngx_queues_store_global_known);
}


ngx_str_t *
ngx_queues_store_push_key(void)
{
    return ngx_queues_store_global_select(&ngx_queues_store_global_push);
}


ngx_uint_t
ngx_queues_store_push_on_standby(void)
{
    return ngx_queues_store_push_key() == &ngx_queues_store_global_push.standby;
}
