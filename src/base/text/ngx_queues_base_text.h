
/*
 * Small codecs of texts: hex, decimal numbers and times.
 */

#ifndef _NGX_QUEUES_BASE_TEXT_H_INCLUDED_
#define _NGX_QUEUES_BASE_TEXT_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include "ngx_queues_base_base64.h"


#define NGX_QUEUES_BASE_DECIMAL_MAX  20
#define NGX_QUEUES_BASE_TIME_LEN     20

/* a literal */
#define ngx_queues_base_copy(p, text)                                         \
    ngx_cpymem(p, text, sizeof(text) - 1)

/* whether an ngx_str_t equals a C string */
#define ngx_queues_text_is(text, string)                                      \
    ((text)->len == ngx_strlen(string)                                        \
     && ngx_memcmp((text)->data, string, ngx_strlen(string)) == 0)

#define ngx_queues_text_is_nocase(text, string)                               \
    ((text)->len == ngx_strlen(string)                                        \
     && ngx_strncasecmp((text)->data, (u_char *) (string), (text)->len) == 0)

#define ngx_queues_text_starts(text, prefix)                                  \
    ((text)->len >= ngx_strlen(prefix)                                        \
     && ngx_memcmp((text)->data, prefix, ngx_strlen(prefix)) == 0)


#pragma GCC visibility push(hidden)


/*
 * Decodes hex digits of any case into dst with room for text->len / 2 bytes.
 * NGX_ERROR for an odd length or another character.
 */
ngx_int_t ngx_queues_base_hex_parse(ngx_str_t *text, u_char *dst);

/* Writes bytes as lowercase hex digits, and returns the end. */
u_char *ngx_queues_base_hex_print(u_char *p, const u_char *data, size_t len);

/*
 * Parses a whole text as a decimal number; leading zeros are fine, signs and
 * blanks are not.  NGX_ERROR for an empty text, another character and numbers
 * over 2^64 - 1.
 */
ngx_int_t ngx_queues_base_decimal_parse(ngx_str_t *text, uint64_t *n);

/*
 * Takes the first word off a text, and the one separator after it or the end.
 * A word may be empty.  NGX_ERROR where the text is.
 */
ngx_int_t ngx_queues_base_word(ngx_str_t *text, u_char separator,
    ngx_str_t *word);

/* Removes these characters from both ends of a text. */
void ngx_queues_base_trim(ngx_str_t *text, const char *characters);

/*
 * Writes a number in decimal, at most NGX_QUEUES_BASE_DECIMAL_MAX bytes, and
 * returns the end.
 */
u_char *ngx_queues_base_decimal_print(u_char *p, uint64_t n);

/*
 * Writes seconds since 1970 as RFC 3339 in UTC, "2026-10-13T17:02:40Z",
 * NGX_QUEUES_BASE_TIME_LEN bytes, and returns the end.  Times before 1970 are
 * written as 1970, after 9999 as the last second of 9999.
 */
u_char *ngx_queues_base_time_print(u_char *p, int64_t seconds);

/*
 * NGX_OK with the days from 1970-01-01 to a day of a year from 0 on; months
 * and days count from 1.  NGX_ERROR where there is no such day.
 */
ngx_int_t ngx_queues_base_calendar_days(ngx_uint_t year, ngx_uint_t month,
    ngx_uint_t day, int64_t *days);


#pragma GCC visibility pop


static ngx_inline ngx_uint_t
ngx_queues_text_equal(const ngx_str_t *a, const ngx_str_t *b)
{
    return a->len == b->len
           && (a->len == 0 || ngx_memcmp(a->data, b->data, a->len) == 0);
}


/* Removes the prefix if the text starts with it; returns 1 if it did. */

static ngx_inline ngx_uint_t
ngx_queues_text_skip(ngx_str_t *text, const char *prefix)
{
    if (!ngx_queues_text_starts(text, prefix)) {
        return 0;
    }

    text->data += ngx_strlen(prefix);
    text->len -= ngx_strlen(prefix);

    return 1;
}


/* Copies a text to p, points "to" at the copy, and returns the copy's end. */

static ngx_inline u_char *
ngx_queues_text_copy(u_char *p, ngx_str_t *to, const ngx_str_t *from)
{
    to->data = p;
    to->len = from->len;

    return from->len ? ngx_cpymem(p, from->data, from->len) : p;
}


/* Points a text at a copy of itself in the pool. */

static ngx_inline ngx_int_t
ngx_queues_text_keep(ngx_pool_t *pool, ngx_str_t *text)
{
    text->data = text->len ? ngx_pstrdup(pool, text) : (u_char *) "";

    return text->data ? NGX_OK : NGX_ERROR;
}


static ngx_inline ngx_uint_t
ngx_queues_text_is_printable(const ngx_str_t *text)
{
    size_t  i;

    for (i = 0; i < text->len; i++) {
        if (text->data[i] < ' ' || text->data[i] > '~') {
            return 0;
        }
    }

    return 1;
}


/* unlike isalnum(), independent of the locale */

static ngx_inline ngx_uint_t
ngx_queues_base_is_alnum(u_char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c >= '0' && c <= '9');
}


/* 1 if the text has only ASCII letters, digits and the other characters. */

static ngx_inline ngx_uint_t
ngx_queues_base_consists_of(const ngx_str_t *text, const char *others)
{
    size_t  i;

    for (i = 0; i < text->len; i++) {
        if (!ngx_queues_base_is_alnum(text->data[i])
            && memchr(others, text->data[i], ngx_strlen(others)) == NULL)
        {
            return 0;
        }
    }

    return 1;
}


#endif /* _NGX_QUEUES_BASE_TEXT_H_INCLUDED_ */
