
#include "ngx_queues_store_log_call.h"
#include "../../base/crypto/ngx_queues_base_fingerprint.h"


/* bytes of the numbers that a segment begins with, at most */
#define NGX_QUEUES_STORE_LOG_HEAD  (7 * NGX_QUEUES_BASE_DECIMAL_MAX + 7)


/* of a segment, and of the texts that its messages have in it */
typedef struct {
    ngx_uint_t                    n;
    size_t                        ids;
    size_t                        traces;   /* 0: none has one */
    size_t                        lengths;
    size_t                        payloads;
} ngx_queues_store_log_sizes_t;


typedef struct {
    ngx_str_t                     hashes;   /* of the transaction ids */
    ngx_str_t                     text;
    ngx_str_t                     payload;  /* if it is not in the text */
} ngx_queues_log_segment_t;


/* the messages for one partition */
typedef struct {
    uint64_t                      log;      /* among the call's, from 1 */
    ngx_str_t                     partition_name;
    uint64_t                      count;
    ngx_str_t                     flags;    /* a digit, then id ranges */
    ngx_queues_list_t             segments;
} ngx_queues_log_append_t;


static const ngx_queues_column_t  ngx_queues_log_append_columns[] = {
    ngx_queues_column(ngx_queues_log_append_t, log, UINT),
    ngx_queues_column(ngx_queues_log_append_t, partition_name, TEXT),
    ngx_queues_column(ngx_queues_log_append_t, count, UINT),
    ngx_queues_column(ngx_queues_log_append_t, flags, TEXT),
    ngx_queues_column_rows(ngx_queues_log_append_t, segments, ROWS,
        ngx_queues_columns(
            ngx_queues_column(ngx_queues_log_segment_t, hashes, TEXT),
            ngx_queues_column(ngx_queues_log_segment_t, text, TEXT),
            ngx_queues_column(ngx_queues_log_segment_t, payload, TEXT))),
    ngx_queues_null_column
};


const ngx_queues_column_t  ngx_queues_log_push_columns[] = {
    ngx_queues_column_rows(ngx_queues_log_push_args_t, logs, LIST,
                           ngx_queues_log_identity_columns),
    ngx_queues_column_rows(ngx_queues_log_push_args_t, partitions, LIST,
                           ngx_queues_log_append_columns),
    ngx_queues_null_column
};


/* the moment stands where Redis finds that it is right */

static u_char *
ngx_queues_store_log_push_head(u_char *p, ngx_queues_store_log_push_t *push,
    ngx_uint_t i, ngx_queues_store_log_sizes_t *sizes)
{
    uint64_t     numbers[7];
    ngx_uint_t   k;
    ngx_time_t  *tp;

    tp = ngx_timeofday();

    numbers[0] = (uint64_t) tp->sec * 1000 + tp->msec;
    numbers[1] = sizes->n;
    numbers[2] = (push->items[i].sealed != 0);
    numbers[3] = push->producer.len;
    numbers[4] = sizes->ids;
    numbers[5] = sizes->traces;
    numbers[6] = sizes->lengths;

    for (k = 0; k < 7; k++) {
        p = ngx_queues_base_decimal_print(p, numbers[k]);
        *p++ = (k < 6) ? ':' : LF;
    }

    return p;
}


/* Builds the segment as it is stored.  A large payload is not copied. */

