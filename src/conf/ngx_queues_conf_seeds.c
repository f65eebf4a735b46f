
/* queues_redis_mode, and the addresses of queues_redis that depend on it. */

#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_SENTINEL_PORT  26379


static const char *ngx_queues_conf_mode_error(ngx_queues_conf_redis_t *redis);
static ngx_int_t ngx_queues_conf_resolve_seed(ngx_conf_t *cf,
    ngx_queues_conf_redis_t *redis, ngx_url_t *server,
    ngx_queues_conf_node_t *seed);


static const ngx_queues_param_t  ngx_queues_conf_mode_params[] = {
    { "standalone", ngx_queues_param_bare,
      ngx_queues_param_field(ngx_queues_conf_redis_t, mode),
      .value = NGX_QUEUES_CONF_STANDALONE },
    { "cluster", ngx_queues_param_bare,
      ngx_queues_param_field(ngx_queues_conf_redis_t, mode),
      .value = NGX_QUEUES_CONF_CLUSTER },
    { "sentinel", ngx_queues_param_text,
      ngx_queues_param_field(ngx_queues_conf_redis_t, sentinel_name) },
    { .name = NULL }
};


char *
ngx_queues_conf_set_redis_mode(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    if (qmcf->redis.mode != NGX_QUEUES_CONF_MODE_UNSET) {
        return "is duplicate";
    }

    /* the other two parameters replace it */

    qmcf->redis.mode = NGX_QUEUES_CONF_SENTINEL;

    return ngx_queues_params_read(cf, 1, ngx_queues_conf_mode_params, 0,
                                  &qmcf->redis);
}


ngx_int_t
ngx_queues_conf_check_seeds(ngx_conf_t *cf, ngx_queues_conf_redis_t *redis)
{
    ngx_uint_t   i;
    const char  *error;

    if (redis->mode == NGX_QUEUES_CONF_MODE_UNSET) {
        redis->mode = NGX_QUEUES_CONF_STANDALONE;
    }

    error = ngx_queues_conf_mode_error(redis);

    if (error) {
        return ngx_queues_conf_error(cf, "%s", error);
    }

    redis->resolver = ngx_queues_conf_http_resolver(cf,
                                                    &redis->resolver_timeout);

    redis->seeds = ngx_pcalloc(cf->pool,
                               redis->nseeds * sizeof(ngx_queues_conf_node_t));
    if (redis->seeds == NULL) {
        return NGX_ERROR;
    }

    for (i = 0; i < redis->nseeds; i++) {
        if (ngx_queues_conf_resolve_seed(cf, redis, &redis->servers[i],
                                         &redis->seeds[i])
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return ngx_queues_conf_follow_names(cf, redis);
}


static const char *
ngx_queues_conf_mode_error(ngx_queues_conf_redis_t *redis)
{
    ngx_uint_t                i;
    ngx_queues_conf_login_t  *sentinel;

    sentinel = &redis->sentinel_login;

    if (redis->mode != NGX_QUEUES_CONF_SENTINEL
        && (sentinel->user.len || sentinel->file.len))
    {
        return "sentinel credentials have no effect in this mode: remove them, "
               "or set \"queues_redis_mode sentinel=NAME;\"";
    }

    if (sentinel->user.len && sentinel->file.len == 0) {
        return "the user in \"queues_redis_sentinel_user\" has no password: "
               "add \"queues_redis_sentinel_password_file FILE;\"";
    }

    if (redis->mode == NGX_QUEUES_CONF_STANDALONE) {
        return redis->nseeds == 1
               ? NULL
               : "\"queues_redis\" takes one address in standalone mode: "
                 "remove the others, or set \"queues_redis_mode\" to "
                 "\"cluster\" or \"sentinel=NAME\"";
    }

    if (redis->mode == NGX_QUEUES_CONF_CLUSTER && redis->database) {
        return "\"queues_redis_mode cluster\" supports only database 0: remove "
               "\"queues_redis_database\" or the database in the URL";
    }

    for (i = 0; i < redis->nseeds; i++) {
        if (redis->servers[i].host.len == 0) {
            return "a Unix socket in \"queues_redis\" works only in standalone "
                   "mode: write \"HOST:PORT\"";
        }
    }

    return NULL;
}


/*
 * The system resolver is asked first, because only it knows /etc/hosts and
 * search domains.  It blocks, so workers can use only nginx's resolver.
 */

static ngx_int_t
ngx_queues_conf_resolve_seed(ngx_conf_t *cf, ngx_queues_conf_redis_t *redis,
    ngx_url_t *server, ngx_queues_conf_node_t *seed)
{
    seed->named = (server->naddrs == 0);

    if (server->no_port && redis->mode == NGX_QUEUES_CONF_SENTINEL) {
        server->port = NGX_QUEUES_CONF_SENTINEL_PORT;

        if (!seed->named) {
            ngx_inet_set_port(server->addrs->sockaddr, server->port);

            /* the parsed name has Redis's default port */
            server->addrs->name = server->url;
        }
    }

    if (seed->named
        && ngx_inet_resolve_host(cf->pool, server) != NGX_OK
        && server->err == NULL)
    {
        return NGX_ERROR;
    }

    seed->address = server->url;
    seed->host = server->host;
    seed->port = server->port;
    seed->addrs = server->addrs;
    seed->naddrs = server->naddrs;

    if (seed->naddrs == 0 && redis->resolver == NULL) {
        return ngx_queues_conf_error(cf,
                      "host not found in \"queues_redis %V\": correct the "
                      "name, or add \"resolver ADDRESS;\" to \"http\" so that "
                      "nginx can start before the name resolves", &server->url);
    }

    return NGX_OK;
}
