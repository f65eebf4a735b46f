
/*
 * The projects that a credential may use: those it names, on the first page,
 * and those in use that match its wildcards.
 */

#include "ngx_queues_api_queues.h"
#include "../../store/maintenance/ngx_queues_store_metrics.h"


#define NGX_QUEUES_API_PROJECTS_KIND  "/projects"


/* all elements are strings */
typedef struct {
    ngx_array_t  globs;      /* with a wildcard in their project part */
    ngx_array_t  names;      /* "org/project": named ones, then matches */
    ngx_uint_t   first;      /* the first name of this page */
} ngx_queues_api_projects_t;


/* the route has no permission, so the router has not read the credential */

static ngx_int_t
ngx_queues_api_projects_authenticate(ngx_queues_api_t *api)
{
    ngx_int_t               rc;
    ngx_queues_conf_loc_t  *qlcf;

    qlcf = ngx_http_get_module_loc_conf(api->op->request, ngx_queues_module);

    if (!qlcf->auth) {
        return NGX_OK;
    }

    rc = ngx_queues_api_authenticate(api);

    if (rc == NGX_OK) {
        rc = ngx_queues_http_note_principal(api->op, &api->principal->name);
    }

    if (rc == NGX_ERROR) {
        ngx_queues_api_no_memory(api);

    } else if (rc != NGX_OK) {
        ngx_queues_api_refuse(api->op);
    }

    return rc;
}


/* Sorts the credential's resources into project names and globs. */

static ngx_int_t
ngx_queues_api_projects_grants(ngx_queues_api_t *api)
{
    ngx_queues_api_projects_t *projects = api->data;

    u_char       *slash, *last;
    ngx_str_t     resources, glob;
    ngx_uint_t    i;
    ngx_array_t  *list;

    if (ngx_array_init(&projects->globs, api->op->pool, 4, sizeof(ngx_str_t))
        != NGX_OK
        || ngx_array_init(&projects->names, api->op->pool, 4, sizeof(ngx_str_t))
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0; api->principal && i < api->principal->ngrants; i++) {
        resources = api->principal->grants[i].resources;

        while (resources.len
               && ngx_queues_base_word(&resources, ',', &glob) == NGX_OK)
        {
            last = glob.data + glob.len;
            slash = ngx_strlchr(glob.data, last, '/');
            slash = slash ? ngx_strlchr(slash + 1, last, '/') : NULL;
            list = &projects->globs;

            if (slash && ngx_strlchr(glob.data, slash, '*') == NULL) {
                glob.len = slash - glob.data;
                list = &projects->names;
            }

            if (ngx_queues_names_add(list, &glob) != NGX_OK) {
                return NGX_ERROR;
            }
        }
    }

    return NGX_OK;
}


/* omits names that this API cannot address */

static void
ngx_queues_api_projects_respond(ngx_queues_api_t *api, ngx_str_t *last)
{
    ngx_queues_api_projects_t *projects = api->data;

    ngx_str_t          org, name;
    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "projects");

    for (i = projects->first; i < projects->names.nelts; i++) {
        name = ((ngx_str_t *) projects->names.elts)[i];

        if (ngx_queues_conf_split_project(name, &org, &name)) {
            ngx_queues_json_object(&out, NULL);
            ngx_queues_json_string(&out, "organization", &org);
            ngx_queues_json_string(&out, "project", &name);
            ngx_queues_json_end_object(&out);
        }
    }

    ngx_queues_api_page_respond(api, NGX_QUEUES_API_PROJECTS_KIND, &out, last);
}


/*
 * Whether a glob matches some queue of the project.  Queue names have no slash,
 * so the glob must match "org/project/" at least up to its last slash.
 * ngx_queues_base_glob_scope() ignores this and would reveal other projects.
 */

static ngx_uint_t
ngx_queues_api_projects_match(ngx_array_t *globs, ngx_str_t *name)
{
    u_char      buf[NGX_QUEUES_BASE_HANDLE_PROJECT_MAX + 1];
    ngx_str_t   head, prefix;
    ngx_uint_t  i;

    prefix.data = buf;
    prefix.len = ngx_snprintf(buf, sizeof(buf), "%V/", name) - buf;

    for (i = 0; i < globs->nelts; i++) {

        for (head = ((ngx_str_t *) globs->elts)[i]; head.len; head.len--) {

            if (ngx_queues_base_glob_match(&head, &prefix)) {
                return 1;
            }

            if (head.data[head.len - 1] == '/') {
                break;
            }
        }
    }

    return 0;
}


static void
ngx_queues_api_projects_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_projects_t *projects = api->data;
    ngx_queues_store_known_t *page = result->reply;

    ngx_str_t   *root, name;
    ngx_uint_t   i;

    for (i = 0, root = page->roots.elts; i < page->roots.nelts; i++, root++) {

        if (ngx_queues_store_root_name(root, &name) == NGX_OK
            && (api->principal == NULL
                || ngx_queues_api_projects_match(&projects->globs, &name))
            && ngx_queues_names_add(&projects->names, &name) != NGX_OK)
        {
            ngx_queues_api_no_memory(api);
            return;
        }
    }

    (void) ngx_queues_store_root_name(&page->cursor, &name);

    ngx_queues_api_projects_respond(api, name.len ? &name : NULL);
}


void
ngx_queues_api_projects(ngx_queues_api_t *api)
{
    u_char                      buf[sizeof(NGX_QUEUES_STORE_ROOT_PREFIX "}")
                                    + NGX_QUEUES_BASE_HANDLE_PROJECT_MAX];
    ngx_str_t                   values[2], after;
    ngx_uint_t                  size;
    ngx_queues_api_projects_t  *projects;

    static const ngx_str_t  names[] = { NGX_QUEUES_API_PAGE_NAMES };

    projects = ngx_queues_api_context(api, sizeof(ngx_queues_api_projects_t));

    if (projects == NULL
        || ngx_queues_api_projects_authenticate(api) != NGX_OK
        || ngx_queues_api_query(api, names, 2, values) != NGX_OK
        || ngx_queues_api_page(api, NGX_QUEUES_API_PROJECTS_KIND, values, &size,
                               &after)
           != NGX_OK)
    {
        return;
    }

    if (ngx_queues_api_projects_grants(api) != NGX_OK) {
        ngx_queues_api_no_memory(api);
        return;
    }

    if (after.len) {
        projects->first = projects->names.nelts;

        after.len = ngx_snprintf(buf, sizeof(buf),
                                 NGX_QUEUES_STORE_ROOT_PREFIX "%V}", &after)
                    - buf;
        after.data = buf;
    }

    if (api->principal && projects->globs.nelts == 0) {
        ngx_queues_api_projects_respond(api, NULL);
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_projects_done,
        ngx_queues_store_known_list(ngx_queues_store_known_key(),
                                &(ngx_queues_store_page_args_t) { after, size },
                                ngx_queues_api_done, api));
}
