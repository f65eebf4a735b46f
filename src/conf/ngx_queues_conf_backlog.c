
/* Parses queues_backlog and queues_backlog_path. */

#include "ngx_queues_conf.h"

#if (NGX_THREADS)
#include <ngx_thread_pool.h>
#endif


#define NGX_QUEUES_CONF_BACKLOG_AFTER     (1024 * 1024)
#define NGX_QUEUES_CONF_BACKLOG_MAX_SIZE  ((off_t) 10 * 1024 * 1024 * 1024)
#define NGX_QUEUES_CONF_BACKLOG_MIN_FREE  (1024 * 1024 * 1024)
#define NGX_QUEUES_CONF_BACKLOG_KEEP      (3600 * 1000)

/* the smallest size that a file counts with */
#define NGX_QUEUES_CONF_BACKLOG_BLOCK     4096


typedef struct {
    ngx_queues_conf_pattern_t  pattern;
    ngx_flag_t                 off;
    ngx_queues_conf_backlog_t  policy;
} ngx_queues_conf_backlog_rule_t;


static ngx_queues_param_reader_t  ngx_queues_conf_backlog_threads;


static const ngx_queues_param_t  ngx_queues_conf_backlog_params[] = {
    { "after", ngx_queues_param_size,
      ngx_queues_param_field(ngx_queues_conf_backlog_t, after) },
    { "max_size", ngx_queues_param_size,
      ngx_queues_param_field(ngx_queues_conf_backlog_t, max_size),
      .min = NGX_QUEUES_CONF_BACKLOG_BLOCK },
    { .name = NULL }
};


static const ngx_queues_param_t  ngx_queues_conf_backlog_path_params[] = {
    { "min_free", ngx_queues_param_size,
      ngx_queues_param_field(ngx_queues_conf_backlog_path_t, min_free) },
    { "keep", ngx_queues_param_msec,
      ngx_queues_param_field(ngx_queues_conf_backlog_path_t, keep) },
    { "threads", ngx_queues_conf_backlog_threads,
      ngx_queues_param_field(ngx_queues_conf_backlog_path_t, threads) },
    { .name = NULL }
};


