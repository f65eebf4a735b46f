
/*
 * Replies: the attribute with which a message asks for one, and the stored form
 * of the response.  See docs/internals/replies.md.
 *
 * The attribute is ezgh.reply, whose TAG is the owner tag in 32 hex digits.
 * WAIT counts from the send, and TTL from the settlement.
 */

#ifndef _NGX_QUEUES_BASE_REPLY_H_INCLUDED_
#define _NGX_QUEUES_BASE_REPLY_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/*
 * "TAG:WAIT:TTL", the last two in milliseconds.  It counts only as the first
 * attribute.  It precedes a proof of verification, which does not cover it, so
 * that a copy or an import can drop it.
 */
#define NGX_QUEUES_BASE_REPLY              "ezgh.reply"

#define NGX_QUEUES_BASE_REPLY_TAG_SIZE     16       /* bytes, printed in hex */
#define NGX_QUEUES_BASE_REPLY_VALUE_MAX    64
#define NGX_QUEUES_BASE_REPLY_HEADERS_MAX  8192     /* all lines, with CRLF */


/* Stored as the status, CRLF, the header lines, CRLF and the body. */
typedef struct {
    ngx_uint_t  status;         /* 200 to 599 */
    ngx_str_t   headers;        /* lines of "Name: value" CRLF */
    ngx_str_t   body;
} ngx_queues_base_reply_t;


#pragma GCC visibility push(hidden)


/*
 * Puts ezgh.reply in front of the attributes, which are empty or a compact JSON
 * object.  Call it last, after a proof is written.  NGX_ERROR: out of memory.
 */
ngx_int_t ngx_queues_base_reply_request(ngx_pool_t *pool, ngx_str_t *attributes,
    const u_char *tag, ngx_msec_t wait, ngx_msec_t ttl);

/*
 * The length of the attributes' start up to and including the comma or brace
 * after ezgh.reply; 0 if they ask for no reply.  value may be NULL.
 */
size_t ngx_queues_base_reply_requested(const ngx_str_t *attributes,
    ngx_str_t *value);

/* Removes ezgh.reply from the attributes, in place.  Its value stays intact. */
void ngx_queues_base_reply_drop(ngx_str_t *attributes);

/* The milliseconds that the sender waits, from the attribute's value. */
uint64_t ngx_queues_base_reply_wait(ngx_str_t value);

/*
 * 1 for the name of a header that a reply can have: a token that is no framing
 * or connection header, and not Date, Server or X-Accel-*.
 */
ngx_uint_t ngx_queues_base_reply_allows(const ngx_str_t *name);

/* 1 for a header value without control characters other than tabs. */
ngx_uint_t ngx_queues_base_reply_is_value(const ngx_str_t *value);

/* Builds the stored form.  NGX_ERROR: out of memory. */
ngx_int_t ngx_queues_base_reply_print(ngx_pool_t *pool,
    const ngx_queues_base_reply_t *reply, ngx_str_t *text);

/*
 * NGX_ERROR unless the status and every header are allowed, so whatever Redis
 * holds cannot split a response.  The reply points into the text.
 */
ngx_int_t ngx_queues_base_reply_parse(const ngx_str_t *text,
    ngx_queues_base_reply_t *reply);

/*
 * Takes the first line off the headers.  NGX_DONE at their end, or at a line
 * that is not "Name: value" CRLF.  Names can repeat, and values can be empty.
 */
ngx_int_t ngx_queues_base_reply_next_header(ngx_str_t *headers, ngx_str_t *name,
    ngx_str_t *value);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_REPLY_H_INCLUDED_ */
