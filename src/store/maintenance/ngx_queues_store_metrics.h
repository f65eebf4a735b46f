
/*
 * Projects and their queues, for metrics.  Each page has a bounded cost, and
 * reading runs no maintenance.  A cursor is empty at the start and at the end.
 */

#ifndef _NGX_QUEUES_STORE_METRICS_H_INCLUDED_
#define _NGX_QUEUES_STORE_METRICS_H_INCLUDED_


#include "../queue/ngx_queues_store_queue.h"
#include "../global/ngx_queues_store_global.h"


/* most in one page */
#define NGX_QUEUES_STORE_METRICS_PROJECTS  100
#define NGX_QUEUES_STORE_METRICS_QUEUES    50


typedef struct {
    ngx_str_t                  cursor;
    uint64_t                   limit;
} ngx_queues_store_page_args_t;


typedef struct {
    ngx_str_t                  cursor;
    ngx_queues_list_t          roots;         /* ngx_str_t */
} ngx_queues_store_known_t;


typedef struct {
    ngx_str_t                  name;          /* "gcp.sub.NAME" of Pub/Sub */
    ngx_str_t                  kind;          /* "standard", "fifo" */
    ngx_queues_store_counts_t  counts;        /* without sources */
    ngx_queues_store_totals_t  totals;
    int64_t                    push_failing;  /* -1: no subscription */
    int64_t                    paused;        /* -1: Pub/Sub */
    int64_t                    finished_dropped;    /* -1: it keeps none */
    ngx_queues_store_verdict_t verdict;
} ngx_queues_store_metrics_queue_t;


typedef struct {
    ngx_str_t                  kind;          /* "queue", "log" and so on */
    ngx_str_t                  name;
    uint64_t                   bytes;
} ngx_queues_store_resource_size_t;


typedef struct {
    ngx_str_t                  cursor;
    uint64_t                   queue_count;   /* with Pub/Sub subscriptions */
    ngx_queues_store_totals_t  totals;        /* of the project */
    ngx_uint_t                 empty;         /* it has no resource at all */
    int64_t                    bytes;         /* -1: not measured */
    ngx_uint_t                 measuring;     /* maintenance has to go on */
    ngx_queues_list_t          largest;       /* resource sizes */
    ngx_queues_list_t          queues;
} ngx_queues_store_scrape_t;


#pragma GCC visibility push(hidden)


/*
 * Lists projects by their roots; call it on ngx_queues_store_known_key().  A
 * project appears shortly after its first use.
 */
ngx_queues_store_declare(ngx_queues_store_known_list,
    ngx_queues_store_page_args_t);

/*
 * A project's totals, its queues by name, then its Pub/Sub subscriptions.  With
 * limit 0 there are no queues and no cursor.  A short or empty page may still
 * have a cursor.  An empty project is eventually forgotten.
 */
ngx_queues_store_declare(ngx_queues_store_metrics_queues,
    ngx_queues_store_page_args_t);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_METRICS_H_INCLUDED_ */
