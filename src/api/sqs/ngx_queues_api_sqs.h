
/*
 * The SQS API.  Unless noted otherwise, a function that returns NGX_ERROR or
 * NULL has already reported the error through ngx_queues_sqs_fail().
 */

#ifndef _NGX_QUEUES_API_SQS_H_INCLUDED_
#define _NGX_QUEUES_API_SQS_H_INCLUDED_


#include "ngx_queues_api_sqs_decode.h"
#include "ngx_queues_api_sqs_encode.h"
#include "../core/ngx_queues_api_site.h"
#include "../core/ngx_queues_api_wait.h"
#include "../../auth/ngx_queues_auth_sigv4.h"
#include "../../base/message/ngx_queues_base_queue_name.h"
#include "../../store/sqs/ngx_queues_store_sqs.h"


#define NGX_QUEUES_SQS_ACCOUNT      "000000000000"
#define NGX_QUEUES_SQS_MESSAGE_MAX  1048576
#define NGX_QUEUES_SQS_ARN_MAX      256

/* of a request whose queue is changed concurrently */
#define NGX_QUEUES_SQS_REPEATS_MAX  8

/* flags of an action; by default, QueueUrl names its queue */
#define NGX_QUEUES_SQS_BY_NAME      0x01
#define NGX_QUEUES_SQS_BY_ARN       0x02
#define NGX_QUEUES_SQS_BY_TASK      0x04
#define NGX_QUEUES_SQS_NO_QUEUE     0x08
#define NGX_QUEUES_SQS_BATCH        0x10
#define NGX_QUEUES_SQS_UNLIMITED    0x20     /* by queues_rate_limit */
#define NGX_QUEUES_SQS_STS          0x40     /* needs no permission */

/* clients and their tests match AWS's wording */
#define NGX_QUEUES_SQS_NO_SUCH_QUEUE  "The specified queue does not exist. "

#define ngx_queues_sqs_value(parent, member)                                  \
    (&ngx_queues_sqs_param(parent, member)->value)

#define ngx_queues_sqs_is_fifo(queue)                                         \
    ngx_queues_text_is(&(queue)->kind, "fifo")

#define ngx_queues_sqs_invalid(sqs, ...)                                      \
    ngx_queues_sqs_fail(sqs, NGX_QUEUES_API_INVALID_ARGUMENT, __VA_ARGS__)

/* shortens user input for "%*s", so that the rest of a message still fits */
#define ngx_queues_sqs_excerpt(text)                                          \
    ngx_min((text)->len, (size_t) 128),                                       \
    (text)->len ? (text)->data : (u_char *) ""


/* continues ngx_queues_api_error_e */
enum {
    NGX_QUEUES_SQS_MISSING_PARAMETER = NGX_QUEUES_API_NERRORS,
    NGX_QUEUES_SQS_INVALID_ATTRIBUTE_NAME,
    NGX_QUEUES_SQS_INVALID_ATTRIBUTE_VALUE,
    NGX_QUEUES_SQS_INVALID_CONTENTS,
    NGX_QUEUES_SQS_INVALID_ACTION,
    NGX_QUEUES_SQS_NO_ACTION,
    NGX_QUEUES_SQS_MALFORMED_QUERY,
    NGX_QUEUES_SQS_UNSUPPORTED,
    NGX_QUEUES_SQS_EMPTY_BATCH,
    NGX_QUEUES_SQS_TOO_MANY_ENTRIES,
    NGX_QUEUES_SQS_IDS_NOT_DISTINCT,
    NGX_QUEUES_SQS_INVALID_ID,
    NGX_QUEUES_SQS_BATCH_TOO_LONG,
    NGX_QUEUES_SQS_INVALID_HANDLE,
    NGX_QUEUES_SQS_RESOURCE_NOT_FOUND,
    NGX_QUEUES_SQS_NO_SIGNATURE,
    NGX_QUEUES_SQS_INCOMPLETE_SIGNATURE,
    NGX_QUEUES_SQS_UNKNOWN_KEY,
    NGX_QUEUES_SQS_WRONG_SIGNATURE,
    NGX_QUEUES_SQS_NERRORS
};


/* an entry of a batch; an unbatched request is its own single entry */
typedef struct {
    ngx_queues_sqs_param_t   *params;
    ngx_uint_t                error;         /* 0: none */
    ngx_str_t                 message;
} ngx_queues_sqs_entry_t;


/* api->data of an SQS request */
typedef struct {
    ngx_queues_api_wait_t     wait;          /* must be first */
    ngx_queues_api_t         *api;
    ngx_pool_t               *pool;          /* valid until the response */
    ngx_str_t                *target;        /* NULL: the Query protocol */
    ngx_queues_auth_sigv4_t   auth;
    ngx_queues_auth_sigv4_e   auth_status;
    ngx_queues_sqs_param_t    params;
    ngx_queues_sqs_out_t      out;

    ngx_queues_sqs_entry_t   *entries;
    ngx_uint_t                nentries;
    ngx_queues_sqs_entry_t   *entry;         /* that errors are recorded in */

    ngx_uint_t                fifo_suffix;   /* of the queue name */
    ngx_uint_t                store_unenforced;
    int64_t                   max_delay;
    void                     *data;          /* of the action */
} ngx_queues_sqs_t;


/* writes the members of a successful entry, the nth in the store's result */
typedef void (*ngx_queues_sqs_entry_pt)(ngx_queues_sqs_t *sqs, ngx_uint_t index,
    ngx_queues_store_result_t *result, ngx_uint_t nth);


#pragma GCC visibility push(hidden)


