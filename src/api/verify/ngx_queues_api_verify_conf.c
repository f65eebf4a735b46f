
/* Connects each queues_signature to its targets. */

#include "ngx_queues_api_verify.h"
#include "../declared/ngx_queues_api_declared.h"


ngx_uint_t
ngx_queues_api_verify_uses(ngx_queues_api_verifier_t *verifier, ngx_str_t *name)
{
    ngx_uint_t                       i;
    const ngx_queues_base_scheme_t  *scheme;

    scheme = verifier->signature ? &verifier->signature->signer.scheme : NULL;

    for ( /* void */ ; scheme; scheme = ngx_queues_base_scheme_other(scheme)) {
        for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
            if (ngx_queues_same_name(&scheme->headers[i], name)) {
                return 1;
            }
        }
    }

    return 0;
}


static ngx_int_t
ngx_queues_api_verify_recipient(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_conf_target_t *target, ngx_str_t *queue, ngx_str_t *arrival)
{
    ngx_queues_conf_recipient_t  *recipient;

    recipient = ngx_palloc(cf->pool, sizeof(ngx_queues_conf_recipient_t));
    if (recipient == NULL) {
        return NGX_ERROR;
    }

    recipient->target = target;
    recipient->queue = *queue;
    recipient->arrival = *arrival;

    recipient->next = qmcf->push.signing.recipients;
    qmcf->push.signing.recipients = recipient;

    return NGX_OK;
}


/*
 * The API can point a subscription at any target whose pattern matches, and
 * can move messages between queues.  So only nginx.conf decides who gets
 * signatures: a queue's "push=", or else a pattern that is the queue's name.
 */

static ngx_int_t
ngx_queues_api_verify_recipients(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_conf_target_t *target)
{
    ngx_str_t                  *path;
    ngx_uint_t                  i;
    ngx_queues_api_declared_t  *queue;

    for (queue = qmcf->declared; queue; queue = queue->next) {
        path = &queue->address.path;

        if (!ngx_queues_same_name(&queue->push, &target->name)) {
            continue;
        }

        if (ngx_queues_api_verify_recipient(cf, qmcf, target, path, path)
            != NGX_OK
            || (queue->dead_letter
                && ngx_queues_same_name(&queue->dead_letter->push,
                                            &target->name)
                && ngx_queues_api_verify_recipient(cf, qmcf, target,
                                      &queue->dead_letter->address.path, path)
                   != NGX_OK))
        {
            return NGX_ERROR;
        }
    }

    /* a pattern with "*" equals no queue's name */

    for (i = 0; i < target->nglobs; i++) {
        path = &target->globs[i];

        for (queue = qmcf->declared; queue; queue = queue->next) {
            if (queue->push.len
                && ngx_queues_same_name(&queue->address.path, path))
            {
                break;
            }
        }

        if (queue == NULL
            && ngx_queues_api_verify_recipient(cf, qmcf, target, path, path)
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_verify_keys(ngx_conf_t *cf, ngx_queues_conf_push_t *push)
{
    ngx_str_t   keys;
    ngx_uint_t  i;

    keys.len = push->nseal_keys * sizeof(ngx_queues_base_proof_key_t);
    keys.data = ngx_palloc(cf->pool, keys.len);

    if (keys.data == NULL || ngx_queues_conf_wipe_later(cf, &keys) != NGX_OK) {
        return NGX_ERROR;
    }

    push->signing.keys = (ngx_queues_base_proof_key_t *) keys.data;

    for (i = 0; i < push->nseal_keys; i++) {
        if (ngx_queues_base_proof_key(push->seal_keys[i],
                                      &push->signing.keys[i])
            != NGX_OK)
        {
            return ngx_queues_conf_error(cf,
                          "could not derive a key for \"queues_signature\"");
        }
    }

    push->signing.nkeys = push->nseal_keys;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_verify_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_uint_t                 i;
    ngx_queues_conf_target_t  *targets;

    /* a node without signatures must still recognize what it cannot deliver */

    targets = qmcf->push.targets.elts;

    for (i = 0; i < qmcf->push.targets.nelts; i++) {
        if (targets[i].unwrap
            && ngx_queues_api_verify_recipients(cf, qmcf, &targets[i])
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return ngx_queues_api_verify_keys(cf, &qmcf->push);
}
