
/*
 * What the parts of push know of each other.  For src/push only.
 *
 *     member    which workers there are, and which projects
 *     project   what this worker wants to own in each of them
 *     sync      what it owns there
 *     ability   which subscriptions this node can deliver
 *     job       a subscription that it owns
 *     config    its settings
 *     line      jobs that are to claim, and the slots they share
 *     claim     their claims
 *     delivery  a batch: its attempt, and what is kept of it until
 *     done      it is settled with others, all messages being handled,
 *     settle    or else by itself
 *     judge     what an answer means
 *     pacing    the backoff after a failure, and the circuit breaker
 *     format    what an API says of requests and answers
 *     pubsub    another one, and its requests
 *
 * All that is called here as done of a store's call may be called once the
 * worker is shutting down, and with errors while it exits.
 */

#ifndef _NGX_QUEUES_PUSH_ENGINE_H_INCLUDED_
#define _NGX_QUEUES_PUSH_ENGINE_H_INCLUDED_


#include "ngx_queues_push.h"
#include "ngx_queues_push_pacing.h"
#include "ngx_queues_push_slots.h"
#include "../transport/ngx_queues_push_attempt.h"
#include "../../base/message/ngx_queues_base_id.h"
#include "../../base/crypto/ngx_queues_base_sign.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../stat/ngx_queues_stat_metrics.h"
#include "../../store/push/ngx_queues_store_target.h"


#define NGX_QUEUES_PUSH_ID_LEN       NGX_QUEUES_BASE_SHORT_LEN
#define NGX_QUEUES_PUSH_NAME_LEN     (sizeof("qsb_") - 1                       \
                                      + NGX_QUEUES_PUSH_ID_LEN)

/* "+" and a checksum of the node's abilities end a worker's name */
#define NGX_QUEUES_PUSH_ABILITY_LEN  9
#define NGX_QUEUES_PUSH_SIGNING_LEN  512      /* at most */

#define NGX_QUEUES_PUSH_ADOPT_MAX    8         /* subscriptions per sync */
#define NGX_QUEUES_PUSH_ENVELOPE     384       /* size hint: a batch's JSON */

/* ms: of calls that failed, doubled each time; a quarter more or less */
#define NGX_QUEUES_PUSH_BACKOFF      200
#define NGX_QUEUES_PUSH_BACKOFF_MAX  5000


/* where a job stands that is to claim */
typedef enum {
    NGX_QUEUES_PUSH_PROBES = 0,                /* takes no messages */
    NGX_QUEUES_PUSH_WOKEN,                     /* its queue was drained */
    NGX_QUEUES_PUSH_BRISK,
    NGX_QUEUES_PUSH_SLOW,                      /* its attempts hang */
    NGX_QUEUES_PUSH_NLINES
} ngx_queues_push_line_e;


typedef struct ngx_queues_push_project_s   ngx_queues_push_project_t;
typedef struct ngx_queues_push_job_s       ngx_queues_push_job_t;
typedef struct ngx_queues_push_delivery_s  ngx_queues_push_delivery_t;
typedef struct ngx_queues_push_message_s   ngx_queues_push_message_t;
typedef struct ngx_queues_push_config_s    ngx_queues_push_config_t;
typedef struct ngx_queues_push_format_s    ngx_queues_push_format_t;
typedef struct ngx_queues_push_signer_s    ngx_queues_push_signer_t;


/* a project that has active subscriptions, or jobs or deliveries of ours */
struct ngx_queues_push_project_s {
    ngx_str_node_t                node;        /* must be first */

    ngx_queue_t                   queue;       /* in all of them */
    ngx_queue_t                   line;        /* to sync, calling or stable */
    ngx_queue_t                   jobs;
    ngx_rbtree_t                  by_id;       /* jobs by subscription, */
    ngx_rbtree_t                  by_queue;    /* and by its queue */
    ngx_rbtree_node_t             sentinel;
    ngx_uint_t                    njobs;
    ngx_uint_t                    holds;       /* jobs, deliveries and calls */

    int64_t                       active;      /* subscriptions */
    int64_t                       noted;       /* as the registry has it, -1:
                                                  that is not known */
    ngx_uint_t                    want;        /* of them */
    ngx_uint_t                    asked;       /* the last time */

