
#include "ngx_queues_api_push_status.h"
#include "../../store/maintenance/ngx_queues_store_maintain.h"
#include "../../store/push/ngx_queues_store_target.h"


void
ngx_queues_api_subscription_diagnose(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription)
{
    ngx_str_t                name;
    ngx_queues_conf_push_t  *push;

    push = &api->qmcf->push;

    if (subscription->id.len == 0 || subscription->paused) {
        return;
    }

    if (!subscription->unserved) {

        /* maintenance records since when it lacks an owner; a read cannot */

        if (!subscription->owned) {
            ngx_queues_store_maintain_note(&api->root);
        }

        return;
    }

    if (push->on) {
        return;
    }

    if (!push->automatic) {
        ngx_str_set(&subscription->message,
                    "No node delivers this subscription, and this node has "
                    "\"queues_push off\". Change that to \"on\", or start a "
                    "node that makes push deliveries.");

    } else if (ngx_queues_store_target_name(&subscription->target.url, &name)) {
        ngx_str_set(&subscription->message, NGX_QUEUES_STORE_NO_LOCATION);

    } else if (!ngx_queues_conf_push_resolves(push)
               && push->networks.nelts == 0)
    {
        ngx_str_set(&subscription->message, NGX_QUEUES_CONF_PUSH_NO_RESOLVER);

    } else {
        ngx_str_set(&subscription->message,
                    "No node delivers this subscription, and this node has no "
                    "CA certificates. Install the package ca-certificates, or "
                    "add \"queues_push_trusted_certificate FILE;\".");
    }
}


void
ngx_queues_api_status_write(ngx_queues_json_t *out, const char *name,
    ngx_queues_store_subscription_t *subscription)
{
    ngx_queues_json_object(out, name);
    ngx_queues_json_cstring(out, "health",
                            subscription->failing ? "failing" : "healthy");

    if (subscription->failed_at) {
        ngx_queues_json_object(out, "lastError");
        ngx_queues_json_time(out, "at", subscription->failed_at);
        ngx_queues_json_string(out, "class", &subscription->class);

        if (subscription->status) {
            ngx_queues_json_int(out, "status", subscription->status);
        }

        ngx_queues_json_string(out, "message", &subscription->message);
        ngx_queues_json_end_object(out);

    } else {
        ngx_queues_json_null(out, "lastError");
    }

    if (subscription->last_success) {
        ngx_queues_json_time(out, "lastSuccessAt", subscription->last_success);

    } else {
        ngx_queues_json_null(out, "lastSuccessAt");
    }

    if (subscription->failing_since) {
        ngx_queues_json_time(out, "failingSince", subscription->failing_since);
    }

    if (subscription->paused_by.len) {
        ngx_queues_json_string(out, "pausedBy", &subscription->paused_by);
    }

    if (subscription->next_attempt) {
        ngx_queues_json_time(out, "nextAttemptAt", subscription->next_attempt);
    }

    ngx_queues_json_end_object(out);
}
