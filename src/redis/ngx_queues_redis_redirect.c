
/*
 * Calls that a cluster rejected before they ran: MOVED, ASK, TRYAGAIN and
 * CLUSTERDOWN.  The calls of the slot are held in order while the first one,
 * the probe, is retried on the slot's owner every 50 ms.  Only deadlines limit
 * the retries.
 *
 * ASK is never followed.  With ASKING, a function would run on the part of a
 * project that has already migrated, and its writes could be overwritten.
 * The source replies ASK throughout, because the declared key never exists.
 */

#include "ngx_queues_redis_discovery.h"


#define NGX_QUEUES_REDIS_PROBE_INTERVAL  50      /* ms */
#define NGX_QUEUES_REDIS_DOWN_CHECKS     2


struct ngx_queues_redis_redirect_s {
    ngx_queue_t                  returned;  /* by Redis: older than joined */
    ngx_queue_t                  joined;
    ngx_queues_redis_command_t  *probe;     /* NULL while the timer runs */
    ngx_event_t                  timer;
    ngx_uint_t                   slot;
    ngx_queues_redis_result_e    reason;
};


static void ngx_queues_redis_redirect_count(ngx_queues_redis_command_t *cmd,
    ngx_queues_redis_result_e reason);
static void ngx_queues_redis_redirect_probe_handler(ngx_event_t *ev);


ngx_int_t
ngx_queues_redis_redirect(ngx_queues_redis_command_t *cmd,
    ngx_queues_redis_result_e rc, ngx_str_t *error)
{
    ngx_msec_t                    delay;
    ngx_queues_redis_redirect_t  *redirect;

    if (!cmd->call || !ngx_queues_redis_mode_is(CLUSTER)) {
        return NGX_DECLINED;
    }

    delay = NGX_QUEUES_REDIS_PROBE_INTERVAL;

    switch (rc) {

    case NGX_QUEUES_REDIS_MOVED:
        ngx_queues_redis_cluster_moved(cmd->calls->link, error);
        rc = NGX_QUEUES_REDIS_TRYAGAIN;
        delay = 0;
        break;

    case NGX_QUEUES_REDIS_CLUSTERDOWN:
        cmd->calls->link->shard->down = NGX_QUEUES_REDIS_DOWN_CHECKS;
        break;

    case NGX_QUEUES_REDIS_ASK:
    case NGX_QUEUES_REDIS_TRYAGAIN:
        break;

    default:
        return NGX_DECLINED;
    }

    if (cmd->abandoned) {
        return NGX_DECLINED;
    }

    redirect = ngx_queues_redis_map.slots[cmd->slot].redirect;

    if (redirect == NULL) {
        redirect = ngx_calloc(sizeof(*redirect), ngx_cycle->log);
        if (redirect == NULL) {
            return NGX_ERROR;
        }

        ngx_queue_init(&redirect->returned);
        ngx_queue_init(&redirect->joined);

        redirect->slot = cmd->slot;
        redirect->timer.data = redirect;
        redirect->timer.log = ngx_cycle->log;
        redirect->timer.handler = ngx_queues_redis_redirect_probe_handler;

        ngx_add_timer(&redirect->timer, delay);

        ngx_queues_redis_map.slots[cmd->slot].redirect = redirect;
    }

    redirect->reason = rc;

    ngx_queues_redis_command_rewind(cmd);
    ngx_queues_redis_redirect_count(cmd, rc);

    if (!cmd->probe) {
        ngx_queue_insert_tail(&redirect->returned, &cmd->queue);
        return NGX_OK;
    }

    cmd->probe = 0;
    redirect->probe = NULL;

    ngx_queue_insert_head(&redirect->returned, &cmd->queue);

    /* after MOVED too: two nodes may point at each other for a moment */

    ngx_add_timer(&redirect->timer, NGX_QUEUES_REDIS_PROBE_INTERVAL);

    return NGX_OK;
}


void
ngx_queues_redis_redirect_join(ngx_queues_redis_command_t *cmd)
{
    ngx_queues_redis_redirect_t  *redirect;

    redirect = ngx_queues_redis_map.slots[cmd->slot].redirect;

    ngx_queues_redis_redirect_count(cmd, redirect->reason);
    ngx_queue_insert_tail(&redirect->joined, &cmd->queue);
}


static void
ngx_queues_redis_redirect_count(ngx_queues_redis_command_t *cmd,
    ngx_queues_redis_result_e reason)
{
    if (cmd->held == NGX_QUEUES_REDIS_OK) {
        ngx_queues_stat_add(held, 1);
    }

    cmd->held = reason;
}


static void
ngx_queues_redis_redirect_probe_handler(ngx_event_t *ev)
{
    ngx_queues_redis_redirect_t *redirect = ev->data;

    ngx_queue_t  *oldest;

    oldest = ngx_queue_empty(&redirect->returned) ? &redirect->joined
                                                  : &redirect->returned;

    if (ngx_queue_empty(oldest)) {
        ngx_queues_redis_redirect_end(redirect->slot);
        return;
    }

    redirect->probe = ngx_queues_redis_command_shift(oldest);
    redirect->probe->probe = 1;

    ngx_queues_redis_route(redirect->probe);
}


void
ngx_queues_redis_redirect_end(ngx_uint_t slot)
{
    ngx_queues_redis_redirect_t  *redirect;

    redirect = ngx_queues_redis_map.slots[slot].redirect;

    if (redirect == NULL) {
        return;
    }

    ngx_queues_redis_map.slots[slot].redirect = NULL;

    if (redirect->probe) {
        redirect->probe->probe = 0;
    }

    ngx_queues_net_event_cancel(&redirect->timer);

    ngx_queues_redis_route_all(&redirect->returned);
    ngx_queues_redis_route_all(&redirect->joined);

    ngx_free(redirect);
}