    ngx_event_t                   timer;       /* until the next sync */
    ngx_uint_t                    failures;    /* of syncs, in a row */
    const char                   *problem;     /* the last of them logged */
    ngx_uint_t                    tries;       /* while it owns less */

    size_t                        adopt_len;   /* ids of accepted offers */
    u_char                        adopt[NGX_QUEUES_PUSH_ADOPT_MAX
                                        * NGX_QUEUES_PUSH_ID_LEN];

    unsigned                      ready:1;     /* in the line */
    unsigned                      calling:1;   /* a sync is under way ... */
    unsigned                      again:1;     /* ... and one is to follow */
    unsigned                      reset:1;     /* gives all away first */
    unsigned                      missing:1;   /* a job may be lost */
    unsigned                      stable:1;    /* needs only its lease */

    ngx_str_t                     root;
};


/* what Pub/Sub's subscriptions have beside */
typedef struct {
    unsigned                      wrapped:1;   /* JSON, or else the data alone */
    unsigned                      metadata:1;  /* and the rest as headers */
    unsigned                      attempts:1;  /* their number is told */
    unsigned                      retry:1;     /* there is a policy, in ms: */
    uint64_t                      min;
    uint64_t                      max;
    ngx_str_t                     email;       /* empty: no token */
    ngx_str_t                     audience;
} ngx_queues_push_pubsub_t;


/* settings of a subscription, of its job and of open deliveries */
struct ngx_queues_push_config_s {
    ngx_uint_t                    refs;
    const ngx_queues_push_format_t  *format;
    ngx_str_t                     name;        /* for the log */
    ngx_str_t                     queue;       /* "org/project/name" */

    ngx_uint_t                    batch;
    ngx_uint_t                    concurrency;
    ngx_msec_t                    timeout;
    ngx_queues_store_retry_t      retry;

    const char                   *obstacle;    /* NULL: this node delivers */
    const char                   *wrong;       /* with the URL, NULL: nothing */
    ngx_queues_base_endpoint_t    endpoint;
    ngx_queues_conf_target_t     *target;      /* NULL: use the endpoint */
    ngx_str_t                     headers;     /* lines, each with its CRLF */
    ngx_str_t                     attribute_headers;   /* as stored */
    ngx_str_t                     report_queue;        /* as stored */
    ngx_queues_push_signer_t     *signer;      /* of "target.signature" */

    ngx_queues_base_secrets_t     secrets;
    uint64_t                      until[NGX_QUEUES_BASE_SECRETS_MAX];
                                               /* seconds, 0: for good */
    ngx_queues_push_pubsub_t      pubsub;

    ngx_queues_push_turns_t       turns;       /* not in the job, which an
                                                  attempt can outlive */

    ngx_uint_t                    ready;       /* unsigned  ready:1; requests
                                                  can be made */
};


struct ngx_queues_push_job_s {
    ngx_str_node_t                by_id;       /* must be first */
    ngx_str_node_t                by_queue;
    ngx_queues_push_project_t    *project;
    ngx_queues_push_config_t     *config;

    ngx_queue_t                   queue;       /* in the project's */
    ngx_queue_t                   line;
    ngx_queue_t                   deliveries;  /* open, the oldest first */
    ngx_uint_t                    open;
    ngx_uint_t                    connecting;  /* of these */
    ngx_queue_t                   handled;     /* deliveries to be settled, */
    ngx_uint_t                    nhandled;    /* open for the store */
    ngx_uint_t                    settles;     /* of such, under way */
    ngx_uint_t                    holds;       /* callers that still use it */

    uint64_t                      fence;
    uint64_t                      version;
    ngx_uint_t                    window;

    ngx_event_t                   timer;       /* something becomes receivable,
                                                  or a pause ends */
    ngx_uint_t                    failures;    /* in a row */
    const char                   *problem;     /* the last claim error logged */
    ngx_queues_push_line_e        place;       /* the line it is in */
    ngx_uint_t                    claims;      /* under way */
    ngx_uint_t                    full_claims; /* consecutive ones that got a
                                                  whole batch and left more */

