
/* Subscriptions as the store keeps them. */

#include "ngx_queues_api_pubsub_sub.h"
#include "../../base/message/ngx_queues_base_filter.h"


#define ngx_queues_api_pubsub_ms(time)                                        \
    ((time)->value.seconds * 1000 + (time)->value.ns / 1000000)


static ngx_int_t
ngx_queues_api_pubsub_compile_filter(ngx_queues_api_t *api, ngx_str_t *filter,
    ngx_str_t *program)
{
    ngx_str_t                       details;
    ngx_queues_json_t               out;
    ngx_queues_base_filter_error_t  error;

    if (filter->len == 0) {
        return NGX_OK;
    }

    program->data = ngx_queues_api_alloc(api, NGX_QUEUES_BASE_FILTER_MAX);
    if (program->data == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_filter_parse(filter, program, &error) == NGX_OK) {
        return NGX_OK;
    }

    ngx_queues_api_pubsub_error_info(api, &out,
                                     "FILTER_EXPRESSION_FAILED_TO_PARSE");
    ngx_queues_json_format(&out, "line", "%L", (int64_t) error.line);
    ngx_queues_json_format(&out, "column", "%L", (int64_t) error.column);
    ngx_queues_json_string(&out, "token", &error.token);
    ngx_queues_json_end_object(&out);
    ngx_queues_json_end_object(&out);

    if (ngx_queues_api_finish(api, &out, &details) == NGX_OK) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &details,
                             "The filter expression is invalid: syntax error: "
                             "%s (line %ui, column %ui, token \"%V\").",
                             error.text, error.line, error.column,
                             &error.token);
    }

    return NGX_ERROR;
}


static void
ngx_queues_api_pubsub_write_push(ngx_queues_json_t *out,
    ngx_queues_api_pubsub_push_t *push)
{
    ngx_queues_json_string(out, "pushEndpoint", &push->endpoint);

    if (push->version.len) {
        ngx_queues_json_object(out, "attributes");
        ngx_queues_json_string(out, "x-goog-version", &push->version);
        ngx_queues_json_end_object(out);
    }

    if (push->oidc.given) {
        ngx_queues_json_object(out, "oidcToken");
        ngx_queues_json_string(out, "serviceAccountEmail", &push->oidc.email);

        if (push->oidc.audience.len) {
            ngx_queues_json_string(out, "audience", &push->oidc.audience);
        }

        ngx_queues_json_end_object(out);
    }

    if (push->wrapper != NGX_QUEUES_API_PUBSUB_WRAPPER_NONE) {
        ngx_queues_json_object(out,
                               push->wrapper == NGX_QUEUES_API_PUBSUB_WRAPPED
                               ? "pubsubWrapper" : "noWrapper");

        if (push->wrapper == NGX_QUEUES_API_PUBSUB_METADATA) {
            ngx_queues_json_bool(out, "writeMetadata", 1);
        }

        ngx_queues_json_end_object(out);
    }
}


/* defaults are left out, as proto3 does */

static void
ngx_queues_api_pubsub_write_config(ngx_queues_json_t *out,
    ngx_queues_api_pubsub_sub_t *sub)
{
    ngx_queues_json_object(out, "pushConfig");

    if (sub->push.endpoint.len) {
        ngx_queues_api_pubsub_write_push(out, &sub->push);
    }

    ngx_queues_json_end_object(out);

    ngx_queues_json_int(out, "ackDeadlineSeconds", sub->deadline);

    if (sub->retains) {
        ngx_queues_json_bool(out, "retainAckedMessages", 1);
    }

    ngx_queues_api_pubsub_write_duration(out, "messageRetentionDuration",
                                         &sub->retention);

    if (sub->labels.len) {
        ngx_queues_json_raw(out, "labels", &sub->labels);
    }

    if (sub->ordered) {
        ngx_queues_json_bool(out, "enableMessageOrdering", 1);
    }

    ngx_queues_json_object(out, "expirationPolicy");
    ngx_queues_api_pubsub_write_duration(out, "ttl", &sub->expiration.ttl);
    ngx_queues_json_end_object(out);

    if (sub->dead.topic.len) {
        ngx_queues_json_object(out, "deadLetterPolicy");
        ngx_queues_json_string(out, "deadLetterTopic", &sub->dead.topic);
        ngx_queues_json_int(out, "maxDeliveryAttempts", sub->dead.attempts);
        ngx_queues_json_end_object(out);
    }

    if (sub->retry.given) {
        ngx_queues_json_object(out, "retryPolicy");
        ngx_queues_api_pubsub_write_duration(out, "minimumBackoff",
                                             &sub->retry.min);
        ngx_queues_api_pubsub_write_duration(out, "maximumBackoff",
                                             &sub->retry.max);
        ngx_queues_json_end_object(out);
    }

    if (sub->filter.len) {
        ngx_queues_json_string(out, "filter", &sub->filter);
    }

    if (sub->once) {
        ngx_queues_json_bool(out, "enableExactlyOnceDelivery", 1);
    }
}


