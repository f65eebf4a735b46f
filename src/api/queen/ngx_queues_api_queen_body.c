
/*
 * Bodies, queries and names of the Queen API.  Unknown fields are ignored, and
 * null is the same as missing.
 */

#include "ngx_queues_api_queen.h"


static void
ngx_queues_api_queen_malformed(ngx_queues_api_t *api, const char *reason)
{
    ngx_queues_api_strict.malformed(api, reason);
}


static void
ngx_queues_api_queen_not_object(ngx_queues_api_input_t *in)
{
    if (in->parent) {
        ngx_queues_api_invalid(in->api, "an item must be an object");

    } else {
        ngx_queues_api_strict.not_object(in);
    }
}


/* An error names the field alone, not its path. */

static void
ngx_queues_api_queen_reject(ngx_queues_api_input_t *in, const char *rule)
{
    ngx_queues_api_error(in->api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                         "%V %s", &(in->field ? in : in->parent)->field->name,
                         rule);
}


static void
ngx_queues_api_queen_repeated(ngx_queues_api_input_t *in, ngx_str_t *key)
{
    ngx_queues_api_queen_reject(in, "must appear only once");
}


const ngx_queues_api_policy_t  ngx_queues_api_queen_policy = {
    .match = ngx_queues_base_json_equal,
    .malformed = ngx_queues_api_queen_malformed,
    .not_object = ngx_queues_api_queen_not_object,
    .repeated = ngx_queues_api_queen_repeated,
    .invalid = ngx_queues_api_queen_reject
};


ngx_int_t
ngx_queues_api_queen_query(ngx_queues_api_t *api,
    const ngx_queues_api_field_t *fields, void *target)
{
    ngx_int_t               rc;
    ngx_str_t               odd, names[NGX_QUEUES_API_FIELDS_MAX];
    ngx_str_t               values[NGX_QUEUES_API_FIELDS_MAX];
    ngx_uint_t              i, n;
    ngx_queues_api_input_t  in = { .api = api, .target = target };

    n = 0;

    do {
        names[n] = fields[n].name;
    } while (fields[++n].read);

    rc = ngx_queues_api_query_read(api, names, n, values, &odd);

    if (rc == NGX_DECLINED) {
        return ngx_queues_api_invalid(api, "the query string must be "
                                      "percent-encoded UTF-8");
    }

    in.policy = &ngx_queues_api_queen_policy;

    for (i = 0; i < n && rc == NGX_OK; i++) {
        if (values[i].len || (fields[i].flags & NGX_QUEUES_API_ALWAYS)) {
            in.field = &fields[i];
            in.value.raw = values[i];

            rc = in.field->read(&in, (u_char *) target + in.field->offset);
        }
    }

    return rc;
}


ngx_int_t
ngx_queues_api_queen_read_raw(ngx_queues_api_input_t *in, void *member)
{
    *(ngx_str_t *) member = in->value.raw;

    return NGX_OK;
}


/* If the parameter is absent, an alias may have left a raw value. */

ngx_int_t
ngx_queues_api_queen_read_name(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *text = member;

    if (in->value.raw.len || text->len == 0) {
        *text = in->value.raw;
    }

    return ngx_queues_api_queen_escape(in->api, (char *) in->field->name.data,
                                       text);
}


ngx_int_t
ngx_queues_api_queen_read_bound(ngx_queues_api_input_t *in, void *member)
{
    if (ngx_queues_base_moment_parse(&in->value.raw, member) == NGX_OK) {
        return NGX_OK;
    }

    return ngx_queues_api_invalid(in->api, "from and to must be timestamps "
                                  "such as 2026-10-13T17:02:40Z");
}


