
/*
 * Push subscriptions: their settings read and written as JSON, their signing
 * secrets, their list.  For src/api only.
 */

#ifndef _NGX_QUEUES_API_SUBSCRIPTIONS_H_INCLUDED_
#define _NGX_QUEUES_API_SUBSCRIPTIONS_H_INCLUDED_


#include "ngx_queues_api_queues.h"
#include "../core/ngx_queues_api_push_status.h"
#include "../../base/crypto/ngx_queues_base_seal.h"
#include "../../base/crypto/ngx_queues_base_sign.h"
#include "../../store/push/ngx_queues_store_target.h"


#define NGX_QUEUES_API_TIMEOUT          30
#define NGX_QUEUES_API_TIMEOUT_MAX      60
#define NGX_QUEUES_API_CONCURRENCY      10
#define NGX_QUEUES_API_CONCURRENCY_MAX  100

#define NGX_QUEUES_API_SEALED_MAX                                             \
    ngx_queues_base_seal_length(NGX_QUEUES_BASE_SECRET_SIZE)


/* a new signing secret, until it is answered */
typedef struct {
    u_char        plain[NGX_QUEUES_BASE_SECRET_SIZE];
    u_char        text[NGX_QUEUES_API_SEALED_MAX];
    ngx_str_t     sealed;                          /* in text */
} ngx_queues_api_secret_t;


typedef enum {
    NGX_QUEUES_API_KIND_UNSET = 0,
    NGX_QUEUES_API_KIND_HTTPS,
    NGX_QUEUES_API_KIND_LOCATION
} ngx_queues_api_target_kind_e;


/* the settings in a create or update request */
typedef struct {
    ngx_queues_store_target_t      stored;
    ngx_queues_api_target_kind_e   kind;
    ngx_str_t                      lines;   /* headers; no data: not given */
} ngx_queues_api_target_t;


#pragma GCC visibility push(hidden)


/*
 * Reads the body of a create call with its defaults; the queue that it names
 * becomes that of the request.  Or that of an update: settings that it does not
 * name become -1, an empty URL.  NGX_ERROR after they have answered.
 */
ngx_int_t ngx_queues_api_subscription_new(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_uint_t *paused);
ngx_int_t ngx_queues_api_subscription_change(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target);

/* These return NGX_ERROR after they have sent an error response. */

ngx_int_t ngx_queues_api_target_read(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *value, ngx_queues_api_target_t *target);
ngx_int_t ngx_queues_api_target_headers(ngx_queues_api_t *api,
    ngx_queues_base_json_value_t *object, ngx_str_t *lines);

/* Requires the URL or the name, whichever the kind needs. */
ngx_int_t ngx_queues_api_target_required(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target);

/* Checks that the queue may use the location, if the target names one. */
ngx_int_t ngx_queues_api_target_allowed(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_str_t *queue);

/* Checks an update against the current settings and encrypts its headers. */
ngx_int_t ngx_queues_api_target_update(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_queues_store_subscription_t *current);

/* Keys the stored hash of a request, so it cannot confirm a guessed header. */
ngx_int_t ngx_queues_api_headers_conceal(ngx_queues_api_t *api,
    ngx_queues_store_once_t *once);

/* The length excludes the fixed text. */
size_t ngx_queues_api_target_length(ngx_queues_store_target_t *target);
u_char *ngx_queues_api_target_print(u_char *p,
    ngx_queues_store_target_t *target);

/* Answers the outcome of a create that was not OK. */
void ngx_queues_api_subscription_refuse(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

/* Writes a subscription. */
size_t ngx_queues_api_subscription_length(
    ngx_queues_store_subscription_t *subscription);
u_char *ngx_queues_api_subscription_print(u_char *p,
    ngx_queues_store_subscription_t *subscription);

/*
 * Makes a secret for the subscription with that short id and seals it.
 * NGX_ERROR after it has answered.
 */
ngx_int_t ngx_queues_api_secret_make(ngx_queues_api_t *api, u_char *id,
    ngx_queues_api_secret_t *secret);

/* The same without a request. */
ngx_int_t ngx_queues_api_secret_generate(ngx_queues_conf_push_t *push,
    ngx_str_t *root, u_char *id, ngx_queues_api_secret_t *secret);

/* Forgets it: due in every done, and where there will be none. */
void ngx_queues_api_secret_wipe(ngx_queues_api_secret_t *secret);

/*
 * Answers with a subscription and its new secret, null where that is NULL.
 * Nothing of it is left in memory once the request is over.
 */
void ngx_queues_api_secret_answer(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_store_subscription_t *subscription,
    ngx_queues_api_secret_t *secret);

/* The start of ListSubscriptions. */
void ngx_queues_api_subscriptions_list(ngx_queues_api_t *api);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SUBSCRIPTIONS_H_INCLUDED_ */
