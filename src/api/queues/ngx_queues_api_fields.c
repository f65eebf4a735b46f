
/* Field types and errors that the routes of the Queues API share. */

#include "ngx_queues_api_messages.h"


ngx_int_t
ngx_queues_api_read_required(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_absent(in) ? ngx_queues_api_reject(in, "is required")
                                     : ngx_queues_api_read_integer(in, member);
}


ngx_int_t
ngx_queues_api_read_array(ngx_queues_api_input_t *in, void *member)
{
    const ngx_queues_api_array_t *array = in->field->data;

    ngx_queues_api_input_t       item;
    ngx_queues_base_json_iter_t  it;

    if (in->value.type != NGX_QUEUES_BASE_JSON_ARRAY) {
        goto invalid;
    }

    ngx_queues_api_items(in, &it, &item);

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) {

        if (item.index == array->max
            || (array->type != NGX_QUEUES_BASE_JSON_NULL
                && array->type != item.value.type))
        {
            goto invalid;
        }

        if (array->read(&item, member) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    if (item.index >= array->min) {
        return NGX_OK;
    }

invalid:

    return ngx_queues_api_reject(in, "must be an array of %s", array->rule);
}


ngx_int_t
ngx_queues_api_invalid_field(ngx_queues_api_t *api, const char *field,
    const char *rule)
{
    ngx_str_t  path = { ngx_strlen(field), (u_char *) field };

    return ngx_queues_api_invalid_input(api, "field", &path, rule);
}


void
ngx_queues_api_blame(ngx_queues_api_t *api, ngx_queues_store_result_t *result,
    const ngx_queues_api_cause_t *causes)
{
    for ( /* void */ ; causes->field; causes++) {
        if (causes->code == result->code) {
            ngx_queues_api_invalid_field(api, causes->field, causes->rule);
            return;
        }
    }

    ngx_queues_api_store_error(api, result);
}


ngx_int_t
ngx_queues_api_list_nulls(ngx_queues_api_input_t *object,
    const ngx_queues_api_field_t *fields, ngx_str_t *nulls)
{
    u_char                       *list;
    ngx_str_t                     key, path;
    ngx_queues_api_input_t        in = { .api = object->api };
    ngx_queues_base_json_iter_t   it;

    in.parent = ngx_queues_api_as_parent(object);

    ngx_queues_base_json_open(&it, &object->value);

    while (ngx_queues_base_json_next(&it, &key, &in.value) == NGX_OK) {

        if (!ngx_queues_api_absent(&in)) {
            continue;
        }

        /* the key may have escapes, so use the table's name */

        for (in.field = fields; in.field->read; in.field++) {
            if (in.field->name.len
                && object->policy->match(&key, (ngx_str_t *) &in.field->name))
            {
                break;
            }
        }

        if (ngx_queues_api_path(&in, &path) != NGX_OK) {
            return NGX_ERROR;
        }

        list = ngx_queues_api_alloc(in.api, nulls->len + path.len + 1);
        if (list == NULL) {
            return NGX_ERROR;
        }

        nulls->len = ngx_sprintf(list, "%V%V ", nulls, &path) - list;
        nulls->data = list;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_no_fields(ngx_queues_api_t *api)
{
    static const ngx_queues_api_field_t  none[] = { ngx_queues_api_null_field };

    return ngx_queues_api_read_body(api, &ngx_queues_api_strict, 1, none, NULL);
}


ngx_int_t
ngx_queues_api_read_handle(ngx_queues_api_input_t *in, void *member)
{
    *(ngx_str_t *) member = in->value.raw;

    return in->value.type == NGX_QUEUES_BASE_JSON_STRING
           ? NGX_OK : ngx_queues_api_reject(in, "must be a string");
}
