
#include "ngx_queues_base_sliced.h"

#include <openssl/evp.h>


ngx_int_t
ngx_queues_base_sliced_open(ngx_queues_base_sliced_t *sliced,
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request)
{
    ngx_uint_t  i;

    /* its address marks the body's place in the signed text */
    static u_char  marker;

    ngx_memzero(sliced, sizeof(ngx_queues_base_sliced_t));

    sliced->signer = signer;
    sliced->request = *request;
    sliced->request.body = (ngx_str_t) { 0, &marker };
    sliced->nparts = ngx_queues_base_scheme_text(&sliced->request,
                                                 sliced->parts);

    for (i = 0; i < signer->nsecrets; i++) {
        sliced->macs[i] = ngx_queues_base_mac_open(request->scheme->digest,
                                                   &signer->secrets[i]);
        if (sliced->macs[i] == NULL) {
            return NGX_ERROR;
        }
    }

    for (i = 0; i < sliced->nparts && sliced->parts[i].data != &marker; i++) {
        if (ngx_queues_base_sliced_add(sliced, &sliced->parts[i]) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    sliced->body_index = i;

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_sliced_add(ngx_queues_base_sliced_t *sliced,
    const ngx_str_t *slice)
{
    ngx_uint_t  i;

    for (i = 0; slice->len && i < sliced->signer->nsecrets; i++) {
        if (EVP_MAC_update(sliced->macs[i], slice->data, slice->len) != 1) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


ngx_queues_base_verdict_e
ngx_queues_base_sliced_verdict(ngx_queues_base_sliced_t *sliced)
{
    ngx_uint_t             i;
    ngx_queues_base_mac_t  mac;

    for (i = sliced->body_index + 1; i < sliced->nparts; i++) {
        if (ngx_queues_base_sliced_add(sliced, &sliced->parts[i]) != NGX_OK) {
            return NGX_QUEUES_BASE_UNCHECKED;
        }
    }

    for (i = 0; i < sliced->signer->nsecrets; i++) {
        if (EVP_MAC_final(sliced->macs[i], mac.data, &mac.len, sizeof(mac.data))
            != 1)
        {
            return NGX_QUEUES_BASE_UNCHECKED;
        }

        if (ngx_queues_base_scheme_count(&sliced->request, &mac)) {
            sliced->request.secret = &sliced->signer->secrets[i];
            return NGX_QUEUES_BASE_VALID;
        }
    }

    return NGX_QUEUES_BASE_INVALID;
}


void
ngx_queues_base_sliced_close(ngx_queues_base_sliced_t *sliced)
{
    ngx_uint_t  i;

    for (i = 0; i < sliced->signer->nsecrets; i++) {
        EVP_MAC_CTX_free(sliced->macs[i]);
    }
}
