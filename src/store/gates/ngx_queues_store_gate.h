
/*
 * A worker's side of a gate: its tickets, and the slots that Redis or the node
 * grants to them.  See docs/internals/gates.md.
 */

#ifndef _NGX_QUEUES_STORE_GATE_H_INCLUDED_
#define _NGX_QUEUES_STORE_GATE_H_INCLUDED_


#include "ngx_queues_store_gate_calls.h"
#include "../../stat/ngx_queues_stat_metrics.h"


#define NGX_QUEUES_GATE_WORKERS     1024    /* as NGX_MAX_PROCESSES */

/* see redis/gates/tickets.lua */
#define NGX_QUEUES_GATE_GROUP_LEN   16
#define NGX_QUEUES_GATE_TICKET_LEN  44
#define NGX_QUEUES_GATE_PER_CALL    250

/* ms until Redis counts as unreachable */
#define NGX_QUEUES_GATE_SILENCE     1000


typedef enum {
    NGX_QUEUES_GATE_PASSED = 0,
    NGX_QUEUES_GATE_LOCAL,
    NGX_QUEUES_GATE_FULL,
    NGX_QUEUES_GATE_TIMEOUT,
    NGX_QUEUES_GATE_UNAVAILABLE,
    NGX_QUEUES_GATE_UNREACHABLE,
    NGX_QUEUES_GATE_ABANDONED,
    NGX_QUEUES_GATE_NOUTCOMES
} ngx_queues_gate_outcome_e;


typedef enum {
    NGX_QUEUES_TICKET_NONE = 0,
    NGX_QUEUES_TICKET_WAITING,
    NGX_QUEUES_TICKET_RUNNING
} ngx_queues_ticket_state_e;


/* the newest that a node has learned from Redis */
typedef struct {
    ngx_queues_gate_settings_t    settings;
    int64_t                       redis_ms;     /* its clock; 0: unknown */
    ngx_msec_t                    redis_seen;   /* when it showed that */
    int64_t                       unreachable_until;    /* the application */
} ngx_queues_gate_known_t;


/* Only its worker writes a row, so a crash loses no slot of the others. */
typedef struct {
    ngx_pid_t                     pid;          /* 0: free */
    uint32_t                      running;
    uint32_t                      local;        /* running without a grant */
    uint32_t                      waiting;
    uint32_t                      competes;     /* for the node's slots */
    ngx_msec_t                    oldest;       /* its first waiter's arrival */
} ngx_queues_gate_row_t;


/* a gate's shared memory; the generations count loads of the configuration */
typedef struct {
    ngx_queues_gate_known_t       known;
    uint64_t                      directive;    /* of the loaded generation */
    ngx_uint_t                    loaded;
    ngx_uint_t                    declared;     /* Redis has its directive */
    int64_t                       outage_hold;  /* the hold_until after one */

    ngx_atomic_t                  outcomes[NGX_QUEUES_GATE_NOUTCOMES];
    ngx_queues_stat_histogram_t   waits;

    ngx_uint_t                    nrows;
    ngx_queues_gate_row_t         rows[NGX_QUEUES_GATE_WORKERS];
} ngx_queues_gate_shared_t;


/* sums over the node's workers */
typedef struct {
    ngx_uint_t                    running;
    ngx_uint_t                    local;
    ngx_uint_t                    waiting;
} ngx_queues_gate_totals_t;


typedef struct ngx_queues_gate_s  ngx_queues_gate_t;

struct ngx_queues_gate_s {
    ngx_queues_gate_t            *next;

    ngx_str_t                     path;         /* "org/project/gate" */
    ngx_str_t                     organization;
    ngx_str_t                     project;
    ngx_str_t                     name;
    ngx_str_t                     root;
    ngx_queues_gate_settings_t    directive;
    ngx_uint_t                    rejects;      /* without_redis=reject */

    ngx_queues_gate_shared_t     *shared;
    ngx_shmtx_t                  *mutex;
    ngx_uint_t                    generation;
    ngx_queues_gate_row_t        *row;
    ngx_queues_gate_known_t       known;        /* a copy */

    ngx_queue_t                   waiting;      /* the oldest first */
    ngx_queue_t                   running;
    ngx_queue_t                   unsent;       /* running ones first */
    ngx_rbtree_t                  sent;         /* by id */
    ngx_rbtree_node_t             sentinel;

    /* the names of sent tickets that have ended */
    u_char                       *finished;
    ngx_uint_t                    nfinished;
    ngx_uint_t                    finished_capacity;

    uint64_t                      number;       /* of the last call */
    uint64_t                      confirmed;    /* of the last accepted one */
    ngx_msec_t                    called_at;
    ngx_msec_t                    confirmed_at;
    const char                   *failure;      /* why the last call failed */
    ngx_msec_t                    latency;      /* of the last reply */
    ngx_msec_t                    local_until;  /* while it is recovering */
    ngx_msec_t                    reported_at;  /* the last failed connect */
    int64_t                       interrupted_at;   /* on Redis's clock, or 0 */

    ngx_event_t                   sync;
    ngx_event_t                   silence;
    ngx_event_t                   local;

