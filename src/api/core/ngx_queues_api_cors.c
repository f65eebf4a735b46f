
#include "ngx_queues_api_site.h"


typedef struct {
    ngx_str_t   name;
    ngx_str_t   value;
    ngx_uint_t  list;
} ngx_queues_api_cors_header_t;


static ngx_int_t ngx_queues_api_cors_merge_header(ngx_http_request_t *r,
    ngx_table_elt_t *own, ngx_uint_t list);
static ngx_uint_t ngx_queues_api_cors_listed(ngx_str_t *list, ngx_str_t *item);


/* the first is for every response, the others are for preflights */

static ngx_queues_api_cors_header_t  ngx_queues_api_cors_headers[] = {
    { ngx_string("Access-Control-Allow-Origin"), ngx_string("*"), 0 },
    { ngx_string("Access-Control-Allow-Methods"), ngx_string("POST"), 1 },
    { ngx_string("Access-Control-Allow-Headers"),
      ngx_string("content-type"), 1 },
    { ngx_string("Access-Control-Max-Age"), ngx_string("86400"), 0 },
    { ngx_null_string, ngx_null_string, 0 }
};


ngx_int_t
ngx_queues_api_cors(ngx_http_request_t *r)
{
    ngx_queues_api_cors_header_t *cors = ngx_queues_api_cors_headers;

    return ngx_queues_http_add_header(r, (char *) cors->name.data,
                                      &cors->value);
}


ngx_int_t
ngx_queues_api_cors_preflight(ngx_http_request_t *r)
{
    ngx_queues_api_cors_header_t  *cors;

    for (cors = &ngx_queues_api_cors_headers[1]; cors->name.len; cors++) {
        if (ngx_queues_http_add_header(r, (char *) cors->name.data,
                                       &cors->value)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* the module's own headers are recognized by the address of their name */

ngx_int_t
ngx_queues_api_cors_merge(ngx_http_request_t *r)
{
    ngx_uint_t                     i;
    ngx_list_part_t               *part;
    ngx_table_elt_t               *header;
    ngx_queues_api_cors_header_t  *cors;

    for (part = &r->headers_out.headers.part; part; part = part->next) {
        header = part->elts;

        for (i = 0; i < part->nelts; i++, header++) {
            for (cors = ngx_queues_api_cors_headers; cors->name.len; cors++) {

                if (header->hash
                    && header->key.data == cors->name.data
                    && ngx_queues_api_cors_merge_header(r, header, cors->list)
                       != NGX_OK)
                {
                    return NGX_ERROR;
                }
            }
        }
    }

    return NGX_OK;
}


/* the site's value wins, but a list keeps what the receipt routes need */

static ngx_int_t
ngx_queues_api_cors_merge_header(ngx_http_request_t *r, ngx_table_elt_t *own,
    ngx_uint_t list)
{
    ngx_table_elt_t  *site;

    site = ngx_queues_api_last_header(&r->headers_out.headers, &own->key);

    if (site == own) {
        return NGX_OK;
    }

    own->hash = 0;

    if (!list || ngx_queues_api_cors_listed(&site->value, &own->value)) {
        return NGX_OK;
    }

    return ngx_queues_format(r->pool, &site->value, "%V, %V", &site->value,
                             &own->value);
}


static ngx_uint_t
ngx_queues_api_cors_listed(ngx_str_t *list, ngx_str_t *item)
{
    size_t  i, start;

    start = 0;

    for (i = 0; i <= list->len; i++) {

        if (i < list->len && list->data[i] != ',' && list->data[i] != ' ') {
            continue;
        }

        if (i - start == item->len
            && ngx_strncasecmp(&list->data[start], item->data, item->len) == 0)
        {
            return 1;
        }

        start = i + 1;
    }

    return 0;
}
