
/*
 * JSON Web Key Sets (RFC 7517).  Keys that are for something else, of another
 * kind or algorithm, are passed over, as RFC 7517, 5 wants it; one that is
 * ours and wrong is an error, which somebody should know of.
 */

#include "ngx_queues_base_jwt_parts.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/param_build.h>


#define NGX_QUEUES_BASE_JWT_POINT  32       /* bytes of a coordinate */


static ngx_int_t ngx_queues_base_jwt_jwk(ngx_queues_base_jwt_keys_t *keys,
    ngx_queues_base_json_value_t *value, const char **error);
static ngx_uint_t ngx_queues_base_jwt_jwk_kind(
    ngx_queues_base_jwt_object_t *jwk, ngx_queues_base_jwt_kind_e *kind);
static ngx_uint_t ngx_queues_base_jwt_jwk_alg(
    ngx_queues_base_jwt_object_t *jwk, ngx_queues_base_jwt_kind_e kind,
    const ngx_queues_base_jwt_alg_t **alg);
static ngx_uint_t ngx_queues_base_jwt_jwk_verifies(
    ngx_queues_base_jwt_object_t *jwk);
static ngx_int_t ngx_queues_base_jwt_jwk_name(ngx_queues_base_jwt_key_t *key,
    ngx_queues_base_jwt_object_t *jwk, const char **error);
static ngx_int_t ngx_queues_base_jwt_jwk_oct(ngx_queues_base_jwt_key_t *key,
    ngx_queues_base_jwt_object_t *jwk, const char **error);
static EVP_PKEY *ngx_queues_base_jwt_jwk_rsa(
    ngx_queues_base_jwt_object_t *jwk);
static EVP_PKEY *ngx_queues_base_jwt_jwk_ec(ngx_queues_base_jwt_object_t *jwk);
static EVP_PKEY *ngx_queues_base_jwt_jwk_build(const char *type,
    OSSL_PARAM *params);
static ngx_queues_base_json_value_t *ngx_queues_base_jwt_jwk_string(
    ngx_queues_base_jwt_object_t *jwk, const char *name);
static ngx_uint_t ngx_queues_base_jwt_jwk_is(
    ngx_queues_base_json_value_t *value, const char *text);
static ngx_int_t ngx_queues_base_jwt_jwk_bytes(
    ngx_queues_base_jwt_object_t *jwk, const char *name, ngx_str_t *bytes);
static BIGNUM *ngx_queues_base_jwt_jwk_number(ngx_queues_base_jwt_object_t *jwk,
    const char *name);
static ngx_uint_t ngx_queues_base_jwt_jwk_point(
    ngx_queues_base_jwt_object_t *jwk, const char *name, u_char *p);


