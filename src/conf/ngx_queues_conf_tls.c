
#include "ngx_queues_conf.h"
#include "../base/crypto/ngx_queues_base_wipe.h"


/* public chains have at most three or four intermediates */
#define NGX_QUEUES_CONF_TLS_DEPTH     8

#define NGX_QUEUES_CONF_TLS_FILE_MAX  ((size_t) 16 * 1024 * 1024)


/* returns 0 on failure, as OpenSSL does */
typedef long (*ngx_queues_conf_tls_add_pt)(SSL_CTX *ctx, X509 *certificate);


static ngx_int_t ngx_queues_conf_tls_certificates(ngx_conf_t *cf,
    ngx_ssl_t *ssl, const char *directive, ngx_str_t *file,
    ngx_queues_conf_tls_add_pt add);
static long ngx_queues_conf_tls_add_ca(SSL_CTX *ctx, X509 *certificate);
static long ngx_queues_conf_tls_add_own(SSL_CTX *ctx, X509 *certificate);
static ngx_int_t ngx_queues_conf_tls_key(ngx_conf_t *cf, ngx_ssl_t *ssl,
    ngx_str_t *file);
static BIO *ngx_queues_conf_tls_read(ngx_conf_t *cf, const char *directive,
    ngx_str_t *file);


ngx_ssl_t *
ngx_queues_conf_tls_create(ngx_conf_t *cf)
{
    ngx_ssl_t  *ssl;

    ssl = ngx_pcalloc(cf->pool, sizeof(ngx_ssl_t));
    if (ssl == NULL) {
        return NULL;
    }

    ssl->log = cf->log;

    if (ngx_ssl_create(ssl, NGX_SSL_TLSv1_2|NGX_SSL_TLSv1_3, NULL) != NGX_OK) {
        return NULL;
    }

    return ssl;
}


ngx_int_t
ngx_queues_conf_tls_trust(ngx_conf_t *cf, ngx_ssl_t *ssl, const char *directive,
    ngx_str_t *file)
{
    X509_STORE  *store;

    static ngx_str_t  no_file = ngx_string("");

    /* without a file, this sets only the verification callback and depth */

    if (ngx_ssl_trusted_certificate(cf, ssl, &no_file,
                                    NGX_QUEUES_CONF_TLS_DEPTH)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (file->len) {
        return ngx_queues_conf_tls_certificates(cf, ssl, directive, file,
                                                ngx_queues_conf_tls_add_ca);
    }

    if (SSL_CTX_set_default_verify_paths(ssl->ctx) != 1) {
        ngx_ssl_error(NGX_LOG_EMERG, cf->log, 0,
                      "SSL_CTX_set_default_verify_paths() failed");
        return NGX_ERROR;
    }

    ERR_clear_error();

    /* OpenSSL accepts a missing bundle, but no peer could be verified */

    store = SSL_CTX_get_cert_store(ssl->ctx);

    return sk_X509_OBJECT_num(X509_STORE_get0_objects(store)) > 0
           ? NGX_OK : NGX_DECLINED;
}


ngx_int_t
ngx_queues_conf_tls_identity(ngx_conf_t *cf, ngx_ssl_t *ssl,
    ngx_str_t *certificate, ngx_str_t *key)
{
    /* nginx's notations for values that are not files */

    if (ngx_strncmp(certificate->data, "data:", 5) == 0
        || ngx_strncmp(key->data, "data:", 5) == 0
        || ngx_strncmp(key->data, "engine:", 7) == 0
        || ngx_strncmp(key->data, "store:", 6) == 0)
    {
        return ngx_ssl_certificate(cf, ssl, certificate, key, NULL);
    }

    if (ngx_queues_conf_tls_certificates(cf, ssl, "queues_redis_certificate",
                                         certificate,
                                         ngx_queues_conf_tls_add_own)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_conf_tls_key(cf, ssl, key);
}


static ngx_int_t
ngx_queues_conf_tls_certificates(ngx_conf_t *cf, ngx_ssl_t *ssl,
    const char *directive, ngx_str_t *file, ngx_queues_conf_tls_add_pt add)
{
    BIO         *bio;
    long         added;
    X509        *certificate;
    u_long       error;
    ngx_uint_t   count;

    bio = ngx_queues_conf_tls_read(cf, directive, file);
    if (bio == NULL) {
        return NGX_ERROR;
    }

    for (count = 0; /* void */ ; count++) {
        certificate = PEM_read_bio_X509_AUX(bio, NULL, NULL, NULL);
        added = certificate && add(ssl->ctx, certificate);

        X509_free(certificate);

        if (!added) {
            break;
        }
    }

    BIO_free(bio);

    /* OpenSSL reports the end of the file as "no start line" */

    error = ERR_peek_last_error();

    if (count == 0
        || ERR_GET_LIB(error) != ERR_LIB_PEM
        || ERR_GET_REASON(error) != PEM_R_NO_START_LINE)
    {
        ngx_ssl_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"%s\": cannot load certificate %ui of \"%V\": the "
                      "file must contain certificates in PEM format",
                      directive, count + 1, file);
        return NGX_ERROR;
    }

    ERR_clear_error();

    return NGX_OK;
}


static long
ngx_queues_conf_tls_add_ca(SSL_CTX *ctx, X509 *certificate)
{
    return X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), certificate);
}


