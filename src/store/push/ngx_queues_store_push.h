
/*
 * The store's part of push: subscriptions, who delivers for them, and
 * deliveries.  docs/internals/push.md is its reference.
 */

#ifndef _NGX_QUEUES_STORE_PUSH_H_INCLUDED_
#define _NGX_QUEUES_STORE_PUSH_H_INCLUDED_


#include "ngx_queues_store_policy.h"
#include "ngx_queues_store_selection.h"
#include "../queue/ngx_queues_store_message.h"
#include "../queue/ngx_queues_store_queue.h"


/* the place of all nodes' workers, and of the projects that have
 * subscriptions; its hints say that either has changed */
#define NGX_QUEUES_STORE_PUSH_ROOT      "ngxq:{push}"

#define NGX_QUEUES_STORE_LAST_ERROR     200    /* characters of a message */

/* a health code of Health.push_health() */
#define NGX_QUEUES_STORE_UNSERVED       2

#define NGX_QUEUES_STORE_NO_LOCATION                                          \
    "No location offers this target to the queue. Add "                       \
    "\"queues_push_target\" to nginx, or change the target."

/* deliveries in one call of push_done */
#define NGX_QUEUES_STORE_DONE_MAX       10

/* projects in one call of push_renew */
#define NGX_QUEUES_STORE_RENEW_MAX      100


/* settings as create and update have them; what an update leaves is -1, or an
 * empty url, or another text without data */
typedef struct {
    ngx_str_t                 url;           /* or "location:NAME" */
    ngx_str_t                 headers;       /* encrypted; empty: none */
    int64_t                   timeout;       /* seconds */
    int64_t                   batch;
    int64_t                   concurrency;
    ngx_str_t                 retry;         /* ngx_queues_store_policy.h */
    ngx_str_t                 rate;
    ngx_str_t                 body_format;   /* "raw"; empty: batches */
    ngx_str_t                 attribute_headers;   /* ngx_queues_store_target.h */
    ngx_str_t                 signature;
    ngx_str_t                 report_queue;  /* "u", its short id and UUID */
    ngx_str_t                 nulls;         /* see redis/lib/nulls.lua */
} ngx_queues_store_target_t;


typedef struct {
    ngx_str_t                 id;            /* 12 characters */
    ngx_str_t                 uuid;
    ngx_str_t                 queue;         /* 12 characters */
    ngx_str_t                 queue_uuid;
    ngx_str_t                 queue_name;
    ngx_queues_store_target_t target;
    ngx_uint_t                paused;        /* unsigned  paused:1; */
    ngx_uint_t                owned;         /* unsigned  owned:1; */
    int64_t                   created;       /* seconds */
    int64_t                   updated;

    ngx_uint_t                failing;       /* unsigned  failing:1; */
    ngx_uint_t                unserved;      /* failing for lack of an owner */
    int64_t                   last_success;  /* seconds, 0: none */
    int64_t                   failed_at;     /* seconds, 0: never; then: */
    ngx_str_t                 class;
    int64_t                   status;        /* 0: it did not answer */
    ngx_str_t                 message;
    int64_t                   next_attempt;  /* seconds, 0: nothing delays it */
    int64_t                   failing_since; /* seconds, 0: no failure series */
    ngx_str_t                 paused_by;     /* empty while it is active */
    ngx_str_t                 secret;        /* the newest one, encrypted */
    ngx_str_t                 warning;       /* about the settings, or empty */

    int64_t                   deliveries;    /* since it was created */
    int64_t                   failures;
    int64_t                   messages;      /* that were acknowledged */
} ngx_queues_store_subscription_t;


/*
 * Arguments and replies; each Lua function documents its own.  A subscription's
 * ref is "q" and its short id, or "u", its short id and its UUID.
 */

typedef struct {
    ngx_str_t                  queue_ref;
    ngx_str_t                  id;
    ngx_str_t                  uuid;
    ngx_queues_store_target_t  target;
    ngx_uint_t                 paused;
    ngx_str_t                  secret;       /* encrypted */
    ngx_queues_store_once_t   *idempotency;  /* may be NULL */
} ngx_queues_store_subscribe_t;


