
/*
 * Dead letters, stored messages and traces, with the conventions of
 * ngx_queues_store_log_manage.h.
 */

#ifndef _NGX_QUEUES_STORE_LOG_INSPECT_H_INCLUDED_
#define _NGX_QUEUES_STORE_LOG_INSPECT_H_INCLUDED_


#include "ngx_queues_store_log_manage.h"


/* Arguments. */


typedef struct {
    uint64_t   log_id;
    uint64_t   partition;
    ngx_str_t  transaction_id;
    ngx_str_t  new_transaction_id;  /* of a retry */
    uint64_t   row;                 /* of one dead letter, or 0 */
} ngx_queues_log_message_ref_t;


typedef struct {
    ngx_queues_log_message_ref_t  message;
    ngx_str_t                     group;
    ngx_str_t                     type;
    ngx_str_t                     data;   /* JSON */
    ngx_str_t                     id;
    ngx_queues_list_t             names;  /* ngx_str_t */
} ngx_queues_log_new_trace_t;


/* where a count continues; empty at its start */
typedef struct {
    ngx_str_t  after;
    ngx_str_t  log_id;
    uint64_t   partition;
    uint64_t   offset;
} ngx_queues_log_count_position_t;


typedef struct {
    ngx_str_t                        name;
    ngx_str_t                        namespace;
    ngx_str_t                        task;
    uint64_t                         from;
    uint64_t                         to;    /* inclusive */
    uint64_t                         step;  /* ms */
    ngx_queues_log_count_position_t  position;
} ngx_queues_log_volume_query_t;


/* Replies. */


typedef struct {
    uint64_t    row;
    uint64_t    log_id;
    ngx_str_t   name;
    uint64_t    partition;
    ngx_str_t   partition_name;
    ngx_str_t   group;
    uint64_t    offset;
    uint64_t    created;
    uint64_t    failed;
    uint64_t    retries;
    ngx_uint_t  encrypted;
    ngx_str_t   transaction_id;
    ngx_str_t   producer;
    ngx_str_t   error;
    ngx_str_t   payload;
} ngx_queues_log_dead_letter_t;


typedef struct {
    uint64_t           total;
    ngx_queues_list_t  dead_letters;  /* ngx_queues_log_dead_letter_t */
} ngx_queues_log_dead_letters_t;


typedef struct {
    uint64_t    deleted;
    ngx_uint_t  more;
} ngx_queues_log_purged_t;


typedef struct {
    uint64_t  log_id;
    uint64_t  partition;
    uint64_t  created;
    uint64_t  offset;
} ngx_queues_log_retried_t;


/* a group's cursor in the partition of a message */
typedef struct {
    ngx_str_t  group;
    int64_t    committed;
    ngx_str_t  lease;
    int64_t    lease_deadline;
    int64_t    consumed;
} ngx_queues_log_consumer_t;


typedef struct {
    ngx_uint_t         stored;        /* 0: only a dead letter is left */
    uint64_t           offset;
    uint64_t           created;
    ngx_str_t          producer;
    ngx_uint_t         encrypted;
    ngx_str_t          payload;
    ngx_str_t          transaction_id;
    ngx_str_t          trace_id;
    ngx_str_t          name;
    ngx_str_t          partition_name;
    ngx_str_t          namespace;
    ngx_str_t          task;
    ngx_str_t          settings;      /* field "s" of the log's state */
    ngx_queues_list_t  dead_letters;  /* the oldest first */
    ngx_queues_list_t  consumers;     /* ngx_queues_log_consumer_t */
} ngx_queues_log_detail_t;


/* how far a message has been consumed */
typedef struct {
    ngx_uint_t  dead;            /* it has dead letters */
    ngx_uint_t  queue_mode;      /* queue mode is in use */
    int64_t     committed;       /* by queue mode */
    int64_t     lease_deadline;  /* of queue mode */
    uint64_t    groups;          /* other than queue mode */
    uint64_t    passed;          /* groups that have consumed it */
    uint64_t    checked;         /* groups that were inspected */
    uint64_t    leased;          /* groups that hold it */
    uint64_t    leased_until;    /* the last deadline of their leases */
} ngx_queues_log_state_t;


