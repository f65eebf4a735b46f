
/*
 * What Redis is told of projects: many in one call, one call at a time.  What
 * is urgent goes at the end of this turn of the event loop, and the rest by and
 * by; what was not told is told again, before the others.  For src/store only.
 */

#ifndef _NGX_QUEUES_STORE_BATCH_H_INCLUDED_
#define _NGX_QUEUES_STORE_BATCH_H_INCLUDED_


#include "ngx_queues_store_project.h"
#include "../core/ngx_queues_store_function.h"
#include "../../base/text/ngx_queues_base_text.h"


typedef struct {
    ngx_str_t          root;
    ngx_str_t          delay;    /* project_note only: ms, or "-1" */
    u_char             digits[NGX_INT64_LEN];
} ngx_queues_store_batch_row_t;


typedef struct {
    ngx_queues_list_t  projects;
} ngx_queues_store_batch_args_t;


/* what is told: q is what a project has in the lists of this batch */
typedef struct {
    const ngx_queues_function_t *function;
    ngx_str_t      key;
    ngx_msec_t     gap;          /* between calls */

    void         (*row)(ngx_queue_t *q, ngx_queues_store_batch_row_t *row);

    /* it was told, and is in no list any more */
    void         (*told)(ngx_queue_t *q);

    /* logs a failure */
    void         (*failed)(const char *reason);
} ngx_queues_store_batch_kind_t;


typedef struct {
    void          *unused[3];

    /* event ident must be after 3 pointers as in ngx_connection_t */
    ngx_socket_t   ident;

    ngx_queues_store_batch_kind_t *kind;

    ngx_event_t    timer;        /* what is not urgent; a pause */
    ngx_event_t    send;         /* posted */

    ngx_queue_t    urgent;
    ngx_queue_t    later;
    ngx_queue_t    sent;         /* in the call under way */

    ngx_msec_t     called;       /* the last time */
    ngx_uint_t     failures;     /* in a row */

    unsigned       calling:1;
    unsigned       paused:1;
} ngx_queues_store_batch_t;


#pragma GCC visibility push(hidden)


/* The exit comes after that of the links. */
void ngx_queues_store_batch_init(ngx_queues_store_batch_t *b,
    ngx_queues_store_batch_kind_t *kind, ngx_cycle_t *cycle);
void ngx_queues_store_batch_exit(ngx_queues_store_batch_t *b);

/* Something was put into one of the lists. */
void ngx_queues_store_batch_next(ngx_queues_store_batch_t *b);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_BATCH_H_INCLUDED_ */
