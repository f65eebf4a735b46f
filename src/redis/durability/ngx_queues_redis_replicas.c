
/*
 * Counts the replicas of a shard.  With "queues_redis_replicas all", the number
 * that sends wait for rises freely.  It falls only on evidence that the missing
 * replica was not promoted, because to the primary both look the same.
 */

#include "ngx_queues_redis_fence.h"
#include "../ngx_queues_redis_text.h"
#include "../../base/text/ngx_queues_base_text.h"


/* Replicas report once a second, and INFO truncates the lag to seconds. */
#define NGX_QUEUES_REDIS_SILENT_LAG     3       /* s */

/* A replica has caught up if it has what is one to two of these old. */
#define NGX_QUEUES_REDIS_OFFSET_SAMPLE  1500    /* ms */

/* A partition does not cut all connections at the same instant. */
#define NGX_QUEUES_REDIS_CUT_MARGIN     1000    /* ms */

/* for a cluster node to notice a broken connection */
#define NGX_QUEUES_REDIS_BUS_MARGIN     2000    /* ms */


static void ngx_queues_redis_replicas_sample(
    ngx_queues_redis_replicas_t *replicas, ngx_str_t *info);
static ngx_msec_t ngx_queues_redis_replicas_delay(
    ngx_queues_redis_replicas_t *replicas);


void
ngx_queues_redis_replicas_observe(ngx_queues_redis_shard_t *shard,
    ngx_str_t *info, ngx_msec_t asked)
{
    off_t                         offset;
    ngx_str_t                     rest, line, state;
    ngx_uint_t                    online, attached, loaded, current;
    ngx_queues_redis_replicas_t  *replicas;

    replicas = &shard->fence->replicas;

    ngx_queues_redis_replicas_sample(replicas, info);

    online = 0;
    attached = 0;
    loaded = 0;
    current = 0;

    /* slave0:ip=10.0.0.2,port=6379,state=online,offset=1400,lag=0 */

    for (rest = *info; ngx_queues_base_word(&rest, LF, &line) == NGX_OK; ) {
        state = ngx_queues_redis_text_field(&line, ",state=", ',');

        if (!ngx_queues_text_is(&state, "online")) {
            continue;
        }

        online++;

        if (ngx_queues_redis_text_number(&line, ",lag=", CR)
            >= NGX_QUEUES_REDIS_SILENT_LAG)
        {
            continue;
        }

        attached++;

        /* one that loads its first copy is online too, at offset 0 */

        offset = ngx_queues_redis_text_number(&line, ",offset=", ',');

        loaded += (offset >= ngx_min(replicas->older_offset, 1));
        current += (offset >= replicas->older_offset);
    }

    if (!replicas->observed) {
        replicas->dropped = ngx_current_msec;
        replicas->peak = ngx_max(replicas->peak, online);

        /*
         * Unless others have said which replicas count, all do: a silent one,
         * and one at offset 0, which may only be yet to report.
         */

        if (!replicas->was_announced) {
            ngx_queues_redis_replicas_raise(shard, online);
        }

    } else if (attached < replicas->attached || loaded < replicas->loaded) {
        replicas->dropped = ngx_current_msec;

        /* one that was still catching up can be promoted too */

        ngx_queues_redis_replicas_raise(shard, replicas->loaded);

        /* silence shows only after it has lasted that long */

        if (attached < replicas->attached && online >= replicas->online) {
            replicas->dropped -= NGX_QUEUES_REDIS_CUT_MARGIN;
        }
    }

    replicas->went_silent |= (online > attached);
    replicas->online = online;
    replicas->attached = attached;
    replicas->loaded = loaded;
    replicas->peak = ngx_max(replicas->peak, attached);
    replicas->observed = 1;
    replicas->observed_at = asked;

    ngx_queues_redis_replicas_raise(shard, current);
}


static void
ngx_queues_redis_replicas_sample(ngx_queues_redis_replicas_t *replicas,
    ngx_str_t *info)
{
    off_t  offset;

    offset = ngx_queues_redis_text_number(info, "\nmaster_repl_offset:",
                                          CR);

    if (!replicas->observed) {
        replicas->older_offset = ngx_min(offset, 1);

    } else if (ngx_current_msec - replicas->sampled
               >= NGX_QUEUES_REDIS_OFFSET_SAMPLE)
    {
        replicas->older_offset = replicas->newer_offset;

    } else {
        return;
    }

    replicas->newer_offset = offset;
    replicas->sampled = ngx_current_msec;
}


