
#include "ngx_queues_base_sigv4.h"
#include "../text/ngx_queues_base_scan.h"
#include "../text/ngx_queues_base_text.h"


#define NGX_QUEUES_BASE_SIGV4_HEADERS_MAX  64
#define NGX_QUEUES_BASE_SIGV4_EXPIRES_MAX  604800

#define ngx_queues_base_sigv4_header(sig, name)                               \
    ngx_queues_base_sigv4_find((sig)->headers, (sig)->nheaders, name)
#define ngx_queues_base_sigv4_param(sig, name)                                \
    ngx_queues_base_sigv4_find((sig)->params, (sig)->nparams, name)


typedef struct {
    ngx_str_t  algorithm;
    ngx_str_t  credential;
    ngx_str_t  signature;
} ngx_queues_base_sigv4_fields_t;


/* the first value with this name; its data is NULL if there is none */

static ngx_inline ngx_str_t
ngx_queues_base_sigv4_find(ngx_keyval_t *pairs, ngx_uint_t n, const char *name)
{
    ngx_uint_t  i;

    static const ngx_str_t  none = ngx_null_string;

    for (i = 0; i < n; i++) {
        if (ngx_queues_text_is(&pairs[i].key, name)) {
            return pairs[i].value;
        }
    }

    return none;
}


static u_char *
ngx_queues_base_sigv4_decode(u_char *p, ngx_str_t *text, ngx_str_t *decoded)
{
    size_t     i;
    ngx_str_t  digits;

    decoded->data = p;

    for (i = 0; i < text->len; i++, p++) {
        digits.data = &text->data[i + 1];
        digits.len = 2;

        if (text->data[i] == '%' && i + 2 < text->len
            && ngx_queues_base_hex_parse(&digits, p) == NGX_OK)
        {
            i += 2;

        } else {
            *p = (text->data[i] == '+') ? ' ' : text->data[i];
        }
    }

    decoded->len = p - decoded->data;

    return p;
}


size_t
ngx_queues_base_sigv4_parse_size(ngx_queues_base_sigv4_t *sig)
{
    size_t  i, params;

    params = 1;

    for (i = 0; i < sig->query.len; i++) {
        params += (sig->query.data[i] == '&');
    }

    return params * sizeof(ngx_keyval_t) + sig->query.len;
}


static void
ngx_queues_base_sigv4_query(ngx_queues_base_sigv4_t *sig, void *buf)
{
    u_char        *p;
    ngx_str_t      rest, name, value;
    ngx_keyval_t  *param;

    sig->params = buf;
    sig->nparams = 0;

    rest = sig->query;
    p = (u_char *) buf + ngx_queues_base_sigv4_parse_size(sig) - rest.len;

    while (ngx_queues_base_word(&rest, '&', &value) == NGX_OK) {
        if (ngx_queues_base_word(&value, '=', &name) == NGX_OK) {
            param = &sig->params[sig->nparams++];

            p = ngx_queues_base_sigv4_decode(p, &name, &param->key);
            p = ngx_queues_base_sigv4_decode(p, &value, &param->value);
        }
    }
}


static void
ngx_queues_base_sigv4_authorization(ngx_queues_base_sigv4_t *sig,
    ngx_str_t rest, ngx_queues_base_sigv4_fields_t *fields)
{
    ngx_str_t  name, value;

    sig->timestamp = ngx_queues_base_sigv4_header(sig, "x-amz-date");
    sig->expires = 0;
    ngx_str_null(&sig->signed_headers);

    (void) ngx_queues_base_word(&rest, ' ', &fields->algorithm);

    while (ngx_queues_base_word(&rest, ',', &value) == NGX_OK) {

        while (value.len && value.data[0] == ' ') {
            value.data++;
            value.len--;
        }

        if (ngx_queues_base_word(&value, '=', &name) != NGX_OK) {
            continue;
        }

        if (ngx_queues_text_is(&name, "Credential")) {
            fields->credential = value;

        } else if (ngx_queues_text_is(&name, "SignedHeaders")) {
            sig->signed_headers = value;

        } else if (ngx_queues_text_is(&name, "Signature")) {
            fields->signature = value;
        }
    }
}


