
/* Helpers that the parsers and checks of all directives share. */

#include "ngx_queues_conf.h"
#include "../base/crypto/ngx_queues_base_wipe.h"


char *
ngx_queues_conf_invalid(ngx_conf_t *cf, const char *fmt, ...)
{
    u_char   *end, text[NGX_MAX_CONF_ERRSTR];
    va_list   args;

    va_start(args, fmt);
    end = ngx_vslprintf(text, text + sizeof(text), fmt, args);
    va_end(args);

    ngx_conf_log_error(NGX_LOG_EMERG, cf, 0, "%*s", end - text, text);

    return NGX_CONF_ERROR;
}


ngx_int_t
ngx_queues_conf_error(ngx_conf_t *cf, const char *fmt, ...)
{
    u_char   *end, text[NGX_MAX_ERROR_STR];
    va_list   args;

    va_start(args, fmt);
    end = ngx_vslprintf(text, text + sizeof(text), fmt, args);
    va_end(args);

    ngx_log_error(NGX_LOG_EMERG, cf->log, 0, "%*s", end - text, text);

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_format(ngx_pool_t *pool, ngx_str_t *out, const char *fmt, ...)
{
    u_char   *p, *end;
    size_t    size;
    va_list   args;

    for (size = 64; (p = ngx_pnalloc(pool, size)) != NULL; size *= 4) {
        va_start(args, fmt);
        end = ngx_vslprintf(p, p + size, fmt, args);
        va_end(args);

        if (end < p + size) {
            *out = (ngx_str_t) { end - p, p };
            return NGX_OK;
        }

        (void) ngx_pfree(pool, p);
    }

    return NGX_ERROR;
}


ngx_uint_t
ngx_queues_conf_after(ngx_str_t *arg, const char *prefix, ngx_str_t *rest)
{
    size_t len = ngx_strlen(prefix);

    if (arg->len < len || ngx_memcmp(arg->data, prefix, len) != 0) {
        return 0;
    }

    *rest = (ngx_str_t) { arg->len - len, arg->data + len };

    return 1;
}


ngx_uint_t
ngx_queues_conf_split_project(ngx_str_t text, ngx_str_t *organization,
    ngx_str_t *project)
{
    *project = text;

    return ngx_queues_base_word(project, '/', organization) == NGX_OK
           && ngx_queues_conf_is_name(organization)
           && ngx_queues_conf_is_name(project);
}


ngx_uint_t
ngx_queues_names_have(ngx_array_t *names, ngx_str_t *name)
{
    ngx_uint_t  i;

    for (i = 0; i < names->nelts; i++) {
        if (ngx_queues_same_name((ngx_str_t *) names->elts + i, name)) {
            return 1;
        }
    }

    return 0;
}


ngx_int_t
ngx_queues_names_add(ngx_array_t *names, ngx_str_t *name)
{
    ngx_str_t  *added;

    if (ngx_queues_names_have(names, name)) {
        return NGX_OK;
    }

    added = ngx_array_push(names);
    if (added == NULL) {
        return NGX_ERROR;
    }

    *added = *name;

    return NGX_OK;
}


static void
ngx_queues_conf_wipe(void *data)
{
    ngx_str_t *secret = data;

    ngx_queues_base_wipe(secret->data, secret->len);
}


ngx_int_t
ngx_queues_conf_wipe_later(ngx_conf_t *cf, ngx_str_t *secret)
{
    ngx_pool_cleanup_t  *cln;

    cln = ngx_pool_cleanup_add(cf->pool, sizeof(ngx_str_t));
    if (cln == NULL) {
        ngx_queues_base_wipe(secret->data, secret->len);
        return NGX_ERROR;
    }

    *(ngx_str_t *) cln->data = *secret;
    cln->handler = ngx_queues_conf_wipe;

    return NGX_OK;
}
