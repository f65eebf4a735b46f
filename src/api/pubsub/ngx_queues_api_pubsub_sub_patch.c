
/* Updates of subscriptions. */

#include "ngx_queues_api_pubsub_sub.h"


/* bits of an update mask, after the labels; a duration takes three */

enum {
    NGX_QUEUES_MASK_DEADLINE = 1 << 1,
    NGX_QUEUES_MASK_RETENTION = 1 << 2,
    NGX_QUEUES_MASK_RETAINS = 1 << 5,
    NGX_QUEUES_MASK_ONCE = 1 << 6,
    NGX_QUEUES_MASK_EXPIRATION = 1 << 7,
    NGX_QUEUES_MASK_TTL = 1 << 8,
    NGX_QUEUES_MASK_RETRY = 1 << 11,
    NGX_QUEUES_MASK_RETRY_MIN = 1 << 12,
    NGX_QUEUES_MASK_RETRY_MAX = 1 << 15,
    NGX_QUEUES_MASK_DEAD = 1 << 18,
    NGX_QUEUES_MASK_DEAD_TOPIC = 1 << 19,
    NGX_QUEUES_MASK_ATTEMPTS = 1 << 20,
    NGX_QUEUES_MASK_PUSH = 1 << 21,
    NGX_QUEUES_MASK_ENDPOINT = 1 << 22,
    NGX_QUEUES_MASK_ATTRIBUTES = 1 << 23,
    NGX_QUEUES_MASK_OIDC = 1 << 24,
    NGX_QUEUES_MASK_EMAIL = 1 << 25,
    NGX_QUEUES_MASK_AUDIENCE = 1 << 26,
    NGX_QUEUES_MASK_WRAPPER = 1 << 27,
    NGX_QUEUES_MASK_NO_WRAPPER = 1 << 28,
    NGX_QUEUES_MASK_METADATA = 1 << 29
};

#define NGX_QUEUES_MASK_ANY_PUSH                                              \
    (NGX_QUEUES_MASK_PUSH|NGX_QUEUES_MASK_ENDPOINT|NGX_QUEUES_MASK_ATTRIBUTES \
     |NGX_QUEUES_MASK_OIDC|NGX_QUEUES_MASK_EMAIL|NGX_QUEUES_MASK_AUDIENCE     \
     |NGX_QUEUES_MASK_WRAPPER|NGX_QUEUES_MASK_NO_WRAPPER                      \
     |NGX_QUEUES_MASK_METADATA)


static ngx_queues_base_field_t  ngx_queues_api_sub_paths[] = {
    ngx_queues_mask_labels,
    ngx_queues_mask_path("ackDeadlineSeconds", NGX_QUEUES_MASK_DEADLINE),
    ngx_queues_mask_duration("messageRetentionDuration",
                             NGX_QUEUES_MASK_RETENTION),
    ngx_queues_mask_path("retainAckedMessages", NGX_QUEUES_MASK_RETAINS),
    ngx_queues_mask_path("enableExactlyOnceDelivery", NGX_QUEUES_MASK_ONCE),

    ngx_queues_mask_path("expirationPolicy", NGX_QUEUES_MASK_EXPIRATION),
    ngx_queues_mask_duration("expirationPolicy.ttl", NGX_QUEUES_MASK_TTL),

    ngx_queues_mask_path("retryPolicy", NGX_QUEUES_MASK_RETRY),
    ngx_queues_mask_duration("retryPolicy.minimumBackoff",
                             NGX_QUEUES_MASK_RETRY_MIN),
    ngx_queues_mask_duration("retryPolicy.maximumBackoff",
                             NGX_QUEUES_MASK_RETRY_MAX),

    ngx_queues_mask_path("deadLetterPolicy", NGX_QUEUES_MASK_DEAD),
    ngx_queues_mask_path("deadLetterPolicy.deadLetterTopic",
                         NGX_QUEUES_MASK_DEAD_TOPIC),
    ngx_queues_mask_path("deadLetterPolicy.maxDeliveryAttempts",
                         NGX_QUEUES_MASK_ATTEMPTS),

    ngx_queues_mask_path("pushConfig", NGX_QUEUES_MASK_PUSH),
    ngx_queues_mask_path("pushConfig.pushEndpoint", NGX_QUEUES_MASK_ENDPOINT),
    ngx_queues_mask_path("pushConfig.attributes", NGX_QUEUES_MASK_ATTRIBUTES),
    ngx_queues_mask_path("pushConfig.attributes.x-goog-version",
                         NGX_QUEUES_MASK_ATTRIBUTES),
    ngx_queues_mask_path("pushConfig.oidcToken", NGX_QUEUES_MASK_OIDC),
    ngx_queues_mask_path("pushConfig.oidcToken.serviceAccountEmail",
                         NGX_QUEUES_MASK_EMAIL),
    ngx_queues_mask_path("pushConfig.oidcToken.audience",
                         NGX_QUEUES_MASK_AUDIENCE),
    ngx_queues_mask_path("pushConfig.pubsubWrapper", NGX_QUEUES_MASK_WRAPPER),
    ngx_queues_mask_path("pushConfig.noWrapper", NGX_QUEUES_MASK_NO_WRAPPER),
    ngx_queues_mask_path("pushConfig.noWrapper.writeMetadata",
                         NGX_QUEUES_MASK_METADATA),

    /* always empty, so clearing them changes nothing */
    ngx_queues_mask_empty("bigqueryConfig", 0),
    ngx_queues_mask_empty("cloudStorageConfig", 0),
    ngx_queues_mask_empty("bigtableConfig", 0),
    ngx_queues_mask_path("messageTransforms", 0),
    ngx_queues_mask_empty("tags", 0),

    ngx_queues_mask_end
};


