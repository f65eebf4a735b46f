
#include "ngx_queues_base_scheme.h"
#include "../text/ngx_queues_base_moment.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/crypto.h>


/* bytes of a decoded signature; the longest is ECDSA's */
#define NGX_QUEUES_BASE_SCHEME_SIGNATURE  72

/* each try of a public key hashes the body of an unauthenticated request */
#define NGX_QUEUES_BASE_SCHEME_PUBLIC_TRIES  2


/* decodes either alphabet, padded or not; dst may be text->data */

static ngx_int_t
ngx_queues_base_scheme_base64(ngx_str_t *text, u_char *dst, size_t max,
    size_t *size)
{
    u_char  canonical[ngx_queues_base_base64_length(256)];

    if (ngx_queues_base_base64_check(text, size) == NGX_ERROR
        || *size == 0
        || *size > ngx_min(max, 256))
    {
        return NGX_ERROR;
    }

    (void) ngx_queues_base_base64_canonical(canonical, text);
    (void) ngx_queues_base_base64_decode(dst, canonical, *size);

    OPENSSL_cleanse(canonical, sizeof(canonical));

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_scheme_key(const ngx_queues_base_scheme_t *scheme,
    ngx_str_t *secret)
{
    size_t     i;
    ngx_str_t  text;

    static const char  prefix[] = "whsec_";

    /* a token becomes a header value */

    for (i = 0; i < secret->len; i++) {
        if (secret->data[i] < ' ') {
            return NGX_ERROR;
        }
    }

    if (!(scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64_KEY)) {
        return NGX_OK;
    }

    text = *secret;

    if (text.len >= sizeof(prefix) - 1
        && ngx_memcmp(text.data, prefix, sizeof(prefix) - 1) == 0)
    {
        text.data += sizeof(prefix) - 1;
        text.len -= sizeof(prefix) - 1;
    }

    return ngx_queues_base_scheme_base64(&text, secret->data, text.len,
                                         &secret->len);
}


static ngx_queues_base_verdict_e
ngx_queues_base_scheme_timestamp(ngx_queues_base_signed_t *request)
{
    const ngx_queues_base_scheme_t *scheme = request->scheme;

    int64_t    ms;
    ngx_str_t  rest, *timestamp;

    timestamp = &request->values[NGX_QUEUES_BASE_TIMESTAMP_HEADER];
    rest = request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    /* if the prefixes are equal, a MAC can be the first match */

    do {
        if (scheme->format.has_time
            && ngx_queues_base_format_find(&scheme->format,
                                           &scheme->format.time, &rest,
                                           timestamp)
               != NGX_OK)
        {
            break;
        }

        if (scheme->flags & NGX_QUEUES_BASE_SCHEME_RFC3339) {
            if (ngx_queues_base_moment_parse_strict(timestamp, &ms) != NGX_OK) {
                continue;
            }

            request->seconds = (uint64_t) ngx_max(ms, 0) / 1000;

            return NGX_QUEUES_BASE_VALID;
        }

        if (ngx_queues_base_decimal_parse(timestamp, &request->seconds)
            != NGX_OK)
        {
            continue;
        }

        /* in "{body}{time}", a body's last zero could pass as a leading one */

        if ((scheme->flags & NGX_QUEUES_BASE_SCHEME_CUSTOM)
            && timestamp->len > 1 && timestamp->data[0] == '0')
        {
            break;
        }

        if (scheme->flags & NGX_QUEUES_BASE_SCHEME_MSEC) {
            request->seconds /= 1000;
        }

        return NGX_QUEUES_BASE_VALID;

    } while (scheme->format.has_time);

    return NGX_QUEUES_BASE_BAD_TIMESTAMP;
}


ngx_queues_base_verdict_e
ngx_queues_base_scheme_read(const ngx_queues_base_scheme_t *scheme,
    ngx_queues_base_header_pt header, void *data,
    ngx_queues_base_signed_t *request)
{
    ngx_uint_t  i;

    for ( /* void */ ; scheme; scheme = scheme->alias) {
        ngx_memzero(request, sizeof(ngx_queues_base_signed_t));
        request->scheme = scheme;

        for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
            if (scheme->headers[i].len == 0) {
                continue;
            }

            /* all lines would be stored, but only one would be verified */

            if (header(data, &scheme->headers[i], &request->values[i])
                != NGX_OK)
            {
                return NGX_QUEUES_BASE_INVALID;
            }

            if (request->values[i].len == 0) {
                break;
            }
        }

        if (i == NGX_QUEUES_BASE_SCHEME_HEADERS) {
            return (scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP)
                   ? ngx_queues_base_scheme_timestamp(request)
                   : NGX_QUEUES_BASE_VALID;
        }
    }

    return NGX_QUEUES_BASE_UNSIGNED;
}


