
/*
 * Bounds the work of one Redis call.  A push or transaction is one commit, so
 * it is checked against limits.  An ack batch is split into several calls
 * (steps) of whole partitions, so that Redis serves other clients in between.
 */

#include "ngx_queues_api_queen.h"


#define NGX_QUEUES_API_QUEEN_STEP_PARTITIONS  250
#define NGX_QUEUES_API_QUEEN_LARGE_CALL       (4 * 1024 * 1024)


static void ngx_queues_api_queen_admit_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static ngx_int_t ngx_queues_api_queen_assign_steps(ngx_queues_api_t *api,
    ngx_queues_store_log_ack_t *acks, ngx_queues_store_log_ack_t **sorted,
    ngx_uint_t n, ngx_queues_api_queen_batch_t *batch);
static int ngx_libc_cdecl ngx_queues_api_queen_compare_acks(const void *one,
    const void *two);
static size_t ngx_queues_api_queen_item_size(ngx_queues_store_log_item_t *item);
static size_t ngx_queues_api_queen_ack_size(ngx_queues_store_log_ack_t *ack);
static ngx_uint_t ngx_queues_api_queen_within_limits(ngx_queues_api_t *api,
    ngx_uint_t count, size_t size);
static ngx_int_t ngx_queues_api_queen_check_limits(ngx_queues_api_t *api,
    const char *subject, ngx_uint_t count, size_t size);


#define ngx_queues_api_queen_compare_places(a, b)                             \
    ngx_memcmp(&(a)->place, &(b)->place, sizeof(ngx_queues_store_lane_t))


void
ngx_queues_api_queen_admit(ngx_queues_api_t *api, ngx_queues_store_log_tx_t *tx,
    ngx_queues_api_start_pt commit)
{
    size_t      size, largest;
    ngx_uint_t  i, count;

    size = 0;
    largest = 0;

    for (i = 0; i < tx->push.nitems; i++) {
        size += ngx_queues_api_queen_item_size(&tx->push.items[i]);
        largest = ngx_max(largest, tx->push.items[i].payload.len);
    }

    for (i = 0; i < tx->nacks; i++) {
        size += ngx_queues_api_queen_ack_size(&tx->acks[i]);
    }

    count = ngx_max(tx->push.nitems, tx->nacks);
    count = ngx_max(count, tx->nleases);

    if (ngx_queues_api_queen_check_limits(api, "the request", count, size)
        != NGX_OK
        || ngx_queues_api_queen_seal(api, &tx->push) != NGX_OK)
    {
        return;
    }

    if (size <= NGX_QUEUES_API_QUEEN_LARGE_CALL) {
        commit(api);
        return;
    }

    /*
     * Redis buffers a whole command before it can reject it, and keeps a spare
     * buffer as large as the largest argument, so ask first.
     */

    api->next = commit;

    ngx_queues_api_invoke(api, ngx_queues_store_log_fits,
                          &(uint64_t) { size + largest },
                          ngx_queues_api_queen_admit_done);
}


static void
ngx_queues_api_queen_admit_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    api->next(api);
}


void
ngx_queues_api_queen_after_spool(ngx_queues_api_t *api,
    ngx_queues_api_start_pt next)
{
    ngx_queues_spool_folder_t *folder = ngx_queues_api_queen_spool(api);

    ngx_int_t  rc;

    rc = folder ? ngx_queues_spool_await(folder, ngx_queues_api_done, api)
                : NGX_DECLINED;

    if (rc == NGX_DECLINED) {
        next(api);
        return;
    }

    api->next = next;

    ngx_queues_api_await(api, ngx_queues_api_queen_admit_done, rc);
}


ngx_int_t
ngx_queues_api_queen_split_acks(ngx_queues_api_t *api,
    ngx_queues_store_log_ack_t *acks, ngx_uint_t n,
    ngx_queues_api_queen_batch_t *batch)
{
    size_t                        size;
    ngx_uint_t                    i, runs;
    ngx_queues_store_log_ack_t  **sorted;

    batch->nsteps = 1;

    size = 0;
    runs = 0;

    /* runs of one partition bound the number of partitions without a sort */

    for (i = 0; i < n; i++) {
        size += ngx_queues_api_queen_ack_size(&acks[i]);

        if (i == 0
            || ngx_queues_api_queen_compare_places(&acks[i], &acks[i - 1]) != 0)
        {
            runs++;
        }
    }

    if (runs <= NGX_QUEUES_API_QUEEN_STEP_PARTITIONS
        && size <= NGX_QUEUES_API_QUEEN_LARGE_CALL
        && ngx_queues_api_queen_within_limits(api, n, size))
    {
        return NGX_OK;
    }

    sorted = ngx_palloc(api->op->pool, n * sizeof(void *));
    batch->ack_steps = ngx_palloc(api->op->pool, n * sizeof(ngx_uint_t));

    if (sorted == NULL || batch->ack_steps == NULL) {
        return ngx_queues_api_no_memory(api);
    }

    for (i = 0; i < n; i++) {
        sorted[i] = &acks[i];
    }

    ngx_qsort(sorted, n, sizeof(void *), ngx_queues_api_queen_compare_acks);

    return ngx_queues_api_queen_assign_steps(api, acks, sorted, n, batch);
}


