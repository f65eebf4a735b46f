
/* Converts structs to a function's arguments, and its reply to a struct. */

#include "ngx_queues_store_call.h"


/* most calls fit into the buffers on the stack, and need no pool */

struct ngx_queues_encoder_s {
    ngx_str_t   *args;
    ngx_uint_t   nargs;
    ngx_uint_t   capacity;
    u_char      *pos;
    u_char      *end;
    ngx_pool_t  *pool;
    ngx_uint_t   failed;
    ngx_str_t    first_args[64];
    u_char       first_text[2048];
};


static void *
ngx_queues_encode_alloc(ngx_queues_encoder_t *encoder, size_t size)
{
    void  *p;

    if (encoder->pool == NULL) {
        encoder->pool = ngx_create_pool(1024, ngx_cycle->log);
    }

    p = encoder->pool ? ngx_palloc(encoder->pool, size) : NULL;

    if (p == NULL) {
        encoder->failed = 1;
    }

    return p;
}


void
ngx_queues_encode_text(ngx_queues_encoder_t *encoder, const ngx_str_t *text)
{
    size_t      size;
    ngx_str_t  *args;

    if (encoder->nargs == encoder->capacity) {
        size = encoder->nargs * sizeof(ngx_str_t);

        args = ngx_queues_encode_alloc(encoder, 4 * size);
        if (args == NULL) {
            return;
        }

        ngx_memcpy(args, encoder->args, size);

        encoder->args = args;
        encoder->capacity *= 4;
    }

    encoder->args[encoder->nargs++] = *text;
}


u_char *
ngx_queues_encode_reserve(ngx_queues_encoder_t *encoder, size_t size)
{
    u_char  *p;

    if (size > (size_t) (encoder->end - encoder->pos)) {
        size += 4 * sizeof(encoder->first_text);

        p = ngx_queues_encode_alloc(encoder, size);
        if (p == NULL) {
            return NULL;
        }

        encoder->pos = p;
        encoder->end = p + size;
    }

    return encoder->pos;
}


void
ngx_queues_encode_commit(ngx_queues_encoder_t *encoder, u_char *end)
{
    ngx_str_t  text = { end - encoder->pos, encoder->pos };

    encoder->pos = end;

    ngx_queues_encode_text(encoder, &text);
}


static void
ngx_queues_encode_uint(ngx_queues_encoder_t *encoder, uint64_t n)
{
    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, NGX_QUEUES_BASE_DECIMAL_MAX);

    if (p) {
        ngx_queues_encode_commit(encoder, ngx_queues_base_decimal_print(p, n));
    }
}


void
ngx_queues_encode_int(ngx_queues_encoder_t *encoder, int64_t n)
{
    if (n < 0) {
        ngx_queues_encode_commit(encoder, encoder->pos);

    } else {
        ngx_queues_encode_uint(encoder, (uint64_t) n);
    }
}


static void
ngx_queues_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *columns, const void *record)
{
    for ( /* void */ ; columns->codec; columns++) {
        columns->codec->encode(encoder, columns,
                               (const u_char *) record + columns->offset);
    }
}


ngx_int_t
ngx_queues_store_start(ngx_queues_store_call_t *call, const void *args)
{
    ngx_int_t                     rc;
    ngx_queues_encoder_t          encoder;
    const ngx_queues_function_t  *function;

    function = call->function;

    encoder.args = encoder.first_args;
    encoder.nargs = 0;
    encoder.capacity = sizeof(encoder.first_args) / sizeof(ngx_str_t);
    encoder.pos = encoder.first_text;
    encoder.end = encoder.first_text + sizeof(encoder.first_text);
    encoder.pool = NULL;
    encoder.failed = 0;

    if (function->args) {
        ngx_queues_encode(&encoder, function->args, args);
    }

    if (call->ticket.text.len) {
        ngx_queues_encode_text(&encoder, &call->ticket.text);
    }

    if (encoder.failed) {
        ngx_queues_store_call_free(call);
        rc = NGX_ERROR;

    } else if ((function->flags & NGX_QUEUES_FUNCTION_COALESCED)
               && call->done != ngx_queues_store_background_done)
    {
        rc = ngx_queues_store_call_coalesce(call, encoder.args, encoder.nargs);

    } else {

        /* a background call is not awaited, so only this keeps it in order */

        rc = ngx_queues_store_call_start(call, encoder.args, encoder.nargs);
    }

    if (encoder.pool) {
        ngx_destroy_pool(encoder.pool);
    }

    return rc;
}


ngx_int_t
ngx_queues_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *columns, void *record)
{
    for ( /* void */ ; columns->codec; columns++) {
        if (columns->codec->decode(decoder, columns,
                                   (u_char *) record + columns->offset)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_decode_reply(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    ngx_queues_decoder_t  decoder = { reply, reply + 1, reply->pool, result };

    if (call->function->reply == NULL) {
        return reply->type == NGX_QUEUES_REDIS_INTEGER ? NGX_OK : NGX_ERROR;
    }

    if (reply->type == NGX_QUEUES_REDIS_ARRAY) {
        decoder.pos = reply->elts;
        decoder.end = reply->elts + reply->nelts;
    }

    result->reply = ngx_pcalloc(reply->pool, call->function->reply->size);

    if (result->reply == NULL
        || ngx_queues_decode(&decoder, call->function->reply, result->reply)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    return decoder.pos == decoder.end ? NGX_OK : NGX_ERROR;
}


#define ngx_queues_next_is(decoder, TYPE)                                     \
    ((decoder)->pos != (decoder)->end                                         \
     && (decoder)->pos->type == NGX_QUEUES_REDIS_##TYPE)


static void
ngx_queues_text_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_encode_text(encoder, member);
}


static ngx_int_t
ngx_queues_text_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    if (!ngx_queues_next_is(decoder, STRING)) {
        return NGX_ERROR;
    }

    *(ngx_str_t *) member = decoder->pos++->str;

    return NGX_OK;
}


static void
ngx_queues_int_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_encode_int(encoder, *(const int64_t *) member);
}


static ngx_int_t
ngx_queues_int_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    if (!ngx_queues_next_is(decoder, INTEGER)) {
        return NGX_ERROR;
    }

    *(int64_t *) member = decoder->pos++->integer;

    return NGX_OK;
}


static void
ngx_queues_uint_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_encode_uint(encoder, *(const uint64_t *) member);
}


