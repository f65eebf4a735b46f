
#include "ngx_queues_base_oidc.h"
#include "ngx_queues_base_jwt_parts.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/x509.h>


#define NGX_QUEUES_BASE_OIDC_BITS_MIN  2048

#define NGX_QUEUES_BASE_OIDC_NUMBER    (NGX_QUEUES_BASE_OIDC_BITS_MAX / 8)


static const char *ngx_queues_base_oidc_block(void *set, char *name,
    char *header, u_char *data, long len);
static const char *ngx_queues_base_oidc_set(ngx_queues_base_oidc_key_t *key);
static ngx_uint_t ngx_queues_base_oidc_signs(EVP_PKEY *pkey);
static ngx_int_t ngx_queues_base_oidc_jwk(ngx_queues_base_oidc_key_t *key);
static ngx_int_t ngx_queues_base_oidc_number(EVP_PKEY *pkey,
    const char *name, ngx_queues_base_oidc_number_t *number);


ngx_queues_base_oidc_keys_t *
ngx_queues_base_oidc_keys_create(void)
{
    return calloc(1, sizeof(ngx_queues_base_oidc_keys_t));
}


void
ngx_queues_base_oidc_keys_destroy(ngx_queues_base_oidc_keys_t *keys)
{
    ngx_uint_t  i;

    if (keys == NULL) {
        return;
    }

    for (i = 0; i < keys->nkeys; i++) {
        EVP_PKEY_free(keys->keys[i].pkey);
    }

    free(keys);
}


ngx_int_t
ngx_queues_base_oidc_keys_add(ngx_queues_base_oidc_keys_t *keys,
    ngx_str_t *text, const char **error, ngx_uint_t *number)
{
    size_t  i;

    *number = 0;

    for (i = 0; i < text->len; i++) {
        if (text->data[i] > ' ') {
            break;
        }
    }

    if (i == text->len) {
        *error = "is empty: generate a key with \"openssl genpkey -algorithm "
                 "RSA -pkeyopt rsa_keygen_bits:2048 -out FILE\"";
        return NGX_ERROR;
    }

    *error = ngx_queues_base_pem_read(text, ngx_queues_base_oidc_block, keys,
                                      number);

    ERR_clear_error();

    return *error ? NGX_ERROR : NGX_OK;
}


static const char *
ngx_queues_base_oidc_block(void *set, char *name, char *header, u_char *data,
    long len)
{
    ngx_queues_base_oidc_keys_t *keys = set;

    const char                  *error;
    ngx_uint_t                   i;
    const u_char                *p;
    ngx_queues_base_oidc_key_t  *key;

    if (strcmp(name, "ENCRYPTED PRIVATE KEY") == 0
        || strstr(header, "ENCRYPTED"))
    {
        return "is encrypted: remove the passphrase with \"openssl pkey -in "
               "FILE -out NEW\"";
    }

    if (strstr(name, "PRIVATE KEY") == NULL) {
        return "is not a private key: remove certificates and public keys from "
               "the file";
    }

    if (keys->nkeys == NGX_QUEUES_BASE_OIDC_KEYS) {
        return "exceeds the limit of 8 keys: remove unused keys";
    }

    key = &keys->keys[keys->nkeys];

    p = data;

    key->pkey = d2i_AutoPrivateKey(NULL, &p, len);
    if (key->pkey == NULL) {
        return "is not a private key that OpenSSL can read";
    }

    keys->nkeys++;

    error = ngx_queues_base_oidc_set(key);

    if (error) {
        return error;
    }

    for (i = 0; i < keys->nkeys - 1; i++) {
        if (ngx_memcmp(keys->keys[i].kid, key->kid,
                       NGX_QUEUES_BASE_OIDC_KID_LEN)
            == 0)
        {
            return "is a duplicate: list each key once";
        }
    }

    return NULL;
}


static const char *
ngx_queues_base_oidc_set(ngx_queues_base_oidc_key_t *key)
{
    int  bits;

    if (EVP_PKEY_get_base_id(key->pkey) != EVP_PKEY_RSA) {
        return "is not an RSA key: tokens are signed with RS256";
    }

    bits = EVP_PKEY_get_bits(key->pkey);

    if (bits < NGX_QUEUES_BASE_OIDC_BITS_MIN
        || bits > NGX_QUEUES_BASE_OIDC_BITS_MAX)
    {
        return "has an unsupported RSA key size: use 2048 to 4096 bits";
    }

    if (!ngx_queues_base_oidc_signs(key->pkey)) {
        return "is not a valid RSA key (its signatures do not verify): "
               "generate a new one";
    }

    if (ngx_queues_base_oidc_jwk(key) != NGX_OK) {
        return "could not be loaded: out of memory";
    }

    return NULL;
}