extern const ngx_queues_api_code_t   ngx_queues_sqs_codes[];
extern const ngx_queues_api_route_t  ngx_queues_sqs_actions[];


/* ngx_queues_api_sqs_outage.c */

ngx_int_t ngx_queues_sqs_outage(ngx_queues_api_t *api);


/* ngx_queues_api_sqs_response.c */

/* Fails sqs->entry if that is set, or else the request.  Returns NGX_ERROR. */
ngx_int_t ngx_queues_sqs_fail(ngx_queues_sqs_t *sqs, ngx_uint_t error,
    const char *fmt, ...);
void ngx_queues_sqs_error(ngx_queues_json_t *out,
    ngx_queues_api_t *api, ngx_queues_api_told_t *told);
ngx_int_t ngx_queues_sqs_error_headers(ngx_http_request_t *r);
void ngx_queues_sqs_store_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);

ngx_str_t *ngx_queues_sqs_target(ngx_http_request_t *r);
ngx_str_t ngx_queues_sqs_content_type(ngx_uint_t xml);

/* The members of a result are written to sqs->out between these two calls. */
void ngx_queues_sqs_open_result(ngx_queues_sqs_t *sqs);
ngx_int_t ngx_queues_sqs_respond(ngx_queues_sqs_t *sqs);

/* Responds with success, without a result. */
void ngx_queues_sqs_respond_empty(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


/* ngx_queues_api_sqs_params.c */

/* Zeroed memory in sqs->pool.  Not for use while sqs->entry is set. */
void *ngx_queues_sqs_alloc(ngx_queues_sqs_t *sqs, size_t size);

/* The next three read a member of sqs->entry, or else of the request. */

/* NULL if the member is absent or empty. */
ngx_queues_sqs_param_t *ngx_queues_sqs_required(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_member_e member);

/* Leaves *n unchanged if the member is absent. */
ngx_int_t ngx_queues_sqs_integer(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_member_e member, int64_t min, int64_t max, int64_t *n);

/* An optional group, deduplication or attempt id. */
ngx_int_t ngx_queues_sqs_token(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_member_e member, ngx_str_t *token);

/* 1 if the text has only allowed characters, and min to max of them. */
ngx_uint_t ngx_queues_sqs_is_text(ngx_str_t *text, size_t min, size_t max);

/* Sets sqs->entries. */
ngx_int_t ngx_queues_sqs_read_entries(ngx_queues_sqs_t *sqs);

/* Responds with the outcome of each entry; write may be NULL. */
void ngx_queues_sqs_respond_entries(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_entry_pt write, ngx_queues_store_result_t *result);

/* Counts a repetition of a store call. */
ngx_int_t ngx_queues_sqs_repeat(ngx_queues_sqs_t *sqs);


/* ngx_queues_api_sqs_names.c */

/* Sets api->queue and api->ref, and checks the action's permission. */
ngx_int_t ngx_queues_sqs_authorize(ngx_queues_sqs_t *sqs);

/* Requires queues.pause on the request's queue. */
ngx_int_t ngx_queues_sqs_authorize_pause(ngx_queues_sqs_t *sqs);

/* Checks the action's permission on the queue of an ARN and returns its ref. */
ngx_int_t ngx_queues_sqs_other_queue(ngx_queues_sqs_t *sqs, const char *member,
    ngx_str_t *arn, ngx_str_t *ref);

ngx_int_t ngx_queues_sqs_ref(ngx_queues_sqs_t *sqs, ngx_str_t *name,
    ngx_str_t *ref);

/* The queue name in an ARN; empty, without an error, if it is invalid. */
ngx_str_t ngx_queues_sqs_arn_name(ngx_str_t *arn);

/* buf has NGX_QUEUES_SQS_ARN_MAX bytes. */
ngx_str_t ngx_queues_sqs_arn(ngx_queues_sqs_t *sqs, ngx_str_t *name,
    u_char *buf);

/* Sets sqs->out.json.failed when out of memory. */
ngx_str_t ngx_queues_sqs_url(ngx_queues_sqs_t *sqs, ngx_str_t *name);


/* The actions; a batch action shares the function of its unbatched form. */

void ngx_queues_sqs_send(ngx_queues_api_t *api);
void ngx_queues_sqs_receive(ngx_queues_api_t *api);
void ngx_queues_sqs_receipts(ngx_queues_api_t *api);

void ngx_queues_sqs_create_queue(ngx_queues_api_t *api);
void ngx_queues_sqs_get_url(ngx_queues_api_t *api);
void ngx_queues_sqs_get_attributes(ngx_queues_api_t *api);
void ngx_queues_sqs_set_attributes(ngx_queues_api_t *api);
void ngx_queues_sqs_purge_queue(ngx_queues_api_t *api);

void ngx_queues_sqs_list_queues(ngx_queues_api_t *api);
void ngx_queues_sqs_delete_queue(ngx_queues_api_t *api);

void ngx_queues_sqs_tag(ngx_queues_api_t *api);
void ngx_queues_sqs_untag(ngx_queues_api_t *api);
void ngx_queues_sqs_list_tags(ngx_queues_api_t *api);

void ngx_queues_sqs_add_permission(ngx_queues_api_t *api);
void ngx_queues_sqs_remove_permission(ngx_queues_api_t *api);

void ngx_queues_sqs_start_move(ngx_queues_api_t *api);
void ngx_queues_sqs_cancel_move(ngx_queues_api_t *api);
void ngx_queues_sqs_list_moves(ngx_queues_api_t *api);

void ngx_queues_sqs_caller_identity(ngx_queues_api_t *api);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SQS_H_INCLUDED_ */