    ngx_queues_push_pacing_t      pacing;
    ngx_event_t                   pacing_timer;
    ngx_msec_t                    responded_at;
    ngx_msec_t                    turn_end;    /* 0: not connected yet */
    uint64_t                      arrival;     /* order across wait lists */

    u_char                        id[NGX_QUEUES_PUSH_ID_LEN];
    u_char                        queue_id[NGX_QUEUES_PUSH_ID_LEN];

    unsigned                      wanted:1;    /* there may be messages */
    unsigned                      waiting:1;   /* in a line */
    unsigned                      eager:1;     /* the last claim found as many
                                                  messages as it may have */
    unsigned                      drained:1;   /* the last claim left no
                                                  message behind */
    unsigned                      probing:1;   /* the claim is a probe */
    unsigned                      again:1;     /* a hint came meanwhile */
    unsigned                      probe:1;     /* it may be another's */
    unsigned                      paused:1;    /* by the timer: no hint helps */
    unsigned                      slow:1;      /* its last attempt hung */
    unsigned                      answers:1;   /* its last attempt had one */
    unsigned                      broken:1;    /* no request can be made */
    unsigned                      dropped:1;   /* freed with its claim */
};


struct ngx_queues_push_message_s {
    ngx_queues_base_spot_t        spot;
    uint64_t                      count;
    uint64_t                      first;       /* ms: its first receive */
    uint64_t                      ms;          /* until it is tried again */
    u_char                        id[NGX_QUEUES_BASE_UUID_LEN];
    ngx_uint_t                    failed;      /* unsigned  failed:1; */
};


/* a batch from its claim until it is settled */
struct ngx_queues_push_delivery_s {
    ngx_queue_t                   all;
    ngx_queue_t                   queue;       /* in the job's, while open, or
                                                  while it waits */
    ngx_queues_push_job_t        *job;         /* NULL: it went */
    ngx_queues_push_job_t        *claimer;     /* the settle claims for it */
    ngx_queues_push_project_t    *project;
    ngx_queues_push_config_t     *config;
    ngx_queues_push_attempt_t    *attempt;

    u_char                        id[NGX_QUEUES_PUSH_ID_LEN];
    u_char                        uuid[NGX_QUEUES_BASE_UUID_LEN];
    ngx_queues_store_place_t      place;
    uint64_t                      token;
    uint64_t                      now;         /* ms of Redis, at ... */
    ngx_msec_t                    since;       /* ... this moment of ours */
    ngx_msec_t                    until;       /* when the messages come back
                                                  anyway */

    uint64_t                      longest;     /* ms until a retry */
    uint64_t                      first;       /* ms: latest first receive */

    ngx_uint_t                    nmessages;
    ngx_queues_push_message_t     messages[NGX_QUEUES_STORE_BATCH_MAX];
    ngx_pool_t                   *pool;        /* holds the delivery itself */
    ngx_str_t                     body;        /* of the request */
    ngx_str_t                     head;        /* header lines, of a format
                                                  that makes them before */
    size_t                        lines_max;   /* of one that has "lines" */
    ngx_str_t                     message_id;  /* in its API; empty: several */
    ngx_str_t                     webhook_id;  /* an attribute, or empty */
    ngx_queues_base_request_t    *original;    /* to replay, or NULL */
    ngx_str_t                     credential;  /* a provider's, added to head */
    const char                   *denied;      /* why no request could be */
    uint64_t                      awaited_until;  /* ms; 0: wants no reply */
    ngx_str_t                     reply;       /* empty if it is too large */
    ngx_queues_json_t            *draft;       /* of its report, or NULL */
    ngx_queues_store_push_report_t  report;    /* without a body: none */

    /* what came of it */
    ngx_queues_stat_outcome_e     class;
    ngx_uint_t                    status;
    ngx_str_t                     message;
    int64_t                       retry_after; /* ms, 0: none */
    ngx_msec_t                    backoff;     /* until the next attempt */
    uint64_t                      deferral;    /* ms until a free retry, or 0 */
    ngx_uint_t                    window;
    ngx_event_t                   timer;       /* stalls it, or settles again */
    ngx_event_t                   gather;      /* posted after a success */
    ngx_uint_t                    failures;

