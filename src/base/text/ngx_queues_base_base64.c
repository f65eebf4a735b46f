
#include "ngx_queues_base_base64.h"


/* the alphabets that have a character */

#define NGX_QUEUES_BASE_BASE64_STANDARD  0x40
#define NGX_QUEUES_BASE_BASE64_URL       0x80
#define NGX_QUEUES_BASE_BASE64_BOTH      0xc0


/* values of the digits, with those bits; 0 for any other character */

static const u_char  ngx_queues_base_base64_digits[256] = {
    ['A'] = 0xc0, 0xc1, 0xc2, 0xc3, 0xc4, 0xc5, 0xc6, 0xc7, 0xc8, 0xc9,
    ['K'] = 0xca, 0xcb, 0xcc, 0xcd, 0xce, 0xcf, 0xd0, 0xd1, 0xd2, 0xd3,
    ['U'] = 0xd4, 0xd5, 0xd6, 0xd7, 0xd8, 0xd9,
    ['a'] = 0xda, 0xdb, 0xdc, 0xdd, 0xde, 0xdf, 0xe0, 0xe1, 0xe2, 0xe3,
    ['k'] = 0xe4, 0xe5, 0xe6, 0xe7, 0xe8, 0xe9, 0xea, 0xeb, 0xec, 0xed,
    ['u'] = 0xee, 0xef, 0xf0, 0xf1, 0xf2, 0xf3,
    ['0'] = 0xf4, 0xf5, 0xf6, 0xf7, 0xf8, 0xf9, 0xfa, 0xfb, 0xfc, 0xfd,
    ['+'] = 0x7e, ['/'] = 0x7f,
    ['-'] = 0xbe, ['_'] = 0xbf
};


/* bits of the last digit that stand for nothing, by len % 4 */

static const u_char  ngx_queues_base_base64_spare[] = { 0, 0, 0x0f, 0x03 };


static size_t ngx_queues_base_base64_unpadded(ngx_str_t *text);


ngx_int_t
ngx_queues_base_base64_check(ngx_str_t *text, size_t *size)
{
    u_char  *p, *last, kinds, spare;
    size_t   len;

    len = ngx_queues_base_base64_unpadded(text);

    if (len % 4 == 1 || (len < text->len && text->len % 4)) {
        return NGX_ERROR;
    }

    p = text->data;
    last = p + len;
    kinds = NGX_QUEUES_BASE_BASE64_BOTH;

    for ( /* void */ ; last - p >= 4; p += 4) {
        kinds &= ngx_queues_base_base64_digits[p[0]]
                 & ngx_queues_base_base64_digits[p[1]]
                 & ngx_queues_base_base64_digits[p[2]]
                 & ngx_queues_base_base64_digits[p[3]];
    }

    for ( /* void */ ; p < last; p++) {
        kinds &= ngx_queues_base_base64_digits[*p];
    }

    if (kinds == 0) {
        return NGX_ERROR;
    }

    *size = len / 4 * 3 + len % 4 * 3 / 4;

    spare = len ? ngx_queues_base_base64_digits[last[-1]]
                  & ngx_queues_base_base64_spare[len % 4]
                : 0;

    return (kinds == NGX_QUEUES_BASE_BASE64_URL || text->len % 4 || spare)
           ? NGX_DONE : NGX_OK;
}


u_char *
ngx_queues_base_base64_canonical(u_char *p, ngx_str_t *text)
{
    size_t               i, len;
    u_char               digit;
    static const u_char  digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                    "abcdefghijklmnopqrstuvwxyz0123456789+/";

    len = ngx_queues_base_base64_unpadded(text);

    for (i = 0; i < len; i++) {
        digit = ngx_queues_base_base64_digits[text->data[i]]
                & ~NGX_QUEUES_BASE_BASE64_BOTH;

        if (i == len - 1) {
            digit &= ~ngx_queues_base_base64_spare[len % 4];
        }

        *p++ = digits[digit];
    }

    for ( /* void */ ; i % 4; i++) {
        *p++ = '=';
    }

    return p;
}


