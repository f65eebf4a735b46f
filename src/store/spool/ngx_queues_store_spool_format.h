
/*
 * The spool's files, format version 1.  Every later release must read them.
 *
 * A name is SEQUENCE-RANDOM-SIZE-MESSAGES, with 16, 8, 8 and 4 lowercase hex
 * digits.  So names sort by arrival, and a listing needs no stat().  A file is:
 *
 *     "ngxqspl"    7 bytes
 *     version      1
 *     key id       4    which line of queues_secret_file it needs
 *     salt         16   gives each file its own key
 *     tag          16   of AES-256-GCM
 *     record            encrypted; see ngx_queues_spool_describe()
 */

#ifndef _NGX_QUEUES_STORE_SPOOL_FORMAT_H_INCLUDED_
#define _NGX_QUEUES_STORE_SPOOL_FORMAT_H_INCLUDED_


#include "../log/ngx_queues_store_log.h"
#include "../queue/ngx_queues_store_queue.h"
#include "../../base/crypto/ngx_queues_base_seal.h"


#define NGX_QUEUES_SPOOL_NAME_LEN  39
#define NGX_QUEUES_SPOOL_HEADER    44
#define NGX_QUEUES_SPOOL_FILE_MAX  (8 * 1024 * 1024)

/* so that later ones do not wrap around */
#define NGX_QUEUES_SPOOL_SEQUENCE_MAX  ((uint64_t) INT64_MAX)


typedef struct {
    uint64_t                      sequence;     /* about us since 1970 */
    uint32_t                      random;
    uint32_t                      size;         /* of the whole file */
    uint32_t                      messages;
} ngx_queues_spool_file_t;


/* see redis/lib/ticket.lua */
typedef struct {
    uint64_t                      worker;
    uint64_t                      slot;
    uint64_t                      serial;
} ngx_queues_spool_ticket_t;


/* a request: a push if that has items, or else a send of one message */
typedef struct {
    ngx_queues_spool_ticket_t     ticket;
    uint64_t                      arrived;      /* ms since 1970 */
    ngx_queues_store_sending_t    send;         /* a push has only its root */
    ngx_queues_store_send_t       message;
    ngx_queues_store_log_push_t   push;
} ngx_queues_spool_record_t;


#define ngx_queues_spool_is_ordered(record)                                   \
    ((record)->send.fifo || (record)->push.nitems)


#pragma GCC visibility push(hidden)


/* Writes a null-terminated name, and returns p. */
char *ngx_queues_spool_name_print(u_char *p,
    const ngx_queues_spool_file_t *file);
ngx_int_t ngx_queues_spool_name_parse(const char *name,
    ngx_queues_spool_file_t *file);

/* Orders two files like their names, for qsort(). */
int ngx_queues_spool_compare(const void *one, const void *other);


/* Afterwards, the record's strings point into the text. */
ngx_int_t ngx_queues_spool_encode(ngx_pool_t *pool,
    ngx_queues_spool_record_t *record, ngx_str_t *text);

/* Writes NGX_QUEUES_SPOOL_HEADER + text->len bytes. */
ngx_int_t ngx_queues_spool_encrypt(ngx_queues_base_seal_key_t *key,
    ngx_str_t *text, u_char *content);

/*
 * Decrypts and decodes a file into the pool.  NGX_DECLINED with the reason, or
 * NGX_ERROR when out of memory.
 */
ngx_int_t ngx_queues_spool_decode(ngx_pool_t *pool,
    ngx_queues_base_seal_key_t **keys, ngx_uint_t nkeys, ngx_str_t *content,
    ngx_queues_spool_record_t *record, const char **reason);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SPOOL_FORMAT_H_INCLUDED_ */
