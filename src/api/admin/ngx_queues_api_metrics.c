
/*
 * queues_metrics: what this node has counted, and what the store knows of
 * projects and queues, for Prometheus.  The store is asked page by page, one
 * call at a time, and for no longer than a scrape may take.
 */

#include "ngx_queues_api_metrics.h"


/* of one scrape */
#define NGX_QUEUES_API_METRICS_PROJECTS  1000
#define NGX_QUEUES_API_METRICS_MS        5000


typedef ngx_int_t (*ngx_queues_api_metrics_pt)(ngx_queues_api_t *api,
    void *reply);


typedef struct {
    ngx_queues_api_metrics_pt  page;         /* takes what was asked for */
    ngx_uint_t                 queues;       /* that are left to be told of */
    uint64_t                   out;          /* left out so far */
    ngx_msec_t                 since;

    ngx_str_t                 *roots;        /* of the page */
    ngx_queues_api_names_t    *labels;       /* and their names */
    ngx_uint_t                 nroots;
    ngx_uint_t                 root;         /* the one asked about */
    ngx_uint_t                 nprojects;    /* in all */

    ngx_str_t                  next;         /* page of projects, empty: this is
                                                the last one */
    ngx_str_t                  cursor;       /* in the project */
    uint64_t                   told;         /* queues of it */

    unsigned                   incomplete:1;
    unsigned                   name_resources:1;

    ngx_queues_api_samples_t   samples[NGX_QUEUES_API_NFAMILIES];
} ngx_queues_api_metrics_t;


static void ngx_queues_api_metrics_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_metrics_list_projects(ngx_queues_api_t *api);


