
#include "ngx_queues_base_number.h"


#define NGX_QUEUES_BASE_NUMBER_DIGITS  38
#define NGX_QUEUES_BASE_EXPONENT_MIN   (-128)
#define NGX_QUEUES_BASE_EXPONENT_MAX   126

/* more than the digits of any attribute can offset */
#define NGX_QUEUES_BASE_EXPONENT_TEXT  1048576


ngx_uint_t
ngx_queues_base_is_number(ngx_str_t *text)
{
    u_char     *p, *last, leading;
    ngx_int_t   digits, point, first, significant, exponent, sign;

    p = text->data;
    last = p + text->len;
    p += (*p == '+' || *p == '-');

    digits = first = significant = exponent = 0;
    leading = 0;

    for (point = -1; p < last && (*p | 0x20) != 'e'; p++) {

        if (*p == '.' && point < 0) {
            point = digits;
            continue;
        }

        if (*p < '0' || *p > '9') {
            return 0;
        }

        digits++;

        if (*p != '0') {
            first = first ? first : digits;
            leading = leading ? leading : *p;
            significant = digits - first + 1;
        }
    }

    if (p < last) {
        p++;
        sign = (p < last && *p == '-') ? -1 : 1;
        p += (p < last && (*p == '+' || *p == '-'));

        do {
            if (p == last || *p < '0' || *p > '9') {
                return 0;
            }

            exponent = exponent * 10 + (*p++ - '0');

            if (exponent > NGX_QUEUES_BASE_EXPONENT_TEXT) {
                return 0;
            }

        } while (p < last);

        exponent *= sign;
    }

    if (significant == 0) {
        return digits > 0;
    }

    exponent += (point < 0 ? digits : point) - first;

    return significant <= NGX_QUEUES_BASE_NUMBER_DIGITS
           && exponent >= NGX_QUEUES_BASE_EXPONENT_MIN
           && exponent + (significant > 1 || leading > '1')
              <= NGX_QUEUES_BASE_EXPONENT_MAX;
}