ngx_int_t
ngx_queues_base_jwt_jwks(ngx_queues_base_jwt_keys_t *keys, ngx_str_t *text,
    const char **error, ngx_uint_t *number)
{
    ngx_uint_t                     before;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   set, one, *list;
    ngx_queues_base_jwt_object_t   object;

    before = keys->nkeys;

    if (ngx_queues_base_json_parse(text, &set, error) != NGX_OK
        || set.type != NGX_QUEUES_BASE_JSON_OBJECT)
    {
        *error = "is not JSON, but starts with \"{\": check that the JWKS is "
                 "complete";
        return NGX_ERROR;
    }

    if (ngx_queues_base_jwt_members(&set, &object, error) != NGX_OK) {
        return NGX_ERROR;
    }

    list = ngx_queues_base_jwt_get(&object, "keys");

    if (list == NULL || list->type != NGX_QUEUES_BASE_JSON_ARRAY) {
        *error = "is not a JWKS: write {\"keys\": [...]}";
        return NGX_ERROR;
    }

    ngx_queues_base_json_open(&it, list);

    while (ngx_queues_base_json_next(&it, NULL, &one) == NGX_OK) {
        ++*number;

        if (ngx_queues_base_jwt_jwk(keys, &one, error) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    *number = 0;

    if (keys->nkeys == before) {
        *error = "has no key that verifies HS256, HS384, HS512, RS256, RS384, "
                 "RS512, ES256 or EdDSA";
        return NGX_ERROR;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_jwt_jwk(ngx_queues_base_jwt_keys_t *keys,
    ngx_queues_base_json_value_t *value, const char **error)
{
    u_char                            x[NGX_QUEUES_BASE_JWT_POINT];
    EVP_PKEY                         *pkey;
    ngx_queues_base_jwt_key_t        *key;
    ngx_queues_base_jwt_kind_e        kind;
    ngx_queues_base_jwt_object_t      jwk;
    const ngx_queues_base_jwt_alg_t  *alg;

    if (value->type != NGX_QUEUES_BASE_JSON_OBJECT) {
        *error = "is not an object";
        return NGX_ERROR;
    }

    if (ngx_queues_base_jwt_members(value, &jwk, error) != NGX_OK) {
        return NGX_ERROR;
    }

    if (!ngx_queues_base_jwt_jwk_kind(&jwk, &kind)
        || !ngx_queues_base_jwt_jwk_verifies(&jwk)
        || !ngx_queues_base_jwt_jwk_alg(&jwk, kind, &alg))
    {
        return NGX_OK;
    }

    key = ngx_queues_base_jwt_key_push(keys, error);

    if (key == NULL
        || ngx_queues_base_jwt_jwk_name(key, &jwk, error) != NGX_OK)
    {
        return NGX_ERROR;
    }

    key->alg = alg;

    if (kind == NGX_QUEUES_BASE_JWT_HMAC) {
        return ngx_queues_base_jwt_jwk_oct(key, &jwk, error);
    }

    if (ngx_queues_base_jwt_jwk_string(&jwk, "d")) {
        *error = "contains the private parameter \"d\": use the public key";
        return NGX_ERROR;
    }

    if (kind == NGX_QUEUES_BASE_JWT_RSA) {
        pkey = ngx_queues_base_jwt_jwk_rsa(&jwk);

    } else if (kind == NGX_QUEUES_BASE_JWT_EC) {
        pkey = ngx_queues_base_jwt_jwk_ec(&jwk);

    } else {
        pkey = ngx_queues_base_jwt_jwk_point(&jwk, "x", x)
               ? EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, x,
                                             sizeof(x))
               : NULL;
    }

    *error = pkey ? ngx_queues_base_jwt_key_set_public(key, pkey)
                  : "is not a public key of its \"kty\"";

    return *error ? NGX_ERROR : NGX_OK;
}


/* 0 for a kind or a curve that is not supported */

static ngx_uint_t
ngx_queues_base_jwt_jwk_kind(ngx_queues_base_jwt_object_t *jwk,
    ngx_queues_base_jwt_kind_e *kind)
{
    ngx_queues_base_json_value_t  *kty, *crv;

    kty = ngx_queues_base_jwt_jwk_string(jwk, "kty");
    crv = ngx_queues_base_jwt_jwk_string(jwk, "crv");

    if (ngx_queues_base_jwt_jwk_is(kty, "oct")) {
        *kind = NGX_QUEUES_BASE_JWT_HMAC;
        return 1;
    }

    if (ngx_queues_base_jwt_jwk_is(kty, "RSA")) {
        *kind = NGX_QUEUES_BASE_JWT_RSA;
        return 1;
    }

    if (ngx_queues_base_jwt_jwk_is(kty, "EC")) {
        *kind = NGX_QUEUES_BASE_JWT_EC;
        return ngx_queues_base_jwt_jwk_is(crv, "P-256");
    }

    if (ngx_queues_base_jwt_jwk_is(kty, "OKP")) {
        *kind = NGX_QUEUES_BASE_JWT_ED;
        return ngx_queues_base_jwt_jwk_is(crv, "Ed25519");
    }

    return 0;
}


/* *alg is the only one that the key is for, or NULL; 0 for one that is not
   supported or of another kind */

static ngx_uint_t
ngx_queues_base_jwt_jwk_alg(ngx_queues_base_jwt_object_t *jwk,
    ngx_queues_base_jwt_kind_e kind, const ngx_queues_base_jwt_alg_t **alg)
{
    ngx_queues_base_json_value_t  *value;

    value = ngx_queues_base_jwt_get(jwk, "alg");

    *alg = NULL;

    if (value == NULL) {
        return 1;
    }

    if (value->type == NGX_QUEUES_BASE_JSON_STRING) {
        *alg = ngx_queues_base_jwt_alg(&value->raw);
    }

    return *alg && (*alg)->kind == kind;
}


/* "use" and "key_ops" say what a key is for; without them it is for all */

static ngx_uint_t
ngx_queues_base_jwt_jwk_verifies(ngx_queues_base_jwt_object_t *jwk)
{
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t  *value, one;

    value = ngx_queues_base_jwt_get(jwk, "use");

    if (value && !ngx_queues_base_jwt_jwk_is(value, "sig")) {
        return 0;
    }

    value = ngx_queues_base_jwt_get(jwk, "key_ops");

    if (value == NULL) {
        return 1;
    }

    if (value->type != NGX_QUEUES_BASE_JSON_ARRAY) {
        return 0;
    }

    ngx_queues_base_json_open(&it, value);

    while (ngx_queues_base_json_next(&it, NULL, &one) == NGX_OK) {
        if (ngx_queues_base_jwt_jwk_is(&one, "verify")) {
            return 1;
        }
    }

    return 0;
}


static ngx_int_t
ngx_queues_base_jwt_jwk_name(ngx_queues_base_jwt_key_t *key,
    ngx_queues_base_jwt_object_t *jwk, const char **error)
{
    ngx_queues_base_json_value_t  *value;

    value = ngx_queues_base_jwt_get(jwk, "kid");

    if (value == NULL) {
        return NGX_OK;
    }

    if (value->type != NGX_QUEUES_BASE_JSON_STRING) {
        *error = "has a \"kid\" that is not a string";
        return NGX_ERROR;
    }

    /* a name, even an empty one, has data */

    key->kid.data = malloc(value->raw.len + 1);
    if (key->kid.data == NULL) {
        *error = "could not be loaded: out of memory";
        return NGX_ERROR;
    }

    ngx_memcpy(key->kid.data, value->raw.data, value->raw.len);
    key->kid.len = value->raw.len;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_jwt_jwk_oct(ngx_queues_base_jwt_key_t *key,
    ngx_queues_base_jwt_object_t *jwk, const char **error)
{
    ngx_int_t  rc;
    ngx_str_t  k;

    if (ngx_queues_base_jwt_jwk_bytes(jwk, "k", &k) != NGX_OK) {
        *error = "has no \"k\" in base64url";
        return NGX_ERROR;
    }

    rc = ngx_queues_base_jwt_key_set_secret(key, &k, error);

    OPENSSL_clear_free(k.data, k.len);

    return rc;
}


static EVP_PKEY *
ngx_queues_base_jwt_jwk_rsa(ngx_queues_base_jwt_object_t *jwk)
{
    BIGNUM          *n, *e;
    EVP_PKEY        *pkey;
    OSSL_PARAM      *params;
    OSSL_PARAM_BLD  *build;

    params = NULL;
    build = OSSL_PARAM_BLD_new();

    n = ngx_queues_base_jwt_jwk_number(jwk, "n");
    e = ngx_queues_base_jwt_jwk_number(jwk, "e");

    if (build && n && e
        && OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, n) == 1
        && OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, e) == 1)
    {
        params = OSSL_PARAM_BLD_to_param(build);
    }

    pkey = params ? ngx_queues_base_jwt_jwk_build("RSA", params) : NULL;

    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(build);
    BN_free(n);
    BN_free(e);

    return pkey;
}


static EVP_PKEY *
ngx_queues_base_jwt_jwk_ec(ngx_queues_base_jwt_object_t *jwk)
{
    u_char      point[1 + 2 * NGX_QUEUES_BASE_JWT_POINT] = { 0x04 };
    OSSL_PARAM  params[] = {
        OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, SN_X9_62_prime256v1,
                               sizeof(SN_X9_62_prime256v1) - 1),
        OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point)),
        OSSL_PARAM_END
    };

    if (!ngx_queues_base_jwt_jwk_point(jwk, "x", point + 1)
        || !ngx_queues_base_jwt_jwk_point(jwk, "y", point + 1
                                                   + NGX_QUEUES_BASE_JWT_POINT))
    {
        return NULL;
    }

    return ngx_queues_base_jwt_jwk_build("EC", params);
}


