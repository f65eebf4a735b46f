
/*
 * Reading HTTP headers.
 */

#include "ngx_queues_api_site.h"


ngx_table_elt_t *
ngx_queues_api_last_header(ngx_list_t *headers, ngx_str_t *name)
{
    ngx_uint_t        i;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *header, *last;

    last = NULL;

    for (part = &headers->part; part; part = part->next) {
        header = part->elts;

        for (i = 0; i < part->nelts; i++) {
            if (header[i].hash
                && header[i].key.len == name->len
                && ngx_strncasecmp(header[i].key.data, name->data, name->len)
                   == 0)
            {
                last = &header[i];
            }
        }
    }

    return last;
}


ngx_int_t
ngx_queues_api_single_header(void *data, const ngx_str_t *name,
    ngx_str_t *value)
{
    ngx_http_request_t *r = data;

    ngx_uint_t        i, found;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *header;

    found = 0;

    for (part = &r->headers_in.headers.part; part; part = part->next) {
        for (i = 0, header = part->elts; i < part->nelts; i++, header++) {

            if (header->key.len == name->len
                && ngx_memcmp(header->lowcase_key, name->data, name->len) == 0)
            {
                *value = header->value;
                found++;
            }
        }
    }

    return found > 1 ? NGX_ERROR : NGX_OK;
}


/* Removes spaces and tabs, then the word if it follows; returns 1 if it did. */

static ngx_uint_t
ngx_queues_api_skip_word(ngx_str_t *text, const char *word)
{
    size_t len = ngx_strlen(word);

    while (text->len && (text->data[0] == ' ' || text->data[0] == '\t')) {
        text->data++;
        text->len--;
    }

    if (text->len < len
        || ngx_strncasecmp(text->data, (u_char *) word, len) != 0)
    {
        return 0;
    }

    text->data += len;
    text->len -= len;

    return 1;
}


/* application/json, with no parameter but charset=utf-8 (RFC 9110, 8.3.1) */

ngx_uint_t
ngx_queues_api_json_type(ngx_str_t *type)
{
    ngx_str_t rest = *type;

    if (ngx_queues_text_is(type, "application/json")) {
        return 1;
    }

    if (type->len == 0 || type->data[0] <= ' '
        || !ngx_queues_api_skip_word(&rest, "application/json"))
    {
        return 0;
    }

    if (ngx_queues_api_skip_word(&rest, ";")
        && (ngx_queues_api_skip_word(&rest, "charset=utf-8")
            || ngx_queues_api_skip_word(&rest, "charset=\"utf-8\"")))
    {
        (void) ngx_queues_api_skip_word(&rest, "");    /* trailing spaces */
    }

    return rest.len == 0;
}
