
/* What the files of this folder share. */

#ifndef _NGX_QUEUES_API_VERIFY_PARTS_H_INCLUDED_
#define _NGX_QUEUES_API_VERIFY_PARTS_H_INCLUDED_


#include "ngx_queues_api_verify.h"


#define ngx_queues_api_verify_is(api, flag)                                   \
    ((api)->verifier->signature->signer.scheme.flags & (flag))


typedef void (*ngx_queues_api_verdict_pt)(ngx_queues_api_t *api,
    ngx_queues_base_signed_t *request, ngx_queues_base_verdict_e verdict);


#pragma GCC visibility push(hidden)


/* Warns if this line of a parameter's file is more than a secret. */
void ngx_queues_api_verify_lint(ngx_conf_t *cf, const char *parameter,
    ngx_str_t *file, ngx_uint_t number, ngx_str_t *line);

/*
 * Verifies the body in later iterations of the event loop.  After NGX_OK,
 * "done" is called, unless the request ends first.
 */
ngx_int_t ngx_queues_api_slices_start(ngx_queues_api_t *api,
    ngx_queues_base_signed_t *request, ngx_queues_api_verdict_pt done);

/* 1 if only the body shows whether this is Slack's unsigned "ssl_check". */
ngx_uint_t ngx_queues_api_verify_may_be_unsigned(ngx_queues_api_t *api);

/* These return NGX_OK after a response, and NGX_DECLINED for an event. */
ngx_int_t ngx_queues_api_verify_ssl_check(ngx_queues_api_t *api);
ngx_int_t ngx_queues_api_verify_challenge(ngx_queues_api_t *api,
    ngx_queues_base_signed_t *verified);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_VERIFY_PARTS_H_INCLUDED_ */
