
/* for SHA256_CTX: unlike an EVP_MD_CTX, it is copied without an allocation */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "ngx_queues_base_mac.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/params.h>


const char *const  ngx_queues_base_digests[NGX_QUEUES_BASE_NDIGESTS + 1] = {
    [NGX_QUEUES_BASE_SHA256] = "sha256",
    [NGX_QUEUES_BASE_SHA1] = "sha1",
    [NGX_QUEUES_BASE_SHA512] = "sha512"
};


/* Contexts are kept, because looking an algorithm up costs more than a MAC. */

static EVP_MAC_CTX *
ngx_queues_base_mac_context(ngx_queues_base_digest_e digest)
{
    EVP_MAC      *hmac;
    OSSL_PARAM    params[2];
    EVP_MAC_CTX  *ctx;

    static EVP_MAC_CTX  *contexts[NGX_QUEUES_BASE_NDIGESTS];

    if (contexts[digest]) {
        return contexts[digest];
    }

    hmac = EVP_MAC_fetch(NULL, "HMAC", NULL);
    ctx = hmac ? EVP_MAC_CTX_new(hmac) : NULL;

    EVP_MAC_free(hmac);

    params[0] = OSSL_PARAM_construct_utf8_string("digest",
                                   (char *) ngx_queues_base_digests[digest], 0);
    params[1] = OSSL_PARAM_construct_end();

    if (ctx == NULL || EVP_MAC_CTX_set_params(ctx, params) != 1) {
        EVP_MAC_CTX_free(ctx);
        return NULL;
    }

    contexts[digest] = ctx;

    return ctx;
}


ngx_int_t
ngx_queues_base_mac(ngx_queues_base_digest_e digest, const ngx_str_t *key,
    const ngx_str_t *parts, ngx_uint_t n, ngx_queues_base_mac_t *mac)
{
    ngx_uint_t    i;
    EVP_MAC_CTX  *ctx;

    ctx = ngx_queues_base_mac_context(digest);

    if (ctx == NULL || EVP_MAC_init(ctx, key->data, key->len, NULL) != 1) {
        return NGX_ERROR;
    }

    for (i = 0; i < n; i++) {
        if (parts[i].len
            && EVP_MAC_update(ctx, parts[i].data, parts[i].len) != 1)
        {
            return NGX_ERROR;
        }
    }

    return EVP_MAC_final(ctx, mac->data, &mac->len, sizeof(mac->data)) == 1
           ? NGX_OK : NGX_ERROR;
}


EVP_MAC_CTX *
ngx_queues_base_mac_open(ngx_queues_base_digest_e digest, const ngx_str_t *key)
{
    EVP_MAC_CTX  *ctx;

    ctx = ngx_queues_base_mac_context(digest);

    return (ctx && EVP_MAC_init(ctx, key->data, key->len, NULL) == 1)
           ? EVP_MAC_CTX_dup(ctx) : NULL;
}


ngx_int_t
ngx_queues_base_mac_forget(ngx_queues_base_digest_e digest)
{
    EVP_MAC_CTX  *ctx;

    static const u_char  none[SHA256_DIGEST_LENGTH];

    ctx = ngx_queues_base_mac_context(digest);

    return (ctx && EVP_MAC_init(ctx, none, sizeof(none), NULL) == 1)
           ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_base_sha256(const u_char *data, size_t len, u_char *hash)
{
    SHA256_CTX  ctx;

    return (SHA256_Init(&ctx) == 1
            && SHA256_Update(&ctx, data, len) == 1
            && SHA256_Final(hash, &ctx) == 1)
           ? NGX_OK : NGX_ERROR;
}


static ngx_uint_t
ngx_queues_base_hmac_pad(SHA256_CTX *ctx, const u_char *key, u_char pad)
{
    u_char      block[SHA256_CBLOCK];
    ngx_uint_t  i, ok;

    ngx_memset(block, pad, sizeof(block));

    for (i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        block[i] ^= key[i];
    }

    ok = SHA256_Init(ctx) == 1 && SHA256_Update(ctx, block, sizeof(block)) == 1;

    OPENSSL_cleanse(block, sizeof(block));

    return ok;
}


ngx_int_t
ngx_queues_base_hmac_init(ngx_queues_base_hmac_t *hmac, const u_char *key)
{
    return (ngx_queues_base_hmac_pad(&hmac->inner, key, 0x36)
            && ngx_queues_base_hmac_pad(&hmac->outer, key, 0x5c))
           ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_base_hmac(const ngx_queues_base_hmac_t *hmac, const u_char *data,
    size_t len, u_char *mac)
{
    ngx_queues_base_hmac_t  state = *hmac;

    return (SHA256_Update(&state.inner, data, len) == 1
            && SHA256_Final(mac, &state.inner) == 1
            && SHA256_Update(&state.outer, mac, SHA256_DIGEST_LENGTH) == 1
            && SHA256_Final(mac, &state.outer) == 1)
           ? NGX_OK : NGX_ERROR;
}


ngx_uint_t
ngx_queues_base_secret_equal(const ngx_str_t *given, const ngx_str_t *secret)
{
    ngx_uint_t  same_length;

    same_length = (given->len == secret->len);

    return same_length
           & (CRYPTO_memcmp(given->data, (same_length ? secret : given)->data,
                            given->len)
              == 0);
}
