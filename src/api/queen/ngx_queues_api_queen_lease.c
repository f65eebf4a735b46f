
#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_EXTENSION  60    /* seconds */


/* A number is clamped.  Any other value is ignored. */

static ngx_int_t
ngx_queues_api_queen_read_seconds(ngx_queues_api_input_t *in, void *member)
{
    double  n;
    u_char  text[NGX_INT64_LEN + 1];

    if (in->value.type == NGX_QUEUES_BASE_JSON_NUMBER) {

        /* the form of a JSON number is one that strtod() knows */

        *ngx_snprintf(text, NGX_INT64_LEN, "%V", &in->value.raw) = '\0';

        n = strtod((char *) text, NULL);
        n = ngx_min(n, NGX_QUEUES_API_QUEEN_LEASE_MAX);

        *(uint64_t *) member = n < 1 ? 1 : (uint64_t) n;
    }

    return NGX_OK;
}


static const ngx_queues_api_field_t  ngx_queues_api_queen_extend_fields[] = {
    ngx_queues_api_field("seconds", ngx_queues_api_queen_read_seconds,
                         ngx_queues_log_extension_t, seconds),
    ngx_queues_api_null_field
};


/* Has both the documented members and those that clients look for. */

static void
ngx_queues_api_queen_extend_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_extension_t *extension = api->data;
    ngx_queues_log_extended_t *reply = result->reply;

    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_uint(&out, "renewed", reply->renewed);
    ngx_queues_api_queen_put_time(&out, "expiresAt", reply->deadline);
    ngx_queues_json_escaped(&out, "leaseId", &extension->lease);
    ngx_queues_json_bool(&out, "success", reply->renewed != 0);
    ngx_queues_api_queen_put_time(&out, "newExpiresAt", reply->deadline);
    ngx_queues_api_queen_put_time(&out, "lease_expires_at", reply->deadline);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_queen_extend_start(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_log_extend, api->data,
                          ngx_queues_api_queen_extend_respond);
}


void
ngx_queues_api_queen_extend(ngx_queues_api_t *api)
{
    const char                  *error;
    ngx_queues_api_input_t       body = { .api = api };
    ngx_queues_store_log_tx_t    ids = { .nleases = 1 };
    ngx_queues_log_extension_t  *args;

    static const ngx_queues_api_policy_t  lenient = {
        .match = ngx_queues_base_json_equal
    };

    args = ngx_queues_api_context(api, sizeof(ngx_queues_log_extension_t));

    if (args == NULL
        || ngx_queues_api_queen_capture(api, "leaseId", &args->lease) != NGX_OK)
    {
        return;
    }

    args->seconds = NGX_QUEUES_API_QUEEN_EXTENSION;
    body.policy = &lenient;

    /* an invalid body is the same as none */

    if (ngx_queues_base_json_parse(&api->op->body, &body.value, &error)
        == NGX_OK
        && body.value.type == NGX_QUEUES_BASE_JSON_OBJECT)
    {
        (void) ngx_queues_api_read(&body, ngx_queues_api_queen_extend_fields,
                                   args);
    }

    ids.leases = &args->lease;

    ngx_queues_api_queen_authorize_ids(api, &ids,
                                       ngx_queues_api_queen_extend_start);
}
