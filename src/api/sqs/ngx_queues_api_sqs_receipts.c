
/*
 * DeleteMessage, ChangeMessageVisibility and their batch forms.
 */

#include "ngx_queues_api_sqs.h"


#define ngx_queues_sqs_deletes(api)                                           \
    ((api)->route->flags & NGX_QUEUES_API_ACKNOWLEDGES)

#define ngx_queues_sqs_handle_text(entry)                                     \
    ngx_queues_sqs_value((entry)->params, NGX_QUEUES_SQS_RECEIPT_HANDLE)

/* clients match AWS's wording */

#define NGX_QUEUES_SQS_HANDLE_REASON                                          \
    "Value %V for parameter ReceiptHandle is invalid. Reason: "
#define NGX_QUEUES_SQS_NOT_AVAILABLE                                          \
    "Message does not exist or is not available for visibility timeout change"


static ngx_int_t
ngx_queues_sqs_invalid_handle(ngx_queues_sqs_t *sqs)
{
    return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_HANDLE,
                               "ReceiptHandle is not valid for queue \"%V\". "
                               "Pass the handle from ReceiveMessage unchanged.",
                               &sqs->api->queue);
}


static ngx_int_t
ngx_queues_sqs_read_receipt(ngx_queues_sqs_t *sqs,
    ngx_queues_store_receipt_t *receipt)
{
    ngx_queues_api_t *api = sqs->api;

    u_char                     buf[NGX_QUEUES_BASE_HANDLE_MAX];
    ngx_queues_sqs_param_t    *text;
    ngx_queues_base_handle_t   handle;

    ngx_memzero(receipt, sizeof(ngx_queues_store_receipt_t));

    text = ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_RECEIPT_HANDLE);
    if (text == NULL) {
        return NGX_ERROR;
    }

    if (!ngx_queues_sqs_deletes(api)
        && (!ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_VISIBILITY_TIMEOUT)
            || ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_VISIBILITY_TIMEOUT, 0,
                                      NGX_QUEUES_STORE_VISIBILITY_MAX,
                                      &receipt->visibility)
               != NGX_OK))
    {
        return NGX_ERROR;
    }

    if (ngx_queues_api_own_handle_open(api, &text->value, &handle, buf)
        != NGX_OK)
    {
        return ngx_queues_sqs_invalid_handle(sqs);
    }

    receipt->place.queue = handle.queue;
    receipt->place.generation = handle.generation;
    receipt->spot = handle.spot;
    receipt->token = handle.token;

    return NGX_OK;
}


/* two timeouts for one handle are ambiguous; deleting twice is not */

static ngx_int_t
ngx_queues_sqs_check_repeated(ngx_queues_sqs_t *sqs)
{
    ngx_uint_t  i;

    if (ngx_queues_sqs_deletes(sqs->api)) {
        return NGX_OK;
    }

    for (i = 0; &sqs->entries[i] != sqs->entry; i++) {

        if (!sqs->entries[i].error
            && ngx_queues_text_equal(
                                  ngx_queues_sqs_handle_text(&sqs->entries[i]),
                                  ngx_queues_sqs_handle_text(sqs->entry)))
        {
            return ngx_queues_sqs_invalid(sqs, "ReceiptHandle is repeated in "
                                          "the batch. Pass each handle once.");
        }
    }

    return NGX_OK;
}


static void
ngx_queues_sqs_receipt_failed(ngx_queues_sqs_t *sqs, ngx_uint_t outcome)
{
    ngx_str_t *handle = ngx_queues_sqs_handle_text(sqs->entry);

    if (outcome == NGX_QUEUES_STORE_RECEIPT_FOREIGN) {
        (void) ngx_queues_sqs_invalid_handle(sqs);

    } else if (outcome == NGX_QUEUES_STORE_RECEIPT_EXPIRED) {
        ngx_queues_sqs_invalid(sqs, NGX_QUEUES_SQS_HANDLE_REASON
                               "The receipt handle has expired.", handle);

    } else if (ngx_queues_sqs_deletes(sqs->api)) {
        return;

    } else if (sqs->api->route->flags & NGX_QUEUES_SQS_BATCH) {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_HANDLE,
                            NGX_QUEUES_SQS_NOT_AVAILABLE);

    } else {
        ngx_queues_sqs_invalid(sqs, NGX_QUEUES_SQS_HANDLE_REASON
                               NGX_QUEUES_SQS_NOT_AVAILABLE ".", handle);
    }
}


static void
ngx_queues_sqs_receipts_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_store_acked_t *acked = result->reply;

    ngx_uint_t  i, n, outcome;

    api->op->note->messages = 0;

    for (i = 0, n = 0; i < sqs->nentries && n < acked->nok; i++) {
        sqs->entry = &sqs->entries[i];

        if (sqs->entry->error) {
            continue;
        }

        outcome = acked->ok[n++];

        if (outcome == NGX_QUEUES_STORE_RECEIPT_OK) {
            api->op->note->messages++;

        } else {
            ngx_queues_sqs_receipt_failed(sqs, outcome);
        }
    }

    sqs->entry = NULL;

    ngx_queues_sqs_respond_entries(sqs, NULL, result);
}


void
ngx_queues_sqs_receipts(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_uint_t                  i, n;
    ngx_queues_store_receipt_t  receipts[NGX_QUEUES_SQS_ITEMS_MAX];

    if (ngx_queues_sqs_read_entries(sqs) != NGX_OK) {
        return;
    }

    for (i = 0, n = 0; i < sqs->nentries; i++) {
        sqs->entry = &sqs->entries[i];

        if (ngx_queues_sqs_read_receipt(sqs, &receipts[n]) == NGX_OK
            && ngx_queues_sqs_check_repeated(sqs) == NGX_OK)
        {
            n++;
        }
    }

    sqs->entry = NULL;

    ngx_queues_api_await(api, ngx_queues_sqs_receipts_done,
        (ngx_queues_sqs_deletes(api) ? ngx_queues_store_sqs_ack
                                     : ngx_queues_store_sqs_visibility)
        (&api->root, &api->ref, receipts, n, ngx_queues_api_done, api));
}
