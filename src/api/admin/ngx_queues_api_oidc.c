
/*
 * What an endpoint reads to verify the tokens of pushes: OpenID Connect
 * Discovery.  Documents are written when the configuration is loaded.
 */

#include "../core/ngx_queues_api.h"
#include "../../auth/ngx_queues_auth_oidc.h"


static void ngx_queues_api_oidc_configuration(ngx_queues_api_t *api);
static void ngx_queues_api_oidc_jwks(ngx_queues_api_t *api);
static void ngx_queues_api_oidc_answer(ngx_queues_api_t *api,
    ngx_str_t *document);
static char *ngx_queues_api_oidc_enable(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);


static const ngx_queues_api_route_t  ngx_queues_api_oidc_routes[] = {

    { NGX_HTTP_GET,
      ngx_string("/.well-known/jwks.json"),
      ngx_string("OidcKeys"),
      .start = ngx_queues_api_oidc_jwks },

    { NGX_HTTP_GET,
      ngx_string("/.well-known/openid-configuration"),
      ngx_string("OidcConfiguration"),
      .start = ngx_queues_api_oidc_configuration },

    ngx_queues_api_null_route
};


/* an issuer may have a path, before which a proxy may have put another */

static const ngx_queues_api_surface_t  ngx_queues_api_oidc_surface = {
    .conf.parse = ngx_queues_api_oidc_enable,
    .conf.open = 1,
    .prefix = ngx_string("/.well-known/"),
    .tables = ngx_queues_api_one_table(ngx_queues_api_oidc_routes),
    .codes = ngx_queues_api_codes,
    .error = ngx_queues_api_default_error,
    .tail = 2
};


const ngx_command_t  ngx_queues_api_oidc_commands[] = {

    { ngx_string("queues_oidc_discovery"),
      NGX_HTTP_LOC_CONF|NGX_CONF_NOARGS,
      ngx_queues_conf_set_api,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      (void *) &ngx_queues_api_oidc_surface },

      ngx_null_command
};


static void
ngx_queues_api_oidc_configuration(ngx_queues_api_t *api)
{
    ngx_queues_api_oidc_answer(api,
                               ngx_queues_auth_oidc_configuration(api->qmcf));
}


static void
ngx_queues_api_oidc_jwks(ngx_queues_api_t *api)
{
    ngx_queues_api_oidc_answer(api, ngx_queues_auth_oidc_jwks(api->qmcf));
}


/*
 * an hour is how long a new key is published before it signs:
 * docs/security.md#oidc-keys
 */

static void
ngx_queues_api_oidc_answer(ngx_queues_api_t *api, ngx_str_t *document)
{
    if (ngx_queues_api_add_header(api, "Cache-Control", "public, max-age=3600")
        == NGX_OK)
    {
        ngx_queues_api_answer(api, NGX_HTTP_OK, document->data,
                              document->data + document->len);
    }
}


static char *
ngx_queues_api_oidc_enable(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);
    qmcf->oidc.discovery = 1;

    return NGX_CONF_OK;
}