/* decodes the next well-formed signature of a header into signature->data */

static ngx_int_t
ngx_queues_base_scheme_next(const ngx_queues_base_scheme_t *scheme,
    ngx_str_t *rest, ngx_str_t *signature)
{
    ngx_int_t  rc;
    ngx_str_t  text;

    while (ngx_queues_base_format_find(&scheme->format, &scheme->format.mac,
                                       rest, &text)
           == NGX_OK)
    {
        if (scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64) {
            rc = ngx_queues_base_scheme_base64(&text, signature->data,
                                               NGX_QUEUES_BASE_SCHEME_SIGNATURE,
                                               &signature->len);

        } else {
            signature->len = text.len / 2;

            rc = (signature->len <= NGX_QUEUES_BASE_SCHEME_SIGNATURE)
                 ? ngx_queues_base_hex_parse(&text, signature->data)
                 : NGX_ERROR;
        }

        /* without prefixes, the timestamp also looks like a signature */

        if (rc == NGX_OK && signature->len >= SHA_DIGEST_LENGTH) {
            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}


ngx_uint_t
ngx_queues_base_scheme_count(ngx_queues_base_signed_t *request,
    ngx_queues_base_mac_t *mac)
{
    u_char      bytes[NGX_QUEUES_BASE_SCHEME_SIGNATURE];
    ngx_str_t   rest, given;
    ngx_uint_t  n;

    rest = request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];
    given.data = bytes;
    n = 0;

    while (ngx_queues_base_scheme_next(request->scheme, &rest, &given)
           == NGX_OK)
    {
        n += mac == NULL
             || (given.len == mac->len
                 && CRYPTO_memcmp(bytes, mac->data, mac->len) == 0);
    }

    return n;
}


/*
 * Sets the nth form of the request's URL, or returns NGX_DECLINED.  A load
 * balancer may have ended TLS, and a sender may sign a URL with or without its
 * port.  So there are four forms, unless the origin is configured.
 */

static ngx_int_t
ngx_queues_base_scheme_url(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, ngx_uint_t n)
{
    size_t      i;
    ngx_str_t  *url, *host, *port;

    static const ngx_str_t  schemes[] = { ngx_string("https://"),
                                          ngx_string("http://") };
    static const ngx_str_t  ports[] = { ngx_string(":443"), ngx_string(":80") };

    url = request->url;
    url[3] = request->uri;

    if (signer->origin.len
        || !(signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_URL))
    {
        url[0] = signer->origin;
        return n == 0 ? NGX_OK : NGX_DECLINED;
    }

    if (n == 4) {
        return NGX_DECLINED;
    }

    host = &url[1];
    port = &url[2];

    url[0] = schemes[n / 2];
    *host = request->host;
    *port = ports[n / 2];

    for (i = host->len; i > 0 && host->data[i - 1] != ']'; i--) {
        if (host->data[i - 1] == ':') {
            port->data = &host->data[i - 1];
            port->len = host->len - (i - 1);
            host->len = i - 1;
            break;
        }
    }

    if (n % 2 == 0) {
        port->len = 0;
    }

    return NGX_OK;
}


ngx_uint_t
ngx_queues_base_scheme_text(ngx_queues_base_signed_t *request, ngx_str_t *parts)
{
    ngx_str_t   rest;
    ngx_uint_t  n;

    rest = request->scheme->text;
    n = 0;

    for ( ;; ) {
        switch (ngx_queues_base_template_next(&rest, &parts[n++])) {

        case NGX_QUEUES_BASE_SLOT_BODY:
            parts[n++] = request->body;
            break;

        case NGX_QUEUES_BASE_SLOT_TIME:
            parts[n++] = request->values[NGX_QUEUES_BASE_TIMESTAMP_HEADER];
            break;

        case NGX_QUEUES_BASE_SLOT_ID:
            parts[n++] = request->values[NGX_QUEUES_BASE_ID_HEADER];
            break;

        case NGX_QUEUES_BASE_SLOT_METHOD:
            parts[n++] = request->method;
            break;

        case NGX_QUEUES_BASE_SLOT_URL:
            ngx_memcpy(&parts[n], request->url, sizeof(request->url));
            n += NGX_QUEUES_BASE_SCHEME_URL_PARTS;
            break;

        default:
            return n;
        }
    }
}


static ngx_queues_base_verdict_e
ngx_queues_base_scheme_try_secrets(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, ngx_str_t *parts, ngx_uint_t n)
{
    ngx_uint_t             i;
    ngx_queues_base_mac_t  mac;

    for (i = 0; i < signer->nsecrets; i++) {
        if (ngx_queues_base_mac(request->scheme->digest, &signer->secrets[i],
                                parts, n, &mac)
            != NGX_OK)
        {
            return NGX_QUEUES_BASE_UNCHECKED;
        }

        if (ngx_queues_base_scheme_count(request, &mac)) {
            request->secret = &signer->secrets[i];
            return NGX_QUEUES_BASE_VALID;
        }
    }

    return NGX_QUEUES_BASE_INVALID;
}


static ngx_queues_base_verdict_e
ngx_queues_base_scheme_try_keys(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, ngx_str_t *parts, ngx_uint_t n)
{
    u_char                     bytes[NGX_QUEUES_BASE_SCHEME_SIGNATURE];
    ngx_str_t                  rest, given;
    ngx_uint_t                 i;
    ngx_queues_base_verdict_e  verdict;

    rest = request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];
    given.data = bytes;

    for (i = 0; i < NGX_QUEUES_BASE_SCHEME_PUBLIC_TRIES; i++) {
        if (ngx_queues_base_scheme_next(request->scheme, &rest, &given)
            != NGX_OK)
        {
            break;
        }

        verdict = ngx_queues_base_public_key_verify(signer, &given, parts, n);

        if (verdict != NGX_QUEUES_BASE_INVALID) {
            return verdict;
        }
    }

    return NGX_QUEUES_BASE_INVALID;
}


