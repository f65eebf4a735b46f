
#include "ngx_queues_base_scheme.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>


/* the length of the longest "text" below */
#define NGX_QUEUES_BASE_SCHEME_PARTS  6

#define ngx_queues_base_standard_scheme(scheme_name, family, other)           \
    { .name = (scheme_name),                                                  \
      .flags = NGX_QUEUES_BASE_SCHEME_TIMESTAMP|NGX_QUEUES_BASE_SCHEME_BASE64 \
               |NGX_QUEUES_BASE_SCHEME_BASE64_KEY,                            \
      .headers = { ngx_string(family "-signature"),                           \
                   ngx_string(family "-timestamp"),                           \
                   ngx_string(family "-id") },                                \
      .text = "I.T.B",                                                        \
      .prefix = ngx_string("v1,"),                                            \
      .separator = ' ',                                                       \
      .alias = (other) }


static const ngx_queues_base_scheme_t  ngx_queues_base_svix_headers =
    ngx_queues_base_standard_scheme(NULL, "svix", NULL);


static const ngx_queues_base_scheme_t  ngx_queues_base_shopify_events = {
    .flags = NGX_QUEUES_BASE_SCHEME_BASE64,
    .headers = { ngx_string("shopify-hmac-sha256") },
    .text = "B"
};


static const ngx_queues_base_scheme_t  ngx_queues_base_schemes[] = {

    { .name = "github",
      .headers = { ngx_string("x-hub-signature-256") },
      .text = "B",
      .prefix = ngx_string("sha256=") },

    { .name = "stripe",
      .flags = NGX_QUEUES_BASE_SCHEME_TIMESTAMP,
      .headers = { ngx_string("stripe-signature") },
      .text = "T.B",
      .prefix = ngx_string("v1="),
      .separator = ',' },

    { .name = "slack",
      .flags = NGX_QUEUES_BASE_SCHEME_TIMESTAMP|NGX_QUEUES_BASE_SCHEME_SLACK,
      .headers = { ngx_string("x-slack-signature"),
                   ngx_string("x-slack-request-timestamp") },
      .text = "v0:T:B",
      .prefix = ngx_string("v0=") },

    { .name = "shopify",
      .flags = NGX_QUEUES_BASE_SCHEME_BASE64,
      .headers = { ngx_string("x-shopify-hmac-sha256") },
      .text = "B",
      .alias = &ngx_queues_base_shopify_events },

    { .name = "meta",
      .flags = NGX_QUEUES_BASE_SCHEME_META,
      .headers = { ngx_string("x-hub-signature-256") },
      .text = "B",
      .prefix = ngx_string("sha256=") },

    ngx_queues_base_standard_scheme("standard", "webhook",
                                    &ngx_queues_base_svix_headers),

    ngx_queues_base_standard_scheme("svix", "webhook",
                                    &ngx_queues_base_svix_headers),

    { .name = "twilio",
      .flags = NGX_QUEUES_BASE_SCHEME_URL|NGX_QUEUES_BASE_SCHEME_BASE64,
      .headers = { ngx_string("x-twilio-signature") },
      .digest = NGX_QUEUES_BASE_SHA1 },

    { .name = "token",
      .flags = NGX_QUEUES_BASE_SCHEME_TOKEN },

    { .name = "hmac",
      .flags = NGX_QUEUES_BASE_SCHEME_CUSTOM,
      .text = "B" },

    { .name = NULL }
};


const ngx_queues_base_scheme_t *
ngx_queues_base_scheme_find(ngx_str_t *name)
{
    const ngx_queues_base_scheme_t  *scheme;

    for (scheme = ngx_queues_base_schemes; scheme->name; scheme++) {
        if (ngx_queues_text_is(name, scheme->name)) {
            return scheme;
        }
    }

    return NULL;
}


/* removes the prefix and returns 1, if the text has it */

static ngx_uint_t
ngx_queues_base_scheme_strip(ngx_str_t *text, const ngx_str_t *prefix)
{
    if (text->len < prefix->len
        || (prefix->len
            && ngx_memcmp(text->data, prefix->data, prefix->len) != 0))
    {
        return 0;
    }

    text->data += prefix->len;
    text->len -= prefix->len;

    return 1;
}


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

    static const ngx_str_t  prefix = ngx_string("whsec_");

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
    (void) ngx_queues_base_scheme_strip(&text, &prefix);

    return ngx_queues_base_scheme_base64(&text, secret->data, text.len,
                                         &secret->len);
}


