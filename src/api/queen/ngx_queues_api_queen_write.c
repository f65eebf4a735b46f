
/* The values that Queen responses share. */

#include "ngx_queues_api_queen.h"


void
ngx_queues_api_queen_begin(ngx_queues_api_t *api, ngx_queues_json_t *out)
{
    ngx_queues_api_json(api, out, 0);
    ngx_queues_json_object(out, NULL);
}


ngx_int_t
ngx_queues_api_queen_end(ngx_queues_api_t *api, ngx_uint_t status,
    ngx_queues_json_t *out)
{
    ngx_queues_json_end_object(out);

    return ngx_queues_api_respond(api, status, out);
}


void
ngx_queues_api_queen_put_optional(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *text)
{
    if (text->len) {
        ngx_queues_json_escaped(out, name, text);

    } else {
        ngx_queues_json_null(out, name);
    }
}


void
ngx_queues_api_queen_put_time(ngx_queues_json_t *out, const char *name,
    int64_t ms)
{
    u_char  buf[NGX_QUEUES_BASE_MOMENT_LEN];

    if (ms > 0) {
        ngx_queues_json_printed(out, name, buf,
                                ngx_queues_base_moment_print(buf, ms));

    } else {
        ngx_queues_json_null(out, name);
    }
}


void
ngx_queues_api_queen_put_partition(ngx_queues_json_t *out, const char *name,
    uint64_t log_id, uint64_t partition)
{
    u_char  buf[NGX_QUEUES_BASE_UUID_LEN];

    ngx_queues_json_printed(out, name, buf,
                            ngx_queues_base_lane_print(buf, log_id, partition));
}


void
ngx_queues_api_queen_put_message(ngx_queues_json_t *out, const char *name,
    const ngx_queues_store_lane_t *place, uint64_t offset, uint64_t ms)
{
    u_char  uuid[NGX_QUEUES_BASE_UUID_SIZE], buf[NGX_QUEUES_BASE_UUID_LEN];

    ngx_queues_base_lane_message(uuid, ms, place->queue, place->lane, offset);
    ngx_queues_json_printed(out, name, buf,
                            ngx_queues_base_uuid_print(buf, uuid));
}