static EVP_PKEY *
ngx_queues_base_jwt_jwk_build(const char *type, OSSL_PARAM *params)
{
    EVP_PKEY      *pkey;
    EVP_PKEY_CTX  *ctx;

    pkey = NULL;
    ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);

    if (ctx == NULL
        || EVP_PKEY_fromdata_init(ctx) != 1
        || EVP_PKEY_fromdata(ctx, &pkey, EVP_PKEY_PUBLIC_KEY, params) != 1)
    {
        pkey = NULL;
    }

    EVP_PKEY_CTX_free(ctx);

    return pkey;
}


static ngx_queues_base_json_value_t *
ngx_queues_base_jwt_jwk_string(ngx_queues_base_jwt_object_t *jwk,
    const char *name)
{
    ngx_queues_base_json_value_t  *value;

    value = ngx_queues_base_jwt_get(jwk, name);

    return (value && value->type == NGX_QUEUES_BASE_JSON_STRING) ? value
                                                                 : NULL;
}


static ngx_uint_t
ngx_queues_base_jwt_jwk_is(ngx_queues_base_json_value_t *value,
    const char *text)
{
    ngx_str_t  raw = { ngx_strlen(text), (u_char *) text };

    return value && value->type == NGX_QUEUES_BASE_JSON_STRING
           && ngx_queues_base_json_equal(&value->raw, &raw);
}


