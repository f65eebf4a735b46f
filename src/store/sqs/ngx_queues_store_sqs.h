
/*
 * Store operations that the SQS API needs in addition to those of
 * ngx_queues_store_queue.h, with the same conventions.  Any that takes a ref
 * can end with NO_QUEUE.  See docs/internals/sqs.md.
 */

#ifndef _NGX_QUEUES_STORE_SQS_H_INCLUDED_
#define _NGX_QUEUES_STORE_SQS_H_INCLUDED_


#include "../queue/ngx_queues_store_queue.h"


#define NGX_QUEUES_STORE_ATTRIBUTES_MAX   16
#define NGX_QUEUES_STORE_TAGS_MAX         50
#define NGX_QUEUES_STORE_TASKS_MAX        10

/* values of ok[] in ngx_queues_store_acked_t */
#define NGX_QUEUES_STORE_RECEIPT_STALE    0
#define NGX_QUEUES_STORE_RECEIPT_OK       1
#define NGX_QUEUES_STORE_RECEIPT_FOREIGN  2    /* of another queue */
#define NGX_QUEUES_STORE_RECEIPT_EXPIRED  3    /* a FIFO delete came too late */


/*
 * Names and values are opaque bytes, except for two attributes: "Policy" is a
 * JSON object, and "DeduplicationScope" = "messageGroup" takes effect.  Writing
 * an attribute with an empty value removes it.
 */
typedef struct {
    ngx_queues_list_t             attributes;    /* ngx_keyval_t */
    ngx_queues_list_t             tags;          /* ngx_keyval_t */
} ngx_queues_store_metadata_t;


/* the reply of get and count */
typedef struct {
    ngx_queues_store_counted_t    counted;       /* of get: only the queue */
    uint64_t                      length;        /* of "counted", in elements */
    ngx_str_t                     dead_letter_name;      /* empty: none */
    ngx_queues_store_metadata_t   metadata;
} ngx_queues_store_sqs_queue_t;


typedef struct {
    ngx_queues_store_metadata_t   metadata;
    ngx_queues_store_update_t     update;
} ngx_queues_store_sqs_update_t;


typedef struct {
    ngx_queues_store_metadata_t   metadata;
    ngx_str_t                     ref;
} ngx_queues_store_sqs_tag_t;


typedef struct {
    ngx_str_t                     ref;
    ngx_queues_list_t             keys;          /* ngx_str_t */
} ngx_queues_store_sqs_untag_t;


typedef struct {
    ngx_str_t     ref;
    ngx_str_t     label;
    ngx_str_t     statement;             /* a JSON object; "Sid" is the label */
    ngx_str_t     policy_id;             /* the "Id" of a new policy, as JSON
                                            string content */
} ngx_queues_store_sqs_permission_t;


typedef struct {
    ngx_str_t     ref;
    ngx_str_t     destination;           /* to start: a ref, or empty */
    int64_t       rate;                  /* to start */
    ngx_str_t     id;                    /* a UUID */
} ngx_queues_store_sqs_move_t;


typedef struct {
    ngx_str_t     id;
    ngx_str_t     status;                /* RUNNING, COMPLETED, CANCELLED, or
                                            FAILED: the destination is gone */
    ngx_str_t     destination;           /* queue name; empty: the sources */
    uint64_t      rate;                  /* per second; 0: unlimited */
    uint64_t      moved;
    uint64_t      total;
    uint64_t      started;               /* ms */
} ngx_queues_store_task_t;


/* the reply of the calls on move tasks */
typedef struct {
    ngx_queues_list_t             tasks;         /* newest first */
} ngx_queues_store_tasks_t;


#pragma GCC visibility push(hidden)


/* queue_create and queue_update, atomically with metadata */
ngx_int_t ngx_queues_store_sqs_create(ngx_str_t *root,
    ngx_queues_store_queue_t *queue, ngx_queues_store_metadata_t *metadata,
    ngx_queues_store_done_pt done, void *data);
ngx_queues_store_declare(ngx_queues_store_sqs_update,
                         ngx_queues_store_sqs_update_t);

/* queue_get and queue_count of a ref, with metadata */
ngx_queues_store_declare(ngx_queues_store_sqs_get, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_sqs_count, ngx_str_t);

/* Each takes up to 50 tags.  LIMIT if the queue would have more than that. */
ngx_queues_store_declare(ngx_queues_store_sqs_tag, ngx_queues_store_sqs_tag_t);
ngx_queues_store_declare(ngx_queues_store_sqs_untag,
                         ngx_queues_store_sqs_untag_t);

/*
 * Adds a statement to "Policy".  If the statement is empty, removes the one
 * with that label.  LIMIT if the label is repeated or unknown, or if the policy
 * would exceed 8 KiB.
 */
ngx_queues_store_declare(ngx_queues_store_sqs_permission,
                         ngx_queues_store_sqs_permission_t);

/* queue_purge that also drops the deduplication windows */
ngx_queues_store_declare(ngx_queues_store_sqs_purge, ngx_str_t);

/*
 * ack and visibility of 0 to 10 receipts, limited to the queue that ref names.
 * ref is "n" + name.  The reply has a NGX_QUEUES_STORE_RECEIPT_* for each.
 * On a standard queue, receipts of earlier deliveries can also succeed.
 */
ngx_int_t ngx_queues_store_sqs_ack(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_receipt_t *receipts, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data);
ngx_int_t ngx_queues_store_sqs_visibility(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_receipt_t *receipts, ngx_uint_t n,
    ngx_queues_store_done_pt done, void *data);

/*
 * receive with a ReceiveRequestAttemptId, which may be empty.  If there is one,
 * do not undo FIFO messages or pass them to another request: a retry may
 * already hold them.
 */
ngx_int_t ngx_queues_store_sqs_receive(ngx_str_t *root, ngx_str_t *ref,
    ngx_queues_store_receive_t *receive, ngx_str_t *attempt,
    ngx_queues_store_done_pt done, void *data);

/*
 * NO_DESTINATION, DESTINATION_KIND, DESTINATION_SELF; LIMIT if the source is
 * not a dead-letter queue or has a running task.
 */
ngx_queues_store_declare(ngx_queues_store_sqs_move_start,
                         ngx_queues_store_sqs_move_t);

/* The reply has no task if none with this id is running. */
ngx_queues_store_declare(ngx_queues_store_sqs_move_cancel,
                         ngx_queues_store_sqs_move_t);
ngx_queues_store_declare(ngx_queues_store_sqs_move_list, ngx_str_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SQS_H_INCLUDED_ */
