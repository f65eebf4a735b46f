
/* The "request" parameter: selects the parts of a request that are kept. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_site.h"
#include "../../net/ngx_queues_net_authority.h"


/* grouping the lines by name takes quadratic time */
#define NGX_QUEUES_API_REQUEST_LINES  256

#define NGX_QUEUES_API_REQUEST_BYTES  65536


/* NGX_OK: keep the header; NGX_DECLINED: omit it */

static ngx_int_t
ngx_queues_api_request_selects(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_str_t *name)
{
    const char                   *refused;
    ngx_int_t                     rc;
    ngx_queues_auth_principal_t  *principal;

    if (ngx_queues_same_name(name, &conf->hidden)
        || ngx_queues_api_connection_header(name))
    {
        return NGX_DECLINED;
    }

    if (ngx_queues_text_is(name, "cookie")
        || ngx_queues_text_is(name, "proxy-authorization")
        || ngx_queues_text_is(name, "http2-settings"))
    {
        return ngx_queues_names_have(&conf->headers, name) ? NGX_OK
                                                             : NGX_DECLINED;
    }

    if (!ngx_queues_text_is(name, "authorization")
        || ngx_queues_api_set_header_replaces(conf, name))
    {
        return NGX_OK;
    }

    /*
     * An open location also sees the module's keys and tokens: in a mirrored
     * API request, or as the fallback of a location that has checked them.
     */

    rc = api->principal
         ? NGX_OK
         : ngx_queues_auth_bearer(api->qmcf, api->op->request, api->op->pool, 1,
                                  &principal, &refused);

    if (rc == NGX_ERROR) {
        return NGX_ERROR;
    }

    return rc == NGX_OK ? NGX_DECLINED : NGX_OK;
}


/* fills "lines" with the headers to keep, and sets their number */

static ngx_int_t
ngx_queues_api_request_lines(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_list_t *headers, ngx_table_elt_t **lines,
    ngx_uint_t *n)
{
    size_t            size;
    ngx_int_t         rc;
    ngx_str_t         name;
    ngx_uint_t        i;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *header;

    *n = 0;
    size = api->op->request->main->unparsed_uri.len;

    for (part = &headers->part; part; part = part->next) {
        for (i = 0, header = part->elts; i < part->nelts; i++, header++) {
            name.len = header->key.len;
            name.data = header->lowcase_key;

            rc = ngx_queues_api_request_selects(api, conf, &name);

            if (rc == NGX_ERROR) {
                return NGX_ERROR;
            }

            if (rc == NGX_DECLINED) {
                continue;
            }

            if (!ngx_queues_base_is_header_name(&name)) {
                ngx_queues_api_invalid_input(api, "header", &header->key,
                                             "has a name that HTTP does not "
                                             "allow");
                return NGX_DONE;
            }

            if (*n < NGX_QUEUES_API_REQUEST_LINES) {
                lines[*n] = header;
            }

            (*n)++;
            size += name.len + header->value.len;
        }
    }

    if (*n > NGX_QUEUES_API_REQUEST_LINES
        || size > NGX_QUEUES_API_REQUEST_BYTES)
    {
        ngx_queues_api_error(api, NGX_QUEUES_API_REQUEST_TOO_LARGE, NULL,
                             "The request has %L header lines and %L bytes of "
                             "URI and headers. The limits are 256 lines and "
                             "65536 bytes.", (int64_t) *n, (int64_t) size);
        return NGX_DONE;
    }

    return NGX_OK;
}


static ngx_uint_t
ngx_queues_api_request_repeats(ngx_table_elt_t **lines, ngx_uint_t n,
    ngx_table_elt_t *line)
{
    ngx_uint_t  i;

    for (i = 0; i < n; i++) {
        if (lines[i]->key.len == line->key.len
            && lines[i] != line
            && ngx_memcmp(lines[i]->lowcase_key, line->lowcase_key,
                          line->key.len)
               == 0)
        {
            return 1;
        }
    }

    return 0;
}


/* collects each name once, and records the lines of repeated headers */

