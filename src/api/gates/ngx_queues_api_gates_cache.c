
/*
 * A cache hit and a wait for the cache lock need no slot, and a background
 * update needs one.  So an upstream with a cache first starts without a slot.
 * The update takes over its request's slot, and keeps it even if that client
 * disconnects.
 *
 * This relies on the following internals, which t/gates/cache.t tests.
 *
 * - nginx calls u->create_request only if it needs the application.  If that
 *   fails, it responds with 500, and the upstream can be started again.
 * - That start repeats the lookup, with r->cache if there is one.
 * - When a stale page's header is sent, its update is a posted subrequest.
 */

#include "ngx_queues_api_gates.h"


#if (NGX_HTTP_CACHE)


/*
 * A new entry would lose the lock, and count twice for *_cache_min_uses.  The
 * entry of an expired page cannot be reused: it would see its own update.
 */
#define ngx_queues_gate_reuses_entry(u)                                       \
    ((u)->cache_status == NGX_HTTP_CACHE_MISS)


static ngx_int_t
ngx_queues_gate_create_request(ngx_http_request_t *r)
{
    ngx_http_upstream_t *u = r->upstream;

    ngx_queues_gate_request_t  *gated;

    gated = ngx_queues_gate_request(r);

    /* "keepalive ... local" finds its connections by the address of u->conf */

    u->conf = gated->cache.conf;
    u->create_request = gated->cache.create_request;

    if (gated->admitted) {
        gated->cache.entry = NULL;

        return u->create_request(r);
    }

    /* while it waits, other requests see its lock or get the stale page */

    gated->cache.entry = r->cache;

    /* a damaged cache file has left the parser in the middle of a header */

    if (u->request_sent && u->reinit_request(r) != NGX_OK) {
        return NGX_ERROR;
    }

    /* the next start will not evaluate the key, which can set captures */

    if (ngx_queues_gate_reuses_entry(u)) {
        ngx_queues_gate_save(r, &gated->upstream.snapshots->after_handler);
    }

    gated->missed = 1;
    ngx_queues_gate_expect_error(gated);

    return NGX_ERROR;
}


ngx_int_t
ngx_queues_gate_cache_prepare(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;
    ngx_http_upstream_t *u = r->upstream;

    ngx_http_upstream_conf_t  *copy;

    copy = ngx_palloc(r->pool, sizeof(ngx_http_upstream_conf_t));
    if (copy == NULL) {
        return NGX_ERROR;
    }

    *copy = *u->conf;

    /*
     * The lock's owner may be waiting for a slot.  So a slot's holder must not
     * wait for the lock, and other requests must leave the worker's reserve.
     */

    copy->cache_lock = copy->cache_lock && !gated->admitted
                       && ngx_queues_gate_affords_lock_wait(r);
    copy->cache_background_update &= gated->admitted;

    if (ngx_queues_gate_reuses_entry(u)) {
        r->cache->lock = 0;
        r->cache->body_start = u->conf->buffer_size;

    } else {
        ngx_queues_gate_cache_unlock(gated);
        r->cache = NULL;
        u->cacheable = 0;
        u->cache_status = 0;
    }

    gated->cache.conf = u->conf;
    gated->cache.create_request = u->create_request;

    u->conf = copy;
    u->create_request = ngx_queues_gate_create_request;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_gate_update_handler(ngx_http_request_t *r)
{
    ngx_queues_gate_request_t *gated = ngx_queues_gate_request(r);

    ngx_int_t  rc;

    r->content_handler = gated->cache.update_handler;
    rc = r->content_handler(r);
    ngx_queues_gate_guard(gated, r);

    return rc;
}


/*
 * If the client leaves before the stale page ends, nginx cancels the update
 * despite *_ignore_client_abort.  The application would work without a slot.
 */

void
ngx_queues_gate_cache_guard_update(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *sr = gated->cache.update;

    if (sr->content_handler
        && sr->content_handler != ngx_queues_gate_update_handler
        && (!gated->conf->cancels || gated->cache.conf->ignore_client_abort))
    {
        gated->cache.update_handler = sr->content_handler;
        sr->content_handler = ngx_queues_gate_update_handler;
    }
}


static ngx_int_t
ngx_queues_gate_after_update(ngx_http_request_t *r, void *data, ngx_int_t rc)
{
    ngx_queues_gate_request_t *gated = data;

    /* after an error, nginx calls this again when the error page has ended */

    if (rc >= NGX_HTTP_SPECIAL_RESPONSE) {
        return rc;
    }

    if (gated->cache.update == r) {
        ngx_queues_gate_release(gated);
    }

    return rc;
}


void
ngx_queues_gate_cache_follow_update(ngx_queues_gate_request_t *gated)
{
    ngx_http_request_t *r = gated->request;

    ngx_http_request_t         *sr;
    ngx_http_posted_request_t  *posted;

    /* an error in a filter, such as 412, sends a second header */

    if (!gated->admitted || gated->cache.update
        || r->cache == NULL || !r->cache->background)
    {
        return;
    }

    for (posted = r->posted_requests; posted; posted = posted->next) {
        sr = posted->request;

        if (sr->background && sr->loc_conf == r->loc_conf) {
            gated->cache.entry = NULL;
            gated->cache.update = sr;
            gated->cache.after_update.handler = ngx_queues_gate_after_update;
            gated->cache.after_update.data = gated;

            sr->post_subrequest = &gated->cache.after_update;
            ngx_queues_gate_cache_guard_update(gated);
        }
    }
}


/*
 * With Vary, nginx opens the main key's file first, and then forgets it.  That
 * file's cleanup was added directly after the entry's.
 */

static void
ngx_queues_gate_close_main_variant(ngx_http_request_t *r)
{
    u_char                    key[2 * NGX_HTTP_CACHE_KEY_LEN + 1];
    ngx_pool_cleanup_t       *cleanup;
    ngx_pool_cleanup_file_t  *file;

    *ngx_hex_dump(key, r->cache->main, NGX_HTTP_CACHE_KEY_LEN) = '\0';

    for (cleanup = r->pool->cleanup; cleanup->next; cleanup = cleanup->next) {
        file = cleanup->data;

        if (cleanup->handler == ngx_pool_cleanup_file
            && cleanup->next->data == r->cache && ngx_strstr(file->name, key))
        {
            ngx_pool_run_cleanup_file(r->pool, file->fd);
            return;
        }
    }
}


void
ngx_queues_gate_cache_close(ngx_http_request_t *r)
{
    if (r->cache == NULL || r->cache->file.fd == NGX_INVALID_FILE) {
        return;
    }

    if (r->cache->secondary) {
        ngx_queues_gate_close_main_variant(r);
    }

    ngx_pool_run_cleanup_file(r->pool, r->cache->file.fd);
    r->cache->file.fd = NGX_INVALID_FILE;
}


void
ngx_queues_gate_cache_unlock(ngx_queues_gate_request_t *gated)
{
    if (gated->cache.entry) {
        ngx_http_file_cache_free(gated->cache.entry, NULL);
        gated->cache.entry = NULL;
    }
}


#endif
