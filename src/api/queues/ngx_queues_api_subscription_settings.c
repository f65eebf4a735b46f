
/* The settings of a push subscription, in requests and responses. */

#include "ngx_queues_api_subscriptions.h"


#define ngx_queues_api_target_field(name, read, member, ...)                  \
    ngx_queues_api_field(name, ngx_queues_api_read_##read,                    \
                         ngx_queues_api_target_t, member, __VA_ARGS__)


static ngx_uint_t
ngx_queues_api_input_is(ngx_queues_api_input_t *in, const char *word)
{
    ngx_str_t  text = { ngx_strlen(word), (u_char *) word };

    return in->value.type == NGX_QUEUES_BASE_JSON_STRING
           && ngx_queues_base_json_equal(&in->value.raw, &text);
}


static ngx_int_t
ngx_queues_api_read_target_kind(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_target_kind_e *kind = member;

    if (ngx_queues_api_input_is(in, "https")) {
        *kind = NGX_QUEUES_API_KIND_HTTPS;

    } else if (ngx_queues_api_input_is(in, "location")) {
        *kind = NGX_QUEUES_API_KIND_LOCATION;

    } else {
        return ngx_queues_api_reject(in, "must be \"https\" or \"location\"");
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_read_target_format(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *format = member;

    if (ngx_queues_api_input_is(in, "raw")) {
        ngx_str_set(format, "raw");

    } else if (ngx_queues_api_input_is(in, "batch")) {
        ngx_str_set(format, "");

    } else {
        return ngx_queues_api_reject(in, "must be \"batch\" or \"raw\"");
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_target_endpoint(ngx_queues_api_input_t *in, ngx_str_t *url)
{
    u_char                      *buf;
    const char                  *error;
    ngx_queues_base_endpoint_t   endpoint;

    if (ngx_queues_api_read_text(in, "", "must be a string", url) != NGX_OK) {
        return NGX_ERROR;
    }

    buf = ngx_queues_api_alloc(in->api, url->len + 8);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    error = ngx_queues_base_endpoint_parse(url, &in->api->qmcf->push.rules, buf,
                                           &endpoint);

    return error ? ngx_queues_api_reject(in, "%s", error) : NGX_OK;
}


/*
 * Reads "name" together with "url", because a conflict between them is reported
 * before their values.  Without "kind", either one implies it.
 */

static ngx_int_t
ngx_queues_api_read_target_address(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_target_t *target = in->target;

    if (!ngx_queues_api_absent(&target->url)) {
        if (target->kind == NGX_QUEUES_API_KIND_LOCATION) {
            return ngx_queues_api_reject(&target->url,
                                         "is only for the kind \"https\"");
        }

        target->kind = NGX_QUEUES_API_KIND_HTTPS;
    }

    if (ngx_queues_api_absent(in)) {
        return ngx_queues_api_absent(&target->url)
               ? NGX_OK : ngx_queues_api_target_endpoint(&target->url, member);
    }

    if (target->kind == NGX_QUEUES_API_KIND_HTTPS) {
        return ngx_queues_api_reject(in, "is only for the kind \"location\", "
                                         "which has no URL");
    }

    target->kind = NGX_QUEUES_API_KIND_LOCATION;

    return ngx_queues_api_read_text(in, NGX_QUEUES_STORE_LOCATION,
                                    "must be a string", member);
}


static ngx_int_t
ngx_queues_api_read_subscribed(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_t *api = in->api;

    if (ngx_queues_api_read_queue(in, &api->queue, &api->ref) != NGX_OK) {
        return NGX_ERROR;
    }

    api->op->note->names[NGX_QUEUES_HTTP_NAMES - 1] = api->queue;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_read_paused(ngx_queues_api_input_t *in, void *member)
{
    ngx_uint_t *paused = member;

    *paused = ngx_queues_api_input_is(in, "paused");

    return (*paused || ngx_queues_api_input_is(in, "active"))
           ? NGX_OK
           : ngx_queues_api_reject(in, "must be \"active\" or \"paused\"");
}


static ngx_int_t
ngx_queues_api_read_immutable(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_reject(in, "%s", in->field->data);
}


#define ngx_queues_api_immutable_field(name, rule)                            \
    { ngx_string(name), ngx_queues_api_read_immutable, .data = rule,          \
      .flags = NGX_QUEUES_API_UNLISTED }


static const ngx_queues_api_field_t  ngx_queues_api_target_fields[] = {
    ngx_queues_api_target_field("kind", target_kind, kind),
    ngx_queues_api_target_field("url", later, url,
                                .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_target_field("name", target_address, stored.url,
                                .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_target_field("format", target_format, stored.body_format),
    ngx_queues_api_target_field("headers", headers, lines),
    ngx_queues_api_immutable_field("headerNames",
        "is read-only; set \"target.headers\" instead"),
    ngx_queues_api_target_field("attributeHeaders", attribute_headers,
                                stored.attribute_headers,
                                .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_target_field("signature", signature, stored.signature,
                                .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_target_field("timeoutSeconds", integer, stored.timeout,
                                .min = 1, .max = NGX_QUEUES_API_TIMEOUT_MAX),
    ngx_queues_api_null_field
};

/* "target" is listed first, but checked last */

#define NGX_QUEUES_API_SUBSCRIPTION_SETTINGS                                  \
    ngx_queues_api_target_field("target", later, object,                      \
                                .flags = NGX_QUEUES_API_ALWAYS),              \
    ngx_queues_api_target_field("batchSize", integer, stored.batch,           \
                                .min = 1, .max = NGX_QUEUES_STORE_BATCH_MAX), \
    ngx_queues_api_target_field("maxConcurrency", integer, stored.concurrency,\
                             .min = 1, .max = NGX_QUEUES_API_CONCURRENCY_MAX),\
    ngx_queues_api_target_field("retryPolicy", retry_policy, stored.retry,    \
                                .flags = NGX_QUEUES_API_ALWAYS),              \
    ngx_queues_api_target_field("rateLimit", rate_limit, stored.rate,         \
                                .flags = NGX_QUEUES_API_ALWAYS),              \
    ngx_queues_api_target_field("reportQueueId", report_queue,                \
                                stored.report_queue,                          \
                                .flags = NGX_QUEUES_API_ALWAYS)

static const ngx_queues_api_field_t  ngx_queues_api_subscribe_fields[] = {
    { ngx_string("queueId"), ngx_queues_api_read_subscribed,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_target_field("state", paused, paused),
    NGX_QUEUES_API_SUBSCRIPTION_SETTINGS,
    ngx_queues_api_target_field("signingSecret", signing_secret, key),
    ngx_queues_api_null_field
};

static const ngx_queues_api_field_t  ngx_queues_api_subscription_changes[] = {
    ngx_queues_api_immutable_field("queueId",
                                   "cannot be changed"),
    ngx_queues_api_immutable_field("state",
                                   "cannot be updated; use pause or resume"),
    ngx_queues_api_immutable_field("signingSecret",
                                   "cannot be updated; use rotate-secret"),
    NGX_QUEUES_API_SUBSCRIPTION_SETTINGS,
    ngx_queues_api_null_field
};


static ngx_int_t
ngx_queues_api_target_required(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target)
{
    if (target->stored.url.len) {
        return NGX_OK;
    }

    return ngx_queues_api_invalid_field(api,
                      target->kind == NGX_QUEUES_API_KIND_LOCATION
                      ? "target.name" : "target.url", "is required");
}


static ngx_int_t
ngx_queues_api_target_check_batch(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target)
{
    if (target->body_format.len == 0 || target->batch <= 1) {
        return NGX_OK;
    }

    return ngx_queues_api_invalid_field(api, "batchSize",
                                        "must be 1 with the format \"raw\"");
}


ngx_int_t
ngx_queues_api_subscription_new(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target)
{
    target->stored.timeout = NGX_QUEUES_API_TIMEOUT;
    target->stored.batch = -1;
    target->stored.concurrency = NGX_QUEUES_API_CONCURRENCY;

    if (ngx_queues_api_read_body(api, &ngx_queues_api_strict, 0,
                                 ngx_queues_api_subscribe_fields, target)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (ngx_queues_api_absent(&target->object)) {
        return ngx_queues_api_reject(&target->object, "is required");
    }

    if (ngx_queues_api_read(&target->object, ngx_queues_api_target_fields,
                            target)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (target->stored.batch == -1) {
        target->stored.batch = target->stored.body_format.len
                               ? 1 : NGX_QUEUES_STORE_BATCH_MAX;
    }

    if (ngx_queues_api_headers_check_format(api, &target->stored,
                                            &target->lines)
        != NGX_OK
        || ngx_queues_api_target_required(api, target) != NGX_OK
        || ngx_queues_api_raw_settings_check(api, &target->stored, NULL)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_target_check_batch(api, &target->stored);
}


ngx_int_t
ngx_queues_api_subscription_change(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target)
{
    ngx_str_t *nulls = &target->stored.nulls;

    ngx_queues_api_input_t  body;

    target->stored.timeout = -1;
    target->stored.batch = -1;
    target->stored.concurrency = -1;

    if (ngx_queues_api_parse_body(api, &ngx_queues_api_strict, 1, &body)
        != NGX_OK
        || ngx_queues_api_read(&body, ngx_queues_api_subscription_changes,
                               target)
           != NGX_OK
        || ngx_queues_api_list_nulls(&body, ngx_queues_api_subscription_changes,
                                     nulls)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (ngx_queues_api_absent(&target->object)) {
        return NGX_OK;
    }

    if (ngx_queues_api_read(&target->object, ngx_queues_api_target_fields,
                            target)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_list_nulls(&target->object,
                                     ngx_queues_api_target_fields, nulls);
}


static ngx_uint_t
ngx_queues_api_target_unwraps(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target, ngx_str_t *queue)
{
    ngx_str_t                  name;
    ngx_queues_conf_target_t  *location;

    if (!ngx_queues_store_target_name(&target->url, &name)) {
        return 0;
    }

    location = ngx_queues_store_target_location(&api->qmcf->push, &api->root,
                                                queue, &name);

    return location && location->unwrap;
}


static ngx_int_t
ngx_queues_api_target_check_unwrap(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target, ngx_str_t *queue)
{
    if (target->body_format.len == 0
        || !ngx_queues_api_target_unwraps(api, target, queue))
    {
        return NGX_OK;
    }

    return ngx_queues_api_invalid_field(api, "target.format",
                      "cannot be \"raw\" for a target with \"unwrap\", which "
                      "delivers the original request; use \"batch\"");
}


/* one error for unknown and forbidden names hides other tenants' targets */

ngx_int_t
ngx_queues_api_target_allowed(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_str_t *queue)
{
    ngx_str_t  name;

    if (!ngx_queues_store_target_name(&target->stored.url, &name)
        || ngx_queues_store_target_location(&api->qmcf->push, &api->root, queue,
                                            &name))
    {
        return ngx_queues_api_target_check_unwrap(api, &target->stored, queue);
    }

    return ngx_queues_api_invalid_field(api, "target.name",
                     "must name a queues_push_target that this queue may use");
}


ngx_int_t
ngx_queues_api_target_update(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_queues_store_subscription_t *current)
{
    ngx_str_t                     name;
    ngx_queues_store_target_t     updated;
    ngx_queues_api_target_kind_e  kind;

    updated = current->target;

    kind = ngx_queues_store_target_name(&updated.url, &name)
           ? NGX_QUEUES_API_KIND_LOCATION : NGX_QUEUES_API_KIND_HTTPS;

    if ((target->kind != NGX_QUEUES_API_KIND_UNSET && target->kind != kind
         && ngx_queues_api_target_required(api, target) != NGX_OK)
        || ngx_queues_api_target_allowed(api, target, &current->queue_name)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (target->stored.url.len) {
        updated.url = target->stored.url;
    }

    if (target->stored.body_format.data) {
        updated.body_format = target->stored.body_format;
    }

    /* Redis lowers a stored batch size */

    updated.batch = target->stored.batch;

    if (ngx_queues_api_target_check_batch(api, &updated) != NGX_OK
        || ngx_queues_api_headers_check_format(api, &updated, &target->lines)
           != NGX_OK
        || ngx_queues_api_raw_settings_check(api, &target->stored,
                                             &current->target)
           != NGX_OK
        || ngx_queues_api_report_queue_check(api, &target->stored,
                                             &current->queue_uuid)
           != NGX_OK
        || ngx_queues_api_target_check_unwrap(api, &updated,
                                              &current->queue_name)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (target->lines.data == NULL
        && !ngx_queues_store_headers_match(&updated.headers, &updated.url))
    {
        return ngx_queues_api_invalid_field(api, "target.headers",
                      "is required when the scheme, host, port or location "
                      "changes: send the headers again, or {} to remove them");
    }

    if (ngx_queues_store_headers_encrypt(&api->qmcf->push, &api->root,
                                         &current->id, &updated,
                                         &target->lines, api->op->pool)
        != NGX_OK
        || ngx_queues_store_signature_encrypt(&api->qmcf->push, &api->root,
                                              &current->id, &target->stored,
                                              &target->secret, api->op->pool)
           != NGX_OK)
    {
        return ngx_queues_api_no_memory(api);
    }

    target->stored.headers = updated.headers;

    return NGX_OK;
}


static void
ngx_queues_api_target_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_target_t *target)
{
    ngx_str_t  name, names;

    ngx_queues_json_object(out, "target");

    if (ngx_queues_store_target_name(&target->url, &name)) {
        ngx_queues_json_cstring(out, "kind", "location");
        ngx_queues_json_string(out, "name", &name);

    } else {
        ngx_queues_json_cstring(out, "kind", "https");
        ngx_queues_json_string(out, "url", &target->url);
    }

    if (target->body_format.len) {
        ngx_queues_json_string(out, "format", &target->body_format);
    }

    ngx_queues_json_int(out, "timeoutSeconds", target->timeout);

    names = ngx_queues_store_headers_names(&target->headers);

    if (names.len) {
        ngx_queues_json_array(out, "headerNames");

        while (ngx_queues_base_word(&names, ',', &name) == NGX_OK) {
            ngx_queues_json_string(out, NULL, &name);
        }

        ngx_queues_json_end_array(out);
    }

    ngx_queues_api_raw_settings_write(api, out, target);
    ngx_queues_json_end_object(out);
}


void
ngx_queues_api_subscription_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_subscription_t *s)
{
    ngx_str_t  report_queue = ngx_queues_api_report_queue_id(&s->target);

    ngx_queues_json_string(out, "subscriptionId", &s->uuid);
    ngx_queues_json_format(out, "subscription", "qsb_%V", &s->id);
    ngx_queues_json_string(out, "queueId", &s->queue_uuid);
    ngx_queues_json_format(out, "queue", "que_%V", &s->queue);
    ngx_queues_api_target_write(api, out, &s->target);

    /* not in "target", which a client may send back in an update */

    if (ngx_queues_api_target_unwraps(api, &s->target, &s->queue_name)) {
        ngx_queues_json_bool(out, "unwrap", 1);
    }

    ngx_queues_json_int(out, "batchSize", s->target.batch);
    ngx_queues_json_int(out, "maxConcurrency", s->target.concurrency);
    ngx_queues_api_policies_write(out, &s->target);

    if (report_queue.len) {
        ngx_queues_json_string(out, "reportQueueId", &report_queue);
    }

    ngx_queues_json_cstring(out, "state", s->paused ? "paused" : "active");
    ngx_queues_api_status_write(out, "status", s);
    ngx_queues_json_time(out, "createdAt", s->created);
    ngx_queues_json_time(out, "updatedAt", s->updated);

    if (s->warning.len) {
        ngx_queues_json_string(out, "warning", &s->warning);
    }
}
