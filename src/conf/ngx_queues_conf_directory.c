
/* What queues_backlog_path and queues_spool share: a directory and threads. */

#include "ngx_queues_conf.h"

#if (NGX_THREADS)
#include <ngx_thread_pool.h>
#endif


char *
ngx_queues_conf_directory(ngx_conf_t *cf, const ngx_queues_param_t *param,
    const char *example, ngx_str_t *name)
{
    ngx_str_t   *value, rest;
    ngx_path_t  *path;

    value = cf->args->elts;
    *name = value[1];

    while (name->len && name->data[name->len - 1] == '/') {
        name->data[--name->len] = '\0';
    }

    for ( /* void */ ; param->name; param++) {
        if (ngx_queues_conf_after(&value[1], param->name, &rest)
            && rest.len > 1 && rest.data[0] == '=')
        {
            break;
        }
    }

    if (name->len == 0 || param->name
        || ngx_strlchr(value[1].data, value[1].data + value[1].len, '$'))
    {
        return ngx_queues_conf_invalid(cf, "\"%V\" must start with a directory "
                           "of its own, without variables, such as \"%s\"",
                           &value[0], example);
    }

    path = ngx_pcalloc(cf->pool, sizeof(ngx_path_t));

    if (path == NULL || ngx_conf_full_name(cf->cycle, name, 0) != NGX_OK) {
        return NGX_CONF_ERROR;
    }

    path->name = *name;
    path->conf_file = cf->conf_file->file.name.data;
    path->line = cf->conf_file->line;

    /* with this, nginx rejects a cache there, which would delete the files */

    path->data = name;

    return ngx_add_path(cf, &path) == NGX_OK ? NGX_CONF_OK : NGX_CONF_ERROR;
}


/*
 * nginx does not start if it cannot create or own one of its paths, and a
 * failing mount must not stop its other sites.  So nginx keeps this path only if
 * the parent is missing: that is another of its paths, or a mistake.
 */

void
ngx_queues_conf_directory_create(ngx_conf_t *cf, ngx_str_t *name,
    const char *purpose, const char *consequence)
{
    ngx_err_t     err;
    ngx_uint_t    i, kept;
    ngx_path_t  **paths;

    err = ngx_create_dir(name->data, 0700) == NGX_FILE_ERROR ? ngx_errno : 0;

    if (err == NGX_ENOENT) {
        return;
    }

    if (err && err != NGX_EEXIST) {
        ngx_log_error(NGX_LOG_WARN, cf->log, err,
                      "cannot create the %s directory \"%V\", so %s; repair "
                      "its mount, or create it for the worker user",
                      purpose, name, consequence);
    }

    paths = cf->cycle->paths.elts;

    for (i = 0, kept = 0; i < cf->cycle->paths.nelts; i++) {
        if (paths[i]->data != name) {
            paths[kept++] = paths[i];
        }
    }

    cf->cycle->paths.nelts = kept;
}


const char *
ngx_queues_conf_threads(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *name, void *field)
{
#if (NGX_THREADS)

    void **threads = field;

    /* nginx rejects an unknown name once it has read all thread_pool lines */

    *threads = ngx_thread_pool_add(cf, name);

    return *threads ? NULL : NGX_CONF_ERROR;

#else

    return ngx_queues_conf_invalid(cf, "\"%V\" needs threads: build nginx and "
                           "the module with --with-threads", cf->args->elts);

#endif
}
