
/*
 * From a gRPC frame to a validated protobuf message, in bounded memory.
 */

#include "ngx_queues_grpc_codec.h"
#include "../../base/text/ngx_queues_base_bytes.h"
#include "../../base/text/ngx_queues_base_utf8.h"
#include "../../net/ngx_queues_net_inflate.h"


/*
 * What a decoded message may take beyond its own size.  100,000 map entries,
 * the most in any valid request, fit.
 */
#define NGX_QUEUES_GRPC_OVERHEAD_MAX  ((size_t) 24 * 1024 * 1024)

#define NGX_QUEUES_GRPC_BLOCK_MAX     65536


typedef struct {
    ngx_queues_grpc_decoder_t  *decoder;
    u_char                     *pos;
    size_t                      left;
    ngx_int_t                   status;     /* why an allocation failed */
} ngx_queues_grpc_arena_t;


static ngx_int_t ngx_queues_grpc_inflate(ngx_queues_grpc_decoder_t *decoder,
    ngx_str_t *compressed, const ProtobufCMessageDescriptor *type);
static ngx_int_t ngx_queues_grpc_unpack(ngx_queues_grpc_decoder_t *decoder,
    ngx_str_t *bytes, const ProtobufCMessageDescriptor *type);
static void *ngx_queues_grpc_arena_alloc(void *data, size_t size);
static void ngx_queues_grpc_arena_free(void *data, void *p);
static const char *ngx_queues_grpc_invalid_text(ProtobufCMessage *message);
static ngx_uint_t ngx_queues_grpc_is_utf8(ngx_str_t text);
static ngx_int_t ngx_queues_grpc_reject(ngx_queues_grpc_decoder_t *decoder,
    const char *fmt, ...);


ngx_int_t
ngx_queues_grpc_frame_size(ngx_queues_grpc_decoder_t *decoder, u_char *prefix,
    size_t *size)
{
    uint64_t  length;

    length = ngx_queues_base_bytes_read(prefix + 1, 4);
    *size = NGX_QUEUES_GRPC_PREFIX + (size_t) length;

    if (prefix[0] > 1) {
        return ngx_queues_grpc_reject(decoder, "Invalid gRPC frame: the "
                                      "compression flag must be 0 or 1.");
    }

    return length > decoder->limit ? ngx_queues_grpc_too_large(decoder)
                                   : NGX_OK;
}


ngx_int_t
ngx_queues_grpc_too_large(ngx_queues_grpc_decoder_t *decoder)
{
    return ngx_queues_grpc_reject(decoder, "Request payload size exceeds the "
                                  "limit: %uz bytes (%s), uncompressed. Send "
                                  "less data per request.",
                                  decoder->limit, decoder->limit_name);
}


ngx_int_t
ngx_queues_grpc_decode(ngx_queues_grpc_decoder_t *decoder, ngx_str_t *frame,
    const ProtobufCMessageDescriptor *type)
{
    size_t     size;
    ngx_str_t  bytes;

    size = NGX_QUEUES_GRPC_PREFIX;

    if (frame->len >= size
        && ngx_queues_grpc_frame_size(decoder, frame->data, &size) != NGX_OK)
    {
        return NGX_DECLINED;
    }

    if (frame->len != size) {
        return ngx_queues_grpc_reject(decoder, "Invalid gRPC frame: expected "
                                      "%uz bytes but received %uz. Send one "
                                      "complete message.", size, frame->len);
    }

    bytes.data = frame->data + NGX_QUEUES_GRPC_PREFIX;
    bytes.len = size - NGX_QUEUES_GRPC_PREFIX;

    return frame->data[0] ? ngx_queues_grpc_inflate(decoder, &bytes, type)
                          : ngx_queues_grpc_unpack(decoder, &bytes, type);
}


static ngx_int_t
ngx_queues_grpc_inflate(ngx_queues_grpc_decoder_t *decoder,
    ngx_str_t *compressed, const ProtobufCMessageDescriptor *type)
{
    ngx_int_t    rc;
    ngx_str_t    bytes, *encoding;
    ngx_uint_t   gzip;

    encoding = &decoder->encoding;

    if (encoding->len == 0 || ngx_queues_text_is(encoding, "identity")) {
        return ngx_queues_grpc_reject(decoder, "A compressed message needs a "
                                      "grpc-encoding of gzip or deflate.");
    }

    gzip = ngx_queues_text_is(encoding, "gzip");

    if (!gzip && !ngx_queues_text_is(encoding, "deflate")) {
        (void) ngx_queues_grpc_reject(decoder, "Unsupported grpc-encoding. Use "
                                      "gzip, deflate or identity.");
        return NGX_ABORT;
    }

    rc = ngx_queues_net_inflate(compressed, gzip, decoder->limit, &bytes,
                                decoder->pool->log);

    if (rc == NGX_OK && compressed->len == 0) {
        rc = ngx_queues_grpc_unpack(decoder, &bytes, type);

    } else if (rc == NGX_AGAIN) {
        rc = ngx_queues_grpc_too_large(decoder);

    } else if (rc != NGX_ERROR) {
        rc = ngx_queues_grpc_reject(decoder, "The message is damaged or does "
                                    "not match its grpc-encoding.");
    }

    ngx_free(bytes.data);

    return rc;
}


