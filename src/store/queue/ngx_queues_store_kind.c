
/*
 * What this worker has learned from the sends that it had to repeat: a queue's
 * kind, and whether it needs plain bodies.
 */

#include "ngx_queues_store_queue_call.h"


#define NGX_QUEUES_KIND_SETS  4096
#define NGX_QUEUES_KIND_WAYS  4

#define NGX_QUEUES_PLAIN_SLOTS  1024
#define NGX_QUEUES_PLAIN_TIME   10000    /* ms; the queue's settings can change */

#define ngx_queues_kind_set(checksum)                                         \
    ngx_queues_kinds[((checksum) >> 1) % NGX_QUEUES_KIND_SETS]

#define ngx_queues_plain_slot(checksum)                                       \
    &ngx_queues_plain_queues[((checksum) >> 1) % NGX_QUEUES_PLAIN_SLOTS]


typedef struct {
    uint32_t    checksum;
    ngx_msec_t  asked;
} ngx_queues_plain_queue_t;


/*
 * An entry is a queue's checksum, whose lowest bit is replaced by 1 for a FIFO
 * queue.  Each set keeps its latest entries, so that busy queues rarely evict
 * each other.
 */
static uint32_t  ngx_queues_kinds[NGX_QUEUES_KIND_SETS][NGX_QUEUES_KIND_WAYS];

static ngx_queues_plain_queue_t  ngx_queues_plain_queues[NGX_QUEUES_PLAIN_SLOTS];


static uint32_t
ngx_queues_kind_checksum(const ngx_str_t *root, const ngx_str_t *ref)
{
    uint32_t  crc;

    ngx_crc32_init(crc);
    ngx_crc32_update(&crc, root->data, root->len);
    ngx_crc32_update(&crc, ref->data, ref->len);

    return crc & ~1u;
}


ngx_uint_t
ngx_queues_store_is_fifo(const ngx_str_t *root, const ngx_str_t *ref,
    ngx_uint_t guess)
{
    uint32_t    checksum, *set;
    ngx_uint_t  i;

    checksum = ngx_queues_kind_checksum(root, ref);
    set = ngx_queues_kind_set(checksum);

    for (i = 0; i < NGX_QUEUES_KIND_WAYS; i++) {
        if ((set[i] & ~1u) == checksum) {
            return set[i] & 1;
        }
    }

    return guess;
}


void
ngx_queues_store_remember_kind(const ngx_str_t *root, const ngx_str_t *ref,
    ngx_uint_t fifo)
{
    uint32_t    checksum, *set;
    ngx_uint_t  i;

    checksum = ngx_queues_kind_checksum(root, ref);
    set = ngx_queues_kind_set(checksum);

    /* replaces the queue's own entry, or else the oldest */

    i = 0;

    while (i < NGX_QUEUES_KIND_WAYS - 1 && (set[i] & ~1u) != checksum) {
        i++;
    }

    ngx_memmove(&set[1], &set[0], i * sizeof(uint32_t));

    set[0] = checksum | (fifo != 0);
}


ngx_uint_t
ngx_queues_store_needs_plain(const ngx_str_t *root, const ngx_str_t *ref)
{
    uint32_t                   checksum;
    ngx_queues_plain_queue_t  *slot;

    checksum = ngx_queues_kind_checksum(root, ref);
    slot = ngx_queues_plain_slot(checksum);

    return slot->checksum == checksum
           && ngx_current_msec - slot->asked < NGX_QUEUES_PLAIN_TIME;
}


void
ngx_queues_store_remember_plain(const ngx_str_t *root, const ngx_str_t *ref)
{
    uint32_t checksum = ngx_queues_kind_checksum(root, ref);

    *ngx_queues_plain_slot(checksum) = (ngx_queues_plain_queue_t) {
        checksum, ngx_current_msec
    };
}