static ngx_int_t
ngx_queues_store_log_push_segment(ngx_queues_store_log_work_t *work,
    ngx_uint_t i, ngx_queues_store_log_sizes_t *sizes,
    ngx_queues_log_segment_t *segment)
{
    u_char                       *p, *lengths, *payloads, *traces;
    size_t                        size;
    ngx_uint_t                    k;
    ngx_queues_store_log_item_t  *item;
    ngx_queues_store_log_push_t  *push;

    push = &work->push;
    item = &push->items[i];

    size = NGX_QUEUES_STORE_LOG_HEAD + push->producer.len + sizes->ids
           + sizes->traces + sizes->lengths;

    if (ngx_queues_store_log_item_size(item)
        > NGX_QUEUES_STORE_LOG_CHUNK_BYTES)
    {
        segment->payload = item->payload;

    } else {
        ngx_str_null(&segment->payload);
        size += sizes->payloads;
    }

    segment->text.data = ngx_pnalloc(work->scratch, size);
    if (segment->text.data == NULL) {
        return NGX_ERROR;
    }

    p = ngx_queues_store_log_push_head(segment->text.data, push, i, sizes);
    p = ngx_cpymem(p, push->producer.data, push->producer.len);

    traces = p + sizes->ids;
    lengths = traces + sizes->traces;
    payloads = lengths + sizes->lengths;

    for (k = 0; k < sizes->n; k++, i = item->next) {
        item = &push->items[i];

        if (k) {
            *p++ = LF;
            *lengths++ = ' ';

            if (sizes->traces) {
                *traces++ = LF;
            }
        }

        p = ngx_cpymem(p, item->id.data, item->id.len);

        if (sizes->traces) {
            traces = ngx_cpymem(traces, item->trace.data, item->trace.len);
        }

        lengths = ngx_queues_base_decimal_print(lengths, item->payload.len);

        if (segment->payload.len == 0) {
            payloads = ngx_cpymem(payloads, item->payload.data,
                                  item->payload.len);
        }
    }

    segment->text.len = payloads - segment->text.data;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_log_push_hashes(ngx_queues_store_log_work_t *work,
    ngx_uint_t i, ngx_uint_t n, ngx_str_t *hashes)
{
    u_char                       *p;
    ngx_queues_store_log_item_t  *item;

    hashes->len = n * NGX_QUEUES_BASE_FINGERPRINT;

    hashes->data = ngx_pnalloc(work->scratch, hashes->len);
    if (hashes->data == NULL) {
        return NGX_ERROR;
    }

    for (p = hashes->data; n; n--, i = item->next) {
        item = &work->push.items[i];

        if (ngx_queues_base_fingerprint(p, &item->lane, &item->id) != NGX_OK) {
            return NGX_ERROR;
        }

        p += NGX_QUEUES_BASE_FINGERPRINT;
    }

    return NGX_OK;
}


static size_t
ngx_queues_store_log_push_digits(size_t n)
{
    size_t  digits;

    for (digits = 1; n >= 10; n /= 10) {
        digits++;
    }

    return digits;
}


/* of as many items as make a segment, from i on; returns their number, or 0 */

static ngx_uint_t
ngx_queues_store_log_push_chunk(ngx_queues_store_log_work_t *work,
    ngx_uint_t i, ngx_queues_log_segment_t *segment)
{
    size_t                         size;
    ngx_uint_t                     k;
    ngx_queues_store_log_item_t   *item;
    ngx_queues_store_log_sizes_t   sizes;

    size = 0;

    ngx_memzero(&sizes, sizeof(ngx_queues_store_log_sizes_t));

    for (k = i; k != NGX_QUEUES_STORE_LOG_NONE; k = item->next) {
        item = &work->push.items[k];
        size += ngx_queues_store_log_item_size(item);

        if (sizes.n == NGX_QUEUES_STORE_LOG_CHUNK
            || (sizes.n && size > NGX_QUEUES_STORE_LOG_CHUNK_BYTES))
        {
            break;
        }

        sizes.n++;
        sizes.ids += item->id.len + 1;
        sizes.traces += item->trace.len;
        sizes.payloads += item->payload.len;
        sizes.lengths += ngx_queues_store_log_push_digits(item->payload.len)
                         + 1;
    }

    /* between each two there is a byte */

    sizes.ids--;
    sizes.lengths--;
    sizes.traces += sizes.traces ? sizes.n - 1 : 0;

    if (ngx_queues_store_log_push_hashes(work, i, sizes.n, &segment->hashes)
        != NGX_OK
        || ngx_queues_store_log_push_segment(work, i, &sizes, segment)
           != NGX_OK)
    {
        return 0;
    }

    return sizes.n;
}


/*
 * With the flags, if there is more than one id, the lowest one and the highest
 * one; of ids that rise, of each segment.
 */

static ngx_int_t
ngx_queues_store_log_push_set(ngx_queues_store_log_work_t *work,
    ngx_queues_store_log_set_t *set, ngx_queues_log_append_t *row)
{
    u_char                        *p;
    ngx_uint_t                     i, n, flags, last;
    ngx_queues_log_segment_t      *segments;
    ngx_queues_store_log_item_t   *items;
    ngx_queues_store_log_range_t   range;

    items = work->push.items;
    items[set->last].next = NGX_QUEUES_STORE_LOG_NONE;

    flags = ngx_queues_store_log_range(&work->push, set, &range);

    p = ngx_pnalloc(work->scratch, 1 + range.room);
    segments = ngx_palloc(work->scratch, set->n * sizeof(*segments));

    if (p == NULL || segments == NULL) {
        return NGX_ERROR;
    }

    row->log = set->queue + 1;
    row->partition_name = items[set->first].lane;
    row->count = set->n;
    row->flags.data = p;
    row->segments = (ngx_queues_list_t) { segments, 0 };

    *p++ = (u_char) ('0' + flags);

    if (set->n > 1 && !(flags & NGX_QUEUES_STORE_LOG_RISING)) {
        p = ngx_queues_store_log_range_print(p, range.low, range.high);
    }

    for (i = set->first; i != NGX_QUEUES_STORE_LOG_NONE; /* void */ ) {
        n = ngx_queues_store_log_push_chunk(work, i,
                                            &segments[row->segments.nelts++]);

        if (n == 0) {
            return NGX_ERROR;
        }

        range.low = &items[i].id;

        for (last = i; n; n--) {
            last = i;
            i = items[i].next;
        }

        if (flags & NGX_QUEUES_STORE_LOG_RISING) {
            p = ngx_queues_store_log_range_print(p, range.low,
                                                 &items[last].id);
        }
    }

    row->flags.len = p - row->flags.data;

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_log_push_args(ngx_queues_store_call_t *call,
    ngx_queues_store_log_push_t *push, ngx_queues_log_push_args_t *args)
{
    ngx_queues_store_log_work_t *work = call->context;

    ngx_uint_t                  i;
    ngx_queues_log_append_t    *rows;
    ngx_queues_log_identity_t  *logs;

    if (ngx_queues_store_log_push_plan(call, push) != NGX_OK) {
        return NGX_ERROR;
    }

    logs = ngx_palloc(work->scratch, work->nqueues * sizeof(*logs));
    rows = ngx_palloc(work->scratch, work->nlanes * sizeof(*rows));

    if (logs == NULL || rows == NULL) {
        return NGX_ERROR;
    }

    args->logs = (ngx_queues_list_t) { logs, work->nqueues };
    args->partitions = (ngx_queues_list_t) { rows, work->nlanes };

    for (i = 0; i < work->nqueues; i++) {
        logs[i].name = push->items[work->queues[i]].queue;

        if (ngx_queues_store_log_identify(&logs[i]) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    for (i = 0; i < work->nlanes; i++) {
        if (ngx_queues_store_log_push_set(work, &work->lanes[i], &rows[i])
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* "Q:l:ms:start", and " i:offset:ms" of duplicates in their order */

static ngx_int_t
ngx_queues_store_log_push_read_set(ngx_queues_store_log_item_t *items,
    ngx_queues_store_log_set_t *set, ngx_queues_redis_reply_t *elt)
{
    uint64_t                      ms, offset, k, number;
    ngx_str_t                     text, word;
    ngx_uint_t                    i;
    ngx_queues_store_lane_t       place;
    ngx_queues_store_log_item_t  *item;

    if (ngx_queues_store_string(elt, &text) != NGX_OK
        || ngx_queues_base_word(&text, ' ', &word) != NGX_OK
        || ngx_queues_store_log_lane(&word, &place) != NGX_OK
        || ngx_queues_store_number(&word, ':', &ms) != NGX_OK
        || ngx_queues_base_decimal_parse(&word, &offset) != NGX_OK)
    {
        return NGX_ERROR;
    }

    number = NGX_QUEUES_STORE_LOG_NONE;

    for (i = set->first, k = 0; k < set->n; i = items[i].next, k++) {
        item = &items[i];

        if (number == NGX_QUEUES_STORE_LOG_NONE && text.len) {
            if (ngx_queues_base_word(&text, ' ', &word) != NGX_OK
                || ngx_queues_store_number(&word, ':', &number) != NGX_OK
                || number >= set->n)
            {
                return NGX_ERROR;
            }
        }

        item->place = place;
        item->duplicate = (number == k);

        if (number != k) {
            item->offset = offset++;
            item->ms = ms;
            continue;
        }

        number = NGX_QUEUES_STORE_LOG_NONE;

        if (ngx_queues_store_number(&word, ':', &item->offset) != NGX_OK
            || ngx_queues_base_decimal_parse(&word, &item->ms) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    /* nothing is left, nor a duplicate that there is not */

    return number == NGX_QUEUES_STORE_LOG_NONE && text.len == 0 ? NGX_OK
                                                                : NGX_ERROR;
}


ngx_int_t
ngx_queues_store_log_push_read(ngx_queues_store_log_work_t *work,
    ngx_queues_redis_reply_t *elts)
{
    ngx_uint_t                    i, next;
    ngx_queues_store_log_item_t  *items, *first;

    items = work->push.items;

    for (i = 0; i < work->nlanes; i++) {
        if (ngx_queues_store_log_push_read_set(items, &work->lanes[i],
                                               &elts[i])
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    for (i = work->repeated; i != NGX_QUEUES_STORE_LOG_NONE; i = next) {
        next = items[i].next;
        first = &items[items[i].offset];

        items[i].place = first->place;
        items[i].offset = first->offset;
        items[i].ms = first->ms;
        items[i].duplicate = 1;
    }

    return NGX_OK;
}