static char *
ngx_queues_conf_backlog_policy(ngx_conf_t *cf,
    ngx_queues_conf_backlog_t *policy)
{
    policy->after = NGX_QUEUES_CONF_BACKLOG_AFTER;

    if (ngx_queues_params_read(cf, 3, ngx_queues_conf_backlog_params, 0, policy)
        != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    if (policy->max_size && !policy->disk) {
        return ngx_queues_conf_invalid(cf, "\"max_size=\" in "
                           "\"queues_backlog\" limits files, but \"compress\" "
                           "writes none: remove it, or use \"disk\"");
    }

    if (policy->max_size == 0) {
        policy->max_size = NGX_QUEUES_CONF_BACKLOG_MAX_SIZE;
    }

#if (NGX_QUEUES_HAVE_ZSTD)
    return NGX_CONF_OK;
#else
    return ngx_queues_conf_invalid(cf, "\"queues_backlog\" needs libzstd, but "
                           "the module was built without it: install "
                           "libzstd-dev or libzstd-devel, and rebuild the "
                           "module");
#endif
}


char *
ngx_queues_conf_set_backlog(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_str_t                       *value;
    ngx_queues_conf_backlog_rule_t   rule = { .off = 0 };

    if (ngx_queues_conf_pattern_parse(cf, &rule.pattern) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    value = cf->args->elts;

    rule.off = ngx_queues_text_is(&value[2], "off");
    rule.policy.disk = ngx_queues_text_is(&value[2], "disk");

    if (!rule.off && !rule.policy.disk
        && !ngx_queues_text_is(&value[2], "compress"))
    {
        return ngx_queues_conf_invalid(cf, "invalid mode \"%V\" in "
                           "\"queues_backlog\": write \"compress\", \"disk\" "
                           "or \"off\" after the pattern", &value[2]);
    }

    if (rule.off && cf->args->nelts > 3) {
        return ngx_queues_conf_invalid(cf, "\"%V\" in \"queues_backlog\" has "
                           "no effect with \"off\": remove it", &value[3]);
    }

    if (!rule.off
        && ngx_queues_conf_backlog_policy(cf, &rule.policy) != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    return ngx_queues_conf_pattern_add(cf, &qmcf->backlogs, &rule.pattern,
                                       sizeof(rule),
                                       "keep one directive for each pattern");
}


static char *
ngx_queues_conf_backlog_directory(ngx_conf_t *cf,
    ngx_queues_conf_backlog_path_t *backlog)
{
    ngx_str_t                 *value, rest;
    ngx_path_t                *path;
    const ngx_queues_param_t  *param;

    value = cf->args->elts;
    backlog->name = value[1];

    while (backlog->name.len
           && backlog->name.data[backlog->name.len - 1] == '/')
    {
        backlog->name.data[--backlog->name.len] = '\0';
    }

    for (param = ngx_queues_conf_backlog_path_params; param->name; param++) {
        if (ngx_queues_conf_after(&value[1], param->name, &rest)
            && rest.len > 1 && rest.data[0] == '=')
        {
            break;
        }
    }

    if (backlog->name.len == 0 || param->name
        || ngx_strlchr(value[1].data, value[1].data + value[1].len, '$'))
    {
        return ngx_queues_conf_invalid(cf, "\"queues_backlog_path\" must start "
                           "with a directory of its own, without variables, "
                           "such as \"/var/lib/nginx/queues\"");
    }

    path = ngx_pcalloc(cf->pool, sizeof(ngx_path_t));

    if (path == NULL
        || ngx_conf_full_name(cf->cycle, &backlog->name, 0) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    path->name = backlog->name;
    path->conf_file = cf->conf_file->file.name.data;
    path->line = cf->conf_file->line;

    /* with this, nginx rejects a cache there, which would delete the files */

    path->data = backlog;

    return ngx_add_path(cf, &path) == NGX_OK ? NGX_CONF_OK : NGX_CONF_ERROR;
}


/* without a name, this selects the default pool */

static const char *
ngx_queues_conf_backlog_threads(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *name, void *field)
{
#if (NGX_THREADS)

    void **threads = field;

    /* nginx rejects an unknown name once it has read all thread_pool lines */

    *threads = ngx_thread_pool_add(cf, name);

    return *threads ? NULL : NGX_CONF_ERROR;

#else

    return ngx_queues_conf_invalid(cf, "\"queues_backlog_path\" needs threads: "
                           "build nginx and the module with --with-threads");

#endif
}


char *
ngx_queues_conf_set_backlog_path(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_queues_conf_backlog_path_t  *backlog;

    if (qmcf->backlog_path) {
        return "is duplicate";
    }

    backlog = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_backlog_path_t));
    if (backlog == NULL) {
        return NGX_CONF_ERROR;
    }

    qmcf->backlog_path = backlog;

    backlog->min_free = NGX_QUEUES_CONF_BACKLOG_MIN_FREE;
    backlog->keep = NGX_QUEUES_CONF_BACKLOG_KEEP;

    if (ngx_queues_conf_backlog_directory(cf, backlog) != NGX_CONF_OK
        || ngx_queues_params_read(cf, 2, ngx_queues_conf_backlog_path_params, 0,
                                  backlog)
           != NGX_CONF_OK
        || (backlog->threads == NULL
            && ngx_queues_conf_backlog_threads(cf, NULL, NULL,
                                               &backlog->threads)))
    {
        return NGX_CONF_ERROR;
    }

    return NGX_CONF_OK;
}


/*
 * nginx does not start if it cannot create or own one of its paths, and a
 * failing mount must not stop its other sites.  So nginx keeps this path only if
 * the parent is missing: that is another of its paths, or a mistake.
 */

static void
ngx_queues_conf_backlog_create(ngx_conf_t *cf,
    ngx_queues_conf_backlog_path_t *backlog)
{
    ngx_err_t     err;
    ngx_uint_t    i, kept;
    ngx_path_t  **paths;

    err = ngx_create_dir(backlog->name.data, 0700) == NGX_FILE_ERROR ? ngx_errno
                                                                     : 0;
    if (err == NGX_ENOENT) {
        return;
    }

    if (err && err != NGX_EEXIST) {
        ngx_log_error(NGX_LOG_WARN, cf->log, err,
                      "cannot create the backlog directory \"%V\", so messages "
                      "stay in Redis; repair its mount, or create it for the "
                      "worker user", &backlog->name);
    }

    paths = cf->cycle->paths.elts;

    for (i = 0, kept = 0; i < cf->cycle->paths.nelts; i++) {
        if (paths[i]->data != backlog) {
            paths[kept++] = paths[i];
        }
    }

    cf->cycle->paths.nelts = kept;
}


char *
ngx_queues_conf_init_backlog(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_uint_t                       i;
    ngx_queues_conf_backlog_rule_t  *rules;

    rules = qmcf->backlogs.elts;

    for (i = 0; i < qmcf->backlogs.nelts; i++) {

        if (rules[i].policy.disk && qmcf->backlog_path == NULL) {
            (void) ngx_queues_conf_error(cf, "\"queues_backlog %V disk\" needs "
                           "a directory: add \"queues_backlog_path DIR;\" to "
                           "the http block", &rules[i].pattern.text);
            return NGX_CONF_ERROR;
        }

        if (rules[i].policy.disk) {
            qmcf->backlog_path->written = 1;
        }
    }

    /* "nginx -s stop" must work while the mount hangs */

    if (qmcf->backlog_path && ngx_process != NGX_PROCESS_SIGNALLER) {
        ngx_queues_conf_backlog_create(cf, qmcf->backlog_path);
    }

    return NGX_CONF_OK;
}


ngx_queues_conf_backlog_t *
ngx_queues_conf_backlog(const ngx_str_t *root)
{
    ngx_queues_conf_main_t          *qmcf;
    ngx_queues_conf_backlog_rule_t  *rule;

    qmcf = ngx_http_cycle_get_module_main_conf(ngx_cycle, ngx_queues_module);

    if (qmcf == NULL || qmcf->backlogs.nelts == 0) {
        return NULL;
    }

    rule = ngx_queues_conf_pattern_match(&qmcf->backlogs, root);

    return (rule && !rule->off) ? &rule->policy : NULL;
}


ngx_queues_conf_backlog_path_t *
ngx_queues_conf_backlog_path(void)
{
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_cycle_get_module_main_conf(ngx_cycle, ngx_queues_module);

    return qmcf ? qmcf->backlog_path : NULL;
}