/* the lines of the field x: see redis/pubsub/sub.lua */

static ngx_int_t
ngx_queues_api_pubsub_push_options(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub, ngx_queues_store_sub_t *stored)
{
    u_char                        *p;
    ngx_str_t                     *project;
    ngx_queues_api_pubsub_push_t  *push;

    push = &sub->push;
    project = &api->op->note->names[1];

    if (push->endpoint.len == 0) {
        return NGX_OK;
    }

    p = ngx_queues_api_alloc(api,
                             sizeof("projects//subscriptions/\nm\nd\n,\n\n")
                             + project->len + api->queue.len + 2 * NGX_INT64_LEN
                             + push->oidc.email.len + push->oidc.audience.len);
    if (p == NULL) {
        return NGX_ERROR;
    }

    stored->push_options.data = p;

    p = ngx_sprintf(p, "projects/%V/subscriptions/%V\n%c\n%s\n", project,
                    &api->queue,
                    push->wrapper == NGX_QUEUES_API_PUBSUB_METADATA ? 'm'
                    : push->wrapper == NGX_QUEUES_API_PUBSUB_UNWRAPPED ? 'n'
                                                                       : 'w',
                    sub->dead.topic.len ? "d" : "");

    if (sub->retry.given) {
        p = ngx_sprintf(p, "%L,%L", stored->min_backoff, stored->max_backoff);
    }

    p = ngx_sprintf(p, "\n%V\n%V", &push->oidc.email, &push->oidc.audience);

    stored->push_options.len = p - stored->push_options.data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_pubsub_sub_encode(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub, ngx_queues_store_sub_t *stored)
{
    ngx_queues_json_t  out;

    *stored = (ngx_queues_store_sub_t) {
        .name = api->queue,
        .ack_deadline = sub->deadline,
        .retention = ngx_queues_api_pubsub_seconds(&sub->retention),
        .max_attempts = -1,
        .min_backoff = -1,
        .max_backoff = -1,
        .flags.exactly_once = sub->once,
        .flags.retains_acked = sub->retains,
        .ttl = ngx_queues_api_pubsub_seconds(&sub->expiration.ttl),
        .url = sub->push.endpoint
    };

    if (sub->retry.given) {
        stored->min_backoff = ngx_queues_api_pubsub_ms(&sub->retry.min);
        stored->max_backoff = ngx_queues_api_pubsub_ms(&sub->retry.max);
    }

    if (sub->dead.topic.len) {
        stored->max_attempts = sub->dead.attempts;

        if (ngx_queues_api_pubsub_id_of(api, &sub->dead.topic,
                                        NGX_QUEUES_BASE_RESOURCE_TOPIC,
                                        &stored->dead_letter)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

    } else if (api->qmcf->max_attempts) {
        stored->max_attempts = api->qmcf->max_attempts;
        ngx_str_set(&stored->dead_letter, "-");
    }

    ngx_queues_api_json(api, &out, 0);
    ngx_queues_api_pubsub_write_config(&out, sub);

    if (ngx_queues_api_pubsub_compile_filter(api, &sub->filter, &stored->filter)
        != NGX_OK
        || ngx_queues_api_finish(api, &out, &stored->config) != NGX_OK
        || ngx_queues_api_pubsub_push_options(api, sub, stored) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_pubsub_new_id(api, &stored->push_id);
}
