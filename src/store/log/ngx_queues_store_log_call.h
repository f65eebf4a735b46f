
/*
 * What the calls of the log engine share.  For src/store only.
 */

#ifndef _NGX_QUEUES_STORE_LOG_CALL_H_INCLUDED_
#define _NGX_QUEUES_STORE_LOG_CALL_H_INCLUDED_


#include "ngx_queues_store_log.h"
#include "../core/ngx_queues_store_call.h"
#include "../../base/message/ngx_queues_base_lane.h"


#define NGX_QUEUES_STORE_LOG_NONE         ((ngx_uint_t) -1)

/* a segment is read as a whole, also for one message of it */
#define NGX_QUEUES_STORE_LOG_CHUNK        64
#define NGX_QUEUES_STORE_LOG_CHUNK_BYTES  16384


/* flags of what is pushed into a partition */
#define NGX_QUEUES_STORE_LOG_SEALED       1
#define NGX_QUEUES_STORE_LOG_MADE         2
#define NGX_QUEUES_STORE_LOG_RISING       4

/* of so many ids, if they rise, only the range is put into the index of ids */
#define NGX_QUEUES_STORE_LOG_RUN          8


/* items of one partition, or acks of one partition, group and lease */
typedef struct {
    ngx_uint_t                    first;    /* item, which has the next one */
    ngx_uint_t                    last;
    ngx_uint_t                    n;
    ngx_uint_t                    queue;    /* a number among queues */
} ngx_queues_store_log_set_t;


/* of the ids of a partition, and how much room they take twice */
typedef struct {
    ngx_str_t                    *low;
    ngx_str_t                    *high;
    size_t                        room;
} ngx_queues_store_log_range_t;


/* the context of a push, ack or transaction: what the reply is read with */
typedef struct {
    ngx_pool_t                   *scratch;  /* until the call is started */

    ngx_queues_store_log_push_t   push;
    ngx_queues_store_log_set_t   *lanes;
    ngx_uint_t                    nlanes;
    ngx_uint_t                   *queues;   /* the first item of each */
    ngx_uint_t                    nqueues;
    ngx_uint_t                    repeated; /* the first item whose id another
                                               one of its partition has */

    ngx_queues_store_log_ack_t   *acks;
    ngx_queues_store_log_set_t   *sets;
    ngx_uint_t                    nsets;
} ngx_queues_store_log_work_t;


/*
 * A table groups items by up to three texts, one at a time.  The numbers of one
 * level are the parents of the next.
 */
#define NGX_QUEUES_STORE_LOG_LEVELS       3

typedef struct {
    ngx_str_t                    *text;     /* NULL: free */
    uint32_t                      scope;    /* level and parent */
    uint32_t                      number;
} ngx_queues_store_log_slot_t;


typedef struct {
    ngx_queues_store_log_slot_t  *slots;
    uint32_t                      mask;
} ngx_queues_store_log_table_t;


/* the arguments of a push */
typedef struct {
    ngx_queues_list_t             logs;
    ngx_queues_list_t             partitions;
} ngx_queues_log_push_args_t;


/* the acks of one set, as arguments */
typedef struct {
    ngx_str_t                     group;    /* sent only by a transaction */
    uint64_t                      log_id;
    uint64_t                      partition;
    ngx_str_t                     lease;
    uint64_t                      count;
    ngx_str_t                     statuses; /* a letter each */
    ngx_queues_list_t             errors;
    ngx_queues_list_t             transaction_ids;
} ngx_queues_log_acks_t;


/* of its texts, with what is between them */

static ngx_inline size_t
ngx_queues_store_log_item_size(ngx_queues_store_log_item_t *item)
{
    return item->id.len + 1 + item->trace.len + 1 + item->payload.len;
}


/* the caller links the last item to it */

static ngx_inline void
ngx_queues_store_log_append(ngx_queues_store_log_set_t *set, ngx_uint_t i)
{
    if (set->n++ == 0) {
        set->first = i;
    }

    set->last = i;
}


#pragma GCC visibility push(hidden)


extern const ngx_queues_column_t  ngx_queues_log_push_columns[];
extern const ngx_queues_column_t  ngx_queues_log_acks_columns[];


/* Makes an empty table for n items. */
ngx_int_t ngx_queues_store_log_table_init(ngx_queues_store_log_table_t *table,
    ngx_pool_t *pool, ngx_uint_t n);

/*
 * Returns the number of an equal text with the same level and parent.  If there
 * is none, adds this text, without copying it, and returns the given number.
 */
ngx_uint_t ngx_queues_store_log_table_add(ngx_queues_store_log_table_t *table,
    ngx_uint_t level, ngx_uint_t parent, ngx_str_t *text, ngx_uint_t number);

/*
 * A push: its items are grouped into sets, which become the arguments.  The
 * reply has an element per set.
 */
ngx_int_t ngx_queues_store_log_push_plan(ngx_queues_store_call_t *call,
    ngx_queues_store_log_push_t *push);
ngx_int_t ngx_queues_store_log_push_args(ngx_queues_store_call_t *call,
    ngx_queues_store_log_push_t *push, ngx_queues_log_push_args_t *args);
ngx_int_t ngx_queues_store_log_push_read(ngx_queues_store_log_work_t *work,
    ngx_queues_redis_reply_t *elts);

/* Looks at the ids of a set.  Returns its flags. */
ngx_uint_t ngx_queues_store_log_range(ngx_queues_store_log_push_t *push,
    ngx_queues_store_log_set_t *set, ngx_queues_store_log_range_t *range);
u_char *ngx_queues_store_log_range_print(u_char *p, ngx_str_t *low,
    ngx_str_t *high);

/* The same for acks.  The rows are ngx_queues_log_acks_t. */
ngx_int_t ngx_queues_store_log_ack_args(ngx_queues_store_call_t *call,
    ngx_queues_store_log_ack_t *acks, ngx_uint_t n, ngx_queues_list_t *sets);
ngx_int_t ngx_queues_store_log_ack_read(ngx_queues_store_log_work_t *work,
    ngx_queues_redis_reply_t *elts);

/* Which of them a bundle has failed of: its verdict is set. */
ngx_int_t ngx_queues_store_log_ack_refused(ngx_queues_store_log_work_t *work,
    ngx_str_t *text, ngx_uint_t *index);

/* "Q:l", taken off text. */
ngx_int_t ngx_queues_store_log_lane(ngx_str_t *text,
    ngx_queues_store_lane_t *lane);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_LOG_CALL_H_INCLUDED_ */
