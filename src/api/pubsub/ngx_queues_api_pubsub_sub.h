
/*
 * The settings of a subscription, as the Pub/Sub API has them.
 */

#ifndef _NGX_QUEUES_API_PUBSUB_SUB_H_INCLUDED_
#define _NGX_QUEUES_API_PUBSUB_SUB_H_INCLUDED_


#include "ngx_queues_api_pubsub_resource.h"


typedef enum {
    NGX_QUEUES_API_PUBSUB_WRAPPER_NONE = 0,  /* as wrapped, which is not told */
    NGX_QUEUES_API_PUBSUB_WRAPPED,
    NGX_QUEUES_API_PUBSUB_UNWRAPPED,
    NGX_QUEUES_API_PUBSUB_METADATA           /* unwrapped, in headers */
} ngx_queues_api_pubsub_wrapper_e;


/* An object whose presence matters starts with "given". */

typedef struct {
    ngx_uint_t                        given;
    ngx_str_t                         email;
    ngx_str_t                         audience;
} ngx_queues_api_pubsub_oidc_t;

typedef struct {
    ngx_str_t                         endpoint;  /* empty: pull */
    ngx_str_t                         version;   /* x-goog-version, or empty */
    ngx_queues_api_pubsub_oidc_t      oidc;
    ngx_queues_api_pubsub_wrapper_e   wrapper;
} ngx_queues_api_pubsub_push_t;

typedef struct {
    ngx_uint_t                        given;
    ngx_queues_api_pubsub_time_t      ttl;       /* not given: never */
} ngx_queues_api_pubsub_expiration_t;

typedef struct {
    ngx_uint_t                        given;
    ngx_queues_api_pubsub_time_t      min;
    ngx_queues_api_pubsub_time_t      max;
} ngx_queues_api_pubsub_retry_t;

typedef struct {
    ngx_str_t                         topic;     /* a full name, or empty */
    int64_t                           attempts;
} ngx_queues_api_pubsub_dead_t;

typedef struct {
    ngx_str_t                         topic;     /* a full name, or empty */
    int64_t                           deadline;  /* seconds */
    ngx_queues_api_pubsub_time_t      retention;
    ngx_uint_t                        retains;
    ngx_uint_t                        ordered;
    ngx_uint_t                        once;
    ngx_str_t                         labels;    /* canonical JSON */
    ngx_str_t                         filter;

    ngx_queues_api_pubsub_expiration_t  expiration;
    ngx_queues_api_pubsub_retry_t     retry;
    ngx_queues_api_pubsub_dead_t      dead;
    ngx_queues_api_pubsub_push_t      push;

    /* only its type is checked */
    ngx_uint_t                        detached;
} ngx_queues_api_pubsub_sub_t;


/* api->data of a create or an update */
typedef struct {
    ngx_queues_base_mask_t            mask;
    ngx_queues_api_pubsub_sub_t       sub;       /* from the request */
    ngx_queues_store_sub_t            stored;
    ngx_uint_t                        push_only; /* modifyPushConfig */
} ngx_queues_api_pubsub_sub_call_t;


#pragma GCC visibility push(hidden)


/* Both read into a zeroed ngx_queues_api_pubsub_sub_t. */
extern const ngx_queues_api_field_t  ngx_queues_api_pubsub_sub_fields[];
extern const ngx_queues_api_field_t  ngx_queues_api_pubsub_modify_push_fields[];


void ngx_queues_api_pubsub_sub_create(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_sub_patch(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_push_modify(ngx_queues_api_t *api);
void ngx_queues_api_pubsub_sub_apply(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


/* All of these return NGX_OK, or NGX_ERROR after they have answered. */

/*
 * Fills in what is not said, and checks all that can be without the store.  A
 * push config is checked where it is new: what the server allows may have
 * changed since, which is to be no hindrance to other changes.
 */
ngx_int_t ngx_queues_api_pubsub_sub_check(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub);
ngx_int_t ngx_queues_api_pubsub_push_check(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_push_t *push);

/* Converts checked settings to the arguments of sub_update or sub_create. */
ngx_int_t ngx_queues_api_pubsub_sub_encode(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub, ngx_queues_store_sub_t *stored);

/* That the principal may publish to the topic for dead letters, if any. */
ngx_int_t ngx_queues_api_pubsub_may_dead(ngx_queues_api_t *api,
    ngx_queues_api_pubsub_sub_t *sub, ngx_queues_store_sub_t *stored);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_PUBSUB_SUB_H_INCLUDED_ */
