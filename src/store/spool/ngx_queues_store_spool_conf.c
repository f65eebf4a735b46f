
/* The directive queues_spool, and the shared memory of its folders. */

#include "ngx_queues_store_spool_parts.h"
#include "../../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_SPOOL_MAX_SIZE     ((off_t) 1024 * 1024 * 1024)

/* ms; a short queues_redis_timeout says nothing about the disk */
#define NGX_QUEUES_SPOOL_TIMEOUT_MIN  2000

/* the smallest zone, which also covers the slab allocator's own needs */
#define NGX_QUEUES_SPOOL_ZONE         (8 * ngx_pagesize)


static char *ngx_queues_spool_directive(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);


const ngx_command_t  ngx_queues_spool_commands[] = {

    { ngx_string("queues_spool"),
      NGX_HTTP_MAIN_CONF|NGX_HTTP_SRV_CONF|NGX_HTTP_LOC_CONF|NGX_CONF_1MORE,
      ngx_queues_spool_directive,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      NULL },

      ngx_null_command
};


static const ngx_queues_param_t  ngx_queues_spool_params[] = {
    { "max_size", ngx_queues_param_size,
      ngx_queues_param_field(ngx_queues_spool_conf_t, max_size),
      .min = NGX_QUEUES_SPOOL_BLOCK },
    { "min_free", ngx_queues_param_size,
      ngx_queues_param_field(ngx_queues_spool_conf_t, min_free) },
    { .name = NULL }
};


static char *
ngx_queues_spool_directive(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_str_t *value = cf->args->elts;
    ngx_queues_conf_loc_t *qlcf = conf;

    ngx_queues_conf_main_t   *qmcf;
    ngx_queues_spool_conf_t  *spool;

    if (qlcf->spools != NGX_CONF_UNSET) {
        return "is duplicate";
    }

    qlcf->spools = !ngx_queues_text_is(&value[1], "off");

    if (!qlcf->spools) {
        return cf->args->nelts == 2
               ? NGX_CONF_OK
               : ngx_queues_conf_invalid(cf, "\"%V\" in \"queues_spool\" has no "
                                  "effect with \"off\": remove it", &value[2]);
    }

    if (cf->cmd_type != NGX_HTTP_MAIN_CONF
        || ngx_queues_text_is(&value[1], "on"))
    {
        return ngx_queues_conf_invalid(cf, "\"queues_spool\" takes a directory "
                           "in \"http\", such as \"/var/lib/nginx/spool\", and "
                           "only \"off\" in a server or location");
    }

    spool = ngx_pcalloc(cf->pool, sizeof(ngx_queues_spool_conf_t));
    if (spool == NULL) {
        return NGX_CONF_ERROR;
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);
    qmcf->spool = spool;
    qmcf->redis.needs_clock = 1;

    spool->qmcf = qmcf;
    spool->max_size = NGX_QUEUES_SPOOL_MAX_SIZE;
    spool->min_free = -1;

    if (ngx_queues_conf_directory(cf, ngx_queues_spool_params,
                                  "/var/lib/nginx/spool", &spool->path)
        != NGX_CONF_OK
        || ngx_queues_conf_threads(cf, NULL, NULL, &spool->threads))
    {
        return NGX_CONF_ERROR;
    }

    return ngx_queues_params_read(cf, 2, ngx_queues_spool_params, 0, spool);
}


static ngx_int_t
ngx_queues_spool_init_folder(ngx_shm_zone_t *zone, void *data)
{
    ngx_slab_pool_t *shpool = (ngx_slab_pool_t *) zone->shm.addr;
    ngx_queues_spool_folder_t *folder = zone->data, *old = data;

    if (old) {
        folder->state = old->state;
        return NGX_OK;
    }

    folder->state = ngx_slab_calloc(shpool, sizeof(ngx_queues_spool_state_t));
    if (folder->state == NULL) {
        return NGX_ERROR;
    }

    folder->state->mutex = &shpool->mutex;
    ngx_memcpy(folder->state->name, folder->name.data, folder->name.len);

    return NGX_OK;
}


