
/*
 * What all store operations share: one call of a function, from its arguments
 * to its typed result.  For src/store only.
 */

#ifndef _NGX_QUEUES_STORE_CALL_H_INCLUDED_
#define _NGX_QUEUES_STORE_CALL_H_INCLUDED_


#include "ngx_queues_store_function.h"
#include "../push/ngx_queues_store_push.h"
#include "../../base/text/ngx_queues_base_text.h"


/* "z" ms "-" seq, and the largest numbers of the arguments */
#define NGX_QUEUES_STORE_SPOT_MAX   (2 + 2 * NGX_QUEUES_BASE_DECIMAL_MAX)

/* key and hash of a create that may come again, in hex */
#define NGX_QUEUES_STORE_ONCE_MAX   (4 * NGX_QUEUES_STORE_HASH_SIZE)

/* of tokens: bytes, and all their bits */
#define NGX_QUEUES_STORE_TOKEN_SIZE  5
#define NGX_QUEUES_STORE_TOKEN_MASK  (((uint64_t) 1 << 40) - 1)

/* arguments of all that may claim, to begin with */
#define NGX_QUEUES_STORE_CLAIM_ARGS  5


/* what is to be done after a call */
typedef enum {
    NGX_QUEUES_STORE_WRITES = 0,         /* looks after what it made due */
    NGX_QUEUES_STORE_READS,              /* nothing */
    NGX_QUEUES_STORE_TELLS               /* tells of subscriptions as well */
} ngx_queues_store_kind_e;

/* what becomes of the last arguments of merged calls */
typedef enum {
    NGX_QUEUES_STORE_NO_MERGE = 0,
    NGX_QUEUES_STORE_MERGE_WORDS,        /* one argument, with spaces */
    NGX_QUEUES_STORE_MERGE_ARGS          /* an argument each */
} ngx_queues_store_merge_e;

/* the progress of merged calls through the reply that they share */
typedef struct {
    ngx_uint_t                   taken;       /* messages or bytes */
    ngx_queues_store_result_t    result;      /* of the whole reply */
} ngx_queues_store_shared_t;

/* a result that nobody waits for any more */
typedef void (*ngx_queues_store_late_pt)(ngx_queues_store_call_t *call,
    ngx_queues_store_result_t *result);

struct ngx_queues_store_call_s {
    const ngx_queues_function_t *function;
    void                        *context;

    /* a coalesced call: how many messages it can store, return or remove */
    ngx_uint_t                   coalesce;
    ngx_uint_t                   messages;

    ngx_queues_redis_done_pt     raw;         /* replaces parse and done */
    ngx_queues_store_parse_pt    parse;
    ngx_queues_store_done_pt     done;
    void                        *data;

    /* send: enough replicas have to have it */
    ngx_uint_t                   durable;     /* unsigned  durable:1; */

    /* receive, claims: what is needed to give late messages back */
    ngx_queues_store_late_pt     late;
    ngx_str_t                    root;
    uint64_t                     token;       /* further claims have those
                                                 that follow it */
    u_char                       id[NGX_QUEUES_BASE_SHORT_LEN];

    /* result->active is told to all workers before done is called */
    ngx_uint_t                   tells;       /* unsigned  tells:1; */

    ngx_uint_t                   claims;      /* settle, done: how many there
                                                 are with it */

    ngx_uint_t                   nreceipts;   /* ack, visibility ... */

    ngx_pool_t                  *pool;        /* freed with the call, or NULL */

    const char                  *shape;       /* of the reply's rows */

    ngx_uint_t                   reads;       /* unsigned  reads:1; */
    ngx_uint_t                   answered;    /* unsigned  answered:1; */

    /* the reply belongs to a batch of calls, which frees it */
    ngx_uint_t                   shares_reply;

    /*
     * Coalesced calls that allow it become one request if they differ only in
     * their last argument.  Their parser must then use "shared", if it is set.
     */
    ngx_queues_store_merge_e     merge;
    ngx_queues_store_shared_t   *shared;
};


#pragma GCC visibility push(hidden)


