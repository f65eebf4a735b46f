
/* The files that a replay reads and sends at once. */

#ifndef _NGX_QUEUES_STORE_SPOOL_BATCH_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_BATCH_H_INCLUDED_


#include "ngx_queues_store_spool_io.h"
#include "ngx_queues_store_spool_ticket.h"


typedef enum {
    NGX_QUEUES_REPLAY_PENDING = 0,
    NGX_QUEUES_REPLAY_STORED,
    NGX_QUEUES_REPLAY_KNOWN,        /* Redis had its ticket */
    NGX_QUEUES_REPLAY_REJECTED,
    NGX_QUEUES_REPLAY_GONE          /* another replayer has moved the file */
} ngx_queues_replay_outcome_e;


typedef struct ngx_queues_replay_batch_s  ngx_queues_replay_batch_t;

typedef struct {
    ngx_queues_replay_batch_t       *batch;
    ngx_queues_spool_file_t          file;
    ngx_queues_spool_record_t        record;
    ngx_queues_spool_declaration_e   declaration;   /* when it was sent */

    ngx_queues_replay_outcome_e      outcome;
    const char                      *reason;    /* why it waits or is rejected;
                                                   a constant */
    ngx_str_t                        detail;
    ngx_queues_store_code_e          limit;     /* at which it waits */
    ngx_queues_store_log_item_t     *mismatch;  /* with its log's encryption */

    ngx_err_t                        err;       /* of its move */
} ngx_queues_replay_entry_t;


struct ngx_queues_replay_batch_s {
    ngx_pool_t                      *pool;
    ngx_queues_replay_entry_t       *entries;
    ngx_uint_t                       n;
    ngx_uint_t                       nfinished; /* before the first pending */

    ngx_queue_t                      order;     /* of its FIFO sends */
    ngx_queues_spool_turn_t          turn;      /* of the last call */
    ngx_uint_t                       calls;
    void                           (*done)(void *data);
    void                            *data;
};


#pragma GCC visibility push(hidden)

/*
 * In a thread: reads some of the n files.  It reads none if a kept file's time
 * has not come.  Returns an error that is not one file's own, or 0.
 */
ngx_err_t ngx_queues_replay_batch_read(ngx_queues_replay_batch_t *batch,
    u_char *folder, ngx_queues_spool_place_e place,
    ngx_queues_spool_file_t *files, ngx_uint_t n);

/* Sends the pending requests, and calls done, possibly before it returns. */
void ngx_queues_replay_batch_send(ngx_queues_replay_batch_t *batch);

void ngx_queues_replay_batch_free(ngx_queues_replay_batch_t *batch);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_BATCH_H_INCLUDED_ */