static ngx_queues_base_verdict_e
ngx_queues_base_scheme_timestamp(ngx_queues_base_signed_t *request)
{
    ngx_str_t  rest, item, *timestamp;

    static const ngx_str_t  prefix = ngx_string("t=");

    timestamp = &request->values[NGX_QUEUES_BASE_TIMESTAMP_HEADER];
    rest = request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    while (timestamp->len == 0
           && ngx_queues_base_word(&rest, ',', &item) == NGX_OK)
    {
        if (ngx_queues_base_scheme_strip(&item, &prefix)) {
            *timestamp = item;
        }
    }

    return ngx_queues_base_decimal_parse(timestamp, &request->seconds) == NGX_OK
           ? NGX_QUEUES_BASE_VALID : NGX_QUEUES_BASE_INVALID;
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


/* 1 if any of the signatures in the header is this MAC */

static ngx_uint_t
ngx_queues_base_scheme_has(ngx_queues_base_signed_t *request,
    ngx_queues_base_mac_t *mac)
{
    u_char                           given[NGX_QUEUES_BASE_MAC_MAX];
    size_t                           size;
    ngx_int_t                        rc;
    ngx_str_t                        rest, item;
    const ngx_queues_base_scheme_t  *scheme;

    scheme = request->scheme;
    rest = request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    while (ngx_queues_base_word(&rest, scheme->separator, &item) == NGX_OK) {

        if (!ngx_queues_base_scheme_strip(&item, &scheme->prefix)) {
            continue;
        }

        if (scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64) {
            rc = ngx_queues_base_scheme_base64(&item, given, mac->len, &size);

        } else {
            size = item.len / 2;
            rc = (size == mac->len) ? ngx_queues_base_hex_parse(&item, given)
                                    : NGX_ERROR;
        }

        if (rc == NGX_OK && size == mac->len
            && CRYPTO_memcmp(given, mac->data, size) == 0)
        {
            return 1;
        }
    }

    return 0;
}


ngx_queues_base_verdict_e
ngx_queues_base_scheme_compare(ngx_queues_base_signer_t *signer,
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

        if (ngx_queues_base_scheme_has(request, &mac)) {
            return NGX_QUEUES_BASE_VALID;
        }
    }

    return NGX_QUEUES_BASE_INVALID;
}


/* returns the number of parts of the signed text */

static ngx_uint_t
ngx_queues_base_scheme_text(ngx_queues_base_signed_t *request, ngx_str_t *parts)
{
    ngx_uint_t   n;
    const char  *text;

    text = request->scheme->text;

    for (n = 0; text[n]; n++) {
        switch (text[n]) {

        case 'I':
            parts[n] = request->values[NGX_QUEUES_BASE_ID_HEADER];
            break;

        case 'T':
            parts[n] = request->values[NGX_QUEUES_BASE_TIMESTAMP_HEADER];
            break;

        case 'B':
            parts[n] = request->body;
            break;

        default:
            parts[n].data = (u_char *) &text[n];
            parts[n].len = 1;
        }
    }

    return n;
}


ngx_queues_base_verdict_e
ngx_queues_base_scheme_verify(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request)
{
    ngx_str_t   parts[NGX_QUEUES_BASE_SCHEME_PARTS];
    ngx_uint_t  i, n;

    if (signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_URL) {
        return ngx_queues_base_twilio_verify(signer, request);
    }

    if (!(signer->scheme.flags & NGX_QUEUES_BASE_SCHEME_TOKEN)) {
        n = ngx_queues_base_scheme_text(request, parts);

        return ngx_queues_base_scheme_compare(signer, request, parts, n);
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


static u_char *
ngx_queues_base_scheme_print(u_char *p, const ngx_queues_base_scheme_t *scheme,
    ngx_queues_base_mac_t *mac)
{
    if (scheme->prefix.len) {
        p = ngx_cpymem(p, scheme->prefix.data, scheme->prefix.len);
    }

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64) {
        return p + EVP_EncodeBlock(p, mac->data, (int) mac->len);
    }

    return ngx_queues_base_hex_print(p, mac->data, mac->len);
}


ngx_int_t
ngx_queues_base_scheme_sign(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, uint64_t now, u_char *buf)
{
    u_char                          *p;
    ngx_str_t                       *timestamp, *signature;
    ngx_str_t                        parts[NGX_QUEUES_BASE_SCHEME_PARTS];
    ngx_uint_t                       n;
    ngx_queues_base_mac_t            mac;
    const ngx_queues_base_scheme_t  *scheme;

    scheme = request->scheme;
    timestamp = &request->values[NGX_QUEUES_BASE_TIMESTAMP_HEADER];
    signature = &request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    timestamp->data = buf + NGX_QUEUES_BASE_SCHEME_VALUE;
    timestamp->len = ngx_queues_base_decimal_print(timestamp->data, now)
                     - timestamp->data;

    n = ngx_queues_base_scheme_text(request, parts);

    if (ngx_queues_base_mac(scheme->digest, signer->secrets, parts, n, &mac)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    p = buf;

    if (!(scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP)) {

        /* the application may need the sender's form, such as uppercase hex */

        if (ngx_queues_base_scheme_has(request, &mac)) {
            return NGX_OK;
        }

    } else if (scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER].len == 0) {
        p = ngx_queues_base_copy(p, "t=");
        p = ngx_cpymem(p, timestamp->data, timestamp->len);
        *p++ = ',';
    }

    signature->data = buf;
    signature->len = ngx_queues_base_scheme_print(p, scheme, &mac) - buf;

    return NGX_OK;
}
