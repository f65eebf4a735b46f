
/* Parses queues_project_limit, and finds the limit of a project. */

#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_SMALL_LIMIT  65536      /* bytes */


static ngx_int_t
ngx_queues_conf_limit_parameter(ngx_queues_conf_project_limit_t *limit,
    ngx_str_t *value)
{
    ngx_str_t  text;

    if (ngx_queues_conf_parameter(value, "memory", &text) && !limit->memory) {
        limit->memory = ngx_parse_offset(&text);

        return limit->memory > 0 ? NGX_OK : NGX_ERROR;
    }

    if (ngx_queues_conf_parameter(value, "queues", &text) && !limit->queues) {
        limit->queues = ngx_atoi(text.data, text.len);

        return limit->queues > 0 ? NGX_OK : NGX_ERROR;
    }

    return NGX_ERROR;
}


static char *
ngx_queues_conf_limit_parse(ngx_conf_t *cf,
    ngx_queues_conf_project_limit_t *limit)
{
    ngx_str_t   *value;
    ngx_uint_t   i;

    value = cf->args->elts;

    if (ngx_queues_conf_pattern_parse(cf, &limit->pattern) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    if (cf->args->nelts == 3 && ngx_strcmp(value[2].data, "off") == 0) {
        return NGX_CONF_OK;
    }

    for (i = 2; i < cf->args->nelts; i++) {
        if (ngx_queues_conf_limit_parameter(limit, &value[i]) != NGX_OK) {
            return ngx_queues_conf_invalid(cf,
                               "invalid or repeated \"%V\" in "
                               "\"queues_project_limit\": write "
                               "\"memory=SIZE\" or \"queues=N\" with values "
                               "above 0, such as \"memory=256m\", or only "
                               "\"off\"", &value[i]);
        }
    }

    if (limit->memory && limit->memory < NGX_QUEUES_CONF_SMALL_LIMIT) {
        ngx_conf_log_error(NGX_LOG_WARN, cf, 0,
                           "\"queues_project_limit %V\" allows only %O bytes; "
                           "add a unit, as in \"memory=256m\"",
                           &value[1], limit->memory);
    }

    return ngx_queues_format(cf->pool, &limit->suffix, ":limit:%O:%i",
                             limit->memory, limit->queues)
           == NGX_OK ? NGX_CONF_OK : NGX_CONF_ERROR;
}


char *
ngx_queues_conf_set_project_limit(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_queues_conf_project_limit_t  limit = { .memory = 0 };

    if (ngx_queues_conf_limit_parse(cf, &limit) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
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
