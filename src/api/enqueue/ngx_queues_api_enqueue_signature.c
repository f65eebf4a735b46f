
/*
 * What "verify=" means for a message: it keeps the signature's headers, gets a
 * proof of its verification, and never has a token.
 */

#include "ngx_queues_api_enqueue.h"


static ngx_int_t
ngx_queues_api_signature_link(ngx_conf_t *cf,
    ngx_queues_conf_signing_t *signing, ngx_queues_api_enqueue_t *enqueue)
{
    ngx_queues_api_verifier_t *verifier = &enqueue->verifier;

    ngx_str_t                        name;
    ngx_uint_t                       i;
    ngx_queues_api_set_header_t     *set;
    const ngx_queues_base_scheme_t  *scheme;

    if (ngx_queues_conf_signature(signing->sending, &verifier->name)) {
        return ngx_queues_conf_error(cf,
                      "invalid \"queues_enqueue %V\": \"verify=%V\" names a "
                      "signature that is only for sending; add "
                      "\"secret_file=\" to its \"queues_signature\"",
                      &enqueue->address.path, &verifier->name);
    }

    verifier->queue = enqueue->address.path;
    verifier->signature = ngx_queues_conf_signature(signing->signatures,
                                                    &verifier->name);

    if (verifier->signature == NULL) {
        return ngx_queues_conf_error(cf,
                      "invalid \"queues_enqueue %V\": \"verify=%V\" must name "
                      "a \"queues_signature\"", &enqueue->address.path,
                      &verifier->name);
    }

    set = enqueue->set_headers.elts;

    for (i = 0; i < enqueue->set_headers.nelts; i++) {
        if (ngx_queues_api_verify_uses(verifier, &set[i].name)) {
            return ngx_queues_conf_error(cf,
                      "invalid \"queues_enqueue %V\": \"verify=%V\" needs the "
                      "sender's own \"%V\"; remove its \"set_header=\"",
                      &enqueue->address.path, &verifier->name,
                      &set[i].spelling);
        }
    }

    scheme = &verifier->signature->signer.scheme;

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_TOKEN) {
        enqueue->hidden = scheme->headers[NGX_QUEUES_BASE_SIGNATURE_HEADER];
        return NGX_OK;
    }

    /* only "request" stores the method and URL, under the proof */

    if ((scheme->flags & NGX_QUEUES_BASE_SCHEME_CUSTOM)
        && (scheme->flags
            & (NGX_QUEUES_BASE_SCHEME_URL|NGX_QUEUES_BASE_SCHEME_METHOD))
        && !enqueue->request)
    {
        return ngx_queues_conf_error(cf,
                      "invalid \"queues_enqueue %V\": \"verify=%V\" signs "
                      "{url} or {method}, so add \"request\"",
                      &enqueue->address.path, &verifier->name);
    }

    for ( /* void */ ; scheme; scheme = ngx_queues_base_scheme_other(scheme)) {
        for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
            name = scheme->headers[i];

            if (name.len
                && ngx_queues_names_add(&enqueue->headers, &name) != NGX_OK)
            {
                return NGX_ERROR;
            }
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_enqueue_link_signatures(ngx_conf_t *cf,
    ngx_queues_conf_main_t *qmcf)
{
    ngx_queues_api_enqueue_t  *enqueue;

    for (enqueue = qmcf->enqueues; enqueue; enqueue = enqueue->next) {
        if (enqueue->verifier.name.len
            && ngx_queues_api_signature_link(cf, &qmcf->push.signing, enqueue)
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_uint_t
ngx_queues_api_has_token(ngx_str_t *text, ngx_str_t *token)
{
    return text->len && memmem(text->data, text->len, token->data, token->len);
}


static ngx_int_t
ngx_queues_api_check_value(ngx_http_request_t *r,
    ngx_http_complex_value_t *value, ngx_str_t *token)
{
    ngx_str_t  text;

    if (ngx_http_complex_value(r, value, &text) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_api_has_token(&text, token) ? NGX_DECLINED : NGX_OK;
}


/* NGX_DECLINED if the message would have this signature's token */

static ngx_int_t
ngx_queues_api_check_token(ngx_http_request_t *r,
    ngx_queues_api_enqueue_t *conf, ngx_queues_base_signer_t *signer,
    ngx_queues_store_send_t *message)
{
    ngx_queues_api_set_header_t *set = conf->set_headers.elts;

    ngx_int_t    rc;
    ngx_str_t    token, *header;
    ngx_uint_t   i;

    if (ngx_queues_api_verify_find_token(r, signer, &token) != NGX_OK) {
        return NGX_OK;
    }

    header = &signer->scheme.headers[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    /* omitting it would make the message undeliverable: it has no proof */

    if (conf->verifier.signature == NULL
        && (conf->request || ngx_queues_names_have(&conf->headers, header))
        && !ngx_queues_api_set_header_replaces(conf, header))
    {
        return NGX_DECLINED;
    }

    rc = (ngx_queues_api_has_token(&message->group, &token)
          || ngx_queues_api_has_token(&message->id, &token))
         ? NGX_DECLINED : NGX_OK;

    for (i = 0; rc == NGX_OK && i < conf->nattributes; i++) {
        rc = ngx_queues_api_check_value(r, conf->attributes[i].value, &token);
    }

    for (i = 0; rc == NGX_OK && i < conf->set_headers.nelts; i++) {
        rc = ngx_queues_api_check_value(r, set[i].value, &token);
    }

    return rc;
}


/* A location without "verify=" also sees tokens, as a mirror or a fallback. */

static ngx_int_t
ngx_queues_api_check_tokens(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_queues_store_send_t *message)
{
    ngx_http_request_t *r = api->op->request;

    ngx_int_t                     rc;
    ngx_queues_conf_signature_t  *s;

    for (s = api->qmcf->push.signing.signatures; s; s = s->next) {

        if (!(s->signer.scheme.flags & NGX_QUEUES_BASE_SCHEME_TOKEN)
            || (conf->verifier.signature && conf->verifier.signature != s))
        {
            continue;
        }

        rc = ngx_queues_api_check_token(r, conf, &s->signer, message);

        if (rc == NGX_ERROR) {
            return NGX_ERROR;
        }

        if (rc == NGX_DECLINED) {
            ngx_log_error(NGX_LOG_ERR, r->connection->log, 0,
                          "cannot enqueue to \"%V\": the location would store "
                          "the token of \"queues_signature %V\"; give it "
                          "\"verify=%V\", and no variable with the token",
                          &conf->address.path, &s->name, &s->name);

            ngx_queues_api_enqueue_not_ready(api);
            return NGX_DONE;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_enqueue_add_proof(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_queues_store_send_t *message)
{
    ngx_http_request_t *r = api->op->request;
    ngx_queues_api_verifier_t *verifier = api->verifier;

    u_char     *start, *end;
    ngx_int_t   rc;

    rc = ngx_queues_api_check_tokens(api, conf, message);

    if (rc != NGX_OK || verifier == NULL) {
        return rc;
    }

    start = ngx_pnalloc(r->pool, NGX_QUEUES_BASE_PROOF_OVERHEAD
                                 + verifier->name.len
                                 + message->attributes.len);
    if (start == NULL) {
        return NGX_ERROR;
    }

    end = ngx_queues_base_proof_write(start, api->qmcf->push.signing.keys,
                                      &conf->address.path, &verifier->name,
                                      &message->attributes, &message->body);
    if (end == NULL) {
        return NGX_ERROR;
    }

    message->attributes.data = start;
    message->attributes.len = end - start;

    return NGX_OK;
}