/* Decodes a member from base64url.  After NGX_OK, the caller frees it. */

static ngx_int_t
ngx_queues_base_jwt_jwk_bytes(ngx_queues_base_jwt_object_t *jwk,
    const char *name, ngx_str_t *bytes)
{
    ngx_queues_base_json_value_t  *value;

    value = ngx_queues_base_jwt_jwk_string(jwk, name);

    if (value == NULL || value->raw.len == 0) {
        return NGX_ERROR;
    }

    bytes->data = OPENSSL_malloc(value->raw.len);
    if (bytes->data == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_base64url_parse(&value->raw, bytes->data, &bytes->len)
        != NGX_OK)
    {
        OPENSSL_clear_free(bytes->data, value->raw.len);
        return NGX_ERROR;
    }

    return NGX_OK;
}


static BIGNUM *
ngx_queues_base_jwt_jwk_number(ngx_queues_base_jwt_object_t *jwk,
    const char *name)
{
    BIGNUM     *n;
    ngx_str_t   bytes;

    if (ngx_queues_base_jwt_jwk_bytes(jwk, name, &bytes) != NGX_OK) {
        return NULL;
    }

    n = BN_bin2bn(bytes.data, (int) bytes.len, NULL);

    OPENSSL_free(bytes.data);

    return n;
}


/* 1 if the member is a coordinate, which is then in p */

static ngx_uint_t
ngx_queues_base_jwt_jwk_point(ngx_queues_base_jwt_object_t *jwk,
    const char *name, u_char *p)
{
    size_t                         len;
    ngx_queues_base_json_value_t  *value;

    value = ngx_queues_base_jwt_jwk_string(jwk, name);

    return value
           && value->raw.len
              == ngx_queues_base_base64url_length(NGX_QUEUES_BASE_JWT_POINT)
           && ngx_queues_base_base64url_parse(&value->raw, p, &len) == NGX_OK;
}
