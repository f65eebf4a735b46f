
#include "ngx_queues_base_proto.h"
#include "../text/ngx_queues_base_moment.h"
#include "../text/ngx_queues_base_scan.h"
#include "../text/ngx_queues_base_text.h"
#include "../text/ngx_queues_base_utf8.h"


/* an exponent that is further from 0 than any body is long */
#define NGX_QUEUES_BASE_PROTO_EXPONENT  (1LL << 50)

/* digits of which each number is a uint64_t */
#define NGX_QUEUES_BASE_PROTO_DIGITS    19

/* bytes of a string that holds a number or a time, once it is decoded */
#define NGX_QUEUES_BASE_PROTO_SHORT     64

/* ms since 1970: the first one of the year 1, and the first one after 9999 */
#define NGX_QUEUES_BASE_PROTO_FIRST     (-62135596800000LL)
#define NGX_QUEUES_BASE_PROTO_END       253402300800000LL


/* sum * 10^exponent; sum ends in no zero */

typedef struct {
    uint64_t                      sum;
    int64_t                       ndigits;      /* of sum */
    int64_t                       exponent;
} ngx_queues_base_proto_number_t;


static ngx_int_t ngx_queues_base_proto_open(ngx_queues_base_scan_t *in,
    ngx_queues_base_json_value_t *value, u_char *buf);
static ngx_int_t ngx_queues_base_proto_number(ngx_queues_base_scan_t *in,
    ngx_queues_base_proto_number_t *number);
static void ngx_queues_base_proto_digit(ngx_queues_base_proto_number_t *number,
    u_char c);
static ngx_int_t ngx_queues_base_proto_exponent(ngx_queues_base_scan_t *in,
    int64_t *exponent);


ngx_int_t
ngx_queues_base_proto_text(ngx_queues_base_json_value_t *value, u_char *buf,
    ngx_str_t *text)
{
    if (value->type != NGX_QUEUES_BASE_JSON_STRING) {
        return NGX_ERROR;
    }

    *text = value->raw;

    if (text->len == 0 || memchr(text->data, '\\', text->len) == NULL) {
        return NGX_OK;
    }

    text->data = buf;
    text->len = ngx_queues_base_json_decode(buf, &value->raw) - buf;

    /* only an escape can have been a lone surrogate */

    return ngx_queues_base_utf8_check(text);
}


ngx_int_t
ngx_queues_base_proto_integer(ngx_queues_base_json_value_t *value, int64_t min,
    int64_t max, int64_t *n)
{
    u_char                           buf[NGX_QUEUES_BASE_PROTO_SHORT];
    int64_t                          result;
    ngx_uint_t                       negative;
    ngx_queues_base_scan_t           in;
    ngx_queues_base_proto_number_t   number;

    if (value->type == NGX_QUEUES_BASE_JSON_NUMBER) {
        in = ngx_queues_base_scan(&value->raw);

    } else if (ngx_queues_base_proto_open(&in, value, buf) != NGX_OK) {
        return NGX_ERROR;
    }

    negative = ngx_queues_base_scan_take(&in, '-');

    if (ngx_queues_base_proto_number(&in, &number) != NGX_OK
        || in.pos != in.last
        || number.exponent < 0
        || number.ndigits + number.exponent > NGX_QUEUES_BASE_PROTO_DIGITS)
    {
        return NGX_ERROR;
    }

    for ( /* void */ ; number.exponent; number.exponent--) {
        number.sum *= 10;
    }

    if (number.sum > (uint64_t) INT64_MAX + negative) {
        return NGX_ERROR;
    }

    result = (int64_t) (negative ? -number.sum : number.sum);

    if (result < min || result > max) {
        return NGX_ERROR;
    }

    *n = result;

    return NGX_OK;
}


/* Starts at a short string's decoded text, which is in it or in buf. */

