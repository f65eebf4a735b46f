
/*
 * Overwrites secrets in a short text with asterisks.  The text and the secrets
 * are compared as symbols: what remains of a character after any layers of URL,
 * JSON and HTML escaping are removed.
 */

#ifndef _NGX_QUEUES_BASE_REDACT_H_INCLUDED_
#define _NGX_QUEUES_BASE_REDACT_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_BASE_REDACT_TEXT_MAX  2048


/* each array describes the original text, by byte offset */
typedef struct {
    ngx_str_t   text;
    ngx_uint_t  is_cut;            /* a secret may continue after the text */
    u_char      symbols[NGX_QUEUES_BASE_REDACT_TEXT_MAX];
    uint16_t    ends[NGX_QUEUES_BASE_REDACT_TEXT_MAX];     /* of the symbols */
    u_char      starts_word[NGX_QUEUES_BASE_REDACT_TEXT_MAX + 1];
} ngx_queues_base_redact_t;


#pragma GCC visibility push(hidden)


/* The text has at most NGX_QUEUES_BASE_REDACT_TEXT_MAX bytes. */
void ngx_queues_base_redact_init(ngx_queues_base_redact_t *mask,
    ngx_str_t *text, ngx_uint_t is_cut);

/*
 * Masks a secret, and any prefix of 12 or more symbols.  A secret of fewer than
 * 6 is masked only as a whole word, so that "key=e" leaves the text readable.
 */
void ngx_queues_base_redact(ngx_queues_base_redact_t *mask, ngx_str_t *secret);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_REDACT_H_INCLUDED_ */
