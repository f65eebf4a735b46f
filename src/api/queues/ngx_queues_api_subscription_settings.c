
#include "ngx_queues_api_subscriptions.h"


/* the members of a subscription that a client may write */

typedef enum {
    NGX_QUEUES_API_SUBSCRIPTION_QUEUE = 0,
    NGX_QUEUES_API_SUBSCRIPTION_STATE,
    NGX_QUEUES_API_SUBSCRIPTION_TARGET,
    NGX_QUEUES_API_SUBSCRIPTION_BATCH,
    NGX_QUEUES_API_SUBSCRIPTION_CONCURRENCY,
    NGX_QUEUES_API_SUBSCRIPTION_NMEMBERS
} ngx_queues_api_subscription_member_e;


static ngx_int_t ngx_queues_api_subscription_read(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *values, ngx_queues_api_target_t *target);
static ngx_int_t ngx_queues_api_subscription_state(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_uint_t *paused);


static const ngx_str_t  ngx_queues_api_subscription_names[] = {
    ngx_string("queueId"),
    ngx_string("state"),
    ngx_string("target"),
    ngx_string("batchSize"),
    ngx_string("maxConcurrency")
};


ngx_int_t
ngx_queues_api_subscription_new(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_uint_t *paused)
{
    const ngx_str_t               *names;
    ngx_queues_base_json_value_t   body;
    ngx_queues_base_json_value_t  values[NGX_QUEUES_API_SUBSCRIPTION_NMEMBERS];

    names = ngx_queues_api_subscription_names;

    if (ngx_queues_api_body(api, 0, &body) != NGX_OK
        || ngx_queues_api_members(api, &body, NULL, names,
                                  NGX_QUEUES_API_SUBSCRIPTION_NMEMBERS,
                                  values)
           != NGX_OK
        || ngx_queues_api_other(api,
                                &values[NGX_QUEUES_API_SUBSCRIPTION_QUEUE],
                                NULL,
                                &names[NGX_QUEUES_API_SUBSCRIPTION_QUEUE],
                                &api->queue, &api->ref)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    api->op->note->names[NGX_QUEUES_HTTP_NAMES - 1] = api->queue;

    target->stored.timeout = NGX_QUEUES_API_TIMEOUT;
    target->stored.batch = 10;
    target->stored.concurrency = NGX_QUEUES_API_CONCURRENCY;

    if (ngx_queues_api_subscription_state(api,
                                   &values[NGX_QUEUES_API_SUBSCRIPTION_STATE],
                                   paused)
        != NGX_OK
        || ngx_queues_api_subscription_read(api, values, target) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (values[NGX_QUEUES_API_SUBSCRIPTION_TARGET].type
        == NGX_QUEUES_BASE_JSON_NULL)
    {
        ngx_queues_api_invalid(api, NULL,
                               &names[NGX_QUEUES_API_SUBSCRIPTION_TARGET],
                               "is required");
        return NGX_ERROR;
    }

    return ngx_queues_api_target_required(api, target);
}


void
ngx_queues_api_subscription_refuse(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_NO_QUEUE) {
        ngx_queues_api_no_queue(api,
         &ngx_queues_api_subscription_names[NGX_QUEUES_API_SUBSCRIPTION_QUEUE]);
        return;
    }

    ngx_queues_api_store_error(api, result);
}


ngx_int_t
ngx_queues_api_subscription_change(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target)
{
    ngx_uint_t                     i;
    ngx_queues_base_json_value_t   body;
    ngx_queues_base_json_value_t  values[NGX_QUEUES_API_SUBSCRIPTION_NMEMBERS];

    if (ngx_queues_api_body(api, 1, &body) != NGX_OK
        || ngx_queues_api_members(api, &body, NULL,
                                  ngx_queues_api_subscription_names,
                                  NGX_QUEUES_API_SUBSCRIPTION_NMEMBERS,
                                  values)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = NGX_QUEUES_API_SUBSCRIPTION_QUEUE;
         i <= NGX_QUEUES_API_SUBSCRIPTION_STATE;
         i++)
    {
        if (values[i].type != NGX_QUEUES_BASE_JSON_NULL) {
            ngx_queues_api_invalid(api, NULL,
                                   &ngx_queues_api_subscription_names[i],
                                   i == NGX_QUEUES_API_SUBSCRIPTION_QUEUE
                                   ? "cannot be changed"
                                   : "cannot be updated; use pause or resume");
            return NGX_ERROR;
        }
    }

    target->stored.timeout = -1;
    target->stored.batch = -1;
    target->stored.concurrency = -1;

    return ngx_queues_api_subscription_read(api, values, target);
}


static ngx_int_t
ngx_queues_api_subscription_read(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *values, ngx_queues_api_target_t *target)
{
    const ngx_str_t  *names;

    names = ngx_queues_api_subscription_names;

    if (ngx_queues_api_integer(api,
                             &values[NGX_QUEUES_API_SUBSCRIPTION_BATCH], NULL,
                             &names[NGX_QUEUES_API_SUBSCRIPTION_BATCH], 1,
                             NGX_QUEUES_STORE_BATCH_MAX, &target->stored.batch)
        != NGX_OK
        || ngx_queues_api_integer(api,
                       &values[NGX_QUEUES_API_SUBSCRIPTION_CONCURRENCY], NULL,
                       &names[NGX_QUEUES_API_SUBSCRIPTION_CONCURRENCY], 1,
                       NGX_QUEUES_API_CONCURRENCY_MAX,
                       &target->stored.concurrency)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_target_read(api,
                          &values[NGX_QUEUES_API_SUBSCRIPTION_TARGET], target);
}


static ngx_int_t
ngx_queues_api_subscription_state(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_uint_t *paused)
{
    ngx_uint_t  i;

    static ngx_str_t  states[] = {
        ngx_string("active"),
        ngx_string("paused")
    };

    *paused = 0;

    if (value->type == NGX_QUEUES_BASE_JSON_NULL) {
        return NGX_OK;
    }

    for (i = 0; i < 2 && value->type == NGX_QUEUES_BASE_JSON_STRING; i++) {
        if (ngx_queues_base_json_equal(&value->raw, &states[i])) {
            *paused = i;
            return NGX_OK;
        }
    }

    ngx_queues_api_invalid(api, NULL,
         &ngx_queues_api_subscription_names[NGX_QUEUES_API_SUBSCRIPTION_STATE],
         "must be \"active\" or \"paused\"");

    return NGX_ERROR;
}


size_t
ngx_queues_api_subscription_length(
    ngx_queues_store_subscription_t *subscription)
{
    /* the text below with its numbers and times: 700 bytes at most */

    return 1024 + subscription->uuid.len + subscription->id.len
           + subscription->queue_uuid.len + subscription->queue.len
           + ngx_queues_api_target_length(&subscription->target)
           + ngx_queues_api_status_length(subscription);
}


u_char *
ngx_queues_api_subscription_print(u_char *p,
    ngx_queues_store_subscription_t *subscription)
{
    ngx_queues_store_target_t  *target;

    target = &subscription->target;

    p = ngx_sprintf(p, "{\"subscriptionId\":\"%V\",\"subscription\":\"qsb_%V\","
                    "\"queueId\":\"%V\",\"queue\":\"que_%V\","
                    "\"target\":",
                    &subscription->uuid, &subscription->id,
                    &subscription->queue_uuid, &subscription->queue);

    p = ngx_queues_api_target_print(p, target);

    p = ngx_sprintf(p, ",\"batchSize\":%L,"
                    "\"maxConcurrency\":%L,\"state\":\"%s\",\"status\":",
                    target->batch, target->concurrency,
                    subscription->paused ? "paused" : "active");

    p = ngx_queues_api_status_print(p, subscription);

    p = ngx_sprintf(p, ",\"createdAt\":\"");
    p = ngx_queues_base_time_print(p, subscription->created);

    p = ngx_sprintf(p, "\",\"updatedAt\":\"");
    p = ngx_queues_base_time_print(p, subscription->updated);

    return ngx_sprintf(p, "\"}");
}
