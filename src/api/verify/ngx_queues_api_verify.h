
/* queues_signature: verifies incoming webhooks, and responds to handshakes. */

#ifndef _NGX_QUEUES_API_VERIFY_H_INCLUDED_
#define _NGX_QUEUES_API_VERIFY_H_INCLUDED_


#include "../core/ngx_queues_api.h"


/* a location's "verify=" */
struct ngx_queues_api_verifier_s {
    ngx_str_t                     name;
    ngx_queues_conf_signature_t  *signature;
    ngx_str_t                     queue;            /* its path, for the log */
    time_t                        problem_logged;
};


#pragma GCC visibility push(hidden)


/* Decides which targets get signatures, and derives the keys of proofs. */
ngx_int_t ngx_queues_api_verify_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/* 1 if there is a signature that reads the header with this lowercase name. */
ngx_uint_t ngx_queues_api_verify_uses(ngx_queues_api_verifier_t *verifier,
    ngx_str_t *name);

/* For the scheme "token".  NGX_DECLINED unless the request has a valid one. */
ngx_int_t ngx_queues_api_verify_find_token(ngx_http_request_t *r,
    ngx_queues_base_signer_t *signer, ngx_str_t *token);


/* The following need api->verifier. */

/* 1 if the request lacks a header of the signature. */
ngx_uint_t ngx_queues_api_verify_is_unsigned(ngx_queues_api_t *api);

/*
 * Responds to Meta's handshake, or to a request whose headers already fail
 * verification, and returns as a content handler does.  Otherwise NGX_DECLINED.
 */
ngx_int_t ngx_queues_api_verify_head(ngx_queues_api_t *api);

/*
 * Verifies a request whose body was read.  Calls "verified" for an authentic
 * event, and responds to any other request.  For a large body, either happens
 * after this has returned.
 */
void ngx_queues_api_verify(ngx_queues_api_t *api,
    ngx_queues_api_start_pt verified);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_VERIFY_H_INCLUDED_ */
