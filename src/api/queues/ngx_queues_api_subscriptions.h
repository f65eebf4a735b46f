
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
    ngx_queues_base_seal_length(NGX_QUEUES_BASE_SECRET_MAX)


/* a new signing secret, until it is answered */
typedef struct {
    u_char        plain[NGX_QUEUES_BASE_SECRET_MAX];
    size_t        size;                            /* of plain */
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
    ngx_str_t                      key;     /* of signingSecret, or empty */
    ngx_str_t                      secret;  /* of the signature, or empty */
    ngx_str_t                      report_queue;   /* as given, or empty */
    ngx_uint_t                     paused;

    /* only while the body is read */
    ngx_queues_api_input_t         object;
    ngx_queues_api_input_t         url;
} ngx_queues_api_target_t;


#pragma GCC visibility push(hidden)


/* Those with a result return NGX_ERROR after they have sent an error. */

/*
 * Read the body of a create, whose queue becomes the request's, or of an
 * update, in which missing settings are -1 or empty.
 */
ngx_int_t ngx_queues_api_subscription_new(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target);
ngx_int_t ngx_queues_api_subscription_change(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target);

/* The field type of "target.headers": an ngx_str_t of header lines. */
ngx_int_t ngx_queues_api_read_headers(ngx_queues_api_input_t *in, void *member);
ngx_int_t ngx_queues_api_read_reply_headers(ngx_queues_api_input_t *in,
    void *member);

/*
 * Checks that only the format "raw" has its own Content-Type or User-Agent.
 * New "lines", if they have data, replace the target's stored headers.
 */
ngx_int_t ngx_queues_api_headers_check_format(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target, ngx_str_t *lines);

/* The field type of "signingSecret": an ngx_str_t, wiped with the request. */
ngx_int_t ngx_queues_api_read_signing_secret(ngx_queues_api_input_t *in,
    void *member);

/*
 * The field types of "retryPolicy" and "rateLimit", with NGX_QUEUES_API_ALWAYS:
 * an ngx_str_t of the stored form.  It is empty for null.
 */
ngx_int_t ngx_queues_api_read_retry_policy(ngx_queues_api_input_t *in,
    void *member);
ngx_int_t ngx_queues_api_read_rate_limit(ngx_queues_api_input_t *in,
    void *member);

/*
 * The field types of "target.attributeHeaders", "target.signature" and
 * "reportQueueId".  The member has no data if the field is missing, and is empty
 * if it is null.
 */
ngx_int_t ngx_queues_api_read_attribute_headers(ngx_queues_api_input_t *in,
    void *member);
ngx_int_t ngx_queues_api_read_signature(ngx_queues_api_input_t *in,
    void *member);
ngx_int_t ngx_queues_api_read_report_queue(ngx_queues_api_input_t *in,
    void *member);

/* Whether such a field is missing or null.  For null, it sets the member. */
ngx_uint_t ngx_queues_api_setting_absent(ngx_queues_api_input_t *in,
    ngx_str_t *stored);

/* The field type of a string that is wiped with the request. */
ngx_int_t ngx_queues_api_read_wiped(ngx_queues_api_input_t *in, void *member);

/*
 * Looks up and authorizes the report queue, if one is given, and then calls
 * next.  api->data begins with the ngx_queues_api_target_t.
 */
void ngx_queues_api_with_report_queue(ngx_queues_api_t *api,
    ngx_queues_api_start_pt next);

/* Checks that the report queue is not the queue with this UUID. */
ngx_int_t ngx_queues_api_report_queue_check(ngx_queues_api_t *api,
    ngx_queues_store_target_t *target, ngx_str_t *uuid);

/* The report queue's UUID; empty if there is none. */
ngx_str_t ngx_queues_api_report_queue_id(ngx_queues_store_target_t *target);

/*
 * Rejects attribute headers, a signature or a report queue without the format
 * "raw".  current is NULL in a create.
 */
ngx_int_t ngx_queues_api_raw_settings_check(ngx_queues_api_t *api,
    ngx_queues_store_target_t *given, ngx_queues_store_target_t *current);

/* Writes "attributeHeaders" and "signature", if the target has them. */
void ngx_queues_api_raw_settings_write(ngx_queues_api_t *api,
    ngx_queues_json_t *out, ngx_queues_store_target_t *target);

/* Writes "retryPolicy" and "rateLimit", if the subscription has them. */
void ngx_queues_api_policies_write(ngx_queues_json_t *out,
    ngx_queues_store_target_t *target);

/* Checks that the queue may use the location, if the target names one. */
ngx_int_t ngx_queues_api_target_allowed(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_str_t *queue);

/* Checks an update against the current settings and encrypts its secrets. */
ngx_int_t ngx_queues_api_target_update(ngx_queues_api_t *api,
    ngx_queues_api_target_t *target, ngx_queues_store_subscription_t *current);

/* Keys the stored hash of a request, so it cannot confirm a guessed secret. */
ngx_int_t ngx_queues_api_headers_conceal(ngx_queues_api_t *api,
    ngx_queues_store_once_t *once);

/* Writes the members of a subscription's object. */
void ngx_queues_api_subscription_write(ngx_queues_api_t *api,
    ngx_queues_json_t *out, ngx_queues_store_subscription_t *s);

/*
 * Encrypts a secret for that short id: the given key, or a random one if that
 * is NULL or empty.  Sends no response.
 */
ngx_int_t ngx_queues_api_secret_generate(ngx_queues_conf_push_t *push,
    ngx_str_t *root, u_char *id, ngx_str_t *key,
    ngx_queues_api_secret_t *secret);

/* Whether the newest secret is this one, under the current encryption key. */
ngx_uint_t ngx_queues_api_secret_is_current(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription,
    ngx_queues_api_secret_t *secret);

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
