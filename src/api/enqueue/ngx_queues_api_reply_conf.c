
/* Parses and checks "reply=" and "reply_ttl=". */

#include "ngx_queues_api_reply.h"


/* in milliseconds */
#define NGX_QUEUES_API_REPLY_WAIT_MAX  300000
#define NGX_QUEUES_API_REPLY_TTL_MIN   1000
#define NGX_QUEUES_API_REPLY_TTL       600000
#define NGX_QUEUES_API_REPLY_TTL_MAX   86400000


ngx_int_t
ngx_queues_api_reply_parameter(ngx_conf_t *cf, ngx_queues_api_enqueue_t *enqueue,
    ngx_str_t *arg)
{
    ngx_int_t                     ms;
    ngx_str_t                     value;
    ngx_uint_t                    is_wait;
    ngx_msec_t                   *setting;
    ngx_http_core_loc_conf_t     *clcf;
    ngx_queues_api_reply_conf_t  *reply;

    is_wait = ngx_queues_conf_parameter(arg, "reply", &value);

    if (!is_wait && !ngx_queues_conf_parameter(arg, "reply_ttl", &value)) {
        return NGX_DECLINED;
    }

    reply = enqueue->reply;

    if (reply == NULL) {
        reply = ngx_pcalloc(cf->pool, sizeof(ngx_queues_api_reply_conf_t));
        if (reply == NULL) {
            return NGX_ERROR;
        }

        clcf = ngx_http_conf_get_module_loc_conf(cf, ngx_http_core_module);

        reply->wait = NGX_CONF_UNSET_MSEC;
        reply->ttl = NGX_CONF_UNSET_MSEC;
        reply->location = clcf->name;
        reply->server = ngx_http_conf_get_module_srv_conf(cf,
                                                         ngx_http_core_module);
        enqueue->reply = reply;
    }

    setting = is_wait ? &reply->wait : &reply->ttl;

    if (*setting != NGX_CONF_UNSET_MSEC) {
        return NGX_DECLINED;
    }

    ms = ngx_parse_time(&value, 0);

    if (is_wait && (ms < 0 || ms > NGX_QUEUES_API_REPLY_WAIT_MAX)) {
        return ngx_queues_api_parameter_error(cf, arg,
                                              "specify a time of 0 to 5m");
    }

    if (!is_wait && (ms < NGX_QUEUES_API_REPLY_TTL_MIN
                     || ms > NGX_QUEUES_API_REPLY_TTL_MAX))
    {
        return ngx_queues_api_parameter_error(cf, arg,
                                              "specify a time of 1s to 24h");
    }

    *setting = (ngx_msec_t) ms;

    return NGX_OK;
}


static const char *
ngx_queues_api_reply_broken_rule(ngx_queues_api_enqueue_t *enqueue)
{
    ngx_queues_api_declared_t *declared = enqueue->declared;

    if (enqueue->reply->wait == NGX_CONF_UNSET_MSEC) {
        return "\"reply_ttl=\" needs \"reply=\"";
    }

    if (!enqueue->request) {
        return "\"reply=\" needs \"request\"";
    }

    if (enqueue->delay) {
        return "a client cannot wait for a delayed request; remove \"reply=\" "
               "or \"delay=\"";
    }

    if (declared && declared->push.len && !declared->unwrap) {
        return "\"reply=\" needs a push target with \"unwrap\"";
    }

    return NULL;
}


/*
 * The place must be the same on all nodes, so it has no address or port.
 * Locations that it cannot tell apart are numbered in the order of the file.
 */

ngx_int_t
ngx_queues_api_reply_link(ngx_conf_t *cf, ngx_queues_api_enqueue_t *enqueue)
{
    ngx_queues_api_reply_conf_t *reply = enqueue->reply;

    const char                *rule;
    ngx_uint_t                 number;
    ngx_queues_api_enqueue_t  *earlier;

    rule = ngx_queues_api_reply_broken_rule(enqueue);

    if (rule) {
        return ngx_queues_conf_error(cf, "invalid \"queues_enqueue %V\": %s",
                                     &enqueue->address.path, rule);
    }

    ngx_conf_init_msec_value(reply->ttl, NGX_QUEUES_API_REPLY_TTL);

    number = 0;

    for (earlier = enqueue->next; earlier; earlier = earlier->next) {
        if (earlier->reply
            && ngx_queues_same_name(&earlier->address.path,
                                    &enqueue->address.path)
            && ngx_queues_same_name(&earlier->reply->location, &reply->location)
            && ngx_queues_same_name(&earlier->reply->server->server_name,
                                    &reply->server->server_name))
        {
            number++;
        }
    }

    return ngx_queues_format(cf->pool, &reply->place, "%ui %V %uz %V %V", number,
                             &enqueue->address.path, reply->location.len,
                             &reply->location, &reply->server->server_name);
}
