
/* Subscriptions of the Pub/Sub API. */

#include "ngx_queues_api_pubsub_sub.h"
#include "../core/ngx_queues_api_problems.h"
#include "../core/ngx_queues_api_push_status.h"
#include "../../store/queue/ngx_queues_store_status.h"


static void
ngx_queues_api_pubsub_write_sub(ngx_queues_json_t *out, ngx_queues_api_t *api,
    void *row)
{
    ngx_queues_store_sub_t *sub = row;

    ngx_queues_json_object(out, NULL);
    ngx_queues_api_pubsub_write_name(out, "name", api, "subscriptions",
                                     &sub->name);
    ngx_queues_api_pubsub_write_name(out, "topic", api, "topics", &sub->topic);
    ngx_queues_json_raw(out, NULL, &sub->config);

    if (sub->detached) {
        ngx_queues_json_bool(out, "detached", 1);
    }

    ngx_queues_json_cstring(out, "state", "ACTIVE");

    if (sub->topic_retention) {
        ngx_queues_json_format(out, "topicMessageRetentionDuration", "%Ls",
                               (int64_t) sub->topic_retention);
    }

    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_pubsub_write_counts(ngx_queues_json_t *out,
    ngx_queues_api_t *api, void *row)
{
    ngx_queues_store_status_t *status = row;

    ngx_queues_api_subscription_diagnose(api, &status->push);

    ngx_queues_json_object(out, NULL);

    if (api->queue.len == 0) {
        ngx_queues_api_pubsub_write_name(out, "name", api, "subscriptions",
                                         &status->name);
    }

    ngx_queues_json_object(out, "counts");
    ngx_queues_json_int(out, "visible", status->counts.visible);
    ngx_queues_json_int(out, "inFlight", status->counts.in_flight);
    ngx_queues_json_int(out, "delayed", status->counts.delayed);
    ngx_queues_json_int(out, "oldestMessageAgeSeconds",
                        ngx_max(status->counts.oldest, 0));

    if (status->counts.expires_in >= 0) {
        ngx_queues_json_int(out, "nextExpiryInSeconds",
                            status->counts.expires_in);
    }

    ngx_queues_json_uint(out, "approximateBytes", status->counts.bytes);
    ngx_queues_json_end_object(out);

    ngx_queues_json_object(out, "totals");
    ngx_queues_json_uint(out, "sent", status->totals.sent);
    ngx_queues_json_uint(out, "acknowledged", status->totals.acknowledged);
    ngx_queues_json_uint(out, "expired", status->totals.expired);
    ngx_queues_json_uint(out, "deadLettered", status->totals.dead_lettered);
    ngx_queues_json_uint(out, "dropped", status->totals.dropped);
    ngx_queues_json_end_object(out);

    ngx_queues_api_verdict_write(api, out, NULL, &status->totals,
                                 &status->verdict);

    if (status->push.id.len) {
        ngx_queues_api_status_write(out, "pushStatus", &status->push);
    }

    ngx_queues_json_end_object(out);
}


const ngx_queues_api_pubsub_kind_t  ngx_queues_api_pubsub_subs = {
    .plural = "subscriptions",
    .get = &ngx_queues_store_sub_get_function,
    .list = &ngx_queues_store_sub_list_function,
    .row_size = sizeof(ngx_queues_store_sub_t),
    .name_offset = offsetof(ngx_queues_store_sub_t, name),
    .write = ngx_queues_api_pubsub_write_sub,
    .apply = ngx_queues_api_pubsub_sub_apply
};

const ngx_queues_api_pubsub_kind_t  ngx_queues_api_pubsub_counts = {
    .plural = "subscriptions",
    .get = &ngx_queues_store_sub_count_function,
    .list = &ngx_queues_store_sub_count_list_function,
    .row_size = sizeof(ngx_queues_store_status_t),
    .name_offset = offsetof(ngx_queues_store_status_t, name),
    .write = ngx_queues_api_pubsub_write_counts
};


ngx_int_t
ngx_queues_api_pubsub_may_dead(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub, ngx_queues_store_sub_t *stored)
{
    return sub->dead.topic.len
           ? ngx_queues_api_pubsub_may(api, "pubsub.publish",
                                       &stored->dead_letter)
           : NGX_OK;
}


static void
ngx_queues_api_pubsub_sub_created(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_pubsub_sub_call_t *create = api->data;

    if (result->unconfirmed) {
        ngx_str_set(&result->explanation,
                    "Too few replicas confirmed the subscription in time: a "
                    "replica is behind or down. The subscription may exist, "
                    "but a failover can remove it. Retry the request until it "
                    "succeeds or returns ALREADY_EXISTS. If this lasts, run "
                    "\"queuectl doctor\" and restore the replica.");
    }

    switch (result->code) {

    case NGX_QUEUES_STORE_NO_TOPIC:
        ngx_queues_api_pubsub_not_found(api, &create->stored.topic);
        return;

    case NGX_QUEUES_STORE_NO_DEAD_LETTER_TOPIC:
        ngx_queues_api_pubsub_not_found(api, &create->stored.dead_letter);
        return;

    case NGX_QUEUES_STORE_TOO_MANY:
        ngx_queues_api_error(api, NGX_QUEUES_API_RATE_LIMITED, NULL,
                             "The topic has reached the limit of 1,000 "
                             "subscriptions (resource=%V).",
                             &create->stored.topic);
        return;

    default:
        ngx_queues_api_pubsub_resource(api, result);
    }
}


void
ngx_queues_api_pubsub_sub_create(ngx_queues_api_t *api)
{
    ngx_str_t                          topic;
    ngx_queues_store_sub_t            *stored;
    ngx_queues_api_pubsub_sub_t       *sub;
    ngx_queues_api_pubsub_sub_call_t  *create;

    create = ngx_queues_api_context(api, sizeof(*create));
    if (create == NULL) {
        return;
    }

    sub = &create->sub;
    stored = &create->stored;

    if (ngx_queues_api_pubsub_body(api, ngx_queues_api_pubsub_sub_fields, sub)
        != NGX_OK)
    {
        return;
    }

    if (sub->topic.len == 0) {
        ngx_queues_api_pubsub_violation(api, "topic", "is required");
        return;
    }

    /* a subscription reads its topic, and writes to its dead-letter topic */

    if (ngx_queues_api_pubsub_id_of(api, &sub->topic,
                                    NGX_QUEUES_BASE_RESOURCE_TOPIC, &topic)
        != NGX_OK
        || ngx_queues_api_pubsub_push_check(api, &sub->push) != NGX_OK
        || ngx_queues_api_pubsub_sub_check(api, sub) != NGX_OK
        || ngx_queues_api_pubsub_sub_encode(api, sub, stored) != NGX_OK
        || ngx_queues_api_pubsub_may(api, "pubsub.topics.attachSubscription",
                                     &topic)
           != NGX_OK
        || ngx_queues_api_pubsub_may_dead(api, sub, stored) != NGX_OK
        || ngx_queues_api_pubsub_new_id(api, &stored->id) != NGX_OK)
    {
        return;
    }

    stored->topic = topic;
    stored->flags.ordered = sub->ordered;

    ngx_queues_api_await(api, ngx_queues_api_pubsub_sub_created,
        ngx_queues_store_invoke_create(&ngx_queues_store_sub_create_function,
                                       &api->root, stored,
                                       &ngx_queues_store_sub_exists_function,
                                       "", &api->queue, ngx_queues_api_done_any,
                                       api));
}