static ngx_int_t
ngx_queues_base_sigv4_presigned(ngx_queues_base_sigv4_t *sig,
    ngx_queues_base_sigv4_fields_t *fields)
{
    uint64_t   seconds;
    ngx_str_t  expires;

    fields->algorithm = ngx_queues_base_sigv4_param(sig, "X-Amz-Algorithm");
    fields->credential = ngx_queues_base_sigv4_param(sig, "X-Amz-Credential");
    sig->timestamp = ngx_queues_base_sigv4_param(sig, "X-Amz-Date");
    sig->signed_headers = ngx_queues_base_sigv4_param(sig,
                                                      "X-Amz-SignedHeaders");
    expires = ngx_queues_base_sigv4_param(sig, "X-Amz-Expires");
    seconds = 0;

    if (expires.data
        && (ngx_queues_base_decimal_parse(&expires, &seconds) != NGX_OK
            || seconds == 0 || seconds > NGX_QUEUES_BASE_SIGV4_EXPIRES_MAX))
    {
        return NGX_ERROR;
    }

    sig->expires = (int64_t) seconds;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_sigv4_credential(ngx_queues_base_sigv4_t *sig, ngx_str_t rest)
{
    u_char     c;
    size_t     i;
    ngx_str_t  date;

    if (ngx_queues_base_word(&rest, '/', &sig->key_id) != NGX_OK) {
        return NGX_ERROR;
    }

    sig->scope = rest;

    if (ngx_queues_base_word(&rest, '/', &date) != NGX_OK
        || ngx_queues_base_word(&rest, '/', &sig->region) != NGX_OK
        || ngx_queues_base_word(&rest, '/', &sig->service) != NGX_OK
        || !ngx_queues_text_is(&rest, "aws4_request")
        || date.len != NGX_QUEUES_BASE_SIGV4_DATE_LEN
        || sig->region.len == 0
        || sig->region.len > NGX_QUEUES_BASE_SIGV4_REGION_MAX)
    {
        return NGX_ERROR;
    }

    for (i = 0; i < sig->region.len; i++) {
        c = sig->region.data[i];

        if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-') {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_sigv4_time(ngx_queues_base_sigv4_t *sig)
{
    int64_t                 year, month, day, days, seconds;
    ngx_queues_base_scan_t  in;

    if (sig->timestamp.len != NGX_QUEUES_BASE_SIGV4_TIME_LEN) {
        return NGX_ERROR;
    }

    in = ngx_queues_base_scan(&sig->timestamp);

    year = ngx_queues_base_scan_digits(&in, 4, 9999);
    month = ngx_queues_base_scan_digits(&in, 2, 12);
    day = ngx_queues_base_scan_digits(&in, 2, 31);
    in.failed |= !ngx_queues_base_scan_take(&in, 'T');
    seconds = ngx_queues_base_scan_digits(&in, 2, 23) * 3600;
    seconds += ngx_queues_base_scan_digits(&in, 2, 59) * 60;
    seconds += ngx_queues_base_scan_digits(&in, 2, 60);

    if (in.failed
        || !ngx_queues_base_scan_take(&in, 'Z')
        || ngx_queues_base_calendar_days(year, month, day, &days) != NGX_OK)
    {
        return NGX_ERROR;
    }

    sig->time = days * 86400 + seconds;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_base_sigv4_coverage(ngx_queues_base_sigv4_t *sig)
{
    ngx_str_t   rest, name;
    ngx_uint_t  n, host, target;

    rest = sig->signed_headers;
    host = 0;
    target = (ngx_queues_base_sigv4_header(sig, "x-amz-target").data == NULL);

    for (n = 1; ngx_queues_base_word(&rest, ';', &name) == NGX_OK; n++) {
        if (name.len == 0 || n > NGX_QUEUES_BASE_SIGV4_HEADERS_MAX) {
            return NGX_ERROR;
        }

        host |= ngx_queues_text_is(&name, "host");
        target |= ngx_queues_text_is(&name, "x-amz-target");
    }

    return (host && target) ? NGX_OK : NGX_ERROR;
}


static const char *
ngx_queues_base_sigv4_check(ngx_queues_base_sigv4_t *sig,
    ngx_queues_base_sigv4_fields_t *fields)
{
    if (!ngx_queues_text_is(&fields->algorithm,
                            NGX_QUEUES_BASE_SIGV4_ALGORITHM))
    {
        return "Unsupported authorization scheme. Sign the request with "
               NGX_QUEUES_BASE_SIGV4_ALGORITHM ".";
    }

    if (ngx_queues_base_sigv4_credential(sig, fields->credential) != NGX_OK) {
        return "Credential must be KEY-ID/YYYYMMDD/REGION/sqs/aws4_request, "
               "with a region of 1 to 64 lowercase letters, digits or hyphens.";
    }

    if (ngx_queues_base_sigv4_time(sig) != NGX_OK) {
        return "X-Amz-Date must be a UTC time of the form YYYYMMDDTHHMMSSZ.";
    }

    if (ngx_queues_base_sigv4_coverage(sig) != NGX_OK) {
        return "SignedHeaders must list 1 to 64 names, including host and, if "
               "it is sent, x-amz-target.";
    }

    if (fields->signature.len != 2 * sizeof(sig->signature)
        || ngx_queues_base_hex_parse(&fields->signature, sig->signature)
           != NGX_OK)
    {
        return "Signature must be 64 hexadecimal digits.";
    }

    /* "#" signs like "%23", but nginx would ignore the parameters after it */

    if (sig->query.len && memchr(sig->query.data, '#', sig->query.len)) {
        return "A signed query string must percent-encode the character #.";
    }

    return NULL;
}


ngx_int_t
ngx_queues_base_sigv4_parse(ngx_queues_base_sigv4_t *sig, void *buf,
    const char **error)
{
    ngx_str_t                       header;
    ngx_queues_base_sigv4_fields_t  fields;

    ngx_memzero(&fields, sizeof(fields));

    ngx_queues_base_sigv4_query(sig, buf);

    header = ngx_queues_base_sigv4_header(sig, "authorization");
    fields.signature = ngx_queues_base_sigv4_param(sig, "X-Amz-Signature");

    if (header.len && fields.signature.data) {
        *error = "Send the Authorization header or X-Amz-Signature, not both.";
        return NGX_ERROR;
    }

    if (header.len) {
        ngx_queues_base_sigv4_authorization(sig, header, &fields);

    } else if (fields.signature.data == NULL) {
        return NGX_DECLINED;

    } else if (ngx_queues_base_sigv4_presigned(sig, &fields) != NGX_OK) {
        *error = "X-Amz-Expires must be 1 to 604800 seconds.";
        return NGX_ERROR;
    }

    *error = ngx_queues_base_sigv4_check(sig, &fields);

    return *error ? NGX_ERROR : NGX_OK;
}
