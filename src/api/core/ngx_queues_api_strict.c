
/* The field policy and error texts of the Queues API. */

#include "ngx_queues_api_fields.h"


static void
ngx_queues_api_strict_malformed(ngx_queues_api_t *api, const char *reason)
{
    ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_JSON, NULL,
                         "The body is not valid JSON: %s.", reason);
}


static void
ngx_queues_api_strict_not_object(ngx_queues_api_input_t *in)
{
    if (!ngx_queues_api_is_body(in)) {
        (void) ngx_queues_api_reject(in, "must be an object");
        return;
    }

    ngx_queues_api_error(in->api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                         "The body must be a JSON object.");
}


static void
ngx_queues_api_strict_unknown(ngx_queues_api_input_t *object, ngx_str_t *key,
    const ngx_queues_api_field_t *fields)
{
    u_char                  buf[NGX_QUEUES_API_MESSAGE_MAX];
    ngx_str_t               names[NGX_QUEUES_API_FIELDS_MAX], allowed, path;
    ngx_uint_t              n;
    ngx_queues_api_field_t  field = { .name = *key };
    ngx_queues_api_input_t  in = { .api = object->api, .field = &field };

    for (n = 0; fields->name.len; fields++) {
        if (!(fields->flags & NGX_QUEUES_API_UNLISTED)) {
            names[n++] = fields->name;
        }
    }

    allowed = n ? ngx_queues_api_join(buf, names, n)
                : (ngx_str_t) ngx_string("none");

    if (key->len > NGX_QUEUES_API_FIELD_MAX) {
        ngx_queues_api_error(in.api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                             "Unknown field with a name of %uz bytes. Allowed: "
                             "%V.", key->len, &allowed);
        return;
    }

    in.parent = ngx_queues_api_as_parent(object);

    if (ngx_queues_api_path(&in, &path) == NGX_OK) {
        ngx_queues_api_error(in.api, NGX_QUEUES_API_INVALID_ARGUMENT, &path,
                             "Unknown field \"%V\". Allowed: %V.",
                             &path, &allowed);
    }
}


static void
ngx_queues_api_strict_repeated(ngx_queues_api_input_t *in, ngx_str_t *key)
{
    ngx_queues_api_error(in->api, NGX_QUEUES_API_INVALID_JSON, NULL,
                         "Duplicate field \"%V\". Send each field once.", key);
}


static void
ngx_queues_api_strict_invalid(ngx_queues_api_input_t *in, const char *rule)
{
    ngx_str_t  path;

    if (ngx_queues_api_path(in, &path) == NGX_OK) {
        ngx_queues_api_invalid_input(in->api, "field", &path, rule);
    }
}


const ngx_queues_api_policy_t  ngx_queues_api_strict = {
    ngx_queues_base_json_equal,
    ngx_queues_api_strict_malformed,
    ngx_queues_api_strict_not_object,
    ngx_queues_api_strict_unknown,
    ngx_queues_api_strict_repeated,
    ngx_queues_api_strict_invalid
};
