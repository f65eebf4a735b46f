
/* Checks "reply=" and "reply_ttl=". */

#include "ngx_queues_api_reply.h"


#define NGX_QUEUES_API_REPLY_TTL  600000        /* ms */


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