static ngx_int_t
ngx_queues_api_metrics_copy(ngx_queues_api_t *api, ngx_str_t *to,
    ngx_str_t *from)
{
    to->len = from->len;
    to->data = ngx_pstrdup(api->op->pool, from);

    return (to->data || from->len == 0) ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_api_metrics_roots(ngx_queues_api_t *api, ngx_uint_t n)
{
    ngx_queues_api_metrics_t  *m;

    m = api->data;

    m->roots = ngx_palloc(api->op->pool, n * sizeof(ngx_str_t));
    m->labels = ngx_pcalloc(api->op->pool, n * sizeof(ngx_queues_api_names_t));
    m->nroots = 0;
    m->root = 0;

    return (m->roots && m->labels) ? NGX_OK : NGX_ERROR;
}


/* copies a valid "org/project", as labels and as the store has it */

static ngx_int_t
ngx_queues_api_metrics_root(ngx_queues_api_t *api, ngx_str_t *name)
{
    ngx_queues_api_metrics_t *m = api->data;

    ngx_str_t                organization, project;
    ngx_queues_api_label_t  *labels;

    if (!ngx_queues_conf_split_project(*name, &organization, &project)) {
        return NGX_OK;
    }

    if (ngx_queues_api_set_project(api, &organization, &project) != NGX_OK) {
        return NGX_ERROR;
    }

    m->roots[m->nroots] = api->root;
    labels = m->labels[m->nroots++];

    labels[0].name = "organization";
    labels[1].name = "project";

    (void) ngx_queues_conf_split_project(api->project, &labels[0].value,
                                         &labels[1].value);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_metrics_projects(ngx_queues_api_t *api, void *reply)
{
    ngx_queues_api_metrics_t *m = api->data;
    ngx_queues_store_known_t *page = reply;

    ngx_str_t   *root, name;
    ngx_uint_t   i;

    if (ngx_queues_api_metrics_copy(api, &m->next, &page->cursor) != NGX_OK
        || ngx_queues_api_metrics_roots(api, ngx_max(page->roots.nelts, 1))
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (i = 0, root = page->roots.elts; i < page->roots.nelts; i++, root++) {

        if (ngx_queues_store_root_name(root, &name) == NGX_OK
            && ngx_queues_api_metrics_root(api, &name) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* what the store has told before it went away is not half told */

static void
ngx_queues_api_metrics_answer(ngx_queues_api_t *api, ngx_uint_t redis)
{
    ngx_queues_api_metrics_t  *m;

    m = api->data;

    ngx_queues_api_metrics_node(api, m->samples, redis);
    ngx_queues_api_metrics_gate_problems(api->qmcf, m->samples);

    if (redis) {
        ngx_queues_api_sample(&m->samples[NGX_QUEUES_API_COMPLETE], NULL,
                              NULL, 0, !m->incomplete);
        ngx_queues_api_sample(&m->samples[NGX_QUEUES_API_LEFT_OUT], NULL,
                              NULL, 0, m->out);
    }

    ngx_queues_api_samples_answer(api, m->samples,
                                  redis ? NGX_QUEUES_API_NFAMILIES
                                        : NGX_QUEUES_API_STORE_FIRST,
                              "text/plain; version=0.0.4; charset=utf-8");
}


/* to the next project */

static void
ngx_queues_api_metrics_skip(ngx_queues_api_t *api)
{
    ngx_queues_api_metrics_t  *m;

    m = api->data;

    ngx_str_null(&m->cursor);

    m->told = 0;
    m->root++;
    m->nprojects++;
}


static ngx_int_t
ngx_queues_api_metrics_queues(ngx_queues_api_t *api, void *reply)
{
    ngx_queues_api_metrics_t *m = api->data;
    ngx_queues_store_scrape_t *page = reply;
    ngx_queues_store_metrics_queue_t *queues = page->queues.elts;
    ngx_queues_store_resource_size_t *largest = page->largest.elts;

    ngx_uint_t  i;

    if (m->cursor.len == 0) {
        ngx_queues_api_metrics_project(m->samples, m->labels[m->root],
                                       &m->roots[m->root], page);

        for (i = 0; i < page->largest.nelts && m->name_resources; i++) {
            ngx_queues_api_metrics_resource(m->samples, m->labels[m->root],
                                            &largest[i]);
        }
    }

    for (i = 0; i < page->queues.nelts && m->queues; i++) {
        ngx_queues_api_metrics_queue(m->samples, m->labels[m->root],
                                     &queues[i]);
        ngx_queues_api_metrics_queue_problems(api->qmcf, m->samples,
                            m->labels[m->root], &m->roots[m->root], &queues[i]);

        m->queues--;
        m->told++;
    }

    if (page->cursor.len && m->queues) {
        return ngx_queues_api_metrics_copy(api, &m->cursor, &page->cursor);
    }

    m->out += page->queue_count > m->told ? page->queue_count - m->told : 0;

    ngx_queues_api_metrics_skip(api);

    return NGX_OK;
}


/* the next call, or the answer */

static void
ngx_queues_api_metrics_next(ngx_queues_api_t *api)
{
    ngx_queues_api_metrics_t *m = api->data;

    ngx_queues_store_page_args_t  args;

    while (m->root < m->nroots
           && ngx_queues_redis_blocked(&m->roots[m->root]))
    {
        m->incomplete = 1;
        ngx_queues_api_metrics_skip(api);
    }

    if ((m->root < m->nroots || m->next.len)
        && (m->nprojects >= NGX_QUEUES_API_METRICS_PROJECTS
            || ngx_current_msec - m->since >= NGX_QUEUES_API_METRICS_MS))
    {
        m->incomplete = 1;
        ngx_queues_api_metrics_answer(api, 1);
        return;
    }

    if (m->root < m->nroots) {
        args.cursor = m->cursor;
        args.limit = ngx_min(m->queues, NGX_QUEUES_STORE_METRICS_QUEUES);

        m->page = ngx_queues_api_metrics_queues;

        ngx_queues_api_await(api, ngx_queues_api_metrics_done,
            ngx_queues_store_metrics_queues(&m->roots[m->root], &args,
                                            ngx_queues_api_done_any, api));
        return;
    }

    if (m->next.len) {
        ngx_queues_api_metrics_list_projects(api);
        return;
    }

    ngx_queues_api_metrics_answer(api, !m->incomplete
                                       || ngx_queues_store_ready(NULL));
}


static void
ngx_queues_api_metrics_failed_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_metrics_t  *m;

    m = api->data;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_metrics_answer(api, 0);

    } else {
        m->incomplete = 1;

        if (m->root < m->nroots) {
            ngx_queues_api_metrics_skip(api);

        } else {
            ngx_str_null(&m->next);
        }

        ngx_queues_api_metrics_next(api);
    }
}


/*
 * Keys of one project that are not ours do not hide the rest.  But who was
 * silent for so long is not asked again: the scrape would be over before.
 */

static void
ngx_queues_api_metrics_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_redis_any_key(&api->root);

    if (ngx_queues_redis_sharded() ? ngx_queues_redis_blocked(&api->root)
                                   : result->late)
    {
        ngx_queues_api_metrics_answer(api, 0);
        return;
    }

    ngx_queues_api_ping(api, ngx_queues_api_metrics_failed_done);
}


static void
ngx_queues_api_metrics_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_metrics_t  *m;

    m = api->data;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_metrics_failed(api, result);

    } else if (m->page(api, result->reply) != NGX_OK) {
        ngx_queues_api_no_memory(api);

    } else if (!ngx_queues_api_abandoned(api)) {
        ngx_queues_api_metrics_next(api);
    }
}


static void
ngx_queues_api_metrics_list_projects(ngx_queues_api_t *api)
{
    ngx_queues_api_metrics_t *m = api->data;

    ngx_queues_store_page_args_t  args = {
        m->next, NGX_QUEUES_STORE_METRICS_PROJECTS
    };

    m->page = ngx_queues_api_metrics_projects;

    if (ngx_queues_redis_blocked(ngx_queues_store_known_key())) {
        m->incomplete = 1;
        ngx_queues_api_metrics_answer(api, ngx_queues_store_ready(NULL));
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_metrics_done,
        ngx_queues_store_known_list(ngx_queues_store_known_key(), &args,
                                    ngx_queues_api_done_any, api));
}


static void
ngx_queues_api_metrics(ngx_queues_api_t *api)
{
    ngx_int_t                  rc;
    ngx_uint_t                 i;
    ngx_array_t               *projects;
    ngx_queues_conf_loc_t     *qlcf;
    ngx_queues_api_metrics_t  *m;

    qlcf = ngx_http_get_module_loc_conf(api->op->request, ngx_queues_module);
    projects = &qlcf->metrics->projects;

    m = ngx_queues_api_context(api, sizeof(ngx_queues_api_metrics_t));
    if (m == NULL) {
        return;
    }

    m->queues = qlcf->metrics->queues;
    m->name_resources = m->queues > 0;
    m->since = ngx_current_msec;

    for (i = 0; i < NGX_QUEUES_API_NFAMILIES; i++) {
        ngx_queues_api_samples_init(&m->samples[i], api->op->request->pool,
                                    &ngx_queues_api_families[i]);
    }

    if (projects->nelts == 0) {
        ngx_queues_api_metrics_list_projects(api);
        return;
    }

    rc = ngx_queues_api_metrics_roots(api, projects->nelts);

    for (i = 0; i < projects->nelts && rc == NGX_OK; i++) {
        rc = ngx_queues_api_metrics_root(api, (ngx_str_t *) projects->elts + i);
    }

    if (rc != NGX_OK) {
        ngx_queues_api_no_memory(api);
        return;
    }

    ngx_queues_api_metrics_next(api);
}


static const ngx_queues_api_route_t  ngx_queues_api_metrics_routes[] = {

    { NGX_HTTP_GET,
      ngx_string("/-"),
      ngx_string("Metrics"),
      0,
      ngx_string("queues.metrics.read"),
      .start = ngx_queues_api_metrics },

    ngx_queues_api_null_route
};


/* as of queues_health: the path is the location's affair */

static const ngx_queues_api_surface_t  ngx_queues_api_metrics_surface = {
    .conf.parse = ngx_queues_conf_set_metrics,
    .tables = ngx_queues_api_one_table(ngx_queues_api_metrics_routes),
    .codes = ngx_queues_api_codes,
    .names = ngx_queues_api_all_projects,
    .error = ngx_queues_api_default_error,
    .any_path = 1
};


const ngx_command_t  ngx_queues_api_metrics_commands[] = {

    { ngx_string("queues_metrics"),
      NGX_HTTP_LOC_CONF|NGX_CONF_ANY,
      ngx_queues_conf_set_api,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      (void *) &ngx_queues_api_metrics_surface },

      ngx_null_command
};
