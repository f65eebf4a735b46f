
#include "ngx_queues_base_resource.h"
#include "../text/ngx_queues_base_text.h"


static const char  *ngx_queues_base_resource_kinds[] = {
    "topics",
    "subscriptions",
    "snapshots"
};


ngx_int_t
ngx_queues_base_resource_id(ngx_str_t *id)
{
    if (id->len < 3
        || id->len > NGX_QUEUES_BASE_RESOURCE_ID_MAX
        || !ngx_queues_base_is_alnum(id->data[0]) || isdigit(id->data[0])
        || (id->len >= 4 && ngx_memcmp(id->data, "goog", 4) == 0))
    {
        return NGX_ERROR;
    }

    return ngx_queues_base_consists_of(id, "-_.~+%") ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_base_resource_project(ngx_str_t *project)
{
    if (project->len == 0
        || project->len > NGX_QUEUES_BASE_PROJECT_MAX
        || !ngx_queues_base_is_alnum(project->data[0]))
    {
        return NGX_ERROR;
    }

    return ngx_queues_base_consists_of(project, "-_.:") ? NGX_OK : NGX_ERROR;
}


ngx_int_t
ngx_queues_base_resource_parse(ngx_str_t *name, ngx_queues_base_resource_e kind,
    ngx_queues_base_resource_t *resource)
{
    ngx_str_t  rest, projects, kinds;

    rest = *name;

    if (ngx_queues_base_word(&rest, '/', &projects) != NGX_OK
        || !ngx_queues_text_is(&projects, "projects")
        || ngx_queues_base_word(&rest, '/', &resource->project) != NGX_OK
        || ngx_queues_base_resource_project(&resource->project) != NGX_OK
        || ngx_queues_base_word(&rest, '/', &kinds) != NGX_OK
        || !ngx_queues_text_is(&kinds, ngx_queues_base_resource_kinds[kind]))
    {
        return NGX_ERROR;
    }

    resource->id = rest;

    return ngx_queues_base_resource_id(&rest);
}


ngx_int_t
ngx_queues_base_label_key(ngx_str_t *key)
{
    u_char  c;

    if (key->len == 0) {
        return NGX_ERROR;
    }

    c = key->data[0];

    if (c < 0x80 && (c < 'a' || c > 'z')) {
        return NGX_ERROR;
    }

    return ngx_queues_base_label_value(key);
}


ngx_int_t
ngx_queues_base_label_value(ngx_str_t *value)
{
    u_char      *p, *last;
    ngx_uint_t   n;

    p = value->data;
    last = p + value->len;

    for (n = 0; p < last; p++) {

        if (*p < 0x80 && (*p < 'a' || *p > 'z') && !isdigit(*p)
            && *p != '_' && *p != '-')
        {
            return NGX_ERROR;
        }

        n += ((*p & 0xc0) != 0x80);
    }

    return n > NGX_QUEUES_BASE_LABEL_MAX ? NGX_ERROR : NGX_OK;
}
