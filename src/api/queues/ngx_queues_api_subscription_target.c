
/*
 * The "target" object of a push subscription.
 */

#include "ngx_queues_api_subscriptions.h"


typedef enum {
    NGX_QUEUES_API_TARGET_KIND = 0,
    NGX_QUEUES_API_TARGET_URL,
    NGX_QUEUES_API_TARGET_NAME,
    NGX_QUEUES_API_TARGET_HEADERS,
    NGX_QUEUES_API_TARGET_TIMEOUT,
    NGX_QUEUES_API_TARGET_NMEMBERS
} ngx_queues_api_target_member_e;


static ngx_int_t ngx_queues_api_target_kind(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *values, ngx_queues_api_target_t *target);
static ngx_int_t ngx_queues_api_target_url(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_str_t *url);
static ngx_int_t ngx_queues_api_target_name(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_str_t *url);
static ngx_int_t ngx_queues_api_target_invalid(ngx_queues_api_t *api,
    ngx_queues_api_target_member_e member, const char *rule);


static const ngx_str_t  ngx_queues_api_target_names[] = {
    ngx_string("kind"),
    ngx_string("url"),
    ngx_string("name"),
    ngx_string("headers"),
    ngx_string("timeoutSeconds")
};

static ngx_str_t  ngx_queues_api_target_prefix = ngx_string("target.");


