
/* HMAC and SHA-256, without a lookup of the algorithm for each text. */

#ifndef _NGX_QUEUES_BASE_MAC_H_INCLUDED_
#define _NGX_QUEUES_BASE_MAC_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include <openssl/sha.h>
#include <openssl/types.h>


#define NGX_QUEUES_BASE_MAC_MAX  64


typedef enum {
    NGX_QUEUES_BASE_SHA256 = 0,
    NGX_QUEUES_BASE_SHA1,
    NGX_QUEUES_BASE_SHA512,
    NGX_QUEUES_BASE_NDIGESTS
} ngx_queues_base_digest_e;


typedef struct {
    size_t  len;
    u_char  data[NGX_QUEUES_BASE_MAC_MAX];
} ngx_queues_base_mac_t;


/* an HMAC-SHA256 key: both hashes have taken their first block (RFC 2104) */
typedef struct {
    SHA256_CTX  inner;
    SHA256_CTX  outer;
} ngx_queues_base_hmac_t;


#pragma GCC visibility push(hidden)


/* their names, followed by NULL */
extern const char *const  ngx_queues_base_digests[NGX_QUEUES_BASE_NDIGESTS + 1];


/* NGX_ERROR if OpenSSL fails.  A copy of the last key stays in memory. */
ngx_int_t ngx_queues_base_mac(ngx_queues_base_digest_e digest,
    const ngx_str_t *key, const ngx_str_t *parts, ngx_uint_t n,
    ngx_queues_base_mac_t *mac);

/* The same as a context, which the caller updates and frees; or NULL. */
EVP_MAC_CTX *ngx_queues_base_mac_open(ngx_queues_base_digest_e digest,
    const ngx_str_t *key);

/* Overwrites that copy. */
ngx_int_t ngx_queues_base_mac_forget(ngx_queues_base_digest_e digest);

/* For hot paths.  Keys and results have SHA256_DIGEST_LENGTH bytes. */
ngx_int_t ngx_queues_base_sha256(const u_char *data, size_t len, u_char *hash);
ngx_int_t ngx_queues_base_hmac_init(ngx_queues_base_hmac_t *hmac,
    const u_char *key);
ngx_int_t ngx_queues_base_hmac(const ngx_queues_base_hmac_t *hmac,
    const u_char *data, size_t len, u_char *mac);

/* 1 if they are equal.  The time depends only on the length of "given". */
ngx_uint_t ngx_queues_base_secret_equal(const ngx_str_t *given,
    const ngx_str_t *secret);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_MAC_H_INCLUDED_ */
