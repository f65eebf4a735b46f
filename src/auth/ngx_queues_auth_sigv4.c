
#include "ngx_queues_auth_sigv4.h"
#include "ngx_queues_auth_keys.h"
#include "../base/crypto/ngx_queues_base_mac.h"
#include "../base/crypto/ngx_queues_base_sigv4.h"
#include "../base/text/ngx_queues_base_text.h"
#include "../net/ngx_queues_net_authority.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>


#define NGX_QUEUES_AUTH_SIGV4_SKEW     900     /* seconds */
#define NGX_QUEUES_AUTH_SIGV4_CACHE    251
#define NGX_QUEUES_AUTH_SIGV4_HEX_LEN  64

#define NGX_QUEUES_AUTH_SIGV4_SCOPE_MAX                                       \
    (sizeof("YYYYMMDD//sqs/aws4_request") + NGX_QUEUES_BASE_SIGV4_REGION_MAX)


/* the signing key of a credential for one day, region and service */
typedef struct {
    ngx_queues_auth_key_t            *key;
    size_t                            scope_len;
    u_char                            scope[NGX_QUEUES_AUTH_SIGV4_SCOPE_MAX];
    ngx_queues_base_hmac_t            hmac;
} ngx_queues_auth_sigv4_derived_t;


typedef struct {
    ngx_queues_auth_keys_t           *keys;
    ngx_queues_auth_sigv4_derived_t   cache[NGX_QUEUES_AUTH_SIGV4_CACHE];
} ngx_queues_auth_sigv4_conf_t;


struct ngx_queues_auth_sigv4_state_s {
    ngx_queues_base_sigv4_t           sig;
    ngx_queues_auth_sigv4_conf_t     *conf;
    ngx_queues_auth_key_t            *key;
    ngx_http_request_t               *request;
    ngx_pool_t                       *pool;
};


