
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


typedef struct {
    const char                *name;
    ngx_str_t                  value;       /* no data: it is not given */
} ngx_queues_conf_backlog_option_t;


/* Assigns the arguments from "first" on to the options, which end with NULL. */

static char *
ngx_queues_conf_backlog_options(ngx_conf_t *cf, ngx_uint_t first,
    ngx_queues_conf_backlog_option_t *options, const char *usage)
{
    ngx_str_t                         *value, text;
    ngx_uint_t                         i;
    ngx_queues_conf_backlog_option_t  *option;

    value = cf->args->elts;
    ngx_str_null(&text);

    for (i = first; i < cf->args->nelts; i++) {

        for (option = options; option->name; option++) {
            if (ngx_queues_conf_parameter(&value[i], option->name, &text)) {
                break;
            }
        }

        if (option->name == NULL) {
            return ngx_queues_conf_invalid(cf, "invalid option \"%V\" in "
                                           "\"%V\": write %s",
                                           &value[i], &value[0], usage);
        }

        if (option->value.data) {
            return ngx_queues_conf_invalid(cf, "duplicate option \"%s=\" in "
                                           "\"%V\": specify it once",
                                           option->name, &value[0]);
        }

        option->value = text;
    }

    return NGX_CONF_OK;
}


/* Leaves "size" as it is if the option is not given. */

static char *
ngx_queues_conf_backlog_size(ngx_conf_t *cf,
    ngx_queues_conf_backlog_option_t *option, off_t *size)
{
    if (option->value.data) {
        *size = ngx_parse_offset(&option->value);
    }

    if (*size == NGX_ERROR) {
        return ngx_queues_conf_invalid(cf, "invalid \"%s=%V\" in \"%V\": write "
                                       "a size such as \"512m\" or \"10g\"",
                                       option->name, &option->value,
                                       cf->args->elts);
    }

    return NGX_CONF_OK;
}


static char *
ngx_queues_conf_backlog_policy(ngx_conf_t *cf,
    ngx_queues_conf_backlog_t *policy)
{
    ngx_queues_conf_backlog_option_t  *after, *max_size;
    ngx_queues_conf_backlog_option_t   options[] = {
        { .name = "after" }, { .name = "max_size" }, { .name = NULL }
    };

    after = &options[0];
    max_size = &options[1];

    policy->after = NGX_QUEUES_CONF_BACKLOG_AFTER;
    policy->max_size = NGX_QUEUES_CONF_BACKLOG_MAX_SIZE;

    if (ngx_queues_conf_backlog_options(cf, 3, options,
                                        "\"after=SIZE\" or \"max_size=SIZE\"")
        != NGX_CONF_OK
        || ngx_queues_conf_backlog_size(cf, after, &policy->after)
           != NGX_CONF_OK
        || ngx_queues_conf_backlog_size(cf, max_size, &policy->max_size)
           != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    if (max_size->value.data && !policy->disk) {
        return ngx_queues_conf_invalid(cf, "\"max_size=\" in "
                           "\"queues_backlog\" limits files, but \"compress\" "
                           "writes none: remove it, or use \"disk\"");
    }

    if (policy->max_size < NGX_QUEUES_CONF_BACKLOG_BLOCK) {
        return ngx_queues_conf_invalid(cf, "\"max_size=%V\" in "
                           "\"queues_backlog\" is too small for one file: "
                           "write at least \"4k\"", &max_size->value);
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


/* nginx creates the directory at startup, and gives it to the worker user. */

static char *
ngx_queues_conf_backlog_directory(ngx_conf_t *cf,
    ngx_queues_conf_backlog_path_t *backlog)
{
    ngx_str_t   *value;
    ngx_path_t  *path;

    value = cf->args->elts;
    backlog->name = value[1];

    while (backlog->name.len
           && backlog->name.data[backlog->name.len - 1] == '/')
    {
        backlog->name.data[--backlog->name.len] = '\0';
    }

    if (backlog->name.len == 0
        || ngx_strlchr(value[1].data, value[1].data + value[1].len, '$')
        || ngx_queues_conf_parameter(&value[1], "min_free", &(ngx_str_t) { 0 })
        || ngx_queues_conf_parameter(&value[1], "keep", &(ngx_str_t) { 0 })
        || ngx_queues_conf_parameter(&value[1], "threads", &(ngx_str_t) { 0 }))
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


static char *
ngx_queues_conf_backlog_threads(ngx_conf_t *cf, ngx_str_t *name,
    ngx_queues_conf_backlog_path_t *backlog)
{
#if (NGX_THREADS)

    /* nginx rejects an unknown name once it has read all thread_pool lines */

    backlog->threads = ngx_thread_pool_add(cf, name->data ? name : NULL);

    return backlog->threads ? NGX_CONF_OK : NGX_CONF_ERROR;

#else

    return ngx_queues_conf_invalid(cf, "\"queues_backlog_path\" needs threads: "
                           "build nginx and the module with --with-threads");

#endif
}


char *
ngx_queues_conf_set_backlog_path(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_queues_conf_backlog_path_t    *backlog;
    ngx_queues_conf_backlog_option_t  *min_free, *keep, *threads;
    ngx_queues_conf_backlog_option_t   options[] = {
        { .name = "min_free" }, { .name = "keep" }, { .name = "threads" },
        { .name = NULL }
    };

    if (qmcf->backlog_path) {
        return "is duplicate";
    }

    backlog = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_backlog_path_t));
    if (backlog == NULL) {
        return NGX_CONF_ERROR;
    }

    qmcf->backlog_path = backlog;

    min_free = &options[0];
    keep = &options[1];
    threads = &options[2];

    backlog->min_free = NGX_QUEUES_CONF_BACKLOG_MIN_FREE;

    if (ngx_queues_conf_backlog_directory(cf, backlog) != NGX_CONF_OK
        || ngx_queues_conf_backlog_options(cf, 2, options, "\"min_free=SIZE\", "
                                           "\"keep=TIME\" or \"threads=POOL\"")
           != NGX_CONF_OK
        || ngx_queues_conf_backlog_size(cf, min_free, &backlog->min_free)
           != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    backlog->keep = keep->value.data ? ngx_parse_time(&keep->value, 0)
                                     : NGX_QUEUES_CONF_BACKLOG_KEEP;

    if (backlog->keep == (ngx_msec_t) NGX_ERROR) {
        return ngx_queues_conf_invalid(cf, "invalid \"keep=%V\" in "
                           "\"queues_backlog_path\": write a time such as "
                           "\"30m\" or \"1d\"", &keep->value);
    }

    return ngx_queues_conf_backlog_threads(cf, &threads->value, backlog);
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
