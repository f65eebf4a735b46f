
/*
 * The store: one operation a function of the library, with typed arguments
 * and results.  It knows the order of arguments and the shape of replies, and
 * nothing of HTTP.  docs/internals/queues.md is its reference.
 */

#ifndef _NGX_QUEUES_STORE_H_INCLUDED_
#define _NGX_QUEUES_STORE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include "../../redis/ngx_queues_redis.h"
#include "../../base/message/ngx_queues_base_id.h"


#define NGX_QUEUES_STORE_ROOT_PREFIX     "ngxq:{"
#define NGX_QUEUES_STORE_HASH_SIZE       32    /* SHA-256 */


typedef enum {
    NGX_QUEUES_STORE_OK = 0,
    NGX_QUEUES_STORE_UNAVAILABLE,        /* or of unknown outcome */
    NGX_QUEUES_STORE_NO_QUEUE,
    NGX_QUEUES_STORE_EXISTS,
    NGX_QUEUES_STORE_ID_TAKEN,
    NGX_QUEUES_STORE_IN_USE,
    NGX_QUEUES_STORE_TOO_BIG,
    NGX_QUEUES_STORE_LIMIT,              /* detail names the limit */

    NGX_QUEUES_STORE_IS_FIFO,            /* send, without groups */
    NGX_QUEUES_STORE_NOT_FIFO,           /* send with groups, update */
    NGX_QUEUES_STORE_NO_DEDUPLICATION,   /* send: an id is needed */

    /* create, update: there is none, is of the other kind, the queue itself */
    NGX_QUEUES_STORE_NO_DEAD_LETTER,
    NGX_QUEUES_STORE_DEAD_LETTER_KIND,
    NGX_QUEUES_STORE_DEAD_LETTER_SELF,

    NGX_QUEUES_STORE_CONFLICT,           /* create: key with another hash */

    NGX_QUEUES_STORE_NO_DESTINATION,     /* redrive: likewise */
    NGX_QUEUES_STORE_DESTINATION_KIND,
    NGX_QUEUES_STORE_DESTINATION_SELF,

    NGX_QUEUES_STORE_NO_SUBSCRIPTION,
    NGX_QUEUES_STORE_SUBSCRIPTION_EXISTS,

    NGX_QUEUES_STORE_LOG_SEAL,           /* log: payloads are sealed and the
                                            queue wants none, or the reverse */
    NGX_QUEUES_STORE_TOO_MANY_GROUPS,    /* log: of a queue */
    NGX_QUEUES_STORE_NO_LANE,            /* log: no such partition, */
    NGX_QUEUES_STORE_NO_MESSAGE,         /* message or dead letter */

    NGX_QUEUES_STORE_NO_TOPIC,           /* of ngx_queues_store_pubsub.h: */
    NGX_QUEUES_STORE_NO_SNAPSHOT,
    NGX_QUEUES_STORE_NO_DEAD_LETTER_TOPIC,
    NGX_QUEUES_STORE_CHANGED,            /* update: since it was read */
    NGX_QUEUES_STORE_IS_PUSH,            /* pull */
    NGX_QUEUES_STORE_DETACHED,           /* pull, seek, snapshot */
    NGX_QUEUES_STORE_FOREIGN,            /* ack: another subscription's */
    NGX_QUEUES_STORE_TOO_MANY,           /* publish: for so many of them;
                                            create: subscriptions of a topic */
    NGX_QUEUES_STORE_OTHER_TOPIC,        /* seek: a snapshot of it */
    NGX_QUEUES_STORE_TOO_OLD,            /* snapshot: it would end at once */
    NGX_QUEUES_STORE_SEEKING             /* snapshot: not at the moment */
} ngx_queues_store_code_e;


/* what makes a create that comes again the same one */
typedef struct {
    u_char                    key[NGX_QUEUES_STORE_HASH_SIZE];
    u_char                    body[NGX_QUEUES_STORE_HASH_SIZE];
} ngx_queues_store_once_t;


typedef struct {
    int64_t                   visible;
    int64_t                   in_flight;
    int64_t                   delayed;
    int64_t                   oldest;    /* seconds, -1: no message */
    int64_t                   sources;   /* queues that it is dead-letter of */
} ngx_queues_store_counts_t;


/*
 * What became of messages, as numbers that only grow: of a queue since it was
 * made or purged, of a project as long as it has anything.
 */
typedef struct {
    uint64_t                  sent;      /* of queues: what came in, moves too */
    uint64_t                  acknowledged;      /* of queues */
    uint64_t                  expired;
    uint64_t                  dead_lettered;
    uint64_t                  dropped;   /* Pub/Sub */
} ngx_queues_store_totals_t;


typedef struct {
    uint64_t                  queue;     /* short id */
    uint64_t                  generation;
} ngx_queues_store_place_t;


typedef enum {
    NGX_QUEUES_STORE_PEEK_VISIBLE = 0,
    NGX_QUEUES_STORE_PEEK_IN_FLIGHT,
    NGX_QUEUES_STORE_PEEK_DELAYED
} ngx_queues_store_peek_e;


