
#include "ngx_queues_auth_oidc.h"
#include "../conf/ngx_queues_conf_shared.h"
#include "../base/jwt/ngx_queues_base_oidc_cache.h"
#include "../base/crypto/ngx_queues_base_wipe.h"


#define NGX_QUEUES_AUTH_OIDC_FILE_MAX  65536


/*
 * To sign takes a worker longer than most requests do.  Each remembers on its
 * own, in a copy of what the configuration has made: a reload begins anew,
 * perhaps with another key.
 */

typedef struct {
    ngx_queues_base_oidc_keys_t   *keys;
    ngx_queues_base_oidc_cache_t  *cache;
    ngx_str_t                      jwks;
} ngx_queues_auth_oidc_t;


static ngx_int_t ngx_queues_auth_oidc_file(ngx_conf_t *cf,
    ngx_queues_auth_oidc_t *oidc, ngx_str_t *file);
static void ngx_queues_auth_oidc_cleanup(void *data);


ngx_int_t
ngx_queues_auth_oidc_load(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_str_t               *file;
    ngx_uint_t               i;
    ngx_queues_json_t        out;
    ngx_pool_cleanup_t      *cln;
    ngx_queues_auth_oidc_t  *oidc;

    if (qmcf->oidc.key_files->nelts == 0) {
        return NGX_OK;
    }

    oidc = ngx_pcalloc(cf->pool, sizeof(ngx_queues_auth_oidc_t));
    cln = ngx_pool_cleanup_add(cf->pool, 0);

    if (oidc == NULL || cln == NULL) {
        return NGX_ERROR;
    }

    cln->handler = ngx_queues_auth_oidc_cleanup;
    cln->data = oidc;

    oidc->keys = ngx_queues_base_oidc_keys_create();
    if (oidc->keys == NULL) {
        return NGX_ERROR;
    }

    file = qmcf->oidc.key_files->elts;

    for (i = 0; i < qmcf->oidc.key_files->nelts; i++) {
        if (ngx_queues_auth_oidc_file(cf, oidc, &file[i]) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    for (i = 0; i < oidc->keys->nkeys; i++) {
        if (ngx_queues_conf_share(cf, "queues_oidc_key",
                                  ngx_murmur_hash2(oidc->keys->keys[i].kid,
                                                NGX_QUEUES_BASE_OIDC_KID_LEN))
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    oidc->cache = ngx_queues_base_oidc_cache_create(oidc->keys,
                                                    &qmcf->oidc.issuer);
    if (oidc->cache == NULL) {
        return NGX_ERROR;
    }

    qmcf->oidc.tokens = oidc;

    ngx_queues_json_init(&out, cf->pool, 0);
    ngx_queues_base_oidc_jwks(&out, oidc->keys);

    return ngx_queues_json_finish(&out, &oidc->jwks);
}


static ngx_int_t
ngx_queues_auth_oidc_file(ngx_conf_t *cf, ngx_queues_auth_oidc_t *oidc,
    ngx_str_t *file)
{
    ngx_int_t    rc;
    ngx_str_t    text;
    ngx_uint_t   number;
    const char  *error;

    if (ngx_queues_conf_read_file(cf, "queues_oidc_key", file,
                                  NGX_QUEUES_AUTH_OIDC_FILE_MAX, &text)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* an encrypted key is recognized by headers that end in a blank line */

    if (ngx_strnstr(text.data, "Proc-Type:", text.len) == NULL) {
        ngx_queues_conf_drop_blank_lines(&text);
    }

    rc = ngx_queues_base_oidc_keys_add(oidc->keys, &text, &error, &number);

    ngx_queues_base_wipe(text.data, text.len);

    if (rc == NGX_OK) {
        return NGX_OK;
    }

    if (number) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "key %ui of \"queues_oidc_key %V\" %s", number, file,
                      error);

    } else {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"queues_oidc_key %V\" %s", file, error);
    }

    return NGX_ERROR;
}


static void
ngx_queues_auth_oidc_cleanup(void *data)
{
    ngx_queues_auth_oidc_t *oidc = data;

    ngx_queues_base_oidc_cache_destroy(oidc->cache);
    ngx_queues_base_oidc_keys_destroy(oidc->keys);
}


ngx_uint_t
ngx_queues_auth_oidc_ready(ngx_queues_conf_main_t *qmcf)
{
    return qmcf->oidc.tokens != NULL;
}


ngx_str_t *
ngx_queues_auth_oidc_jwks(ngx_queues_conf_main_t *qmcf)
{
    ngx_queues_auth_oidc_t *oidc = qmcf->oidc.tokens;

    return &oidc->jwks;
}


ngx_int_t
ngx_queues_auth_oidc_token(ngx_queues_conf_main_t *qmcf,
    ngx_queues_base_oidc_sender_t *sender, time_t now, ngx_pool_t *pool,
    ngx_str_t *token)
{
    ngx_queues_auth_oidc_t *oidc = qmcf->oidc.tokens;

    if (oidc == NULL) {
        return NGX_DECLINED;
    }

    if (ngx_queues_base_oidc_cache_token(oidc->cache, sender, now, pool, token)
        != NGX_OK)
    {
        ngx_log_error(NGX_LOG_ERR, pool->log, 0,
                      "could not sign an OIDC token; "
                      "check \"queues_oidc_key\"");
        return NGX_ERROR;
    }

    return NGX_OK;
}
