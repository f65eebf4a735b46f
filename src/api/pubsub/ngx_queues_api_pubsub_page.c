
/* Pages of the Pub/Sub API's lists. */

#include "ngx_queues_api_pubsub_resource.h"
#include "../../base/crypto/ngx_queues_base_seal.h"


#define NGX_QUEUES_API_PUBSUB_PAGE      100
#define NGX_QUEUES_API_PUBSUB_PAGE_MAX  1000


/* of the query, which has fields in both spellings, too */
typedef enum {
    NGX_QUEUES_API_PUBSUB_SIZE = 0,
    NGX_QUEUES_API_PUBSUB_SIZE_SNAKE,
    NGX_QUEUES_API_PUBSUB_TOKEN,
    NGX_QUEUES_API_PUBSUB_TOKEN_SNAKE,
    NGX_QUEUES_API_PUBSUB_NPARAMS
} ngx_queues_api_pubsub_param_e;


static const ngx_str_t  ngx_queues_api_pubsub_params[] = {
    ngx_string("pageSize"),
    ngx_string("page_size"),
    ngx_string("pageToken"),
    ngx_string("page_token")
};


static ngx_int_t
ngx_queues_api_pubsub_page_size(ngx_queues_api_t *api, ngx_str_t *value,
    uint64_t *size)
{
    *size = 0;

    if (value->len && ngx_queues_base_decimal_parse(value, size) != NGX_OK) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                             "You have passed an invalid argument to the "
                             "service (argument=page_size): it must be a "
                             "non-negative integer.");
        return NGX_ERROR;
    }

    *size = *size ? ngx_min(*size, NGX_QUEUES_API_PUBSUB_PAGE_MAX)
                  : NGX_QUEUES_API_PUBSUB_PAGE;

    return NGX_OK;
}


/* binds a token to its list and project */

static ngx_int_t
ngx_queues_api_pubsub_page_context(ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind, ngx_str_t *context)
{
    context->len = sizeof("pubsub   ") - 1 + ngx_strlen(kind->plural)
                   + api->project.len + api->queue.len;

    context->data = ngx_queues_api_alloc(api, context->len);
    if (context->data == NULL) {
        return NGX_ERROR;
    }

    ngx_sprintf(context->data, "pubsub %s %V %V", kind->plural, &api->project,
                &api->queue);

    return NGX_OK;
}


/*
 * A token is the name of the last one of the page before, so that it holds
 * while others come and go.  The principal may not know that one, so it is
 * sealed, for its list.
 */

static ngx_int_t
ngx_queues_api_pubsub_page_after(ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind, ngx_str_t *value,
    ngx_str_t *after)
{
    size_t                   len;
    ngx_str_t                context;
    ngx_uint_t               i;
    ngx_queues_conf_push_t  *keys;

    ngx_str_null(after);

    if (value->len == 0) {
        return NGX_OK;
    }

    len = ngx_queues_base_base64url_parsed_length(value->len);

    if (len <= NGX_QUEUES_BASE_SEAL_OVERHEAD
        || len > NGX_QUEUES_BASE_SEAL_OVERHEAD
                 + NGX_QUEUES_BASE_RESOURCE_ID_MAX)
    {
        goto invalid;
    }

    after->len = len - NGX_QUEUES_BASE_SEAL_OVERHEAD;

    after->data = ngx_queues_api_alloc(api, after->len);
    if (after->data == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_api_pubsub_page_context(api, kind, &context) != NGX_OK) {
        return NGX_ERROR;
    }

    keys = &api->qmcf->push;

    for (i = 0; i < keys->nseal_keys; i++) {
        if (ngx_queues_base_seal_open(keys->seal_keys[i], &context, value,
                                      after->data, after->len)
            == NGX_OK)
        {
            return NGX_OK;
        }
    }

invalid:

    ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, NULL,
                         "You have passed an invalid argument to the service "
                         "(argument=page_token): it must be the nextPageToken "
                         "of a previous response.");

    return NGX_ERROR;
}


static ngx_int_t
ngx_queues_api_pubsub_write_token(ngx_queues_json_t *out, ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind, ngx_str_t *last)
{
    u_char     *p;
    ngx_str_t   context;

    if (ngx_queues_api_pubsub_page_context(api, kind, &context) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_open_string(out, "nextPageToken");

    p = ngx_queues_json_reserve(out, ngx_queues_base_seal_length(last->len));
    if (p == NULL) {
        ngx_queues_api_no_memory(api);
        return NGX_ERROR;
    }

    p = ngx_queues_base_seal(api->qmcf->push.seal_keys[0], &context, last, p);
    if (p == NULL) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                             "Could not create a page token.");
        return NGX_ERROR;
    }

    out->pos = p;
    ngx_queues_json_close_string(out);

    return NGX_OK;
}


/*
 * Resources that the principal may not list are skipped.  A page can then be
 * short or empty, and still have a token.
 */

static void
ngx_queues_api_pubsub_listed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_pubsub_page_t *page = result->reply;

    u_char                              *row;
    ngx_str_t                           *name;
    ngx_uint_t                           i, n;
    ngx_queues_json_t                    out;
    const ngx_queues_api_pubsub_kind_t  *kind;

    kind = ((ngx_queues_api_pubsub_call_t *) api->data)->kind;
    name = NULL;

    ngx_queues_api_json(api, &out, 0);
    ngx_queues_json_object(&out, NULL);

    for (i = 0, n = 0; i < page->rows.nelts; i++) {
        row = (u_char *) page->rows.elts + i * kind->row_size;
        name = (ngx_str_t *) (row + kind->name_offset);

        if (api->ref.len == 0 && !ngx_queues_api_permits(api, NULL, name)) {
            continue;
        }

        if (n++ == 0) {
            ngx_queues_json_array(&out, kind->plural);
        }

        kind->write(&out, api, row);
    }

    if (n) {
        ngx_queues_json_end_array(&out);
    }

    if (page->more && name
        && ngx_queues_api_pubsub_write_token(&out, api, kind, name) != NGX_OK)
    {
        return;
    }

    ngx_queues_json_end_object(&out);

    (void) ngx_queues_api_respond(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_pubsub_list(ngx_queues_api_t *api,
    const ngx_queues_api_pubsub_kind_t *kind)
{
    ngx_str_t                      values[NGX_QUEUES_API_PUBSUB_NPARAMS];
    ngx_str_t                      odd, *size, *token;
    ngx_queues_pubsub_list_args_t  args = { .topic = api->queue };

    /* other parameters and a malformed query are ignored */

    if (ngx_queues_api_query_read(api, ngx_queues_api_pubsub_params,
                                  NGX_QUEUES_API_PUBSUB_NPARAMS, values, &odd)
        == NGX_ERROR)
    {
        return;
    }

    size = &values[NGX_QUEUES_API_PUBSUB_SIZE];
    size += (size->len == 0);

    token = &values[NGX_QUEUES_API_PUBSUB_TOKEN];
    token += (token->len == 0);

    if (!ngx_queues_api_pubsub_call(api, kind,
                                    sizeof(ngx_queues_api_pubsub_call_t))
        || ngx_queues_api_pubsub_page_size(api, size, &args.limit) != NGX_OK
        || ngx_queues_api_pubsub_page_after(api, kind, token, &args.after)
           != NGX_OK)
    {
        return;
    }

    api->reply = ngx_queues_api_pubsub_listed;

    ngx_queues_api_started(api,
        ngx_queues_store_invoke(kind->list, &api->root, &args,
                                ngx_queues_api_done, api));
}
