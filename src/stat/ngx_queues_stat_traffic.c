
/*
 * The table has a zone of its own, because the smallest queues_zone has no
 * room for it.  Its slots are fixed, so a worker that dies breaks no list.
 */

#include "ngx_queues_stat_traffic.h"
#include "ngx_queues_stat_zone.h"
#include "../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_TRAFFIC_SLOTS  2048
#define NGX_QUEUES_TRAFFIC_WAYS   16        /* slots in which a key can be */

#define ngx_queues_traffic_set(hash)                                          \
    (((hash) >> 1) * NGX_QUEUES_TRAFFIC_WAYS % NGX_QUEUES_TRAFFIC_SLOTS)


typedef struct {
    ngx_shmtx_t           *mutex;
    time_t                 failed_at;                   /* in any slot */
    uint64_t               hashes[NGX_QUEUES_TRAFFIC_SLOTS];    /* 0: free */
    ngx_queues_traffic_t   slots[NGX_QUEUES_TRAFFIC_SLOTS];
} ngx_queues_traffic_table_t;


static ngx_int_t
ngx_queues_traffic_init_zone(ngx_shm_zone_t *zone, void *data)
{
    ngx_queues_conf_main_t *old = data;
    ngx_queues_conf_main_t *qmcf = zone->data;
    ngx_slab_pool_t *shpool = (ngx_slab_pool_t *) zone->shm.addr;

    ngx_queues_traffic_table_t  *table;

    table = old ? old->traffic : ngx_slab_calloc(shpool, sizeof(*table));
    if (table == NULL) {
        return NGX_ERROR;
    }

    table->mutex = &shpool->mutex;
    qmcf->traffic = table;

    return NGX_OK;
}


ngx_int_t
ngx_queues_traffic_add_zone(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    size_t           size;
    ngx_shm_zone_t  *zone;

    static ngx_str_t  name = ngx_string("queues traffic");

    size = ngx_align(sizeof(ngx_queues_traffic_table_t), ngx_pagesize)
           + 8 * ngx_pagesize;

    zone = ngx_shared_memory_add(cf, &name, size, &ngx_queues_module);
    if (zone == NULL) {
        return NGX_ERROR;
    }

    zone->init = ngx_queues_traffic_init_zone;
    zone->data = qmcf;

    return NGX_OK;
}


static uint64_t
ngx_queues_traffic_hash(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key)
{
    ngx_queues_stat_zone_t *zone = qmcf->zone;

    uint64_t  project, name;

    project = ngx_queues_base_siphash(zone->secret, key->project.data,
                                      key->project.len);
    name = key->name.len ? ngx_queues_base_siphash(zone->secret, key->name.data,
                                                   key->name.len)
                         : 0;

    return ((project * 31 + name + key->kind) << 1) | 1;
}


static ngx_int_t
ngx_queues_traffic_find(ngx_queues_traffic_table_t *table, uint64_t hash)
{
    ngx_int_t  i, first;

    first = ngx_queues_traffic_set(hash);

    for (i = first; i < first + NGX_QUEUES_TRAFFIC_WAYS; i++) {
        if (table->hashes[i] == hash) {
            return i;
        }
    }

    return NGX_DECLINED;
}


/* Requests for random names must not evict a resource that is failing. */

static ngx_int_t
ngx_queues_traffic_least_needed(ngx_queues_traffic_table_t *table,
    uint64_t hash)
{
    int64_t               need, least;
    ngx_int_t             i, first, found;
    ngx_queues_series_t  *series;

    first = ngx_queues_traffic_set(hash);
    found = first;
    least = INT64_MAX;

    for (i = first; i < first + NGX_QUEUES_TRAFFIC_WAYS; i++) {
        series = &table->slots[i].series;
        need = (int64_t) series->failed_at + NGX_QUEUES_SERIES_LIFETIME
               * ngx_queues_series_state(series, ngx_time());

        if (need < least) {
            least = need;
            found = i;
        }
    }

    return found;
}


/* Returns the key's slot with the table locked, or NGX_DECLINED. */

static ngx_int_t
ngx_queues_traffic_lock(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key)
{
    ngx_queues_traffic_table_t *table = qmcf->traffic;

    uint64_t   hash;
    ngx_int_t  i;

    if (ngx_time() - table->failed_at >= NGX_QUEUES_SERIES_LIFETIME) {
        return NGX_DECLINED;
    }

    hash = ngx_queues_traffic_hash(qmcf, key);

    i = ngx_queues_traffic_find(table, hash);
    if (i == NGX_DECLINED) {
        return NGX_DECLINED;
    }

    ngx_shmtx_lock(table->mutex);

    if (table->hashes[i] != hash) {
        ngx_shmtx_unlock(table->mutex);
        return NGX_DECLINED;
    }

    return i;
}


