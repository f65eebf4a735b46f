
/* for SHA_CTX: EVP's lookup of the algorithm costs more than the hash */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "ngx_queues_base_fingerprint.h"

#include <openssl/sha.h>


ngx_int_t
ngx_queues_base_fingerprint(u_char *p, ngx_str_t *lane, ngx_str_t *id)
{
    u_char   hash[SHA_DIGEST_LENGTH];
    SHA_CTX  ctx;

    if (SHA1_Init(&ctx) != 1
        || SHA1_Update(&ctx, lane->data, lane->len) != 1
        || SHA1_Update(&ctx, "\n", 1) != 1
        || SHA1_Update(&ctx, id->data, id->len) != 1
        || SHA1_Final(hash, &ctx) != 1)
    {
        return NGX_ERROR;
    }

    ngx_memcpy(p, hash, NGX_QUEUES_BASE_FINGERPRINT);

    return NGX_OK;
}