ngx_queues_base_verdict_e
ngx_queues_base_scheme_compare(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request)
{
    ngx_str_t                  parts[NGX_QUEUES_BASE_SCHEME_PARTS];
    ngx_uint_t                 i, n;
    ngx_queues_base_verdict_e  verdict;

    for (i = 0; ngx_queues_base_scheme_url(signer, request, i) == NGX_OK; i++) {
        n = ngx_queues_base_scheme_text(request, parts);

        verdict = signer->nkeys
                  ? ngx_queues_base_scheme_try_keys(signer, request, parts, n)
                  : ngx_queues_base_scheme_try_secrets(signer, request, parts,
                                                       n);

        if (verdict != NGX_QUEUES_BASE_INVALID) {
            return verdict;
        }
    }

    return NGX_QUEUES_BASE_INVALID;
}


ngx_queues_base_verdict_e
ngx_queues_base_scheme_verify(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request)
{
    ngx_uint_t  i;

    if (signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_TWILIO) {
        return ngx_queues_base_twilio_verify(signer, request);
    }

    if (!(signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_TOKEN)) {
        return ngx_queues_base_scheme_compare(signer, request);
    }

    for (i = 0; i < signer->nsecrets; i++) {
        if (ngx_queues_base_secret_equal(
                            &request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER],
                            &signer->secrets[i]))
        {
            return NGX_QUEUES_BASE_VALID;
        }
    }

    return NGX_QUEUES_BASE_INVALID;
}