static void
ngx_queues_traffic_copy(u_char *to, size_t size, ngx_str_t *text)
{
    size_t  len;

    len = ngx_queues_base_utf8_prefix(text->data, text->len, size - 1);

    *ngx_cpymem(to, text->data, len) = '\0';
}


ngx_uint_t
ngx_queues_traffic_fail(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key, ngx_queues_cause_e cause, ngx_str_t *message)
{
    ngx_queues_traffic_table_t *table = qmcf->traffic;

    uint64_t                    hash;
    ngx_int_t                   i;
    ngx_queues_traffic_t       *slot;
    ngx_queues_series_state_e   before, after;

    hash = ngx_queues_traffic_hash(qmcf, key);

    ngx_shmtx_lock(table->mutex);

    i = ngx_queues_traffic_find(table, hash);

    if (i == NGX_DECLINED) {
        i = ngx_queues_traffic_least_needed(table, hash);

        table->hashes[i] = hash;
        ngx_memzero(&table->slots[i].series, sizeof(ngx_queues_series_t));
    }

    slot = &table->slots[i];
    table->failed_at = ngx_time();

    before = ngx_queues_series_state(&slot->series, ngx_time());
    ngx_queues_series_fail(&slot->series, cause, ngx_time());
    after = ngx_queues_series_state(&slot->series, ngx_time());

    ngx_queues_traffic_copy(slot->project, sizeof(slot->project),
                            &key->project);
    ngx_queues_traffic_copy(slot->message, sizeof(slot->message), message);

    ngx_shmtx_unlock(table->mutex);

    return after == NGX_QUEUES_SERIES_FAILING && before != after;
}


void
ngx_queues_traffic_succeed(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key)
{
    ngx_queues_traffic_table_t *table = qmcf->traffic;

    ngx_int_t  i;

    i = ngx_queues_traffic_lock(qmcf, key);
    if (i == NGX_DECLINED) {
        return;
    }

    ngx_queues_series_succeed(&table->slots[i].series, ngx_time());

    if (table->slots[i].series.failed == 0) {
        table->hashes[i] = 0;
    }

    ngx_shmtx_unlock(table->mutex);
}


ngx_queues_series_state_e
ngx_queues_traffic_read(ngx_queues_conf_main_t *qmcf,
    ngx_queues_traffic_key_t *key, ngx_queues_traffic_t *copy)
{
    ngx_queues_traffic_table_t *table = qmcf->traffic;

    ngx_int_t  i;

    i = ngx_queues_traffic_lock(qmcf, key);
    if (i == NGX_DECLINED) {
        return NGX_QUEUES_SERIES_QUIET;
    }

    *copy = table->slots[i];

    ngx_shmtx_unlock(table->mutex);

    return ngx_queues_series_state(&copy->series, ngx_time());
}


static u_char *
ngx_queues_traffic_print_limit(u_char *p, u_char *last, u_char *project)
{
    u_char                            text[NGX_QUEUES_CONF_ROOT_MAX];
    ngx_str_t                         root = { 0, text };
    ngx_queues_conf_project_limit_t  *limit;

    root.len = ngx_snprintf(text, sizeof(text), "ngxq:{%s}", project) - text;
    limit = ngx_queues_conf_project_limit(&root);

    return (limit && limit->memory)
           ? ngx_slprintf(p, last, " (memory=%O)", limit->memory) : p;
}


u_char *
ngx_queues_traffic_rejections(ngx_queues_conf_main_t *qmcf,
    ngx_queues_cause_e cause, u_char *buf, size_t size)
{
    ngx_queues_traffic_table_t *table = qmcf->traffic;

    u_char                *p, quoted[NGX_QUEUES_TRAFFIC_PROJECT_MAX + 2];
    ngx_uint_t             i;
    ngx_queues_traffic_t  *slot;

    p = buf;
    *p = '\0';

    ngx_shmtx_lock(table->mutex);

    for (i = 0; i < NGX_QUEUES_TRAFFIC_SLOTS; i++) {
        slot = &table->slots[i];

        if (slot->series.cause != cause
            || ngx_queues_series_state(&slot->series, ngx_time())
               != NGX_QUEUES_SERIES_FAILING)
        {
            continue;
        }

        ngx_sprintf(quoted, "\"%s\"%Z", slot->project);

        if (ngx_strstr(buf, quoted) == NULL) {
            p = ngx_slprintf(p, buf + size - 1, "%s%s", p == buf ? "" : ", ",
                             quoted);

            if (cause == NGX_QUEUES_CAUSE_PROJECT_FULL) {
                p = ngx_queues_traffic_print_limit(p, buf + size - 1,
                                                   slot->project);
            }

            *p = '\0';
        }
    }

    ngx_shmtx_unlock(table->mutex);

    return p == buf ? NULL : buf;
}
