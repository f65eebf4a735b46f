
/* The rules of subscriptions. */

#include "ngx_queues_api_pubsub_sub.h"
#include "../../store/push/ngx_queues_store_target.h"
#include "../../auth/ngx_queues_auth_oidc.h"
#include "../../base/url/ngx_queues_base_endpoint.h"


/* seconds */
#define NGX_QUEUES_API_PUBSUB_DEADLINE        10
#define NGX_QUEUES_API_PUBSUB_DEADLINE_MAX    600
#define NGX_QUEUES_API_PUBSUB_RETENTION       604800
#define NGX_QUEUES_API_PUBSUB_TTL             2678400
#define NGX_QUEUES_API_PUBSUB_TTL_MIN         86400
#define NGX_QUEUES_API_PUBSUB_BACKOFF_LEAST   10
#define NGX_QUEUES_API_PUBSUB_BACKOFF_MOST    600

#define NGX_QUEUES_API_PUBSUB_ATTEMPTS        5
#define NGX_QUEUES_API_PUBSUB_ATTEMPTS_MAX    100

/* bytes of an account's name, and of an audience */
#define NGX_QUEUES_API_PUBSUB_EMAIL_MAX       320
#define NGX_QUEUES_API_PUBSUB_AUDIENCE_MAX    2048


static ngx_uint_t
ngx_queues_api_pubsub_exceeds(ngx_queues_api_pubsub_time_t *a,
    ngx_queues_api_pubsub_time_t *b)
{
    return a->value.seconds > b->value.seconds
           || (a->value.seconds == b->value.seconds
               && a->value.ns > b->value.ns);
}


static void
ngx_queues_api_pubsub_sub_defaults(ngx_queues_api_pubsub_sub_t *sub)
{
    ngx_queues_api_pubsub_time_t *ttl = &sub->expiration.ttl;

    if (sub->deadline == 0) {
        sub->deadline = NGX_QUEUES_API_PUBSUB_DEADLINE;
    }

    if (!sub->expiration.given) {
        sub->expiration.given = 1;
        ttl->given = 1;
        ttl->value.seconds = NGX_QUEUES_API_PUBSUB_TTL;
    }

    if (!sub->retention.given) {
        sub->retention.given = 1;
        sub->retention.value.seconds = NGX_QUEUES_API_PUBSUB_RETENTION;

        if (ttl->given && ngx_queues_api_pubsub_exceeds(&sub->retention, ttl)) {
            sub->retention.value = ttl->value;
        }
    }

    if (sub->retry.given && !sub->retry.min.given) {
        sub->retry.min.given = 1;
        sub->retry.min.value.seconds = NGX_QUEUES_API_PUBSUB_BACKOFF_LEAST;
    }

    if (sub->retry.given && !sub->retry.max.given) {
        sub->retry.max.given = 1;
        sub->retry.max.value.seconds = NGX_QUEUES_API_PUBSUB_BACKOFF_MOST;
    }

    if (sub->dead.topic.len && sub->dead.attempts == 0) {
        sub->dead.attempts = NGX_QUEUES_API_PUBSUB_ATTEMPTS;
    }
}


ngx_int_t
ngx_queues_api_pubsub_sub_check(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub)
{
    ngx_queues_api_pubsub_time_t *ttl = &sub->expiration.ttl;

    ngx_queues_api_pubsub_sub_defaults(sub);

    if (sub->deadline < NGX_QUEUES_API_PUBSUB_DEADLINE
        || sub->deadline > NGX_QUEUES_API_PUBSUB_DEADLINE_MAX)
    {
        return ngx_queues_api_pubsub_violation(api, "ackDeadlineSeconds",
                                               "must be from 10 to 600");
    }

    if (ttl->given
        && !ngx_queues_api_pubsub_within(&ttl->value,
                                         NGX_QUEUES_API_PUBSUB_TTL_MIN,
                                         NGX_QUEUES_BASE_PROTO_SECONDS))
    {
        return ngx_queues_api_pubsub_violation(api, "expirationPolicy.ttl",
                                               "must be at least 86400s");
    }

    if (!ngx_queues_api_pubsub_within(&sub->retention.value,
                                      NGX_QUEUES_API_PUBSUB_RETENTION_MIN,
                                      NGX_QUEUES_API_PUBSUB_RETENTION_MAX))
    {
        return ngx_queues_api_pubsub_violation(api, "messageRetentionDuration",
                                               "must be from 600s to 2678400s");
    }

    if (ttl->given && ngx_queues_api_pubsub_exceeds(&sub->retention, ttl)) {
        return ngx_queues_api_pubsub_violation(api,
            "messageRetentionDuration", "must not exceed expirationPolicy.ttl");
    }

    /* without a retry policy, both backoffs are 0 */

    if (!ngx_queues_api_pubsub_within(&sub->retry.min.value, 0,
                                      NGX_QUEUES_API_PUBSUB_BACKOFF_MOST))
    {
        return ngx_queues_api_pubsub_violation(api,
            "retryPolicy.minimumBackoff", "must be from 0s to 600s");
    }

    if (!ngx_queues_api_pubsub_within(&sub->retry.max.value, 0,
                                      NGX_QUEUES_API_PUBSUB_BACKOFF_MOST))
    {
        return ngx_queues_api_pubsub_violation(api,
            "retryPolicy.maximumBackoff", "must be from 0s to 600s");
    }

    if (ngx_queues_api_pubsub_exceeds(&sub->retry.min, &sub->retry.max)) {
        return ngx_queues_api_pubsub_violation(api,
            "retryPolicy.minimumBackoff", "must not exceed maximumBackoff");
    }

    if (sub->dead.topic.len == 0 && sub->dead.attempts) {
        return ngx_queues_api_pubsub_violation(api,
            "deadLetterPolicy.deadLetterTopic", "is required");
    }

    if (sub->dead.topic.len
        && (sub->dead.attempts < NGX_QUEUES_API_PUBSUB_ATTEMPTS
            || sub->dead.attempts > NGX_QUEUES_API_PUBSUB_ATTEMPTS_MAX))
    {
        return ngx_queues_api_pubsub_violation(api,
            "deadLetterPolicy.maxDeliveryAttempts", "must be from 5 to 100");
    }

    if (sub->once && sub->push.endpoint.len) {
        return ngx_queues_api_pubsub_violation(api,
            "enableExactlyOnceDelivery",
            "is not supported for push subscriptions");
    }

    return NGX_OK;
}


