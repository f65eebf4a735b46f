
#include "ngx_queues_store_reply.h"
#include "ngx_queues_store_queue_call.h"


typedef u_char  ngx_queues_TAG_t[NGX_QUEUES_BASE_REPLY_TAG_SIZE];


static void
ngx_queues_store_tag_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, 2 * sizeof(ngx_queues_TAG_t));

    if (p) {
        ngx_queues_encode_commit(encoder,
                ngx_queues_base_hex_print(p, member, sizeof(ngx_queues_TAG_t)));
    }
}


static ngx_int_t
ngx_queues_store_reply_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_store_reply_t  *stored;

    if (ngx_queues_decode_reply(call, reply, result) != NGX_OK) {
        return NGX_ERROR;
    }

    stored = result->reply;

    if (stored->state == NGX_QUEUES_STORE_REPLY_READY) {
        return ngx_queues_base_reply_parse(&stored->text, &stored->reply);
    }

    return stored->state <= NGX_QUEUES_STORE_REPLY_FOREIGN ? NGX_OK : NGX_ERROR;
}


static const ngx_queues_codec_t  ngx_queues_codec_TAG = {
    .encode = ngx_queues_store_tag_encode
};


const ngx_queues_function_t  ngx_queues_store_reply_get_function = {
    .name = "reply_get",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_reply_ref_t, place.queue, SHORT_ID),
        ngx_queues_column(ngx_queues_store_reply_ref_t, place.generation, UINT),
        ngx_queues_column(ngx_queues_store_reply_ref_t, spot, SPOT),
        ngx_queues_column(ngx_queues_store_reply_ref_t, seq, UINT),
        ngx_queues_column(ngx_queues_store_reply_ref_t, group, TEXT),
        ngx_queues_column(ngx_queues_store_reply_ref_t, tag, TAG)),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_store_reply_t, state, UINT),
        ngx_queues_column(ngx_queues_store_reply_t, text, TEXT)),
    .parse = ngx_queues_store_reply_parse
};


u_char *
ngx_queues_store_reply_name(u_char *p, const ngx_queues_store_reply_ref_t *ref)
{
    *p++ = '!';
    p = ngx_queues_base_short_print(p, ref->place.queue);
    *p++ = ',';
    p = ngx_queues_base_decimal_print(p, ref->place.generation);
    *p++ = ',';

    return ngx_queues_store_spot_print(p, &ref->spot);
}
