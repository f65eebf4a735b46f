
/*
 * The column types of push, and the functions that decide who delivers: the
 * workers of all nodes, and what each owns in a project.
 */

#include "ngx_queues_store_push.h"
#include "../core/ngx_queues_store_call.h"
#include "../maintenance/ngx_queues_store_maintain.h"


/* the engine computes with a job's numbers, so they are checked */
typedef int64_t  ngx_queues_POSITIVE_t;
typedef int64_t  ngx_queues_BATCH_SIZE_t;


static ngx_queues_store_push_seen_pt  ngx_queues_store_push_handler;


void
ngx_queues_store_push_seen(ngx_queues_store_push_seen_pt handler)
{
    ngx_queues_store_push_handler = handler;
}


void
ngx_queues_store_push_saw(ngx_str_t *root, int64_t active)
{
    if (ngx_queues_store_push_handler) {
        ngx_queues_store_push_handler(root, active);
    }
}


static void
ngx_queues_store_paused_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    static ngx_str_t  active = ngx_string("a"), paused = ngx_string("p");

    ngx_queues_encode_text(encoder,
                           *(const ngx_uint_t *) member ? &paused : &active);
}


static ngx_int_t
ngx_queues_store_paused_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    ngx_str_t  state;

    if (ngx_queues_codec_TEXT.decode(decoder, column, &state) != NGX_OK) {
        return NGX_ERROR;
    }

    *(ngx_uint_t *) member = (state.len && state.data[0] == 'p');

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_failing_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    uint64_t                          health;
    ngx_queues_store_subscription_t  *s;

    if (ngx_queues_codec_UINT.decode(decoder, column, &health) != NGX_OK) {
        return NGX_ERROR;
    }

    s = ngx_queue_data(member, ngx_queues_store_subscription_t, failing);

    s->failing = (health != 0);
    s->unserved = (health == NGX_QUEUES_STORE_UNSERVED);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_push_id_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    uint64_t  id;

    return ngx_queues_codec_TEXT.decode(decoder, column, member) == NGX_OK
           ? ngx_queues_base_short_parse(member, &id) : NGX_ERROR;
}


static void
ngx_queues_store_given_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    if (((const ngx_str_t *) member)->data) {
        ngx_queues_encode_text(encoder, member);
    }
}


static ngx_int_t
ngx_queues_store_positive_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    return (ngx_queues_codec_INT.decode(decoder, column, member) == NGX_OK
            && *(int64_t *) member > 0) ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_store_batch_size_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    return (ngx_queues_store_positive_decode(decoder, column, member) == NGX_OK
            && *(int64_t *) member <= NGX_QUEUES_STORE_BATCH_MAX)
           ? NGX_OK : NGX_ERROR;
}


const ngx_queues_codec_t
    ngx_queues_codec_IS_PAUSED = { ngx_queues_store_paused_encode,
                                   ngx_queues_store_paused_decode },
    ngx_queues_codec_IS_FAILING = { NULL, ngx_queues_store_failing_decode },
    ngx_queues_codec_PUSH_ID = { NULL, ngx_queues_store_push_id_decode },
    ngx_queues_codec_IF_GIVEN = { ngx_queues_store_given_encode, NULL };

static const ngx_queues_codec_t
    ngx_queues_codec_POSITIVE = { NULL, ngx_queues_store_positive_decode },
    ngx_queues_codec_BATCH_SIZE = { NULL, ngx_queues_store_batch_size_decode };


static const ngx_queues_column_t  ngx_queues_store_worker_column[] = {
    ngx_queues_column_value(worker, TEXT),
    ngx_queues_null_column
};

static const ngx_queues_column_t  ngx_queues_store_push_project_columns[] = {
    ngx_queues_column(ngx_queues_store_push_project_t, root, TEXT),
    ngx_queues_column(ngx_queues_store_push_project_t, active, UINT),
    ngx_queues_null_column
};

