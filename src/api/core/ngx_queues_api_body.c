
#include "ngx_queues_api.h"


static ngx_int_t ngx_queues_api_member(ngx_queues_api_t *api,
    ngx_str_t *prefix, const ngx_str_t *names, ngx_uint_t n, ngx_str_t *key,
    ngx_uint_t *index);
static ngx_int_t ngx_queues_api_field_path(ngx_queues_api_t *api,
    ngx_str_t *prefix, const ngx_str_t *name, ngx_str_t *field);


ngx_int_t
ngx_queues_api_body(ngx_queues_api_t *api, ngx_uint_t empty,
    ngx_queues_base_json_value_t *value)
{
    ngx_str_t   *body;
    const char  *error;

    static ngx_str_t  none = ngx_string("{}");

    body = &api->op->body;

    if (body->len == 0 && empty) {
        body = &none;
    }

    if (ngx_queues_base_json_parse(body, value, &error) != NGX_OK) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_JSON, NULL,
                             "The body is not valid JSON: %s.", error);
        return NGX_ERROR;
    }

    if (value->type != NGX_QUEUES_BASE_JSON_OBJECT) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                             "The body must be a JSON object.");
        return NGX_ERROR;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_members(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *object, ngx_str_t *prefix,
    const ngx_str_t *names, ngx_uint_t n,
    ngx_queues_base_json_value_t *values)
{
    ngx_str_t                      key;
    ngx_uint_t                     i, seen;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    for (i = 0; i < n; i++) {
        values[i].type = NGX_QUEUES_BASE_JSON_NULL;
        ngx_str_null(&values[i].raw);
    }

    seen = 0;

    ngx_queues_base_json_open(&it, object);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {

        if (ngx_queues_api_member(api, prefix, names, n, &key, &i)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        if (seen & ((ngx_uint_t) 1 << i)) {
            ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_JSON, NULL,
                                 "Duplicate field \"%V\". Send each field "
                                 "once.", &key);
            return NGX_ERROR;
        }

        seen |= (ngx_uint_t) 1 << i;
        values[i] = value;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_member(ngx_queues_api_t *api, ngx_str_t *prefix,
    const ngx_str_t *names, ngx_uint_t n, ngx_str_t *key, ngx_uint_t *index)
{
    u_char      buf[NGX_QUEUES_API_MESSAGE_MAX];
    ngx_str_t   name, allowed;
    ngx_uint_t  i;

    for (i = 0; i < n; i++) {
        name = names[i];

        if (ngx_queues_base_json_equal(key, &name)) {
            *index = i;
            return NGX_OK;
        }
    }

    allowed = ngx_queues_api_join(buf, names, n);

    if (key->len > NGX_QUEUES_API_FIELD_MAX) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                             "Unknown field with a name of %uz bytes. Allowed: "
                             "%V.", key->len, &allowed);
        return NGX_ERROR;
    }

    if (ngx_queues_api_field_path(api, prefix, key, &name) == NGX_OK) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &name,
                             "Unknown field \"%V\". Allowed: %V.",
                             &name, &allowed);
    }

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_api_integer(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_str_t *prefix,
    const ngx_str_t *name, int64_t min, int64_t max, int64_t *n)
{
    int64_t    number;
    ngx_str_t  field;

    if (value->type == NGX_QUEUES_BASE_JSON_NULL) {
        return NGX_OK;
    }

    if (ngx_queues_base_json_integer(value, &number) == NGX_OK
        && number >= min && number <= max)
    {
        *n = number;
        return NGX_OK;
    }

    if (ngx_queues_api_field_path(api, prefix, name, &field) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &field,
                         "The field \"%V\" must be an integer from %L to %L.",
                         &field, min, max);

    return NGX_ERROR;
}


void
ngx_queues_api_invalid(ngx_queues_api_t *api, ngx_str_t *prefix,
    const ngx_str_t *name, const char *what)
{
    ngx_str_t  field;

    if (ngx_queues_api_field_path(api, prefix, name, &field) == NGX_OK) {
        ngx_queues_api_invalid_input(api, "field", &field, what);
    }
}


/* prefix and name, "messages[3]." "body" */

static ngx_int_t
ngx_queues_api_field_path(ngx_queues_api_t *api, ngx_str_t *prefix,
    const ngx_str_t *name, ngx_str_t *field)
{
    u_char  *p;

    field->len = (prefix ? prefix->len : 0) + name->len;

    p = ngx_queues_api_alloc(api, field->len + 1);
    if (p == NULL) {
        return NGX_ERROR;
    }

    field->data = p;

    if (prefix) {
        p = ngx_cpymem(p, prefix->data, prefix->len);
    }

    ngx_memcpy(p, name->data, name->len);

    return NGX_OK;
}
