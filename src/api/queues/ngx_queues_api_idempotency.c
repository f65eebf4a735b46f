
#include "ngx_queues_api_queues.h"
#include "../core/ngx_queues_api_site.h"

#include <openssl/evp.h>


#define NGX_QUEUES_API_KEY_MAX     255

/* bytes of the digest in a token, which adds the message's index */
#define NGX_QUEUES_API_TOKEN_HASH  18


static ngx_str_t  ngx_queues_api_idempotency_key =
    ngx_string("Idempotency-Key");


/* A key is of one principal and one call.  No name has a zero in it. */

static ngx_int_t
ngx_queues_api_idempotency_hash(ngx_queues_api_t *api, const char *call,
    ngx_str_t *value, ngx_str_t *body, u_char *hash)
{
    ngx_str_t    name = ngx_null_string;
    ngx_uint_t   ok;
    EVP_MD_CTX  *ctx;

    if (api->principal) {
        name = api->principal->name;
    }

    ctx = EVP_MD_CTX_new();

    ok = ctx
         && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1
         && EVP_DigestUpdate(ctx, name.data, name.len) == 1
         && EVP_DigestUpdate(ctx, "", 1) == 1
         && EVP_DigestUpdate(ctx, call, ngx_strlen(call) + 1) == 1
         && EVP_DigestUpdate(ctx, value->data, value->len) == 1
         && (body == NULL
             || (EVP_DigestUpdate(ctx, "", 1) == 1
                 && EVP_DigestUpdate(ctx, body->data, body->len) == 1))
         && EVP_DigestFinal_ex(ctx, hash, NULL) == 1;

    EVP_MD_CTX_free(ctx);

    return ok ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_api_idempotency(ngx_queues_api_t *api, const char *call,
    ngx_queues_store_once_t **once)
{
    ngx_str_t  *body, value = ngx_null_string;

    static const ngx_str_t  name = ngx_string("idempotency-key");

    *once = NULL;

    if (ngx_queues_api_single_header(api->op->request, &name, &value) != NGX_OK
        || (value.data
            && !ngx_queues_api_printable(&value, NGX_QUEUES_API_KEY_MAX)))
    {
        return ngx_queues_api_invalid_input(api, "header",
                                            &ngx_queues_api_idempotency_key,
                                            "must be sent once, with 1 to 255 "
                                            "printable ASCII characters");
    }

    if (value.data == NULL) {
        return NGX_OK;
    }

    *once = ngx_palloc(api->op->pool, sizeof(ngx_queues_store_once_t));
    body = &api->op->body;

    if (*once == NULL
        || ngx_queues_api_idempotency_hash(api, call, &value, NULL,
                                           (*once)->key)
           != NGX_OK
        || EVP_Digest(body->data, body->len, (*once)->body, NULL, EVP_sha256(),
                      NULL)
           != 1)
    {
        return ngx_queues_api_no_memory(api);
    }

    return NGX_OK;
}


/*
 * A delay as one number.  Tokens are stored, and released versions look them up
 * too, so this form must not change.
 */

static int64_t
ngx_queues_api_token_delay(ngx_queues_store_delay_t *delay)
{
    switch (delay->kind) {

    case NGX_QUEUES_DELAY_OPTIONAL:
        return INT64_C(100000000000) + delay->value;

    case NGX_QUEUES_DELAY_DUE_TIME:
        return ngx_max(delay->value, INT64_C(1000000000000));

    default:
        return delay->value;
    }
}


/*
 * The body and the query's delay are part of a token, so a reused key loses no
 * message.  Any key is accepted, because an error would stop clients that add
 * one to all requests.  An import's own token is kept, as a first line.
 */

ngx_int_t
ngx_queues_api_idempotency_tokens(ngx_queues_api_t *api,
    ngx_queues_store_send_t *messages, ngx_uint_t n)
{
    u_char            hash[NGX_QUEUES_STORE_HASH_SIZE], *start, *p;
    u_char            buf[ngx_base64_encoded_length(NGX_QUEUES_API_TOKEN_HASH)];
    ngx_str_t        *token, digest;
    ngx_uint_t        i;
    ngx_table_elt_t  *header;

    header = ngx_queues_api_last_header(&api->op->request->headers_in.headers,
                                        &ngx_queues_api_idempotency_key);

    if (header == NULL || header->value.len == 0) {
        return NGX_OK;
    }

    if (ngx_queues_api_idempotency_hash(api, "send", &header->value,
                                        &api->op->body, hash)
        != NGX_OK)
    {
        return ngx_queues_api_no_memory(api);
    }

    digest.data = buf;
    ngx_encode_base64(&digest, &(ngx_str_t) { NGX_QUEUES_API_TOKEN_HASH, hash });

    for (i = 0; i < n; i++) {
        token = &messages[i].token;

        start = ngx_queues_api_alloc(api, token->len + digest.len + 2
                                          + NGX_INT_T_LEN + NGX_INT64_LEN);
        if (start == NULL) {
            return NGX_ERROR;
        }

        p = token->len ? ngx_sprintf(start, "%V\n", token) : start;
        p = ngx_sprintf(p, "%V%ui", &digest, i);

        if (messages[i].delay.kind != NGX_QUEUES_DELAY_DEFAULT) {
            p = ngx_sprintf(p, ":%L",
                            ngx_queues_api_token_delay(&messages[i].delay));
        }

        *token = (ngx_str_t) { p - start, start };
    }

    return NGX_OK;
}
