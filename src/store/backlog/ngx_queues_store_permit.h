
/*
 * A permit is Redis's reply that a queue's sends must be packed, and how.  A
 * worker remembers it for a second, which saves sending each message twice.
 */

#ifndef _NGX_QUEUES_STORE_PERMIT_H_INCLUDED_
#define _NGX_QUEUES_STORE_PERMIT_H_INCLUDED_


#include "../queue/ngx_queues_store_queue_call.h"
#include "../../base/message/ngx_queues_base_packed.h"


/* the least that a file counts toward max_size */
#define NGX_QUEUES_PERMIT_FILE_MIN  4096


typedef enum {
    NGX_QUEUES_PERMIT_RECORDS = 0,
    NGX_QUEUES_PERMIT_FILES,
    NGX_QUEUES_PERMIT_OTHER_DIRECTORY   /* records, which is a fault */
} ngx_queues_permit_form_e;


typedef struct {
    uint32_t                  key;       /* the hash of the queue and archive */
    ngx_msec_t                granted;
    uint64_t                  stored;    /* messages in the queue */
    ngx_uint_t                copy_only; /* unsigned  copy_only:1; */
    ngx_queues_permit_form_e  form;
    size_t                    folder_len;
    u_char                    folder[NGX_QUEUES_BASE_FOLDER_MAX];

    /* what further sends may use */
    uint64_t                  files;
    uint64_t                  bytes;
} ngx_queues_permit_t;


#pragma GCC visibility push(hidden)

/*
 * Returns 1 and the remembered permit if it covers this send of so many bytes,
 * which is packed from "threshold" stored messages.  Always sets permit->key.
 */
ngx_uint_t ngx_queues_permit_use(const ngx_queues_store_sending_t *send,
    size_t size, uint64_t threshold, ngx_queues_permit_t *permit);

/* Takes a permit off the text of the error PACK, up to the messages' words. */
ngx_int_t ngx_queues_permit_parse(ngx_str_t *text, ngx_queues_permit_t *permit);

/* Remembers what a send of n messages and so many bytes leaves of its permit. */
void ngx_queues_permit_remember(ngx_queues_permit_t *permit, ngx_uint_t n,
    size_t size);

void ngx_queues_permit_forget(const ngx_queues_permit_t *permit);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_PERMIT_H_INCLUDED_ */
