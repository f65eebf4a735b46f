
#include "ngx_queues_api_push_status.h"
#include "../../store/push/ngx_queues_store_target.h"


/* seconds in which another node would have taken a subscription */
#define NGX_QUEUES_API_UNOWNED_GRACE    3

/* member names, two timestamps and a number */
#define NGX_QUEUES_API_STATUS_FIXED     256


void
ngx_queues_api_subscription_diagnose(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription)
{
    ngx_str_t                name;
    ngx_queues_conf_push_t  *push;

    push = &api->qmcf->push;

    if (push->on || !push->automatic || push->resolver
        || subscription->paused || subscription->owned
        || ngx_time() < subscription->updated + NGX_QUEUES_API_UNOWNED_GRACE
        || ngx_queues_store_target_name(&subscription->target.url, &name))
    {
        return;
    }

    subscription->failing = 1;
    subscription->failed_at = ngx_time();
    subscription->status = 0;
    ngx_str_set(&subscription->class, "connection");
    ngx_str_set(&subscription->message, NGX_QUEUES_CONF_PUSH_NO_RESOLVER);
}


size_t
ngx_queues_api_status_length(ngx_queues_store_subscription_t *subscription)
{
    return NGX_QUEUES_API_STATUS_FIXED + subscription->class.len
           + ngx_queues_base_json_escape_length(&subscription->message);
}


u_char *
ngx_queues_api_status_print(u_char *p,
    ngx_queues_store_subscription_t *subscription)
{
    p = ngx_sprintf(p, "{\"health\":\"%s\",\"lastError\":",
                    subscription->failing ? "failing" : "healthy");

    if (subscription->failed_at) {
        p = ngx_sprintf(p, "{\"at\":\"");
        p = ngx_queues_base_time_print(p, subscription->failed_at);
        p = ngx_sprintf(p, "\",\"class\":\"%V\",", &subscription->class);

        if (subscription->status) {
            p = ngx_sprintf(p, "\"status\":%L,", subscription->status);
        }

        p = ngx_sprintf(p, "\"message\":\"");
        p = ngx_queues_base_json_escape(p, &subscription->message);
        p = ngx_sprintf(p, "\"}");

    } else {
        p = ngx_sprintf(p, "null");
    }

    p = ngx_sprintf(p, ",\"lastSuccessAt\":");

    if (subscription->last_success) {
        *p++ = '"';
        p = ngx_queues_base_time_print(p, subscription->last_success);
        *p++ = '"';

    } else {
        p = ngx_sprintf(p, "null");
    }

    *p++ = '}';

    return p;
}
