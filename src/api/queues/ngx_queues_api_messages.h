
/*
 * Sending and receiving.  For src/api only.
 */

#ifndef _NGX_QUEUES_API_MESSAGES_H_INCLUDED_
#define _NGX_QUEUES_API_MESSAGES_H_INCLUDED_


#include "ngx_queues_api_queues.h"
#include "../../store/queue/ngx_queues_store_message.h"


#define NGX_QUEUES_API_BODY_MAX        NGX_QUEUES_STORE_MAX_BYTES_MAX
#define NGX_QUEUES_API_ATTRIBUTES_MAX  10
#define NGX_QUEUES_API_ATTRIBUTE_NAME  128
#define NGX_QUEUES_API_ATTRIBUTE_VALUE 1024
#define NGX_QUEUES_API_ID_MAX          128


typedef enum {
    NGX_QUEUES_API_RECEIPT_WAITING = 0,
    NGX_QUEUES_API_RECEIPT_OK,
    NGX_QUEUES_API_RECEIPT_STALE,
    NGX_QUEUES_API_RECEIPT_INVALID,
    NGX_QUEUES_API_RECEIPT_NO_DEAD_LETTER_QUEUE
} ngx_queues_api_receipt_e;


#pragma GCC visibility push(hidden)


/* the JSON of each ngx_queues_api_receipt_e */
extern ngx_str_t  ngx_queues_api_receipt_texts[];

void ngx_queues_api_receipt_of(ngx_queues_store_receipt_t *receipt,
    ngx_queues_base_handle_t *handle);

/* The rule that an attribute, as JSON text, breaks; or NULL. */
const char *ngx_queues_api_attribute_error(ngx_str_t *name,
    ngx_queues_base_json_value_t *value);

/*
 * Calls read for each of the 1 to 10 items of an array, which must have this
 * type; errors call them "items".  Returns their number, or NGX_ERROR.
 */
ngx_int_t ngx_queues_api_read_batch(ngx_queues_api_input_t *in,
    ngx_queues_base_json_type_e type, const char *items,
    ngx_queues_api_read_pt read, void *data);

/* Returns the number of messages, or NGX_ERROR after an error response. */
ngx_int_t ngx_queues_api_read_send(ngx_queues_api_t *api,
    ngx_queues_store_send_t *messages, ngx_uint_t *batch);

void ngx_queues_api_send(ngx_queues_api_t *api);
void ngx_queues_api_sent_write(ngx_queues_json_t *out,
    ngx_queues_store_sent_t *sent);

/* Writes a message's members; handle is its receipt handle, or NULL. */
void ngx_queues_api_message_write(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message, ngx_str_t *handle);

/*
 * Starts a response with the array "messages", and leaves its object open.
 * Without a key there are no receipt handles.  NGX_ERROR after responding 500.
 */
ngx_int_t ngx_queues_api_messages_write(ngx_queues_api_t *api,
    ngx_queues_json_t *out, ngx_queues_base_handle_key_t *key,
    ngx_queues_store_result_t *result);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_MESSAGES_H_INCLUDED_ */
