
#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_METRICS_QUEUES        500
#define NGX_QUEUES_CONF_METRICS_QUEUES_MAX    10000
#define NGX_QUEUES_CONF_METRICS_PROJECTS_MAX  100


static char *ngx_queues_conf_metrics_parameter(ngx_conf_t *cf,
    ngx_queues_conf_metrics_t *metrics, ngx_str_t *arg);
static char *ngx_queues_conf_metrics_project(ngx_conf_t *cf,
    ngx_queues_conf_metrics_t *metrics, ngx_str_t *arg, ngx_str_t *value);


char *
ngx_queues_conf_set_metrics(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_loc_t *qlcf = conf;

    ngx_str_t                  *value;
    ngx_uint_t                  i;
    ngx_queues_conf_metrics_t  *metrics;

    metrics = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_metrics_t));
    if (metrics == NULL
        || ngx_array_init(&metrics->projects, cf->pool, 1, sizeof(ngx_str_t))
           != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    metrics->queues = NGX_CONF_UNSET_UINT;

    ngx_queues_params_check_quotes(cf);

    value = cf->args->elts;

    for (i = 1; i < cf->args->nelts; i++) {
        if (ngx_queues_conf_metrics_parameter(cf, metrics, &value[i])
            != NGX_CONF_OK)
        {
            return NGX_CONF_ERROR;
        }
    }

    ngx_conf_init_uint_value(metrics->queues, NGX_QUEUES_CONF_METRICS_QUEUES);

    qlcf->metrics = metrics;

    return NGX_CONF_OK;
}


static char *
ngx_queues_conf_metrics_parameter(ngx_conf_t *cf,
    ngx_queues_conf_metrics_t *metrics, ngx_str_t *arg)
{
    ngx_int_t  n;
    ngx_str_t  value;

    if (ngx_queues_conf_after(arg, "project=", &value)) {
        return ngx_queues_conf_metrics_project(cf, metrics, arg, &value);
    }

    if (!ngx_queues_conf_after(arg, "queues=", &value)) {
        return ngx_queues_conf_invalid(cf,
                               "invalid parameter \"%V\" of "
                               "\"queues_metrics\": write \"queues=N\" or "
                               "\"project=ORGANIZATION/PROJECT\"", arg);
    }

    if (metrics->queues != NGX_CONF_UNSET_UINT) {
        return ngx_queues_conf_invalid(cf,
                           "\"queues_metrics\" has \"queues=\" twice: remove "
                           "\"%V\"", arg);
    }

    n = ngx_atoi(value.data, value.len);

    if (n == NGX_ERROR || n > NGX_QUEUES_CONF_METRICS_QUEUES_MAX) {
        return ngx_queues_conf_invalid(cf,
                           "invalid \"%V\" of \"queues_metrics\": specify the "
                           "maximum number of queues to report, 0 to %d, such "
                           "as \"queues=%d\"", arg,
                           NGX_QUEUES_CONF_METRICS_QUEUES_MAX,
                           NGX_QUEUES_CONF_METRICS_QUEUES);
    }

    metrics->queues = n;

    return NGX_CONF_OK;
}


static char *
ngx_queues_conf_metrics_project(ngx_conf_t *cf,
    ngx_queues_conf_metrics_t *metrics, ngx_str_t *arg, ngx_str_t *value)
{
    ngx_str_t  organization, project;

    if (ngx_queues_names_have(&metrics->projects, value)) {
        return ngx_queues_conf_invalid(cf,
                      "\"queues_metrics\" has \"%V\" twice: remove one", arg);
    }

    if (metrics->projects.nelts == NGX_QUEUES_CONF_METRICS_PROJECTS_MAX) {
        return ngx_queues_conf_invalid(cf,
                           "\"queues_metrics\" has more than %d projects: list "
                           "fewer, or omit \"project=\" to report all",
                           NGX_QUEUES_CONF_METRICS_PROJECTS_MAX);
    }

    if (!ngx_queues_conf_split_project(*value, &organization, &project)) {
        return ngx_queues_conf_invalid(cf,
                           "invalid \"%V\" of \"queues_metrics\": write "
                           "\"project=ORGANIZATION/PROJECT\", each of 1 to "
                           "%d letters, digits, \"_\" or \"-\"", arg,
                           NGX_QUEUES_CONF_NAME_MAX);
    }

    return ngx_queues_names_add(&metrics->projects, value) == NGX_OK
           ? NGX_CONF_OK : NGX_CONF_ERROR;
}
