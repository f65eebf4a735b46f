
#include "ngx_queues_api_site.h"


static ngx_int_t ngx_queues_api_match(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf, ngx_queues_base_path_t *path);


ngx_int_t
ngx_queues_api_find(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf)
{
    u_char                  *buf;
    ngx_int_t                rc;
    ngx_str_t                target;
    ngx_uint_t               tail;
    ngx_http_request_t      *r;
    ngx_queues_base_path_t   path;

    r = api->op->request;

    if (ngx_queues_api_override_invalid(r)) {
        api->error = NGX_QUEUES_API_INVALID_ARGUMENT;
        return NGX_DECLINED;
    }

    tail = api->surface->tail;
    target = r->unparsed_uri;

    if (api->surface->any_path) {
        ngx_str_set(&target, "/-");
        tail = 1;
    }

    rc = tail ? NGX_OK : ngx_queues_api_target(r, &target);

    if (rc == NGX_ERROR) {
        return NGX_ERROR;
    }

    /*
     * "try_files $uri /fallback" drops the query.  Without it, the path would
     * be another operation, such as a pop for another consumer group.
     */

    if (rc == NGX_DECLINED && r->args.len == 0) {
        ngx_http_split_args(r, &(ngx_str_t) { target.len, target.data },
                            &r->args);
    }

    buf = ngx_pnalloc(r->pool, target.len);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    api->error = NGX_QUEUES_API_NOT_FOUND;

    rc = ngx_queues_base_path_split(&target, api->surface->controls, buf,
                                    &path);

    if (rc == NGX_ERROR) {
        api->error = NGX_QUEUES_API_INVALID_ARGUMENT;
    }

    if (rc != NGX_OK) {
        return NGX_DECLINED;
    }

    if (tail && path.nsegments > tail) {
        ngx_memmove(path.segments, &path.segments[path.nsegments - tail],
                    tail * sizeof(ngx_str_t));
        path.nsegments = tail;
    }

    rc = ngx_queues_api_match(api, qlcf, &path);
    if (rc != NGX_OK) {
        return rc;
    }

    /* what a route is called is constant */

    api->op->note->operation = &api->route->name;

    return api->surface->names ? api->surface->names(api, qlcf) : NGX_OK;
}


const ngx_queues_api_surface_t *
ngx_queues_api_surface_by_path(ngx_http_request_t *r)
{
    ngx_str_t                        path;
    ngx_uint_t                       i;
    ngx_queues_conf_loc_t           *qlcf;
    const ngx_queues_api_surface_t  *surface, *longest;

    qlcf = ngx_http_get_module_loc_conf(r, ngx_queues_module);

    if (qlcf->serves[0] == NULL) {
        return NULL;
    }

    if (r->unparsed_uri.len) {
        path = r->unparsed_uri;

    } else if (r->uri_start && r->uri_end) {
        path.data = r->uri_start;
        path.len = r->uri_end - r->uri_start;

    } else {
        return NULL;
    }

    longest = NULL;

    for (i = 0; qlcf->serves[i]; i++) {
        surface = (const ngx_queues_api_surface_t *) qlcf->serves[i];

        if (surface->prefix.len > (longest ? longest->prefix.len : 0)
            && path.len > surface->prefix.len
            && ngx_memcmp(path.data, surface->prefix.data, surface->prefix.len)
               == 0)
        {
            longest = surface;
        }
    }

    return longest;
}


