
/*
 * The values that directives and the SQS API can give "ezgh." attributes.
 * A delivery with "unwrap" trusts them, so an import accepts no others.
 */

#include "ngx_queues_api_messages.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/message/ngx_queues_base_request.h"
#include "../../base/text/ngx_queues_base_moment.h"
#include "../../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_API_IMPORT_REASON_MAX  2048


typedef struct {
    ngx_str_t     name;
    ngx_uint_t  (*valid)(ngx_http_request_t *r, ngx_str_t *value);
    const char   *rule;
    const char   *choices[3];               /* instead of valid */
} ngx_queues_api_import_rule_t;


/* in UTF-8, a character above U+00FF starts with a byte above 0xc3 */

static ngx_uint_t
ngx_queues_api_import_is_line(ngx_str_t *value, const char *forbidden)
{
    size_t  i;

    for (i = 0; i < value->len; i++) {
        if (value->data[i] > 0xc3 || ngx_strchr(forbidden, value->data[i])) {
            return 0;
        }
    }

    return 1;
}


/* nginx's own parser decides; it reads the NUL after the value */

ngx_uint_t
ngx_queues_api_is_uri(ngx_connection_t *c, ngx_pool_t *pool, ngx_str_t *value,
    ngx_uint_t merge_slashes)
{
    ngx_http_request_t  parsed = {
        .connection = c,
        .uri_start = value->data,
        .uri_end = value->data + value->len
    };

    if (value->len == 0 || !ngx_queues_api_import_is_line(value, "")
        || ngx_http_parse_uri(&parsed) != NGX_OK)
    {
        return 0;
    }

    parsed.uri.data = ngx_pnalloc(pool, value->len + 1);

    return parsed.uri.data
           && ngx_http_parse_complex_uri(&parsed, merge_slashes) == NGX_OK;
}


static ngx_uint_t
ngx_queues_api_import_is_uri(ngx_http_request_t *r, ngx_str_t *value)
{
    ngx_http_core_srv_conf_t  *cscf;

    cscf = ngx_http_get_module_srv_conf(r, ngx_http_core_module);

    return ngx_queues_api_is_uri(r->connection, r->pool, value,
                                 cscf->merge_slashes);
}


static ngx_uint_t
ngx_queues_api_import_is_host(ngx_http_request_t *r, ngx_str_t *value)
{
    size_t  i;

    for (i = 0; i < value->len; i++) {
        if (value->data[i] <= ' ') {
            return 0;
        }
    }

    return ngx_queues_api_import_is_line(value, "/\x7f")
           && ngx_strstr(value->data, "..") == NULL
           && ngx_queues_base_host_length(value) > 0;
}


static ngx_uint_t
ngx_queues_api_import_is_port(ngx_http_request_t *r, ngx_str_t *value)
{
    ngx_int_t  port;

    port = ngx_atoi(value->data, value->len);

    return port >= 1 && port <= 65535 && value->data[0] != '0';
}


static ngx_uint_t
ngx_queues_api_import_is_address(ngx_http_request_t *r, ngx_str_t *value)
{
    ngx_addr_t  address;

    return ngx_queues_text_is(value, "unix:")
           || ngx_parse_addr(r->pool, &address, value->data, value->len)
              == NGX_OK;
}


static ngx_uint_t
ngx_queues_api_import_is_id(ngx_http_request_t *r, ngx_str_t *value)
{
    return ngx_queues_api_printable(value, NGX_QUEUES_API_ID_MAX);
}


static ngx_uint_t
ngx_queues_api_import_is_priority(ngx_http_request_t *r, ngx_str_t *value)
{
    return value->len == 1 && ngx_atoi(value->data, 1) > 0;
}


static ngx_uint_t
ngx_queues_api_import_is_trace(ngx_http_request_t *r, ngx_str_t *value)
{
    return value->len && value->len <= NGX_QUEUES_API_ATTRIBUTE_VALUE
           && ngx_queues_base_utf8_xml_length(value) == value->len;
}


static ngx_uint_t
ngx_queues_api_import_is_reason(ngx_http_request_t *r, ngx_str_t *value)
{
    return value->len <= NGX_QUEUES_API_IMPORT_REASON_MAX;
}


static ngx_uint_t
ngx_queues_api_import_is_name(ngx_http_request_t *r, ngx_str_t *value)
{
    return ngx_queues_conf_is_name(value);
}


static ngx_uint_t
ngx_queues_api_import_is_time(ngx_http_request_t *r, ngx_str_t *value)
{
    int64_t  ms;

    return value->len == NGX_QUEUES_BASE_TIME_LEN
           && ngx_queues_base_moment_parse_strict(value, &ms) == NGX_OK;
}


