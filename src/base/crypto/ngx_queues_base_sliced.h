
/* Verifies an HMAC signature over a body that is given in slices. */

#ifndef _NGX_QUEUES_BASE_SLICED_H_INCLUDED_
#define _NGX_QUEUES_BASE_SLICED_H_INCLUDED_


#include "ngx_queues_base_scheme.h"


/*
 * Ed25519 and Twilio's sorted form need the body in one piece, and a text with
 * {url} is hashed up to four times for each secret.
 */
#define ngx_queues_base_sliced_supports(scheme)                               \
    (!((scheme)->flags                                                        \
       & (NGX_QUEUES_BASE_SCHEME_URL|NGX_QUEUES_BASE_SCHEME_PUBLIC)))


typedef struct {
    ngx_queues_base_signer_t  *signer;
    ngx_queues_base_signed_t   request;
    EVP_MAC_CTX               *macs[NGX_QUEUES_BASE_SCHEME_SECRETS];
    ngx_str_t                  parts[NGX_QUEUES_BASE_SCHEME_PARTS];
    ngx_uint_t                 nparts;
    ngx_uint_t                 body_index;      /* in parts */
} ngx_queues_base_sliced_t;


#pragma GCC visibility push(hidden)


/* Copies a request that was read.  Call close() also after NGX_ERROR. */
ngx_int_t ngx_queues_base_sliced_open(ngx_queues_base_sliced_t *sliced,
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request);

/* NGX_ERROR if OpenSSL fails. */
ngx_int_t ngx_queues_base_sliced_add(ngx_queues_base_sliced_t *sliced,
    const ngx_str_t *slice);

/* After the last slice: as ngx_queues_base_scheme_verify() for the copy. */
ngx_queues_base_verdict_e ngx_queues_base_sliced_verdict(
    ngx_queues_base_sliced_t *sliced);

void ngx_queues_base_sliced_close(ngx_queues_base_sliced_t *sliced);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_SLICED_H_INCLUDED_ */
