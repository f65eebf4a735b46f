
#include "ngx_queues_conf.h"


static ngx_int_t ngx_queues_conf_issuer(ngx_conf_t *cf, ngx_str_t *issuer);
static ngx_uint_t ngx_queues_conf_issuer_characters(ngx_str_t *text);
static ngx_uint_t ngx_queues_conf_issuer_local(ngx_str_t *host);


ngx_int_t
ngx_queues_conf_check_oidc(ngx_conf_t *cf, ngx_queues_conf_oidc_t *oidc)
{
    if (oidc->key_files->nelts == 0) {

        if (oidc->discovery || oidc->issuer.data) {
            return ngx_queues_conf_error(cf,
                          "\"%s\" needs a signing key: generate one with "
                          "\"openssl genpkey -algorithm RSA -pkeyopt "
                          "rsa_keygen_bits:2048 -out FILE\" and add "
                          "\"queues_oidc_key FILE;\" to \"http\"",
                          oidc->discovery ? "queues_oidc_discovery"
                                          : "queues_oidc_issuer");
        }

        return NGX_OK;
    }

    if (oidc->issuer.data == NULL) {
        return ngx_queues_conf_error(cf,
                      "\"queues_oidc_key\" needs an issuer URL: add "
                      "\"queues_oidc_issuer https://HOST/oidc;\" to \"http\", "
                      "with the URL that serves \"queues_oidc_discovery\"");
    }

    if (ngx_queues_conf_issuer(cf, &oidc->issuer) != NGX_OK) {
        return NGX_ERROR;
    }

    /* the URL is only used with a path appended */

    if (oidc->issuer.data[oidc->issuer.len - 1] == '/') {
        oidc->issuer.len--;
    }

    return NGX_OK;
}


/*
 * Verifiers compare the whole text, so it is not normalized.  Plain http is
 * only for localhost: an attacker on the network could replace the keys.
 */

static ngx_int_t
ngx_queues_conf_issuer(ngx_conf_t *cf, ngx_str_t *issuer)
{
    u_char     *p;
    ngx_str_t   rest;

    if (ngx_queues_conf_after(issuer, "http://", &rest) && rest.len) {

        if (!ngx_queues_conf_issuer_local(&rest)) {
            return ngx_queues_conf_error(cf,
                          "\"queues_oidc_issuer %V\" must use TLS: write "
                          "\"https://\"; \"http://\" is for localhost only",
                          issuer);
        }

    } else if (!ngx_queues_conf_after(issuer, "https://", &rest) || !rest.len) {
        goto invalid;
    }

    p = ngx_strlchr(rest.data, rest.data + rest.len, '/');

    if (p != rest.data
        && rest.data[0] != ':'
        && ngx_strlchr(rest.data, p ? p : rest.data + rest.len, '@') == NULL
        && ngx_queues_conf_issuer_characters(&rest))
    {
        return NGX_OK;
    }

invalid:

    return ngx_queues_conf_error(cf,
                  "\"queues_oidc_issuer %V\" is not a valid issuer URL: write "
                  "\"https://HOST[:PORT][/PATH]\", without a query", issuer);
}


static ngx_uint_t
ngx_queues_conf_issuer_characters(ngx_str_t *text)
{
    size_t  i;

    for (i = 0; i < text->len; i++) {
        if (text->data[i] <= ' '
            || text->data[i] >= 0x7f
            || ngx_strchr("\"<>\\^`{|}?#", text->data[i]))
        {
            return 0;
        }
    }

    return 1;
}


/* what no network is asked for: the first part of a URL */

static ngx_uint_t
ngx_queues_conf_issuer_local(ngx_str_t *url)
{
    ngx_str_t  rest, host;
    in_addr_t  addr;

    if (ngx_queues_conf_after(url, "[::1]", &rest)) {
        return rest.len == 0 || rest.data[0] == ':' || rest.data[0] == '/';
    }

    host = *url;

    for (host.len = 0; host.len < url->len; host.len++) {
        if (host.data[host.len] == ':' || host.data[host.len] == '/') {
            break;
        }
    }

    addr = ngx_inet_addr(host.data, host.len);

    return ngx_queues_text_is(&host, "localhost")
           || (addr != INADDR_NONE && ntohl(addr) >> 24 == 127);
}
