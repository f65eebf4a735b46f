
/* The functions of redis/gates/, which describes their columns. */

#ifndef _NGX_QUEUES_STORE_GATE_CALLS_H_INCLUDED_
#define _NGX_QUEUES_STORE_GATE_CALLS_H_INCLUDED_


#include "../core/ngx_queues_store_function.h"


#define NGX_QUEUES_GATE_LIMIT_MAX  10000        /* of each setting */
#define NGX_QUEUES_GATE_FOREVER    999999999999999LL


typedef struct {
    uint64_t                    version;
    uint64_t                    declared;
    uint64_t                    max_concurrency;
    uint64_t                    group_limit;
    uint64_t                    max_waiting;
    int64_t                     paused_until;   /* ms on Redis's clock */
} ngx_queues_gate_settings_t;


typedef struct {
    ngx_str_t                   name;
    ngx_str_t                   worker;
    uint64_t                    number;
    uint64_t                    confirmed;
    ngx_uint_t                  replaces;
    ngx_uint_t                  is_partial;
    ngx_uint_t                  connect_failed;
    uint64_t                    directive;
    ngx_queues_gate_settings_t  settings;
    ngx_queues_list_t           finished;       /* ngx_str_t */
    ngx_queues_list_t           added;          /* ngx_str_t */
} ngx_queues_store_gate_sync_t;


typedef struct {
    ngx_uint_t                  accepted;
    int64_t                     now_ms;
    int64_t                     next;
    int64_t                     hold_until;
    int64_t                     interrupted_at;
    int64_t                     unreachable_until;
    ngx_uint_t                  extended;
    ngx_queues_gate_settings_t  settings;
    ngx_queues_list_t           granted;        /* uint64_t */
    ngx_queues_list_t           rejected;       /* uint64_t */
} ngx_queues_store_gate_synced_t;


/* -1 leaves a setting as it is */
typedef struct {
    ngx_str_t                   name;
    int64_t                     max_concurrency;
    int64_t                     group_limit;
    int64_t                     max_waiting;
    int64_t                     pause;
} ngx_queues_store_gate_changes_t;


typedef struct {
    ngx_str_t                   name;
    uint64_t                    max_concurrency;
    uint64_t                    group_limit;
    uint64_t                    max_waiting;
    int64_t                     paused_until;
    uint64_t                    running;
    uint64_t                    waiting;
    ngx_uint_t                  is_holding;
    int64_t                     unreachable_until;
} ngx_queues_store_gate_t;


typedef struct {
    ngx_queues_list_t           gates;
} ngx_queues_store_gates_t;


#pragma GCC visibility push(hidden)


/* The reply is an ngx_queues_store_gate_synced_t. */
ngx_queues_store_declare(ngx_queues_store_gate_sync,
    ngx_queues_store_gate_sync_t);

/* Both reply with an ngx_queues_store_gates_t. */
ngx_queues_store_declare(ngx_queues_store_gate_list, ngx_str_t);
ngx_queues_store_declare(ngx_queues_store_gate_update,
    ngx_queues_store_gate_changes_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_GATE_CALLS_H_INCLUDED_ */
