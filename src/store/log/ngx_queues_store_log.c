
#include "ngx_queues_store_log_call.h"
#include "../../base/crypto/ngx_queues_base_siphash.h"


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
    .flags = NGX_QUEUES_FUNCTION_READS|NGX_QUEUES_FUNCTION_LOOKUP,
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


/* at most half full */

ngx_int_t
ngx_queues_store_log_table_init(ngx_queues_store_log_table_t *table,
    ngx_pool_t *pool, ngx_uint_t n)
{
    ngx_uint_t  size;

    if (!ngx_queues_store_log_keyed
        && ngx_queues_store_random(ngx_queues_store_log_key,
                                   NGX_QUEUES_BASE_SIPHASH_KEY)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_store_log_keyed = 1;

    n *= NGX_QUEUES_STORE_LOG_LEVELS;

    for (size = 16; size < 2 * n; size *= 2) { /* void */ }

    table->mask = size - 1;
    table->slots = ngx_pcalloc(pool,
                               size * sizeof(ngx_queues_store_log_slot_t));

    return table->slots ? NGX_OK : NGX_ERROR;
}


ngx_uint_t
ngx_queues_store_log_table_add(ngx_queues_store_log_table_t *table,
    ngx_uint_t level, ngx_uint_t parent, ngx_str_t *text, ngx_uint_t number)
{
    uint32_t                      scope;
    uint64_t                      hash;
    ngx_queues_store_log_slot_t  *slot;

    scope = (uint32_t) (parent * NGX_QUEUES_STORE_LOG_LEVELS + level);

    hash = ngx_queues_base_siphash(ngx_queues_store_log_key, text->data,
                                   text->len)
           + ngx_queues_base_mix(scope);

    for ( ;; ) {
        slot = &table->slots[hash++ & table->mask];

        if (slot->text == NULL) {
            *slot = (ngx_queues_store_log_slot_t) { text, scope,
                                                    (uint32_t) number };
            return number;
        }

        if (slot->scope == scope && ngx_queues_text_equal(slot->text, text)) {
            return slot->number;
        }
    }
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
