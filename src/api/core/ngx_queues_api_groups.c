
#include "ngx_queues_api_groups.h"
#include "ngx_queues_api_site.h"


#define NGX_QUEUES_API_KNOWN_QUEUES  4096


/* checksums of standard queues; a later queue replaces one in the same slot */
static uint32_t  ngx_queues_api_standard_queues[NGX_QUEUES_API_KNOWN_QUEUES];


void
ngx_queues_api_group_write(ngx_queues_json_t *out, ngx_str_t *group)
{
    ngx_queues_json_open_string(out, NGX_QUEUES_API_GROUP_ATTRIBUTE);
    ngx_queues_api_header_latin1(out, group);
    ngx_queues_json_close_string(out);
}


ngx_int_t
ngx_queues_api_group_add(ngx_pool_t *pool, ngx_str_t *group,
    ngx_str_t *attributes)
{
    ngx_str_t          members;
    ngx_queues_json_t  out;

    ngx_queues_json_init(&out, pool, attributes->len + group->len + 32);
    ngx_queues_json_object(&out, NULL);

    /* first, because a dead letter's reason must stay last */

    ngx_queues_api_group_write(&out, group);

    if (attributes->len) {
        members = (ngx_str_t) { attributes->len - 2, attributes->data + 1 };
        ngx_queues_json_raw(&out, NULL, &members);
    }

    ngx_queues_json_end_object(&out);

    return ngx_queues_json_finish(&out, attributes);
}


static uint32_t
ngx_queues_api_queue_checksum(ngx_queues_api_t *api)
{
    uint32_t  crc;

    ngx_crc32_init(crc);
    ngx_crc32_update(&crc, api->root.data, api->root.len);
    ngx_crc32_update(&crc, api->ref.data, api->ref.len);

    return crc;
}


ngx_uint_t
ngx_queues_api_guess_fifo(ngx_queues_api_t *api)
{
    uint32_t  crc;

    crc = ngx_queues_api_queue_checksum(api);

    return ngx_queues_api_standard_queues[crc % NGX_QUEUES_API_KNOWN_QUEUES]
           != crc;
}


void
ngx_queues_api_remember_kind(ngx_queues_api_t *api, ngx_uint_t fifo)
{
    uint32_t  crc;

    crc = ngx_queues_api_queue_checksum(api);

    ngx_queues_api_standard_queues[crc % NGX_QUEUES_API_KNOWN_QUEUES]
        = fifo ? 0 : crc;
}
