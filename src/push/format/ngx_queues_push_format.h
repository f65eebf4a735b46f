
/* What the formats share.  For src/push/format only. */

#ifndef _NGX_QUEUES_PUSH_FORMAT_H_INCLUDED_
#define _NGX_QUEUES_PUSH_FORMAT_H_INCLUDED_


#include "../engine/ngx_queues_push_engine.h"
#include "../../base/json/ngx_queues_base_json.h"
#include "../../base/message/ngx_queues_base_lines.h"


#define NGX_QUEUES_PUSH_AGENT      "User-Agent: ngx_queues" CRLF
#define NGX_QUEUES_PUSH_JSON_TYPE  "Content-Type: application/json" CRLF

/* the most that ngx_queues_push_unwrap_own() writes */
#define ngx_queues_push_unwrap_own_length()                                   \
    (3 * ngx_queues_push_engine.conf->header_prefix.len                       \
     + sizeof("-Message-Id: " CRLF "-Receive-Count: " CRLF "-Sent-At: " CRLF) \
     + NGX_QUEUES_BASE_UUID_LEN + NGX_QUEUES_BASE_DECIMAL_MAX                 \
     + NGX_QUEUES_BASE_TIME_LEN)

#define NGX_QUEUES_PUSH_WEBHOOK_ID_MAX  128

/* ngx_queues_base_scheme_room() with all of a subscription's secrets */
#define NGX_QUEUES_PUSH_SIGNER_VALUES                                         \
    ((NGX_QUEUES_BASE_SECRETS_MAX + 2) * NGX_QUEUES_BASE_SCHEME_ENTRY)

#define NGX_QUEUES_PUSH_SIGNER_LINES                                          \
    (NGX_QUEUES_PUSH_SIGNER_VALUES + NGX_QUEUES_PUSH_WEBHOOK_ID_MAX           \
     + NGX_QUEUES_BASE_SCHEME_HEADERS                                         \
       * (NGX_QUEUES_BASE_HEADER_NAME_MAX + sizeof(": " CRLF)))


struct ngx_queues_push_signer_s {
    ngx_queues_base_scheme_t  *scheme;
    ngx_str_t                  secret;    /* empty: use the signing secrets */
    ngx_str_t                  key;
    u_char                     secret_buf[NGX_QUEUES_STORE_SIGNATURE_SECRET_MAX];
    u_char                     key_buf[NGX_QUEUES_STORE_SIGNATURE_SECRET_MAX];
};


#pragma GCC visibility push(hidden)


extern const ngx_queues_push_format_t  ngx_queues_push_format_raw;


/* Fills d->body and d->head for the format "raw". */
ngx_int_t ngx_queues_push_raw(ngx_queues_push_delivery_t *d,
    ngx_queues_store_message_t *message);

/*
 * Renews the signature in d->head, or adds the token, if the message and the
 * target qualify.  NGX_ERROR: the message must be released, because memory ran
 * out or this node has declined the subscription.
 */
ngx_int_t ngx_queues_push_resign(ngx_queues_push_delivery_t *d,
    ngx_queues_store_message_t *message);

/* Masks that signature or token in a response, which lastError may quote. */
void ngx_queues_push_resign_mask(ngx_queues_push_delivery_t *d,
    ngx_str_t *response);

/* Starts a walk over a message's attributes.  NGX_DECLINED if it has none. */
ngx_int_t ngx_queues_push_attributes_open(ngx_queues_base_json_iter_t *it,
    ngx_str_t *attributes);

/* Applies "target.attributeHeaders" to d->head and d->webhook_id. */
ngx_int_t ngx_queues_push_attribute_headers(ngx_queues_push_delivery_t *d,
    ngx_str_t *attributes);

/* Fills config->signer.  Returns why this node cannot sign, or NULL. */
const char *ngx_queues_push_signer_configure(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned);

/*
 * Adds that signature to a request's header lines, which have space for
 * NGX_QUEUES_PUSH_SIGNER_LINES more bytes.  now is in ms.
 */
ngx_int_t ngx_queues_push_signer_sign(ngx_queues_push_delivery_t *d,
    ngx_str_t *lines, ngx_str_t *id, uint64_t now,
    ngx_queues_base_secrets_t *active);

/* Sets d->draft, unless the message is a report itself. */
ngx_int_t ngx_queues_push_report_begin(ngx_queues_push_delivery_t *d,
    ngx_str_t *attributes);

/* Sets d->report from the draft and the attempt's result. */
void ngx_queues_push_report_finish(ngx_queues_push_delivery_t *d);

/* Masks the request's credentials in an excerpt.  This spoils d->body. */
void ngx_queues_push_mask(ngx_queues_push_delivery_t *d, ngx_str_t *excerpt,
    ngx_uint_t is_cut);

/* Writes the header lines with a message's id, receive count and timestamp. */
u_char *ngx_queues_push_unwrap_own(ngx_queues_push_delivery_t *d,
    ngx_queues_store_message_t *message, u_char *p);

/* Writes a kept value's original bytes.  NULL if they would break a line. */
u_char *ngx_queues_push_unwrap_value(u_char *p, ngx_str_t *raw);

/* Decodes a stored body.  body->data has room for stored->len bytes. */
void ngx_queues_push_unwrap_body(ngx_str_t *body, ngx_str_t *stored,
    ngx_uint_t base64);


/* functions of formats that are defined in another file */

uint64_t ngx_queues_push_format_delay(ngx_queues_push_delivery_t *d,
    ngx_queues_push_message_t *message);
ngx_int_t ngx_queues_push_pubsub_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_FORMAT_H_INCLUDED_ */
