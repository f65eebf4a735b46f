
/*
 * Whether a node serves: for load balancers, which ask often and of everyone, so
 * one round trip to the store that reads nothing.
 */

#include "../core/ngx_queues_api.h"
#include "../../redis/ngx_queues_redis_status.h"


static ngx_int_t ngx_queues_api_health_names(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);
static void ngx_queues_api_health(ngx_queues_api_t *api);
static void ngx_queues_api_health_ping(ngx_queues_api_t *api,
    ngx_queues_api_reply_pt done);
static void ngx_queues_api_health_first(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_health_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


static const ngx_queues_api_route_t  ngx_queues_api_health_routes[] = {

    { NGX_HTTP_GET,
      ngx_string("/-"),
      ngx_string("Health"),
      .start = ngx_queues_api_health },

    ngx_queues_api_null_route
};


static const ngx_queues_api_route_t *const  ngx_queues_api_health_tables[] = {
    ngx_queues_api_health_routes,
    NULL
};


const ngx_queues_api_surface_t  ngx_queues_api_health_surface = {
    .conf.open = 1,
    .tables = ngx_queues_api_health_tables,
    .codes = ngx_queues_api_codes,
    .names = ngx_queues_api_health_names,
    .error = ngx_queues_api_default_error,
    .any_path = 1
};


/* no project is asked about: the place of all nodes' workers has a root too */

static ngx_int_t
ngx_queues_api_health_names(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf)
{
    ngx_str_set(&api->root, NGX_QUEUES_STORE_PUSH_ROOT);

    return NGX_OK;
}


static void
ngx_queues_api_health(ngx_queues_api_t *api)
{
    ngx_str_t  value;

    ngx_str_set(&value, "no-store");

    if (ngx_queues_http_add_header(api->op->request, "Cache-Control", &value)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_health_ping(api, ngx_queues_api_health_first);
}


/* Any shard will do: a dead one must not take all nodes out of service. */

static void
ngx_queues_api_health_ping(ngx_queues_api_t *api, ngx_queues_api_reply_pt done)
{
    ngx_queues_store_result_t  result;

    ngx_queues_redis_any_key(&api->root);

    if (ngx_queues_redis_blocked(&api->root)) {
        result.code = NGX_QUEUES_STORE_UNAVAILABLE;
        ngx_queues_api_health_done(api, &result);
        return;
    }

    ngx_queues_api_ping(api, done);
}


static void
ngx_queues_api_health_first(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code != NGX_QUEUES_STORE_OK && ngx_queues_redis_sharded()) {
        ngx_queues_api_health_ping(api, ngx_queues_api_health_done);
        return;
    }

    ngx_queues_api_health_done(api, result);
}


static void
ngx_queues_api_health_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    static u_char  up[] = "{\"status\":\"ok\"}";
    static u_char  down[] = "{\"status\":\"unavailable\"}";

    if (result->code == NGX_QUEUES_STORE_OK) {
        ngx_queues_api_answer(api, NGX_HTTP_OK, up, up + sizeof(up) - 1);

    } else {
        ngx_queues_api_answer(api, NGX_HTTP_SERVICE_UNAVAILABLE, down,
                              down + sizeof(down) - 1);
    }
}
