
/*
 * The token of a reply URL, and the owner tag in it.
 *
 *     base64url(0x01 || salt (16) || ciphertext || GCM tag (16))
 *     plaintext = expiry (6) || queue (8) || generation (6) || spot (1, 6, 6)
 *                 || sequence number (8) || owner tag (16) || group
 *
 * Each token has its own AES-256-GCM key, derived from a secret and the salt.
 * The place, which names the server and location, is authenticated with it.
 */

#ifndef _NGX_QUEUES_BASE_TOKEN_H_INCLUDED_
#define _NGX_QUEUES_BASE_TOKEN_H_INCLUDED_


#include "ngx_queues_base_seal.h"
#include "../message/ngx_queues_base_id.h"
#include "../message/ngx_queues_base_reply.h"


#define NGX_QUEUES_BASE_TOKEN_GROUP_MAX  128
#define NGX_QUEUES_BASE_TOKEN_OVERHEAD   90      /* bytes without the group */

#define NGX_QUEUES_BASE_TOKEN_MAX                                             \
    (NGX_QUEUES_BASE_TOKEN_OVERHEAD + NGX_QUEUES_BASE_TOKEN_GROUP_MAX)
#define NGX_QUEUES_BASE_TOKEN_TEXT_MAX  ((NGX_QUEUES_BASE_TOKEN_MAX * 4 + 2) / 3)


typedef struct {
    uint64_t                expires;     /* seconds since 1970 */
    uint64_t                queue;
    uint64_t                generation;
    ngx_queues_base_spot_t  spot;
    uint64_t                seq;
    u_char                  owner[NGX_QUEUES_BASE_REPLY_TAG_SIZE];
    size_t                  group_len;
    u_char                  group[NGX_QUEUES_BASE_TOKEN_GROUP_MAX];
} ngx_queues_base_token_t;


#pragma GCC visibility push(hidden)


/*
 * Writes at most NGX_QUEUES_BASE_TOKEN_TEXT_MAX bytes.  Returns the end, or
 * NULL if OpenSSL fails.
 */
u_char *ngx_queues_base_token_print(ngx_queues_base_seal_key_t *key,
    ngx_str_t *place, ngx_queues_base_token_t *token, u_char *p);

/* NGX_ERROR unless it was printed with this key and place, and is unexpired. */
ngx_int_t ngx_queues_base_token_parse(ngx_queues_base_seal_key_t *key,
    ngx_str_t *place, ngx_str_t *text, time_t now,
    ngx_queues_base_token_t *token);

/*
 * The owner tag of a request that may be deduplicated.  The sender's text must
 * show where it ends, as a JSON object does.  NGX_ERROR if OpenSSL fails.
 */
ngx_int_t ngx_queues_base_token_owner(ngx_queues_base_seal_key_t *key,
    ngx_str_t *sender, ngx_str_t *body, u_char *owner);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_TOKEN_H_INCLUDED_ */