/* of ngx_queues_store_queue.h */
typedef struct ngx_queues_store_queue_s    ngx_queues_store_queue_t;
typedef struct ngx_queues_store_sent_s     ngx_queues_store_sent_t;
typedef struct ngx_queues_store_message_s  ngx_queues_store_message_t;

/* of ngx_queues_store_log.h */
typedef struct ngx_queues_store_log_s     ngx_queues_store_log_t;

/* of ngx_queues_store_metrics.h */
typedef struct ngx_queues_store_metrics_s  ngx_queues_store_metrics_t;


/* an element of a reply that is a table */
typedef struct {
    ngx_str_t                 text;
    uint64_t                  number;
    ngx_uint_t                none;      /* unsigned  none:1; */
} ngx_queues_store_value_t;


/*
 * One result for all operations.  It and all that it points to live until
 * done returns.
 */
typedef struct ngx_queues_store_result_s  ngx_queues_store_result_t;

struct ngx_queues_store_result_s {
    ngx_queues_store_code_e       code;
    const char                   *reason;     /* unavailable: for the log */
    ngx_str_t                     detail;     /* unavailable, limit: a message
                                                 for the client, or empty */
    ngx_uint_t                    late;       /* unavailable: there was no
                                                 answer in time */
    ngx_uint_t                    full;       /* unavailable: Redis is out of
                                                 memory */
    void                         *reply;      /* the function's own struct */

    ngx_queues_store_queue_t     *queues;     /* create, get, update, list */
    ngx_uint_t                    nqueues;
    ngx_uint_t                    more;       /* count, list, redrive */
    ngx_queues_store_counts_t     counts;     /* count */
    ngx_queues_store_totals_t     totals;
    ngx_queues_store_metrics_t   *metrics;

    ngx_queues_store_sent_t      *sent;       /* send */
    ngx_uint_t                    nsent;

    ngx_queues_store_place_t      place;      /* send, receive, peek; of create,
                                                 get, update the queue */
    ngx_queues_store_message_t   *messages;
    ngx_uint_t                    nmessages;
    uint64_t                      token;
    int64_t                       wait;       /* seconds, the one in force */
    int64_t                       next;       /* ms, -1: nothing is due */

    int64_t                       moved;      /* redrive */
    int64_t                       remaining;

    ngx_uint_t                    index;      /* too big: which one; log: an
                                                 item of the queue whose seal
                                                 differs, a refused ack */
    int64_t                       limit;      /* and what is allowed, of seal
                                                 what is wanted: 0, 1 */

    u_char                       *ok;         /* ack, visibility */
    ngx_uint_t                    nok;

    ngx_queues_store_log_t       *log;        /* of the log engine */
    ngx_queues_store_value_t     *values;     /* of tables */
    ngx_uint_t                    nvalues;

    ngx_queues_base_spot_t        spot;       /* publish: the first one's */
    ngx_uint_t                    dead_letters;  /* pull: has the policy */
    ngx_uint_t                    once;       /* pull, ack: exactly once */
    ngx_uint_t                    ordered;    /* pull for a stream */
    u_char                       *outcomes;   /* sub_ack: a character per id */

    int64_t                       active;     /* subscriptions; -1: as before */
    uint64_t                      now;        /* ms, by Redis' clock */
    int64_t                       visibility; /* seconds, the queue's */
};


/* Called exactly once, never before the call that started it has returned. */
typedef void (*ngx_queues_store_done_pt)(void *data,
    ngx_queues_store_result_t *result);


#pragma GCC visibility push(hidden)


/* 1 while the project's shard takes calls; with NULL, while any shard does. */
ngx_uint_t ngx_queues_store_ready(ngx_str_t *root);

/*
 * Makes sure that hints of the project come to the handler that the worker's
 * start has set.  NGX_OK: they do; NGX_AGAIN: they will, a hint for the whole
 * project then says so; NGX_ERROR: out of memory.
 */
ngx_int_t ngx_queues_store_watch(ngx_str_t *root);

/* Random bytes for tokens and ids.  NGX_ERROR if there are none. */
ngx_int_t ngx_queues_store_random(u_char *p, size_t len);

/*
 * The texts of a new UUIDv7, NGX_QUEUES_BASE_UUID_LEN bytes, and of the short
 * id in it, if one is wanted.  NGX_ERROR if there is nothing random.
 */
ngx_int_t ngx_queues_store_new_id(u_char *id, u_char *uuid);

/*
 * Due work, done by the workers without being asked: dead letters, retention.
 * load is the master's, after each reading of the configuration.  init comes
 * before the links', exit after theirs, as that answers what is open.
 */
void ngx_queues_store_maintain_load(void);
ngx_int_t ngx_queues_store_maintain_init(ngx_cycle_t *cycle);
void ngx_queues_store_maintain_exit(ngx_cycle_t *cycle);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_H_INCLUDED_ */