/* update, state and rotate each send the ref and their own members */
typedef struct {
    ngx_str_t                  ref;
    ngx_queues_store_target_t  target;
    ngx_uint_t                 paused;
    ngx_str_t                  paused_by;    /* no data: a request */
    ngx_str_t                  secret;       /* encrypted; "=": unchanged */
    ngx_str_t                  old_headers;  /* as read */
    ngx_str_t                  new_headers;  /* under the current key */
    ngx_str_t                  old_signature;
    ngx_str_t                  new_signature;
} ngx_queues_store_subscription_edit_t;


/* the reply of these and of create; it can also be read as its first member */
typedef struct {
    ngx_queues_store_subscription_t  subscription;
    ngx_uint_t                 replayed;     /* the first call's secret holds */
} ngx_queues_store_subscription_changed_t;


typedef struct {
    ngx_str_t                  queue_ref;    /* empty: all queues */
    ngx_str_t                  after;        /* short id and UUID, or empty */
    uint64_t                   limit;
} ngx_queues_store_subscription_query_t;


typedef struct {
    ngx_uint_t                 more;
    ngx_queues_list_t          subscriptions;
} ngx_queues_store_subscription_page_t;


typedef struct {
    ngx_str_t                  worker;       /* no spaces, at most 64 bytes */
    uint64_t                   since;        /* from the last reply, or 0 */
    uint64_t                   limit;        /* of projects */
    ngx_uint_t                 impaired;     /* it cannot read its backlog */
} ngx_queues_store_join_t;


typedef struct {
    ngx_str_t                  root;
    uint64_t                   active;       /* subscriptions */
} ngx_queues_store_push_project_t;


typedef struct {
    uint64_t                   since;        /* if it decreased, changes were
                                                lost and are all sent again */
    ngx_uint_t                 more;
    int64_t                    next_expiry;  /* ms until another worker's lease
                                                ends; -1: there is none */
    ngx_uint_t                 impaired;     /* some worker is */
    ngx_queues_list_t          workers;      /* ngx_str_t, sorted */
    ngx_queues_list_t          projects;     /* those that changed */
} ngx_queues_store_joined_t;


/* a subscription, as its owner needs it */
typedef struct {
    ngx_str_t                  id;           /* 12 characters */
    ngx_str_t                  queue;        /* 12 characters */
    ngx_str_t                  queue_name;
    uint64_t                   fencing_token;       /* 0: an offer */
    uint64_t                   version;      /* of the following settings */
    ngx_queues_store_target_t  target;
    ngx_str_t                  secrets;      /* "EXPIRY CIPHERTEXT ...", newest
                                                first; seconds, 0: never */
    uint64_t                   concurrency_limit;   /* 0: the target's */
    ngx_str_t                  format;       /* empty unless Pub/Sub; see
                                                docs/internals/push.md */
} ngx_queues_store_job_t;


typedef struct {
    ngx_str_t                  worker;
    uint64_t                   wanted;       /* subscriptions to own */
    ngx_str_t                  adopt;        /* concatenated ids; if it has
                                                data, the reply has offers */
} ngx_queues_store_sync_t;


typedef struct {
    int64_t                    active;
    int64_t                    owned;
    int64_t                    free;
    ngx_uint_t                 renewed;      /* 0: it lost all that it owned */
    int64_t                    next_expiry;  /* as for join */
    ngx_queues_list_t          released;     /* ids */
    ngx_queues_list_t          taken;        /* jobs, then offers */
} ngx_queues_store_synced_t;


/* a project, as its last sync left it */
typedef struct {
    ngx_str_t                  root;
    uint64_t                   active;
    uint64_t                   owned;
} ngx_queues_store_push_lease_t;


typedef struct {
    ngx_str_t                  worker;
    ngx_queues_list_t          projects;     /* ngx_queues_store_push_lease_t */
} ngx_queues_store_renew_t;


typedef struct {
    ngx_queues_list_t          changed;      /* roots that were not renewed */
} ngx_queues_store_renewed_t;


typedef struct {
    ngx_str_t                  id;
    uint64_t                   fencing_token;
    uint64_t                   version;
    ngx_str_t                  reason;       /* shown in the status */
} ngx_queues_store_decline_t;


