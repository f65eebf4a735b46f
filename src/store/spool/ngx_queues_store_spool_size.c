
/*
 * The spool takes only pushes that redis/log/memory.lua does not check.  A
 * larger one may never fit, and would then block all of its project's logs.
 */

#include "ngx_queues_store_spool.h"
#include "../log/ngx_queues_store_log_call.h"


/* bytes, as in log/memory.lua and log/push.lua */
#define NGX_QUEUES_SPOOL_PUSH_MAX      262144
#define NGX_QUEUES_SPOOL_PARTITION     512

/* bytes at most: the start of a segment, and a payload's length in it */
#define NGX_QUEUES_SPOOL_SEGMENT_HEAD  48
#define NGX_QUEUES_SPOOL_LENGTH        7

/* twice the partitions that can fit */
#define NGX_QUEUES_SPOOL_BUCKETS                                              \
    (2 * NGX_QUEUES_SPOOL_PUSH_MAX / NGX_QUEUES_SPOOL_PARTITION)


/* buckets is a hash set of item numbers, from 1 */

static ngx_uint_t
ngx_queues_spool_starts_partition(ngx_queues_store_log_item_t *items,
    ngx_uint_t i, uint16_t *buckets)
{
    uint16_t                     *bucket;
    ngx_uint_t                    hash;
    ngx_queues_store_log_item_t  *other;

    hash = ngx_hash_key(items[i].queue.data, items[i].queue.len)
           ^ ngx_murmur_hash2(items[i].lane.data, items[i].lane.len);

    for ( ;; ) {
        bucket = &buckets[hash++ % NGX_QUEUES_SPOOL_BUCKETS];

        if (*bucket == 0) {
            *bucket = (uint16_t) (i + 1);
            return 1;
        }

        other = &items[*bucket - 1];

        if (ngx_queues_text_equal(&other->lane, &items[i].lane)
            && ngx_queues_text_equal(&other->queue, &items[i].queue))
        {
            return 0;
        }
    }
}


/* Only Redis knows which partitions exist, so each counts as new. */

ngx_uint_t
ngx_queues_spool_takes(ngx_queues_store_log_push_t *push)
{
    size_t                        size, segments;
    uint16_t                      buckets[NGX_QUEUES_SPOOL_BUCKETS] = { 0 };
    ngx_uint_t                    i;
    ngx_queues_store_log_item_t  *item;

    size = 0;
    segments = 0;

    for (i = 0; i < push->nitems && size <= NGX_QUEUES_SPOOL_PUSH_MAX; i++) {
        item = &push->items[i];
        size += ngx_queues_store_log_item_size(item) + NGX_QUEUES_SPOOL_LENGTH;

        if (ngx_queues_spool_starts_partition(push->items, i, buckets)) {
            size += NGX_QUEUES_SPOOL_PARTITION + 2 * item->lane.len;
            segments++;
        }
    }

    /* two segments that were split for their size are together above the limit */

    segments += push->nitems / NGX_QUEUES_STORE_LOG_CHUNK
                + 2 * size / NGX_QUEUES_STORE_LOG_CHUNK_BYTES;

    size += ngx_min(segments, push->nitems)
            * (NGX_QUEUES_SPOOL_SEGMENT_HEAD + push->producer.len);

    return size <= NGX_QUEUES_SPOOL_PUSH_MAX;
}
