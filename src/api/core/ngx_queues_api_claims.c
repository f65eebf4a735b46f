
/*
 * What was received for a call and is not yet with its client.
 */

#include "ngx_queues_api_wait.h"


ngx_uint_t
ngx_queues_api_claims_found(ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    return received->nmessages;
}


uint64_t
ngx_queues_api_claims_queue(ngx_queues_store_result_t *result)
{
    return result->place.queue;
}


void
ngx_queues_api_claims_undo(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_undo_range(&api->root, result, 0,
                                ngx_queues_api_claims_found(result));
}


ngx_int_t
ngx_queues_api_claims_keep(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_received_t *received = result->reply;

    ngx_uint_t                i;
    ngx_queues_api_claims_t  *claims;

    claims = &((ngx_queues_api_wait_t *) api->data)->claims;

    claims->spots = ngx_palloc(api->op->pool, received->nmessages
                                              * sizeof(ngx_queues_base_spot_t));
    if (claims->spots == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    for (i = 0; i < received->nmessages; i++) {
        claims->spots[i] = received->messages[i].spot;
    }

    claims->n = received->nmessages;
    claims->place = result->place;
    claims->token = result->token;

    return NGX_OK;
}


void
ngx_queues_api_claims_lost(ngx_queues_api_t *api)
{
    ngx_queues_api_claims_t  *claims;

    claims = &((ngx_queues_api_wait_t *) api->data)->claims;

    if (claims->n) {
        ngx_queues_store_undo(&api->root, &claims->place, claims->token,
                              claims->spots, claims->n);
    }
}


void
ngx_queues_api_claims_cut(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_uint_t max,
    ngx_queues_store_received_t *rest)
{
    ngx_queues_store_received_t *received = result->reply;

    ngx_uint_t                   n, same;
    ngx_queues_base_spot_t      *last;
    ngx_queues_store_message_t  *m;

    m = received->messages;
    n = ngx_min(received->nmessages, max);
    last = &m[n - 1].spot;

    for (same = n; same < received->nmessages; same++) {
        if (last->kind != NGX_QUEUES_BASE_SPOT_FIFO
            || last->major != m[same].spot.major)
        {
            break;
        }
    }

    ngx_queues_store_undo_range(&api->root, result, n, same - n);

    *rest = *received;
    rest->messages += same;
    rest->nmessages -= same;

    received->nmessages = n;
}
