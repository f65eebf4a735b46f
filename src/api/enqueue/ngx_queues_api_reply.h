
/* "reply=" of queues_enqueue: the sender waits for the application's response. */

#ifndef _NGX_QUEUES_API_REPLY_H_INCLUDED_
#define _NGX_QUEUES_API_REPLY_H_INCLUDED_


#include "ngx_queues_api_enqueue.h"
#include "../../base/crypto/ngx_queues_base_token.h"
#include "../../stat/ngx_queues_stat_metrics.h"
#include "../../store/queue/ngx_queues_store_reply.h"


#define NGX_QUEUES_API_REPLY_PARAMETER  "ezgh-reply"


struct ngx_queues_api_reply_conf_s {
    ngx_msec_t                    wait;
    ngx_msec_t                    ttl;
    ngx_http_core_srv_conf_t     *server;
    ngx_str_t                     location;
    ngx_str_t                     place;        /* what a token is bound to */
};


/* a sender, or a GET of a reply URL */
struct ngx_queues_api_waiter_s {
    ngx_queues_base_token_t       token;        /* the message and its owner */
    ngx_queues_store_sent_t       sent;
    ngx_msec_t                    wait;
    int64_t                       retention;    /* the queue's, in seconds */
    ngx_queues_stat_reply_e       outcome;

    unsigned                      by_content:1; /* the queue deduplicates so */
    unsigned                      by_url:1;
    unsigned                      async:1;      /* Prefer: respond-async */
    unsigned                      has_slot:1;
    unsigned                      limited:1;    /* it may not wait */
    unsigned                      recorded:1;   /* in the request metrics */
};


#pragma GCC visibility push(hidden)


/* Completes a location's settings.  NGX_ERROR after an [emerg]. */
ngx_int_t ngx_queues_api_reply_link(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue);

/* Makes a request that is about to be enqueued a waiter, then calls api->next. */
void ngx_queues_api_reply_begin(ngx_queues_api_t *api);

/* Describes the sender of a finished message.  NGX_ERROR: out of memory. */
ngx_int_t ngx_queues_api_reply_sender(ngx_queues_api_t *api,
    ngx_queues_store_send_t *message, ngx_str_t *sender);

/* Adds ezgh.reply to a waiter's finished message.  NGX_ERROR: out of memory. */
ngx_int_t ngx_queues_api_reply_mark(ngx_queues_api_t *api, ngx_uint_t fifo,
    ngx_queues_store_send_t *message);

/* Waits for the reply to the stored message, and responds. */
void ngx_queues_api_reply_await(ngx_queues_api_t *api,
    ngx_queues_store_sent_t *sent);

/* 1 for a GET or HEAD of a reply URL, and the handler of that. */
ngx_uint_t ngx_queues_api_reply_is_url(ngx_http_request_t *r);
void ngx_queues_api_reply_get(ngx_queues_http_op_t *op);

/* Sets the waiter's token from the URL, and masks it for the logs. */
ngx_int_t ngx_queues_api_reply_open_url(ngx_queues_api_t *api);

/* Adds the reply URL as Location.  NGX_ERROR: out of memory. */
ngx_int_t ngx_queues_api_reply_add_url(ngx_queues_api_t *api);

/* Responds with the application's response. */
void ngx_queues_api_reply_send(ngx_queues_api_t *api,
    ngx_queues_base_reply_t *reply);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_REPLY_H_INCLUDED_ */
