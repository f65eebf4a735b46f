
#include "ngx_queues_base_base64.h"


/* what of a text is not a digit of both alphabets, as bits */

#define NGX_QUEUES_BASE_BASE64_STANDARD  0x40
#define NGX_QUEUES_BASE_BASE64_URL       0x80
#define NGX_QUEUES_BASE_BASE64_NONE      0xc0


/* values of the digits, with those bits */

static const u_char  ngx_queues_base_base64_digits[256] = {
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0x7e, 0xc0, 0xbe, 0xc0, 0x7f,
    0x34, 0x35, 0x36, 0x37, 0x38, 0x39, 0x3a, 0x3b,
    0x3c, 0x3d, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0x00, 0x01, 0x02, 0x03, 0x04, 0x05, 0x06,
    0x07, 0x08, 0x09, 0x0a, 0x0b, 0x0c, 0x0d, 0x0e,
    0x0f, 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16,
    0x17, 0x18, 0x19, 0xc0, 0xc0, 0xc0, 0xc0, 0xbf,
    0xc0, 0x1a, 0x1b, 0x1c, 0x1d, 0x1e, 0x1f, 0x20,
    0x21, 0x22, 0x23, 0x24, 0x25, 0x26, 0x27, 0x28,
    0x29, 0x2a, 0x2b, 0x2c, 0x2d, 0x2e, 0x2f, 0x30,
    0x31, 0x32, 0x33, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,

    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0,
    0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0, 0xc0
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
    kinds = 0;

    for ( /* void */ ; last - p >= 4; p += 4) {
        kinds |= ngx_queues_base_base64_digits[p[0]]
                 | ngx_queues_base_base64_digits[p[1]]
                 | ngx_queues_base_base64_digits[p[2]]
                 | ngx_queues_base_base64_digits[p[3]];
    }

    for ( /* void */ ; p < last; p++) {
        kinds |= ngx_queues_base_base64_digits[*p];
    }

    kinds &= NGX_QUEUES_BASE_BASE64_NONE;

    if (kinds == NGX_QUEUES_BASE_BASE64_NONE) {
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
                & ~NGX_QUEUES_BASE_BASE64_NONE;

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
                            & ~NGX_QUEUES_BASE_BASE64_NONE);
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

    if (last - data == 2) {
        bits = data[0] << 16 | data[1] << 8;

        *p++ = digits[bits >> 18];
        *p++ = digits[bits >> 12 & 0x3f];
        *p++ = digits[bits >> 6 & 0x3f];

    } else if (last - data == 1) {
        bits = data[0] << 16;

        *p++ = digits[bits >> 18];
        *p++ = digits[bits >> 12 & 0x3f];
    }

    return p;
}


/* Returns the value of a character and adds its alphabet flags to *seen. */

static ngx_inline uint32_t
ngx_queues_base_base64_digit(u_char c, u_char *seen)
{
    *seen |= ngx_queues_base_base64_digits[c];

    return ngx_queues_base_base64_digits[c] & ~NGX_QUEUES_BASE_BASE64_NONE;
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
    seen = 0;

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

    if ((seen & NGX_QUEUES_BASE_BASE64_STANDARD)
        || (bits & ngx_queues_base_base64_spare[left]))
    {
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
