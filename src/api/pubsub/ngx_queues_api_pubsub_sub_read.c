
/* The JSON fields of a subscription. */

#include "ngx_queues_api_pubsub_sub.h"


/* an object, into a struct that starts with "given" */

static ngx_int_t
ngx_queues_api_pubsub_read_given(ngx_queues_api_input_t *in, void *member)
{
    *(ngx_uint_t *) member = 1;

    return ngx_queues_api_read_object(in, member);
}


static ngx_int_t
ngx_queues_api_pubsub_read_wrapper(ngx_queues_api_input_t *in, void *member)
{
    static const ngx_queues_api_field_t  none[] = { ngx_queues_api_null_field };

    *(ngx_queues_api_pubsub_wrapper_e *) member = NGX_QUEUES_API_PUBSUB_WRAPPED;

    return ngx_queues_api_pubsub_check_names(in, none);
}


static ngx_int_t
ngx_queues_api_pubsub_read_no_wrapper(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_pubsub_wrapper_e *wrapper = member;

    ngx_uint_t  metadata;

    static const ngx_queues_api_field_t  fields[] = {
        { ngx_string("writeMetadata"), .read = ngx_queues_api_read_bool },
        ngx_queues_api_null_field
    };

    if (ngx_queues_api_pubsub_check_names(in, fields) != NGX_OK) {
        return NGX_ERROR;
    }

    if (*wrapper == NGX_QUEUES_API_PUBSUB_WRAPPED) {
        return ngx_queues_api_reject(in, "cannot be combined with "
                                     "pubsubWrapper");
    }

    metadata = 0;

    if (ngx_queues_api_read(in, fields, &metadata) != NGX_OK) {
        return NGX_ERROR;
    }

    *wrapper = metadata ? NGX_QUEUES_API_PUBSUB_METADATA
                        : NGX_QUEUES_API_PUBSUB_UNWRAPPED;

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_push_attributes[] = {
    { ngx_string("x-goog-version"), .read = ngx_queues_api_pubsub_read_string },
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_oidc_token[] = {
    ngx_queues_api_field("serviceAccountEmail",
                         ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_pubsub_oidc_t, email),
    ngx_queues_api_field("audience", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_pubsub_oidc_t, audience),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_push_config[] = {
    ngx_queues_api_field("pushEndpoint", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_pubsub_push_t, endpoint),
    ngx_queues_api_field("attributes", ngx_queues_api_read_object,
                         ngx_queues_api_pubsub_push_t, version,
                         .data = ngx_queues_api_push_attributes),
    ngx_queues_api_field("oidcToken", ngx_queues_api_pubsub_read_given,
                         ngx_queues_api_pubsub_push_t, oidc,
                         .data = ngx_queues_api_oidc_token),
    ngx_queues_api_field("pubsubWrapper", ngx_queues_api_pubsub_read_wrapper,
                         ngx_queues_api_pubsub_push_t, wrapper),
    ngx_queues_api_field("noWrapper", ngx_queues_api_pubsub_read_no_wrapper,
                         ngx_queues_api_pubsub_push_t, wrapper),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_expiration_policy[] = {
    ngx_queues_api_field("ttl", ngx_queues_api_pubsub_read_duration,
                         ngx_queues_api_pubsub_expiration_t, ttl),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_dead_letter_policy[] = {
    ngx_queues_api_field("deadLetterTopic", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_pubsub_dead_t, topic),
    ngx_queues_api_field("maxDeliveryAttempts",
                         ngx_queues_api_pubsub_read_int32,
                         ngx_queues_api_pubsub_dead_t, attempts),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_retry_policy[] = {
    ngx_queues_api_field("minimumBackoff", ngx_queues_api_pubsub_read_duration,
                         ngx_queues_api_pubsub_retry_t, min),
    ngx_queues_api_field("maximumBackoff", ngx_queues_api_pubsub_read_duration,
                         ngx_queues_api_pubsub_retry_t, max),
    ngx_queues_api_null_field
};

const ngx_queues_api_field_t  ngx_queues_api_pubsub_sub_fields[] = {
    ngx_queues_api_pubsub_unsupported("bigqueryConfig"),
    ngx_queues_api_pubsub_unsupported("cloudStorageConfig"),
    ngx_queues_api_pubsub_unsupported("bigtableConfig"),
    ngx_queues_api_pubsub_unsupported("messageTransforms"),
    ngx_queues_api_pubsub_unsupported("tags"),
    ngx_queues_api_pubsub_in_path("name"),
    ngx_queues_api_field("topic", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_pubsub_sub_t, topic),
    ngx_queues_api_field("filter", ngx_queues_api_pubsub_read_string,
                         ngx_queues_api_pubsub_sub_t, filter),
    ngx_queues_api_field("ackDeadlineSeconds", ngx_queues_api_pubsub_read_int32,
                         ngx_queues_api_pubsub_sub_t, deadline),
    ngx_queues_api_field("messageRetentionDuration",
                         ngx_queues_api_pubsub_read_duration,
                         ngx_queues_api_pubsub_sub_t, retention),
    ngx_queues_api_field("retainAckedMessages", ngx_queues_api_read_bool,
                         ngx_queues_api_pubsub_sub_t, retains),
    ngx_queues_api_field("enableMessageOrdering", ngx_queues_api_read_bool,
                         ngx_queues_api_pubsub_sub_t, ordered),
    ngx_queues_api_field("enableExactlyOnceDelivery", ngx_queues_api_read_bool,
                         ngx_queues_api_pubsub_sub_t, once),
    ngx_queues_api_field("detached", ngx_queues_api_read_bool,
                         ngx_queues_api_pubsub_sub_t, detached),
    ngx_queues_api_field("labels", ngx_queues_api_pubsub_read_labels,
                         ngx_queues_api_pubsub_sub_t, labels),
    ngx_queues_api_field("expirationPolicy", ngx_queues_api_pubsub_read_given,
                         ngx_queues_api_pubsub_sub_t, expiration,
                         .data = ngx_queues_api_expiration_policy),
    ngx_queues_api_field("deadLetterPolicy", ngx_queues_api_read_object,
                         ngx_queues_api_pubsub_sub_t, dead,
                         .data = ngx_queues_api_dead_letter_policy),
    ngx_queues_api_field("retryPolicy", ngx_queues_api_pubsub_read_given,
                         ngx_queues_api_pubsub_sub_t, retry,
                         .data = ngx_queues_api_retry_policy),
    ngx_queues_api_field("pushConfig", ngx_queues_api_read_object,
                         ngx_queues_api_pubsub_sub_t, push,
                         .data = ngx_queues_api_push_config),
    ngx_queues_api_pubsub_ignored("state"),
    ngx_queues_api_pubsub_ignored("topicMessageRetentionDuration"),
    ngx_queues_api_pubsub_ignored("analyticsHubSubscriptionInfo"),
    ngx_queues_api_null_field
};

const ngx_queues_api_field_t  ngx_queues_api_pubsub_modify_push_fields[] = {
    ngx_queues_api_field("pushConfig", ngx_queues_api_read_object,
                         ngx_queues_api_pubsub_sub_t, push,
                         .data = ngx_queues_api_push_config),
    ngx_queues_api_pubsub_in_path("subscription"),
    ngx_queues_api_null_field
};
