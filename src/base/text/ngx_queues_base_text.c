
#include "ngx_queues_base_text.h"


static ngx_int_t ngx_queues_base_hex_digit(u_char c);
static u_char *ngx_queues_base_two_digits(u_char *p, uint32_t n);


ngx_int_t
ngx_queues_base_hex_parse(ngx_str_t *text, u_char *dst)
{
    u_char     *p, *last;
    ngx_int_t   high, low;

    if (text->len % 2) {
        return NGX_ERROR;
    }

    p = text->data;
    last = p + text->len;

    for ( /* void */ ; p < last; p += 2) {
        high = ngx_queues_base_hex_digit(p[0]);
        low = ngx_queues_base_hex_digit(p[1]);

        if (high == NGX_ERROR || low == NGX_ERROR) {
            return NGX_ERROR;
        }

        *dst++ = (u_char) (high << 4 | low);
    }

    return NGX_OK;
}


u_char *
ngx_queues_base_hex_print(u_char *p, const u_char *data, size_t len)
{
    static const u_char  hex[] = "0123456789abcdef";

    for ( /* void */ ; len; len--, data++) {
        *p++ = hex[*data >> 4];
        *p++ = hex[*data & 0x0f];
    }

    return p;
}


static ngx_int_t
ngx_queues_base_hex_digit(u_char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }

    c |= 0x20;

    if (c >= 'a' && c <= 'f') {
        return c - 'a' + 10;
    }

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_base_decimal_parse(ngx_str_t *text, uint64_t *n)
{
    u_char    *p, *last;
    uint64_t   sum, digit;

    if (text->len == 0) {
        return NGX_ERROR;
    }

    p = text->data;
    last = p + text->len;

    for (sum = 0; p < last; p++) {
        if (*p < '0' || *p > '9') {
            return NGX_ERROR;
        }

        digit = *p - '0';

        if (sum >= UINT64_MAX / 10 && sum > (UINT64_MAX - digit) / 10) {
            return NGX_ERROR;
        }

        sum = sum * 10 + digit;
    }

    *n = sum;

    return NGX_OK;
}


void
ngx_queues_base_trim(ngx_str_t *text, const char *characters)
{
    size_t  n;

    n = ngx_strlen(characters);

    while (text->len && memchr(characters, text->data[0], n)) {
        text->data++;
        text->len--;
    }

    while (text->len && memchr(characters, text->data[text->len - 1], n)) {
        text->len--;
    }
}


ngx_int_t
ngx_queues_base_word(ngx_str_t *text, u_char separator, ngx_str_t *word)
{
    u_char  *last;

    if (text->len == 0) {
        return NGX_ERROR;
    }

    last = memchr(text->data, separator, text->len);

    if (last == NULL) {
        *word = *text;
        text->data += text->len;
        text->len = 0;

        return NGX_OK;
    }

    word->data = text->data;
    word->len = last - text->data;

    text->data += word->len + 1;
    text->len -= word->len + 1;

    return NGX_OK;
}


u_char *
ngx_queues_base_decimal_print(u_char *p, uint64_t n)
{
    u_char  *digit, digits[NGX_QUEUES_BASE_DECIMAL_MAX];
    size_t   len;

    if (n < 10) {
        *p++ = (u_char) ('0' + n);
        return p;
    }

    if (n < 100) {
        return ngx_queues_base_two_digits(p, (uint32_t) n);
    }

    digit = digits + NGX_QUEUES_BASE_DECIMAL_MAX;

    do {
        *--digit = (u_char) ('0' + n % 10);
        n /= 10;
    } while (n);

    len = digits + NGX_QUEUES_BASE_DECIMAL_MAX - digit;

    return ngx_cpymem(p, digit, len);
}


ngx_int_t
ngx_queues_base_calendar_days(ngx_uint_t year, ngx_uint_t month, ngx_uint_t day,
    int64_t *days)
{
    ngx_uint_t  leap, last;

    static const u_char  lengths[] = {
        31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31
    };

    if (month == 0 || month > 12) {
        return NGX_ERROR;
    }

    leap = (year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
    last = lengths[month - 1] + (month == 2 && leap);

    if (day == 0 || day > last) {
        return NGX_ERROR;
    }

    /*
     * Years begin in March: the leap day is the last one (Hinnant).  400 of
     * them more, 146097 days, keep the year before the year 0 from being less
     * than 0.
     */

    year += 400;

    if (month > 2) {
        month -= 3;

    } else {
        month += 9;
        year--;
    }

    *days = (int64_t) (365 * year + year / 4 - year / 100 + year / 400
                       + (153 * month + 2) / 5 + day - 1)
            - 719468 - 146097;

    return NGX_OK;
}


u_char *
ngx_queues_base_time_print(u_char *p, int64_t seconds)
{
    ngx_uint_t  days, clock, era, year, month, day;

    seconds = ngx_max(seconds, 0);
    seconds = ngx_min(seconds, 253402300799);   /* 9999-12-31T23:59:59Z */

    clock = seconds % 86400;

    /*
     * Days from 0000-03-01, in eras of 400 years: with the year beginning in
     * March the leap day is its last one (Hinnant, civil_from_days).
     */

    days = seconds / 86400 + 719468;
    era = days / 146097;
    days = days % 146097;

    year = (days - days / 1460 + days / 36524 - days / 146096) / 365;
    days = days - (365 * year + year / 4 - year / 100);
    month = (5 * days + 2) / 153;
    day = days - (153 * month + 2) / 5 + 1;

    year += era * 400;

    if (month < 10) {
        month += 3;

    } else {
        month -= 9;
        year++;
    }

    p = ngx_queues_base_two_digits(p, year / 100);
    p = ngx_queues_base_two_digits(p, year % 100);
    *p++ = '-';
    p = ngx_queues_base_two_digits(p, month);
    *p++ = '-';
    p = ngx_queues_base_two_digits(p, day);
    *p++ = 'T';
    p = ngx_queues_base_two_digits(p, clock / 3600);
    *p++ = ':';
    p = ngx_queues_base_two_digits(p, clock / 60 % 60);
    *p++ = ':';
    p = ngx_queues_base_two_digits(p, clock % 60);
    *p++ = 'Z';

    return p;
}


static u_char *
ngx_queues_base_two_digits(u_char *p, uint32_t n)
{
    uint32_t  tens;

    tens = n * 103 >> 10;                   /* n / 10, for n below 100 */

    *p++ = (u_char) ('0' + tens);
    *p++ = (u_char) ('0' + n - 10 * tens);

    return p;
}
