
#include "ngx_queues_api.h"


static ngx_uint_t ngx_queues_api_query_find(const ngx_str_t *names,
    ngx_uint_t n, ngx_str_t *name);
static void ngx_queues_api_query_reject(ngx_queues_api_t *api,
    const ngx_str_t *names, ngx_uint_t n, ngx_str_t *name);


ngx_int_t
ngx_queues_api_query_read(ngx_queues_api_t *api, const ngx_str_t *names,
    ngx_uint_t n, ngx_str_t *values, ngx_str_t *odd)
{
    u_char                   *buf;
    ngx_int_t                 rc;
    ngx_str_t                 name, value, *args;
    ngx_uint_t                i;
    ngx_queues_base_query_t   query;

    ngx_memzero(values, n * sizeof(ngx_str_t));
    ngx_str_null(odd);

    args = &api->op->request->args;

    buf = ngx_queues_api_alloc(api, args->len + 1);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_base_query_open(&query, args, api->surface->controls, buf);

    while ((rc = ngx_queues_base_query_next(&query, &name, &value))
           == NGX_OK)
    {
        i = ngx_queues_api_query_find(names, n, &name);

        if (i < n && values[i].data == NULL) {
            values[i] = value;

        } else if (odd->data == NULL) {
            *odd = name;
        }
    }

    return rc == NGX_ERROR ? NGX_DECLINED : NGX_OK;
}


ngx_int_t
ngx_queues_api_query(ngx_queues_api_t *api, const ngx_str_t *names,
    ngx_uint_t n, ngx_str_t *values)
{
    ngx_int_t  rc;
    ngx_str_t  odd;

    rc = ngx_queues_api_query_read(api, names, n, values, &odd);

    if (rc == NGX_ERROR) {
        return NGX_ERROR;
    }

    if (odd.data) {
        ngx_queues_api_query_reject(api, names, n, &odd);
        return NGX_ERROR;
    }

    if (rc != NGX_OK) {
        return ngx_queues_api_invalid(api,
                               "The query string must be percent-encoded UTF-8 "
                               "without control characters.");
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_query_integer(ngx_queues_api_t *api, ngx_str_t *value,
    const ngx_str_t *name, ngx_uint_t min, ngx_uint_t max, ngx_uint_t *n)
{
    uint64_t  number;

    if (value->data == NULL) {
        return NGX_OK;
    }

    if (ngx_queues_base_decimal_parse(value, &number) == NGX_OK
        && number >= min && number <= max)
    {
        *n = (ngx_uint_t) number;
        return NGX_OK;
    }

    return ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, name,
                         "The query parameter \"%V\" must be an integer from "
                         "%ui to %ui.", name, min, max);
}


ngx_int_t
ngx_queues_api_query_option(ngx_queues_api_t *api, const ngx_str_t *name,
    int64_t min, int64_t max, int64_t *n)
{
    ngx_str_t   rest, value, found;
    ngx_uint_t  number, is_repeated;

    rest = api->op->request->args;
    number = 0;
    is_repeated = 0;

    while (ngx_queues_base_word(&rest, '&', &value) == NGX_OK) {

        if (ngx_queues_base_word(&value, '=', &found) != NGX_OK
            || found.len != name->len
            || ngx_strncasecmp(found.data, name->data, name->len) != 0)
        {
            continue;
        }

        if (is_repeated) {
            return ngx_queues_api_invalid_input(api, "query parameter", name,
                                                "must be sent only once");
        }

        if (ngx_queues_api_query_integer(api, &value, name, (ngx_uint_t) min,
                                         (ngx_uint_t) max, &number)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        *n = (int64_t) number;
        is_repeated = 1;
    }

    return NGX_OK;
}


static ngx_uint_t
ngx_queues_api_query_find(const ngx_str_t *names, ngx_uint_t n, ngx_str_t *name)
{
    ngx_uint_t  i;

    for (i = 0; i < n; i++) {
        if (ngx_queues_same_name(name, &names[i])) {
            break;
        }
    }

    return i;
}


static void
ngx_queues_api_query_reject(ngx_queues_api_t *api, const ngx_str_t *names,
    ngx_uint_t n, ngx_str_t *name)
{
    u_char     buf[NGX_QUEUES_API_MESSAGE_MAX];
    ngx_str_t  allowed;

    allowed = ngx_queues_api_join(buf, names, n);

    if (ngx_queues_api_query_find(names, n, name) < n) {
        ngx_queues_api_invalid(api,
                               "Duplicate query parameter \"%V\". Allowed once "
                               "each: %V.", name, &allowed);

    } else if (name->len > NGX_QUEUES_API_FIELD_MAX) {
        ngx_queues_api_invalid(api,
                               "Unknown query parameter with a name of %uz "
                               "bytes. Allowed: %V.", name->len, &allowed);

    } else {
        ngx_queues_api_invalid(api,
                               "Unknown query parameter \"%V\". Allowed: %V.",
                               name, &allowed);
    }
}
