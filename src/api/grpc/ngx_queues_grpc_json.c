
/*
 * From a decoded protobuf message to JSON, for the REST routes to validate.
 * A value that JSON cannot express is written as one that they reject.
 */

#include "ngx_queues_grpc_codec.h"


#define NGX_QUEUES_GRPC_NANOS_MAX  999999999
#define NGX_QUEUES_GRPC_TIME_MAX   253402300799    /* the end of 9999 */


void
ngx_queues_grpc_map_to_json(ngx_queues_json_t *out, const char *name,
    Ngxq__Entry **entries, size_t n)
{
    size_t  i;

    ngx_queues_json_object(out, name);

    for (i = 0; i < n; i++) {
        ngx_queues_json_key(out, &ngx_queues_grpc_str(entries[i]->key));
        ngx_queues_json_string(out, NULL,
                               &ngx_queues_grpc_str(entries[i]->value));
    }

    ngx_queues_json_end_object(out);
}


static void
ngx_queues_grpc_json_duration(ngx_queues_json_t *out, const char *name,
    Ngxq__Duration *value)
{
    u_char                            *end;
    u_char                             buf[NGX_QUEUES_BASE_PROTO_DURATION_MAX];
    ngx_queues_base_proto_duration_t   duration;

    duration.seconds = value->seconds;
    duration.ns = value->nanos;
    end = buf;

    if (duration.seconds >= -NGX_QUEUES_BASE_PROTO_SECONDS
        && duration.seconds <= NGX_QUEUES_BASE_PROTO_SECONDS
        && duration.ns >= (duration.seconds > 0 ? 0
                                                : -NGX_QUEUES_GRPC_NANOS_MAX)
        && duration.ns <= (duration.seconds < 0 ? 0
                                                : NGX_QUEUES_GRPC_NANOS_MAX))
    {
        end = ngx_queues_base_proto_duration_print(buf, &duration);
    }

    ngx_queues_json_printed(out, name, buf, end);
}


/* nothing stored is older than 1970, so earlier times mean the same */

static void
ngx_queues_grpc_json_time(ngx_queues_json_t *out, const char *name,
    Ngxq__Timestamp *value)
{
    u_char  *end, buf[NGX_QUEUES_BASE_PROTO_TIME_MAX];

    end = buf;

    if (value->seconds <= NGX_QUEUES_GRPC_TIME_MAX
        && value->nanos >= 0 && value->nanos <= NGX_QUEUES_GRPC_NANOS_MAX)
    {
        end = ngx_queues_base_proto_time_print(buf,
                ngx_max(value->seconds, 0) * 1000 + value->nanos / 1000000);
    }

    ngx_queues_json_printed(out, name, buf, end);
}


static void
ngx_queues_grpc_json_mask(ngx_queues_json_t *out, const char *name,
    Ngxq__FieldMask *mask)
{
    size_t  i;

    ngx_queues_json_open_string(out, name);

    for (i = 0; i < mask->n_paths; i++) {
        if (i) {
            ngx_queues_json_append(out, ",", 1);
        }

        ngx_queues_json_append_text(out, &ngx_queues_grpc_str(mask->paths[i]));
    }

    ngx_queues_json_close_string(out);
}


static void
ngx_queues_grpc_json_message(ngx_queues_json_t *out, const char *name,
    ProtobufCMessage *message)
{
    if (message->descriptor == &ngxq__duration__descriptor) {
        ngx_queues_grpc_json_duration(out, name, (Ngxq__Duration *) message);

    } else if (message->descriptor == &ngxq__timestamp__descriptor) {
        ngx_queues_grpc_json_time(out, name, (Ngxq__Timestamp *) message);

    } else if (message->descriptor == &ngxq__field_mask__descriptor) {
        ngx_queues_grpc_json_mask(out, name, (Ngxq__FieldMask *) message);

    } else if (message->descriptor == &ngxq__opaque__descriptor
               && message->n_unknown_fields)
    {
        ngx_queues_json_object(out, name);
        ngx_queues_json_bool(out, "set", 1);
        ngx_queues_json_end_object(out);

    } else {
        ngx_queues_grpc_to_json(out, name, message, 0);
    }
}


/* writes nothing for a default value, or for an enum: those are output only */

static void
ngx_queues_grpc_json_field(ngx_queues_json_t *out, ProtobufCMessage *message,
    const ProtobufCFieldDescriptor *field)
{
    void    *value;
    size_t   i, n;

    value = ngx_queues_grpc_at(message, field->offset);

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        n = *(size_t *) ngx_queues_grpc_at(message, field->quantifier_offset);
        value = *(void **) value;

        /* requests with lists of scalars are not converted */

        if (n == 0 || field->type != PROTOBUF_C_TYPE_MESSAGE) {
            return;
        }

        if (field->descriptor == &ngxq__entry__descriptor) {
            ngx_queues_grpc_map_to_json(out, field->name, value, n);
            return;
        }

        ngx_queues_json_array(out, field->name);

        for (i = 0; i < n; i++) {
            ngx_queues_grpc_json_message(out, NULL,
                                         ((ProtobufCMessage **) value)[i]);
        }

        ngx_queues_json_end_array(out);

    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE && *(void **) value) {
        ngx_queues_grpc_json_message(out, field->name, *(void **) value);

    } else if (field->type == PROTOBUF_C_TYPE_BYTES
               && ((ProtobufCBinaryData *) value)->len)
    {
        ngx_queues_json_string(out, field->name,
                          &ngx_queues_grpc_str(*(ProtobufCBinaryData *) value));

    } else if (field->type == PROTOBUF_C_TYPE_BOOL
               && *(protobuf_c_boolean *) value)
    {
        ngx_queues_json_bool(out, field->name, 1);

    } else if (field->type == PROTOBUF_C_TYPE_INT32 && *(int32_t *) value) {
        ngx_queues_json_int(out, field->name, *(int32_t *) value);
    }
}


void
ngx_queues_grpc_to_json(ngx_queues_json_t *out, const char *name,
    ProtobufCMessage *message, ngx_uint_t first)
{
    ngx_uint_t  i;

    ngx_queues_json_object(out, name);

    for (i = first; i < message->descriptor->n_fields; i++) {
        ngx_queues_grpc_json_field(out, message,
                                   &message->descriptor->fields[i]);
    }

    ngx_queues_json_end_object(out);
}
