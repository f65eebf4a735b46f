
/*
 * Applies the replies of a round to the sends that wait for replicas.
 *
 * INFO gives the round's sends their offset.  It precedes WAIT, because the
 * offset would otherwise include the writes of Redis's next turn.  Each later
 * INFO or ROLE shows which replicas have reached that offset.
 *
 * An offset holds only under its replication id: a primary can copy another
 * server and be promoted again, and keep its connections.  ROLE has no id, but
 * follows INFO in one write, and a demotion ends the WAIT between them with an
 * error.
 */

#include "ngx_queues_redis_fence.h"
#include "ngx_queues_redis_listing.h"
#include "../ngx_queues_redis_text.h"


static void ngx_queues_redis_held_served(ngx_queues_redis_shard_t *shard);
static void ngx_queues_redis_held_release(ngx_queues_redis_shard_t *shard,
    ngx_uint_t acks, ngx_queues_redis_listing_t *listing,
    ngx_queue_t *confirmed);
static u_char *ngx_queues_redis_held_blame(ngx_queues_redis_shard_t *shard,
    u_char *buf, size_t size);


ngx_uint_t
ngx_queues_redis_held_replicas(ngx_queues_redis_shard_t *shard,
    ngx_uint_t *role)
{
    ngx_queues_redis_verdict_t  *verdict;

    verdict = &shard->fence->verdict;
    verdict->awaited = ngx_queues_redis_verdict_wanted(verdict);

    *role = verdict->conf->replicas_all && !verdict->no_role;

    return verdict->awaited;
}


