
/* "set_header=" of queues_enqueue: headers that the client cannot choose. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/message/ngx_queues_base_reply.h"


#define NGX_QUEUES_API_SET_HEADER_MAX  8192     /* bytes of a value */


static ngx_uint_t
ngx_queues_api_set_header_is_valid(ngx_str_t *value)
{
    return value->len <= NGX_QUEUES_API_SET_HEADER_MAX
           && ngx_queues_base_reply_is_value(value);
}


const char *
ngx_queues_api_set_header_parse(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_api_enqueue_t *enqueue = conf;

    ngx_str_t                     spelling, name, text;
    const char                   *fix;
    ngx_queues_api_set_header_t  *header;

    text = *value;

    if (ngx_queues_base_word(&text, ':', &spelling) != NGX_OK
        || spelling.len == value->len)
    {
        return "write set_header=NAME:VALUE, or set_header=NAME: to remove the "
               "header";
    }

    fix = ngx_queues_api_header_name(cf, &spelling, &name);
    if (fix) {
        return fix;
    }

    ngx_queues_base_trim(&text, " \t");

    if (!ngx_queues_api_set_header_is_valid(&text)) {
        return "specify a value of at most 8192 bytes, with no control "
               "characters";
    }

    if (ngx_queues_api_set_header_replaces(enqueue, &name)) {
        return "another \"set_header=\" has this name; remove one";
    }

    if (text.len && ngx_queues_names_add(&enqueue->headers, &name) != NGX_OK) {
        return NGX_CONF_ERROR;
    }

    header = ngx_array_push(&enqueue->set_headers);
    if (header == NULL) {
        return NGX_CONF_ERROR;
    }

    header->name = name;
    header->spelling = spelling;

    return ngx_queues_param_complex(cf, param, &text, &header->value);
}


/* CGI and many frameworks read X_User and X.User as X-User */

static ngx_uint_t
ngx_queues_api_set_header_is_alike(ngx_str_t *one, ngx_str_t *other)
{
    size_t  i;

    if (one->len != other->len) {
        return 0;
    }

    for (i = 0; i < one->len; i++) {
        if (ngx_tolower(one->data[i]) != ngx_tolower(other->data[i])
            && (ngx_queues_base_is_alnum(one->data[i])
                || ngx_queues_base_is_alnum(other->data[i])))
        {
            return 0;
        }
    }

    return 1;
}


ngx_queues_api_set_header_t *
ngx_queues_api_set_header_replaces(ngx_queues_api_enqueue_t *conf,
    ngx_str_t *name)
{
    ngx_queues_api_set_header_t *headers = conf->set_headers.elts;

    ngx_uint_t  i;

    for (i = 0; i < conf->set_headers.nelts; i++) {
        if (ngx_queues_api_set_header_is_alike(&headers[i].name, name)) {
            return &headers[i];
        }
    }

    return NULL;
}


static ngx_array_t *
ngx_queues_api_set_header_proxy_lines(ngx_conf_t *cf, void **block)
{
    ngx_array_t  **lines;

    lines = ngx_queues_conf_proxy_setting(cf, block, "proxy_set_header",
                                          ngx_conf_set_keyval_slot);

    return lines ? *lines : NULL;
}


ngx_int_t
ngx_queues_api_set_header_check(ngx_conf_t *cf, ngx_queues_api_enqueue_t *enqueue)
{
    ngx_queues_conf_loc_t *qlcf = enqueue->qlcf;

    ngx_uint_t     i;
    ngx_array_t   *lines;
    ngx_keyval_t  *line;

    lines = ngx_queues_api_set_header_proxy_lines(cf, qlcf->block);

    /* inherited lines are usually the target's too */

    if (lines == NULL
        || lines == ngx_queues_api_set_header_proxy_lines(cf, qlcf->outer_block))
    {
        return NGX_OK;
    }

    for (i = 0, line = lines->elts; i < lines->nelts; i++, line++) {
        if (!ngx_queues_api_set_header_replaces(enqueue, &line->key)) {
            ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                          "\"proxy_set_header %V\" does not apply to the "
                          "requests that \"queues_enqueue %V\" stores: move "
                          "it to the push target or, if it needs a variable of "
                          "this location, use \"set_header=NAME:VALUE\"; if an "
                          "\"if\" block needs it, move it to \"server\"",
                          &line->key, &enqueue->address.path);
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_set_header_copy_others(ngx_http_request_t *r,
    ngx_queues_api_enqueue_t *conf, ngx_list_t *headers)
{
    ngx_str_t         name;
    ngx_uint_t        i;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *header, *copy;

    for (part = &r->headers_in.headers.part; part; part = part->next) {
        for (i = 0, header = part->elts; i < part->nelts; i++, header++) {
            name.len = header->key.len;
            name.data = header->lowcase_key;

            if (ngx_queues_api_set_header_replaces(conf, &name)) {
                continue;
            }

            copy = ngx_list_push(headers);
            if (copy == NULL) {
                return NGX_ERROR;
            }

            *copy = *header;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_set_headers(ngx_http_request_t *r, ngx_queues_api_enqueue_t *conf,
    ngx_list_t **headers, ngx_str_t **invalid)
{
    ngx_queues_api_set_header_t *set = conf->set_headers.elts;

    ngx_str_t         value;
    ngx_uint_t        i;
    ngx_table_elt_t  *header;

    if (conf->set_headers.nelts == 0) {
        *headers = &r->headers_in.headers;
        return NGX_OK;
    }

    *headers = ngx_list_create(r->pool, r->headers_in.headers.nalloc,
                               sizeof(ngx_table_elt_t));

    if (*headers == NULL
        || ngx_queues_api_set_header_copy_others(r, conf, *headers) != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0; i < conf->set_headers.nelts; i++, set++) {
        if (ngx_http_complex_value(r, set->value, &value) != NGX_OK) {
            return NGX_ERROR;
        }

        if (!ngx_queues_api_set_header_is_valid(&value)) {
            *invalid = &set->spelling;
            return NGX_DECLINED;
        }

        if (value.len == 0) {
            continue;
        }

        header = ngx_list_push(*headers);
        if (header == NULL) {
            return NGX_ERROR;
        }

        /* other modules expect a null byte after a header's value */

        *header = (ngx_table_elt_t) {
            .hash = ngx_hash_key(set->name.data, set->name.len),
            .key = set->spelling,
            .lowcase_key = set->name.data,
            .value = { value.len, ngx_pcalloc(r->pool, value.len + 1) }
        };

        if (header->value.data == NULL) {
            return NGX_ERROR;
        }

        ngx_memcpy(header->value.data, value.data, value.len);
    }

    return NGX_OK;
}
