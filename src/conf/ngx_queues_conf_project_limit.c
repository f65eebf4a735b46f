
/* Parses queues_project_limit, and finds the limit of a project. */

#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_SMALL_LIMIT  65536      /* bytes */


static const ngx_queues_param_t  ngx_queues_conf_limit_params[] = {
    { "memory", ngx_queues_param_size,
      ngx_queues_param_field(ngx_queues_conf_project_limit_t, memory),
      .min = 1 },
    { "queues", ngx_queues_param_number,
      ngx_queues_param_field(ngx_queues_conf_project_limit_t, queues),
      .min = 1 },
    { .name = NULL }
};


char *
ngx_queues_conf_set_project_limit(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;
    ngx_str_t *value = cf->args->elts;

    ngx_queues_conf_project_limit_t  limit = { .memory = 0 };

    if (ngx_queues_conf_pattern_parse(cf, &limit.pattern) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    if (ngx_queues_text_is(&value[2], "off")
        || ngx_queues_text_is(&value[cf->args->nelts - 1], "off"))
    {
        if (cf->args->nelts > 3) {
            return ngx_queues_conf_invalid(cf, "\"queues_project_limit\" has "
                                       "both a limit and \"off\": remove one");
        }

    } else if (ngx_queues_params_read(cf, 2, ngx_queues_conf_limit_params, 0,
                                      &limit)
               != NGX_CONF_OK
               || ngx_queues_format(cf->pool, &limit.suffix, ":limit:%O:%i",
                                    limit.memory, limit.queues)
                  != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    if (limit.memory && limit.memory < NGX_QUEUES_CONF_SMALL_LIMIT) {
        ngx_conf_log_error(NGX_LOG_WARN, cf, 0,
                           "\"queues_project_limit %V\" allows only %O bytes; "
                           "add a unit, as in \"memory=256m\"",
                           &value[1], limit.memory);
    }

    return ngx_queues_conf_pattern_add(cf, &qmcf->redis.project_limits,
                                       &limit.pattern, sizeof(limit),
                                       "put both limits in one directive");
}


ngx_queues_conf_project_limit_t *
ngx_queues_conf_project_limit(const ngx_str_t *root)
{
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_cycle_get_module_main_conf(ngx_cycle, ngx_queues_module);

    return qmcf ? ngx_queues_conf_match_limit(&qmcf->redis.project_limits, root)
                : NULL;
}


ngx_queues_conf_project_limit_t *
ngx_queues_conf_match_limit(const ngx_array_t *list, const ngx_str_t *root)
{
    ngx_queues_conf_project_limit_t  *limit;

    limit = ngx_queues_conf_pattern_match(list, root);

    return (limit && limit->suffix.len) ? limit : NULL;
}
