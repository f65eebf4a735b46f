
/* queues_signature, and "verify=" of queues_enqueue. */

#ifndef _NGX_QUEUES_API_VERIFY_H_INCLUDED_
#define _NGX_QUEUES_API_VERIFY_H_INCLUDED_


#include "ngx_queues_api_enqueue.h"


#pragma GCC visibility push(hidden)


char *ngx_queues_api_signature_parse(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);

/* Resolves each "verify=", and decides which targets get signatures. */
ngx_int_t ngx_queues_api_verify_check(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf);

/*
 * Responds to Meta's handshake, or to a request that its headers already
 * condemn, and returns as a content handler does.  Otherwise NGX_DECLINED.
 */
ngx_int_t ngx_queues_api_verify_head(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf);

/*
 * Verifies a request whose body was read, then applies the rate limits.
 * NGX_DONE after a response: an error, or Slack's handshake.
 */
ngx_int_t ngx_queues_api_verify(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf);

/*
 * Rejects a message that has a token, and adds the proof for "verify=".
 * Returns like ngx_queues_api_enqueue_message().
 */
ngx_int_t ngx_queues_api_verify_mark(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_queues_store_send_t *message);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_VERIFY_H_INCLUDED_ */
