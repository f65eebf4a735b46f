
#include "ngx_queues_base_redact.h"
#include "ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_REDACT_PREFIX     12
#define NGX_QUEUES_BASE_REDACT_SHORT      6

#define NGX_QUEUES_BASE_REDACT_ENTITY     sizeof("#x10ffff;")

/* a run of other characters, whose bytes depend on the assumed charset */
#define NGX_QUEUES_BASE_REDACT_NON_ASCII  0x80


/* The few digits of an escape cannot overflow. */

static ngx_int_t
ngx_queues_base_redact_number(const u_char *p, size_t len, size_t base)
{
    size_t       i;
    ngx_int_t    n;
    const char  *digit;

    static const char  digits[] = "0123456789abcdef";

    for (n = 0, i = 0; i < len; i++) {
        digit = memchr(digits, ngx_tolower(p[i]), base);
        if (digit == NULL) {
            return NGX_ERROR;
        }

        n = n * (ngx_int_t) base + (digit - digits);
    }

    return len ? n : NGX_ERROR;
}


/* These three read what follows "%", "\" or "&".  NGX_ERROR: no escape. */

static ngx_int_t
ngx_queues_base_redact_hex(u_char **pos, const u_char *last, size_t digits)
{
    ngx_int_t  c;

    if ((size_t) (last - *pos) < digits) {
        return NGX_ERROR;
    }

    c = ngx_queues_base_redact_number(*pos, digits, 16);

    if (c != NGX_ERROR) {
        *pos += digits;
    }

    return c;
}


static ngx_int_t
ngx_queues_base_redact_backslash(u_char **pos, const u_char *last)
{
    u_char     letter;
    ngx_int_t  c;

    if (*pos == last) {
        return NGX_ERROR;
    }

    letter = *(*pos)++;

    if (letter == 'n' || letter == 'r' || letter == 't') {
        return ' ';
    }

    if (letter != 'u' && letter != 'x') {
        return letter;
    }

    c = ngx_queues_base_redact_hex(pos, last, letter == 'u' ? 4 : 2);

    return c == NGX_ERROR ? letter : c;
}


static ngx_int_t
ngx_queues_base_redact_entity(u_char **pos, const u_char *last)
{
    u_char      *end;
    ngx_int_t    c;
    ngx_str_t    name;
    ngx_uint_t   i;

    static const char *const  names[] = { "amp", "apos", "gt", "lt", "quot" };
    static const u_char       characters[] = "&'><\"";

    end = memchr(*pos, ';', ngx_min((size_t) (last - *pos),
                                    NGX_QUEUES_BASE_REDACT_ENTITY));
    if (end == NULL || end - *pos < 2) {
        return NGX_ERROR;
    }

    name.data = *pos;
    name.len = end - *pos;

    c = NGX_ERROR;

    if (name.data[0] == '#') {
        c = ngx_tolower(name.data[1]) == 'x'
            ? ngx_queues_base_redact_number(name.data + 2, name.len - 2, 16)
            : ngx_queues_base_redact_number(name.data + 1, name.len - 1, 10);
    }

    for (i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (ngx_queues_text_is(&name, names[i])) {
            c = characters[i];
        }
    }

    if (c != NGX_ERROR) {
        *pos = end + 1;
    }

    return c;
}


/* An escape's result can begin another escape, as in "%252F". */

static u_char
ngx_queues_base_redact_character(u_char **pos, const u_char *last)
{
    ngx_int_t  c, decoded;

    decoded = *(*pos)++;

    do {
        c = decoded;

        switch (c) {

        case '%':
            decoded = ngx_queues_base_redact_hex(pos, last, 2);
            break;

        case '\\':
            decoded = ngx_queues_base_redact_backslash(pos, last);
            break;

        case '&':
            decoded = ngx_queues_base_redact_entity(pos, last);
            break;

        default:
            decoded = NGX_ERROR;
        }

    } while (decoded != NGX_ERROR);

    if (c <= ' ' || c == '+') {
        return ' ';
    }

    return (u_char) ngx_min(c, NGX_QUEUES_BASE_REDACT_NON_ASCII);
}


/* A run of spaces, or of non-ASCII characters, is one symbol. */

static u_char
ngx_queues_base_redact_symbol(u_char **pos, const u_char *last)
{
    u_char  *next, symbol;

    symbol = ngx_queues_base_redact_character(pos, last);

    if (symbol == ' ' || symbol == NGX_QUEUES_BASE_REDACT_NON_ASCII) {
        next = *pos;

        while (next < last
               && ngx_queues_base_redact_character(&next, last) == symbol)
        {
            *pos = next;
        }
    }

    return symbol;
}


/* Every offset is read, because a secret may follow a stray "%" or "\". */

void
ngx_queues_base_redact_init(ngx_queues_base_redact_t *mask, ngx_str_t *text,
    ngx_uint_t is_cut)
{
    u_char  *p;
    size_t   i;

    mask->text = *text;
    mask->is_cut = is_cut;

    ngx_memzero(mask->starts_word, text->len + 1);
    mask->starts_word[0] = 1;

    for (i = 0; i < text->len; i++) {
        p = text->data + i;

        mask->symbols[i] = ngx_queues_base_redact_symbol(&p,
                                                       text->data + text->len);
        mask->ends[i] = (uint16_t) (p - text->data);

        if (!ngx_queues_base_is_alnum(mask->symbols[i])) {
            mask->starts_word[mask->ends[i]] = 1;
        }
    }
}


/* Returns the end of the secret that begins at this offset, or 0. */

static size_t
ngx_queues_base_redact_match(ngx_queues_base_redact_t *mask, size_t start,
    ngx_str_t *symbols)
{
    size_t  n, end;

    end = start;

    for (n = 0; n < symbols->len && end < mask->text.len; n++) {
        if (mask->symbols[end] != symbols->data[n]) {
            break;
        }

        end = mask->ends[end];
    }

    if (n >= NGX_QUEUES_BASE_REDACT_PREFIX
        || (mask->is_cut && end == mask->text.len))
    {
        return end;
    }

    if (n < symbols->len) {
        return 0;
    }

    if (n >= NGX_QUEUES_BASE_REDACT_SHORT) {
        return end;
    }

    if (end < mask->text.len && !mask->starts_word[end]
        && ngx_queues_base_is_alnum(mask->symbols[end]))
    {
        return 0;
    }

    return (mask->starts_word[start]
            || !ngx_queues_base_is_alnum(symbols->data[0])) ? end : 0;
}


void
ngx_queues_base_redact(ngx_queues_base_redact_t *mask, ngx_str_t *secret)
{
    u_char     *p, *last;
    u_char      buf[NGX_QUEUES_BASE_REDACT_TEXT_MAX];
    size_t      i, end;
    ngx_str_t   symbols = { 0, buf };

    if (secret->len == 0) {
        return;
    }

    p = secret->data;
    last = p + secret->len;

    do {
        buf[symbols.len++] = ngx_queues_base_redact_symbol(&p, last);
    } while (p < last && symbols.len < sizeof(buf));

    /* "token=+" would hide every space */

    if (symbols.len == 1 && buf[0] == ' ') {
        return;
    }

    for (i = 0; i < mask->text.len; i++) {
        end = (mask->symbols[i] == buf[0])
              ? ngx_queues_base_redact_match(mask, i, &symbols) : 0;

        if (end) {
            ngx_memset(mask->text.data + i, '*', end - i);
            i = end - 1;
        }
    }
}
