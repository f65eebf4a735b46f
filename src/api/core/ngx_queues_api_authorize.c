
/*
 * Credentials and permissions.
 */

#include "ngx_queues_api.h"


ngx_int_t
ngx_queues_api_authenticate(ngx_queues_api_t *api)
{
    ngx_int_t  rc;

    rc = ngx_queues_auth_bearer(api->qmcf, api->op->request, api->op->pool,
                                api->surface->loose, &api->principal,
                                &api->refused);

    if (rc == NGX_ERROR) {
        return NGX_ERROR;
    }

    if (rc != NGX_OK) {
        api->error = NGX_QUEUES_API_UNAUTHENTICATED;
        return NGX_DECLINED;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_authorize(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf)
{
    ngx_int_t  rc;
    ngx_str_t  prefix, permission;

    api->scope = NGX_QUEUES_BASE_GLOB_ALL;

    if (!qlcf->auth || api->route->permission.len == 0) {
        return NGX_OK;
    }

    rc = api->principal ? NGX_OK : ngx_queues_api_authenticate(api);
    if (rc != NGX_OK) {
        return rc;
    }

    if (ngx_queues_http_note_principal(api->op, &api->principal->name)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    prefix.data = ngx_pnalloc(api->op->pool, api->project.len + 1);
    if (prefix.data == NULL) {
        return NGX_ERROR;
    }

    ngx_memcpy(prefix.data, api->project.data, api->project.len);
    prefix.data[api->project.len] = '/';
    prefix.len = api->project.len + 1;

    permission = api->route->permission;

    api->scope = ngx_queues_auth_scope(api->principal, &permission, &prefix);

    if (ngx_queues_auth_word(api->principal, &permission)) {
        api->scope = NGX_QUEUES_BASE_GLOB_ALL;
    }

    api->error = NGX_QUEUES_API_PERMISSION_DENIED;

    if (api->scope == NGX_QUEUES_BASE_GLOB_NONE) {
        return NGX_DECLINED;
    }

    if (api->scope == NGX_QUEUES_BASE_GLOB_SOME
        && api->ref.len && api->ref.data[0] == 'n'
        && !ngx_queues_api_permits(api, NULL, &api->queue))
    {
        return NGX_DECLINED;
    }

    if (api->scope == NGX_QUEUES_BASE_GLOB_SOME && api->missing) {
        return NGX_DECLINED;
    }

    return NGX_OK;
}


ngx_uint_t
ngx_queues_api_permits(ngx_queues_api_t *api, ngx_str_t *permission,
    ngx_str_t *name)
{
    u_char     *p;
    ngx_str_t   resource, own;

    if (permission == NULL) {
        own = api->route->permission;
        permission = &own;

        if (api->scope == NGX_QUEUES_BASE_GLOB_ALL) {
            return 1;
        }
    }

    if (api->principal == NULL
        || ngx_queues_auth_word(api->principal, permission))
    {
        return 1;
    }

    resource.len = api->project.len + 1 + name->len;

    p = ngx_pnalloc(api->op->pool, resource.len);
    if (p == NULL) {
        return 0;
    }

    resource.data = p;

    p = ngx_cpymem(p, api->project.data, api->project.len);
    *p++ = '/';
    ngx_memcpy(p, name->data, name->len);

    return ngx_queues_auth_permits(api->principal, permission, &resource);
}