static ngx_int_t
ngx_queues_base_proto_open(ngx_queues_base_scan_t *in,
    ngx_queues_base_json_value_t *value, u_char *buf)
{
    ngx_str_t  text;

    if (value->type != NGX_QUEUES_BASE_JSON_STRING
        || ngx_queues_base_json_decoded_length(&value->raw)
           > NGX_QUEUES_BASE_PROTO_SHORT
        || ngx_queues_base_proto_text(value, buf, &text) != NGX_OK)
    {
        return NGX_ERROR;
    }

    *in = ngx_queues_base_scan(&text);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_proto_number(ngx_queues_base_scan_t *in,
    ngx_queues_base_proto_number_t *number)
{
    u_char  *start;

    ngx_memzero(number, sizeof(ngx_queues_base_proto_number_t));

    start = in->pos;

    while (ngx_queues_base_scan_at_digit(in)) {
        ngx_queues_base_proto_digit(number, *in->pos++);
    }

    if (in->pos == start || (*start == '0' && in->pos - start > 1)) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_scan_take(in, '.')) {
        start = in->pos;

        while (ngx_queues_base_scan_at_digit(in)) {
            ngx_queues_base_proto_digit(number, *in->pos++);
        }

        if (in->pos == start) {
            return NGX_ERROR;
        }

        number->exponent -= in->pos - start;
    }

    if ((ngx_queues_base_scan_take(in, 'e')
         || ngx_queues_base_scan_take(in, 'E'))
        && ngx_queues_base_proto_exponent(in, &number->exponent) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (number->sum == 0) {
        number->exponent = 0;
    }

    return NGX_OK;
}


/* appends one to what was read so far, of which zeros are in the exponent */

static void
ngx_queues_base_proto_digit(ngx_queues_base_proto_number_t *number, u_char c)
{
    if (number->sum == 0 && c == '0') {
        return;
    }

    if (c == '0') {
        number->exponent++;
        return;
    }

    number->ndigits += number->exponent + 1;

    /* of more digits it is no matter which they are */

    for ( /* void */ ;
         number->exponent
         && number->ndigits <= NGX_QUEUES_BASE_PROTO_DIGITS;
         number->exponent--)
    {
        number->sum *= 10;
    }

    number->exponent = 0;

    if (number->ndigits <= NGX_QUEUES_BASE_PROTO_DIGITS) {
        number->sum = number->sum * 10 + (c - '0');
    }
}


static ngx_int_t
ngx_queues_base_proto_exponent(ngx_queues_base_scan_t *in,
    int64_t *exponent)
{
    int64_t     n;
    ngx_uint_t  negative;

    negative = ngx_queues_base_scan_take(in, '-');

    if (!negative) {
        (void) ngx_queues_base_scan_take(in, '+');
    }

    if (!ngx_queues_base_scan_at_digit(in)) {
        return NGX_ERROR;
    }

    for (n = 0; ngx_queues_base_scan_at_digit(in); in->pos++) {
        n = ngx_min(n * 10 + (*in->pos - '0'), NGX_QUEUES_BASE_PROTO_EXPONENT);
    }

    *exponent += negative ? -n : n;

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_proto_duration(ngx_queues_base_json_value_t *value,
    ngx_queues_base_proto_duration_t *duration)
{
    u_char                  buf[NGX_QUEUES_BASE_PROTO_SHORT];
    int64_t                 seconds, sign, ns;
    ngx_queues_base_scan_t  in;

    if (ngx_queues_base_proto_open(&in, value, buf) != NGX_OK) {
        return NGX_ERROR;
    }

    sign = ngx_queues_base_scan_take(&in, '-') ? -1 : 1;
    seconds = 0;

    if (!ngx_queues_base_scan_at_digit(&in)) {
        return NGX_ERROR;
    }

    while (ngx_queues_base_scan_at_digit(&in)) {
        seconds = seconds * 10 + (*in.pos++ - '0');

        if (seconds > NGX_QUEUES_BASE_PROTO_SECONDS) {
            return NGX_ERROR;
        }
    }

    ns = ngx_queues_base_scan_fraction(&in, 9);

    if (in.failed
        || !ngx_queues_base_scan_take(&in, 's')
        || in.pos != in.last
        || (ns && seconds == NGX_QUEUES_BASE_PROTO_SECONDS))
    {
        return NGX_ERROR;
    }

    duration->seconds = sign * seconds;
    duration->ns = (int32_t) (sign * ns);

    return NGX_OK;
}


u_char *
ngx_queues_base_proto_duration_print(u_char *p,
    ngx_queues_base_proto_duration_t *duration)
{
    int64_t     seconds, ns;
    ngx_uint_t  i, n;

    seconds = duration->seconds;
    ns = duration->ns;

    if (seconds < 0 || ns < 0) {
        *p++ = '-';
        seconds = -seconds;
        ns = -ns;
    }

    p = ngx_queues_base_decimal_print(p, (uint64_t) seconds);

    if (ns) {
        *p++ = '.';

        for (n = 9; ns % 1000 == 0; n -= 3) {
            ns /= 1000;
        }

        for (i = n; i > 0; i--) {
            p[i - 1] = (u_char) ('0' + ns % 10);
            ns /= 10;
        }

        p += n;
    }

    *p++ = 's';

    return p;
}


ngx_int_t
ngx_queues_base_proto_time(ngx_queues_base_json_value_t *value, int64_t *ms)
{
    u_char                  buf[NGX_QUEUES_BASE_PROTO_SHORT];
    int64_t                 n;
    ngx_str_t               text;
    ngx_queues_base_scan_t  in;

    if (ngx_queues_base_proto_open(&in, value, buf) != NGX_OK) {
        return NGX_ERROR;
    }

    text.data = in.pos;
    text.len = in.last - in.pos;

    if (ngx_queues_base_moment_parse_strict(&text, &n) != NGX_OK
        || n < NGX_QUEUES_BASE_PROTO_FIRST || n >= NGX_QUEUES_BASE_PROTO_END)
    {
        return NGX_ERROR;
    }

    *ms = n;

    return NGX_OK;
}


u_char *
ngx_queues_base_proto_time_print(u_char *p, uint64_t ms)
{
    if (ms % 1000 == 0) {
        return ngx_queues_base_time_print(p, (int64_t) (ms / 1000));
    }

    return ngx_queues_base_moment_print(p, ms);
}
