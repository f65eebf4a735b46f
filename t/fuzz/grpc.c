
/*
 * gRPC requests: any frame is decoded within the memory budget or rejected with
 * a reason, and its JSON form is valid and converts back within the size bound.
 *
 * The first byte selects the method.  The second selects grpc-encoding, and
 * whether the rest is a whole frame or gets a correct prefix.
 */

#include "nginx.h"

/* NOLINTBEGIN(bugprone-suspicious-include) */
#include "../../src/api/grpc/ngx_queues_grpc_decode.c"
#include "../../src/api/grpc/ngx_queues_grpc_encode.c"
#include "../../src/api/grpc/ngx_queues_grpc_json.c"
#include "../../src/net/ngx_queues_net_inflate.c"

#include <ngx_queues_grpc.pb-c.c>
#include <ngx_queues_api_pubsub_grpc.pb-c.c>
/* NOLINTEND(bugprone-suspicious-include) */

#include "text/ngx_queues_base_base64.h"

#include <openssl/evp.h>


#define FUZZ_LIMIT  65536


u_char *
ngx_vslprintf(u_char *buf, u_char *last, const char *fmt, va_list args)
{
    return ngx_cpymem(buf, fmt, ngx_min(strlen(fmt), (size_t) (last - buf)));
}


static void
fuzz_convert(ngx_queues_grpc_decoder_t *decoder)
{
    u_char                            *end;
    ngx_str_t                          json, frame;
    const char                        *error;
    ngx_queues_json_t                  out;
    ngx_queues_base_json_value_t       object;
    const ProtobufCMessageDescriptor  *type;

    type = decoder->message->descriptor;

    ngx_queues_json_init(&out, NULL, 0);
    ngx_queues_grpc_to_json(&out, NULL, decoder->message, 0);

    fuzz_assert(ngx_queues_json_finish(&out, &json) == NGX_OK);
    fuzz_assert(ngx_queues_base_json_parse(&json, &object, &error) == NGX_OK);

    frame.data = fuzz_alloc(NGX_QUEUES_GRPC_PREFIX
                            + ngx_queues_grpc_protobuf_size(json.len));
    end = ngx_queues_grpc_from_json(frame.data + NGX_QUEUES_GRPC_PREFIX, type,
                                    &object);
    frame.len = end - frame.data;

    ngx_queues_grpc_write_prefix(frame.data, end);
    decoder->limit = frame.len;

    fuzz_assert(ngx_queues_grpc_decode(decoder, &frame, type) == NGX_OK);

    free(frame.data);
    free(json.data);
}


/* message data returns from its stored form, as OpenSSL encodes it */

static void
fuzz_stored_data(ngx_str_t *data)
{
    ngx_str_t  text, blocks, decoded;

    text.data = fuzz_alloc(ngx_queues_base_base64_length(data->len) + 1);
    text.len = EVP_EncodeBlock(text.data, data->data, (int) data->len);

    blocks.data = fuzz_alloc(text.len);
    blocks.len = ngx_queues_base_base64_encode_blocks(blocks.data, data->data,
                                                      data->len) / 3 * 4;

    fuzz_assert(ngx_memcmp(blocks.data, text.data, blocks.len) == 0);
    free(blocks.data);

    decoded.len = ngx_queues_base_base64_size(&text);
    decoded.data = fuzz_alloc(decoded.len);

    (void) ngx_queues_base_base64_decode(decoded.data, text.data, decoded.len);

    fuzz_assert(fuzz_same(data, &decoded));

    free(decoded.data);
    free(text.data);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_int_t                          rc;
    ngx_str_t                          frame, rest = { size, (u_char *) data };
    ngx_uint_t                         method, options;
    ngx_queues_grpc_decoder_t          decoder = { .limit = FUZZ_LIMIT };
    const ProtobufCServiceDescriptor  *service;

    static ngx_str_t  encodings[] = {
        ngx_null_string, ngx_string("gzip"), ngx_string("deflate"),
        ngx_string("zstd")
    };

    method = fuzz_number(&rest, 1);
    options = fuzz_number(&rest, 1);

    (void) ngx_queues_grpc_timeout(&rest);
    fuzz_stored_data(&rest);

    if (options & 4) {
        frame = fuzz_copy(rest.data, rest.len);

    } else {
        frame.len = NGX_QUEUES_GRPC_PREFIX + rest.len;
        frame.data = fuzz_alloc(frame.len);

        ngx_memcpy(frame.data + NGX_QUEUES_GRPC_PREFIX, rest.data, rest.len);
        ngx_queues_grpc_write_prefix(frame.data, frame.data + frame.len);
        frame.data[0] = (options % 4 != 0);
    }

    service = method % 2 ? &ngxq__subscriber__descriptor
                         : &ngxq__publisher__descriptor;
    method = method / 2 % service->n_methods;

    decoder.encoding = encodings[options % 4];
    decoder.pool = ngx_create_pool(NGX_DEFAULT_POOL_SIZE, &fuzz_log);
    fuzz_assert(decoder.pool);

    rc = ngx_queues_grpc_decode(&decoder, &frame,
                                service->methods[method].input);
    free(frame.data);

    if (rc == NGX_OK) {
        fuzz_assert(decoder.size <= FUZZ_LIMIT);
        fuzz_assert(decoder.allocated
                    <= decoder.size + NGX_QUEUES_GRPC_OVERHEAD_MAX);
        fuzz_convert(&decoder);

    } else {
        fuzz_assert(rc != NGX_ERROR && decoder.error[0]);
    }

    ngx_destroy_pool(decoder.pool);

    return 0;
}