/* the member that each bit replaces */

#define ngx_queues_api_sub_part(bit, member)                                  \
    { bit, offsetof(ngx_queues_api_pubsub_sub_t, member),                     \
      sizeof(((ngx_queues_api_pubsub_sub_t *) 0)->member) }

static const struct {
    uint64_t  bit;
    size_t    offset;
    size_t    size;
} ngx_queues_api_sub_parts[] = {
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_DEADLINE, deadline),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETAINS, retains),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ONCE, once),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_EXPIRATION, expiration),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETRY, retry),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_DEAD, dead),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_DEAD_TOPIC, dead.topic),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ATTEMPTS, dead.attempts),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_PUSH, push),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ENDPOINT, push.endpoint),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ATTRIBUTES, push.version),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_OIDC, push.oidc),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_EMAIL, push.oidc.email),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_AUDIENCE, push.oidc.audience),
    { 0, 0, 0 }
};


/* pubsubWrapper and noWrapper are a oneof: setting one clears the other */

static void
ngx_queues_api_sub_merge_wrapper(ngx_queues_api_pubsub_wrapper_e *wrapper,
    ngx_queues_api_pubsub_wrapper_e patch, uint64_t mask)
{
    static const uint64_t  paths[] = {
        [NGX_QUEUES_API_PUBSUB_WRAPPED] = NGX_QUEUES_MASK_WRAPPER,
        [NGX_QUEUES_API_PUBSUB_UNWRAPPED] = NGX_QUEUES_MASK_NO_WRAPPER,
        [NGX_QUEUES_API_PUBSUB_METADATA] = NGX_QUEUES_MASK_NO_WRAPPER
    };

    if ((mask & paths[patch])
        || ((mask & NGX_QUEUES_MASK_METADATA)
            && paths[patch] == NGX_QUEUES_MASK_NO_WRAPPER))
    {
        *wrapper = patch;

    } else if (mask & paths[*wrapper]) {
        *wrapper = NGX_QUEUES_API_PUBSUB_WRAPPER_NONE;

    } else if ((mask & NGX_QUEUES_MASK_METADATA)
               && *wrapper == NGX_QUEUES_API_PUBSUB_METADATA)
    {
        *wrapper = NGX_QUEUES_API_PUBSUB_UNWRAPPED;
    }
}


/* a field that is in the mask but not in the request returns to its default */

