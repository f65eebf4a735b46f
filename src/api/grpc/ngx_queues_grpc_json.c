
/*
 * From a decoded protobuf message to JSON, for the REST routes to validate.
 * A value that JSON cannot express is written as one that they reject.
 */

#include "ngx_queues_grpc_codec.h"


#define NGX_QUEUES_GRPC_NANOS_MAX  999999999
#define NGX_QUEUES_GRPC_TIME_MAX   253402300799    /* the end of 9999 */


static u_char *ngx_queues_grpc_json_field(u_char *p, ProtobufCMessage *message,
    const ProtobufCFieldDescriptor *field);
static u_char *ngx_queues_grpc_json_message(u_char *p,
    ProtobufCMessage *message);
static u_char *ngx_queues_grpc_json_duration(u_char *p, Ngxq__Duration *value);
static u_char *ngx_queues_grpc_json_time(u_char *p, Ngxq__Timestamp *value);
static u_char *ngx_queues_grpc_json_string(u_char *p,
    ProtobufCBinaryData *parts, size_t n);


u_char *
ngx_queues_grpc_to_json(u_char *p, ProtobufCMessage *message, ngx_uint_t first)
{
    u_char                          *value, *end;
    ngx_uint_t                       i;
    const ProtobufCFieldDescriptor  *field;

    *p++ = '{';

    for (i = first; i < message->descriptor->n_fields; i++) {
        field = &message->descriptor->fields[i];
        value = p;

        if (p[-1] != '{') {
            *value++ = ',';
        }

        *value++ = '"';
        value = ngx_cpymem(value, field->name, ngx_strlen(field->name));
        value = ngx_queues_base_copy(value, "\":");

        end = ngx_queues_grpc_json_field(value, message, field);

        if (end != value) {
            p = end;
        }
    }

    *p++ = '}';

    return p;
}


/* writes nothing for a default value */

static u_char *
ngx_queues_grpc_json_field(u_char *p, ProtobufCMessage *message,
    const ProtobufCFieldDescriptor *field)
{
    void     *value;
    size_t    i, n;
    int64_t   number;

    value = ngx_queues_grpc_at(message, field->offset);

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        n = *(size_t *) ngx_queues_grpc_at(message, field->quantifier_offset);
        value = *(void **) value;

        /* requests with lists of scalars are not converted */

        if (n == 0 || field->type != PROTOBUF_C_TYPE_MESSAGE) {
            return p;
        }

        if (field->descriptor == &ngxq__entry__descriptor) {
            return ngx_queues_grpc_map_to_json(p, value, n);
        }

        for (i = 0; i < n; i++) {
            *p++ = i ? ',' : '[';
            p = ngx_queues_grpc_json_message(p,
                                             ((ProtobufCMessage **) value)[i]);
        }

        *p++ = ']';

        return p;
    }

    switch (field->type) {

    case PROTOBUF_C_TYPE_MESSAGE:
        value = *(void **) value;
        return value ? ngx_queues_grpc_json_message(p, value) : p;

    case PROTOBUF_C_TYPE_BYTES:
        return ((ProtobufCBinaryData *) value)->len
               ? ngx_queues_grpc_json_string(p, value, 1) : p;

    case PROTOBUF_C_TYPE_BOOL:
        return *(protobuf_c_boolean *) value ? ngx_queues_base_copy(p, "true")
                                             : p;

    case PROTOBUF_C_TYPE_INT32:
        number = *(int32_t *) value;

        if (number < 0) {
            *p++ = '-';
        }

        return number ? ngx_queues_base_decimal_print(p, ngx_abs(number)) : p;

    default: /* enums are output only */
        return p;
    }
}


static u_char *
ngx_queues_grpc_json_message(u_char *p, ProtobufCMessage *message)
{
    Ngxq__FieldMask  *mask;

    if (message->descriptor == &ngxq__duration__descriptor) {
        return ngx_queues_grpc_json_duration(p, (Ngxq__Duration *) message);
    }

    if (message->descriptor == &ngxq__timestamp__descriptor) {
        return ngx_queues_grpc_json_time(p, (Ngxq__Timestamp *) message);
    }

    if (message->descriptor == &ngxq__field_mask__descriptor) {
        mask = (Ngxq__FieldMask *) message;
        return ngx_queues_grpc_json_string(p, mask->paths, mask->n_paths);
    }

    if (message->descriptor == &ngxq__opaque__descriptor
        && message->n_unknown_fields)
    {
        return ngx_queues_base_copy(p, "{\"set\":true}");
    }

    return ngx_queues_grpc_to_json(p, message, 0);
}


static u_char *
ngx_queues_grpc_json_duration(u_char *p, Ngxq__Duration *value)
{
    ngx_queues_base_proto_duration_t  duration;

    duration.seconds = value->seconds;
    duration.ns = value->nanos;

    *p++ = '"';

    if (duration.seconds >= -NGX_QUEUES_BASE_PROTO_SECONDS
        && duration.seconds <= NGX_QUEUES_BASE_PROTO_SECONDS
        && duration.ns >= (duration.seconds > 0 ? 0
                                                : -NGX_QUEUES_GRPC_NANOS_MAX)
        && duration.ns <= (duration.seconds < 0 ? 0
                                                : NGX_QUEUES_GRPC_NANOS_MAX))
    {
        p = ngx_queues_base_proto_duration_print(p, &duration);
    }

    *p++ = '"';

    return p;
}


/* nothing stored is older than 1970, so earlier times mean the same */

static u_char *
ngx_queues_grpc_json_time(u_char *p, Ngxq__Timestamp *value)
{
    *p++ = '"';

    if (value->seconds <= NGX_QUEUES_GRPC_TIME_MAX
        && value->nanos >= 0 && value->nanos <= NGX_QUEUES_GRPC_NANOS_MAX)
    {
        p = ngx_queues_base_proto_time_print(p,
                ngx_max(value->seconds, 0) * 1000 + value->nanos / 1000000);
    }

    *p++ = '"';

    return p;
}


u_char *
ngx_queues_grpc_map_to_json(u_char *p, Ngxq__Entry **entries, size_t n)
{
    size_t  i;

    *p++ = '{';

    for (i = 0; i < n; i++) {
        if (i) {
            *p++ = ',';
        }

        p = ngx_queues_grpc_json_string(p, &entries[i]->key, 1);
        *p++ = ':';
        p = ngx_queues_grpc_json_string(p, &entries[i]->value, 1);
    }

    *p++ = '}';

    return p;
}


/* joins the parts with commas */

static u_char *
ngx_queues_grpc_json_string(u_char *p, ProtobufCBinaryData *parts, size_t n)
{
    size_t  i;

    *p++ = '"';

    for (i = 0; i < n; i++) {
        if (i) {
            *p++ = ',';
        }

        if (parts[i].len) {
            p = ngx_queues_base_json_escape(p, &ngx_queues_grpc_str(parts[i]));
        }
    }

    *p++ = '"';

    return p;
}
