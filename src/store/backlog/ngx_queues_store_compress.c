
/*
 * Compresses the large bodies of a send.  The attributes stay outside these
 * records, so Lua treats such a message like any other.
 */

#include "ngx_queues_store_pack.h"
#include "../../base/message/ngx_queues_base_packed.h"
#include "../../conf/ngx_queues_conf.h"
#include "../../conf/ngx_queues_conf_backlog.h"
#include "../../net/ngx_queues_net_buffer.h"


/* a smaller body gains too little memory for the CPU that it takes */
#define NGX_QUEUES_STORE_COMPRESS_MIN  2048

#define ngx_queues_compress_applies(body)                                     \
    ((body)->len >= NGX_QUEUES_STORE_COMPRESS_MIN                             \
     && !ngx_queues_base_is_packed(body))


/* It is kept until Redis has responded, which may ask for the plain bodies. */
typedef struct {
    ngx_pool_t                  *pool;
    ngx_queues_store_sending_t   send;
    ngx_queues_store_done_pt     done;       /* the caller's */
    void                        *data;
    size_t                       size;       /* counted as buffered */
    ngx_uint_t                   is_restored;
    u_char                       is_compressed[NGX_QUEUES_STORE_SEND_MAX];
} ngx_queues_compress_t;


/* Returns the room that the records need, or 0 if none is to be written. */

static size_t
ngx_queues_compress_room(const ngx_queues_store_sending_t *send)
{
    size_t      room;
    ngx_uint_t  i;

    for (room = 0, i = 0; i < send->n; i++) {
        if (ngx_queues_compress_applies(&send->messages[i].body)) {
            room += ngx_queues_base_record_bound(send->messages[i].body.len);
        }
    }

    if (room == 0
        || ngx_queues_conf_backlog_is_off(&send->root)
        || ngx_queues_store_needs_plain(&send->root, &send->ref))
    {
        return 0;
    }

    return room;
}


/* A body stays plain if zstd has no memory, or does not shrink it. */

static ngx_int_t
ngx_queues_compress_bodies(ngx_queues_compress_t *compress, size_t room)
{
    u_char                   *records, *p, *end;
    ngx_int_t                 rc;
    ngx_str_t                *body;
    ngx_uint_t                i;
    ngx_queues_store_send_t   messages[NGX_QUEUES_STORE_SEND_MAX];

    static const ngx_str_t  no_attributes = ngx_null_string;

    records = ngx_alloc(room, ngx_cycle->log);
    if (records == NULL) {
        return NGX_ERROR;
    }

    for (p = records, i = 0; i < compress->send.n; i++) {
        messages[i] = compress->send.messages[i];
        body = &messages[i].body;

        end = ngx_queues_compress_applies(body)
              ? ngx_queues_base_record_pack(p, body, &no_attributes) : NULL;

        if (end && (size_t) (end - p) < body->len) {
            *body = (ngx_str_t) { end - p, p };
            compress->is_compressed[i] = 1;
            p = end;
        }

        compress->size += body->len + messages[i].attributes.len;
    }

    compress->send.messages = messages;

    rc = ngx_queues_pack_keep(compress->pool, &compress->send);

    ngx_free(records);

    return rc;
}


static ngx_int_t
ngx_queues_compress_restore(ngx_queues_compress_t *compress)
{
    ngx_str_t   *body;
    ngx_uint_t   i;

    compress->is_restored = 1;

    for (i = 0; i < compress->send.n; i++) {
        body = &compress->send.messages[i].body;

        if (compress->is_compressed[i]
            && ngx_queues_base_record_open(compress->pool, body, NULL) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static void
ngx_queues_compress_free(ngx_queues_compress_t *compress)
{
    ngx_queues_net_buffer_release(compress->size);
    ngx_destroy_pool(compress->pool);
}


static void
ngx_queues_compress_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_compress_t *compress = data;

    if (result->code != NGX_QUEUES_STORE_PACK || compress->is_restored
        || !ngx_queues_text_is(&result->detail, "plain"))
    {
        compress->done(compress->data, result);
        ngx_queues_compress_free(compress);
        return;
    }

    ngx_queues_store_remember_plain(&compress->send.root, &compress->send.ref);

    if (ngx_queues_compress_restore(compress) != NGX_OK
        || ngx_queues_store_send_start(&compress->send) != NGX_OK)
    {
        ngx_queues_pack_fail_send(&compress->send);
    }
}


ngx_int_t
ngx_queues_store_compress(const ngx_queues_store_sending_t *send)
{
    size_t                  room;
    ngx_int_t               rc;
    ngx_pool_t             *pool;
    ngx_queues_compress_t  *compress;

    room = ngx_queues_compress_room(send);

    pool = room ? ngx_create_pool(4096, ngx_cycle->log) : NULL;
    if (pool == NULL) {
        return ngx_queues_store_send_start(send);
    }

    compress = ngx_pcalloc(pool, sizeof(ngx_queues_compress_t));

    if (compress) {
        compress->send = *send;
        compress->pool = pool;
    }

    if (compress == NULL || ngx_queues_compress_bodies(compress, room) != NGX_OK) {
        ngx_destroy_pool(pool);
        return ngx_queues_store_send_start(send);
    }

    compress->done = send->done;
    compress->data = send->data;
    compress->send.done = ngx_queues_compress_done;
    compress->send.data = compress;

    ngx_queues_net_buffer_add(compress->size);

    rc = ngx_queues_store_send_start(&compress->send);

    if (rc != NGX_OK) {
        ngx_queues_compress_free(compress);
    }

    return rc;
}