/* Allocates a call with a copy of root; NULL when out of memory. */
ngx_queues_store_call_t *ngx_queues_store_call_create(ngx_str_t *root,
    ngx_queues_store_parse_pt parse, ngx_queues_store_done_pt done,
    void *data);

/* Of one that was not started. */
void ngx_queues_store_call_free(ngx_queues_store_call_t *call);

/* Starts it, or frees it and returns NGX_ERROR. */
ngx_int_t ngx_queues_store_call_start(ngx_queues_store_call_t *call,
    const char *function, ngx_str_t *args, ngx_uint_t nargs);

/* Both, for a call of which nothing else is to be remembered. */
ngx_int_t ngx_queues_store_call(const char *function, ngx_str_t *root,
    ngx_str_t *args, ngx_uint_t nargs, ngx_queues_store_kind_e kind,
    ngx_queues_store_parse_pt parse, ngx_queues_store_done_pt done,
    void *data);

/*
 * Like ngx_queues_store_call_start(), but concurrent calls share one command.
 * function is a string literal that functions.lua marks coalesced; messages is
 * how many the call can store, return or remove.  Not for calls with "tells".
 */
ngx_int_t ngx_queues_store_call_coalesce(ngx_queues_store_call_t *call,
    const char *function, ngx_str_t *args, ngx_uint_t nargs,
    ngx_uint_t messages);

/*
 * Like ngx_queues_store_call_start(), for a function that creates a resource.
 * If Redis is full, the result is still EXISTS if the read-only function "get"
 * finds the resource.  Its argument is the prefix followed by the name.
 */
ngx_int_t ngx_queues_store_create_start(ngx_queues_store_call_t *call,
    const char *function, ngx_str_t *args, ngx_uint_t nargs, const char *get,
    const char *prefix, ngx_str_t *name);

/*
 * For background work that handles timeouts and errors itself: done is that of
 * src/redis.  Decoding returns the reply's struct, or logs and returns NULL.
 */
ngx_int_t ngx_queues_store_invoke_raw(const ngx_queues_function_t *function,
    ngx_str_t *root, const void *args, ngx_queues_redis_done_pt done,
    void *data);
void *ngx_queues_store_decode_raw(const ngx_queues_function_t *function,
    ngx_queues_redis_reply_t *reply);

/* The ngx_queues_redis_done_pt of a call. */
void ngx_queues_store_call_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);

/* The end of a call that was executed: done, and its memory. */
void ngx_queues_store_call_end(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);

/*
 * Tells all workers how many subscriptions of the root are active, again and
 * again for a while where that fails.  call, whose reply has said so, ends as
 * soon as it is told or has failed once; NULL: nobody waits for it.  NGX_ERROR
 * when out of memory: then call is as before.
 */
ngx_int_t ngx_queues_store_tell(ngx_str_t *root, int64_t active,
    ngx_queues_store_call_t *call, ngx_queues_redis_reply_t *reply,
    ngx_queues_store_result_t *result);

/* A call that may claim, with a token then; NULL when out of memory. */
ngx_queues_store_call_t *ngx_queues_store_delivery_create(ngx_str_t *root,
    ngx_str_t *id, ngx_queues_store_claim_t *claim, ngx_uint_t nclaims,
    ngx_queues_store_parse_pt parse, ngx_queues_store_done_pt done,
    void *data);

/* Its arguments K worker fence ver token; without a claim K, and empty ones */
u_char *ngx_queues_store_claim_args(ngx_str_t *args, u_char *p, ngx_str_t *id,
    ngx_queues_store_claim_t *claim, uint64_t token);

/* ids, separated by blanks */
u_char *ngx_queues_store_spots_arg(ngx_str_t *arg, u_char *p,
    ngx_queues_base_spot_t *spots, ngx_uint_t n);

/* What a claim answers, from an element of the reply to its end. */
ngx_int_t ngx_queues_store_claimed(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_uint_t from,
    ngx_queues_store_result_t *result);

