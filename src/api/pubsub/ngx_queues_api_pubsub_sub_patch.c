
/* Updates of subscriptions. */

#include "ngx_queues_api_pubsub_sub.h"


/* bits of an update mask */

enum {
    NGX_QUEUES_MASK_DEADLINE = 1 << 0,
    NGX_QUEUES_MASK_LABELS = 1 << 1,
    NGX_QUEUES_MASK_RETENTION = 1 << 2,
    NGX_QUEUES_MASK_RETAINS = 1 << 3,
    NGX_QUEUES_MASK_ONCE = 1 << 4,
    NGX_QUEUES_MASK_EXPIRATION = 1 << 5,
    NGX_QUEUES_MASK_RETRY = 1 << 6,
    NGX_QUEUES_MASK_RETRY_MIN = 1 << 7,
    NGX_QUEUES_MASK_RETRY_MAX = 1 << 8,
    NGX_QUEUES_MASK_DEAD = 1 << 9,
    NGX_QUEUES_MASK_DEAD_TOPIC = 1 << 10,
    NGX_QUEUES_MASK_ATTEMPTS = 1 << 11,
    NGX_QUEUES_MASK_PUSH = 1 << 12,
    NGX_QUEUES_MASK_ENDPOINT = 1 << 13,
    NGX_QUEUES_MASK_ATTRIBUTES = 1 << 14,
    NGX_QUEUES_MASK_OIDC = 1 << 15,
    NGX_QUEUES_MASK_WRAPPER = 1 << 16
};

#define NGX_QUEUES_MASK_ANY_PUSH                                              \
    (NGX_QUEUES_MASK_PUSH|NGX_QUEUES_MASK_ENDPOINT|NGX_QUEUES_MASK_ATTRIBUTES \
     |NGX_QUEUES_MASK_OIDC|NGX_QUEUES_MASK_WRAPPER)


/* parts before what they are parts of: the first one that fits counts */

static ngx_queues_base_field_t  ngx_queues_api_sub_paths[] = {
    { ngx_string("ackDeadlineSeconds"), NGX_QUEUES_MASK_DEADLINE, 0 },
    { ngx_string("labels"), NGX_QUEUES_MASK_LABELS, 1 },
    { ngx_string("messageRetentionDuration"), NGX_QUEUES_MASK_RETENTION, 1 },
    { ngx_string("retainAckedMessages"), NGX_QUEUES_MASK_RETAINS, 0 },
    { ngx_string("enableExactlyOnceDelivery"), NGX_QUEUES_MASK_ONCE, 0 },
    { ngx_string("expirationPolicy"), NGX_QUEUES_MASK_EXPIRATION, 1 },

    { ngx_string("retryPolicy.minimumBackoff"), NGX_QUEUES_MASK_RETRY_MIN, 1 },
    { ngx_string("retryPolicy.maximumBackoff"), NGX_QUEUES_MASK_RETRY_MAX, 1 },
    { ngx_string("retryPolicy"), NGX_QUEUES_MASK_RETRY, 0 },

    { ngx_string("deadLetterPolicy.deadLetterTopic"),
      NGX_QUEUES_MASK_DEAD_TOPIC, 0 },
    { ngx_string("deadLetterPolicy.maxDeliveryAttempts"),
      NGX_QUEUES_MASK_ATTEMPTS, 0 },
    { ngx_string("deadLetterPolicy"), NGX_QUEUES_MASK_DEAD, 0 },

    { ngx_string("pushConfig.pushEndpoint"), NGX_QUEUES_MASK_ENDPOINT, 0 },
    { ngx_string("pushConfig.attributes"), NGX_QUEUES_MASK_ATTRIBUTES, 1 },
    { ngx_string("pushConfig.oidcToken"), NGX_QUEUES_MASK_OIDC, 1 },
    { ngx_string("pushConfig.pubsubWrapper"), NGX_QUEUES_MASK_WRAPPER, 0 },
    { ngx_string("pushConfig.noWrapper"), NGX_QUEUES_MASK_WRAPPER, 1 },
    { ngx_string("pushConfig"), NGX_QUEUES_MASK_PUSH, 0 },

    /* always empty, so clearing them changes nothing */
    { ngx_string("bigqueryConfig"), 0, 1 },
    { ngx_string("cloudStorageConfig"), 0, 1 },
    { ngx_string("bigtableConfig"), 0, 1 },
    { ngx_string("messageTransforms"), 0, 0 },
    { ngx_string("tags"), 0, 1 },

    { ngx_null_string, 0, 0 }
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
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_LABELS, labels),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETENTION, retention),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETAINS, retains),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ONCE, once),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_EXPIRATION, expiration),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETRY, retry),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETRY_MIN, retry.min),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_RETRY_MAX, retry.max),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_DEAD, dead),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_DEAD_TOPIC, dead.topic),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ATTEMPTS, dead.attempts),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_PUSH, push),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ENDPOINT, push.endpoint),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_ATTRIBUTES, push.version),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_OIDC, push.oidc),
    ngx_queues_api_sub_part(NGX_QUEUES_MASK_WRAPPER, push.wrapper),
    { 0, 0, 0 }
};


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

    if (mask & (NGX_QUEUES_MASK_RETRY_MIN|NGX_QUEUES_MASK_RETRY_MAX)) {
        sub->retry.given = 1;
    }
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
        != NGX_OK)
    {
        return;
    }

    mask = update->mask;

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

    update->mask = NGX_QUEUES_MASK_PUSH;
    update->push_only = 1;

    ngx_queues_api_pubsub_update(api);
}