static void
ngx_queues_api_sub_merge(ngx_queues_api_pubsub_sub_t *sub,
    ngx_queues_api_pubsub_sub_t *patch, uint64_t mask)
{
    size_t      offset;
    ngx_uint_t  i;

    for (i = 0; ngx_queues_api_sub_parts[i].bit; i++) {
        offset = ngx_queues_api_sub_parts[i].offset;

        if (mask & ngx_queues_api_sub_parts[i].bit) {
            ngx_memcpy((u_char *) sub + offset, (u_char *) patch + offset,
                       ngx_queues_api_sub_parts[i].size);
        }
    }

    (void) ngx_queues_api_pubsub_merge_duration(&sub->retention,
                                                &patch->retention, mask,
                                                NGX_QUEUES_MASK_RETENTION);
    (void) ngx_queues_api_pubsub_merge_duration(&sub->expiration.ttl,
                                                &patch->expiration.ttl, mask,
                                                NGX_QUEUES_MASK_TTL);

    /* a subfield creates its parent only if the request has the parent */

    if (ngx_queues_api_pubsub_merge_duration(&sub->retry.min, &patch->retry.min,
                                             mask, NGX_QUEUES_MASK_RETRY_MIN))
    {
        sub->retry.given |= patch->retry.given;
    }

    if (ngx_queues_api_pubsub_merge_duration(&sub->retry.max, &patch->retry.max,
                                             mask, NGX_QUEUES_MASK_RETRY_MAX))
    {
        sub->retry.given |= patch->retry.given;
    }

    if (mask & (NGX_QUEUES_MASK_EMAIL|NGX_QUEUES_MASK_AUDIENCE)) {
        sub->push.oidc.given |= patch->push.oidc.given;
    }

    ngx_queues_api_sub_merge_wrapper(&sub->push.wrapper, patch->push.wrapper,
                                     mask);
}


static void
ngx_queues_api_sub_updated(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_pubsub_sub_call_t *update = api->data;

    if (result->code == NGX_QUEUES_STORE_NO_DEAD_LETTER_TOPIC) {
        ngx_queues_api_pubsub_not_found(api, &update->stored.dead_letter);

    } else if (result->code == NGX_QUEUES_STORE_OK && update->push_only) {
        ngx_queues_api_pubsub_empty(api);

    } else {
        ngx_queues_api_pubsub_updated(api, result);
    }
}


void
ngx_queues_api_pubsub_sub_apply(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_sub_t           *current = result->reply;
    ngx_queues_api_pubsub_sub_call_t *update = api->data;

    uint64_t                     mask;
    ngx_queues_api_pubsub_sub_t  sub = { 0 };

    if (ngx_queues_api_pubsub_read_config(api, &current->config,
                                          ngx_queues_api_pubsub_sub_fields,
                                          &sub)
        != NGX_OK
        || ngx_queues_api_pubsub_merge_labels(api, &sub.labels,
                                              &update->sub.labels,
                                              &update->mask)
           != NGX_OK)
    {
        return;
    }

    mask = update->mask.bits;

    ngx_queues_api_sub_merge(&sub, &update->sub, mask);

    if ((mask & NGX_QUEUES_MASK_ANY_PUSH)
        && ngx_queues_api_pubsub_push_check(api, &sub.push) != NGX_OK)
    {
        return;
    }

    if (ngx_queues_api_pubsub_sub_check(api, &sub) != NGX_OK
        || ngx_queues_api_pubsub_sub_encode(api, &sub, &update->stored)
           != NGX_OK)
    {
        return;
    }

    if ((mask & (NGX_QUEUES_MASK_DEAD|NGX_QUEUES_MASK_DEAD_TOPIC))
        && ngx_queues_api_pubsub_may_dead(api, &sub, &update->stored) != NGX_OK)
    {
        return;
    }

    update->stored.version = current->version;

    ngx_queues_api_invoke_any(api, ngx_queues_store_sub_update, &update->stored,
                              ngx_queues_api_sub_updated);
}


void
ngx_queues_api_pubsub_sub_patch(ngx_queues_api_t *api)
{
    ngx_queues_api_pubsub_sub_call_t  *update;

    update = ngx_queues_api_context(api, sizeof(*update));

    if (update
        && ngx_queues_api_pubsub_read_patch(api, "subscription",
                                 ngx_queues_api_pubsub_sub_fields, &update->sub,
                                 ngx_queues_api_sub_paths, &update->mask)
           == NGX_OK)
    {
        ngx_queues_api_pubsub_update(api);
    }
}


/* an empty or missing pushConfig switches to pull */

void
ngx_queues_api_pubsub_push_modify(ngx_queues_api_t *api)
{
    ngx_queues_api_pubsub_sub_call_t  *update;

    update = ngx_queues_api_context(api, sizeof(*update));

    if (update == NULL
        || ngx_queues_api_pubsub_body(api,
                                      ngx_queues_api_pubsub_modify_push_fields,
                                      &update->sub)
           != NGX_OK)
    {
        return;
    }

    update->mask.bits = NGX_QUEUES_MASK_PUSH;
    update->push_only = 1;

    ngx_queues_api_pubsub_update(api);
}
