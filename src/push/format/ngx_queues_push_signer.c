
/* "target.signature": signs each attempt in the sender's own format. */

#include "ngx_queues_push_format.h"


const char *
ngx_queues_push_signer_configure(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned)
{
    ngx_queues_conf_push_t *conf = ngx_queues_push_engine.conf;
    ngx_queues_push_signer_t *signer = config->signer;

    ngx_str_t                     name;
    ngx_uint_t                    i;
    ngx_queues_conf_signature_t  *signature;

    name = ngx_queues_store_signature_name(&owned->target.signature);
    signature = ngx_queues_conf_signature(conf->signing.sending, &name);

    if (signature == NULL) {
        return "This node lacks the signature that \"target.signature\" names. "
               "Add its \"queues_signature\", without \"secret_file=\".";
    }

    signer->scheme = &signature->signer.scheme;
    signer->secret.data = signer->secret_buf;

    if (ngx_queues_store_signature_decrypt(conf, root, &owned->id,
                                           &owned->target, &signer->secret)
        != NGX_OK)
    {
        return "The signature's secret cannot be decrypted. Set "
               "\"target.signature\" again, or restore the old secret in "
               "\"queues_secret_file\".";
    }

    signer->key = (ngx_str_t) { signer->secret.len, signer->key_buf };
    ngx_memcpy(signer->key_buf, signer->secret_buf, signer->secret.len);

    if (signer->key.len
        ? ngx_queues_base_scheme_key(signer->scheme, &signer->key) != NGX_OK
        : !signature->is_secret_optional)
    {
        return "The signature's secret does not fit this node's "
               "\"queues_signature\". Check its scheme and \"key=\", or set "
               "\"target.signature\" again.";
    }

    for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
        ngx_queues_base_lines_remove(&config->headers,
                                     &signer->scheme->headers[i]);
    }

    return NULL;
}


ngx_int_t
ngx_queues_push_signer_sign(ngx_queues_push_delivery_t *d, ngx_str_t *lines,
    ngx_str_t *id, uint64_t now, ngx_queues_base_secrets_t *active)
{
    ngx_queues_base_scheme_t *scheme = d->config->signer->scheme;

    u_char                    buf[NGX_QUEUES_PUSH_SIGNER_VALUES];
    ngx_int_t                 rc;
    ngx_uint_t                i;
    ngx_queues_base_signer_t  keys = {
        .secrets = { d->config->signer->key }, .nsecrets = 1
    };
    ngx_queues_base_signed_t  request = {
        .scheme = scheme,
        .values[NGX_QUEUES_BASE_TIMESTAMP_HEADER] = ngx_string(""),
        .values[NGX_QUEUES_BASE_ID_HEADER] = *id,
        .body = d->body
    };

    if (keys.secrets[0].len == 0) {
        keys.nsecrets = active->n;

        for (i = 0; i < active->n; i++) {
            keys.secrets[i] = (ngx_str_t) { active->sizes[i], active->keys[i] };
        }
    }

    rc = ngx_queues_base_scheme_sign(&keys, &request, now, buf);

    if (ngx_queues_base_mac_forget(scheme->digest) != NGX_OK || rc != NGX_OK) {
        return NGX_ERROR;
    }

    for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
        if (scheme->headers[i].len) {
            ngx_queues_base_lines_set(lines, &scheme->headers[i],
                                      &request.values[i]);
        }
    }

    return NGX_OK;
}