static ngx_int_t
ngx_queues_api_queen_assign_steps(ngx_queues_api_t *api,
    ngx_queues_store_log_ack_t *acks, ngx_queues_store_log_ack_t **sorted,
    ngx_uint_t n, ngx_queues_api_queen_batch_t *batch)
{
    size_t      size, step_size;
    ngx_uint_t  i, end, step_start, partitions;

    step_size = 0;
    step_start = 0;
    partitions = 0;

    for (i = 0; i < n; /* void */ ) {
        size = 0;

        for (end = i;
             end < n
             && ngx_queues_api_queen_compare_places(sorted[i], sorted[end])
                == 0;
             end++)
        {
            size += ngx_queues_api_queen_ack_size(sorted[end]);
        }

        if (ngx_queues_api_queen_check_limits(api, "one partition of the batch",
                                              end - i, size)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        step_size += size;
        partitions++;

        if (partitions > NGX_QUEUES_API_QUEEN_STEP_PARTITIONS
            || (partitions > 1 && step_size > NGX_QUEUES_API_QUEEN_LARGE_CALL)
            || !ngx_queues_api_queen_within_limits(api, end - step_start,
                                                   step_size))
        {
            batch->nsteps++;

            step_size = size;
            step_start = i;
            partitions = 1;
        }

        while (i < end) {
            batch->ack_steps[sorted[i++] - acks] = batch->nsteps - 1;
        }
    }

    return NGX_OK;
}


static int ngx_libc_cdecl
ngx_queues_api_queen_compare_acks(const void *one, const void *two)
{
    ngx_queues_store_log_ack_t *const *left = one;
    ngx_queues_store_log_ack_t *const *right = two;

    return ngx_queues_api_queen_compare_places(*left, *right);
}


void
ngx_queues_api_queen_step_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result, ngx_uint_t applied)
{
    ngx_str_t  cause;

    if (applied == 0) {
        ngx_queues_api_store_error(api, result);
        return;
    }

    cause = result->detail;

    if (cause.len == 0 && result->full) {
        ngx_str_set(&cause, "Redis is full: it has reached maxmemory.");

    } else if (cause.len == 0) {
        ngx_str_set(&cause, "Redis is unavailable.");
    }

    ngx_log_error(NGX_LOG_ERR, api->op->request->connection->log, 0,
                  "ack batch failed after %ui items: %s (the client must "
                  "resend the batch)", applied,
                  result->reason ? result->reason : "rejected");

    ngx_queues_api_error(api, NGX_QUEUES_API_UNAVAILABLE, NULL,
                         "The batch failed after %ui items were applied; send "
                         "it again. %V", applied, &cause);
}


static size_t
ngx_queues_api_queen_item_size(ngx_queues_store_log_item_t *item)
{
    return item->payload.len + item->id.len + item->trace.len
           + item->queue.len + item->lane.len;
}


static size_t
ngx_queues_api_queen_ack_size(ngx_queues_store_log_ack_t *ack)
{
    return ack->id.len + ack->lease.len + ack->error.len;
}


static ngx_uint_t
ngx_queues_api_queen_within_limits(ngx_queues_api_t *api, ngx_uint_t count,
    size_t size)
{
    return count <= (ngx_uint_t) api->qmcf->queen_max_atomic_items
           && (api->qmcf->queen_max_atomic_size == 0
               || size <= api->qmcf->queen_max_atomic_size);
}


static ngx_int_t
ngx_queues_api_queen_check_limits(ngx_queues_api_t *api, const char *subject,
    ngx_uint_t count, size_t size)
{
    if (!ngx_queues_api_queen_within_limits(api, count, 0)) {
        return ngx_queues_api_invalid(api, "%s has %ui items, but "
                                      "queues_queen_max_atomic_items is %i; "
                                      "send fewer per request", subject, count,
                                      api->qmcf->queen_max_atomic_items);
    }

    if (!ngx_queues_api_queen_within_limits(api, 0, size)) {
        return ngx_queues_api_error(api, NGX_QUEUES_API_REQUEST_TOO_LARGE, NULL,
                                    "%s has %uz bytes, but "
                                    "queues_queen_max_atomic_size is %uz; send "
                                    "less per request", subject, size,
                                    api->qmcf->queen_max_atomic_size);
    }

    return NGX_OK;
}
