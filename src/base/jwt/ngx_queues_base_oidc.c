
#include "ngx_queues_base_oidc.h"
#include "../crypto/ngx_queues_base_mac.h"
#include "../text/ngx_queues_base_bytes.h"

#include <openssl/err.h>


/* as Google's, it begins with 1, so that it is a number of all its digits */

u_char *
ngx_queues_base_oidc_subject(u_char *p, ngx_str_t *email)
{
    u_char      hash[SHA256_DIGEST_LENGTH];
    uint64_t    n;
    ngx_uint_t  i, k;

    if (ngx_queues_base_sha256(email->data, email->len, hash) != NGX_OK) {
        return NULL;
    }

    *p++ = '1';

    /* ten digits of each 64 bits */

    for (i = 0; i < 2; i++) {
        n = ngx_queues_base_bytes_read(hash + 8 * i, 8);

        for (k = 0; k < 10; k++) {
            *p++ = (u_char) ('0' + n % 10);
            n /= 10;
        }
    }

    return p;
}


/* in the order in which Google writes them; it has no "project" */

static void
ngx_queues_base_oidc_claims(ngx_queues_json_t *out,
    ngx_queues_base_oidc_claims_t *claims, ngx_str_t *subject)
{
    ngx_queues_json_object(out, NULL);
    ngx_queues_json_string(out, "aud", &claims->sender.audience);
    ngx_queues_json_escaped(out, "azp", subject);
    ngx_queues_json_string(out, "email", &claims->sender.email);
    ngx_queues_json_escaped(out, "sub", subject);
    ngx_queues_json_bool(out, "email_verified", 1);
    ngx_queues_json_uint(out, "exp", (uint64_t) claims->now
                                     + NGX_QUEUES_BASE_OIDC_LIFETIME);
    ngx_queues_json_uint(out, "iat", (uint64_t) claims->now);
    ngx_queues_json_format(out, "iss", "%V/%V", &claims->issuer,
                           &claims->sender.project);
    ngx_queues_json_string(out, "project", &claims->sender.project);
    ngx_queues_json_end_object(out);
}


/* Returns the signed token of two JSON texts, on the heap. */

static ngx_int_t
ngx_queues_base_oidc_sign(EVP_PKEY *pkey, ngx_str_t *header,
    ngx_str_t *payload, ngx_str_t *token)
{
    u_char      *p, *start;
    u_char       signature[NGX_QUEUES_BASE_OIDC_BITS_MAX / 8];
    size_t       len;
    ngx_uint_t   ok;
    EVP_MD_CTX  *ctx;

    len = sizeof(signature);

    start = malloc(ngx_queues_base_base64url_length(header->len) + 1
                   + ngx_queues_base_base64url_length(payload->len) + 1
                   + ngx_queues_base_base64url_length(len));
    if (start == NULL) {
        return NGX_ERROR;
    }

    p = ngx_queues_base_base64url_print(start, header->data, header->len);
    *p++ = '.';
    p = ngx_queues_base_base64url_print(p, payload->data, payload->len);

    ctx = EVP_MD_CTX_new();

    /* the default padding of an RSA key is PKCS #1 */

    ok = ctx
         && EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, pkey) == 1
         && EVP_DigestSign(ctx, signature, &len, start, p - start) == 1;

    EVP_MD_CTX_free(ctx);

    if (!ok) {
        /* nginx would report a leftover error as one of its TLS connections */

        ERR_clear_error();
        free(start);
        return NGX_ERROR;
    }

    *p++ = '.';

    token->data = start;
    token->len = ngx_queues_base_base64url_print(p, signature, len) - start;

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_oidc_token(ngx_queues_base_oidc_keys_t *keys,
    ngx_queues_base_oidc_claims_t *claims, ngx_pool_t *pool, ngx_str_t *token)
{
    u_char             digits[NGX_QUEUES_BASE_OIDC_SUB_LEN];
    ngx_int_t          rc;
    ngx_str_t          header, payload;
    ngx_str_t          subject = { sizeof(digits), digits };
    ngx_str_t          kid = { sizeof(keys->keys[0].kid), keys->keys[0].kid };
    ngx_queues_json_t  out;

    if (ngx_queues_base_oidc_subject(digits, &claims->sender.email) == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_json_init(&out, pool, 0);
    ngx_queues_json_object(&out, NULL);
    ngx_queues_json_cstring(&out, "alg", "RS256");
    ngx_queues_json_escaped(&out, "kid", &kid);
    ngx_queues_json_cstring(&out, "typ", "JWT");
    ngx_queues_json_end_object(&out);

    if (ngx_queues_json_finish(&out, &header) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_init(&out, pool, 0);
    ngx_queues_base_oidc_claims(&out, claims, &subject);

    rc = ngx_queues_json_finish(&out, &payload);

    if (rc == NGX_OK) {
        rc = ngx_queues_base_oidc_sign(keys->keys[0].pkey, &header, &payload,
                                       token);
    }

    (void) ngx_pfree(pool, header.data);
    (void) ngx_pfree(pool, payload.data);

    return rc;
}