/*
 * Each folder has a zone of its own.  So their number has no limit, and old and
 * new workers share a folder's state whatever else a reload changes.
 */

ngx_int_t
ngx_queues_spool_add_folder(ngx_conf_t *cf, ngx_queues_conf_loc_t *qlcf,
    ngx_str_t *names, ngx_queues_spool_folder_t **folder)
{
    ngx_str_t                name, zone_name;
    ngx_shm_zone_t          *zone;
    ngx_queues_conf_main_t  *qmcf;

    if (!qlcf->spools) {
        return NGX_OK;
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    if (ngx_queues_format(cf->pool, &name, names[2].len ? "%V.%V.%V" : "%V.%V",
                          &names[0], &names[1], &names[2])
        != NGX_OK
        || ngx_queues_format(cf->pool, &zone_name, "queues_spool:%V/%V",
                             &qmcf->spool->path, &name)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    zone = ngx_shared_memory_add(cf, &zone_name, NGX_QUEUES_SPOOL_ZONE,
                                 &ngx_queues_module);
    if (zone == NULL) {
        return NGX_ERROR;
    }

    *folder = zone->data;

    if (*folder) {
        return NGX_OK;
    }

    *folder = ngx_pcalloc(cf->pool, sizeof(ngx_queues_spool_folder_t));
    if (*folder == NULL) {
        return NGX_ERROR;
    }

    (*folder)->name = name;
    (*folder)->next = qmcf->spool->folders;
    qmcf->spool->folders = *folder;

    zone->init = ngx_queues_spool_init_folder;
    zone->data = *folder;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_spool_init_orphans(ngx_shm_zone_t *zone, void *data)
{
    ngx_slab_pool_t *shpool = (ngx_slab_pool_t *) zone->shm.addr;
    ngx_queues_spool_conf_t *spool = zone->data;

    /* not zeroed, so that unused states take no memory */

    spool->orphans = ngx_slab_alloc(shpool, sizeof(ngx_queues_spool_orphans_t));
    if (spool->orphans == NULL) {
        return NGX_ERROR;
    }

    spool->orphans->mutex = &shpool->mutex;
    spool->orphans->n = 0;

    return NGX_OK;
}


/* Whether one directory is the other, or is inside it. */

static ngx_uint_t
ngx_queues_spool_overlaps(const char *one, const char *other)
{
    size_t  len;

    len = ngx_min(ngx_strlen(one), ngx_strlen(other));

    return ngx_strncmp(one, other, len) == 0
           && (one[len] == '/' || one[len] == '\0')
           && (other[len] == '/' || other[len] == '\0');
}


/* realpath() for a directory that nginx may have yet to create. */

static char *
ngx_queues_spool_resolve(ngx_str_t *path, char *resolved)
{
    char  parent[PATH_MAX], *name;

    if (realpath((char *) path->data, resolved)) {
        return resolved;
    }

    ngx_cpystrn((u_char *) parent, path->data, sizeof(parent));

    while ((name = strrchr(parent, '/'))) {
        *name = '\0';

        if (realpath(parent, resolved)) {
            *ngx_slprintf((u_char *) resolved + ngx_strlen(resolved),
                          (u_char *) resolved + PATH_MAX - 1, "%s",
                          path->data + (name - parent)) = '\0';
            return resolved;
        }
    }

    return (char *) path->data;
}


/* A cache or the backlog would delete the files as strays. */

static ngx_int_t
ngx_queues_spool_keep_apart(ngx_conf_t *cf, ngx_str_t *spool, ngx_str_t *other,
    const char *owner)
{
    char  paths[2][PATH_MAX];

    if (!ngx_queues_spool_overlaps((char *) spool->data, (char *) other->data)
        && !ngx_queues_spool_overlaps(ngx_queues_spool_resolve(spool, paths[0]),
                                      ngx_queues_spool_resolve(other, paths[1])))
    {
        return NGX_OK;
    }

    return ngx_queues_conf_error(cf, "\"queues_spool %V\" overlaps the "
                                 "directory of %s, \"%V\": give the spool a "
                                 "directory of its own", spool, owner, other);
}


ngx_int_t
ngx_queues_spool_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_queues_spool_conf_t *spool = qmcf->spool;

    ngx_str_t         name = ngx_string("queues_spool:");
    ngx_uint_t        i;
    ngx_path_t      **paths;
    ngx_shm_zone_t   *zone;

    /* "nginx -s stop" must work while the mount hangs */

    if (spool == NULL || ngx_process == NGX_PROCESS_SIGNALLER) {
        return NGX_OK;
    }

    /* its files are replayed even if no location is left */

    if (qmcf->used == NULL) {
        qmcf->used = "queues_spool";
    }

    spool->timeout = (ngx_msec_int_t) ngx_max(qmcf->redis.timeout,
                                              NGX_QUEUES_SPOOL_TIMEOUT_MIN);

    ngx_queues_conf_directory_create(cf, &spool->path, "spool",
                                     "requests get 503 without Redis");

    paths = cf->cycle->paths.elts;

    for (i = 0; i < cf->cycle->paths.nelts; i++) {
        if (paths[i]->manager
            && ngx_queues_spool_keep_apart(cf, &spool->path, &paths[i]->name,
                                           "a cache")
               != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    if (qmcf->backlog_path
        && ngx_queues_spool_keep_apart(cf, &spool->path,
                                       &qmcf->backlog_path->name,
                                       "\"queues_backlog_path\"")
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    zone = ngx_shared_memory_add(cf, &name, sizeof(ngx_queues_spool_orphans_t)
                                            + NGX_QUEUES_SPOOL_ZONE,
                                 &ngx_queues_module);
    if (zone == NULL) {
        return NGX_ERROR;
    }

    /* which folders are orphans depends on the configuration */

    zone->noreuse = 1;
    zone->init = ngx_queues_spool_init_orphans;
    zone->data = spool;

    return NGX_OK;
}


/* Without the mutex, which a dead worker may hold. */

static void
ngx_queues_spool_report_left(ngx_cycle_t *cycle, ngx_queues_spool_conf_t *old,
    ngx_queues_spool_state_t *state)
{
    int64_t n = state->tallies[NGX_QUEUES_SPOOL_NEW].files
                + state->tallies[NGX_QUEUES_SPOOL_REJECTED].files;

    if (n) {
        ngx_log_error(NGX_LOG_ERR, cycle->log, 0,
                      "\"%V/%s\" still has accepted requests (%L), which nothing "
                      "replays now: restore \"queues_spool %V\", or copy the "
                      "folder into a spool that is in use",
                      &old->path, state->name, n, &old->path);
    }
}


void
ngx_queues_spool_prepare(ngx_cycle_t *cycle)
{
    ngx_uint_t                  i;
    ngx_queues_conf_main_t     *qmcf;
    ngx_queues_spool_conf_t    *spool, *old;
    ngx_queues_spool_folder_t  *folder;

    qmcf = ngx_queues_conf_of_cycle(cycle->old_cycle);
    old = qmcf ? qmcf->spool : NULL;

    qmcf = ngx_queues_conf_of_cycle(cycle);
    spool = qmcf ? qmcf->spool : NULL;

    if (old && !(spool && ngx_queues_text_equal(&spool->path, &old->path))) {

        for (folder = old->folders; folder; folder = folder->next) {
            ngx_queues_spool_report_left(cycle, old, folder->state);
        }

        for (i = 0; i < old->orphans->n; i++) {
            ngx_queues_spool_report_left(cycle, old, &old->orphans->states[i]);
        }
    }

    if (spool) {
        ngx_queues_files_set_owner(cycle, (char *) spool->path.data, "spool");
    }
}


ngx_int_t
ngx_queues_spool_init(ngx_queues_conf_main_t *qmcf,
    const ngx_queues_spool_hooks_t *hooks)
{
    ngx_queues_spool = qmcf->spool;

    if (ngx_queues_spool == NULL) {
        return NGX_OK;
    }

    ngx_queues_spool->hooks = hooks;
    ngx_queues_spool_accept_init();

    return ngx_worker == 0 ? ngx_queues_spool_survey_init() : NGX_OK;
}