typedef struct {
    uint64_t                log_id;
    ngx_str_t               name;
    uint64_t                partition;
    ngx_str_t               partition_name;
    uint64_t                offset;
    uint64_t                created;
    ngx_str_t               producer;
    ngx_uint_t              encrypted;
    ngx_str_t               transaction_id;
    ngx_str_t               trace_id;
    ngx_str_t               payload;
    ngx_str_t               namespace;
    ngx_str_t               task;
    ngx_queues_log_state_t  state;
} ngx_queues_log_entry_t;


typedef struct {
    uint64_t           next_offset;
    ngx_uint_t         has_more;
    ngx_uint_t         truncated;  /* some messages are on no page */
    ngx_queues_list_t  messages;   /* ngx_queues_log_entry_t */
} ngx_queues_log_entries_t;


typedef struct {
    uint64_t  start;
    uint64_t  messages;
} ngx_queues_log_interval_t;


typedef struct {
    ngx_uint_t                       more;
    ngx_queues_log_count_position_t  position;
    ngx_queues_list_t                intervals;  /* ngx_queues_log_interval_t */
} ngx_queues_log_volume_t;


typedef struct {
    ngx_str_t          id;
    ngx_str_t          type;
    ngx_str_t          data;
    ngx_str_t          group;
    uint64_t           created;
    ngx_queues_list_t  names;  /* ngx_str_t */
} ngx_queues_log_trace_t;


typedef struct {
    ngx_queues_list_t  traces;  /* ngx_queues_log_trace_t */
} ngx_queues_log_traces_t;


/* a trace that was found by name, with its message */
typedef struct {
    ngx_queues_log_trace_t  trace;
    ngx_str_t               transaction_id;
    uint64_t                log_id;
    uint64_t                partition;
    ngx_str_t               name;
    ngx_str_t               partition_name;
    ngx_uint_t              encrypted;
    ngx_str_t               payload;  /* empty: no longer stored */
} ngx_queues_log_match_t;


typedef struct {
    uint64_t           total;
    ngx_queues_list_t  traces;  /* ngx_queues_log_match_t */
} ngx_queues_log_matches_t;


/* the use of one trace name */
typedef struct {
    ngx_str_t  name;
    uint64_t   traces;
    uint64_t   messages;
    uint64_t   last_used;
} ngx_queues_log_tag_t;


typedef struct {
    uint64_t           total;
    ngx_queues_list_t  names;  /* ngx_queues_log_tag_t */
} ngx_queues_log_tags_t;


#pragma GCC visibility push(hidden)


ngx_queues_store_declare(ngx_queues_store_log_dead, ngx_queues_log_filter_t);
ngx_queues_store_declare(ngx_queues_store_log_purge_dead,
    ngx_queues_log_filter_t);
ngx_queues_store_declare(ngx_queues_store_log_delete_dead,
    ngx_queues_log_message_ref_t);
ngx_queues_store_declare(ngx_queues_store_log_retry_dead,
    ngx_queues_log_message_ref_t);
ngx_queues_store_declare(ngx_queues_store_log_message,
    ngx_queues_log_message_ref_t);
ngx_queues_store_declare(ngx_queues_store_log_messages,
    ngx_queues_log_filter_t);
ngx_queues_store_declare(ngx_queues_store_log_volume,
    ngx_queues_log_volume_query_t);
ngx_queues_store_declare(ngx_queues_store_log_trace,
    ngx_queues_log_new_trace_t);
ngx_queues_store_declare(ngx_queues_store_log_traces,
    ngx_queues_log_message_ref_t);
ngx_queues_store_declare(ngx_queues_store_log_traces_named,
    ngx_queues_log_filter_t);
ngx_queues_store_declare(ngx_queues_store_log_trace_names,
    ngx_queues_log_filter_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_LOG_INSPECT_H_INCLUDED_ */