    unsigned                      calling:1;
    unsigned                      call_again:1;
    unsigned                      declaring:1;  /* the call has the directive */
    unsigned                      must_replace:1;
    unsigned                      offline:1;
    unsigned                      needs_hold:1; /* after this outage */
    unsigned                      holding:1;    /* the call asks for it */
    unsigned                      recovering:1; /* in the hold after it */
    unsigned                      connect_failed:1;     /* not yet reported */
};


/* "org/project" */
#define ngx_queues_gate_project(gate)                                         \
    ((ngx_str_t) { (gate)->path.len - (gate)->name.len - 1, (gate)->path.data })


/*
 * A request's place or slot.  Its owner sets the event's handler.  The event is
 * posted when a new ticket turns out to need a place, and when it stops
 * waiting.  It is then RUNNING, or NONE after a rejection: see "outcome".
 */
typedef struct {
    ngx_queues_gate_t            *gate;
    ngx_queues_ticket_state_e     state;
    ngx_queues_gate_outcome_e     outcome;
    ngx_msec_t                    since;
    ngx_msec_t                    stalled;      /* until an outage was known */
    ngx_event_t                   event;

    ngx_queue_t                   queue;
    ngx_queue_t                   unsent;
    ngx_rbtree_node_t             node;
    u_char                        name[NGX_QUEUES_GATE_TICKET_LEN];

    unsigned                      is_sent:1;
    unsigned                      has_place:1;  /* max_waiting= is checked */
} ngx_queues_ticket_t;


#pragma GCC visibility push(hidden)


extern const ngx_str_t  ngx_queues_gate_outcomes[NGX_QUEUES_GATE_NOUTCOMES];


/* _tickets.c */

void ngx_queues_ticket_enter(ngx_queues_ticket_t *ticket,
    ngx_queues_gate_t *gate, ngx_str_t *group);

/* Gives up the place or the slot, if there is one. */
void ngx_queues_ticket_leave(ngx_queues_ticket_t *ticket);

/* Returns the slot, and waits again in the ticket's original place. */
void ngx_queues_ticket_requeue(ngx_queues_ticket_t *ticket);

/* Whether one of the waiters just before this one has the same group. */
ngx_uint_t ngx_queues_ticket_follows_group(ngx_queues_ticket_t *ticket);

/* No slot was free for a new ticket, and it may wait. */
void ngx_queues_ticket_place(ngx_queues_ticket_t *ticket);

/* The same for the new tickets that a reply has left undecided. */
void ngx_queues_gate_place_sent(ngx_queues_gate_t *gate);

/* Ends the wait with a slot (PASSED, LOCAL) or a rejection. */
void ngx_queues_ticket_decide(ngx_queues_ticket_t *ticket,
    ngx_queues_gate_outcome_e outcome);

/* The same for the sent ticket with that id, if it still waits. */
void ngx_queues_gate_decide(ngx_queues_gate_t *gate, uint64_t id,
    ngx_queues_gate_outcome_e outcome);

/* A request with a slot could not connect to the application. */
void ngx_queues_gate_connect_failed(ngx_queues_gate_t *gate);

/* Fills the tickets of the next call; they are valid until one changes. */
void ngx_queues_gate_collect(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_sync_t *call);


/*
 * _timeouts.c: the ms until a waiting ticket must be rejected.  The result can
 * change, so ask again at each of its events.  busy_timeout can be 0.
 */

ngx_msec_int_t ngx_queues_ticket_time_left(ngx_queues_ticket_t *ticket,
    ngx_msec_t deadline, ngx_msec_t busy_timeout);


/* _sync.c: these take the first of a list of gates */

void ngx_queues_gates_start(ngx_queues_gate_t *gates);
void ngx_queues_gates_exit(ngx_queues_gate_t *gates);

/* Withdraws the waiters, in calls that ngx_queues_redis_exit() then writes. */
void ngx_queues_gates_withdraw(ngx_queues_gate_t *gates);

/* Takes a wake-up notification.  NGX_OK if it was only for gates. */
ngx_int_t ngx_queues_gates_wake(ngx_str_t *root, ngx_str_t *message);


/* _local.c: the handler of gate->local, which decides while Redis cannot */

void ngx_queues_gate_local_handler(ngx_event_t *ev);

/* Takes an accepted reply.  The local limit lasts through an outage's hold. */
void ngx_queues_gate_recover(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_synced_t *reply);


/* _zone.c */

ngx_int_t ngx_queues_gate_add_zone(ngx_conf_t *cf, ngx_queues_gate_t *gate);
void ngx_queues_gate_join(ngx_queues_gate_t *gate);

/* Frees the rows of workers that have died. */
void ngx_queues_gate_prune(ngx_queues_gate_t *gate);

ngx_queues_gate_totals_t ngx_queues_gate_totals(ngx_queues_gate_t *gate);

/* Update gate->known: from the node, or from a reply. */
void ngx_queues_gate_recall(ngx_queues_gate_t *gate);
void ngx_queues_gate_learn(ngx_queues_gate_t *gate,
    ngx_queues_store_gate_synced_t *reply);

/* Redis's clock, in ms, at a value of ngx_current_msec. */
int64_t ngx_queues_gate_time(ngx_queues_gate_t *gate, ngx_msec_t at);

#define ngx_queues_gate_is_paused(gate)                                       \
    ((gate)->known.settings.paused_until                                      \
     > ngx_queues_gate_time(gate, ngx_current_msec))


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_GATE_H_INCLUDED_ */
