
/*
 * From JSON to protobuf.  Resources and messages are stored as JSON, so they
 * are written straight to the wire, without protobuf-c's structures between.
 */

#include "ngx_queues_grpc_codec.h"
#include "../../base/json/ngx_queues_base_mask.h"
#include "../../base/text/ngx_queues_base_bytes.h"


/* bytes reserved for a length: content of 128 bytes to 16 KiB is not moved */
#define NGX_QUEUES_GRPC_RESERVED  2


static const ProtobufCFieldDescriptor *ngx_queues_grpc_find_field(
    const ProtobufCMessageDescriptor *type, ngx_str_t *key);
static u_char *ngx_queues_grpc_write_value(u_char *p,
    const ProtobufCFieldDescriptor *field, ngx_queues_base_json_value_t *value);
static u_char *ngx_queues_grpc_write_string(u_char *p,
    const ProtobufCFieldDescriptor *field, ngx_queues_base_json_value_t *value);
static u_char *ngx_queues_grpc_write_seconds(u_char *p, ngx_uint_t field,
    int64_t seconds, int64_t nanos);
static u_char *ngx_queues_grpc_varint(u_char *p, uint64_t n);


u_char *
ngx_queues_grpc_from_json(u_char *p, const ProtobufCMessageDescriptor *type,
    ngx_queues_base_json_value_t *object)
{
    ngx_str_t                        key;
    ngx_queues_base_json_iter_t      members, elements;
    ngx_queues_base_json_value_t     value;
    const ProtobufCFieldDescriptor  *field;

    ngx_queues_base_json_open(&members, object);

    while (ngx_queues_base_json_next(&members, &key, &value) == NGX_OK) {
        field = ngx_queues_grpc_find_field(type, &key);

        if (field == NULL) {
            continue;
        }

        if (value.type != NGX_QUEUES_BASE_JSON_ARRAY) {
            p = ngx_queues_grpc_write_value(p, field, &value);
            continue;
        }

        ngx_queues_base_json_open(&elements, &value);

        while (field->label == PROTOBUF_C_LABEL_REPEATED
               && ngx_queues_base_json_next(&elements, NULL, &value) == NGX_OK)
        {
            p = ngx_queues_grpc_write_value(p, field, &value);
        }
    }

    return p;
}


static const ProtobufCFieldDescriptor *
ngx_queues_grpc_find_field(const ProtobufCMessageDescriptor *type,
    ngx_str_t *key)
{
    ngx_str_t   name;
    ngx_uint_t  i;

    for (i = 0; i < type->n_fields; i++) {
        name.data = (u_char *) type->fields[i].name;
        name.len = ngx_strlen(name.data);

        if (ngx_queues_base_field_equal(&name, key)) {
            return &type->fields[i];
        }
    }

    return NULL;
}


static u_char *
ngx_queues_grpc_write_value(u_char *p, const ProtobufCFieldDescriptor *field,
    ngx_queues_base_json_value_t *value)
{
    int64_t  n;

    if (value->type == NGX_QUEUES_BASE_JSON_STRING) {
        return ngx_queues_grpc_write_string(p, field, value);
    }

    if (field->type == PROTOBUF_C_TYPE_BOOL) {
        return ngx_queues_grpc_write_integer(p, field->id,
                                     value->type == NGX_QUEUES_BASE_JSON_TRUE);
    }

    if (field->type == PROTOBUF_C_TYPE_INT32
        && ngx_queues_base_json_integer(value, &n) == NGX_OK)
    {
        return ngx_queues_grpc_write_integer(p, field->id, n);
    }

    if (field->type != PROTOBUF_C_TYPE_MESSAGE
        || value->type != NGX_QUEUES_BASE_JSON_OBJECT)
    {
        return p;
    }

    if (field->descriptor == &ngxq__entry__descriptor) {
        return ngx_queues_grpc_write_map(p, field->id, value);
    }

    p = ngx_queues_grpc_open(p, field->id);

    return ngx_queues_grpc_close(p,
                       ngx_queues_grpc_from_json(p, field->descriptor, value));
}


