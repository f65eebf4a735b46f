
/*
 * The Redis functions of Pub/Sub: see docs/internals/pubsub.md.  Names are
 * resource ids without a project.  A "config" is the resource's fields as a
 * JSON object without its braces.
 */

#ifndef _NGX_QUEUES_STORE_PUBSUB_H_INCLUDED_
#define _NGX_QUEUES_STORE_PUBSUB_H_INCLUDED_


#include "../queue/ngx_queues_store_queue.h"


/* messages in one publish, pull or ack */
#define NGX_QUEUES_STORE_PUBSUB_MAX     1000

/* digits of a messageId after its timestamp, and the longest messageId */
#define NGX_QUEUES_STORE_PUBSUB_DIGITS  6
#define NGX_QUEUES_STORE_PUBSUB_ID_MAX                                        \
    (NGX_QUEUES_BASE_DECIMAL_MAX + NGX_QUEUES_STORE_PUBSUB_DIGITS)

/* the pulls of a stream have consecutive tokens, and so the same tag */
#define ngx_queues_store_stream_tag(token)  ((token) >> 20)


/* Lists are sorted by name. */

typedef struct {
    ngx_str_t                 topic;         /* topic_subs, topic_snaps */
    ngx_str_t                 after;         /* empty: the first page */
    uint64_t                  limit;
} ngx_queues_pubsub_list_args_t;

typedef struct {
    ngx_uint_t                more;
    ngx_queues_list_t         rows;
} ngx_queues_pubsub_page_t;


/*
 * Each resource has one struct for arguments and replies.  An update passes
 * the version that was read, and fails with CHANGED if that is outdated.
 */

typedef struct {
    ngx_str_t                 id;
    uint64_t                  version;
    ngx_str_t                 name;
    ngx_str_t                 config;
    int64_t                   retention;     /* seconds, 0: none */
} ngx_queues_store_topic_t;


typedef struct {
    ngx_str_t                 id;
    uint64_t                  version;       /* 0: repeat snap_create */
    ngx_str_t                 name;
    ngx_str_t                 config;

    ngx_str_t                 subscription;  /* snap_create */
    uint64_t                  max_ordered;   /* snap_create: messages */

    /* replies only */
    ngx_str_t                 topic;         /* empty: it was deleted */
    uint64_t                  expires;       /* ms */
} ngx_queues_store_snap_t;


typedef struct {
    unsigned                  ordered:1;     /* never in sub_update */
    unsigned                  exactly_once:1;
    unsigned                  retains_acked:1;
    unsigned                  dead_letters:1;  /* replies only */
} ngx_queues_store_sub_flags_t;

typedef ngx_queues_store_sub_flags_t  ngx_queues_SUB_FLAGS_t;


typedef struct {
    ngx_str_t                 id;            /* of its queue */
    uint64_t                  version;
    ngx_str_t                 name;
    ngx_str_t                 topic;         /* empty: it was deleted */
    ngx_str_t                 config;

    int64_t                   ack_deadline;  /* seconds */
    int64_t                   retention;     /* seconds */
    int64_t                   max_attempts;  /* -1: no limit */
    ngx_str_t                 dead_letter;   /* a topic; "-": drop messages */
    int64_t                   min_backoff;   /* ms, -1: no retry policy */
    int64_t                   max_backoff;
    ngx_queues_store_sub_flags_t  flags;
    ngx_str_t                 filter;        /* see ngx_queues_base_filter.h */
    int64_t                   ttl;           /* seconds, 0: never expires */
    ngx_str_t                 push_id;       /* used if pushes begin now */
    ngx_str_t                 url;           /* empty: pull */
    ngx_str_t                 push_options;

    /* replies only */
    ngx_uint_t                detached;
    uint64_t                  topic_retention;  /* seconds, 0: none */
    ngx_uint_t                is_push;
} ngx_queues_store_sub_t;


typedef struct {
    ngx_str_t                 name;
    ngx_str_t                 kind;          /* "t" or "s" */
    ngx_str_t                 target;        /* a time in ms, or a snapshot */
} ngx_queues_store_seek_t;


/* what Redis needs to filter and order a message without parsing it */
typedef struct {
    size_t                    attributes;    /* offset, from 1; 0: none */
    size_t                    length;        /* of the attributes */
    ngx_str_t                 key;           /* JSON string content */
} ngx_queues_store_layout_t;

typedef struct {
    ngx_str_t                 body;          /* canonical JSON */
    ngx_queues_store_layout_t layout;
} ngx_queues_store_published_t;

typedef struct {
    ngx_uint_t                count;
    size_t                    size;
} ngx_queues_store_fanout_t;

typedef struct {
    ngx_str_t                 name;
    ngx_queues_list_t         messages;      /* ngx_queues_store_published_t */
    ngx_queues_store_fanout_t max_fanout;
} ngx_queues_store_publish_t;