const ngx_queues_function_t  ngx_queues_store_push_join_function = {
    .name = "push_join",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_join_t, worker, TEXT),
        ngx_queues_column(ngx_queues_store_join_t, since, UINT),
        ngx_queues_column(ngx_queues_store_join_t, limit, UINT),
        ngx_queues_column(ngx_queues_store_join_t, impaired, FLAG)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_joined_t, since, UINT),
        ngx_queues_column(ngx_queues_store_joined_t, more, FLAG),
        ngx_queues_column(ngx_queues_store_joined_t, next_expiry, INT),
        ngx_queues_column(ngx_queues_store_joined_t, impaired, FLAG),
        ngx_queues_column_rows(ngx_queues_store_joined_t, workers, LIST,
                               ngx_queues_store_worker_column),
        ngx_queues_column_rows(ngx_queues_store_joined_t, projects, ROWS,
                               ngx_queues_store_push_project_columns))
};

const ngx_queues_function_t  ngx_queues_store_push_leave_function = {
    .name = "push_leave",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_store_worker_column
};

const ngx_queues_function_t  ngx_queues_store_push_note_function = {
    .name = "push_note",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_store_push_project_columns
};


const ngx_queues_column_t  ngx_queues_store_job_columns[] = {
    ngx_queues_column(ngx_queues_store_job_t, id, PUSH_ID),
    ngx_queues_column(ngx_queues_store_job_t, queue, PUSH_ID),
    ngx_queues_column(ngx_queues_store_job_t, fencing_token, UINT),
    ngx_queues_column(ngx_queues_store_job_t, version, UINT),
    ngx_queues_column(ngx_queues_store_job_t, target.url, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.timeout, POSITIVE),
    ngx_queues_column(ngx_queues_store_job_t, target.batch, BATCH_SIZE),
    ngx_queues_column(ngx_queues_store_job_t, target.concurrency, POSITIVE),
    ngx_queues_column(ngx_queues_store_job_t, secrets, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, concurrency_limit, UINT),
    ngx_queues_column(ngx_queues_store_job_t, format, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.headers, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, queue_name, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.retry, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.body_format, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.attribute_headers, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.signature, TEXT),
    ngx_queues_column(ngx_queues_store_job_t, target.report_queue, TEXT),
    ngx_queues_null_column
};

const ngx_queues_function_t  ngx_queues_store_push_sync_function = {
    .name = "push_sync",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_sync_t, worker, TEXT),
        ngx_queues_column(ngx_queues_store_sync_t, wanted, UINT),
        ngx_queues_column(ngx_queues_store_sync_t, adopt, IF_GIVEN)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_synced_t, active, INT),
        ngx_queues_column(ngx_queues_store_synced_t, owned, INT),
        ngx_queues_column(ngx_queues_store_synced_t, free, INT),
        ngx_queues_column(ngx_queues_store_synced_t, renewed, FLAG),
        ngx_queues_column(ngx_queues_store_synced_t, next_expiry, INT),
        ngx_queues_column_rows(ngx_queues_store_synced_t, released, LIST,
            ngx_queues_columns(ngx_queues_column_value(id, TEXT))),
        ngx_queues_column_rows(ngx_queues_store_synced_t, taken, ROWS,
                               ngx_queues_store_job_columns))
};


const ngx_queues_function_t  ngx_queues_store_push_renew_function = {
    .name = "push_renew",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_renew_t, worker, TEXT),
        ngx_queues_column_rows(ngx_queues_store_renew_t, projects, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_store_push_lease_t, root, TEXT),
                ngx_queues_column(ngx_queues_store_push_lease_t, active, UINT),
                ngx_queues_column(ngx_queues_store_push_lease_t, owned,
                                  UINT)))),
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_store_renewed_t, changed, ROWS,
            ngx_queues_columns(ngx_queues_column_value(root, TEXT))))
};


const ngx_queues_function_t  ngx_queues_store_push_decline_function = {
    .name = "push_decline",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_decline_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_decline_t, fencing_token, UINT),
        ngx_queues_column(ngx_queues_store_decline_t, version, UINT),
        ngx_queues_column(ngx_queues_store_decline_t, reason, TEXT))
};


const ngx_queues_function_t  ngx_queues_store_push_offer_function = {
    .name = "push_offer",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_handover_t, id, TEXT),
        ngx_queues_column(ngx_queues_store_handover_t, worker, TEXT),
        ngx_queues_column(ngx_queues_store_handover_t, mark, TEXT),
        ngx_queues_column(ngx_queues_store_handover_t, reason, TEXT))
};