static u_char *
ngx_queues_grpc_write_string(u_char *p, const ProtobufCFieldDescriptor *field,
    ngx_queues_base_json_value_t *value)
{
    int64_t                            ms;
    ngx_uint_t                         i;
    const ProtobufCEnumDescriptor     *type;
    ngx_queues_base_proto_duration_t   duration;

    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        return ngx_queues_grpc_write_text(p, field->id, &value->raw);
    }

    if (field->descriptor == &ngxq__duration__descriptor
        && ngx_queues_base_proto_duration(value, &duration) == NGX_OK)
    {
        return ngx_queues_grpc_write_seconds(p, field->id, duration.seconds,
                                             duration.ns);
    }

    if (field->descriptor == &ngxq__timestamp__descriptor
        && ngx_queues_base_proto_time(value, &ms) == NGX_OK)
    {
        return ngx_queues_grpc_write_time(p, field->id, ms);
    }

    if (field->type == PROTOBUF_C_TYPE_ENUM) {
        type = field->descriptor;

        for (i = 0; i < type->n_values; i++) {
            if (ngx_queues_text_is(&value->raw, type->values[i].name)) {
                return ngx_queues_grpc_write_integer(p, field->id,
                                                     type->values[i].value);
            }
        }
    }

    return p;
}


u_char *
ngx_queues_grpc_write_map(u_char *p, ngx_uint_t field,
    ngx_queues_base_json_value_t *object)
{
    u_char                        *entry;
    ngx_str_t                      key;
    ngx_queues_base_json_iter_t    members;
    ngx_queues_base_json_value_t   value;

    ngx_queues_base_json_open(&members, object);

    while (ngx_queues_base_json_next(&members, &key, &value) == NGX_OK) {
        if (value.type == NGX_QUEUES_BASE_JSON_STRING) {
            entry = ngx_queues_grpc_open(p, field);
            p = ngx_queues_grpc_write_text(entry, 1, &key);
            p = ngx_queues_grpc_write_text(p, 2, &value.raw);
            p = ngx_queues_grpc_close(entry, p);
        }
    }

    return p;
}


u_char *
ngx_queues_grpc_write_text(u_char *p, ngx_uint_t field, ngx_str_t *raw)
{
    p = ngx_queues_grpc_open(p, field);

    return ngx_queues_grpc_close(p, ngx_queues_base_json_decode(p, raw));
}


u_char *
ngx_queues_grpc_write_time(u_char *p, ngx_uint_t field, int64_t ms)
{
    return ngx_queues_grpc_write_seconds(p, field, ms / 1000,
                                         ms % 1000 * 1000000);
}


/* a Duration or a Timestamp, whose length always takes one byte */

static u_char *
ngx_queues_grpc_write_seconds(u_char *p, ngx_uint_t field, int64_t seconds,
    int64_t nanos)
{
    u_char  *content;

    content = ngx_queues_grpc_write_length(p, field, 0);

    p = ngx_queues_grpc_write_integer(content, 1, seconds);
    p = ngx_queues_grpc_write_integer(p, 2, nanos);

    content[-1] = (u_char) (p - content);

    return p;
}


u_char *
ngx_queues_grpc_write_integer(u_char *p, ngx_uint_t field, int64_t n)
{
    if (n == 0) {
        return p;
    }

    p = ngx_queues_grpc_varint(p, field << 3 | PROTOBUF_C_WIRE_TYPE_VARINT);

    return ngx_queues_grpc_varint(p, (uint64_t) n);
}


u_char *
ngx_queues_grpc_write_length(u_char *p, ngx_uint_t field, size_t len)
{
    p = ngx_queues_grpc_open(p, field) - NGX_QUEUES_GRPC_RESERVED;

    return ngx_queues_grpc_varint(p, len);
}


u_char *
ngx_queues_grpc_open(u_char *p, ngx_uint_t field)
{
    return ngx_queues_grpc_varint(p, field << 3
                                     | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED)
           + NGX_QUEUES_GRPC_RESERVED;
}


u_char *
ngx_queues_grpc_close(u_char *content, u_char *end)
{
    size_t   len, width;
    u_char  *start, scratch[NGX_QUEUES_GRPC_FIELD_MAX];

    start = content - NGX_QUEUES_GRPC_RESERVED;
    len = end - content;
    width = ngx_queues_grpc_varint(scratch, len) - scratch;

    if (width != NGX_QUEUES_GRPC_RESERVED) {
        ngx_memmove(start + width, content, len);
    }

    return ngx_queues_grpc_varint(start, len) + len;
}


void
ngx_queues_grpc_write_prefix(u_char *start, u_char *end)
{
    start[0] = 0;

    (void) ngx_queues_base_bytes_write(start + 1,
                                       end - start - NGX_QUEUES_GRPC_PREFIX, 4);
}


static u_char *
ngx_queues_grpc_varint(u_char *p, uint64_t n)
{
    while (n >= 0x80) {
        *p++ = (u_char) (n | 0x80);
        n >>= 7;
    }

    *p++ = (u_char) n;

    return p;
}
