
#include "ngx_queues_base_proof.h"
#include "ngx_queues_base_mac.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/crypto.h>


#define NGX_QUEUES_BASE_PROOF_NAME    "{\"ezgh.verified\":\""
#define NGX_QUEUES_BASE_PROOF_VALUE   ",\"ezgh.proof\":\""
#define NGX_QUEUES_BASE_PROOF_REASON  ",\"ezgh.deadLetterReason\":\""


ngx_int_t
ngx_queues_base_proof_key(ngx_queues_base_seal_key_t *secret,
    ngx_queues_base_proof_key_t *key)
{
    u_char     tag[NGX_QUEUES_BASE_SEAL_TAG_SIZE];
    u_char     nonce[NGX_QUEUES_BASE_SEAL_NONCE_SIZE] = { 0 };
    ngx_str_t  zeros = { sizeof(ngx_queues_base_proof_key_t), (u_char *) key };

    static ngx_str_t  salt = ngx_string("verified webhooks");

    /* the key stream of a cipher key that has no other use */

    ngx_memzero(zeros.data, zeros.len);

    return ngx_queues_base_seal_salted(secret, &salt, &salt, nonce, &zeros,
                                       zeros.data, tag, 1);
}


/* A genuine text is unambiguous: null bytes are only between its parts. */

static ngx_int_t
ngx_queues_base_proof_compute(ngx_queues_base_proof_t *proof,
    ngx_queues_base_proof_key_t *key, ngx_str_t *queue, ngx_str_t *body,
    u_char *bytes)
{
    ngx_queues_base_mac_t  mac;

    ngx_str_t  secret = { sizeof(key->bytes), key->bytes };
    ngx_str_t  null = { 1, (u_char *) "" };
    ngx_str_t  parts[] = { *queue, null, proof->name, null, proof->members,
                           null, *body };

    if (ngx_queues_base_mac(NGX_QUEUES_BASE_SHA256, &secret, parts,
                            sizeof(parts) / sizeof(parts[0]), &mac)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    bytes = ngx_cpymem(bytes, key->id, sizeof(key->id));
    ngx_memcpy(bytes, mac.data, NGX_QUEUES_BASE_PROOF_SIZE - sizeof(key->id));

    return NGX_OK;
}


u_char *
ngx_queues_base_proof_write(u_char *p, ngx_queues_base_proof_key_t *key,
    ngx_str_t *queue, ngx_str_t *name, ngx_str_t *attributes, ngx_str_t *body)
{
    ngx_queues_base_proof_t  proof = { .name = *name };

    if (attributes->len > 2) {
        proof.members.data = attributes->data + 1;
        proof.members.len = attributes->len - 2;
    }

    if (ngx_queues_base_proof_compute(&proof, key, queue, body, proof.bytes)
        != NGX_OK)
    {
        return NULL;
    }

    p = ngx_queues_base_copy(p, NGX_QUEUES_BASE_PROOF_NAME);
    p = ngx_cpymem(p, name->data, name->len);
    p = ngx_queues_base_copy(p, "\"" NGX_QUEUES_BASE_PROOF_VALUE);
    p = ngx_queues_base_base64url_print(p, proof.bytes, sizeof(proof.bytes));
    *p++ = '"';

    if (proof.members.len) {
        *p++ = ',';
        p = ngx_cpymem(p, proof.members.data, proof.members.len);
    }

    *p++ = '}';

    return p;
}


/* takes a member, which "start" opens, off the text */

static ngx_int_t
ngx_queues_base_proof_member(ngx_str_t *text, const char *start,
    ngx_str_t *value)
{
    if (!ngx_queues_text_skip(text, start)) {
        return NGX_DECLINED;
    }

    return ngx_queues_base_word(text, '"', value);
}


/* A dead letter's reason is added later, as the last member, without quotes. */

static void
ngx_queues_base_proof_drop_reason(ngx_str_t *members)
{
    size_t  end, len;

    len = sizeof(NGX_QUEUES_BASE_PROOF_REASON) - 1;

    if (members->len == 0 || members->data[members->len - 1] != '"') {
        return;
    }

    end = members->len - 1;

    while (end > 0 && members->data[end - 1] != '"') {
        end--;
    }

    if (end >= len
        && ngx_memcmp(members->data + end - len, NGX_QUEUES_BASE_PROOF_REASON,
                      len)
           == 0)
    {
        members->len = end - len;
    }
}


ngx_int_t
ngx_queues_base_proof_read(ngx_str_t *attributes,
    ngx_queues_base_proof_t *proof)
{
    size_t     size;
    ngx_str_t  rest, text;

    rest = *attributes;

    if (ngx_queues_base_proof_member(&rest, NGX_QUEUES_BASE_PROOF_NAME,
                                     &proof->name)
        != NGX_OK
        || ngx_queues_base_proof_member(&rest, NGX_QUEUES_BASE_PROOF_VALUE,
                                        &text)
           != NGX_OK
        || text.len != ngx_queues_base_base64url_length(sizeof(proof->bytes))
        || ngx_queues_base_base64url_parse(&text, proof->bytes, &size) != NGX_OK
        || rest.len == 0
        || rest.data[--rest.len] != '}')
    {
        return NGX_DECLINED;
    }

    ngx_queues_base_proof_drop_reason(&rest);

    if (rest.len) {
        if (rest.len == 1 || rest.data[0] != ',') {
            return NGX_DECLINED;
        }

        rest.data++;
        rest.len--;
    }

    proof->members = rest;

    ngx_str_null(&proof->binding);

    (void) ngx_queues_base_proof_member(&rest,
                                     "\"" NGX_QUEUES_BASE_PROOF_BINDING "\":\"",
                                     &proof->binding);

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_proof_check(ngx_queues_base_proof_t *proof,
    ngx_queues_base_proof_key_t *key, ngx_str_t *queue, ngx_str_t *body)
{
    u_char  expected[NGX_QUEUES_BASE_PROOF_SIZE];

    if (ngx_queues_base_proof_compute(proof, key, queue, body, expected)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    return CRYPTO_memcmp(expected, proof->bytes, sizeof(expected)) == 0
           ? NGX_OK : NGX_DECLINED;
}
