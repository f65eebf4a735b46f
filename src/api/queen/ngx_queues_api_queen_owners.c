
/*
 * Authorizes requests that name logs only by id.  A partition id has the log's
 * random id, and a lease id nothing of it, so Redis supplies the names.
 *
 * The check can precede the write, because a log is never renamed and a lease
 * gains no log once its client has it.  An unknown id passes: the write then
 * finds nothing and says so, whereas a 403 would stop Queen's consumers.
 */

#include "ngx_queues_api_queen.h"


/* leases and log ids of one Redis call, each */
#define NGX_QUEUES_API_QUEEN_STEP_IDS  250


typedef struct {
    ngx_queues_store_log_tx_t   left;    /* not looked up yet */
    ngx_queues_api_start_pt     next;
    void                       *data;    /* the route's context */
} ngx_queues_api_queen_owners_t;


static void ngx_queues_api_queen_owners_step(ngx_queues_api_t *api);
static void ngx_queues_api_queen_owners_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);


void
ngx_queues_api_queen_authorize_ids(ngx_queues_api_t *api,
    ngx_queues_store_log_tx_t *tx, ngx_queues_api_start_pt next)
{
    ngx_queues_api_queen_owners_t  *ctx;

    if (api->scope == NGX_QUEUES_BASE_GLOB_ALL) {
        next(api);
        return;
    }

    ctx = ngx_queues_api_pcalloc(api, sizeof(ngx_queues_api_queen_owners_t));

    if (ctx) {
        *ctx = (ngx_queues_api_queen_owners_t) { *tx, next, api->data };
        api->data = ctx;

        ngx_queues_api_queen_owners_step(api);
    }
}


static void
ngx_queues_api_queen_owners_step(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_owners_t *ctx = api->data;
    ngx_queues_store_log_tx_t *left = &ctx->left;

    uint64_t              logs[NGX_QUEUES_API_QUEEN_STEP_IDS];
    ngx_uint_t            n;
    ngx_queues_log_ids_t  ids = { 0 };

    if (left->nleases == 0 && left->nacks == 0) {
        api->data = ctx->data;
        ctx->next(api);
        return;
    }

    if (left->nleases) {
        n = ngx_min(left->nleases, NGX_QUEUES_API_QUEEN_STEP_IDS);
        ids.leases = (ngx_queues_list_t) { left->leases, n };
        left->leases += n;
        left->nleases -= n;
    }

    /* consecutive acks of one log take one entry */

    for (n = 0; left->nacks && n < NGX_QUEUES_API_QUEEN_STEP_IDS; /* void */ ) {
        logs[n] = left->acks[--left->nacks].place.queue;
        n += (n == 0 || logs[n] != logs[n - 1]);
    }

    ids.log_ids = (ngx_queues_list_t) { logs, n };

    ngx_queues_api_invoke(api, ngx_queues_store_log_owners, &ids,
                          ngx_queues_api_queen_owners_done);
}


static void
ngx_queues_api_queen_owners_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_names_t *owners = result->reply;
    ngx_str_t *names = owners->names.elts;

    ngx_uint_t  i;

    for (i = 0; i < owners->names.nelts; i++) {
        if (ngx_queues_api_queen_of(api, &names[i]) != NGX_OK) {
            return;
        }
    }

    ngx_queues_api_queen_owners_step(api);
}
