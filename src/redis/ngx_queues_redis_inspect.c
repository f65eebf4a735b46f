
#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_event.h>

#include "ngx_queues_redis_shard.h"
#include "ngx_queues_redis_error.h"
#include "ngx_queues_redis_text.h"


/* The interval doubles: changes are most likely soon after a deployment. */
#define NGX_QUEUES_REDIS_INSPECT_MIN  2000
#define NGX_QUEUES_REDIS_INSPECT_MAX  60000


static void ngx_queues_redis_inspect_report(ngx_queues_redis_link_t *l,
    ngx_int_t known, ngx_int_t evicts);
static void ngx_queues_redis_inspect_mode(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_inspect_handler(ngx_event_t *ev);
static void ngx_queues_redis_inspect_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_inspect_policy(ngx_queues_redis_link_t *l,
    ngx_str_t *info);
static ngx_uint_t ngx_queues_redis_inspect_has_headroom(ngx_str_t *info);


void
ngx_queues_redis_inspect_start(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_inspect_t  *inspect;

    inspect = &l->shard->inspect;

    inspect->interval = NGX_QUEUES_REDIS_INSPECT_MIN;

    inspect->timer.handler = ngx_queues_redis_inspect_handler;
    inspect->timer.data = l;
    inspect->timer.log = &l->log;
    inspect->timer.cancelable = 1;

    l->no_cleanup = 0;

    ngx_queues_redis_inspect_handler(&inspect->timer);
}


void
ngx_queues_redis_inspect_stop(ngx_queues_redis_link_t *l)
{
    if (l->shard->inspect.timer.timer_set) {
        ngx_del_timer(&l->shard->inspect.timer);
    }

    ngx_queues_redis_inspect_report(l, 0, 0);
}


static void
ngx_queues_redis_inspect_report(ngx_queues_redis_link_t *l, ngx_int_t known,
    ngx_int_t evicts)
{
    ngx_queues_redis_inspect_t  *inspect;

    inspect = &l->shard->inspect;

    ngx_queues_stat_gauge(NGX_QUEUES_STAT_POLICY_KNOWN, known - inspect->known);
    ngx_queues_stat_gauge(NGX_QUEUES_STAT_POLICY_EVICTS,
                          evicts - inspect->evicts);

    inspect->known = known;
    inspect->evicts = evicts;
}


/* A cluster with one shard sends no MOVED that would reveal the wrong mode. */

static void
ngx_queues_redis_inspect_mode(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_str_t  enabled;

    if (reply == NULL) {
        return;
    }

    enabled = ngx_queues_redis_text_field(&reply->str, "cluster_enabled:", CR);

    if (ngx_queues_redis_text_is(&enabled, "1")) {
        ngx_log_error(NGX_LOG_WARN, &l->log, 0,
                      "Redis is a cluster node; set "
                      "\"queues_redis_mode cluster\"");
    }

    ngx_queues_redis_reply_free(reply);
}


static void
ngx_queues_redis_inspect_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t *l = ev->data;

    ngx_queues_redis_inspect_t  *inspect;

    /* managed services often block CONFIG GET */

    static ngx_str_t  args[] = { ngx_string("INFO"), ngx_string("memory") };

    inspect = &l->shard->inspect;

    ngx_add_timer(ev, inspect->interval);

    inspect->interval = ngx_min(inspect->interval * 2,
                                NGX_QUEUES_REDIS_INSPECT_MAX);

    (void) ngx_queues_redis_link_query(l, args, 2,
                                       ngx_queues_redis_inspect_done);
}


static void
ngx_queues_redis_inspect_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    static ngx_str_t  args[] = { ngx_string("INFO"), ngx_string("cluster") };

    if (reply == NULL) {
        return;
    }

    if (reply->type == NGX_QUEUES_REDIS_STRING) {

        if (!l->shard->inspect.known && ngx_queues_redis_mode_is(STANDALONE)) {
            (void) ngx_queues_redis_link_query(l, args, 2,
                                               ngx_queues_redis_inspect_mode);
        }

        ngx_queues_redis_inspect_policy(l, &reply->str);

        /*
         * After a restart of Redis, other nodes need time to reconnect.  A node
         * that returns later loads its library again, which needs free memory.
         */

        if (ngx_current_msec - l->since >= NGX_QUEUES_REDIS_INSPECT_MIN
            && ngx_queues_redis_inspect_has_headroom(&reply->str))
        {
            ngx_queues_redis_cleanup_start(l);
        }

    } else if (rc != NGX_QUEUES_REDIS_OK
               && ngx_queues_redis_error_unavailable(&reply->str))
    {
        ngx_log_error(NGX_LOG_WARN, &l->log, 0,
                      "INFO is unavailable, so large writes can exceed "
                      "maxmemory, maxmemory-policy is not checked and unused "
                      "function libraries are not removed; allow INFO and "
                      "reload nginx");

        ngx_queues_redis_inspect_stop(l);
    }

    ngx_queues_redis_reply_free(reply);
}


static void
ngx_queues_redis_inspect_policy(ngx_queues_redis_link_t *l, ngx_str_t *info)
{
    ngx_str_t  policy;
    ngx_int_t  evicts;

    policy = ngx_queues_redis_text_field(info, "\nmaxmemory_policy:", CR);
    evicts = policy.len && !ngx_queues_redis_text_is(&policy, "noeviction");

    if (evicts && !l->shard->inspect.evicts) {
        ngx_log_error(NGX_LOG_WARN, &l->log, 0,
                      "maxmemory-policy is \"%V\": a full Redis will evict "
                      "keys, which loses or duplicates messages; set "
                      "maxmemory-policy to \"noeviction\"", &policy);
    }

    ngx_queues_redis_inspect_report(l, policy.len != 0, evicts);
}


/* whether at least a tenth of maxmemory is free */

static ngx_uint_t
ngx_queues_redis_inspect_has_headroom(ngx_str_t *info)
{
    off_t      used, limit;
    ngx_str_t  value;

    value = ngx_queues_redis_text_field(info, "\nused_memory:", CR);
    used = ngx_atoof(value.data, value.len);

    value = ngx_queues_redis_text_field(info, "\nmaxmemory:", CR);
    limit = ngx_atoof(value.data, value.len);

    if (used == NGX_ERROR || limit == NGX_ERROR) {
        return 0;
    }

    return limit == 0 || used <= limit - limit / 10;
}