    unsigned                      success:1;
    unsigned                      body_timed_out:1;
    unsigned                      has_reply:1;
    unsigned                      throttled:1;
    unsigned                      undo:1;
    unsigned                      postponed:1; /* left to another node */
    unsigned                      held:1;      /* by a limit of nginx */
    unsigned                      begun:1;     /* it has a connection */
    unsigned                      stalled:1;
    unsigned                      waiting:1;   /* for others to be settled */
    unsigned                      calling:1;   /* a settle is under way */
    unsigned                      unsettled:1; /* one has failed */
    unsigned                      leaving:1;   /* until is that of the exit */

    u_char                        text[4 * NGX_QUEUES_STORE_LAST_ERROR];
};


/*
 * What a request of an API looks like, and what its answers list.  The same
 * for all deliveries of a subscription.
 */
struct ngx_queues_push_format_s {
    /*
     * From what the store has of it, with copies of the URL and of the format in
     * config's memory, and room for what is made of the former.
     */
    void    (*configure)(ngx_queues_push_config_t *config, ngx_str_t *root,
        ngx_queues_store_job_t *owned, ngx_str_t *url, u_char *buf,
        ngx_str_t *text);

    /* builds the body in the delivery's pool; NGX_ERROR: out of memory */
    ngx_int_t (*request)(ngx_queues_push_delivery_t *delivery,
        ngx_queues_store_claimed_t *claimed);

    /* NULL: the delivery's head has the header lines */
    ngx_queues_push_lines_pt   lines;

    /* marks the messages that a 2xx response lists as failed; may be NULL */
    void    (*failed)(ngx_queues_push_delivery_t *delivery,
        ngx_queues_push_answer_t *answer);

    /* in how many ms a message that has failed is tried again */
    uint64_t (*delay)(ngx_queues_push_delivery_t *delivery,
        ngx_queues_push_message_t *message);

    ngx_queues_stat_api_e      api;
};


typedef struct {
    ngx_queues_conf_main_t       *qmcf;        /* of tokens */
    ngx_queues_conf_push_t       *conf;
    ngx_str_t                     worker;      /* its name among all */

    ngx_queue_t                   deliveries;
    ngx_uint_t                    njobs;       /* that are not freed */
    ngx_uint_t                    nprojects;
    ngx_uint_t                    claim_calls; /* not those of settles */

    ngx_event_t                   serve;       /* posted: jobs are to claim */
    ngx_event_t                   sync;        /* posted: projects may sync */
    ngx_event_t                   renew;       /* timer of stable projects */

    ngx_uint_t                    slow;        /* attempts of slow jobs */

    unsigned                      active:1;    /* queues_push is on */
    unsigned                      listed:1;    /* all projects are known */
    unsigned                      mixed:1;     /* workers' abilities differ */
    unsigned                      others_sign:1;  /* with other signatures */
    unsigned                      draining:1;  /* the worker is leaving ... */
    unsigned                      aborted:1;   /* ... and waits for nothing */
} ngx_queues_push_engine_t;


#pragma GCC visibility push(hidden)


extern ngx_queues_push_engine_t        ngx_queues_push_engine;

extern const ngx_queues_push_format_t  ngx_queues_push_format_queues;
extern const ngx_queues_push_format_t  ngx_queues_push_format_pubsub;
extern const ngx_queues_push_format_t  ngx_queues_push_format_unwrap;


/* The pause after so many failures in a row, from 1. */
ngx_msec_t ngx_queues_push_backoff(ngx_uint_t failures);

/* Resets a timer.  ngx_add_timer() ignores a change of less than 300 ms. */
void ngx_queues_push_timer(ngx_event_t *ev, ngx_msec_t ms);

/* Sets up an event that keeps no worker from exiting.  data may be NULL. */
void ngx_queues_push_event(ngx_event_t *ev, ngx_event_handler_pt handler,
    void *data);

/* Records a failure's reason, so that only a new one is logged as an error. */
ngx_uint_t ngx_queues_push_is_new_problem(const char **last,
    const char *reason);

/* Tells all workers how many subscriptions of a project are active. */
void ngx_queues_push_note(ngx_str_t *root, int64_t active);

/* The link is away: syncs and claims are tried again when it is back. */
void ngx_queues_push_pause(void);


/* member */

