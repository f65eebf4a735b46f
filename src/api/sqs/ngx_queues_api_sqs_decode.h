
/*
 * Decodes AWS JSON 1.0 and Query requests into the same tree of parameters.
 */

#ifndef _NGX_QUEUES_API_SQS_DECODE_H_INCLUDED_
#define _NGX_QUEUES_API_SQS_DECODE_H_INCLUDED_


#include "../../base/text/ngx_queues_base_text.h"


/*
 * Entries of a batch, and attributes of a message.  Too many of them have
 * errors of their own, so the decoder keeps one more and drops the rest.
 */
#define NGX_QUEUES_SQS_ITEMS_MAX  10

/* items of any other list or map */
#define NGX_QUEUES_SQS_LIST_MAX   100


typedef enum {
    NGX_QUEUES_SQS_QUEUE_URL = 0,
    NGX_QUEUES_SQS_ID,
    NGX_QUEUES_SQS_MESSAGE_BODY,
    NGX_QUEUES_SQS_RECEIPT_HANDLE,
    NGX_QUEUES_SQS_ENTRIES,
    NGX_QUEUES_SQS_MAX_MESSAGES,
    NGX_QUEUES_SQS_WAIT_TIME,
    NGX_QUEUES_SQS_VISIBILITY_TIMEOUT,
    NGX_QUEUES_SQS_ACTION,
    NGX_QUEUES_SQS_DELAY,
    NGX_QUEUES_SQS_GROUP_ID,
    NGX_QUEUES_SQS_DEDUPLICATION_ID,
    NGX_QUEUES_SQS_MESSAGE_ATTRIBUTES,
    NGX_QUEUES_SQS_SYSTEM_ATTRIBUTES,
    NGX_QUEUES_SQS_DATA_TYPE,
    NGX_QUEUES_SQS_STRING_VALUE,
    NGX_QUEUES_SQS_BINARY_VALUE,
    NGX_QUEUES_SQS_STRING_LIST,
    NGX_QUEUES_SQS_BINARY_LIST,
    NGX_QUEUES_SQS_ATTRIBUTE_NAMES,
    NGX_QUEUES_SQS_MESSAGE_ATTRIBUTE_NAMES,
    NGX_QUEUES_SQS_SYSTEM_ATTRIBUTE_NAMES,
    NGX_QUEUES_SQS_ATTEMPT_ID,
    NGX_QUEUES_SQS_QUEUE_NAME,
    NGX_QUEUES_SQS_NAME_PREFIX,
    NGX_QUEUES_SQS_MAX_RESULTS,
    NGX_QUEUES_SQS_NEXT_TOKEN,
    NGX_QUEUES_SQS_ATTRIBUTES,
    NGX_QUEUES_SQS_TAGS,
    NGX_QUEUES_SQS_TAG_KEYS,
    NGX_QUEUES_SQS_LABEL,
    NGX_QUEUES_SQS_ACCOUNT_IDS,
    NGX_QUEUES_SQS_ACTIONS,
    NGX_QUEUES_SQS_SOURCE_ARN,
    NGX_QUEUES_SQS_DESTINATION_ARN,
    NGX_QUEUES_SQS_MAX_RATE,
    NGX_QUEUES_SQS_TASK_HANDLE,
    NGX_QUEUES_SQS_NO_MEMBER
} ngx_queues_sqs_member_e;


typedef struct ngx_queues_sqs_param_s  ngx_queues_sqs_param_t;

/* a member of a structure, or an item of a list or map */
struct ngx_queues_sqs_param_s {
    ngx_uint_t               key;       /* the member, or the item's index */
    ngx_str_t                name;      /* of a map item */
    ngx_str_t                value;     /* decoded; numbers are text too */
    ngx_str_t                json;      /* undecoded, in a JSON request body */
    ngx_uint_t               count;     /* of children */
    ngx_queues_sqs_param_t  *children;  /* sorted by key */
    ngx_queues_sqs_param_t  *next;
};


typedef struct {
    ngx_pool_t              *pool;
    u_char                  *free;      /* space for decoded text */
    ngx_str_t                subject;   /* of the error */
    const char              *error;     /* completes a sentence */
} ngx_queues_sqs_decoder_t;


#pragma GCC visibility push(hidden)


/*
 * Both add the parameters in the text to root.  NGX_DECLINED with the decoder's
 * subject and error for invalid input; NGX_ABORT if a form is not
 * percent-encoded UTF-8; NGX_ERROR when out of memory.
 */
ngx_int_t ngx_queues_sqs_decode_json(ngx_queues_sqs_decoder_t *decoder,
    ngx_str_t *text, ngx_queues_sqs_param_t *root);
ngx_int_t ngx_queues_sqs_decode_form(ngx_queues_sqs_decoder_t *decoder,
    ngx_str_t *text, ngx_queues_sqs_param_t *root);

/* An absent member has no children and a value without data. */
ngx_queues_sqs_param_t *ngx_queues_sqs_param(ngx_queues_sqs_param_t *parent,
    ngx_queues_sqs_member_e member);

const ngx_str_t *ngx_queues_sqs_member_name(ngx_queues_sqs_member_e member);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SQS_DECODE_H_INCLUDED_ */
