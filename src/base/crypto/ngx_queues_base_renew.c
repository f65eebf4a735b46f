
/*
 * Prints the parts of a renewed signature.  nginx accepts several forms, but
 * an application may compare texts, so a template keeps the sender's form.
 */

#include "ngx_queues_base_scheme.h"
#include "../text/ngx_queues_base_moment.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/evp.h>


void
ngx_queues_base_renew_time(const ngx_queues_base_scheme_t *scheme, uint64_t now,
    u_char *buf, ngx_str_t *timestamp)
{
    u_char  *last;

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_RFC3339) {
        last = ngx_queues_base_moment_print(buf, now);

        if (memchr(timestamp->data, '.', timestamp->len) == NULL) {
            last -= sizeof(".000Z") - 1;
            *last++ = 'Z';
        }

    } else {
        last = ngx_queues_base_decimal_print(buf,
              (scheme->flags & NGX_QUEUES_BASE_SCHEME_MSEC) ? now : now / 1000);
    }

    *timestamp = (ngx_str_t) { last - buf, buf };
}


static ngx_uint_t
ngx_queues_base_renew_has(ngx_str_t *text, const char *characters)
{
    for ( /* void */ ; text->len && *characters; characters++) {
        if (memchr(text->data, *characters, text->len)) {
            return 1;
        }
    }

    return 0;
}


static void
ngx_queues_base_renew_hex(ngx_queues_base_mac_t *mac, ngx_str_t *sent,
    ngx_str_t *text)
{
    size_t  i;

    text->len = ngx_queues_base_hex_print(text->data, mac->data, mac->len)
                - text->data;

    if (ngx_queues_base_renew_has(sent, "ABCDEF")) {
        for (i = 0; i < text->len; i++) {
            text->data[i] = ngx_toupper(text->data[i]);
        }
    }
}


static void
ngx_queues_base_renew_base64(ngx_queues_base_mac_t *mac, ngx_str_t *sent,
    ngx_uint_t is_url, ngx_str_t *text)
{
    size_t      unpadded;
    ngx_uint_t  is_padded;

    text->len = EVP_EncodeBlock(text->data, mac->data, (int) mac->len);

    if (sent->len == 0 && !is_url) {
        return;
    }

    unpadded = ngx_queues_base_base64url_length(mac->len);
    is_padded = (sent->len == text->len);

    /* a quarter of signatures fit both alphabets; base64url is seldom padded */

    if (!ngx_queues_base_renew_has(sent, "+/")
        && (is_url || !is_padded || ngx_queues_base_renew_has(sent, "-_")))
    {
        (void) ngx_queues_base_base64url_print(text->data, mac->data, mac->len);
    }

    if (!is_padded) {
        text->len = unpadded;
    }
}


/* the first signature that has the MAC's length; empty for a built-in scheme */

static ngx_str_t
ngx_queues_base_renew_sent(ngx_queues_base_signed_t *request, size_t size)
{
    const ngx_queues_base_scheme_t *scheme = request->scheme;

    size_t     decoded;
    ngx_str_t  rest, text;

    rest = request->values[NGX_QUEUES_BASE_SIGNATURE_HEADER];

    while ((scheme->flags & NGX_QUEUES_BASE_SCHEME_CUSTOM)
           && ngx_queues_base_format_find(&scheme->format, &scheme->format.mac,
                                          &rest, &text)
              == NGX_OK)
    {
        if ((scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64)
            ? ngx_queues_base_base64_check(&text, &decoded) != NGX_ERROR
              && decoded == size
            : text.len == 2 * size)
        {
            return text;
        }
    }

    return (ngx_str_t) ngx_null_string;
}


void
ngx_queues_base_renew_mac(ngx_queues_base_signed_t *request,
    ngx_queues_base_mac_t *mac, ngx_str_t *header)
{
    const ngx_queues_base_scheme_t *scheme = request->scheme;

    u_char     buf[2 * NGX_QUEUES_BASE_MAC_MAX];
    ngx_str_t  sent, text = { 0, buf };

    sent = ngx_queues_base_renew_sent(request, mac->len);

    if (scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64) {
        ngx_queues_base_renew_base64(mac, &sent,
                       scheme->flags & NGX_QUEUES_BASE_SCHEME_BASE64URL, &text);

    } else {
        ngx_queues_base_renew_hex(mac, &sent, &text);
    }

    ngx_queues_base_format_append(&scheme->format, &scheme->format.mac, &text,
                                  header);
}
