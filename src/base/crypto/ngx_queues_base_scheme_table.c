
/* The built-in schemes of queues_signature. */

#include "ngx_queues_base_scheme.h"
#include "../text/ngx_queues_base_text.h"


#define ngx_queues_base_standard_scheme(scheme_name, family, other)           \
    { .name = (scheme_name),                                                  \
      .flags = NGX_QUEUES_BASE_SCHEME_TIMESTAMP|NGX_QUEUES_BASE_SCHEME_BASE64 \
               |NGX_QUEUES_BASE_SCHEME_BASE64_KEY                             \
               |NGX_QUEUES_BASE_SCHEME_EACH|NGX_QUEUES_BASE_SCHEME_SENDS,     \
      .headers = { ngx_string(family "-signature"),                           \
                   ngx_string(family "-timestamp"),                           \
                   ngx_string(family "-id") },                                \
      .format = { .mac.prefix = ngx_string("v1,"),                            \
                  .separator = ngx_string(" ") },                             \
      .text = ngx_string("{id}.{time}.{body}"),                               \
      .alias = (other) }

#define ngx_queues_base_hub_scheme(scheme_name, handshake)                    \
    { .name = (scheme_name),                                                  \
      .flags = (handshake),                                                   \
      .headers = { ngx_string("x-hub-signature-256") },                       \
      .format.mac.prefix = ngx_string("sha256="),                             \
      .text = ngx_string("{body}"),                                           \
      .legacy = &ngx_queues_base_hub_sha1 }

#define ngx_queues_base_v0_scheme(scheme_name, family, handshake)             \
    { .name = (scheme_name),                                                  \
      .flags = NGX_QUEUES_BASE_SCHEME_TIMESTAMP|(handshake),                  \
      .headers = { ngx_string(family "-signature"),                           \
                   ngx_string(family "-request-timestamp") },                 \
      .format.mac.prefix = ngx_string("v0="),                                 \
      .text = ngx_string("v0:{time}:{body}") }

#define ngx_queues_base_custom_scheme(scheme_name, kind)                      \
    { .name = (scheme_name),                                                  \
      .flags = NGX_QUEUES_BASE_SCHEME_CUSTOM|(kind),                          \
      .format.separator = ngx_string(","),                                    \
      .text = ngx_string("{body}") }


static const ngx_queues_base_scheme_t  ngx_queues_base_svix_headers =
    ngx_queues_base_standard_scheme(NULL, "svix", NULL);


static const ngx_queues_base_scheme_t  ngx_queues_base_shopify_events = {
    .flags = NGX_QUEUES_BASE_SCHEME_BASE64,
    .headers = { ngx_string("shopify-hmac-sha256") },
    .text = ngx_string("{body}")
};


static const ngx_queues_base_scheme_t  ngx_queues_base_hub_sha1 = {
    .headers = { ngx_string("x-hub-signature") },
    .format.mac.prefix = ngx_string("sha1="),
    .text = ngx_string("{body}"),
    .digest = NGX_QUEUES_BASE_SHA1
};


static const ngx_queues_base_scheme_t  ngx_queues_base_schemes[] = {

    ngx_queues_base_hub_scheme("github", 0),
    ngx_queues_base_hub_scheme("meta", NGX_QUEUES_BASE_SCHEME_META),

    { .name = "stripe",
      .flags = NGX_QUEUES_BASE_SCHEME_TIMESTAMP|NGX_QUEUES_BASE_SCHEME_EACH,
      .headers = { ngx_string("stripe-signature") },
      .format = { .time.prefix = ngx_string("t="),
                  .mac.prefix = ngx_string("v1="),
                  .separator = ngx_string(","),
                  .has_time = 1 },
      .text = ngx_string("{time}.{body}") },

    ngx_queues_base_v0_scheme("slack", "x-slack", NGX_QUEUES_BASE_SCHEME_SLACK),
    ngx_queues_base_v0_scheme("zoom", "x-zm", NGX_QUEUES_BASE_SCHEME_ZOOM),

    { .name = "shopify",
      .flags = NGX_QUEUES_BASE_SCHEME_BASE64,
      .headers = { ngx_string("x-shopify-hmac-sha256") },
      .text = ngx_string("{body}"),
      .alias = &ngx_queues_base_shopify_events },

    ngx_queues_base_standard_scheme("standard", "webhook",
                                    &ngx_queues_base_svix_headers),

    ngx_queues_base_standard_scheme("svix", "webhook",
                                    &ngx_queues_base_svix_headers),

    { .name = "twilio",
      .flags = NGX_QUEUES_BASE_SCHEME_TWILIO|NGX_QUEUES_BASE_SCHEME_URL
               |NGX_QUEUES_BASE_SCHEME_BASE64,
      .headers = { ngx_string("x-twilio-signature") },
      .text = ngx_string("{url}{body}"),
      .digest = NGX_QUEUES_BASE_SHA1 },

    { .name = "token",
      .flags = NGX_QUEUES_BASE_SCHEME_TOKEN },

    ngx_queues_base_custom_scheme("hmac", NGX_QUEUES_BASE_SCHEME_SENDS),
    ngx_queues_base_custom_scheme("public_key", NGX_QUEUES_BASE_SCHEME_PUBLIC),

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