ngx_int_t
ngx_queues_api_queen_read_clamped(ngx_queues_api_input_t *in, void *member)
{
    uint64_t    n;
    ngx_str_t   digits;
    ngx_uint_t  i, negative;

    negative = (in->value.raw.data[0] == '-');

    digits.data = in->value.raw.data + negative;
    digits.len = in->value.raw.len - negative;

    for (i = 0; i < digits.len; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9') {
            break;
        }
    }

    if (digits.len == 0 || i != digits.len) {
        return ngx_queues_api_reject(in, "must be an integer");
    }

    if (negative) {
        n = 0;

    } else if (ngx_queues_base_decimal_parse(&digits, &n) != NGX_OK) {
        n = UINT64_MAX;    /* too many digits */
    }

    n = ngx_min(n, (uint64_t) in->field->max);
    *(uint64_t *) member = ngx_max(n, (uint64_t) in->field->min);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_read_string(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *text = member;

    if (ngx_queues_api_absent(in)) {
        return NGX_OK;
    }

    if (in->value.type != NGX_QUEUES_BASE_JSON_STRING) {
        return ngx_queues_api_reject(in, "must be a string");
    }

    if (ngx_queues_api_queen_canonical(in->api, &in->value.raw, text) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (text->len > NGX_QUEUES_API_QUEEN_NAME_MAX) {
        return ngx_queues_api_reject(in, "is longer than %d bytes",
                                     NGX_QUEUES_API_QUEEN_NAME_MAX);
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_read_bool(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type != NGX_QUEUES_BASE_JSON_TRUE
        && in->value.type != NGX_QUEUES_BASE_JSON_FALSE)
    {
        return ngx_queues_api_reject(in, "must be a boolean");
    }

    return ngx_queues_api_read_bool(in, member);
}


ngx_int_t
ngx_queues_api_queen_read_json(ngx_queues_api_input_t *in, void *member)
{
    ngx_uint_t  quoted;

    quoted = (in->value.type == NGX_QUEUES_BASE_JSON_STRING);

    if (in->value.raw.data) {
        *(ngx_str_t *) member = (ngx_str_t) { in->value.raw.len + 2 * quoted,
                                              in->value.raw.data - quoted };
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_read_group(ngx_queues_api_input_t *in, void *member)
{
    ngx_str_t *group = member;

    ngx_str_set(group, NGX_QUEUES_API_QUEEN_NO_GROUP);

    if (in->value.type == NGX_QUEUES_BASE_JSON_STRING && !in->value.raw.len) {
        return NGX_OK;
    }

    return ngx_queues_api_queen_read_string(in, group);
}


ngx_int_t
ngx_queues_api_queen_read_unsupported(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_invalid(in->api, "\"%V\" is not supported; remove "
                                  "it. Nothing was changed.", &in->field->name);
}


ngx_int_t
ngx_queues_api_queen_count(ngx_queues_api_input_t *array)
{
    ngx_int_t  n;

    if (array->value.type != NGX_QUEUES_BASE_JSON_ARRAY) {
        return ngx_queues_api_reject(array, "must be an array");
    }

    n = (ngx_int_t) ngx_queues_api_count_items(array);

    if (n > array->field->max) {
        return ngx_queues_api_reject(array, "has more than %L elements",
                                     array->field->max);
    }

    return n;
}


ngx_int_t
ngx_queues_api_queen_each(ngx_queues_api_input_t *array,
    ngx_queues_api_read_pt read, void *member)
{
    ngx_queues_api_input_t       item;
    ngx_queues_base_json_iter_t  it;

    ngx_queues_api_items(array, &it, &item);

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) {
        if (read(&item, member) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_canonical(ngx_queues_api_t *api, ngx_str_t *raw,
    ngx_str_t *text)
{
    if (raw->len == 0 || memchr(raw->data, '\\', raw->len) == NULL) {

        /* nothing in it is escaped, so nothing had to be */

        *text = *raw;
        return NGX_OK;
    }

    text->data = ngx_pnalloc(api->op->pool, raw->len);
    if (text->data == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    text->len = ngx_queues_base_json_canonical(text->data, raw) - text->data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_escape(ngx_queues_api_t *api, const char *what,
    ngx_str_t *text)
{
    ngx_str_t  decoded;

    if (text->len == 0) {
        return NGX_OK;
    }

    decoded = *text;
    text->len = ngx_queues_base_json_escape_length(&decoded);

    if (text->len > NGX_QUEUES_API_QUEEN_NAME_MAX) {
        return ngx_queues_api_invalid(api, "%s is longer than %d bytes", what,
                                      NGX_QUEUES_API_QUEEN_NAME_MAX);
    }

    text->data = ngx_pnalloc(api->op->pool, text->len);
    if (text->data == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    ngx_queues_base_json_escape(text->data, &decoded);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_queen_capture(ngx_queues_api_t *api, const char *name,
    ngx_str_t *text)
{
    *text = ngx_queues_api_capture(api, name);

    return ngx_queues_api_queen_escape(api, name, text);
}


ngx_int_t
ngx_queues_api_queen_uuid(ngx_queues_api_t *api, ngx_str_t *text)
{
    text->len = NGX_QUEUES_BASE_UUID_LEN;
    text->data = ngx_pnalloc(api->op->pool, text->len);

    if (text->data == NULL
        || ngx_queues_store_new_id(NULL, text->data) != NGX_OK)
    {
        return ngx_queues_api_no_memory(api);
    }

    ngx_queues_base_uuid_rise(text->data);

    return NGX_OK;
}
