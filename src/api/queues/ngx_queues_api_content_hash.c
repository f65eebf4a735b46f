
/* The hash by which a FIFO queue deduplicates content. */

#include "ngx_queues_api_messages.h"

#include <openssl/evp.h>


/* A package's body has only the job's data, so its name is content too. */

ngx_int_t
ngx_queues_api_hash_job_name(ngx_queues_store_send_t *message)
{
    int                           ok;
    u_char                       *buf, *p;
    ngx_str_t                     name;
    ngx_queues_base_json_iter_t   it;
    ngx_queues_base_json_value_t  value;

    static ngx_str_t  job_name = ngx_string("job.name");

    if (message->attributes.len == 0) {
        return NGX_OK;
    }

    value.type = NGX_QUEUES_BASE_JSON_OBJECT;
    value.raw = message->attributes;

    ngx_queues_base_json_open(&it, &value);

    do {
        if (ngx_queues_base_json_next(&it, &name, &value) != NGX_OK) {
            return NGX_OK;
        }

    } while (!ngx_queues_base_json_equal(&name, &job_name));

    buf = ngx_alloc(1 + sizeof(message->hash) + value.raw.len, ngx_cycle->log);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    /* no text starts with this byte, so no other body has the same hash */

    buf[0] = 0xff;
    p = ngx_cpymem(buf + 1, message->hash, sizeof(message->hash));
    p = ngx_queues_base_json_decode(p, &value.raw);

    ok = EVP_Digest(buf, p - buf, message->hash, NULL, EVP_sha256(), NULL);

    ngx_free(buf);

    return ok == 1 ? NGX_OK : NGX_ERROR;
}


/* The body is decoded first, so that its escapes make no difference. */

ngx_int_t
ngx_queues_api_hash_content(ngx_queues_store_send_t *message)
{
    int      ok;
    size_t   length;
    u_char  *decoded;

    decoded = NULL;
    length = message->body.len;

    if (message->length != length) {
        decoded = ngx_alloc(length, ngx_cycle->log);
        if (decoded == NULL) {
            return NGX_ERROR;
        }

        length = ngx_queues_base_json_decode(decoded, &message->body) - decoded;
    }

    ok = EVP_Digest(decoded ? decoded : message->body.data, length,
                    message->hash, NULL, EVP_sha256(), NULL);

    ngx_free(decoded);

    return ok == 1 ? ngx_queues_api_hash_job_name(message) : NGX_ERROR;
}
