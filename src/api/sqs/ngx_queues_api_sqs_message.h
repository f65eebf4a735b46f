
/*
 * Message attributes, their stored form, and digests.  They are stored as the
 * flat JSON object of the Queues API, with what SQS adds under "ezgh." names.
 */

#ifndef _NGX_QUEUES_API_SQS_MESSAGE_H_INCLUDED_
#define _NGX_QUEUES_API_SQS_MESSAGE_H_INCLUDED_


#include "ngx_queues_api_sqs.h"


#define NGX_QUEUES_SQS_SEQUENCE_MAX  (2 * NGX_QUEUES_BASE_DECIMAL_MAX)

#define ngx_queues_sqs_is_binary(attribute)                                   \
    ngx_queues_text_starts(&(attribute)->type, "Binary")


typedef struct {
    ngx_str_t                    name;
    ngx_str_t                    type;
    ngx_str_t                    value;      /* binary: padded base64 */
} ngx_queues_sqs_attribute_t;


typedef struct {
    ngx_queues_sqs_attribute_t  *items;
    ngx_uint_t                   count;
    size_t                       size;       /* toward the message size */
    ngx_str_t                    group_id;   /* on standard queues */
    ngx_str_t                    deduplication_id;
    ngx_str_t                    trace_header;
} ngx_queues_sqs_attributes_t;


#pragma GCC visibility push(hidden)


/* When out of memory, these functions set sqs->out.json.failed. */

/* Validates a map of typed values in the request and sets items and size. */
ngx_int_t ngx_queues_sqs_read_attributes(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_param_t *map, ngx_queues_sqs_attributes_t *attributes);

ngx_str_t ngx_queues_sqs_pack_attributes(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_attributes_t *attributes);
void ngx_queues_sqs_unpack_attributes(ngx_queues_sqs_t *sqs, ngx_str_t *stored,
    ngx_queues_sqs_attributes_t *attributes);

/* Decodes the content of a JSON string, into sqs->pool if it has escapes. */
ngx_str_t ngx_queues_sqs_unescape(ngx_queues_sqs_t *sqs, ngx_str_t *raw);

void ngx_queues_sqs_put_md5(ngx_queues_sqs_out_t *out, const char *name,
    ngx_str_t *text);

/* Sorts the attributes; writes nothing if there are none. */
void ngx_queues_sqs_put_attributes_md5(ngx_queues_sqs_out_t *out,
    const char *name, ngx_queues_sqs_attributes_t *attributes);

void ngx_queues_sqs_sha256(ngx_queues_sqs_t *sqs, ngx_str_t *text,
    u_char *hash);

u_char *ngx_queues_sqs_sequence_number(u_char *p, ngx_queues_base_spot_t *spot);

/* Writes the result of a receive; sources has the dead letters' queue names. */
void ngx_queues_sqs_put_messages(ngx_queues_sqs_t *sqs,
    ngx_queues_store_result_t *result, ngx_str_t *sources);

/* 1 if a receive asks for DeadLetterQueueSourceArn. */
ngx_uint_t ngx_queues_sqs_wants_sources(ngx_queues_sqs_t *sqs);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SQS_MESSAGE_H_INCLUDED_ */
