
/*
 * OpenID Connect tokens (RFC 7519, RS256) as Google's Pub/Sub has them for
 * push, and the keys that sign them, as verifiers read them (RFC 7517).
 */

#ifndef _NGX_QUEUES_BASE_OIDC_H_INCLUDED_
#define _NGX_QUEUES_BASE_OIDC_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include "../json/ngx_queues_base_writer.h"
#include "../text/ngx_queues_base_base64.h"

#include <openssl/evp.h>


#define NGX_QUEUES_BASE_OIDC_KEYS       8
#define NGX_QUEUES_BASE_OIDC_KID_LEN    40
#define NGX_QUEUES_BASE_OIDC_SUB_LEN    21
#define NGX_QUEUES_BASE_OIDC_LIFETIME   3600      /* seconds, iat to exp */

/* to sign with 4096 bits takes ten times as long as with 2048: some ms */
#define NGX_QUEUES_BASE_OIDC_BITS_MAX   4096


/* a public number of a key, in base64url */

typedef struct {
    size_t  len;
    u_char  digits[ngx_queues_base_base64url_length(
                                           NGX_QUEUES_BASE_OIDC_BITS_MAX / 8)];
} ngx_queues_base_oidc_number_t;


typedef struct {
    EVP_PKEY                          *pkey;
    u_char                             kid[NGX_QUEUES_BASE_OIDC_KID_LEN];
    ngx_queues_base_oidc_number_t      n;
    ngx_queues_base_oidc_number_t      e;
} ngx_queues_base_oidc_key_t;


/* the first one signs */

typedef struct {
    ngx_uint_t                         nkeys;
    ngx_queues_base_oidc_key_t         keys[NGX_QUEUES_BASE_OIDC_KEYS];
} ngx_queues_base_oidc_keys_t;


/* A subscriber chooses the email and the audience, but not the project. */
typedef struct {
    ngx_str_t                          project;   /* "organization/project" */
    ngx_str_t                          email;
    ngx_str_t                          audience;
} ngx_queues_base_oidc_sender_t;


typedef struct {
    ngx_str_t                          issuer;    /* without the project */
    ngx_queues_base_oidc_sender_t      sender;
    int64_t                            now;       /* seconds since 1970 */
} ngx_queues_base_oidc_claims_t;


#pragma GCC visibility push(hidden)


/* No keys; NULL when out of memory. */
ngx_queues_base_oidc_keys_t *ngx_queues_base_oidc_keys_create(void);

/* Private parts are wiped.  keys may be NULL. */
void ngx_queues_base_oidc_keys_destroy(ngx_queues_base_oidc_keys_t *keys);

/*
 * Adds the private keys of a file, RSA in PEM.  The text may be wiped
 * afterwards.  NGX_ERROR with *error, a constant sentence without its subject,
 * "is ...", and *number, the key of the file that is meant, from 1, or 0 for
 * the file; keys are only good for destroy then.
 */
ngx_int_t ngx_queues_base_oidc_keys_add(ngx_queues_base_oidc_keys_t *keys,
    ngx_str_t *text, const char **error, ngx_uint_t *number);

/* Writes the JWKS of the public keys. */
void ngx_queues_base_oidc_jwks(ngx_queues_json_t *out,
    ngx_queues_base_oidc_keys_t *keys);

/*
 * The account's id, NGX_QUEUES_BASE_OIDC_SUB_LEN digits: always the same of an
 * email, and for no two in practice.  Returns the end, NULL where OpenSSL has
 * failed.
 */
u_char *ngx_queues_base_oidc_subject(u_char *p, ngx_str_t *email);

/* Signs a token, whose data the caller frees.  The pool is for scratch use. */
ngx_int_t ngx_queues_base_oidc_token(ngx_queues_base_oidc_keys_t *keys,
    ngx_queues_base_oidc_claims_t *claims, ngx_pool_t *pool, ngx_str_t *token);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_OIDC_H_INCLUDED_ */