void
ngx_queues_redis_replicas_announce(ngx_queues_redis_shard_t *shard,
    ngx_uint_t count)
{
    /* only once: sentinels keep announcing a dead replica */

    if (!shard->fence->replicas.was_announced) {
        shard->fence->replicas.was_announced = 1;
        ngx_queues_redis_replicas_raise(shard, count);
    }

    shard->fence->replicas.announced = count;
}


void
ngx_queues_redis_replicas_raise(ngx_queues_redis_shard_t *shard,
    ngx_uint_t count)
{
    if (ngx_queues_redis_map.conf->replicas_all
        && count > shard->fence->replicas.wanted)
    {
        shard->fence->replicas.wanted = count;
    }
}


ngx_uint_t
ngx_queues_redis_replicas_await(ngx_queues_redis_shard_t *shard)
{
    shard->fence->replicas.awaited = shard->fence->replicas.wanted;

    return shard->fence->replicas.awaited;
}


ngx_uint_t
ngx_queues_redis_replicas_suffice(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_reply_t *reply)
{
    ngx_uint_t  count;

    if (reply->type != NGX_QUEUES_REDIS_INTEGER || reply->integer < 0) {
        return 0;
    }

    count = (ngx_uint_t) reply->integer;

    /* an earlier INFO is no evidence against a replica that has just replied */

    if (count > shard->fence->replicas.wanted) {
        shard->fence->replicas.dropped = ngx_current_msec;
    }

    ngx_queues_redis_replicas_raise(shard, count);

    /* the number may have changed during the wait */

    return count >= ngx_min(shard->fence->replicas.awaited, shard->fence->replicas.wanted);
}


ngx_uint_t
ngx_queues_redis_replicas_short(ngx_queues_redis_shard_t *shard)
{
    return ngx_queues_redis_map.conf->replicas_all
           && shard->fence->replicas.wanted > ngx_max(shard->fence->replicas.loaded, 1);
}


void
ngx_queues_redis_replicas_release(ngx_queues_redis_shard_t *shard)
{
    ngx_msec_t                    since;
    ngx_queues_redis_replicas_t  *replicas;

    replicas = &shard->fence->replicas;

    if (replicas->peak == replicas->attached
        && !ngx_queues_redis_replicas_short(shard))
    {
        replicas->went_silent = 0;
        return;
    }

    since = replicas->dropped + ngx_queues_redis_replicas_delay(replicas);

    if (ngx_queues_redis_is_before(replicas->observed_at, since)
        || !ngx_queues_redis_witness_confirms(shard, since)
        || ngx_queues_redis_witness_failing_over())
    {
        return;
    }

    replicas->peak = replicas->attached;

    if (ngx_queues_redis_replicas_short(shard)) {
        ngx_log_error(NGX_LOG_WARN, ngx_cycle->log, 0,
                      "sends no longer wait for a failed replica of Redis "
                      "primary %V: %ui of %ui are in sync",
                      &shard->node->address, replicas->loaded,
                      replicas->wanted);

        replicas->wanted = ngx_max(replicas->loaded, 1);
    }
}


/*
 * How long after a replica went missing the primary must be confirmed.  In a
 * cluster, an isolated primary must have stopped serving by then.  Its node
 * timeout runs from a broken connection, or else from its next ping, which can
 * be half a node timeout away.
 */

static ngx_msec_t
ngx_queues_redis_replicas_delay(ngx_queues_redis_replicas_t *replicas)
{
    ngx_msec_t  timeout, unnoticed;

    if (!ngx_queues_redis_mode_is(CLUSTER)) {

        /* offset 0 may only mean that the first report is yet to come */

        return replicas->loaded < replicas->attached
               ? NGX_QUEUES_REDIS_CUT_MARGIN + NGX_QUEUES_REDIS_OFFSET_SAMPLE
               : NGX_QUEUES_REDIS_CUT_MARGIN;
    }

    timeout = ngx_queues_redis_map.conf->node_timeout;
    unnoticed = timeout / 2;

    if (!replicas->went_silent) {
        unnoticed = ngx_min(unnoticed, NGX_QUEUES_REDIS_BUS_MARGIN);
    }

    return NGX_QUEUES_REDIS_CUT_MARGIN + unnoticed + timeout;
}