ngx_int_t
ngx_queues_redis_held_locate(ngx_queues_redis_shard_t *shard, ngx_str_t *info,
    ngx_queue_t *confirmed)
{
    ngx_str_t                    id;
    ngx_uint_t                   is_primary, is_same;
    ngx_queue_t                 *q;
    ngx_queues_redis_round_t    *round;
    ngx_queues_redis_command_t  *cmd;
    ngx_queues_redis_listing_t   listing;
    ngx_queues_redis_verdict_t  *verdict;

    round = &shard->sends.round;
    verdict = &shard->fence->verdict;

    /* an error has no id */

    is_primary = (ngx_queues_redis_listing_from_info(info, &listing) == NGX_OK);
    id = ngx_queues_redis_text_field(info, "\nmaster_replid:", CR);

    if (is_primary && id.len == sizeof(round->id)) {
        is_same = round->has_id && ngx_memcmp(round->id, id.data, id.len) == 0;

        ngx_memcpy(round->id, id.data, id.len);
        round->has_id = 1;

    } else {
        is_same = !round->has_id;
        round->has_id = 0;
    }

    /* a managed service can list fewer replicas than WAIT counts */

    round->has_offsets = round->has_id
                         && listing.nelts
                            >= ngx_queues_conf_min_replicas(verdict->conf);
    round->lacks_replica = round->has_id
                           && listing.nelts
                              < ngx_queues_redis_verdict_wanted(verdict);

    if (!is_primary) {
        return NGX_DECLINED;
    }

    for (q = ngx_queue_last(&round->held);
         q != ngx_queue_sentinel(&round->held);
         q = ngx_queue_prev(q))
    {
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, queue);

        if (cmd->located) {
            if (!is_same) {
                return NGX_DECLINED;
            }

            break;
        }

        cmd->located = 1;
        cmd->offset = round->has_id ? ngx_max(listing.offset, 0) : 0;
    }

    if (round->has_id) {
        ngx_queues_redis_held_served(shard);
        ngx_queues_redis_held_release(shard, 0, &listing, confirmed);
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_redis_held_confirm(ngx_queues_redis_shard_t *shard, ngx_uint_t acks,
    ngx_queues_redis_reply_t *role, ngx_queue_t *confirmed)
{
    ngx_int_t                    rc;
    ngx_queues_redis_listing_t   listing, *listed;
    ngx_queues_redis_verdict_t  *verdict;

    verdict = &shard->fence->verdict;
    listed = NULL;

    if (role) {
        if (ngx_queues_redis_fence_parse_role(verdict, role, &listing)
            == NGX_OK)
        {
            listed = &listing;

        } else if (!verdict->no_role) {
            return NGX_ERROR;
        }
    }

    ngx_queues_redis_held_served(shard);

    if (shard->sends.round.has_id) {
        ngx_queues_redis_held_release(shard, acks, listed, confirmed);
        return NGX_OK;
    }

    /* nothing would show a later WAIT that the sends still exist */

    rc = ngx_queues_redis_verdict_confirm(verdict, acks, listed,
                                          ngx_current_msec);
    if (rc == NGX_OK) {
        ngx_queues_redis_command_move(confirmed, &shard->sends.round.held);
    }

    return rc == NGX_DECLINED ? NGX_DECLINED : NGX_OK;
}


static void
ngx_queues_redis_held_served(ngx_queues_redis_shard_t *shard)
{
    ngx_queue_t                 *held;
    ngx_queues_redis_command_t  *newest;

    held = &shard->sends.round.held;

    if (!ngx_queue_empty(held)) {
        newest = ngx_queue_data(ngx_queue_last(held),
                                ngx_queues_redis_command_t, queue);
        shard->fence->verdict.served = newest->sent;
    }
}


static void
ngx_queues_redis_held_release(ngx_queues_redis_shard_t *shard, ngx_uint_t acks,
    ngx_queues_redis_listing_t *listing, ngx_queue_t *confirmed)
{
    off_t                        reached;
    ngx_queue_t                 *held;
    ngx_queues_redis_command_t  *cmd;

    held = &shard->sends.round.held;

    for (reached = -1; !ngx_queue_empty(held); reached = cmd->offset) {
        cmd = ngx_queue_data(ngx_queue_head(held), ngx_queues_redis_command_t,
                             queue);

        if (cmd->offset != reached
            && !ngx_queues_redis_verdict_reached(&shard->fence->verdict,
                                                 cmd->offset, acks, listing,
                                                 ngx_current_msec))
        {
            return;
        }

        ngx_queue_remove(&cmd->queue);
        ngx_queue_insert_tail(confirmed, &cmd->queue);
    }
}


void
ngx_queues_redis_held_expired(ngx_queues_redis_shard_t *shard,
    ngx_queue_t *sends)
{
    u_char        buf[512];
    ngx_str_t     text;
    ngx_queue_t  *q;

    if (ngx_queues_redis_verdict_is_open(&shard->fence->verdict)) {
        text.data = buf;
        text.len = ngx_queues_redis_held_blame(shard, buf, sizeof(buf)) - buf;

    } else {
        ngx_str_set(&text,
                    "The send was not confirmed in time, because the Redis "
                    "primary may have been replaced. The message may be "
                    "stored. Retry the request. If this lasts, run \"queuectl "
                    "doctor\".");
    }

    for (q = ngx_queue_head(sends); q != sends; q = ngx_queue_next(q)) {
        ngx_queues_redis_command_explain(
                           ngx_queue_data(q, ngx_queues_redis_command_t, queue),
                           NGX_QUEUES_REDIS_REPLICAS, &text);
    }
}


/* Reports the slowest replica, and returns the end of the text for clients. */

static u_char *
ngx_queues_redis_held_blame(ngx_queues_redis_shard_t *shard, u_char *buf,
    size_t size)
{
    ngx_queues_redis_verdict_t *verdict = &shard->fence->verdict;

    ngx_str_t                          name;
    const ngx_queues_redis_replica_t  *slowest;

    /* with a count, the cause can be a replica that was never there */

    slowest = verdict->conf->replicas_all
              ? ngx_queues_redis_replicas_slowest(&verdict->replicas) : NULL;

    name.data = slowest ? (u_char *) slowest->name : (u_char *) "";
    name.len = ngx_strlen(name.data);

    ngx_queues_redis_map.checks->wait_failed(shard, &name);

    return ngx_snprintf(buf, size,
                   "Too few replicas confirmed the send in time: %s%V is "
                   "behind or down. The message may be stored. Retry the "
                   "request. Restore the replica, or set "
                   "\"queues_redis_replicas off;\" in nginx.conf if a failover "
                   "may lose messages.",
                   name.len ? "replica " : "a replica", &name);
}