static const ngx_queues_api_import_rule_t  ngx_queues_api_import_rules[] = {
    { ngx_string("ezgh.method"), .choices = { "POST", "PUT", "PATCH" },
      .rule = "must be POST, PUT or PATCH" },
    { ngx_string("ezgh.uri"), ngx_queues_api_import_is_uri,
      .rule = "must be a path and query that nginx accepts in a request" },
    { ngx_string("ezgh.host"), ngx_queues_api_import_is_host,
      .rule = "must be a host name, with an optional port" },
    { ngx_string("ezgh.scheme"), .choices = { "http", "https" },
      .rule = "must be http or https" },
    { ngx_string("ezgh.serverPort"), ngx_queues_api_import_is_port,
      .rule = "must be a port from 1 to 65535" },
    { ngx_string("ezgh.remotePort"), ngx_queues_api_import_is_port,
      .rule = "must be a port from 1 to 65535" },
    { ngx_string("ezgh.remoteAddr"), ngx_queues_api_import_is_address,
      .rule = "must be an IP address or \"unix:\"" },
    { ngx_string(NGX_QUEUES_BASE_ENCODING), .choices = { "base64" },
      .rule = "must be base64" },
    { ngx_string(NGX_QUEUES_BASE_DEDUPLICATION), ngx_queues_api_import_is_id,
      .rule = "must be 1 to 128 printable ASCII characters" },
    { ngx_string(NGX_QUEUES_API_GROUP_ATTRIBUTE), ngx_queues_api_import_is_id,
      .rule = "must be 1 to 128 printable ASCII characters" },
    { ngx_string(NGX_QUEUES_API_KEY_ATTRIBUTE), ngx_queues_api_import_is_id,
      .rule = "must be 1 to 128 printable ASCII characters" },
    { ngx_string(NGX_QUEUES_API_PRIORITY_ATTRIBUTE),
      ngx_queues_api_import_is_priority, .rule = "must be a digit from 1 to 9" },
    { ngx_string("ezgh.traceHeader"), ngx_queues_api_import_is_trace,
      .rule = "must be 1 to 1024 bytes of text" },
    { ngx_string("ezgh.deadLetterReason"), ngx_queues_api_import_is_reason,
      .rule = "must be at most 2048 bytes" },
    { ngx_string(NGX_QUEUES_BASE_SCHEDULE), ngx_queues_api_import_is_name,
      .rule = "must be 1 to 64 letters, digits, \"_\" or \"-\"" },
    { ngx_string(NGX_QUEUES_BASE_SCHEDULED_FOR), ngx_queues_api_import_is_time,
      .rule = "must be a time in UTC, such as 2026-10-13T09:00:00Z" },
    { ngx_string(NGX_QUEUES_BASE_REPORT), ngx_queues_api_import_is_name,
      .rule = "must be the id of a subscription" },
    { .rule = NULL }
};


static const char *
ngx_queues_api_import_header_error(ngx_str_t *name, ngx_str_t *value)
{
    size_t  i;

    for (i = 0; i < name->len; i++) {
        if (name->data[i] != ngx_tolower(name->data[i])) {
            break;
        }
    }

    if (i < name->len || !ngx_queues_base_is_header_name(name)) {
        return "must end in a lowercase header name";
    }

    if (ngx_queues_api_connection_header(name)) {
        return "is a header that is reserved for the delivery";
    }

    return ngx_queues_api_import_is_line(value, CRLF)
           ? NULL : "must be Latin-1 text without CR, LF or NUL";
}


const char *
ngx_queues_api_import_value_error(ngx_http_request_t *r, ngx_str_t *name,
    ngx_str_t *value)
{
    ngx_str_t                            header;
    ngx_uint_t                           i;
    const ngx_queues_api_import_rule_t  *rule;

    if (ngx_queues_conf_after(name, NGX_QUEUES_BASE_HEADER, &header)) {
        return ngx_queues_api_import_header_error(&header, value);
    }

    for (rule = ngx_queues_api_import_rules; rule->rule; rule++) {
        if (!ngx_queues_same_name(name, &rule->name)) {
            continue;
        }

        for (i = 0; i < 3 && rule->choices[i]; i++) {
            if (ngx_queues_text_is(value, rule->choices[i])) {
                return NULL;
            }
        }

        return (rule->valid && rule->valid(r, value)) ? NULL : rule->rule;
    }

    return "is not a known \"ezgh.\" attribute";
}
