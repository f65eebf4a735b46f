
#include "ngx_queues_api_queues.h"


ngx_int_t
ngx_queues_api_read_required(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_absent(in) ? ngx_queues_api_reject(in, "is required")
                                     : ngx_queues_api_read_integer(in, member);
}


static const ngx_queues_api_field_t  ngx_queues_api_policy_fields[] = {
    ngx_queues_api_field("deadLetterQueueId", ngx_queues_api_read_ref,
                         ngx_queues_store_settings_t, dead_letter,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_field("maxReceiveCount", ngx_queues_api_read_required,
                         ngx_queues_store_settings_t, max_receives,
                         .min = 1, .max = NGX_QUEUES_STORE_RECEIVES_MAX,
                         .flags = NGX_QUEUES_API_ALWAYS),
    ngx_queues_api_null_field
};


ngx_int_t
ngx_queues_api_read_policy(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_settings_t *settings = member;

    if (in->value.type == NGX_QUEUES_BASE_JSON_OBJECT) {
        return ngx_queues_api_read(in, ngx_queues_api_policy_fields, settings);
    }

    if (!ngx_queues_api_absent(in)) {
        return ngx_queues_api_reject(in, "must be an object or null");
    }

    /* null removes the policy; a missing field keeps it */

    if (in->value.raw.data) {
        settings->max_receives = 0;
    }

    return NGX_OK;
}


void
ngx_queues_api_policy_error(ngx_queues_api_t *api, const char *what)
{
    static const ngx_str_t  path =
        ngx_string("redrivePolicy.deadLetterQueueId");

    ngx_queues_api_invalid_input(api, "field", &path, what);
}