/*
 * Whether the public part fits the private one: what is published would be of
 * no use otherwise.  To look at the primes would take OpenSSL a tenth of a
 * second.
 */

static ngx_uint_t
ngx_queues_base_oidc_signs(EVP_PKEY *pkey)
{
    u_char       signature[NGX_QUEUES_BASE_OIDC_NUMBER];
    size_t       len;
    ngx_uint_t   ok;
    EVP_MD_CTX  *sign, *verify;

    static u_char  text[] = "ngx_queues";

    len = sizeof(signature);

    sign = EVP_MD_CTX_new();
    verify = EVP_MD_CTX_new();

    ok = sign && verify
         && EVP_DigestSignInit(sign, NULL, EVP_sha256(), NULL, pkey) == 1
         && EVP_DigestSign(sign, signature, &len, text, sizeof(text)) == 1
         && EVP_DigestVerifyInit(verify, NULL, EVP_sha256(), NULL, pkey) == 1
         && EVP_DigestVerify(verify, signature, len, text, sizeof(text)) == 1;

    EVP_MD_CTX_free(sign);
    EVP_MD_CTX_free(verify);

    return ok;
}


/* the kid is the key's thumbprint (RFC 7638), so it is the same on all nodes */

static ngx_int_t
ngx_queues_base_oidc_jwk(ngx_queues_base_oidc_key_t *key)
{
    u_char       hash[SHA256_DIGEST_LENGTH];
    ngx_uint_t   ok;
    EVP_MD_CTX  *ctx;

    static char  start[] = "{\"e\":\"";
    static char  middle[] = "\",\"kty\":\"RSA\",\"n\":\"";
    static char  end[] = "\"}";

    ctx = EVP_MD_CTX_new();

    ok = ctx
         && ngx_queues_base_oidc_number(key->pkey, OSSL_PKEY_PARAM_RSA_N,
                                        &key->n)
            == NGX_OK
         && ngx_queues_base_oidc_number(key->pkey, OSSL_PKEY_PARAM_RSA_E,
                                        &key->e)
            == NGX_OK
         && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1
         && EVP_DigestUpdate(ctx, start, sizeof(start) - 1) == 1
         && EVP_DigestUpdate(ctx, key->e.digits, key->e.len) == 1
         && EVP_DigestUpdate(ctx, middle, sizeof(middle) - 1) == 1
         && EVP_DigestUpdate(ctx, key->n.digits, key->n.len) == 1
         && EVP_DigestUpdate(ctx, end, sizeof(end) - 1) == 1
         && EVP_DigestFinal_ex(ctx, hash, NULL) == 1;

    EVP_MD_CTX_free(ctx);

    if (!ok) {
        return NGX_ERROR;
    }

    (void) ngx_queues_base_hex_print(key->kid, hash, sizeof(key->kid) / 2);

    return NGX_OK;
}


/* base64url of a number of the key, big end first, without leading zeros */

static ngx_int_t
ngx_queues_base_oidc_number(EVP_PKEY *pkey, const char *name,
    ngx_queues_base_oidc_number_t *number)
{
    int      len;
    u_char   bytes[NGX_QUEUES_BASE_OIDC_NUMBER];
    BIGNUM  *n;

    n = NULL;

    if (EVP_PKEY_get_bn_param(pkey, name, &n) != 1) {
        return NGX_ERROR;
    }

    len = BN_num_bytes(n);

    if ((size_t) len > sizeof(bytes)) {
        BN_free(n);
        return NGX_ERROR;
    }

    BN_bn2bin(n, bytes);
    BN_free(n);

    number->len = ngx_queues_base_base64url_print(number->digits, bytes, len)
                  - number->digits;

    return NGX_OK;
}


void
ngx_queues_base_oidc_jwks(ngx_queues_json_t *out,
    ngx_queues_base_oidc_keys_t *keys)
{
    ngx_queues_base_oidc_key_t  *k;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_array(out, "keys");

    for (k = keys->keys; k < keys->keys + keys->nkeys; k++) {
        ngx_queues_json_object(out, NULL);
        ngx_queues_json_cstring(out, "kty", "RSA");
        ngx_queues_json_printed(out, "n", k->n.digits, k->n.digits + k->n.len);
        ngx_queues_json_printed(out, "e", k->e.digits, k->e.digits + k->e.len);
        ngx_queues_json_printed(out, "kid", k->kid, k->kid + sizeof(k->kid));
        ngx_queues_json_cstring(out, "use", "sig");
        ngx_queues_json_cstring(out, "alg", "RS256");
        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);
    ngx_queues_json_end_object(out);
}
