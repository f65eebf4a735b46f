
/*
 * Reading HTTP headers.
 */

#include "ngx_queues_api_site.h"
#include "../../base/message/ngx_queues_base_request.h"


/* "proxy" would become HTTP_PROXY in a CGI program */

const ngx_str_t  ngx_queues_api_connection_headers[] = {
    ngx_string("accept-encoding"), ngx_string("connection"),
    ngx_string("content-length"), ngx_string("expect"), ngx_string("host"),
    ngx_string("keep-alive"), ngx_string("proxy"),
    ngx_string("proxy-connection"), ngx_string("te"), ngx_string("trailer"),
    ngx_string("transfer-encoding"), ngx_string("upgrade"), ngx_null_string
};


ngx_uint_t
ngx_queues_api_connection_header(ngx_str_t *name)
{
    const ngx_str_t  *header;

    for (header = ngx_queues_api_connection_headers; header->len; header++) {
        if (ngx_queues_same_name(header, name)) {
            return 1;
        }
    }

    return 0;
}


const char *
ngx_queues_api_header_name(ngx_conf_t *cf, ngx_str_t *spelling, ngx_str_t *name)
{
    if (ngx_queues_base_name_check(spelling, NGX_QUEUES_BASE_HEADER_NAME_MAX)
        != NGX_OK)
    {
        return "a header name has 1 to 100 letters, digits, \"-\" or \"_\"";
    }

    name->len = spelling->len;

    name->data = ngx_pnalloc(cf->pool, name->len);
    if (name->data == NULL) {
        return NGX_CONF_ERROR;
    }

    ngx_strlow(name->data, spelling->data, name->len);

    return ngx_queues_api_connection_header(name)
           ? "this header is reserved for the delivery" : NULL;
}


/* a header value may have any bytes, so it is read as Latin-1 */

void
ngx_queues_api_header_latin1(ngx_queues_json_t *out, ngx_str_t *value)
{
    u_char  *p, *plain, *last, escape[] = "\\u00XX";

    plain = value->data;

    for (p = plain, last = p + value->len; p < last; p++) {

        if (*p < ' ' || *p > '~' || *p == '"' || *p == '\\') {
            (void) ngx_hex_dump(&escape[4], p, 1);

            ngx_queues_json_append(out, plain, p - plain);
            ngx_queues_json_append(out, escape, sizeof(escape) - 1);
            plain = p + 1;
        }
    }

    ngx_queues_json_append(out, plain, last - plain);
}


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
