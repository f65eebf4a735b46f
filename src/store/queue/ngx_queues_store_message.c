
#include "ngx_queues_store_message.h"
#include "../../base/text/ngx_queues_base_text.h"


/* an entry's number of more than 32 bits is cut to them */

u_char *
ngx_queues_store_message_id(u_char *p, ngx_queues_store_place_t *place,
    ngx_queues_base_spot_t *spot)
{
    u_char  uuid[NGX_QUEUES_BASE_UUID_SIZE];

    ngx_queues_base_message_id(uuid, place->queue, place->generation,
                               spot->major, (uint32_t) spot->minor,
                               spot->kind == NGX_QUEUES_BASE_SPOT_DELAYED);

    return ngx_queues_base_uuid_print(p, uuid);
}


/* A dead letter's own attributes are kept byte for byte, before its origin. */

static void
ngx_queues_store_dead_letter_write(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message)
{
    u_char                      buf[NGX_QUEUES_BASE_SHORT_LEN];
    ngx_str_t                   own, source = { sizeof(buf), buf };
    ngx_queues_store_origin_t  *origin;

    own = message->attributes;
    origin = &message->origin;

    if (own.len && ngx_strlchr(own.data + 1, own.data + own.len, '"')) {
        own.len--;                              /* leaves the object open */
        ngx_queues_json_raw(out, "attributes", &own);

    } else {
        ngx_queues_json_object(out, "attributes");
    }

    (void) ngx_queues_base_short_print(buf, origin->source);

    ngx_queues_json_format(out, "ezgh.deadLetterSourceQueue", "que_%V",
                           &source);
    ngx_queues_json_format(out, "ezgh.deadLetterReceiveCount", "%L",
                           origin->receives);
    ngx_queues_json_time(out, "ezgh.deadLetteredAt", origin->moved / 1000);
    ngx_queues_json_end_object(out);
}


void
ngx_queues_store_message_write(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message)
{
    ngx_queues_json_escaped(out, "body", &message->body);
    ngx_queues_store_message_write_metadata(out, message);
}


void
ngx_queues_store_message_write_metadata(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message)
{
    static const ngx_str_t  none = ngx_string("{}");

    if (message->origin.source) {
        ngx_queues_store_dead_letter_write(out, message);

    } else if (message->attributes.len) {
        ngx_queues_json_raw(out, "attributes", &message->attributes);

    } else {
        ngx_queues_json_raw(out, "attributes", &none);
    }

    ngx_queues_json_time(out, "sentAt", message->origin.spot.major / 1000);
}


void
ngx_queues_store_message_write_count(ngx_queues_json_t *out,
    ngx_queues_store_message_t *message)
{
    u_char  seq[NGX_QUEUES_BASE_DECIMAL_MAX];

    ngx_queues_json_uint(out, "receiveCount", message->count);

    if (message->group.len) {
        ngx_queues_json_string(out, "groupId", &message->group);
        ngx_queues_json_printed(out, "seq", seq,
                       ngx_queues_base_decimal_print(seq, message->spot.minor));
    }
}
