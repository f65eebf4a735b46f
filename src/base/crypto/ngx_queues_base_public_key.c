
/* Webhook signatures that a public key verifies. */

#include "ngx_queues_base_scheme.h"

#include <openssl/err.h>
#include <openssl/evp.h>


static ngx_queues_base_verdict_e
ngx_queues_base_public_key_try(EVP_PKEY *key, ngx_str_t *signature,
    ngx_str_t *text)
{
    EVP_MD_CTX                 *ctx;
    const EVP_MD               *md;
    ngx_queues_base_verdict_e   verdict;

    md = (EVP_PKEY_get_base_id(key) == EVP_PKEY_EC) ? EVP_sha256() : NULL;
    ctx = EVP_MD_CTX_new();

    if (ctx == NULL || EVP_DigestVerifyInit(ctx, NULL, md, NULL, key) != 1) {
        verdict = NGX_QUEUES_BASE_UNCHECKED;

    } else if (EVP_DigestVerify(ctx, signature->data, signature->len,
                                text->data, text->len)
               == 1)
    {
        verdict = NGX_QUEUES_BASE_VALID;

    } else {
        verdict = NGX_QUEUES_BASE_INVALID;
    }

    EVP_MD_CTX_free(ctx);

    /* nginx would report what is left as an error of its TLS */

    ERR_clear_error();

    return verdict;
}


ngx_queues_base_verdict_e
ngx_queues_base_public_key_verify(ngx_queues_base_signer_t *signer,
    ngx_str_t *signature, ngx_str_t *parts, ngx_uint_t n)
{
    u_char                     *p;
    ngx_str_t                   text;
    ngx_uint_t                  i;
    ngx_queues_base_verdict_e   verdict;

    /* Ed25519 needs the text in one piece */

    for (text.len = 0, i = 0; i < n; i++) {
        text.len += parts[i].len;
    }

    text.data = malloc(text.len + 1);
    if (text.data == NULL) {
        return NGX_QUEUES_BASE_UNCHECKED;
    }

    for (p = text.data, i = 0; i < n; i++) {
        if (parts[i].len) {
            p = ngx_cpymem(p, parts[i].data, parts[i].len);
        }
    }

    verdict = NGX_QUEUES_BASE_INVALID;

    for (i = 0; i < signer->nkeys && verdict == NGX_QUEUES_BASE_INVALID; i++) {
        verdict = ngx_queues_base_public_key_try(signer->keys[i], signature,
                                                 &text);
    }

    free(text.data);

    return verdict;
}
