
#include "ngx_queues_api_fields.h"
#include "../../base/json/ngx_queues_base_proto.h"


ngx_int_t
ngx_queues_api_parse_body(ngx_queues_api_t *api,
    const ngx_queues_api_policy_t *policy, ngx_uint_t optional,
    ngx_queues_api_input_t *body)
{
    ngx_str_t   *text;
    const char  *reason;

    static ngx_str_t  empty = ngx_string("{}");

    *body = (ngx_queues_api_input_t) { .api = api, .policy = policy };

    text = (optional && api->op->body.len == 0) ? &empty : &api->op->body;

    if (ngx_queues_base_json_parse(text, &body->value, &reason) != NGX_OK) {
        policy->malformed(api, reason);
        return NGX_ERROR;
    }

    if (optional == NGX_QUEUES_API_OR_NULL && ngx_queues_api_absent(body)) {
        return ngx_queues_base_json_parse(&empty, &body->value, &reason);
    }

    return NGX_OK;
}


/* Sets object->given, and the values of those fields. */

static ngx_int_t
ngx_queues_api_find_members(ngx_queues_api_input_t *object,
    const ngx_queues_api_field_t *fields, ngx_queues_base_json_value_t *values,
    ngx_queues_api_input_t *repeat)
{
    ngx_str_t                       key, repeated_key;
    ngx_uint_t                      i;
    ngx_queues_base_json_iter_t     it;
    ngx_queues_base_json_value_t    value;
    const ngx_queues_api_policy_t  *policy;

    policy = object->policy;
    object->given = 0;
    repeat->field = NULL;

    ngx_queues_base_json_open(&it, &object->value);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {

        for (i = 0; fields[i].name.len; i++) {
            if (policy->match(&key, (ngx_str_t *) &fields[i].name)) {
                break;
            }
        }

        if (fields[i].name.len == 0) {

            if (policy->unknown) {
                policy->unknown(object, &key, fields);
                return NGX_ERROR;
            }

            continue;
        }

        values[i] = value;

        if ((object->given >> i & 1) && policy->repeated) {
            repeat->field = &fields[i];
            repeat->value = value;
            repeated_key = key;

            if (policy->unknown) {
                break;
            }
        }

        object->given |= (uint64_t) 1 << i;
    }

    if (repeat->field) {
        policy->repeated(repeat, &repeated_key);
        return NGX_ERROR;
    }

    ngx_queues_base_json_end(&it, &object->value);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read(ngx_queues_api_input_t *object,
    const ngx_queues_api_field_t *fields, void *target)
{
    ngx_uint_t                     i;
    ngx_queues_api_input_t         in;
    ngx_queues_base_json_value_t   values[NGX_QUEUES_API_FIELDS_MAX];
    const ngx_queues_api_field_t  *field;

    if (object->value.type != NGX_QUEUES_BASE_JSON_OBJECT) {
        object->policy->not_object(object);
        return NGX_ERROR;
    }

    in.api = object->api;
    in.policy = object->policy;
    in.parent = ngx_queues_api_as_parent(object);
    in.index = 0;
    in.target = target;
    in.given = 0;

    if (ngx_queues_api_find_members(object, fields, values, &in) != NGX_OK) {
        return NGX_ERROR;
    }

    for (i = 0, field = fields; field->name.len; i++, field++) {

        if (object->given >> i & 1) {
            in.value = values[i];

        } else {
            in.value.type = NGX_QUEUES_BASE_JSON_NULL;
            ngx_str_null(&in.value.raw);
        }

        if ((ngx_queues_api_absent(&in)
             && !(field->flags & NGX_QUEUES_API_ALWAYS))
            || field->read == NULL)
        {
            continue;
        }

        in.field = field;

        if (field->read(&in, (u_char *) target + field->offset) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_body(ngx_queues_api_t *api,
    const ngx_queues_api_policy_t *policy, ngx_uint_t optional,
    const ngx_queues_api_field_t *fields, void *target)
{
    ngx_queues_api_input_t  body;

    if (ngx_queues_api_parse_body(api, policy, optional, &body) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_api_read(&body, fields, target);
}


void
ngx_queues_api_items(const ngx_queues_api_input_t *array,
    ngx_queues_base_json_iter_t *it, ngx_queues_api_input_t *item)
{
    *item = *array;

    item->parent = array;
    item->field = NULL;
    item->index = (ngx_uint_t) -1;

    ngx_queues_base_json_open(it, &item->value);
}


ngx_int_t
ngx_queues_api_next_item(ngx_queues_base_json_iter_t *it,
    ngx_queues_api_input_t *item)
{
    item->index++;

    return ngx_queues_base_json_next(it, NULL, &item->value);
}


ngx_uint_t
ngx_queues_api_count_items(ngx_queues_api_input_t *array)
{
    ngx_queues_api_input_t       item;
    ngx_queues_base_json_iter_t  it;

    ngx_queues_api_items(array, &it, &item);

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) { /* void */ }

    return item.index;
}


static u_char *
ngx_queues_api_print_path(u_char *p, u_char *last,
    const ngx_queues_api_input_t *in)
{
    if (in->parent) {
        p = ngx_queues_api_print_path(p, last, in->parent);
    }

    if (in->field) {
        return ngx_slprintf(p, last, in->parent ? ".%V" : "%V",
                            &in->field->name);
    }

    return in->parent ? ngx_slprintf(p, last, "[%ui]", in->index) : p;
}


ngx_int_t
ngx_queues_api_path(const ngx_queues_api_input_t *in, ngx_str_t *path)
{
    u_char  *p;

    p = ngx_queues_api_alloc(in->api, NGX_QUEUES_API_MESSAGE_MAX);
    if (p == NULL) {
        return NGX_ERROR;
    }

    path->data = p;
    path->len = ngx_queues_api_print_path(p, p + NGX_QUEUES_API_MESSAGE_MAX, in)
                - p;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_reject(ngx_queues_api_input_t *in, const char *rule, ...)
{
    u_char   text[NGX_QUEUES_API_MESSAGE_MAX + 1];
    va_list  args;

    va_start(args, rule);
    *ngx_vslprintf(text, text + NGX_QUEUES_API_MESSAGE_MAX, rule, args) = '\0';
    va_end(args);

    in->policy->invalid(in, (char *) text);

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_api_read_in_range(ngx_queues_api_input_t *in,
    const ngx_queues_api_field_t *field, int64_t *n)
{
    if (in->value.type != NGX_QUEUES_BASE_JSON_NUMBER
        || ngx_queues_base_proto_integer(&in->value, field->min, field->max, n)
           != NGX_OK)
    {
        return ngx_queues_api_reject(in, "must be an integer from %L to %L",
                                     field->min, field->max);
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_integer(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_read_in_range(in, in->field, member);
}


ngx_int_t
ngx_queues_api_read_bool(ngx_queues_api_input_t *in, void *member)
{
    if (in->value.type != NGX_QUEUES_BASE_JSON_TRUE
        && in->value.type != NGX_QUEUES_BASE_JSON_FALSE)
    {
        return ngx_queues_api_reject(in, "must be true or false");
    }

    *(ngx_uint_t *) member = (in->value.type == NGX_QUEUES_BASE_JSON_TRUE);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_read_object(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_read(in, in->field->data, member);
}


ngx_int_t
ngx_queues_api_read_later(ngx_queues_api_input_t *in, void *member)
{
    *(ngx_queues_api_input_t *) member = *in;

    return NGX_OK;
}