static long
ngx_queues_conf_tls_add_own(SSL_CTX *ctx, X509 *certificate)
{
    if (SSL_CTX_get0_certificate(ctx) == NULL) {
        return SSL_CTX_use_certificate(ctx, certificate);
    }

    return SSL_CTX_add1_chain_cert(ctx, certificate);
}


static ngx_int_t
ngx_queues_conf_tls_key(ngx_conf_t *cf, ngx_ssl_t *ssl, ngx_str_t *file)
{
    BIO         *bio;
    EVP_PKEY    *key;
    ngx_uint_t   matches;

    bio = ngx_queues_conf_tls_read(cf, "queues_redis_certificate_key", file);
    if (bio == NULL) {
        return NGX_ERROR;
    }

    /* the empty passphrase keeps OpenSSL from prompting for one */

    key = PEM_read_bio_PrivateKey(bio, NULL, NULL, "");

    BIO_free(bio);

    if (key == NULL) {
        ngx_ssl_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"queues_redis_certificate_key\": cannot load "
                      "certificate key \"%V\": the file must contain a "
                      "private key in PEM format without a passphrase", file);
        return NGX_ERROR;
    }

    matches = SSL_CTX_use_PrivateKey(ssl->ctx, key) == 1
              && SSL_CTX_check_private_key(ssl->ctx) == 1;

    EVP_PKEY_free(key);

    if (!matches) {
        ngx_ssl_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"queues_redis_certificate_key\": \"%V\" must be the "
                      "key of the first certificate in "
                      "\"queues_redis_certificate\"", file);
        return NGX_ERROR;
    }

    return NGX_OK;
}


static BIO *
ngx_queues_conf_tls_read(ngx_conf_t *cf, const char *directive, ngx_str_t *file)
{
    BIO        *bio;
    ngx_str_t   text;

    if (ngx_queues_conf_read_file(cf, directive, file,
                                  NGX_QUEUES_CONF_TLS_FILE_MAX, &text)
        != NGX_OK)
    {
        return NULL;
    }

    ngx_queues_conf_drop_blank_lines(&text);

    bio = BIO_new(BIO_s_secmem());

    if (bio && BIO_write(bio, text.data, (int) text.len) != (int) text.len) {
        BIO_free(bio);
        bio = NULL;
    }

    ngx_queues_base_wipe(text.data, text.len);

    if (bio == NULL) {
        ngx_ssl_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"%s\": out of memory while reading \"%V\"",
                      directive, file);
    }

    return bio;
}
