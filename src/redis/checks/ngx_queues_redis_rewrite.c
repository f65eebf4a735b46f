
/* Infers from INFO whether Redis's AOF is still incomplete, for no_aof. */

#include "ngx_queues_redis_inspect.h"
#include "../ngx_queues_redis_text.h"


/*
 * A replica starts a new AOF right after a full sync, so that rewrite has as
 * many keys as the copy had.  A later one can have the same number, so the
 * promotion must be recent too: still within the replication backlog.
 */

static ngx_uint_t
ngx_queues_redis_risks_follows_sync(ngx_str_t *info, off_t promotion,
    off_t running)
{
    off_t  backlog, loaded, saving;

    backlog = ngx_queues_redis_text_number(info,
                                       "\nrepl_backlog_first_byte_offset:", CR);

    if (promotion == NGX_ERROR || promotion < backlog) {
        return 0;
    }

    /* Redis schedules such a rewrite again if it fails */

    if (running != 1) {
        return 1;
    }

    loaded = ngx_queues_redis_text_number(info, "\nrdb_last_load_keys_loaded:",
                                          CR);
    saving = ngx_queues_redis_text_number(info, "\ncurrent_save_keys_total:",
                                          CR);

    return loaded != NGX_ERROR && loaded == saving;
}


/*
 * A restart ignores the writes since "appendonly yes" or a full sync until the
 * first rewrite has ended.  INFO has no field for that state, so the state
 * before the rewrite decides.  That is unknown on a new connection and after a
 * promotion.  A rewrite then counts as the first if it follows a full sync, or
 * if Redis has never written or loaded a base file.  The latter is needless
 * only if the AOF has been on since the server's first start.
 */

void
ngx_queues_redis_risks_first_rewrite(ngx_queues_redis_safety_t *safety,
    ngx_str_t *info)
{
    off_t  running, scheduled, base, promotion;

    running = ngx_queues_redis_text_number(info, "\naof_rewrite_in_progress:",
                                           CR);
    scheduled = ngx_queues_redis_text_number(info, "\naof_rewrite_scheduled:",
                                             CR);
    base = ngx_queues_redis_text_number(info, "\naof_base_size:", CR);
    promotion = ngx_queues_redis_text_number(info, "\nsecond_repl_offset:", CR);

    if (!safety->aof || (running != 1 && scheduled != 1)) {
        safety->follows_sync = 0;
        safety->lacks_aof = !safety->aof;

    } else if (!safety->knows_aof
               || (promotion != NGX_ERROR && promotion != safety->promotion))
    {
        safety->follows_sync = ngx_queues_redis_risks_follows_sync(info,
                                                           promotion, running);
        safety->lacks_aof = safety->follows_sync || base == 0;

    } else if (safety->aof_base != NGX_ERROR && base != safety->aof_base) {

        /* a rewrite has ended since the last inspection */

        safety->follows_sync = 0;
        safety->lacks_aof = 0;
    }

    safety->aof_base = base;
    safety->promotion = promotion;
    safety->knows_aof = 1;
}