ngx_int_t
ngx_queues_auth_sigv4_load(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_queues_auth_sigv4_conf_t  *conf;

    if (qmcf->sqs_credentials_file.len == 0) {
        return NGX_OK;
    }

    conf = ngx_pcalloc(cf->pool, sizeof(ngx_queues_auth_sigv4_conf_t));
    if (conf == NULL) {
        return NGX_ERROR;
    }

    conf->keys = ngx_queues_auth_keys_load(cf, &qmcf->sqs_credentials_file,
                                           NGX_QUEUES_AUTH_KEYS_SQS);

    if (conf->keys == NULL) {
        return NGX_ERROR;
    }

    qmcf->sqs_credentials = conf;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_auth_sigv4_request(ngx_http_request_t *r, ngx_pool_t *pool,
    ngx_queues_base_sigv4_t *sig)
{
    ngx_uint_t        i, n;
    ngx_keyval_t     *header;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *h;

    sig->method = r->method_name;
    sig->query = r->unparsed_uri;
    (void) ngx_queues_base_word(&sig->query, '?', &sig->path);

    n = 1;

    for (part = &r->headers_in.headers.part; part; part = part->next) {
        n += part->nelts;
    }

    header = ngx_palloc(pool, n * sizeof(ngx_keyval_t));
    if (header == NULL) {
        return NGX_ERROR;
    }

    sig->headers = header;

    for (part = &r->headers_in.headers.part; part; part = part->next) {
        h = part->elts;

        for (i = 0; i < part->nelts; i++, header++) {
            header->key.len = h[i].key.len;
            header->key.data = h[i].lowcase_key;
            header->value = h[i].value;
        }
    }

    /* HTTP/3 does not turn ":authority" into a header */

    if (r->headers_in.host == NULL) {
        ngx_str_set(&header->key, "host");
        header->value = ngx_queues_net_authority(r);

        if (header->value.len) {
            header++;
        }
    }

    sig->nheaders = header - sig->headers;

    return NGX_OK;
}


/* SDKs recognize "Signature expired" and "Signature not yet current". */

static const char *
ngx_queues_auth_sigv4_check_scope(ngx_queues_base_sigv4_t *sig)
{
    int64_t  age;

    if (ngx_memcmp(sig->scope.data, sig->timestamp.data,
                   NGX_QUEUES_BASE_SIGV4_DATE_LEN)
        != 0)
    {
        return "The date in Credential must be the date of X-Amz-Date.";
    }

    age = ngx_time() - sig->time;

    if (age < -NGX_QUEUES_AUTH_SIGV4_SKEW) {
        return "Signature not yet current: X-Amz-Date is more than 15 minutes "
               "ahead of the server. Check both clocks.";
    }

    if (sig->expires == 0 && age > NGX_QUEUES_AUTH_SIGV4_SKEW) {
        return "Signature expired: X-Amz-Date is more than 15 minutes behind "
               "the server. Check both clocks.";
    }

    if (sig->expires && age > sig->expires) {
        return "Signature expired: the URL is older than X-Amz-Expires. "
               "Presign a new one.";
    }

    return NULL;
}


ngx_queues_auth_sigv4_e
ngx_queues_auth_sigv4_begin(ngx_queues_conf_main_t *qmcf, ngx_http_request_t *r,
    ngx_pool_t *pool, ngx_queues_auth_sigv4_t *auth)
{
    void                           *buf;
    ngx_int_t                       rc;
    ngx_queues_auth_sigv4_state_t  *state;

    ngx_memzero(auth, sizeof(ngx_queues_auth_sigv4_t));

    auth->message = "The signature could not be checked. Retry the request.";

    state = ngx_pcalloc(pool, sizeof(ngx_queues_auth_sigv4_state_t));

    if (state == NULL
        || ngx_queues_auth_sigv4_request(r, pool, &state->sig) != NGX_OK)
    {
        return NGX_QUEUES_AUTH_SIGV4_ERROR;
    }

    buf = ngx_palloc(pool, ngx_queues_base_sigv4_parse_size(&state->sig));
    if (buf == NULL) {
        return NGX_QUEUES_AUTH_SIGV4_ERROR;
    }

    rc = ngx_queues_base_sigv4_parse(&state->sig, buf, &auth->message);

    if (rc == NGX_DECLINED) {
        auth->message = "The request is not signed. Sign it with AWS Signature "
                        "Version 4.";
        return NGX_QUEUES_AUTH_SIGV4_MISSING;
    }

    if (rc != NGX_OK) {
        return NGX_QUEUES_AUTH_SIGV4_MALFORMED;
    }

    auth->region = state->sig.region;
    auth->service = state->sig.service;
    auth->state = state;

    state->request = r;
    state->pool = pool;
    state->conf = qmcf->sqs_credentials;

    if (state->conf) {
        state->key = ngx_queues_auth_keys_find(state->conf->keys,
                                               &state->sig.key_id);
    }

    if (state->key == NULL) {
        auth->message = "Unknown access key id. Use one from the "
                        "queues_sqs_credentials file.";
        return NGX_QUEUES_AUTH_SIGV4_UNKNOWN_KEY;
    }

    /* this also keeps the scope within NGX_QUEUES_AUTH_SIGV4_SCOPE_MAX */

    if (!ngx_queues_text_is(&auth->service, "sqs")
        && !ngx_queues_text_is(&auth->service, "sts"))
    {
        auth->message = "Credential must be scoped to the service sqs.";
        return NGX_QUEUES_AUTH_SIGV4_OTHER_SERVICE;
    }

    auth->message = ngx_queues_auth_sigv4_check_scope(&state->sig);

    return auth->message ? NGX_QUEUES_AUTH_SIGV4_MISMATCH
                         : NGX_QUEUES_AUTH_SIGV4_OK;
}


static ngx_int_t
ngx_queues_auth_sigv4_derive(ngx_queues_auth_key_t *key, ngx_str_t scope,
    ngx_queues_auth_sigv4_derived_t *derived)
{
    u_char     *last, mac[NGX_QUEUES_BASE_SIGV4_SIZE];
    u_char      secret[sizeof("AWS4") + NGX_QUEUES_BASE_KEYS_SECRET_MAX];
    ngx_int_t   rc;
    ngx_str_t   part;

    ngx_memzero(derived, sizeof(ngx_queues_auth_sigv4_derived_t));

    derived->key = key;
    derived->scope_len = scope.len;
    ngx_memcpy(derived->scope, scope.data, scope.len);

    last = ngx_sprintf(secret, "AWS4%V", &key->secret);
    rc = NGX_OK;

    while (ngx_queues_base_word(&scope, '/', &part) == NGX_OK) {
        if (HMAC(EVP_sha256(), secret, (int) (last - secret), part.data,
                 part.len, mac, NULL)
            == NULL)
        {
            rc = NGX_ERROR;
            break;
        }

        last = ngx_cpymem(secret, mac, sizeof(mac));
    }

    if (rc == NGX_OK) {
        rc = ngx_queues_base_hmac_init(&derived->hmac, secret);
    }

    ngx_explicit_memzero(mac, sizeof(mac));
    ngx_explicit_memzero(secret, sizeof(secret));

    return rc;
}


static ngx_int_t
ngx_queues_auth_sigv4_canonical(ngx_queues_auth_sigv4_state_t *state,
    ngx_str_t *body, ngx_str_t *canonical)
{
    u_char  *p, hash[NGX_QUEUES_BASE_SIGV4_SIZE];

    p = ngx_pnalloc(state->pool,
                    ngx_queues_base_sigv4_canonical_size(&state->sig)
                    + NGX_QUEUES_AUTH_SIGV4_HEX_LEN);

    if (p == NULL
        || ngx_queues_base_sha256(body->data, body->len, hash) != NGX_OK)
    {
        return NGX_ERROR;
    }

    canonical->data = p;
    p = ngx_queues_base_sigv4_canonical(&state->sig, p);
    canonical->len = ngx_hex_dump(p, hash, sizeof(hash)) - canonical->data;

    return NGX_OK;
}


/* NGX_DECLINED if the signature is not that of the canonical request. */

static ngx_int_t
ngx_queues_auth_sigv4_match(ngx_queues_base_sigv4_t *sig,
    ngx_queues_base_hmac_t *hmac, ngx_str_t *canonical)
{
    u_char  *p, hash[NGX_QUEUES_BASE_SIGV4_SIZE];
    u_char   text[sizeof(NGX_QUEUES_BASE_SIGV4_ALGORITHM)
                  + NGX_QUEUES_BASE_SIGV4_TIME_LEN + 1
                  + NGX_QUEUES_AUTH_SIGV4_SCOPE_MAX + 1
                  + NGX_QUEUES_AUTH_SIGV4_HEX_LEN];

    if (ngx_queues_base_sha256(canonical->data, canonical->len, hash)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    p = ngx_queues_base_copy(text, NGX_QUEUES_BASE_SIGV4_ALGORITHM "\n");
    p = ngx_cpymem(p, sig->timestamp.data, NGX_QUEUES_BASE_SIGV4_TIME_LEN);
    *p++ = LF;
    p = ngx_cpymem(p, sig->scope.data, sig->scope.len);
    *p++ = LF;
    p = ngx_hex_dump(p, hash, NGX_QUEUES_BASE_SIGV4_SIZE);

    if (ngx_queues_base_hmac(hmac, text, p - text, hash) != NGX_OK) {
        return NGX_ERROR;
    }

    return CRYPTO_memcmp(hash, sig->signature, sizeof(hash)) == 0
           ? NGX_OK : NGX_DECLINED;
}


/*
 * Otherwise, a normalized path may name another queue than the path as sent.
 * nginx can parse the path before or after it selects the virtual server.
 */

static ngx_uint_t
ngx_queues_auth_sigv4_merges_slashes(ngx_http_request_t *r)
{
    ngx_http_core_srv_conf_t  *initial, *selected;

    initial = ngx_http_get_module_srv_conf(r->http_connection->conf_ctx,
                                           ngx_http_core_module);
    selected = ngx_http_get_module_srv_conf(r, ngx_http_core_module);

    return initial->merge_slashes && selected->merge_slashes;
}


ngx_queues_auth_sigv4_e
ngx_queues_auth_sigv4_verify(ngx_queues_auth_sigv4_t *auth, ngx_str_t *body)
{
    ngx_int_t                         rc;
    ngx_str_t                        *scope, canonical;
    ngx_uint_t                        slot;
    ngx_queues_auth_sigv4_state_t    *state;
    ngx_queues_auth_sigv4_derived_t   derived;

    state = auth->state;
    scope = &state->sig.scope;

    slot = ((uintptr_t) state->key
            + ngx_hash_key(state->sig.region.data, state->sig.region.len))
           % NGX_QUEUES_AUTH_SIGV4_CACHE;

    derived = state->conf->cache[slot];

    auth->message = "The signature could not be checked. Retry the request.";

    if ((derived.key != state->key || derived.scope_len != scope->len
         || ngx_memcmp(derived.scope, scope->data, scope->len) != 0)
        && ngx_queues_auth_sigv4_derive(state->key, *scope, &derived) != NGX_OK)
    {
        return NGX_QUEUES_AUTH_SIGV4_ERROR;
    }

    if (ngx_queues_auth_sigv4_canonical(state, body, &canonical) != NGX_OK) {
        return NGX_QUEUES_AUTH_SIGV4_ERROR;
    }

    /* some clients sign the path as they send it, and others normalize it */

    rc = ngx_queues_auth_sigv4_match(&state->sig, &derived.hmac, &canonical);

    if (rc == NGX_DECLINED
        && ngx_queues_auth_sigv4_merges_slashes(state->request)
        && ngx_queues_base_sigv4_normalize(&state->sig, &canonical) == NGX_OK)
    {
        rc = ngx_queues_auth_sigv4_match(&state->sig, &derived.hmac,
                                         &canonical);
    }

    if (rc == NGX_ERROR) {
        return NGX_QUEUES_AUTH_SIGV4_ERROR;
    }

    if (rc == NGX_DECLINED) {
        auth->message = "The signature does not match the request. Check the "
                        "secret access key, and that no proxy changes the "
                        "Host header, the URL or the body.";
        return NGX_QUEUES_AUTH_SIGV4_MISMATCH;
    }

    /* only a valid signature may evict a cached key */

    state->conf->cache[slot] = derived;

    auth->principal = &state->key->principal;
    auth->message = NULL;

    return NGX_QUEUES_AUTH_SIGV4_OK;
}
