
/*
 * The two templates of a webhook signature: the signed text, such as
 * "{time}.{body}", and the format of its header, such as "t={time},v1={mac}".
 */

#ifndef _NGX_QUEUES_BASE_TEMPLATE_H_INCLUDED_
#define _NGX_QUEUES_BASE_TEMPLATE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define NGX_QUEUES_BASE_TEMPLATE_MAX  128       /* bytes */

#define ngx_queues_base_slot_bit(slot)  ((ngx_uint_t) 1 << (slot))


/* the placeholders */
typedef enum {
    NGX_QUEUES_BASE_SLOT_BODY = 0,
    NGX_QUEUES_BASE_SLOT_TIME,
    NGX_QUEUES_BASE_SLOT_METHOD,
    NGX_QUEUES_BASE_SLOT_URL,
    NGX_QUEUES_BASE_SLOT_ID,                    /* only in built-in schemes */
    NGX_QUEUES_BASE_SLOT_MAC,
    NGX_QUEUES_BASE_SLOT_UNKNOWN,
    NGX_QUEUES_BASE_SLOT_END
} ngx_queues_base_slot_e;


/* the text around one value in a header */
typedef struct {
    ngx_str_t                 prefix;
    ngx_str_t                 suffix;
} ngx_queues_base_entry_t;


/* A header is a list of entries, in any order.  Unknown ones are ignored. */
typedef struct {
    ngx_queues_base_entry_t   mac;
    ngx_queues_base_entry_t   time;
    ngx_str_t                 separator;  /* a character and any spaces;
                                             empty: there is one entry */
    unsigned                  has_time:1;
    unsigned                  time_last:1;
} ngx_queues_base_format_t;


#pragma GCC visibility push(hidden)


/* Takes a literal, which may be empty, and the next placeholder off "rest". */
ngx_queues_base_slot_e ngx_queues_base_template_next(ngx_str_t *rest,
    ngx_str_t *literal);

/* Returns the rule that a signed text breaks, or NULL and its slots' bits. */
const char *ngx_queues_base_template_check(const ngx_str_t *text,
    ngx_uint_t *slots);

/* Returns the broken rule or NULL.  The format points into the text. */
const char *ngx_queues_base_format_parse(const ngx_str_t *text,
    ngx_queues_base_format_t *format);

/*
 * Takes entries off a header's value, up to the next one of this kind.
 * NGX_DECLINED if there is none.
 */
ngx_int_t ngx_queues_base_format_find(const ngx_queues_base_format_t *format,
    const ngx_queues_base_entry_t *entry, ngx_str_t *rest, ngx_str_t *value);

/* Appends an entry to a header's value, which has room for it. */
void ngx_queues_base_format_append(const ngx_queues_base_format_t *format,
    const ngx_queues_base_entry_t *entry, const ngx_str_t *value,
    ngx_str_t *header);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_TEMPLATE_H_INCLUDED_ */
