
/*
 * Stops the calls to a primary that may have been replaced.  A shard serves on
 * a lease, which two kinds of evidence renew: every known replica follows the
 * primary, so none was promoted; or the witnesses confirm the primary.  A new
 * shard has no lease, so a reload does not lift the fence.
 */

#include "ngx_queues_redis_fence.h"
#include "../ngx_queues_redis_error.h"
#include "../ngx_queues_redis_text.h"


/* all in ms */

#define NGX_QUEUES_REDIS_LEASE         5000

/* sentinels ping once a second */
#define NGX_QUEUES_REDIS_EVIDENCE_AGE  2500

/* time for the witnesses to reply before the fence closes */
#define NGX_QUEUES_REDIS_HEARING       2000

/* how long a new shard holds sends that a dead replica would fail */
#define NGX_QUEUES_REDIS_START_HOLD    4000

#define NGX_QUEUES_REDIS_SLOW_POLL     500
#define NGX_QUEUES_REDIS_FAST_POLL     200


static void ngx_queues_redis_fence_timer_handler(ngx_event_t *ev);
static void ngx_queues_redis_fence_ask(ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_fence_info_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_fence_role_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static ngx_uint_t ngx_queues_redis_fence_informed(
    ngx_queues_redis_shard_t *shard);
static ngx_uint_t ngx_queues_redis_fence_needs_sentinels(
    ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_fence_check_off(ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_fence_renew(ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_fence_decide(ngx_queues_redis_shard_t *shard);
static ngx_uint_t ngx_queues_redis_fence_holds_sends(
    ngx_queues_redis_shard_t *shard);


ngx_int_t
ngx_queues_redis_fence_open(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_conf_redis_t   *conf;
    ngx_queues_redis_fence_t  *fence;

    conf = ngx_queues_redis_map.conf;

    fence = ngx_pcalloc(shard->pool, sizeof(ngx_queues_redis_fence_t));
    if (fence == NULL) {
        return NGX_ERROR;
    }

    shard->fence = fence;

    ngx_queue_init(&fence->held);

    shard->fence->replicas.wanted = conf->replicas;

    if (!ngx_queues_redis_mode_is(STANDALONE)) {
        fence->state = NGX_QUEUES_REDIS_FENCE_PENDING;

    } else if (!conf->replicas_all) {
        return NGX_OK;
    }

    fence->starting = conf->replicas_all;
    fence->lease = ngx_current_msec;

    ngx_queues_net_event_init(&fence->timer,
                              ngx_queues_redis_fence_timer_handler, shard,
                              ngx_cycle->log);

    ngx_add_timer(&fence->timer, NGX_QUEUES_REDIS_FAST_POLL);

    return NGX_OK;
}


void
ngx_queues_redis_fence_close(ngx_queues_redis_shard_t *shard)
{
    if (shard->fence == NULL) {
        return;
    }

    ngx_queues_net_event_cancel(&shard->fence->timer);

    ngx_queues_redis_witness_stop();

    ngx_queues_redis_route_moved(shard, &shard->fence->held);
    ngx_queues_redis_calls_fail(&shard->fence->held, NGX_QUEUES_REDIS_DOWN);
}


void
ngx_queues_redis_fence_connected(ngx_queues_redis_shard_t *shard)
{
    if (shard->fence->timer.timer_set) {
        shard->fence->replicas.observed = 0;
        ngx_queues_redis_fence_ask(shard);
    }
}


ngx_int_t
ngx_queues_redis_fence_admit(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_command_t *cmd)
{
    ngx_queues_redis_fence_t  *fence;

    fence = shard->fence;

    if (fence->state == NGX_QUEUES_REDIS_FENCE_OPEN
        && !(fence->starting && cmd->durable))
    {
        return NGX_OK;
    }

    if (fence->state == NGX_QUEUES_REDIS_FENCE_CLOSED || fence->busy
        || (shard->commands.link->state == NGX_QUEUES_REDIS_LINK_IDLE
            && !ngx_queues_redis_hold_on(&shard->commands)))
    {
        return NGX_DECLINED;
    }

    ngx_queue_insert_tail(&fence->held, &cmd->queue);

    return NGX_AGAIN;
}


static void
ngx_queues_redis_fence_timer_handler(ngx_event_t *ev)
{
    ngx_queues_redis_shard_t *shard = ev->data;

    ngx_uint_t  urgent;

    urgent = shard->fence->state == NGX_QUEUES_REDIS_FENCE_PENDING
             || shard->fence->starting
             || (!shard->fence->off && ngx_queues_redis_replicas_short(shard));

    ngx_add_timer(ev, urgent ? NGX_QUEUES_REDIS_FAST_POLL
                             : NGX_QUEUES_REDIS_SLOW_POLL);

    ngx_queues_redis_fence_ask(shard);
    ngx_queues_redis_fence_update(shard);

    if (ngx_queues_redis_fence_needs_sentinels(shard)) {
        ngx_queues_redis_witness_poll();

    } else {
        ngx_queues_redis_witness_stop();
    }
}


/* Without INFO, ROLE still counts the replicas, but not their silence. */

static void
ngx_queues_redis_fence_ask(ngx_queues_redis_shard_t *shard)
{
    ngx_int_t                  rc;
    ngx_queues_redis_link_t   *l;
    ngx_queues_redis_fence_t  *fence;

    static ngx_str_t  role = ngx_string("ROLE");
    static ngx_str_t  info[] = {
        ngx_string("INFO"), ngx_string("replication")
    };

    l = shard->commands.link;
    fence = shard->fence;

    if (fence->asking) {
        return;
    }

    if (!fence->no_info) {
        rc = ngx_queues_redis_link_query(l, info, 2,
                                         ngx_queues_redis_fence_info_done);

    } else if (l->conf->replicas_all && !fence->no_role) {
        rc = ngx_queues_redis_link_query(l, &role, 1,
                                         ngx_queues_redis_fence_role_done);

    } else {
        return;
    }

    fence->asking = (rc == NGX_OK);
    fence->asked = ngx_current_msec;
}


static void
ngx_queues_redis_fence_info_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_str_t                  role;
    ngx_queues_redis_fence_t  *fence;

    fence = l->shard->fence;

    fence->asking = 0;
    fence->busy = 0;

    if (reply == NULL) {
        return;
    }

    if (reply->type == NGX_QUEUES_REDIS_STRING) {
        role = ngx_queues_redis_text_field(&reply->str, "\nrole:", CR);

        if (!ngx_queues_text_is(&role, "slave")) {
            ngx_queues_redis_replicas_observe(l->shard, &reply->str,
                                              fence->asked);

        } else if (fence->state != NGX_QUEUES_REDIS_FENCE_CLOSED) {

            /* a replica's own errors lead the calls to the primary */

            fence->lease = fence->asked + NGX_QUEUES_REDIS_LEASE;
        }

    } else if (ngx_queues_redis_error_unavailable(&reply->str)) {
        fence->no_info = 1;
        ngx_queues_redis_fence_ask(l->shard);

    } else {
        fence->busy = 1;
    }

    ngx_queues_redis_fence_update(l->shard);

    if (fence->state == NGX_QUEUES_REDIS_FENCE_PENDING
        && ngx_queues_redis_fence_needs_sentinels(l->shard))
    {
        ngx_queues_redis_witness_poll();
    }
}


static void
ngx_queues_redis_fence_role_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    l->shard->fence->asking = 0;

    if (reply == NULL) {
        return;
    }

    /* "master", the offset, the replicas */

    if (reply->nelts == 3) {
        ngx_queues_redis_replicas_raise(l->shard, reply->elts[2].nelts);
        l->shard->fence->replicas.observed = 1;

    } else if (reply->type == NGX_QUEUES_REDIS_ERROR) {
        l->shard->fence->no_role =
                              ngx_queues_redis_error_unavailable(&reply->str);
    }

    ngx_queues_redis_fence_update(l->shard);
}


void
ngx_queues_redis_fence_update(ngx_queues_redis_shard_t *shard)
{
    ngx_queue_t                held;
    ngx_queues_redis_fence_t  *fence;

    fence = shard->fence;

    /* a worker that was stalled has had no chance to ask the witnesses */

    if (ngx_current_msec - fence->updated > NGX_QUEUES_REDIS_HEARING) {
        fence->doubted = ngx_current_msec;
    }

    fence->updated = ngx_current_msec;

    ngx_queues_redis_fence_check_off(shard);

    if (!ngx_queues_redis_fence_informed(shard)) {
        fence->started = ngx_current_msec;

    } else if (!fence->off) {
        ngx_queues_redis_replicas_release(shard);
        ngx_queues_redis_fence_renew(shard);
    }

    ngx_queues_redis_fence_decide(shard);

    shard->fenced = (fence->state == NGX_QUEUES_REDIS_FENCE_CLOSED);

    fence->starting = fence->starting
                      && ngx_queues_redis_fence_holds_sends(shard);

    ngx_queues_redis_command_take(&held, &fence->held);
    ngx_queues_redis_route_all(&held);
}


/* Whether the primary and a sentinel have said all that they are allowed to. */

static ngx_uint_t
ngx_queues_redis_fence_informed(ngx_queues_redis_shard_t *shard)
{
    return (shard->fence->replicas.observed || shard->fence->no_role)
           && (!ngx_queues_redis_mode_is(SENTINEL)
               || shard->fence->replicas.was_announced
               || ngx_queues_redis_witness_denied());
}


static ngx_uint_t
ngx_queues_redis_fence_needs_sentinels(ngx_queues_redis_shard_t *shard)
{
    if (!ngx_queues_redis_mode_is(SENTINEL)
        || !ngx_queues_redis_fence_informed(shard))
    {
        return 0;
    }

    if (shard->fence->off) {
        return shard->fence->starting;
    }

    return shard->fence->doubt || ngx_queues_redis_replicas_short(shard);
}


static void
ngx_queues_redis_fence_check_off(ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t   listed, unlisted;
    const char  *off;

    listed = ngx_queues_redis_map.conf->nseeds;
    unlisted = ngx_queues_redis_witness_unlisted();

    if (shard->fence->no_info) {
        off = "Redis denies INFO (+info)";

    } else if (ngx_queues_redis_witness_denied()) {
        off = "a sentinel denies SENTINEL MASTER (+sentinel|master)";

    } else if (unlisted > listed) {
        off = "queues_redis lists fewer than half of the sentinels";

    } else {
        off = NULL;
    }

    shard->fence->off = off;
}


static void
ngx_queues_redis_fence_renew(ngx_queues_redis_shard_t *shard)
{
    ngx_msec_t                    lease;
    ngx_queues_redis_fence_t     *fence;
    ngx_queues_redis_replicas_t  *replicas;

    fence = shard->fence;
    replicas = &shard->fence->replicas;

    if (replicas->attached >= ngx_queues_redis_known_replicas(replicas)) {
        fence->doubt = 0;
        lease = replicas->observed_at + NGX_QUEUES_REDIS_LEASE;

    } else {
        if (!fence->doubt) {
            fence->doubt = 1;
            fence->doubted = ngx_current_msec;
        }

        if (!ngx_queues_redis_witness_confirms(shard,
                             ngx_current_msec - NGX_QUEUES_REDIS_EVIDENCE_AGE))
        {
            return;
        }

        lease = ngx_current_msec + NGX_QUEUES_REDIS_LEASE;
    }

    if (ngx_queues_redis_is_before(fence->lease, lease)) {
        fence->lease = lease;
    }
}


static void
ngx_queues_redis_fence_decide(ngx_queues_redis_shard_t *shard)
{
    ngx_log_t                 *log;
    ngx_queues_redis_fence_t  *fence;

    fence = shard->fence;
    log = ngx_cycle->log;

    if (fence->off || ngx_queues_redis_mode_is(STANDALONE)
        || ngx_queues_redis_is_before(ngx_current_msec, fence->lease))
    {
        if (fence->state == NGX_QUEUES_REDIS_FENCE_CLOSED) {
            ngx_log_error(NGX_LOG_NOTICE, log, 0,
                          "Redis primary %V is no longer fenced",
                          &shard->node->address);

            /* subscribing again wakes long polls, streams and push */

            if (ngx_queues_redis_link_usable(shard->hints)) {
                ngx_queues_redis_link_leave(shard->hints);
            }
        }

        fence->state = NGX_QUEUES_REDIS_FENCE_OPEN;
        return;
    }

    /* an expired timestamp must not wrap around */

    fence->lease = ngx_current_msec;

    if (fence->state == NGX_QUEUES_REDIS_FENCE_CLOSED) {
        return;
    }

    if (!fence->doubt
        || ngx_current_msec - fence->doubted < NGX_QUEUES_REDIS_HEARING)
    {
        fence->state = NGX_QUEUES_REDIS_FENCE_PENDING;
        return;
    }

    fence->state = NGX_QUEUES_REDIS_FENCE_CLOSED;

    ngx_log_error(NGX_LOG_ERR, log, 0,
                  "Redis primary %V is fenced because it may have been "
                  "replaced: only %ui of %ui known replicas follow it, and too "
                  "few %s confirm it; its requests get 503",
                  &shard->node->address, shard->fence->replicas.attached,
                  ngx_queues_redis_known_replicas(&shard->fence->replicas),
                  ngx_queues_redis_mode_is(SENTINEL) ? "sentinels"
                                                     : "primaries");
}


/* Whether "all" has yet to find out how many replicas to wait for. */

static ngx_uint_t
ngx_queues_redis_fence_holds_sends(ngx_queues_redis_shard_t *shard)
{
    if (!ngx_queues_redis_fence_informed(shard)) {
        return 1;
    }

    /* only the primary has counted, and it may be cut off from a replica */

    if (ngx_queues_redis_mode_is(SENTINEL) && !shard->fence->replicas.was_announced) {
        return !ngx_queues_redis_witness_confirms(shard,
                             ngx_current_msec - NGX_QUEUES_REDIS_EVIDENCE_AGE);
    }

    return !shard->fence->off && ngx_queues_redis_replicas_short(shard)
           && ngx_current_msec - shard->fence->started
              < NGX_QUEUES_REDIS_START_HOLD;
}
