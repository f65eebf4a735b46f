
/*
 * Writes a response as JSON or XML from the same sequence of calls.  After an
 * allocation failure the calls do nothing, so check json.failed at the end.
 */

#ifndef _NGX_QUEUES_API_SQS_ENCODE_H_INCLUDED_
#define _NGX_QUEUES_API_SQS_ENCODE_H_INCLUDED_


#include "../../base/json/ngx_queues_base_writer.h"


typedef struct {
    ngx_queues_json_t  json;   /* also the buffer of XML */
    ngx_uint_t         xml;
} ngx_queues_sqs_out_t;


/* a list or map; it is opened by its first item, so an empty one is omitted */
typedef struct {
    const char   *json;        /* the member's name */
    const char   *xml;         /* the element of each item */
    const char   *key;         /* the element of a map's keys; NULL: a list */
    ngx_uint_t    count;
} ngx_queues_sqs_collection_t;


#define ngx_queues_sqs_put_literal(out, literal)                              \
    ngx_queues_json_append(&(out)->json, literal, sizeof(literal) - 1)


#pragma GCC visibility push(hidden)


/*
 * Replaces what the encoding cannot carry with U+FFFD, in a copy.  Returns 1 if
 * it changed the text.
 */
ngx_uint_t ngx_queues_sqs_sanitize(ngx_queues_sqs_out_t *out, ngx_str_t *text);

/* Members of a structure.  "verbatim" takes a string that needs no escaping. */
void ngx_queues_sqs_put_string(ngx_queues_sqs_out_t *out, const char *name,
    const ngx_str_t *value);
void ngx_queues_sqs_put_verbatim(ngx_queues_sqs_out_t *out, const char *name,
    const u_char *start, const u_char *end);
void ngx_queues_sqs_put_number(ngx_queues_sqs_out_t *out, const char *name,
    uint64_t value);
void ngx_queues_sqs_put_true(ngx_queues_sqs_out_t *out, const char *name);

/* Items that are strings, or structures.  key is NULL in a list. */
void ngx_queues_sqs_put_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key,
    const ngx_str_t *value);
void ngx_queues_sqs_open_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items, const ngx_str_t *key);
void ngx_queues_sqs_close_item(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items);

void ngx_queues_sqs_close_collection(ngx_queues_sqs_out_t *out,
    ngx_queues_sqs_collection_t *items);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_SQS_ENCODE_H_INCLUDED_ */
