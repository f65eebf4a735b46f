
/* Pages of the Pub/Sub API's lists. */

#include "ngx_queues_api_pubsub_resource.h"
#include "../../base/crypto/ngx_queues_base_seal.h"


#define NGX_QUEUES_API_PUBSUB_PAGE      100
#define NGX_QUEUES_API_PUBSUB_PAGE_MAX  1000


/* of the query, which has fields in both spellings, too */
static const ngx_str_t  ngx_queues_api_pubsub_params[] = {
    ngx_string("pageSize"),
    ngx_string("page_size"),
    ngx_string("pageToken"),
    ngx_string("page_token")
};


/* binds a token to its list and project */

static ngx_int_t
ngx_queues_api_pubsub_page_context(ngx_queues_api_t *api, ngx_str_t *context)
{
    const char *plural = ngx_queues_api_pubsub_kind(api)->plural;

    context->len = sizeof("pubsub   ") - 1 + ngx_strlen(plural)
                   + api->project.len + api->queue.len;

    context->data = ngx_queues_api_alloc(api, context->len);
    if (context->data == NULL) {
        return NGX_ERROR;
    }

    ngx_sprintf(context->data, "pubsub %s %V %V", plural, &api->project,
                &api->queue);

    return NGX_OK;
}


/*
 * A token is the name of the last one of the page before, so that it holds
 * while others come and go.  The principal may not know that one, so it is
 * sealed, for its list.
 */

static ngx_int_t
ngx_queues_api_pubsub_page_after(ngx_queues_api_t *api, ngx_str_t *value,
    ngx_str_t *after)
{
    size_t                   len;
    ngx_str_t                context;
    ngx_uint_t               i;
    ngx_queues_conf_push_t  *keys;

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

    if (after->data == NULL
        || ngx_queues_api_pubsub_page_context(api, &context) != NGX_OK)
    {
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

    return ngx_queues_api_invalid(api, "You have passed an invalid argument to "
                                  "the service (argument=page_token): it must "
                                  "be the nextPageToken of a previous "
                                  "response.");
}


static ngx_int_t
ngx_queues_api_pubsub_write_token(ngx_queues_json_t *out, ngx_queues_api_t *api,
    ngx_str_t *last)
{
    u_char     *p;
    ngx_str_t   context;

    if (ngx_queues_api_pubsub_page_context(api, &context) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_open_string(out, "nextPageToken");

    p = ngx_queues_json_reserve(out, ngx_queues_base_seal_length(last->len));
    if (p == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    p = ngx_queues_base_seal(api->qmcf->push.seal_keys[0], &context, last, p);
    if (p == NULL) {
        return ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                                    "Could not create a page token.");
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

    kind = ngx_queues_api_pubsub_kind(api);
    name = NULL;

    ngx_queues_api_begin(api, &out, 0);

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
        && ngx_queues_api_pubsub_write_token(&out, api, name) != NGX_OK)
    {
        return;
    }

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_pubsub_list(ngx_queues_api_t *api)
{
    ngx_str_t                      odd, values[4], *size, *token;
    ngx_queues_pubsub_list_args_t  args = { .topic = api->queue };

    /* other parameters and a malformed query are ignored */

    if (ngx_queues_api_query_read(api, ngx_queues_api_pubsub_params, 4, values,
                                  &odd)
        == NGX_ERROR)
    {
        return;
    }

    size = values[0].len ? &values[0] : &values[1];
    token = values[2].len ? &values[2] : &values[3];

    if (size->len && ngx_queues_base_decimal_parse(size, &args.limit) != NGX_OK)
    {
        ngx_queues_api_invalid(api, "You have passed an invalid argument to "
                               "the service (argument=page_size): it must be a "
                               "non-negative integer.");
        return;
    }

    args.limit = args.limit
                 ? ngx_min(args.limit, NGX_QUEUES_API_PUBSUB_PAGE_MAX)
                 : NGX_QUEUES_API_PUBSUB_PAGE;

    if (ngx_queues_api_pubsub_page_after(api, token, &args.after) != NGX_OK) {
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_pubsub_listed,
        ngx_queues_store_invoke(ngx_queues_api_pubsub_kind(api)->list,
                                &api->root, &args, ngx_queues_api_done, api));
}
