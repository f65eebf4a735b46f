
#include "ngx_queues_store_target.h"
#include "../../base/crypto/ngx_queues_base_wipe.h"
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


/* takes the origin's place in the context; no URL has this origin */

static ngx_str_t  ngx_queues_store_any_origin = ngx_string("signature");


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


static ngx_int_t
ngx_queues_store_target_decrypt(ngx_queues_conf_push_t *conf, ngx_str_t context,
    ngx_str_t text, size_t max, ngx_str_t *plain)
{
    size_t      len;
    ngx_uint_t  i;

    len = text.len * 3 / 4;

    if (len <= NGX_QUEUES_BASE_SEAL_OVERHEAD
        || len > NGX_QUEUES_BASE_SEAL_OVERHEAD + max)
    {
        return NGX_ERROR;
    }

    len -= NGX_QUEUES_BASE_SEAL_OVERHEAD;

    for (i = 0; i < conf->nseal_keys; i++) {
        if (ngx_queues_base_seal_open(conf->seal_keys[i], &context, &text,
                                      plain->data, len)
            == NGX_OK)
        {
            plain->len = len;
            return NGX_OK;
        }
    }

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_store_headers_decrypt(ngx_queues_conf_push_t *conf, ngx_str_t *root,
    ngx_str_t *id, ngx_queues_store_target_t *target, ngx_str_t *lines)
{
    u_char     buf[NGX_QUEUES_STORE_CONTEXT_MAX];
    ngx_str_t  context, text;

    context = ngx_queues_store_headers_context(buf, root, id, &target->url);
    text = ngx_queues_store_headers_part(&target->headers,
                                         NGX_QUEUES_STORE_HEADERS_CIPHERTEXT);

    return ngx_queues_store_target_decrypt(conf, context, text,
                                           NGX_QUEUES_STORE_HEADERS_MAX, lines);
}


ngx_str_t
ngx_queues_store_signature_name(ngx_str_t *signature)
{
    ngx_str_t  rest = *signature, name = ngx_string("");

    (void) ngx_queues_base_word(&rest, ' ', &name);

    return name;
}


ngx_int_t
ngx_queues_store_signature_encrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_str_t *secret, ngx_pool_t *pool)
{
    u_char     *start, *end;
    u_char      buf[NGX_QUEUES_STORE_CONTEXT_MAX];
    ngx_str_t   name, context;

    if (secret->len == 0) {
        return NGX_OK;
    }

    name = ngx_queues_store_signature_name(&target->signature);
    context = ngx_queues_store_headers_context(buf, root, id,
                                               &ngx_queues_store_any_origin);

    start = ngx_pnalloc(pool, name.len + 1
                              + ngx_queues_base_seal_length(secret->len));
    if (start == NULL) {
        return NGX_ERROR;
    }

    end = ngx_queues_base_seal(conf->seal_keys[0], &context, secret,
                               ngx_sprintf(start, "%V ", &name));
    if (end == NULL) {
        return NGX_ERROR;
    }

    target->signature = (ngx_str_t) { end - start, start };

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_signature_decrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_str_t *secret)
{
    u_char     buf[NGX_QUEUES_STORE_CONTEXT_MAX];
    ngx_str_t  name, context, text = target->signature;

    (void) ngx_queues_base_word(&text, ' ', &name);

    if (text.len == 0) {
        secret->len = 0;
        return NGX_OK;
    }

    context = ngx_queues_store_headers_context(buf, root, id,
                                               &ngx_queues_store_any_origin);

    return ngx_queues_store_target_decrypt(conf, context, text,
                                 NGX_QUEUES_STORE_SIGNATURE_SECRET_MAX, secret);
}


ngx_int_t
ngx_queues_store_target_reencrypt(ngx_queues_conf_push_t *conf, ngx_str_t *root,
    ngx_str_t *id, ngx_queues_store_target_t *target, ngx_pool_t *pool)
{
    u_char     buf[NGX_QUEUES_STORE_HEADERS_MAX];
    ngx_int_t  rc = NGX_OK;
    ngx_str_t  plain = { 0, buf };

    if (ngx_queues_store_headers_decrypt(conf, root, id, target, &plain)
        == NGX_OK)
    {
        rc = ngx_queues_store_headers_encrypt(conf, root, id, target, &plain,
                                              pool);
    }

    if (rc == NGX_OK
        && ngx_queues_store_signature_decrypt(conf, root, id, target, &plain)
           == NGX_OK)
    {
        rc = ngx_queues_store_signature_encrypt(conf, root, id, target, &plain,
                                                pool);
    }

    ngx_queues_base_wipe(buf, sizeof(buf));

    return rc;
}


const char *
ngx_queues_store_target_raw_setting(ngx_queues_store_target_t *target)
{
    return target->attribute_headers.len ? "target.attributeHeaders"
           : target->signature.len ? "target.signature"
           : target->report_queue.len ? "reportQueueId" : NULL;
}