void ngx_queues_push_member_init(void);
void ngx_queues_push_member_exit(void);

/* Something of workers or projects has changed. */
void ngx_queues_push_member_wake(void);
void ngx_queues_push_member_leave(void);

/* How many of so many subscriptions are this worker's; 0 while it does not
 * know of itself. */
ngx_uint_t ngx_queues_push_member_share(ngx_str_t *root, int64_t active);


/* project */

void ngx_queues_push_projects_init(void);
void ngx_queues_push_projects_exit(void);

ngx_queues_push_project_t *ngx_queues_push_project_find(ngx_str_t *root);

/* A held project stays allocated.  Releasing it may free it. */
void ngx_queues_push_project_hold(ngx_queues_push_project_t *p);
void ngx_queues_push_project_release(ngx_queues_push_project_t *p);

/* The registry's number of active subscriptions; NGX_ERROR: out of memory. */
ngx_int_t ngx_queues_push_project_told(ngx_str_t *root, int64_t active);

/* The registry has lost numbers: they are noted again. */
void ngx_queues_push_projects_lost(void);

/* Others share from now on. */
void ngx_queues_push_projects_share(void);

/* Gives all away, and leaves when that is done. */
void ngx_queues_push_projects_drain(void);


/* sync */

void ngx_queues_push_sync_init(void);

/* The handlers of a project's timer, and of the engine's sync event. */
void ngx_queues_push_sync_timer_handler(ngx_event_t *ev);
void ngx_queues_push_sync_run_handler(ngx_event_t *ev);

/* As soon as there is room. */
void ngx_queues_push_sync(ngx_queues_push_project_t *p);
void ngx_queues_push_sync_run(void);


/* job */

/* NGX_ERROR: out of memory. */
ngx_int_t ngx_queues_push_job_take(ngx_queues_push_project_t *p,
    ngx_queues_store_job_t *owned);

/* It is not ours any more; open deliveries go on, or where undo is set, those
 * of which nothing was sent are given back. */
void ngx_queues_push_job_drop(ngx_queues_push_job_t *job, ngx_uint_t undo);
void ngx_queues_push_jobs_drop(ngx_queues_push_project_t *p, ngx_uint_t undo);

/* NULL where it is not ours. */
ngx_queues_push_job_t *ngx_queues_push_job_find(ngx_queues_push_project_t *p,
    ngx_str_t *id);
ngx_queues_push_job_t *ngx_queues_push_job_of_queue(
    ngx_queues_push_project_t *p, ngx_str_t *queue);

/* New settings. */
void ngx_queues_push_job_change(ngx_queues_push_job_t *job,
    ngx_queues_store_job_t *owned);

/* How many deliveries may be open at once, from now on. */
void ngx_queues_push_job_window(ngx_queues_push_job_t *job, ngx_uint_t n);

/* One that was dropped goes when nothing comes back to it. */
void ngx_queues_push_job_check(ngx_queues_push_job_t *job);
void ngx_queues_push_job_hold(ngx_queues_push_job_t *job);
void ngx_queues_push_job_release(ngx_queues_push_job_t *job);

/* NULL: out of memory.  Its refs are 1. */
ngx_queues_push_config_t *ngx_queues_push_config_create(ngx_str_t *root,
    ngx_queues_store_job_t *owned);
void ngx_queues_push_config_release(ngx_queues_push_config_t *config);


/* pacing */

ngx_queues_push_rules_e ngx_queues_push_config_rules(
    ngx_queues_push_config_t *config);
void ngx_queues_push_job_pace(ngx_queues_push_job_t *job,
    ngx_queues_push_event_e event);
void ngx_queues_push_job_pacing_handler(ngx_event_t *ev);

/* Applies a response to its job.  Sets d's throttled, backoff and deferral. */
void ngx_queues_push_delivery_pace(ngx_queues_push_delivery_t *d);


/* line */

void ngx_queues_push_line_init(void);

/* Lets jobs claim that stand in the line, at the end of this turn. */
void ngx_queues_push_line_run(void);

/* There may be messages. */
void ngx_queues_push_job_wake(ngx_queues_push_job_t *job);

/* It may be another's, or have other settings: asks, without claiming. */
void ngx_queues_push_job_probe(ngx_queues_push_job_t *job);

