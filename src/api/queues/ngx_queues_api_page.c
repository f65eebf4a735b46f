
#include "ngx_queues_api_queues.h"
#include "../../base/text/ngx_queues_base_bytes.h"

#include <openssl/evp.h>


#define NGX_QUEUES_API_PAGE          50


static const ngx_str_t  ngx_queues_api_page_names[] = {
    NGX_QUEUES_API_PAGE_NAMES
};


static ngx_int_t
ngx_queues_api_page_mark(ngx_queues_api_t *api, const char *kind,
    ngx_queues_base_handle_t *handle)
{
    u_char     hash[EVP_MAX_MD_SIZE];
    ngx_str_t  text;

    if (ngx_queues_format(api->op->pool, &text, "%V%s", &api->project, kind)
        != NGX_OK
        || EVP_Digest(text.data, text.len, hash, NULL, EVP_sha256(), NULL) != 1)
    {
        return NGX_ERROR;
    }

    handle->generation = ngx_queues_base_bytes_read(hash, 6);
    handle->token = ngx_queues_base_bytes_read(hash + 6, 5);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_page(ngx_queues_api_t *api, const char *kind,
    ngx_str_t *values, ngx_uint_t *size, ngx_str_t *after)
{
    u_char                    *buf;
    ngx_uint_t                 i;
    ngx_queues_base_handle_t   handle, mark;

    *size = NGX_QUEUES_API_PAGE;
    ngx_str_null(after);

    if (ngx_queues_api_query_integer(api, &values[0],
                                     &ngx_queues_api_page_names[0], 1,
                                     NGX_QUEUES_API_PAGE_MAX, size)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (values[1].data == NULL) {
        return NGX_OK;
    }

    buf = ngx_queues_api_alloc(api, NGX_QUEUES_BASE_HANDLE_MAX);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_api_page_mark(api, kind, &mark) != NGX_OK) {
        return ngx_queues_api_no_memory(api);
    }

    for (i = 0; i < api->qmcf->nhandle_keys; i++) {
        if (ngx_queues_base_handle_parse(api->qmcf->handle_keys[i], &values[1],
                                         &handle, buf)
            == NGX_OK
            && handle.queue == 0
            && handle.generation == mark.generation
            && handle.token == mark.token)
        {
            *after = handle.project;
            return NGX_OK;
        }
    }

    return ngx_queues_api_invalid_input(api, "query parameter",
                                 &ngx_queues_api_page_names[1],
                                 "must be the nextPageToken of a previous "
                                 "response");
}


/*
 * A token holds the sort key of the page's last item, so it stays valid while
 * others come and go.  The principal may not know that item, so the token is
 * encrypted, as a handle of no queue with the key in the project's place.  It
 * is marked with its project and list: in a project where the principal can
 * create queues, their order would reveal the key.
 */

void
ngx_queues_api_page_respond(ngx_queues_api_t *api, const char *kind,
    ngx_queues_json_t *out, ngx_str_t *last)
{
    u_char                    *end, token[NGX_QUEUES_BASE_HANDLE_TEXT_MAX];
    ngx_queues_base_handle_t   handle = { .queue = 0 };

    ngx_queues_json_end_array(out);

    if (last) {
        handle.project = *last;

        end = (ngx_queues_api_page_mark(api, kind, &handle) == NGX_OK)
              ? ngx_queues_base_handle_print(api->qmcf->handle_keys[0], &handle,
                                             token)
              : NULL;

        if (end == NULL) {
            ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                                 "Could not create a page token.");
            return;
        }

        ngx_queues_json_printed(out, "nextPageToken", token, end);

    } else {
        ngx_queues_json_null(out, "nextPageToken");
    }

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, out);
}
