
/*
 * The stored form of a push target.  Its URL is an endpoint or "location:NAME".
 * Its headers are "NAME,NAME ORIGIN CIPHERTEXT".  The ciphertext is bound to
 * the subscription and the origin, so no other destination can receive it.
 *
 * Its attribute headers are lines of "HEADER: ATTRIBUTE".  Its signature is
 * "NAME", or "NAME CIPHERTEXT" with a secret that is bound to the subscription.
 */

#ifndef _NGX_QUEUES_STORE_TARGET_H_INCLUDED_
#define _NGX_QUEUES_STORE_TARGET_H_INCLUDED_


#include "ngx_queues_store_push.h"
#include "../../conf/ngx_queues_conf_push.h"


#define NGX_QUEUES_STORE_LOCATION     "location:"
#define NGX_QUEUES_STORE_HEADERS_MAX  NGX_QUEUES_BASE_SEAL_MAX

#define NGX_QUEUES_STORE_SIGNATURE_SECRET_MAX  256

/* "org/project/queue" */
#define NGX_QUEUES_STORE_PATH_MAX     1024


#pragma GCC visibility push(hidden)


/* Returns 1 and the name if the URL refers to a location. */
ngx_uint_t ngx_queues_store_target_name(ngx_str_t *url, ngx_str_t *name);

/* Writes "org/project/queue" to buf, of NGX_QUEUES_STORE_PATH_MAX bytes. */
ngx_str_t ngx_queues_store_target_path(u_char *buf, ngx_str_t *root,
    ngx_str_t *queue);

/* NULL if this node has no such location, or the queue may not use it. */
ngx_queues_conf_target_t *ngx_queues_store_target_location(
    ngx_queues_conf_push_t *conf, ngx_str_t *root, ngx_str_t *queue,
    ngx_str_t *name);

/* The comma-separated names of stored headers. */
ngx_str_t ngx_queues_store_headers_names(ngx_str_t *headers);

/* 1 if there are no headers, or they were set for the origin of this URL. */
ngx_uint_t ngx_queues_store_headers_match(ngx_str_t *headers, ngx_str_t *url);

/* Sets target->headers, for target->url, from lines that end with CRLF. */
ngx_int_t ngx_queues_store_headers_encrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_str_t *lines, ngx_pool_t *pool);

/* The reverse.  lines->data has room for target->headers.len bytes. */
ngx_int_t ngx_queues_store_headers_decrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_str_t *lines);

ngx_str_t ngx_queues_store_signature_name(ngx_str_t *signature);

/* Replaces the secret in target->signature, unless the new one is empty. */
ngx_int_t ngx_queues_store_signature_encrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_str_t *secret, ngx_pool_t *pool);

/*
 * The reverse; the secret is empty if there is none.  secret->data has space
 * for NGX_QUEUES_STORE_SIGNATURE_SECRET_MAX bytes.
 */
ngx_int_t ngx_queues_store_signature_decrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_str_t *secret);

/*
 * Encrypts the headers and the signature's secret with the current key, so that
 * they need no older one.  One that no key decrypts stays as it is.
 */
ngx_int_t ngx_queues_store_target_reencrypt(ngx_queues_conf_push_t *conf,
    ngx_str_t *root, ngx_str_t *id, ngx_queues_store_target_t *target,
    ngx_pool_t *pool);

/* The API field of a setting that needs the format "raw"; NULL if none is set. */
const char *ngx_queues_store_target_raw_setting(
    ngx_queues_store_target_t *target);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_TARGET_H_INCLUDED_ */