/* Puts a job into its line if it is to claim, and takes it out. */
void ngx_queues_push_job_line(ngx_queues_push_job_t *job);
void ngx_queues_push_job_leave(ngx_queues_push_job_t *job);

/* No claim for some time, after a failure. */
void ngx_queues_push_job_pause(ngx_queues_push_job_t *job);

/* Whether its attempts hang. */
void ngx_queues_push_job_slow(ngx_queues_push_job_t *job, ngx_uint_t slow);

/* 1 if no other job waits, or its turn continues.  It then leaves the line. */
ngx_uint_t ngx_queues_push_line_first(ngx_queues_push_job_t *job);


/* claim */

/* Claims, or probes. */
void ngx_queues_push_job_start(ngx_queues_push_job_t *job);

/* 1 if a settle is to claim for the job; that is under way then, unless it
 * could not be called. */
ngx_uint_t ngx_queues_push_job_follow(ngx_queues_push_job_t *job);
void ngx_queues_push_job_unclaimed(ngx_queues_push_job_t *job);

/* A claim of a settle was not tried. */
void ngx_queues_push_job_spared(ngx_queues_push_job_t *job);

/* What the store's calls take of a job. */
void ngx_queues_push_job_claim(ngx_queues_push_job_t *job,
    ngx_queues_store_claim_t *claim);

/* Handles a result's claim with this index.  Only a probe had no slot. */
void ngx_queues_push_job_claimed(ngx_queues_push_job_t *job,
    ngx_queues_store_result_t *result, ngx_uint_t index, ngx_uint_t slot);

/*
 * 1 if a further claim of the job may be under way: one at a time, and more
 * while each finds a whole batch.
 */
ngx_uint_t ngx_queues_push_job_ready(ngx_queues_push_job_t *job);


/* delivery */

/* Delivers the messages of a claim.  NGX_ERROR: it gave them back. */
ngx_int_t ngx_queues_push_deliver(ngx_queues_push_job_t *job,
    ngx_queues_store_claimed_t *claimed);

/* Ends those of which nothing was sent, and gives their messages back. */
void ngx_queues_push_deliveries_undo(ngx_queues_push_job_t *job);

/* nginx waits no longer: ends all of them. */
void ngx_queues_push_deliveries_abort(void);
void ngx_queues_push_deliveries_exit(void);

/* It is of no job any more. */
void ngx_queues_push_delivery_detach(ngx_queues_push_delivery_t *d);
void ngx_queues_push_delivery_free(ngx_queues_push_delivery_t *d);

/* _record.c: counts and logs a finished delivery. */
void ngx_queues_push_delivery_record(ngx_queues_push_delivery_t *d);


/* settle */

/*
 * Tells the store what came of a delivery, again and again if need be, and then
 * frees it.  The first time it may claim for the job, if that is not NULL.
 */
void ngx_queues_push_settle(ngx_queues_push_delivery_t *d,
    ngx_queues_push_job_t *job);

/* What came of it, when it was called; and that it could not be. */
void ngx_queues_push_settle_end(ngx_queues_push_delivery_t *d,
    ngx_queues_store_result_t *result);
void ngx_queues_push_settle_later(ngx_queues_push_delivery_t *d,
    const char *reason);

/* Gives the messages of a claim back, as if they had not been received. */
void ngx_queues_push_give_back(ngx_queues_push_job_t *job,
    ngx_queues_store_claimed_t *claimed);


/* done */

/* 1 if it is to be settled together with others of the job. */
ngx_uint_t ngx_queues_push_done_may(ngx_queues_push_delivery_t *d);
void ngx_queues_push_done_add(ngx_queues_push_delivery_t *d,
    ngx_queues_push_job_t *job);

/* It waits no longer; settles all that does. */
void ngx_queues_push_done_leave(ngx_queues_push_delivery_t *d);
void ngx_queues_push_done_flush(ngx_queues_push_job_t *job);


/* judge */

/* What an answer means for each message, and for the status. */
void ngx_queues_push_judge(ngx_queues_push_delivery_t *d,
    ngx_queues_push_answer_t *answer);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_PUSH_ENGINE_H_INCLUDED_ */
