
#include "ngx_queues_store_log_call.h"
#include "../../base/crypto/ngx_queues_base_siphash.h"


#define NGX_QUEUES_STORE_LOG_POOL  1024


/* names are chosen by others, who are not to choose what meets in a table */

static u_char      ngx_queues_store_log_key[NGX_QUEUES_BASE_SIPHASH_KEY];
static ngx_uint_t  ngx_queues_store_log_keyed;


const ngx_queues_column_t  ngx_queues_log_identity_columns[] = {
    ngx_queues_column(ngx_queues_log_identity_t, name, TEXT),
    ngx_queues_column(ngx_queues_log_identity_t, log_id, TEXT),
    ngx_queues_column(ngx_queues_log_identity_t, uuid, TEXT),
    ngx_queues_null_column
};


const ngx_queues_function_t  ngx_queues_store_log_extend_function = {
    .name = "log_extend",
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_extension_t, lease, TEXT),
        ngx_queues_column(ngx_queues_log_extension_t, seconds, UINT)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_log_extended_t, renewed, UINT),
        ngx_queues_column(ngx_queues_log_extended_t, deadline, UINT))
};


const ngx_queues_function_t  ngx_queues_store_log_fits_function = {
    .name = "log_fits",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(ngx_queues_column_value(bytes, UINT))
};


const ngx_queues_function_t  ngx_queues_store_log_ping_function = {
    .name = "log_ping",
    .flags = NGX_QUEUES_FUNCTION_READS
};


static const ngx_queues_function_t  ngx_queues_store_log_undo_function = {
    .name = "log_undo",
    .args = ngx_queues_columns(ngx_queues_column_value(lease, TEXT))
};


void
ngx_queues_store_log_undo(ngx_str_t *root, ngx_str_t *lease)
{
    (void) ngx_queues_store_invoke(&ngx_queues_store_log_undo_function, root,
                                   lease, ngx_queues_store_undo_done, NULL);
}


ngx_int_t
ngx_queues_store_log_identify(ngx_queues_log_identity_t *log)
{
    log->log_id.data = log->buf;
    log->log_id.len = NGX_QUEUES_BASE_SHORT_LEN;

    log->uuid.data = log->buf + NGX_QUEUES_BASE_SHORT_LEN;
    log->uuid.len = NGX_QUEUES_BASE_UUID_LEN;

    return ngx_queues_store_new_id(log->log_id.data, log->uuid.data);
}


static ngx_int_t
ngx_queues_store_log_key_init(void)
{
    if (!ngx_queues_store_log_keyed) {
        if (ngx_queues_store_random(ngx_queues_store_log_key,
                                    NGX_QUEUES_BASE_SIPHASH_KEY)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        ngx_queues_store_log_keyed = 1;
    }

    return NGX_OK;
}


ngx_queues_store_call_t *
ngx_queues_store_log_prepare(const ngx_queues_function_t *function,
    ngx_str_t *root, ngx_queues_store_done_pt done, void *data)
{
    ngx_queues_store_call_t      *call;
    ngx_queues_store_log_work_t  *work;

    call = ngx_queues_store_prepare(function, root, sizeof(*work), done, data);
    if (call == NULL) {
        return NULL;
    }

    work = call->context;
    call->pool = ngx_create_pool(NGX_QUEUES_STORE_LOG_POOL, ngx_cycle->log);

    if (call->pool && ngx_queues_store_log_key_init() == NGX_OK) {
        work->scratch = ngx_create_pool(NGX_QUEUES_STORE_LOG_POOL,
                                        ngx_cycle->log);
    }

    if (work->scratch == NULL) {
        ngx_queues_store_call_free(call);
        return NULL;
    }

    return call;
}


ngx_int_t
ngx_queues_store_log_start(ngx_queues_store_call_t *call, const void *args,
    ngx_int_t rc)
{
    ngx_pool_t  *scratch;

    scratch = ((ngx_queues_store_log_work_t *) call->context)->scratch;

    if (rc == NGX_OK) {
        rc = ngx_queues_store_start(call, args);

    } else {
        ngx_queues_store_call_free(call);
    }

    ngx_destroy_pool(scratch);

    return rc;
}


/* at most half full */

ngx_int_t
ngx_queues_store_log_table_init(ngx_queues_store_log_table_t *table,
    ngx_pool_t *pool, ngx_uint_t n)
{
    ngx_uint_t  size;

    for (size = 16; size < 2 * n; size *= 2) { /* void */ }

    table->mask = size - 1;
    table->slots = ngx_pcalloc(pool,
                               size * sizeof(ngx_queues_store_log_slot_t));

    return table->slots ? NGX_OK : NGX_ERROR;
}


uint64_t
ngx_queues_store_log_hash(u_char *data, size_t len)
{
    return ngx_queues_base_siphash(ngx_queues_store_log_key, data, len);
}


ngx_int_t
ngx_queues_store_log_lane(ngx_str_t *text, ngx_queues_store_lane_t *lane)
{
    ngx_str_t  word;

    if (ngx_queues_base_word(text, ':', &word) != NGX_OK
        || ngx_queues_base_short_parse(&word, &lane->queue) != NGX_OK
        || ngx_queues_store_number(text, ':', &lane->lane) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return lane->lane <= NGX_QUEUES_BASE_LANE_MAX ? NGX_OK : NGX_ERROR;
}
