
/*
 * gRPC framing and protobuf conversion, without I/O.
 */

#ifndef _NGX_QUEUES_GRPC_CODEC_H_INCLUDED_
#define _NGX_QUEUES_GRPC_CODEC_H_INCLUDED_


#include "../../base/json/ngx_queues_base_proto.h"
#include "../../base/json/ngx_queues_base_writer.h"
#include "../../base/text/ngx_queues_base_text.h"

#include <ngx_event.h>
#include <protobuf-c/protobuf-c.h>


/* the compression flag and the length of a message */
#define NGX_QUEUES_GRPC_PREFIX     5

/* a field's tag, and its length or integer value */
#define NGX_QUEUES_GRPC_FIELD_MAX  12

/* an upper bound for the conversion of so many bytes */
#define ngx_queues_grpc_protobuf_size(json)  (2 * (json) + 64)

/* protobuf-c leaves the data of an empty field NULL */
#define ngx_queues_grpc_str(bytes)                                            \
    ((ngx_str_t) { (bytes).len, (bytes).len ? (bytes).data : (u_char *) "" })

#define ngx_queues_grpc_at(message, offset)                                   \
    ((void *) ((u_char *) (message) + (offset)))


typedef struct {
    ngx_pool_t                 *pool;       /* for the decoded message */
    size_t                      limit;      /* also after decompression */
    const char                 *limit_name;
    ngx_str_t                   encoding;   /* grpc-encoding */

    ProtobufCMessage           *message;
    size_t                      size;       /* of its protobuf form */
    size_t                      allocated;
    u_char                      error[192]; /* null-terminated */
} ngx_queues_grpc_decoder_t;


#pragma GCC visibility push(hidden)


#include <ngx_queues_grpc.pb-c.h>


/*
 * Decoding returns NGX_OK, NGX_ERROR when out of memory, or sets the decoder's
 * error: NGX_DECLINED for invalid input, NGX_ABORT for an unknown compression.
 */

/* Checks a prefix and sets the size of its frame, prefix included. */
ngx_int_t ngx_queues_grpc_frame_size(ngx_queues_grpc_decoder_t *decoder,
    u_char *prefix, size_t *size);

/* Rejects a message that exceeds the limit. */
ngx_int_t ngx_queues_grpc_too_large(ngx_queues_grpc_decoder_t *decoder);

/* Decodes exactly one frame.  The message does not point into it. */
ngx_int_t ngx_queues_grpc_decode(ngx_queues_grpc_decoder_t *decoder,
    ngx_str_t *frame, const ProtobufCMessageDescriptor *type);

/* Parses a grpc-timeout; NGX_TIMER_INFINITE if it is invalid or very long. */
ngx_msec_t ngx_queues_grpc_timeout(ngx_str_t *value);


/* Writes a message as JSON, from the field with index "first" on. */
void ngx_queues_grpc_to_json(ngx_queues_json_t *out, const char *name,
    ProtobufCMessage *message, ngx_uint_t first);
void ngx_queues_grpc_map_to_json(ngx_queues_json_t *out, const char *name,
    Ngxq__Entry **entries, size_t n);


/* The protobuf writers return the end of their output. */

/* Writes a JSON object as protobuf; members not in the type are skipped. */
u_char *ngx_queues_grpc_from_json(u_char *p,
    const ProtobufCMessageDescriptor *type,
    ngx_queues_base_json_value_t *object);

/* Fills in the prefix of the frame from "start" to "end". */
void ngx_queues_grpc_write_prefix(u_char *start, u_char *end);

/*
 * Starts a length-delimited field.  Its content goes to the returned address,
 * and may be moved when the field is closed.
 */
u_char *ngx_queues_grpc_open(u_char *p, ngx_uint_t field);
u_char *ngx_queues_grpc_close(u_char *content, u_char *end);

/* Starts a field whose length is known. */
u_char *ngx_queues_grpc_write_length(u_char *p, ngx_uint_t field, size_t len);

u_char *ngx_queues_grpc_write_integer(u_char *p, ngx_uint_t field, int64_t n);
u_char *ngx_queues_grpc_write_time(u_char *p, ngx_uint_t field, int64_t ms);

/* These take the content of a JSON string, and a JSON object of strings. */
u_char *ngx_queues_grpc_write_text(u_char *p, ngx_uint_t field, ngx_str_t *raw);
u_char *ngx_queues_grpc_write_map(u_char *p, ngx_uint_t field,
    ngx_queues_base_json_value_t *object);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_GRPC_CODEC_H_INCLUDED_ */
