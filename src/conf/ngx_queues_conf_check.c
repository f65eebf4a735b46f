
#include "ngx_queues_conf.h"
#include "ngx_queues_conf_library.h"

#include <openssl/evp.h>


#define NGX_QUEUES_CONF_HASH_LEN       8      /* bytes, twice as many digits */
#define NGX_QUEUES_CONF_NODE_TIMEOUT   15000  /* ms, as in Redis */


static ngx_int_t ngx_queues_conf_required(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);
static ngx_int_t ngx_queues_conf_times(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);
static ngx_int_t ngx_queues_conf_library(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);


ngx_int_t
ngx_queues_conf_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    if (!qmcf->used) {
        return NGX_OK;
    }

    if (ngx_queues_conf_required(cf, qmcf) != NGX_OK
        || ngx_queues_conf_times(cf, qmcf) != NGX_OK
        || ngx_queues_conf_check_redis(cf, qmcf) != NGX_OK
        || ngx_queues_conf_load_secrets(cf, qmcf) != NGX_OK
        || ngx_queues_conf_check_jwt(cf, &qmcf->jwt) != NGX_OK
        || ngx_queues_conf_check_oidc(cf, &qmcf->oidc) != NGX_OK
        || ngx_queues_conf_check_push(cf, qmcf) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_conf_library(cf, qmcf);
}


static ngx_int_t
ngx_queues_conf_required(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    if (qmcf->redis.nseeds == 0) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"%s\" needs Redis: add \"queues_redis unix:PATH;\" or "
                      "\"queues_redis HOST:PORT;\" to \"http\"", qmcf->used);
        return NGX_ERROR;
    }

    if (qmcf->secret_file.len == 0) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"%s\" needs a secret: generate one with \"openssl rand "
                      "-base64 48 > FILE\" and add \"queues_secret_file "
                      "FILE;\" to \"http\"", qmcf->used);
        return NGX_ERROR;
    }

    if (qmcf->sqs_auth && qmcf->sqs_credentials_file.len == 0) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"queues_sqs_api\" has no credentials to check: add "
                      "\"queues_sqs_credentials FILE;\" to \"http\", or "
                      "disable authentication with \"queues_auth off;\"");
        return NGX_ERROR;
    }

    if (qmcf->auth
        && qmcf->api_keys_file.len == 0
        && qmcf->jwt.key_files->nelts == 0)
    {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"%s\" has no credentials to check: add "
                      "\"queues_api_keys FILE;\" or \"queues_jwt_key FILE;\" "
                      "to \"http\", or disable authentication with "
                      "\"queues_auth off;\"", qmcf->used);
        return NGX_ERROR;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_conf_times(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    /* to nginx 0 is a time like others, here nothing could ever be in time */

    if (qmcf->redis.timeout == 0 || qmcf->redis.connect_timeout == 0) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"%s 0\" is invalid: specify a positive timeout, such "
                      "as \"1s\"",
                      qmcf->redis.timeout == 0
                      ? "queues_redis_timeout"
                      : "queues_redis_connect_timeout");
        return NGX_ERROR;
    }

    if (qmcf->redis.replicas_timeout > qmcf->redis.timeout) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "the \"queues_redis_replicas\" timeout of %Mms is too "
                      "long for the command timeout of %Mms: use at most half "
                      "of that, or raise \"queues_redis_timeout\"",
                      qmcf->redis.replicas_timeout, qmcf->redis.timeout);
        return NGX_ERROR;
    }

    if (qmcf->redis.node_timeout == 0) {
        qmcf->redis.node_timeout = NGX_QUEUES_CONF_NODE_TIMEOUT;

    } else if (!qmcf->redis.replicas_all
               || qmcf->redis.mode != NGX_QUEUES_CONF_CLUSTER)
    {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"node_timeout\" applies only to "
                      "\"queues_redis_replicas all\" with "
                      "\"queues_redis_mode cluster\": remove it");
        return NGX_ERROR;
    }

    return NGX_OK;
}


ngx_resolver_t *
ngx_queues_conf_http_resolver(ngx_conf_t *cf, ngx_msec_t *timeout)
{
    ngx_http_core_loc_conf_t  *clcf;

    clcf = ngx_http_conf_get_module_loc_conf(cf, ngx_http_core_module);

    /* where there is none, nginx itself makes one without name servers */

#if (NGX_QUEUES_HAVE_RESOLVER_LIST)
    if (clcf->resolver == NULL || clcf->resolver->connections == NULL) {
#else
    if (clcf->resolver == NULL || clcf->resolver->connections.nelts == 0) {
#endif
        return NULL;
    }

    *timeout = clcf->resolver_timeout;

    if (*timeout == NGX_CONF_UNSET_MSEC) {
        *timeout = 30000;
    }

    return clcf->resolver;
}


/*
 * The library's name carries the hash of its text, so that nodes of several
 * versions share one Redis.
 */

static ngx_int_t
ngx_queues_conf_library(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    u_char                    digest[EVP_MAX_MD_SIZE];
    u_char                   *p;
    ngx_str_t                 body;
    ngx_queues_conf_redis_t  *rc;

    static char  head[] = "#!lua name=%V\nlocal P = '%V_'\n";

    rc = &qmcf->redis;

    ngx_queues_conf_library_text(&body);

    if (EVP_Digest(body.data, body.len, digest, NULL, EVP_sha256(), NULL)
        != 1)
    {
        return NGX_ERROR;
    }

    rc->library_name.len = sizeof("ngxq_") - 1 + 2 * NGX_QUEUES_CONF_HASH_LEN;
    rc->library_name.data = ngx_pnalloc(cf->pool, rc->library_name.len);
    if (rc->library_name.data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_cpymem(rc->library_name.data, "ngxq_", sizeof("ngxq_") - 1);
    ngx_hex_dump(p, digest, NGX_QUEUES_CONF_HASH_LEN);

    rc->library.data = ngx_pnalloc(cf->pool, sizeof(head) + body.len
                                             + 2 * rc->library_name.len);
    if (rc->library.data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_sprintf(rc->library.data, head, &rc->library_name,
                    &rc->library_name);
    p = ngx_cpymem(p, body.data, body.len);

    rc->library.len = p - rc->library.data;

    return NGX_OK;
}