/* Starts a call of NGX_QUEUES_STORE_PUSH_ROOT. */
ngx_int_t ngx_queues_store_push_call(const char *function, ngx_str_t *args,
    ngx_uint_t nargs, ngx_queues_store_parse_pt parse,
    ngx_queues_store_done_pt done, void *data);

/* Fills result from an error of Report.fail(); NGX_DECLINED for others. */
ngx_int_t ngx_queues_store_failure(ngx_str_t *root, ngx_str_t *text,
    ngx_queues_store_result_t *result);

/* Logs, counts and removes what Report.damage() added; reply may be NULL. */
void ngx_queues_store_damage(ngx_str_t *root, ngx_queues_redis_reply_t *reply);

/* A token of 40 random bits. */
ngx_int_t ngx_queues_store_token(uint64_t *token);

/* Arguments: the text is written to p, which has room; returns its end. */
u_char *ngx_queues_store_number_arg(ngx_str_t *arg, u_char *p, int64_t n);
u_char *ngx_queues_store_short_arg(ngx_str_t *arg, u_char *p, uint64_t id);
u_char *ngx_queues_store_spot_arg(ngx_str_t *arg, u_char *p,
    ngx_queues_base_spot_t *spot);

/* Likewise, two: key and hash. */
u_char *ngx_queues_store_once_args(ngx_str_t *args, u_char *p,
    ngx_queues_store_once_t *once);

/* Elements of a reply; NGX_ERROR if it is something else. */
ngx_int_t ngx_queues_store_integer(ngx_queues_redis_reply_t *elt, int64_t *n);
ngx_int_t ngx_queues_store_unsigned(ngx_queues_redis_reply_t *elt,
    uint64_t *n);
ngx_int_t ngx_queues_store_string(ngx_queues_redis_reply_t *elt,
    ngx_str_t *str);

/* a short id's text */
ngx_int_t ngx_queues_store_short(ngx_queues_redis_reply_t *elt,
    ngx_str_t *str);

ngx_int_t ngx_queues_store_place(ngx_queues_redis_reply_t *elts,
    ngx_queues_store_place_t *place);

/*
 * The same of the words of a string, which are taken off text: of
 * ngx_queues_base_word().
 */
ngx_int_t ngx_queues_store_number(ngx_str_t *text, u_char separator,
    uint64_t *n);
ngx_int_t ngx_queues_store_place_words(ngx_str_t *text, u_char separator,
    ngx_queues_store_place_t *place);

/* "ms-seq", of a delayed one with a "z" before it */
ngx_int_t ngx_queues_store_spot(ngx_str_t *word, ngx_queues_base_spot_t *spot);

/* A reply that is an integer of which nothing is wanted. */
ngx_int_t ngx_queues_store_integer_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);

/*
 * Rows, which become the result's values, of the call's shape: s a text, n a
 * number, N a number or an empty text, i an integer of either sign.  What is in
 * brackets is there as often as the number before it says, and what follows "*"
 * as often as there are elements.
 */
ngx_int_t ngx_queues_store_rows_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);

/* A string of as many characters as the call has receipts, 1 for success. */
ngx_int_t ngx_queues_store_ok(ngx_queues_store_call_t *call, ngx_pool_t *pool,
    ngx_queues_redis_reply_t *elt, ngx_queues_store_result_t *result);

/* Four elements: sent acknowledged expired deadLettered. */
ngx_int_t ngx_queues_store_totals(ngx_queues_redis_reply_t *elts,
    ngx_queues_store_totals_t *totals);

/* What receive answers, from an element of the reply to its end. */
ngx_int_t ngx_queues_store_messages_parse(ngx_queues_redis_reply_t *reply,
    ngx_uint_t from, ngx_queues_store_result_t *result);

/* The done of what gives messages back. */
void ngx_queues_store_undo_done(void *data,
    ngx_queues_store_result_t *result);

/* Jobs, from an element of the reply to its end. */
ngx_int_t ngx_queues_store_jobs_parse(ngx_queues_redis_reply_t *reply,
    ngx_uint_t from, ngx_queues_store_result_t *result);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_CALL_H_INCLUDED_ */