ngx_int_t
ngx_queues_base_scheme_bind(ngx_queues_base_signed_t *request, u_char *binding)
{
    ngx_str_t                 parts[NGX_QUEUES_BASE_SCHEME_PARTS];
    ngx_uint_t                n;
    ngx_queues_base_mac_t     mac, bound;
    ngx_queues_base_signed_t  fixed;

    static const ngx_str_t  kinds[] = {
        ngx_string("hmac"), ngx_string("public_key")
    };

    /* the proof covers the body, and the timestamp is replaced */

    fixed = *request;
    fixed.body.len = 0;
    fixed.values[NGX_QUEUES_BASE_TIMESTAMP_HEADER].len = 0;

    n = ngx_queues_base_scheme_text(&fixed, parts);

    if (ngx_queues_base_mac(NGX_QUEUES_BASE_SHA256, &request->scheme->text,
                            parts, n, &mac)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    /* another header was never verified, and a public key signs nothing */

    parts[0] = (ngx_str_t) { mac.len, mac.data };
    parts[1] = request->scheme->headers[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    if (ngx_queues_base_mac(NGX_QUEUES_BASE_SHA256,
                            &kinds[!!(request->scheme->flags
                                      & NGX_QUEUES_BASE_SCHEME_PUBLIC)],
                            parts, 2, &bound)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    (void) ngx_queues_base_hex_print(binding, bound.data,
                                     NGX_QUEUES_BASE_SCHEME_BINDING_LEN / 2);

    return NGX_OK;
}


ngx_int_t
ngx_queues_base_scheme_restore(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, ngx_str_t *binding)
{
    u_char      expected[NGX_QUEUES_BASE_SCHEME_BINDING_LEN];
    ngx_uint_t  i;

    if (!(signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_BOUND)) {
        return binding->len ? NGX_DECLINED : NGX_OK;
    }

    if (binding->len != sizeof(expected)) {
        return NGX_DECLINED;
    }

    for (i = 0; ngx_queues_base_scheme_url(signer, request, i) == NGX_OK; i++) {
        if (ngx_queues_base_scheme_bind(request, expected) != NGX_OK) {
            return NGX_ERROR;
        }

        if (ngx_memcmp(expected, binding->data, sizeof(expected)) == 0) {
            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}


ngx_int_t
ngx_queues_base_scheme_sign(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, uint64_t now, u_char *buf)
{
    const ngx_queues_base_scheme_t *scheme = request->scheme;
    const ngx_queues_base_format_t *format = &scheme->format;

    ngx_str_t              *timestamp, *secret, header;
    ngx_str_t               parts[NGX_QUEUES_BASE_SCHEME_PARTS];
    ngx_uint_t              i, n, nmacs, each, current;
    ngx_queues_base_mac_t   mac;

    timestamp = &request->values[NGX_QUEUES_BASE_TIMESTAMP_HEADER];
    ngx_queues_base_renew_time(scheme, now, buf, timestamp);

    n = ngx_queues_base_scheme_text(request, parts);

    /* the application can read a list if its sender has sent one */

    each = scheme->flags & NGX_QUEUES_BASE_SCHEME_EACH;
    nmacs = (each || ngx_queues_base_scheme_count(request, NULL) > 1)
            ? signer->nsecrets : 1;

    header.data = buf + NGX_QUEUES_BASE_SCHEME_ENTRY;
    header.len = 0;

    if (format->has_time && !format->time_last) {
        ngx_queues_base_format_append(format, &format->time, timestamp,
                                      &header);
    }

    current = !(scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP);

    for (i = 0; i < nmacs; i++) {

        /* Paddle's library reads only the last signature of a list */

        secret = &signer->secrets[each ? i : nmacs - 1 - i];

        if (ngx_queues_base_mac(scheme->digest, secret, parts, n, &mac)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        current = current && ngx_queues_base_scheme_count(request, &mac);

        ngx_queues_base_renew_mac(request, &mac, &header);
    }

    if (format->time_last) {
        ngx_queues_base_format_append(format, &format->time, timestamp,
                                      &header);
    }

    /* the application may need the sender's form, such as uppercase hex */

    if (!current) {
        request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER] = header;
    }

    return NGX_OK;
}
