
/*
 * The whole time zone database is loaded with the configuration.  So a worker
 * reads no file, and a name from a request never becomes part of a path.
 */

#include "ngx_queues_conf_time_zone.h"
#include "../base/text/ngx_queues_base_text.h"

#include <glob.h>


#define NGX_QUEUES_CONF_ZONE_DIRECTORY  "/usr/share/zoneinfo"
#define NGX_QUEUES_CONF_ZONE_FILE_MAX   16384


typedef struct {
    ngx_str_t               name;
    ngx_queues_base_zone_t  zone;
} ngx_queues_conf_zone_t;


static const char *
ngx_queues_conf_zone_directory(void)
{
    const char *directory = getenv("TZDIR");

    return directory && directory[0] == '/' ? directory
                                            : NGX_QUEUES_CONF_ZONE_DIRECTORY;
}


/* the end of an absolute path, with that many slashes */

static const char *
ngx_queues_conf_zone_name(const char *path, size_t slashes)
{
    const char *p = path + ngx_strlen(path);

    while (p[-1] != '/' || slashes--) {
        p--;
    }

    return p;
}


/* skips anything but a readable zone file */

static ngx_int_t
ngx_queues_conf_zone_add(ngx_array_t *zones, const char *path, const char *name)
{
    u_char                     buf[NGX_QUEUES_CONF_ZONE_FILE_MAX];
    size_t                     size;
    ssize_t                    n;
    ngx_fd_t                   fd;
    ngx_queues_conf_zone_t    *added;
    ngx_queues_base_period_t   periods[NGX_QUEUES_BASE_ZONE_PERIODS];
    ngx_queues_base_zone_t     zone = { .periods = periods };

    fd = ngx_open_file(path, NGX_FILE_RDONLY|NGX_FILE_NONBLOCK, NGX_FILE_OPEN,
                       0);
    if (fd == NGX_INVALID_FILE) {
        return NGX_OK;
    }

    n = ngx_read_fd(fd, buf, sizeof(buf));

    (void) ngx_close_file(fd);

    if (n <= 0
        || ngx_queues_base_zone_parse(&zone, &(ngx_str_t) { n, buf }) != NGX_OK)
    {
        return NGX_OK;
    }

    size = (zone.changes + 1) * sizeof(ngx_queues_base_period_t);

    zone.periods = ngx_palloc(zones->pool, size);
    added = ngx_array_push(zones);

    if (zone.periods == NULL || added == NULL) {
        return NGX_ERROR;
    }

    ngx_memcpy(zone.periods, periods, size);
    added->zone = zone;

    return ngx_queues_format(zones->pool, &added->name, "%s", name);
}


ngx_int_t
ngx_queues_conf_load_time_zones(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    size_t       i, depth;
    glob_t       found;
    ngx_int_t    rc;
    ngx_str_t    pattern;
    const char  *directory;

    /* as in "Japan", "Europe/Berlin" and "America/Indiana/Knox" */
    static const char  *levels[] = { "", "/*", "/*/*" };

    if (qmcf->time_zones.elts) {
        return NGX_OK;
    }

    directory = ngx_queues_conf_zone_directory();

    rc = ngx_array_init(&qmcf->time_zones, cf->pool, 640,
                        sizeof(ngx_queues_conf_zone_t));

    for (depth = 0; rc == NGX_OK && depth < 3; depth++) {

        /* the capital letter excludes "localtime" and "right/NAME" */

        if (ngx_queues_format(cf->temp_pool, &pattern, "%s/[[:upper:]]*%s%Z",
                              directory, levels[depth])
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        ngx_memzero(&found, sizeof(glob_t));

        if (glob((char *) pattern.data, GLOB_NOSORT, NULL, &found)
            == GLOB_NOSPACE)
        {
            rc = ngx_queues_conf_error(cf, "no memory to list \"%s\"",
                                       directory);
        }

        for (i = 0; rc == NGX_OK && i < found.gl_pathc; i++) {
            rc = ngx_queues_conf_zone_add(&qmcf->time_zones, found.gl_pathv[i],
                             ngx_queues_conf_zone_name(found.gl_pathv[i], depth));
        }

        globfree(&found);
    }

    return rc;
}


const ngx_queues_base_zone_t *
ngx_queues_conf_find_time_zone(ngx_queues_conf_main_t *qmcf, ngx_str_t *name)
{
    ngx_queues_conf_zone_t *zones = qmcf->time_zones.elts;

    ngx_uint_t  i;

    for (i = 0; i < qmcf->time_zones.nelts; i++) {
        if (ngx_queues_same_name(&zones[i].name, name)) {
            return &zones[i].zone;
        }
    }

    return NULL;
}


const ngx_queues_base_zone_t *
ngx_queues_conf_time_zone(ngx_conf_t *cf, ngx_str_t *name)
{
    ngx_queues_conf_main_t        *qmcf;
    const ngx_queues_base_zone_t  *zone;

    if (name->data[0] < 'A' || name->data[0] > 'Z'
        || !ngx_queues_base_consists_of(name, "/_+-"))
    {
        (void) ngx_queues_conf_invalid(cf, "invalid \"time_zone=%V\": specify "
                                  "an IANA name such as Europe/Berlin", name);
        return NULL;
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    if (ngx_queues_conf_load_time_zones(cf, qmcf) != NGX_OK) {
        return NULL;
    }

    zone = ngx_queues_conf_find_time_zone(qmcf, name);

    if (zone == NULL) {
        (void) ngx_queues_conf_invalid(cf, "unknown \"time_zone=%V\": cannot "
                                  "load it from \"%s\"; correct the name, or "
                                  "install the package tzdata", name,
                                  ngx_queues_conf_zone_directory());
    }

    return zone;
}