/* lines of the store are made of them */

static ngx_uint_t
ngx_queues_api_pubsub_printable(ngx_str_t *text)
{
    size_t  i;

    for (i = 0; i < text->len; i++) {
        if (text->data[i] < 0x20 || text->data[i] == 0x7f) {
            return 0;
        }
    }

    return 1;
}


static ngx_int_t
ngx_queues_api_pubsub_check_oidc(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_push_t *push)
{
    static ngx_str_t  no_key = ngx_string(
        "{\"@type\":\"type.googleapis.com/google.rpc.PreconditionFailure\","
        "\"violations\":[{\"type\":\"OIDC_KEY\","
        "\"subject\":\"pushConfig.oidcToken.serviceAccountEmail\","
        "\"description\":\"This server has no key for OIDC tokens.\"}]}");

    if (push->oidc.email.len == 0
        || push->oidc.email.len > NGX_QUEUES_API_PUBSUB_EMAIL_MAX
        || !ngx_queues_api_pubsub_printable(&push->oidc.email))
    {
        return ngx_queues_api_pubsub_violation(api,
            "pushConfig.oidcToken.serviceAccountEmail",
            "must have 1 to 320 bytes and no control characters");
    }

    if (push->oidc.audience.len > NGX_QUEUES_API_PUBSUB_AUDIENCE_MAX
        || !ngx_queues_api_pubsub_printable(&push->oidc.audience))
    {
        return ngx_queues_api_pubsub_violation(api,
            "pushConfig.oidcToken.audience",
            "must have at most 2048 bytes and no control characters");
    }

    if (!ngx_queues_auth_oidc_ready(api->qmcf)) {
        return ngx_queues_api_error(api, NGX_QUEUES_API_FAILED_PRECONDITION,
                                    &no_key, "This server has no key for OIDC "
                                    "tokens: \"queues_oidc_key\" is not "
                                    "configured.");
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_pubsub_push_check(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_push_t *push)
{
    u_char                      *buf;
    ngx_str_t                    details, name;
    const char                  *error;
    ngx_queues_base_endpoint_t   endpoint;

    static ngx_str_t  field = ngx_string("pushConfig.pushEndpoint");

    /* v1beta1 to v1, of which nothing depends here */

    if (push->version.len
        && !ngx_queues_text_is(&push->version, "v1")
        && !ngx_queues_text_is(&push->version, "v1beta1")
        && !ngx_queues_text_is(&push->version, "v1beta2"))
    {
        return ngx_queues_api_pubsub_violation(api,
            "pushConfig.attributes.x-goog-version",
            "must be v1beta1, v1beta2 or v1");
    }

    if (push->endpoint.len == 0) {
        ngx_memzero(push, sizeof(ngx_queues_api_pubsub_push_t));
        return NGX_OK;
    }

    buf = ngx_queues_api_alloc(api, push->endpoint.len + 8);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_store_target_name(&push->endpoint, &name)) {
        error = ngx_queues_store_target_location(&api->qmcf->push, &api->root,
                                                 &api->queue, &name)
                ? NULL
                : "must name a queues_push_target that this subscription may "
                  "use";

    } else {
        error = ngx_queues_base_endpoint_parse_pubsub(&push->endpoint,
                                                      &api->qmcf->push.rules,
                                                      buf, &endpoint);
    }

    if (error) {
        if (ngx_queues_api_pubsub_bad_request(api, &field, error, &details)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &details,
                             "Invalid push endpoint given: the URL %s "
                             "(endpoint=%V).", error, &push->endpoint);
        return NGX_ERROR;
    }

    return push->oidc.given ? ngx_queues_api_pubsub_check_oidc(api, push)
                            : NGX_OK;
}