static ngx_int_t
ngx_queues_uint_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    if (ngx_queues_next_is(decoder, STRING)) {
        return ngx_queues_base_decimal_parse(&decoder->pos++->str, member);
    }

    if (ngx_queues_int_decode(decoder, column, member) != NGX_OK) {
        return NGX_ERROR;
    }

    return *(int64_t *) member >= 0 ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_optional_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    if (ngx_queues_next_is(decoder, STRING) && decoder->pos->str.len == 0) {
        decoder->pos++;
        *(int64_t *) member = -1;
        return NGX_OK;
    }

    return ngx_queues_uint_decode(decoder, column, member);
}


static void
ngx_queues_flag_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_encode_uint(encoder, *(const ngx_uint_t *) member != 0);
}


static ngx_int_t
ngx_queues_flag_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    uint64_t  n;

    if (ngx_queues_uint_decode(decoder, column, &n) != NGX_OK) {
        return NGX_ERROR;
    }

    *(ngx_uint_t *) member = (n != 0);

    return NGX_OK;
}


static void
ngx_queues_short_id_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    u_char  *p;

    p = ngx_queues_encode_reserve(encoder, NGX_QUEUES_BASE_SHORT_LEN);

    if (p) {
        p = ngx_queues_base_short_print(p, *(const uint64_t *) member);
        ngx_queues_encode_commit(encoder, p);
    }
}


static ngx_int_t
ngx_queues_short_id_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    if (!ngx_queues_next_is(decoder, STRING)) {
        return NGX_ERROR;
    }

    return ngx_queues_base_short_parse(&decoder->pos++->str, member);
}


static void
ngx_queues_struct_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    ngx_queues_encode(encoder, column->columns, member);
}


static ngx_int_t
ngx_queues_struct_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    return ngx_queues_decode(decoder, column->columns, member);
}


static void
ngx_queues_rows_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_list_t *list = member;

    ngx_uint_t  i;

    for (i = 0; i < list->nelts; i++) {
        ngx_queues_encode(encoder, column->columns,
                          (u_char *) list->elts + i * column->columns->size);
    }
}


/* Reads up to max rows.  Every column but a nested one takes an element. */

static ngx_int_t
ngx_queues_decode_list(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, ngx_queues_list_t *list, uint64_t max)
{
    size_t                      width, size;
    const ngx_queues_column_t  *c;

    for (width = 0, c = column->columns; c->codec; c++) {
        width += (c->codec != &ngx_queues_codec_ROWS);
    }

    max = ngx_min(max, (decoder->end - decoder->pos) / ngx_max(width, 1));
    size = column->columns->size;

    list->elts = ngx_pcalloc(decoder->pool, (size_t) max * size);
    if (list->elts == NULL) {
        return NGX_ERROR;
    }

    for (list->nelts = 0;
         list->nelts < max && decoder->pos != decoder->end;
         list->nelts++)
    {
        if (ngx_queues_decode(decoder, column->columns,
                              (u_char *) list->elts + list->nelts * size)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_rows_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    return ngx_queues_decode_list(decoder, column, member, UINT64_MAX);
}


static void
ngx_queues_list_encode(ngx_queues_encoder_t *encoder,
    const ngx_queues_column_t *column, const void *member)
{
    const ngx_queues_list_t *list = member;

    ngx_queues_encode_uint(encoder, list->nelts);
    ngx_queues_rows_encode(encoder, column, list);
}


static ngx_int_t
ngx_queues_list_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    ngx_queues_list_t *list = member;

    uint64_t  count;

    if (ngx_queues_uint_decode(decoder, column, &count) != NGX_OK
        || ngx_queues_decode_list(decoder, column, list, count) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return list->nelts == count ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_active_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *column, void *member)
{
    return ngx_queues_int_decode(decoder, column, &decoder->result->active);
}


const ngx_queues_codec_t
    ngx_queues_codec_TEXT = { ngx_queues_text_encode, ngx_queues_text_decode },
    ngx_queues_codec_UINT = { ngx_queues_uint_encode, ngx_queues_uint_decode },
    ngx_queues_codec_INT = { ngx_queues_int_encode, ngx_queues_int_decode },
    ngx_queues_codec_OPTIONAL_UINT = { ngx_queues_int_encode,
                                       ngx_queues_optional_decode },
    ngx_queues_codec_FLAG = { ngx_queues_flag_encode, ngx_queues_flag_decode },
    ngx_queues_codec_SHORT_ID = { ngx_queues_short_id_encode,
                                  ngx_queues_short_id_decode },
    ngx_queues_codec_LIST = { ngx_queues_list_encode, ngx_queues_list_decode },
    ngx_queues_codec_ROWS = { ngx_queues_rows_encode, ngx_queues_rows_decode },
    ngx_queues_codec_STRUCT = { ngx_queues_struct_encode,
                                ngx_queues_struct_decode },
    ngx_queues_codec_ACTIVE = { NULL, ngx_queues_active_decode };