typedef struct {
    ngx_str_t                  id;
    ngx_str_t                  worker;
    ngx_str_t                  mark;         /* of what the worker lacks */
    ngx_str_t                  reason;       /* shown in the status */
} ngx_queues_store_handover_t;


typedef struct {
    uint64_t                   first;        /* set by the call */
    ngx_uint_t                 count;        /* batches to claim */
} ngx_queues_store_tokens_t;


/* starts the arguments of settle and done too; with no tokens, set only id */
typedef struct {
    ngx_str_t                  id;           /* of the subscription */
    ngx_str_t                  worker;
    int64_t                    fencing_token;
    int64_t                    version;
    ngx_queues_store_tokens_t  tokens;
    ngx_queues_store_selection_e  selection; /* push_claim only */
} ngx_queues_store_claim_t;


typedef enum {
    NGX_QUEUES_STORE_CLAIMED = 0,            /* messages, or next */
    NGX_QUEUES_STORE_CLAIM_LOST,             /* not owned, paused or deleted */
    NGX_QUEUES_STORE_CLAIM_CHANGED,          /* job has the new settings */
    NGX_QUEUES_STORE_CLAIM_FULL,             /* at the concurrency limit: retry
                                                in next ms */
    NGX_QUEUES_STORE_CLAIM_NONE,             /* a settle succeeded, but its
                                                claim was missing or failed */
    NGX_QUEUES_STORE_CLAIM_LIMITED,          /* at the rate limit: retry in
                                                next ms */

    /* not from Redis: packed messages were claimed, but none is left */
    NGX_QUEUES_STORE_CLAIM_WITHHELD,         /* other messages may be readable */
    NGX_QUEUES_STORE_CLAIM_UNREADABLE        /* this node can read none */
} ngx_queues_store_claim_e;


typedef struct {
    uint64_t                     status;     /* ngx_queues_store_claim_e */
    uint64_t                     now;        /* ms, by Redis' clock */
    uint64_t                     token;      /* of the delivery */
    int64_t                      visibility; /* seconds, the queue's */
    ngx_queues_store_place_t     place;
    ngx_queues_store_received_t  received;
    ngx_queues_store_job_t      *job;
    ngx_uint_t                   paused;     /* by the settle of this call */
} ngx_queues_store_claimed_t;


typedef struct {
    ngx_uint_t                 undo;         /* nothing was sent: release all */
    ngx_uint_t                 held;         /* undone by a limit of nginx */
    ngx_uint_t                 success;
    ngx_str_t                  class;        /* of the error */
    ngx_uint_t                 status;       /* 0: no response */
    ngx_str_t                  message;
} ngx_queues_store_outcome_t;


typedef struct {
    ngx_queues_base_spot_t     spot;
    uint64_t                   count;        /* of receives */
    uint64_t                   ms;           /* until the retry */
} ngx_queues_store_failed_t;


/* a delivery report: see redis/push/reports.lua */
typedef struct {
    ngx_str_t                  queue_ref;
    ngx_uint_t                 is_repeat;
    ngx_uint_t                 uses_receive;
    ngx_uint_t                 requested_pause;
    uint64_t                   length;       /* of the unescaped body */
    ngx_str_t                  body;
} ngx_queues_store_push_report_t;


typedef struct {
    ngx_queues_store_claim_t   claim;
    uint64_t                   token;
    ngx_queues_store_place_t   place;
    ngx_queues_store_outcome_t outcome;
    int64_t                    concurrency_limit;   /* -1: unchanged */
    ngx_queues_list_t          acknowledged; /* spots; for undo, all of them */
    ngx_queues_list_t          failed;
    ngx_msec_t                *backoff;      /* for nextAttemptAt, or NULL */
    ngx_uint_t                 has_reply;    /* see redis/push/reply.lua */
    ngx_str_t                  reply;
    ngx_queues_list_t          reports;      /* at most one */
} ngx_queues_store_settle_t;


/* a delivery whose messages were all handled */
typedef struct {
    uint64_t                   token;
    ngx_queues_list_t          acknowledged; /* spots */
} ngx_queues_store_delivered_t;


