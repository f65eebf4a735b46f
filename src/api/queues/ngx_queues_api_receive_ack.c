
#include "ngx_queues_api_receive_ack.h"
#include "../core/ngx_queues_api_operations.h"
#include "../core/ngx_queues_api_wait.h"
#include "../../stat/ngx_queues_stat_metrics.h"


struct ngx_queues_api_acks_s {
    ngx_queues_api_t            *api;
    const char                  *failure;   /* NULL once Redis has results */

    ngx_uint_t                   nhandles;
    ngx_queues_api_receipt_e     results[NGX_QUEUES_STORE_BATCH_MAX];

    /* the handles of this project, and their positions among all handles */
    ngx_uint_t                   nreceipts;
    ngx_queues_store_receipt_t   receipts[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_uint_t                   positions[NGX_QUEUES_STORE_BATCH_MAX];
};


static void
ngx_queues_api_acks_add(ngx_queues_api_acks_t *acks, ngx_str_t *raw)
{
    ngx_str_t *project = &acks->api->project;

    u_char                    buf[NGX_QUEUES_BASE_HANDLE_MAX];
    ngx_queues_base_handle_t  handle;

    if (ngx_queues_api_handle_open(acks->api, raw, &handle, buf) == NGX_OK
        && ngx_memn2cmp(handle.project.data, project->data, handle.project.len,
                        project->len)
           == 0)
    {
        ngx_queues_api_receipt_of(&acks->receipts[acks->nreceipts], &handle);
        acks->positions[acks->nreceipts++] = acks->nhandles;
    }

    acks->results[acks->nhandles++] = NGX_QUEUES_API_RECEIPT_INVALID;
}


ngx_int_t
ngx_queues_api_acks_read(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_acks_t        *acks;
    ngx_queues_api_input_t        item;
    ngx_queues_base_json_iter_t   it;

    if (in->value.type != NGX_QUEUES_BASE_JSON_ARRAY) {
        goto invalid;
    }

    acks = ngx_pcalloc(in->api->op->pool, sizeof(ngx_queues_api_acks_t));
    if (acks == NULL) {
        return ngx_queues_api_no_memory(in->api);
    }

    acks->api = in->api;
    *(ngx_queues_api_acks_t **) member = acks;

    ngx_queues_api_items(in, &it, &item);

    while (ngx_queues_api_next_item(&it, &item) == NGX_OK) {

        if (acks->nhandles == NGX_QUEUES_STORE_BATCH_MAX
            || item.value.type != NGX_QUEUES_BASE_JSON_STRING)
        {
            goto invalid;
        }

        if (acks->nhandles == 0
            && ngx_queues_api_handle_limit(in->api) != NGX_OK)
        {
            return NGX_ERROR;
        }

        ngx_queues_api_acks_add(acks, &item.value.raw);
    }

    return NGX_OK;

invalid:

    return ngx_queues_api_reject(in, "must be an array of at most 10 strings");
}


static void
ngx_queues_api_acks_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_acks_t *acks = data;
    ngx_queues_store_acked_t *acked = result->reply;

    ngx_uint_t  i, nok, slot;

    if (result->code == NGX_QUEUES_STORE_OK) {
        acks->failure = NULL;

        for (i = 0, nok = 0; i < acks->nreceipts; i++) {
            acks->results[acks->positions[i]] = acked->ok[i]
                                                ? NGX_QUEUES_API_RECEIPT_OK
                                                : NGX_QUEUES_API_RECEIPT_STALE;
            nok += acked->ok[i];
        }

        slot = ngx_queues_api_slot(acks->api->surface);
        ngx_queues_stat_add(messages[NGX_QUEUES_STAT_ACKNOWLEDGED][slot], nok);

    } else if (result->reason) {
        acks->failure = result->reason;
    }

    ngx_queues_http_op_release(acks->api->op);
}


ngx_int_t
ngx_queues_api_acks_start(ngx_queues_api_acks_t *acks,
    ngx_queues_store_receive_t *receive)
{
    ngx_queues_api_t *api = acks->api;

    ngx_queues_api_handle_count(api, acks->nhandles - acks->nreceipts);

    if (acks->nreceipts == 0) {
        return NGX_OK;
    }

    if (ngx_queues_store_ack_first(&api->root, &api->ref, acks->receipts,
                                   acks->nreceipts, receive->max,
                                   ngx_queues_api_acks_done, acks)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_http_op_hold(api->op);

    acks->failure = "acknowledgment failed";
    receive->after_ack = 1;

    return NGX_OK;
}


void
ngx_queues_api_acks_finish(ngx_queues_api_acks_t *acks,
    ngx_queues_store_result_t *result)
{
    ngx_uint_t                 i, foreign;
    ngx_queues_api_receipt_e  *outcome;

    if (result->code != NGX_QUEUES_STORE_OK) {
        return;
    }

    if (acks->failure) {
        ngx_queues_api_claims_undo(acks->api, result);

        result->code = NGX_QUEUES_STORE_UNAVAILABLE;
        result->reason = acks->failure;
        return;
    }

    /* only the receive's result shows which queue the path names */

    for (i = 0, foreign = 0; i < acks->nreceipts; i++) {
        outcome = &acks->results[acks->positions[i]];

        if (*outcome == NGX_QUEUES_API_RECEIPT_STALE
            && acks->receipts[i].place.queue != result->place.queue)
        {
            *outcome = NGX_QUEUES_API_RECEIPT_INVALID;
            foreign++;
        }
    }

    if (acks->api->op->request) {
        ngx_queues_api_handle_count(acks->api, foreign);
    }
}


void
ngx_queues_api_acks_write(ngx_queues_api_acks_t *acks, ngx_queues_json_t *out)
{
    ngx_uint_t  i;

    ngx_queues_json_array(out, "ackResults");

    for (i = 0; i < acks->nhandles; i++) {
        ngx_queues_json_raw(out, NULL,
                            &ngx_queues_api_receipt_texts[acks->results[i]]);
    }

    ngx_queues_json_end_array(out);
}
