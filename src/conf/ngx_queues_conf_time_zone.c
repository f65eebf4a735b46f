
#include "ngx_queues_conf.h"
#include "ngx_queues_conf_time_zone.h"
#include "../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_CONF_ZONE_DIRECTORY  "/usr/share/zoneinfo"
#define NGX_QUEUES_CONF_ZONE_VARIABLE   "TZ=:"
#define NGX_QUEUES_CONF_ZONE_MAGIC      "TZif"


/* libc would silently use UTC in place of anything else */

static ngx_uint_t
ngx_queues_conf_is_zone_file(u_char *path)
{
    u_char    magic[sizeof(NGX_QUEUES_CONF_ZONE_MAGIC) - 1];
    ssize_t   n;
    ngx_fd_t  fd;

    fd = ngx_open_file(path, NGX_FILE_RDONLY, NGX_FILE_OPEN, 0);
    if (fd == NGX_INVALID_FILE) {
        return 0;
    }

    n = ngx_read_fd(fd, magic, sizeof(magic));

    (void) ngx_close_file(fd);

    return n == sizeof(magic)
           && ngx_memcmp(magic, NGX_QUEUES_CONF_ZONE_MAGIC, sizeof(magic)) == 0;
}


/* unlike setenv(), replacing the whole environment cannot fail to be undone */

static ngx_int_t
ngx_queues_conf_sample_zone(ngx_queues_base_zone_t *zone, u_char *variable)
{
    char       **saved, *temporary[] = { (char *) variable, NULL };
    ngx_int_t    rc;

    saved = environ;
    environ = temporary;
    tzset();

    rc = ngx_queues_base_zone_sample(zone);

    environ = saved;
    tzset();

    return rc;
}


ngx_queues_base_zone_t *
ngx_queues_conf_time_zone(ngx_conf_t *cf, ngx_str_t *name)
{
    ngx_str_t                variable;
    const char              *directory;
    ngx_queues_base_zone_t  *zone;

    /* the capital letter excludes "/PATH", "localtime" and "right/NAME" */

    if (name->data[0] < 'A' || name->data[0] > 'Z'
        || !ngx_queues_base_consists_of(name, "/_+-"))
    {
        (void) ngx_queues_conf_invalid(cf, "invalid \"time_zone=%V\": specify "
                                  "an IANA name such as Europe/Berlin", name);
        return NULL;
    }

    directory = getenv("TZDIR");

    if (directory == NULL || directory[0] != '/') {
        directory = NGX_QUEUES_CONF_ZONE_DIRECTORY;
    }

    zone = ngx_palloc(cf->pool, sizeof(ngx_queues_base_zone_t));

    if (zone == NULL
        || ngx_queues_format(cf->pool, &variable,
                             NGX_QUEUES_CONF_ZONE_VARIABLE "%s/%V%Z", directory,
                             name)
           != NGX_OK)
    {
        return NULL;
    }

    if (!ngx_queues_conf_is_zone_file(variable.data
                                   + sizeof(NGX_QUEUES_CONF_ZONE_VARIABLE) - 1)
        || ngx_queues_conf_sample_zone(zone, variable.data) != NGX_OK)
    {
        (void) ngx_queues_conf_invalid(cf, "unknown \"time_zone=%V\": cannot "
                                  "load it from \"%s\"; correct the name, or "
                                  "install the package tzdata", name,
                                  directory);
        return NULL;
    }

    return zone;
}