size_t
ngx_queues_base_base64_size(ngx_str_t *text)
{
    return ngx_queues_base_base64_unpadded(text) * 3 / 4;
}


u_char *
ngx_queues_base_base64_decode(u_char *p, u_char *text, size_t size)
{
    size_t    done;
    uint32_t  bits, nbits;

    done = ngx_queues_base_base64_decode_blocks(p, text, size);
    text += done / 3 * 4;

    for (bits = 0, nbits = 0; done < size; text++) {
        bits = bits << 6 | (ngx_queues_base_base64_digits[*text]
                            & ~NGX_QUEUES_BASE_BASE64_BOTH);
        nbits += 6;

        if (nbits >= 8) {
            nbits -= 8;
            p[done++] = (u_char) (bits >> nbits);
        }
    }

    return p + size;
}


u_char *
ngx_queues_base_base64url_print(u_char *p, u_char *data, size_t len)
{
    u_char              *last;
    uint32_t             bits;
    static const u_char  digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                    "abcdefghijklmnopqrstuvwxyz0123456789-_";

    last = data + len;

    for ( /* void */ ; last - data >= 3; data += 3) {
        bits = data[0] << 16 | data[1] << 8 | data[2];

        *p++ = digits[bits >> 18];
        *p++ = digits[bits >> 12 & 0x3f];
        *p++ = digits[bits >> 6 & 0x3f];
        *p++ = digits[bits & 0x3f];
    }

    if (data < last) {
        bits = data[0] << 16 | (last - data == 2 ? data[1] << 8 : 0);

        *p++ = digits[bits >> 18];
        *p++ = digits[bits >> 12 & 0x3f];
    }

    if (last - data == 2) {
        *p++ = digits[data[1] << 2 & 0x3f];
    }

    return p;
}


/* Returns the value of a character, and limits *seen to its alphabets. */

static ngx_inline uint32_t
ngx_queues_base_base64_digit(u_char c, u_char *seen)
{
    *seen &= ngx_queues_base_base64_digits[c];

    return ngx_queues_base_base64_digits[c] & ~NGX_QUEUES_BASE_BASE64_BOTH;
}


ngx_int_t
ngx_queues_base_base64url_parse(ngx_str_t *text, u_char *dst, size_t *len)
{
    u_char    *p, *start, seen;
    size_t     i, left;
    uint32_t   bits;

    if (text->len % 4 == 1) {
        return NGX_ERROR;
    }

    p = text->data;
    start = dst;
    seen = NGX_QUEUES_BASE_BASE64_URL;

    for (left = text->len; left >= 4; left -= 4, p += 4) {
        bits = ngx_queues_base_base64_digit(p[0], &seen) << 18;
        bits |= ngx_queues_base_base64_digit(p[1], &seen) << 12;
        bits |= ngx_queues_base_base64_digit(p[2], &seen) << 6;
        bits |= ngx_queues_base_base64_digit(p[3], &seen);

        *dst++ = (u_char) (bits >> 16);
        *dst++ = (u_char) (bits >> 8);
        *dst++ = (u_char) bits;
    }

    bits = 0;

    for (i = 0; i < left; i++) {
        bits = bits << 6 | ngx_queues_base_base64_digit(p[i], &seen);

        if (i) {
            *dst++ = (u_char) (bits >> (6 - 2 * i));
        }
    }

    if (seen == 0 || (bits & ngx_queues_base_base64_spare[left])) {
        return NGX_ERROR;
    }

    *len = dst - start;

    return NGX_OK;
}


/* a padding that stands where none can be is no digit, and found as that */

static size_t
ngx_queues_base_base64_unpadded(ngx_str_t *text)
{
    size_t  len;

    len = text->len;

    while (len && text->len - len < 2 && text->data[len - 1] == '=') {
        len--;
    }

    return len;
}