static ngx_int_t
ngx_queues_grpc_unpack(ngx_queues_grpc_decoder_t *decoder, ngx_str_t *bytes,
    const ProtobufCMessageDescriptor *type)
{
    const char               *field;
    ngx_queues_grpc_arena_t   arena = { decoder, NULL, 0, NGX_OK };
    ProtobufCAllocator        allocator = {
        ngx_queues_grpc_arena_alloc, ngx_queues_grpc_arena_free, &arena
    };

    decoder->size = bytes->len;
    decoder->allocated = 0;
    decoder->message = protobuf_c_message_unpack(type, &allocator, bytes->len,
                                                 bytes->data);
    if (arena.status == NGX_ERROR) {
        return NGX_ERROR;
    }

    if (arena.status == NGX_DECLINED) {
        return ngx_queues_grpc_reject(decoder, "The request has too many "
                                      "fields. Send less data per request.");
    }

    if (decoder->message == NULL) {
        return ngx_queues_grpc_reject(decoder, "The request is not a valid "
                                      "protobuf message for this method.");
    }

    field = ngx_queues_grpc_invalid_text(decoder->message);

    if (field) {
        return ngx_queues_grpc_reject(decoder, "Invalid value at '%s': it must "
                                      "be UTF-8.", field);
    }

    return NGX_OK;
}


/* protobuf-c allocates for every field, so the pool is asked for blocks */

static void *
ngx_queues_grpc_arena_alloc(void *data, size_t size)
{
    ngx_queues_grpc_arena_t *arena = data;

    size_t                      block;
    u_char                     *p;
    ngx_queues_grpc_decoder_t  *decoder;

    size = ngx_align(ngx_max(size, 1), sizeof(uint64_t));

    if (size <= arena->left) {
        arena->left -= size;
        arena->pos += size;

        return arena->pos - size;
    }

    decoder = arena->decoder;

    block = ngx_min(2 * decoder->size + 256, NGX_QUEUES_GRPC_BLOCK_MAX);
    block = (size > block / 2) ? size : block;

    decoder->allocated += block;

    if (decoder->allocated > decoder->size + NGX_QUEUES_GRPC_OVERHEAD_MAX) {
        arena->status = NGX_DECLINED;
        return NULL;
    }

    p = ngx_palloc(decoder->pool, block);
    if (p == NULL) {
        arena->status = NGX_ERROR;
        return NULL;
    }

    if (block > size) {
        arena->pos = p + size;
        arena->left = block - size;
    }

    return p;
}


static void
ngx_queues_grpc_arena_free(void *data, void *p)
{
    /* everything is freed with the pool */
}


/* returns the name of a field that is not UTF-8, or NULL */

static const char *
ngx_queues_grpc_invalid_text(ProtobufCMessage *message)
{
    void                            *values;
    size_t                           i, k, n;
    ngx_str_t                        text;
    const char                      *name;
    ProtobufCMessage                *nested;
    const ProtobufCFieldDescriptor  *field;

    for (i = 0; i < message->descriptor->n_fields; i++) {
        field = &message->descriptor->fields[i];
        values = ngx_queues_grpc_at(message, field->offset);
        n = 1;

        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            n = *(size_t *) ngx_queues_grpc_at(message,
                                               field->quantifier_offset);
            values = *(void **) values;
        }

        for (k = 0; k < n && field->type == PROTOBUF_C_TYPE_MESSAGE; k++) {
            nested = ((ProtobufCMessage **) values)[k];
            name = nested ? ngx_queues_grpc_invalid_text(nested) : NULL;

            if (name) {
                return field->descriptor == &ngxq__entry__descriptor
                       ? field->name : name;
            }
        }

        if (field->type != PROTOBUF_C_TYPE_BYTES
            || ngx_strcmp(field->name, "data") == 0)
        {
            continue;
        }

        for (k = 0; k < n; k++) {
            text = ngx_queues_grpc_str(((ProtobufCBinaryData *) values)[k]);

            if (!ngx_queues_grpc_is_utf8(text)) {
                return field->name;
            }
        }
    }

    return NULL;
}


/* most text is ASCII, which is skipped a word at a time */

static ngx_uint_t
ngx_queues_grpc_is_utf8(ngx_str_t text)
{
    uint64_t  word;

    while (text.len >= sizeof(word)) {
        ngx_memcpy(&word, text.data, sizeof(word));

        if (word & 0x8080808080808080) {
            break;
        }

        text.data += sizeof(word);
        text.len -= sizeof(word);
    }

    return text.len == 0 || ngx_queues_base_utf8_check(&text) == NGX_OK;
}


static ngx_int_t
ngx_queues_grpc_reject(ngx_queues_grpc_decoder_t *decoder, const char *fmt, ...)
{
    va_list  args;

    va_start(args, fmt);
    *ngx_vsnprintf(decoder->error, sizeof(decoder->error) - 1, fmt, args) = 0;
    va_end(args);

    return NGX_DECLINED;
}


ngx_msec_t
ngx_queues_grpc_timeout(ngx_str_t *value)
{
    double       ms;
    uint64_t     n;
    ngx_str_t    digits;
    const char  *unit;

    static const char    units[] = "HMSmun";
    static const double  scales[] = { 3600000, 60000, 1000, 1, 1e-3, 1e-6 };

    if (value->len < 2) {
        return NGX_TIMER_INFINITE;
    }

    digits.data = value->data;
    digits.len = value->len - 1;

    unit = memchr(units, value->data[digits.len], sizeof(units) - 1);

    if (unit == NULL || ngx_queues_base_decimal_parse(&digits, &n) != NGX_OK) {
        return NGX_TIMER_INFINITE;
    }

    ms = (double) n * scales[unit - units];

    return ms < NGX_MAX_INT32_VALUE ? (ngx_msec_t) ms : NGX_TIMER_INFINITE;
}
