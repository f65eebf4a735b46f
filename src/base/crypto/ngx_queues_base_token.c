
#include "ngx_queues_base_token.h"
#include "ngx_queues_base_mac.h"
#include "../text/ngx_queues_base_bytes.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>


#define NGX_QUEUES_BASE_TOKEN_VERSION  0x01
#define NGX_QUEUES_BASE_TOKEN_HEAD     17       /* the version and the salt */
#define NGX_QUEUES_BASE_TOKEN_LABEL    "reply token"


/* Converts the bytes after the head in place.  A key is used only once. */

static ngx_int_t
ngx_queues_base_token_crypt(ngx_queues_base_seal_key_t *key, ngx_str_t *place,
    u_char *head, size_t len, ngx_uint_t encrypt)
{
    u_char     nonce[NGX_QUEUES_BASE_SEAL_NONCE_SIZE] = { 0 };
    u_char     buf[sizeof(NGX_QUEUES_BASE_TOKEN_LABEL)
                   + NGX_QUEUES_BASE_TOKEN_HEAD] = NGX_QUEUES_BASE_TOKEN_LABEL;
    ngx_str_t  salt = { sizeof(buf), buf };
    ngx_str_t  text = { len, head + NGX_QUEUES_BASE_TOKEN_HEAD };

    ngx_memcpy(buf + sizeof(NGX_QUEUES_BASE_TOKEN_LABEL), head,
               NGX_QUEUES_BASE_TOKEN_HEAD);

    return ngx_queues_base_seal_salted(key, &salt, place, nonce, &text,
                                       text.data, text.data + len, encrypt);
}


u_char *
ngx_queues_base_token_print(ngx_queues_base_seal_key_t *key, ngx_str_t *place,
    ngx_queues_base_token_t *token, u_char *p)
{
    u_char  buf[NGX_QUEUES_BASE_TOKEN_MAX], *plain, *end;

    buf[0] = NGX_QUEUES_BASE_TOKEN_VERSION;
    plain = buf + NGX_QUEUES_BASE_TOKEN_HEAD;

    end = ngx_queues_base_bytes_write(plain, token->expires, 6);
    end = ngx_queues_base_bytes_write(end, token->queue, 8);
    end = ngx_queues_base_bytes_write(end, token->generation, 6);
    end = ngx_queues_base_bytes_write(end, token->spot.kind, 1);
    end = ngx_queues_base_bytes_write(end, token->spot.major, 6);
    end = ngx_queues_base_bytes_write(end, token->spot.minor, 6);
    end = ngx_queues_base_bytes_write(end, token->seq, 8);
    end = ngx_cpymem(end, token->owner, sizeof(token->owner));
    end = ngx_cpymem(end, token->group, token->group_len);

    if (RAND_bytes(buf + 1, NGX_QUEUES_BASE_TOKEN_HEAD - 1) != 1
        || ngx_queues_base_token_crypt(key, place, buf, end - plain, 1)
           != NGX_OK)
    {
        return NULL;
    }

    return ngx_queues_base_base64url_print(p, buf,
                             NGX_QUEUES_BASE_TOKEN_OVERHEAD + token->group_len);
}


ngx_int_t
ngx_queues_base_token_parse(ngx_queues_base_seal_key_t *key, ngx_str_t *place,
    ngx_str_t *text, time_t now, ngx_queues_base_token_t *token)
{
    u_char  buf[NGX_QUEUES_BASE_TOKEN_MAX], *p;
    size_t  len;

    /* OpenSSL compares the GCM tag in constant time */

    if (text->len > NGX_QUEUES_BASE_TOKEN_TEXT_MAX
        || ngx_queues_base_base64url_parse(text, buf, &len) != NGX_OK
        || len < NGX_QUEUES_BASE_TOKEN_OVERHEAD
        || ngx_queues_base_token_crypt(key, place, buf,
                                       len - NGX_QUEUES_BASE_TOKEN_HEAD
                                       - NGX_QUEUES_BASE_SEAL_TAG_SIZE, 0)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    p = buf + NGX_QUEUES_BASE_TOKEN_HEAD;

    token->expires = ngx_queues_base_bytes_read(p, 6);
    token->queue = ngx_queues_base_bytes_read(p + 6, 8);
    token->generation = ngx_queues_base_bytes_read(p + 14, 6);
    token->spot.kind = p[20];
    token->spot.major = ngx_queues_base_bytes_read(p + 21, 6);
    token->spot.minor = ngx_queues_base_bytes_read(p + 27, 6);
    token->seq = ngx_queues_base_bytes_read(p + 33, 8);
    token->group_len = len - NGX_QUEUES_BASE_TOKEN_OVERHEAD;

    ngx_memcpy(token->owner, p + 41, sizeof(token->owner));
    ngx_memcpy(token->group, p + 41 + sizeof(token->owner), token->group_len);

    return (uint64_t) now < token->expires ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_base_token_owner(ngx_queues_base_seal_key_t *key, ngx_str_t *sender,
    ngx_str_t *body, u_char *owner)
{
    u_char                 bytes[SHA256_DIGEST_LENGTH] = { 0 };
    u_char                 nonce[NGX_QUEUES_BASE_SEAL_NONCE_SIZE] = { 0 };
    u_char                 unused[NGX_QUEUES_BASE_SEAL_TAG_SIZE];
    ngx_int_t              rc;
    ngx_str_t              secret = { sizeof(bytes), bytes };
    ngx_str_t              parts[] = { *sender, *body };
    ngx_queues_base_mac_t  mac;

    static ngx_str_t  salt = ngx_string("reply owners");

    /* the HMAC's key is the key stream of a cipher key with no other use */

    rc = ngx_queues_base_seal_salted(key, &salt, &salt, nonce, &secret, bytes,
                                     unused, 1);

    if (rc == NGX_OK) {
        rc = ngx_queues_base_mac(NGX_QUEUES_BASE_SHA256, &secret, parts, 2, &mac);
    }

    if (rc == NGX_OK) {
        ngx_memcpy(owner, mac.data, NGX_QUEUES_BASE_REPLY_TAG_SIZE);
    }

    OPENSSL_cleanse(bytes, sizeof(bytes));

    return rc;
}