typedef struct {
    ngx_str_t                 name;
    int64_t                   max;
    int64_t                   wait;          /* seconds */
    uint64_t                  token;
    int64_t                   bytes;         /* stop after these; 0: default */

    /* streams only; a deadline of 0 means another kind of pull */
    int64_t                   deadline;      /* seconds */
    uint64_t                  owner;         /* of the tag's mailbox */
} ngx_queues_store_pull_t;

typedef struct {
    ngx_queues_store_received_t   received;  /* must be first */
    ngx_queues_store_sub_flags_t  flags;
} ngx_queues_store_pulled_t;


/* the arguments of sub_ack, sub_modify and sub_leases */
typedef struct {
    ngx_str_t                 name;
    int64_t                   deadline;      /* seconds; -1 for sub_ack */
    ngx_queues_list_t         receipts;      /* ngx_queues_store_receipt_t */
    uint64_t                  tag;           /* sub_leases */
    uint64_t                  owner;
} ngx_queues_store_sub_receipts_t;

typedef struct {
    ngx_queues_store_sub_flags_t  flags;
    ngx_str_t                 outcomes;      /* per receipt: "1" for success,
                                                "u" for out of order */
} ngx_queues_store_sub_settled_t;


typedef enum {
    NGX_QUEUES_STORE_MAILBOX_KEPT = 0,
    NGX_QUEUES_STORE_MAILBOX_CREATED,
    NGX_QUEUES_STORE_MAILBOX_TAKEN
} ngx_queues_store_mailbox_e;

typedef struct {
    ngx_str_t                 leased;        /* "1" or "0" per message */
    uint64_t                  expires_in;    /* ms, of the first lease */
} ngx_queues_store_lease_group_t;

typedef struct {
    uint64_t                  token;
    uint64_t                  count;
} ngx_queues_store_lease_report_t;

typedef struct {
    uint64_t                  mailbox;
    ngx_queues_list_t         groups;
    ngx_queues_list_t         reports;
} ngx_queues_store_sub_leases_t;


#pragma GCC visibility push(hidden)


extern const ngx_queues_codec_t  ngx_queues_codec_SUB_FLAGS;

/* These are for ngx_queues_store_invoke_create(). */
extern const ngx_queues_function_t  ngx_queues_store_topic_create_function,
    ngx_queues_store_sub_create_function, ngx_queues_store_sub_exists_function;

ngx_queues_store_declare(ngx_queues_store_topic_get, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_topic_update,
    ngx_queues_store_topic_t);
ngx_queues_store_declare(ngx_queues_store_topic_delete, ngx_str_t);

ngx_queues_store_declare(ngx_queues_store_sub_get, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_sub_count, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_sub_update, ngx_queues_store_sub_t);
ngx_queues_store_declare(ngx_queues_store_sub_delete, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_sub_detach, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_sub_seek, ngx_queues_store_seek_t);
ngx_queues_store_declare(ngx_queues_store_sub_leases,
    ngx_queues_store_sub_receipts_t);

ngx_queues_store_declare(ngx_queues_store_snap_create, ngx_queues_store_snap_t);
ngx_queues_store_declare(ngx_queues_store_snap_get, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_snap_update, ngx_queues_store_snap_t);
ngx_queues_store_declare(ngx_queues_store_snap_delete, ngx_str_t);

/* These return a page.  The rows of topic_subs and topic_snaps are names. */
extern const ngx_queues_function_t  ngx_queues_store_topic_list_function,
    ngx_queues_store_topic_subs_function, ngx_queues_store_topic_snaps_function,
    ngx_queues_store_sub_list_function, ngx_queues_store_snap_list_function,
    ngx_queues_store_sub_count_list_function;


/* The reply is the first message's ngx_queues_base_spot_t. */
ngx_int_t ngx_queues_store_topic_publish(ngx_str_t *root,
    const ngx_queues_store_publish_t *args, ngx_queues_store_done_pt done,
    void *data);

/*
 * Writes the messageId of the n-th message, from 0, after one that has that
 * spot, at most NGX_QUEUES_STORE_PUBSUB_ID_MAX bytes, and returns the end.
 */
u_char *ngx_queues_store_pubsub_id(u_char *p, ngx_queues_base_spot_t *spot,
    ngx_uint_t n);

/*
 * Leases messages.  A messageId is made from message->origin.spot.  Messages
 * that arrive after a timeout are released here.
 */
ngx_int_t ngx_queues_store_sub_pull(ngx_str_t *root,
    ngx_queues_store_pull_t *pull, ngx_queues_store_done_pt done, void *data);

/* Gives a stream a random first token and owner. */
ngx_int_t ngx_queues_store_stream_init(ngx_queues_store_pull_t *pull);

/*
 * Calls sub_ack, or sub_modify if there is a deadline.  FOREIGN: a receipt
 * belongs to another subscription, and nothing was changed.
 */
ngx_int_t ngx_queues_store_sub_settle(ngx_str_t *root,
    const ngx_queues_store_sub_receipts_t *args, ngx_queues_store_done_pt done,
    void *data);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_PUBSUB_H_INCLUDED_ */
