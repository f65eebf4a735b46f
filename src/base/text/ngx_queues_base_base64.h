
/*
 * Bytes in JSON (proto3's mapping): base64 of either alphabet comes in, padded
 * or not; the standard one goes out, padded.  Bytes are kept as that text and
 * decoded only for gRPC.  Tokens and receipt handles use strict base64url.
 */

#ifndef _NGX_QUEUES_BASE_BASE64_H_INCLUDED_
#define _NGX_QUEUES_BASE_BASE64_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


/* of the canonical text of so many bytes */
#define ngx_queues_base_base64_length(size)  (((size) + 2) / 3 * 4)

#define ngx_queues_base_base64url_length(n)          (((n) * 4 + 2) / 3)
#define ngx_queues_base_base64url_parsed_length(n)   ((n) * 3 / 4)


#pragma GCC visibility push(hidden)


/*
 * Looks at the decoded content of a JSON string.  NGX_OK where it is canonical,
 * NGX_DONE where it is base64 that ngx_queues_base_base64_canonical() must
 * write anew: of the URL alphabet, without its padding, or with trailing bits
 * that are not zero.  *size is how many bytes it stands for.  NGX_ERROR for all
 * else: other characters, blanks too; both alphabets in one text; part of a
 * padding; a length that there cannot be.
 */
ngx_int_t ngx_queues_base_base64_check(ngx_str_t *text, size_t *size);

/*
 * Writes the canonical text of a checked one, size bytes once they are decoded,
 * to p with room for ngx_queues_base_base64_length(size), and returns the end.
 * p may be text->data where there is that room.
 */
u_char *ngx_queues_base_base64_canonical(u_char *p, ngx_str_t *text);

/*
 * The decoded size of a text, and its decoding, which returns the end.  The
 * text is not checked again: one that is not canonical yields arbitrary bytes.
 */
size_t ngx_queues_base_base64_size(ngx_str_t *text);
u_char *ngx_queues_base_base64_decode(u_char *p, u_char *text, size_t size);

/*
 * Convert the start of "size" bytes to or from the standard alphabet with
 * vector instructions.  Return how many they did: a multiple of 3, perhaps 0.
 */
size_t ngx_queues_base_base64_encode_blocks(u_char *text, u_char *data,
    size_t size);
size_t ngx_queues_base_base64_decode_blocks(u_char *data, u_char *text,
    size_t size);

/*
 * Writes len bytes as base64url without padding (RFC 4648, 5) to p, which has
 * room for ngx_queues_base_base64url_length(len), and returns the end.
 */
u_char *ngx_queues_base_base64url_print(u_char *p, u_char *data, size_t len);

/*
 * The reverse, into dst with room for
 * ngx_queues_base_base64url_parsed_length(text->len) bytes; their number goes
 * to *len.  Strict, so that bytes have one text only: NGX_ERROR for padding,
 * other characters, impossible lengths and trailing bits that are not zero.
 */
ngx_int_t ngx_queues_base_base64url_parse(ngx_str_t *text, u_char *dst,
    size_t *len);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_BASE64_H_INCLUDED_ */
