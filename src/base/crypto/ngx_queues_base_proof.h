
/*
 * The proof that a message was verified on arrival.  Its attributes begin with
 *
 *     {"ezgh.verified":"SIGNATURE NAME","ezgh.proof":"base64url(KEY ID, MAC)"
 *
 * The MAC covers the queue, the name, the other attributes and the body.  Its
 * key comes from queues_secret_file, so access to Redis cannot produce one.
 * If a template verified the message, the first other attribute is its binding.
 */

#ifndef _NGX_QUEUES_BASE_PROOF_H_INCLUDED_
#define _NGX_QUEUES_BASE_PROOF_H_INCLUDED_


#include "ngx_queues_base_seal.h"


#define NGX_QUEUES_BASE_PROOF_BINDING  "ezgh.template"

#define NGX_QUEUES_BASE_PROOF_ID_SIZE  4
#define NGX_QUEUES_BASE_PROOF_SIZE     24       /* with the key id */

/* what a proof adds to the attributes, without the signature's name */
#define NGX_QUEUES_BASE_PROOF_OVERHEAD  80


typedef struct {
    u_char     id[NGX_QUEUES_BASE_PROOF_ID_SIZE];
    u_char     bytes[32];
} ngx_queues_base_proof_key_t;


typedef struct {
    ngx_str_t  name;
    ngx_str_t  members;         /* the other attributes, without braces */
    ngx_str_t  binding;         /* in the members; may be empty */
    u_char     bytes[NGX_QUEUES_BASE_PROOF_SIZE];
} ngx_queues_base_proof_t;


#pragma GCC visibility push(hidden)


/* NGX_ERROR if OpenSSL fails. */
ngx_int_t ngx_queues_base_proof_key(ngx_queues_base_seal_key_t *secret,
    ngx_queues_base_proof_key_t *key);

/*
 * Writes attributes, which are empty or a compact JSON object, with a proof.
 * The body is as stored.  Returns the end, or NULL if OpenSSL fails.
 */
u_char *ngx_queues_base_proof_write(u_char *p, ngx_queues_base_proof_key_t *key,
    ngx_str_t *queue, ngx_str_t *name, ngx_str_t *attributes, ngx_str_t *body);

/* NGX_DECLINED if the attributes have no well-formed proof. */
ngx_int_t ngx_queues_base_proof_read(ngx_str_t *attributes,
    ngx_queues_base_proof_t *proof);

/* NGX_DECLINED if it is not for this message; NGX_ERROR if OpenSSL fails. */
ngx_int_t ngx_queues_base_proof_check(ngx_queues_base_proof_t *proof,
    ngx_queues_base_proof_key_t *key, ngx_str_t *queue, ngx_str_t *body);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_PROOF_H_INCLUDED_ */
