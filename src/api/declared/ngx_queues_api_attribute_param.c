
#include "ngx_queues_api_attribute_param.h"


const char *
ngx_queues_api_attribute_param(ngx_str_t *pair,
    ngx_queues_api_attribute_param_t *attributes, ngx_uint_t *n)
{
    ngx_uint_t                        i;
    ngx_queues_api_attribute_param_t  added = { .text = *pair };
    ngx_queues_base_json_value_t      empty = { NGX_QUEUES_BASE_JSON_STRING,
                                                ngx_string("") };

    if (ngx_queues_base_word(&added.text, ':', &added.name) != NGX_OK
        || added.text.len == 0)
    {
        return "write attribute=NAME:VALUE";
    }

    /* the first check excludes escapes, which the second would decode */

    if (!ngx_queues_base_consists_of(&added.name, "_.-")
        || ngx_queues_api_attribute_error(&added.name, &empty))
    {
        return "use a name of 1 to 128 letters, digits, \"_\", \".\" or \"-\", "
               "with no \"ezgh.\" prefix";
    }

    if (*n == NGX_QUEUES_API_ATTRIBUTES_MAX) {
        return "specify at most 10 attributes";
    }

    for (i = 0; i < *n; i++) {
        if (ngx_queues_same_name(&attributes[i].name, &added.name)) {
            return "another \"attribute=\" has this name; remove one";
        }
    }

    attributes[(*n)++] = added;

    return NULL;
}