ngx_int_t
ngx_queues_api_target_read(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_queues_api_target_t *target)
{
    ngx_str_t                     *prefix;
    const ngx_str_t               *names;
    ngx_queues_base_json_value_t   values[NGX_QUEUES_API_TARGET_NMEMBERS];

    static ngx_str_t  field = ngx_string("target");

    prefix = &ngx_queues_api_target_prefix;
    names = ngx_queues_api_target_names;

    if (value->type == NGX_QUEUES_BASE_JSON_NULL) {
        return NGX_OK;
    }

    if (value->type != NGX_QUEUES_BASE_JSON_OBJECT) {
        ngx_queues_api_invalid(api, NULL, &field, "must be an object");
        return NGX_ERROR;
    }

    if (ngx_queues_api_members(api, value, prefix, names,
                               NGX_QUEUES_API_TARGET_NMEMBERS, values)
        != NGX_OK
        || ngx_queues_api_target_kind(api, values, target) != NGX_OK
        || ngx_queues_api_target_url(api, &values[NGX_QUEUES_API_TARGET_URL],
                                     &target->stored.url)
           != NGX_OK
        || ngx_queues_api_target_name(api, &values[NGX_QUEUES_API_TARGET_NAME],
                                      &target->stored.url)
           != NGX_OK
        || ngx_queues_api_target_headers(api,
                                         &values[NGX_QUEUES_API_TARGET_HEADERS],
                                         &target->lines)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_integer(api, &values[NGX_QUEUES_API_TARGET_TIMEOUT],
                                  prefix,
                                  &names[NGX_QUEUES_API_TARGET_TIMEOUT], 1,
                                  NGX_QUEUES_API_TIMEOUT_MAX,
                                  &target->stored.timeout);
}


/* without "kind", the URL or the name implies it */

static ngx_int_t
ngx_queues_api_target_kind(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *values, ngx_queues_api_target_t *target)
{
    ngx_queues_base_json_value_t  *kind;

    static ngx_str_t  https = ngx_string("https");
    static ngx_str_t  location = ngx_string("location");

    kind = &values[NGX_QUEUES_API_TARGET_KIND];

    if (kind->type == NGX_QUEUES_BASE_JSON_STRING
        && ngx_queues_base_json_equal(&kind->raw, &https))
    {
        target->kind = NGX_QUEUES_API_KIND_HTTPS;

    } else if (kind->type == NGX_QUEUES_BASE_JSON_STRING
               && ngx_queues_base_json_equal(&kind->raw, &location))
    {
        target->kind = NGX_QUEUES_API_KIND_LOCATION;

    } else if (kind->type != NGX_QUEUES_BASE_JSON_NULL) {
        return ngx_queues_api_target_invalid(api, NGX_QUEUES_API_TARGET_KIND,
                                          "must be \"https\" or \"location\"");
    }

    if (values[NGX_QUEUES_API_TARGET_URL].type != NGX_QUEUES_BASE_JSON_NULL) {
        if (target->kind == NGX_QUEUES_API_KIND_LOCATION) {
            return ngx_queues_api_target_invalid(api, NGX_QUEUES_API_TARGET_URL,
                                             "is only for the kind \"https\"");
        }

        target->kind = NGX_QUEUES_API_KIND_HTTPS;
    }

    if (values[NGX_QUEUES_API_TARGET_NAME].type != NGX_QUEUES_BASE_JSON_NULL) {
        if (target->kind == NGX_QUEUES_API_KIND_HTTPS) {
            return ngx_queues_api_target_invalid(api,
                        NGX_QUEUES_API_TARGET_NAME,
                        "is only for the kind \"location\", which has no URL");
        }

        target->kind = NGX_QUEUES_API_KIND_LOCATION;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_target_url(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_str_t *url)
{
    u_char                      *buf;
    const char                  *error;
    ngx_queues_base_endpoint_t   endpoint;

    if (value->type == NGX_QUEUES_BASE_JSON_NULL) {
        return NGX_OK;
    }

    error = "must be a string";

    if (value->type == NGX_QUEUES_BASE_JSON_STRING) {

        url->data = ngx_queues_api_alloc(api, value->raw.len + 1);
        if (url->data == NULL) {
            return NGX_ERROR;
        }

        url->len = ngx_queues_base_json_decode(url->data, &value->raw)
                   - url->data;

        buf = ngx_queues_api_alloc(api, url->len + 8);
        if (buf == NULL) {
            return NGX_ERROR;
        }

        error = ngx_queues_base_endpoint_parse(url, &api->qmcf->push.rules,
                                               buf, &endpoint);
        if (error == NULL) {
            return NGX_OK;
        }
    }

    return ngx_queues_api_target_invalid(api, NGX_QUEUES_API_TARGET_URL, error);
}


static ngx_int_t
ngx_queues_api_target_name(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_str_t *url)
{
    u_char  *p;

    if (value->type == NGX_QUEUES_BASE_JSON_NULL) {
        return NGX_OK;
    }

    if (value->type != NGX_QUEUES_BASE_JSON_STRING) {
        return ngx_queues_api_target_invalid(api, NGX_QUEUES_API_TARGET_NAME,
                                             "must be a string");
    }

    url->data = ngx_queues_api_alloc(api, sizeof(NGX_QUEUES_STORE_LOCATION)
                                          + value->raw.len);
    if (url->data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_sprintf(url->data, NGX_QUEUES_STORE_LOCATION);
    url->len = ngx_queues_base_json_decode(p, &value->raw) - url->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_target_required(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target)
{
    if (target->stored.url.len) {
        return NGX_OK;
    }

    return ngx_queues_api_target_invalid(api,
                      target->kind == NGX_QUEUES_API_KIND_LOCATION
                      ? NGX_QUEUES_API_TARGET_NAME : NGX_QUEUES_API_TARGET_URL,
                      "is required");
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
        return NGX_OK;
    }

    return ngx_queues_api_target_invalid(api, NGX_QUEUES_API_TARGET_NAME,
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

    if (target->lines.data == NULL
        && !ngx_queues_store_headers_match(&updated.headers, &updated.url))
    {
        return ngx_queues_api_target_invalid(api, NGX_QUEUES_API_TARGET_HEADERS,
                      "is required when the scheme, host, port or location "
                      "changes: send the headers again, or {} to remove them");
    }

    if (ngx_queues_store_headers_encrypt(&api->qmcf->push, &api->root,
                                         &current->id, &updated,
                                         &target->lines, api->op->pool)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return NGX_ERROR;
    }

    target->stored.headers = updated.headers;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_target_invalid(ngx_queues_api_t *api,
    ngx_queues_api_target_member_e member, const char *rule)
{
    ngx_queues_api_invalid(api, &ngx_queues_api_target_prefix,
                           &ngx_queues_api_target_names[member], rule);

    return NGX_ERROR;
}


size_t
ngx_queues_api_target_length(ngx_queues_store_target_t *target)
{
    ngx_str_t  names;

    names = ngx_queues_store_headers_names(&target->headers);

    /* each comma gains two quotes */

    return ngx_queues_base_json_escape_length(&target->url)
           + ngx_queues_base_json_escape_length(&names) + 2 * names.len;
}


u_char *
ngx_queues_api_target_print(u_char *p, ngx_queues_store_target_t *target)
{
    ngx_str_t  name, names;

    if (ngx_queues_store_target_name(&target->url, &name)) {
        p = ngx_sprintf(p, "{\"kind\":\"location\",\"name\":\"");
        p = ngx_queues_base_json_escape(p, &name);

    } else {
        p = ngx_sprintf(p, "{\"kind\":\"https\",\"url\":\"");
        p = ngx_queues_base_json_escape(p, &target->url);
    }

    p = ngx_sprintf(p, "\",\"timeoutSeconds\":%L", target->timeout);

    names = ngx_queues_store_headers_names(&target->headers);

    if (names.len) {
        p = ngx_sprintf(p, ",\"headerNames\":[");

        while (ngx_queues_base_word(&names, ',', &name) == NGX_OK) {
            *p++ = '"';
            p = ngx_queues_base_json_escape(p, &name);
            p = ngx_sprintf(p, "\",");
        }

        p[-1] = ']';
    }

    *p++ = '}';

    return p;
}
