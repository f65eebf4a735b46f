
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


/* application/json, with no parameter but charset=utf-8 (RFC 9110, 8.3.1) */

ngx_uint_t
ngx_queues_api_json_type(ngx_str_t *type)
{
    u_char  *p, *last;

    static ngx_str_t  json = ngx_string("application/json");
    static ngx_str_t  charset = ngx_string("charset=");
    static ngx_str_t  utf8 = ngx_string("utf-8");

    p = type->data;
    last = p + type->len;

    if (type->len == json.len && ngx_memcmp(p, json.data, json.len) == 0) {
        return 1;
    }

    if (type->len < json.len
        || ngx_strncasecmp(p, json.data, json.len) != 0)
    {
        return 0;
    }

    p += json.len;

    while (p < last && (*p == ' ' || *p == '\t')) { p++; }

    if (p == last) {
        return 1;
    }

    if (*p++ != ';') {
        return 0;
    }

    while (p < last && (*p == ' ' || *p == '\t')) { p++; }

    if (p == last) {
        return 1;
    }

    if ((size_t) (last - p) < charset.len
        || ngx_strncasecmp(p, charset.data, charset.len) != 0)
    {
        return 0;
    }

    p += charset.len;

    while (last > p && (last[-1] == ' ' || last[-1] == '\t')) { last--; }

    if (last - p == (ssize_t) utf8.len + 2 && *p == '"' && last[-1] == '"') {
        p++;
        last--;
    }

    return last - p == (ssize_t) utf8.len
           && ngx_strncasecmp(p, utf8.data, utf8.len) == 0;
}
