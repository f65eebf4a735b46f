
/*
 * The JSON writer.  It grows in a pool, escapes strings and places commas.
 * After a failed allocation all calls do nothing, so check once at the end.
 *
 * "name" is the member's name, which must need no escaping.  It is NULL for an
 * array element, for the whole document and after ngx_queues_json_key().
 */

#ifndef _NGX_QUEUES_BASE_WRITER_H_INCLUDED_
#define _NGX_QUEUES_BASE_WRITER_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


typedef struct {
    u_char       *start;
    u_char       *pos;
    u_char       *end;
    ngx_pool_t   *pool;
    size_t        hint;        /* the size of the first buffer; only a guess */
    unsigned      secret:1;    /* wipe outgrown buffers; set before writing */
    unsigned      failed:1;
} ngx_queues_json_t;


#pragma GCC visibility push(hidden)


void ngx_queues_json_init(ngx_queues_json_t *out, ngx_pool_t *pool,
    size_t hint);

/* The text so far, in the pool.  NGX_ERROR if an allocation failed. */
ngx_int_t ngx_queues_json_finish(ngx_queues_json_t *out, ngx_str_t *text);


void ngx_queues_json_object(ngx_queues_json_t *out, const char *name);
void ngx_queues_json_array(ngx_queues_json_t *out, const char *name);
void ngx_queues_json_end_object(ngx_queues_json_t *out);
void ngx_queues_json_end_array(ngx_queues_json_t *out);

/* A member name that is data; its value follows without a name. */
void ngx_queues_json_key(ngx_queues_json_t *out, const ngx_str_t *key);

/* Strings of any bytes.  Invalid UTF-8 becomes U+FFFD. */
void ngx_queues_json_string(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *value);
void ngx_queues_json_cstring(ngx_queues_json_t *out, const char *name,
    const char *value);

/* A string with %V and %s, which are escaped, and %L (int64_t). */
void ngx_queues_json_format(ngx_queues_json_t *out, const char *name,
    const char *format, ...);

void ngx_queues_json_int(ngx_queues_json_t *out, const char *name, int64_t n);
void ngx_queues_json_uint(ngx_queues_json_t *out, const char *name, uint64_t n);
void ngx_queues_json_bool(ngx_queues_json_t *out, const char *name,
    ngx_uint_t value);
void ngx_queues_json_null(ngx_queues_json_t *out, const char *name);

/* Seconds since 1970, as "2026-10-13T17:02:40Z". */
void ngx_queues_json_time(ngx_queues_json_t *out, const char *name,
    int64_t seconds);

/*
 * Valid JSON, byte for byte.  Without a name, it may also be several members
 * or elements, or nothing.
 */
void ngx_queues_json_raw(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *json);


/*
 * A string in parts.  A printer with a known maximum can write a part in place:
 * it starts where ngx_queues_json_reserve() says, and its end becomes out->pos.
 */
void ngx_queues_json_open_string(ngx_queues_json_t *out, const char *name);
void ngx_queues_json_close_string(ngx_queues_json_t *out);
void ngx_queues_json_append_text(ngx_queues_json_t *out, const ngx_str_t *text);

/* Adds bytes as they are, with no comma. */
void ngx_queues_json_append(ngx_queues_json_t *out, const void *data,
    size_t len);

u_char *ngx_queues_json_grow(ngx_queues_json_t *out, size_t size);


/* Returns out->pos, with space for size bytes; NULL after a failure. */

static ngx_inline u_char *
ngx_queues_json_reserve(ngx_queues_json_t *out, size_t size)
{
    return (size < (size_t) (out->end - out->pos))
           ? out->pos : ngx_queues_json_grow(out, size);
}


/* Writes the comma and the name, and returns space for a value of that size. */

static ngx_inline u_char *
ngx_queues_json_member(ngx_queues_json_t *out, const char *name, size_t size)
{
    u_char  *p;
    size_t   len;

    len = name ? ngx_strlen(name) : 0;

    p = ngx_queues_json_reserve(out, len + size + sizeof(",\"\":") - 1);
    if (p == NULL) {
        return NULL;
    }

    /* no value ends in one of these */

    if (p != out->start && p[-1] != '{' && p[-1] != '[' && p[-1] != ':') {
        *p++ = ',';
    }

    if (name) {
        *p++ = '"';
        p = ngx_cpymem(p, name, len);
        *p++ = '"';
        *p++ = ':';
    }

    return p;
}


/*
 * Strings whose content is already escaped, or cannot need it.  Messages are
 * mostly these, so they are inline: a literal name then needs no strlen().
 */

static ngx_inline void
ngx_queues_json_escaped(ngx_queues_json_t *out, const char *name,
    const ngx_str_t *value)
{
    u_char  *p;

    p = ngx_queues_json_member(out, name, value->len + 2);
    if (p == NULL) {
        return;
    }

    *p++ = '"';

    if (value->len) {
        p = ngx_cpymem(p, value->data, value->len);
    }

    *p = '"';
    out->pos = p + 1;
}


static ngx_inline void
ngx_queues_json_printed(ngx_queues_json_t *out, const char *name,
    const u_char *start, const u_char *end)
{
    ngx_str_t  text = { end - start, (u_char *) start };

    ngx_queues_json_escaped(out, name, &text);
}


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_WRITER_H_INCLUDED_ */
