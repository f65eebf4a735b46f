
/* Parses queues_project_limit, and finds the limit of a project. */

#include "ngx_queues_conf.h"
#include "../base/text/ngx_queues_base_glob.h"


#define NGX_QUEUES_CONF_SMALL_LIMIT  65536      /* bytes */


/* 1 for a name of an organization or project, in which "*" may occur */

static ngx_uint_t
ngx_queues_conf_is_name_pattern(u_char *p, u_char *last)
{
    size_t  letters;

    if (p == last) {
        return 0;
    }

    for (letters = 0; p < last; p++) {
        if (*p != '*' && *p != '_' && *p != '-' && (*p < '0' || *p > '9')
            && ((*p | 0x20) < 'a' || (*p | 0x20) > 'z'))
        {
            return 0;
        }

        letters += (*p != '*');
    }

    return letters <= NGX_QUEUES_CONF_NAME_MAX;
}


static ngx_int_t
ngx_queues_conf_limit_pattern(ngx_queues_conf_project_limit_t *limit)
{
    size_t   stars;
    u_char  *p, *start, *last, *slash;

    start = limit->pattern.data;
    last = start + limit->pattern.len;
    slash = ngx_strlchr(start, last, '/');

    if (slash == NULL
        || !ngx_queues_conf_is_name_pattern(start, slash)
        || !ngx_queues_conf_is_name_pattern(slash + 1, last))
    {
        return NGX_ERROR;
    }

    for (stars = 0, p = start; p < last; p++) {
        stars += (*p == '*');
    }

    limit->rank = 2 * (limit->pattern.len - stars) + (stars == 0);

    return NGX_OK;
}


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
    limit->pattern = value[1];

    if (ngx_strcmp(value[1].data, "*") == 0) {
        ngx_str_set(&limit->pattern, "*/*");
    }

    if (ngx_queues_conf_limit_pattern(limit) != NGX_OK) {
        return ngx_queues_conf_invalid(cf,
                           "invalid pattern \"%V\" of "
                           "\"queues_project_limit\": write "
                           "\"ORGANIZATION/PROJECT\", each of 1 to %d letters, "
                           "digits, \"_\", \"-\" or the wildcard \"*\"",
                           &value[1], NGX_QUEUES_CONF_NAME_MAX);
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

    ngx_uint_t                        i;
    ngx_array_t                      *list;
    ngx_queues_conf_project_limit_t   limit = { .rank = 0 }, *limits;

    if (ngx_queues_conf_limit_parse(cf, &limit) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    list = &qmcf->redis.project_limits;

    if ((list->elts == NULL
         && ngx_array_init(list, cf->pool, 4, sizeof(limit)) != NGX_OK)
        || ngx_array_push(list) == NULL)
    {
        return NGX_CONF_ERROR;
    }

    limits = list->elts;

    /* sorted by rank, then in the order of the configuration */

    for (i = list->nelts - 1; i && limits[i - 1].rank < limit.rank; i--) {
        limits[i] = limits[i - 1];
    }

    limits[i] = limit;

    while (i--) {
        if (ngx_strcmp(limits[i].pattern.data, limit.pattern.data) == 0) {
            return ngx_queues_conf_invalid(cf,
                               "duplicate \"queues_project_limit %V\": put "
                               "both limits in one directive", &limit.pattern);
        }
    }

    return NGX_CONF_OK;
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
    ngx_str_t                         name;
    ngx_uint_t                        i;
    ngx_queues_conf_project_limit_t  *limits;

    if (root->len < sizeof("ngxq:{}") || root->len > NGX_QUEUES_CONF_ROOT_MAX) {
        return NULL;
    }

    /* global keys have no slash, and so match no pattern */

    name.data = root->data + sizeof("ngxq:{") - 1;
    name.len = root->len - (sizeof("ngxq:{}") - 1);

    limits = list->elts;

    for (i = 0; i < list->nelts; i++) {
        if (ngx_queues_base_glob_match(&limits[i].pattern, &name)) {
            return limits[i].suffix.len ? &limits[i] : NULL;
        }
    }

    return NULL;
}
