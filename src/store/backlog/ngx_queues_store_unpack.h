
/*
 * Unpacks the messages of a reply before its caller sees them.  See "Reads" in
 * docs/internals/backlog.md.
 */

#ifndef _NGX_QUEUES_STORE_UNPACK_H_INCLUDED_
#define _NGX_QUEUES_STORE_UNPACK_H_INCLUDED_


#include "ngx_queues_store_files.h"
#include "../core/ngx_queues_store_call.h"
#include "../push/ngx_queues_store_push.h"


/* the messages of one receive, one push claim or one page */
typedef struct {
    ngx_queues_store_received_t  *received;
    ngx_queues_store_place_t      place;
    uint64_t                      token;
    ngx_queues_store_claimed_t   *claimed;   /* NULL unless it is a claim */
    ngx_queues_file_t            *contents;  /* one for each message */
} ngx_queues_unpack_batch_t;


#pragma GCC visibility push(hidden)


/*
 * Takes over a call whose result has packed messages, and ends it, perhaps
 * before returning.  reply is the outermost one.
 */
void ngx_queues_store_unpack(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);

/*
 * Takes the messages that must not be delivered out of a batch, reports them to
 * Redis and updates the result.  If the contents are NULL, none could be read,
 * for this cause.  The pool is the reply's.
 */
void ngx_queues_unpack_withhold(ngx_queues_store_call_t *call,
    ngx_queues_unpack_batch_t *batch, const char *cause, ngx_pool_t *pool,
    ngx_queues_store_result_t *result);

/* Fails the calls that wait for files.  It precedes their callers' exit. */
void ngx_queues_store_unpack_exit(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_UNPACK_H_INCLUDED_ */