typedef struct {
    ngx_queues_store_claim_t   claim;
    int64_t                    concurrency_limit;
    ngx_queues_store_place_t   place;
    uint64_t                   messages;     /* in all deliveries */
    ngx_queues_list_t          deliveries;
    ngx_queues_list_t          reports;
} ngx_queues_store_handled_t;


/* Column types. */

typedef ngx_uint_t  ngx_queues_IS_PAUSED_t;     /* "p", or else "a" */
typedef ngx_uint_t  ngx_queues_IS_FAILING_t;    /* also sets "unserved" */
typedef ngx_str_t   ngx_queues_PUSH_ID_t;       /* a short id, kept as text */
typedef ngx_str_t   ngx_queues_IF_GIVEN_t;      /* omitted if it has no data */


#pragma GCC visibility push(hidden)


extern const ngx_queues_codec_t  ngx_queues_codec_IS_PAUSED,
    ngx_queues_codec_IS_FAILING, ngx_queues_codec_PUSH_ID,
    ngx_queues_codec_IF_GIVEN;

extern const ngx_queues_column_t  ngx_queues_store_job_columns[];
extern const ngx_queues_function_t  ngx_queues_store_push_note_function;


ngx_queues_store_declare(ngx_queues_store_subscription_create,
    ngx_queues_store_subscribe_t);
ngx_queues_store_declare(ngx_queues_store_subscription_get, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_subscription_list,
    ngx_queues_store_subscription_query_t);
ngx_queues_store_declare(ngx_queues_store_subscription_update,
    ngx_queues_store_subscription_edit_t);
ngx_queues_store_declare(ngx_queues_store_subscription_state,
    ngx_queues_store_subscription_edit_t);
ngx_queues_store_declare(ngx_queues_store_subscription_rotate,
    ngx_queues_store_subscription_edit_t);
ngx_queues_store_declare(ngx_queues_store_subscription_delete, ngx_str_t);

/* The root of these three is ngx_queues_store_push_key(). */
ngx_queues_store_declare(ngx_queues_store_push_join, ngx_queues_store_join_t);
ngx_queues_store_declare(ngx_queues_store_push_leave, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_push_renew, ngx_queues_store_renew_t);

ngx_queues_store_declare(ngx_queues_store_push_sync, ngx_queues_store_sync_t);
ngx_queues_store_declare(ngx_queues_store_push_decline,
    ngx_queues_store_decline_t);
ngx_queues_store_declare(ngx_queues_store_push_offer,
    ngx_queues_store_handover_t);

/* How many subscriptions of a project are active, told to all workers. */
ngx_int_t ngx_queues_store_push_note(ngx_str_t *root, int64_t active,
    ngx_queues_store_done_pt done, void *data);

/* Who is told what looking after a project has shown of its subscriptions. */
typedef void (*ngx_queues_store_push_seen_pt)(ngx_str_t *root,
    int64_t active);
void ngx_queues_store_push_seen(ngx_queues_store_push_seen_pt handler);


/*
 * The reply of these three is a list of ngx_queues_store_claimed_t.  It has one
 * element, except that push_done has one for each claim that it tried.  Settles
 * are idempotent.  Messages that arrive after a timeout are released.
 */
ngx_int_t ngx_queues_store_push_claim(ngx_str_t *root,
    ngx_queues_store_claim_t *claim, ngx_queues_store_done_pt done, void *data);
ngx_int_t ngx_queues_store_push_settle(ngx_str_t *root,
    ngx_queues_store_settle_t *settle, ngx_queues_store_done_pt done,
    void *data);
ngx_int_t ngx_queues_store_push_done(ngx_str_t *root,
    ngx_queues_store_handled_t *handled, ngx_queues_store_done_pt done,
    void *data);

/* Releases all claimed messages of the subscription with this short id. */
ngx_int_t ngx_queues_store_push_undo(ngx_str_t *root, u_char *id,
    ngx_queues_store_claimed_t *claimed, ngx_queues_store_done_pt done,
    void *data);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_PUSH_H_INCLUDED_ */
