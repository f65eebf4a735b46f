
#include "ngx_queues_store_target.h"
#include "../../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_STORE_CONTEXT_MAX  1024


typedef enum {
    NGX_QUEUES_STORE_HEADERS_NAMES = 0,
    NGX_QUEUES_STORE_HEADERS_ORIGIN,
    NGX_QUEUES_STORE_HEADERS_CIPHERTEXT
} ngx_queues_store_headers_part_e;


static ngx_str_t ngx_queues_store_target_origin(ngx_str_t *url);
static ngx_str_t ngx_queues_store_headers_part(ngx_str_t *headers,
    ngx_queues_store_headers_part_e index);
static ngx_str_t ngx_queues_store_headers_context(u_char *buf, ngx_str_t *root,
    ngx_str_t *id, ngx_str_t *url);


ngx_uint_t
ngx_queues_store_target_name(ngx_str_t *url, ngx_str_t *name)
{
    static ngx_str_t  scheme = ngx_string(NGX_QUEUES_STORE_LOCATION);

    if (url->len < scheme.len
        || ngx_memcmp(url->data, scheme.data, scheme.len) != 0)
    {
        return 0;
    }

    name->data = url->data + scheme.len;
    name->len = url->len - scheme.len;

    return 1;
}


ngx_str_t
ngx_queues_store_target_path(u_char *buf, ngx_str_t *root, ngx_str_t *queue)
{
    ngx_str_t  project, path;

    project.data = root->data + sizeof("ngxq:{") - 1;
    project.len = root->len - ngx_min(root->len, sizeof("ngxq:{}") - 1);

    path.data = buf;
    path.len = ngx_snprintf(buf, NGX_QUEUES_STORE_PATH_MAX, "%V/%V", &project,
                            queue)
               - buf;

    return path;
}


ngx_queues_conf_target_t *
ngx_queues_store_target_location(ngx_queues_conf_push_t *conf, ngx_str_t *root,
    ngx_str_t *queue, ngx_str_t *name)
{
    u_char     buf[NGX_QUEUES_STORE_PATH_MAX];
    ngx_str_t  path;

    path = ngx_queues_store_target_path(buf, root, queue);

    return ngx_queues_conf_push_target(conf, name, &path);
}


/* the URL without its path and query */

static ngx_str_t
ngx_queues_store_target_origin(ngx_str_t *url)
{
    ngx_str_t   origin;
    ngx_uint_t  slashes;

    origin.data = url->data;
    slashes = 0;

    for (origin.len = 0; origin.len < url->len; origin.len++) {
        slashes += (url->data[origin.len] == '/');

        if (slashes == 3 || url->data[origin.len] == '?') {
            break;
        }
    }

    return origin;
}


static ngx_str_t
ngx_queues_store_headers_part(ngx_str_t *headers,
    ngx_queues_store_headers_part_e index)
{
    ngx_str_t   rest, part;
    ngx_uint_t  i;

    rest = *headers;
    ngx_str_null(&part);

    for (i = 0; i <= index; i++) {
        if (ngx_queues_base_word(&rest, ' ', &part) != NGX_OK) {
            ngx_str_set(&part, "");
        }
    }

    return part;
}


ngx_str_t
ngx_queues_store_headers_names(ngx_str_t *headers)
{
    return ngx_queues_store_headers_part(headers,
                                         NGX_QUEUES_STORE_HEADERS_NAMES);
}


ngx_uint_t
ngx_queues_store_headers_match(ngx_str_t *headers, ngx_str_t *url)
{
    ngx_str_t  stored, origin;

    if (headers->len == 0) {
        return 1;
    }

    origin = ngx_queues_store_target_origin(url);
    stored = ngx_queues_store_headers_part(headers,
                                           NGX_QUEUES_STORE_HEADERS_ORIGIN);

    return ngx_queues_text_equal(&stored, &origin);
}


static ngx_str_t
ngx_queues_store_headers_context(u_char *buf, ngx_str_t *root, ngx_str_t *id,
    ngx_str_t *url)
{
    ngx_str_t  origin, context;

    origin = ngx_queues_store_target_origin(url);

    context.data = buf;
    context.len = ngx_snprintf(buf, NGX_QUEUES_STORE_CONTEXT_MAX, "%V/%V %V",
                               root, id, &origin)
                  - buf;

    return context;
}


ngx_int_t
ngx_queues_store_headers_encrypt(ngx_queues_conf_push_t *conf, ngx_str_t *root,
    ngx_str_t *id, ngx_queues_store_target_t *target, ngx_str_t *lines,
    ngx_pool_t *pool)
{
    u_char     *p, *start;
    u_char      buf[NGX_QUEUES_STORE_CONTEXT_MAX];
    ngx_str_t   origin, context, rest, line, name;

    if (lines->len == 0) {
        target->headers = *lines;
        return NGX_OK;
    }

    origin = ngx_queues_store_target_origin(&target->url);
    context = ngx_queues_store_headers_context(buf, root, id, &target->url);

    start = ngx_pnalloc(pool, lines->len + origin.len + 2
                              + ngx_queues_base_seal_length(lines->len));
    if (start == NULL) {
        return NGX_ERROR;
    }

    p = start;
    rest = *lines;

    while (rest.len
           && ngx_queues_base_word(&rest, LF, &line) == NGX_OK
           && ngx_queues_base_word(&line, ':', &name) == NGX_OK)
    {
        p = ngx_sprintf(p, "%s%V", p == start ? "" : ",", &name);
    }

    p = ngx_sprintf(p, " %V ", &origin);

    p = ngx_queues_base_seal(conf->seal_keys[0], &context, lines, p);
    if (p == NULL) {
        return NGX_ERROR;
    }

    target->headers.data = start;
    target->headers.len = p - start;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_headers_decrypt(ngx_queues_conf_push_t *conf, ngx_str_t *root,
    ngx_str_t *id, ngx_queues_store_target_t *target, ngx_str_t *lines)
{
    size_t      len;
    u_char      buf[NGX_QUEUES_STORE_CONTEXT_MAX];
    ngx_str_t   context, text;
    ngx_uint_t  i;

    context = ngx_queues_store_headers_context(buf, root, id, &target->url);
    text = ngx_queues_store_headers_part(&target->headers,
                                         NGX_QUEUES_STORE_HEADERS_CIPHERTEXT);

    len = text.len * 3 / 4;

    if (len <= NGX_QUEUES_BASE_SEAL_OVERHEAD) {
        return NGX_ERROR;
    }

    len -= NGX_QUEUES_BASE_SEAL_OVERHEAD;

    for (i = 0; i < conf->nseal_keys; i++) {
        if (ngx_queues_base_seal_open(conf->seal_keys[i], &context, &text,
                                      lines->data, len)
            == NGX_OK)
        {
            lines->len = len;
            return NGX_OK;
        }
    }

    return NGX_ERROR;
}
