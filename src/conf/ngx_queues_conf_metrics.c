
#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_METRICS_QUEUES        500
#define NGX_QUEUES_CONF_METRICS_QUEUES_MAX    10000
#define NGX_QUEUES_CONF_METRICS_PROJECTS_MAX  100


static const char *
ngx_queues_conf_metrics_project(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    ngx_array_t *projects = field;

    ngx_str_t  organization, project;

    if (ngx_queues_names_have(projects, value)) {
        return "another \"project=\" has this name; remove one";
    }

    if (projects->nelts == NGX_QUEUES_CONF_METRICS_PROJECTS_MAX) {
        return "list at most 100 projects, or omit \"project=\" to report all";
    }

    if (!ngx_queues_conf_split_project(*value, &organization, &project)) {
        return "write \"project=ORGANIZATION/PROJECT\", each of 1 to 64 "
               "letters, digits, \"_\" or \"-\"";
    }

    return ngx_queues_names_add(projects, value) == NGX_OK ? NULL
                                                           : NGX_CONF_ERROR;
}


static const ngx_queues_param_t  ngx_queues_conf_metrics_params[] = {
    { "queues", ngx_queues_param_number,
      ngx_queues_param_field(ngx_queues_conf_metrics_t, queues),
      .max = NGX_QUEUES_CONF_METRICS_QUEUES_MAX },
    { "project", ngx_queues_conf_metrics_project,
      ngx_queues_param_field(ngx_queues_conf_metrics_t, projects),
      .flags = NGX_QUEUES_PARAM_REPEATABLE },
    { .name = NULL }
};


char *
ngx_queues_conf_set_metrics(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_loc_t *qlcf = conf;

    ngx_queues_conf_metrics_t  *metrics;

    metrics = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_metrics_t));
    if (metrics == NULL
        || ngx_array_init(&metrics->projects, cf->pool, 1, sizeof(ngx_str_t))
           != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    metrics->queues = NGX_QUEUES_CONF_METRICS_QUEUES;
    qlcf->metrics = metrics;

    return ngx_queues_params_read(cf, 1, ngx_queues_conf_metrics_params, 0,
                                  metrics);
}