static ngx_int_t
ngx_queues_api_match(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf,
    ngx_queues_base_path_t *path)
{
    ngx_str_t                             template;
    ngx_uint_t                            methods, n;
    const ngx_queues_api_route_t         *route;
    const ngx_queues_api_route_t *const  *t;

    n = 0;

    for (t = api->surface->tables; *t; t++) {

        for (route = *t; route->method; route++, n++) {

            if (route->flags & NGX_QUEUES_API_PARTS & ~qlcf->parts) {
                continue;
            }

            template = route->path;

            if (api->surface->verbs && path->verb >= 0
                && memchr(template.data, ':', template.len) == NULL)
            {
                continue;
            }

            if (ngx_queues_base_path_match(path, &template, api->captures)
                != NGX_OK)
            {
                continue;
            }

            if ((route->flags & NGX_QUEUES_API_UUID_LAST)
                && path->segments[path->nsegments - 1].len
                   != NGX_QUEUES_BASE_UUID_LEN)
            {
                continue;
            }

            api->flags |= route->flags;

            methods = route->method & ~NGX_QUEUES_API_NO_HEAD;

            if (route->method == NGX_HTTP_GET) {
                methods |= NGX_HTTP_HEAD;
            }

            if (methods & api->op->request->method) {
                api->route = route;
                api->number = n;
                return NGX_OK;
            }

            api->allow |= methods;
        }
    }

    if (api->allow) {
        api->error = NGX_QUEUES_API_METHOD_NOT_ALLOWED;
    }

    return NGX_DECLINED;
}


/* finds "/v1/receipts/ack" for "/v1/organizations/o/projects/p/receipts/ack" */

const ngx_str_t *
ngx_queues_api_similar_path(ngx_queues_api_t *api)
{
    size_t                                len;
    ngx_str_t                            *uri;
    const ngx_str_t                      *path, *prefix;
    const ngx_queues_api_route_t         *route;
    const ngx_queues_api_route_t *const  *t;

    uri = &api->op->request->uri;
    prefix = &api->surface->prefix;

    if (prefix->len == 0 || !ngx_strnstr(uri->data, "/projects/", uri->len)) {
        return NULL;
    }

    for (t = api->surface->tables; *t; t++) {

        for (route = *t; route->method; route++) {
            path = &route->path;

            if (path->len <= prefix->len || path->len >= uri->len
                || ngx_strchr(path->data, '{'))
            {
                continue;
            }

            /* from the slash that ends the prefix */

            len = path->len - prefix->len + 1;

            if (ngx_memcmp(uri->data + uri->len - len,
                           path->data + path->len - len, len)
                == 0)
            {
                return path;
            }
        }
    }

    return NULL;
}


ngx_str_t
ngx_queues_api_capture(ngx_queues_api_t *api, const char *name)
{
    u_char            *p, *last;
    size_t             len;
    const ngx_str_t   *template;
    const ngx_str_t   *capture;

    template = &api->route->path;

    p = template->data;
    last = p + template->len;

    len = ngx_strlen(name);
    capture = api->captures;

    while ((p = memchr(p, '{', last - p)) != NULL) {
        p++;

        if ((size_t) (last - p) > len
            && p[len] == '}' && ngx_memcmp(p, name, len) == 0)
        {
            return *capture;
        }

        capture++;
    }

    return (ngx_str_t) ngx_null_string;
}


ngx_int_t
ngx_queues_api_set_project(ngx_queues_api_t *api, ngx_str_t *org,
    ngx_str_t *project)
{
    u_char  *p;

    api->root.len = sizeof(NGX_QUEUES_STORE_ROOT_PREFIX) - 1
                    + org->len + 1 + project->len + 1;

    p = ngx_pnalloc(api->op->pool, api->root.len);
    if (p == NULL) {
        return NGX_ERROR;
    }

    api->root.data = p;

    p = ngx_cpymem(p, NGX_QUEUES_STORE_ROOT_PREFIX,
                   sizeof(NGX_QUEUES_STORE_ROOT_PREFIX) - 1);

    api->project.data = p;

    p = ngx_cpymem(p, org->data, org->len);
    *p++ = '/';
    p = ngx_cpymem(p, project->data, project->len);

    api->project.len = p - api->project.data;

    *p = '}';

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_all_projects(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf)
{
    ngx_str_set(&api->project, "*");
    ngx_str_set(&api->queue, "*");
    ngx_str_set(&api->ref, "n*");

    api->limits = NULL;

    return NGX_OK;
}