static ngx_int_t
ngx_queues_api_request_names(ngx_table_elt_t **lines, ngx_uint_t n,
    ngx_array_t *names, ngx_queues_json_t *out)
{
    u_char      length[NGX_SIZE_T_LEN + 1], *end;
    ngx_str_t   name, *kept;
    ngx_uint_t  i, repeated;

    repeated = 0;

    for (i = 0; i < n; i++) {
        name.len = lines[i]->key.len;
        name.data = lines[i]->lowcase_key;

        if (ngx_queues_api_request_repeats(lines, n, lines[i])) {

            if (repeated++) {
                ngx_queues_json_append(out, ",", 1);

            } else {
                ngx_queues_json_open_string(out, NGX_QUEUES_BASE_HEADER_LINES);
            }

            end = ngx_sprintf(length, ":%uz", lines[i]->value.len);

            ngx_queues_json_append_text(out, &lines[i]->key);
            ngx_queues_json_append(out, length, end - length);

            if (ngx_queues_names_have(names, &name)) {
                continue;
            }
        }

        kept = ngx_array_push(names);
        if (kept == NULL) {
            return NGX_ERROR;
        }

        *kept = name;
    }

    if (repeated) {
        ngx_queues_json_close_string(out);
    }

    return NGX_OK;
}


/* the authority has the port, but a host in the request line overrides it */

static ngx_str_t
ngx_queues_api_request_host(ngx_http_request_t *r)
{
    ngx_str_t  *server, host;

    server = &r->headers_in.server;
    host = ngx_queues_net_authority(r);

    if (host.len
        && ngx_queues_base_host_length(&host) == server->len
        && ngx_strncasecmp(host.data, server->data, server->len) == 0)
    {
        return host;
    }

    return *server;
}


static ngx_str_t
ngx_queues_api_request_port(struct sockaddr *address, u_char *buf)
{
    ngx_str_t  text = { 0, buf };
    in_port_t  port;

    port = ngx_inet_get_port(address);

    if (port) {
        text.len = ngx_queues_base_decimal_print(buf, port) - buf;
    }

    return text;
}


static void
ngx_queues_api_request_parts(ngx_http_request_t *r, ngx_queues_json_t *out)
{
    u_char                                 ports[2][NGX_INT64_LEN];
    ngx_str_t                             *value;
    ngx_connection_t                      *c;
    ngx_queues_base_request_t              request;
    const ngx_queues_base_request_part_t  *part;

    static ngx_str_t  http = ngx_string("http");
    static ngx_str_t  https = ngx_string("https");
    static ngx_str_t  unix_socket = ngx_string("unix:");

    c = r->connection;

    request.method = r->method_name;
    request.uri = r->unparsed_uri;
    request.host = ngx_queues_api_request_host(r);
    request.scheme = c->ssl ? https : http;
    request.server_port = ngx_queues_api_request_port(c->local_sockaddr,
                                                      ports[0]);
    request.remote_port = ngx_queues_api_request_port(c->sockaddr, ports[1]);
    request.remote_addr = c->sockaddr->sa_family == AF_UNIX ? unix_socket
                                                            : c->addr_text;

    for (part = ngx_queues_base_request_parts; part->name.len; part++) {
        value = ngx_queues_base_request_value(&request, part);

        if (value->len == 0) {
            continue;
        }

        ngx_queues_json_open_string(out, (char *) part->name.data);

        /* "POST http://host?query" has no path */

        if (value == &request.uri && value->data[0] != '/') {
            ngx_queues_json_append(out, "/", 1);
        }

        ngx_queues_api_header_latin1(out, value);
        ngx_queues_json_close_string(out);
    }
}


ngx_int_t
ngx_queues_api_enqueue_request(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_list_t *headers, ngx_array_t *names,
    ngx_queues_json_t *out)
{
    ngx_http_request_t *r = api->op->request;

    ngx_int_t         rc;
    ngx_uint_t        n;
    ngx_table_elt_t  *lines[NGX_QUEUES_API_REQUEST_LINES];

    rc = ngx_queues_api_request_lines(api, conf, headers, lines, &n);
    if (rc != NGX_OK) {
        return rc;
    }

    if (ngx_array_init(names, r->pool, n + 1, sizeof(ngx_str_t)) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_api_request_parts(r->main, out);

    return ngx_queues_api_request_names(lines, n, names, out);
}
