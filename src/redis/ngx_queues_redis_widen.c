
/*
 * Redis reads each connection once per turn of its event loop, and then syncs
 * its disk.  A read fills the connection's buffer, which has about 20 KB.  On a
 * slow disk, that limits a worker to a few large sends per sync.
 *
 * After a larger argument, Redis keeps a buffer of that size, for as long as
 * reads fill half of it.  So a connection with a backlog sends padding.
 *
 * That is useless with TLS: see ngx_queues_redis_tls_flush().
 */

#include "ngx_queues_redis_link.h"


/* a Unix socket holds little more */
#define NGX_QUEUES_REDIS_PADDING  (128 * 1024)

/* bytes of commands without a reply */
#define NGX_QUEUES_REDIS_BACKLOG  (32 * 1024)

/* Padding takes a turn or two, and must not fill a slow network. */
#define NGX_QUEUES_REDIS_WIDEN_PAUSE        1000    /* ms, at least */
#define NGX_QUEUES_REDIS_WIDEN_ROUND_TRIPS  10


static ngx_uint_t ngx_queues_redis_widen_has_backlog(
    ngx_queues_redis_link_t *l);
static void ngx_queues_redis_widen_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);


void
ngx_queues_redis_widen(ngx_queues_redis_link_t *l)
{
    ngx_int_t  rc;

    static u_char     padding[NGX_QUEUES_REDIS_PADDING];
    static ngx_str_t  ping[] = {
        ngx_string("PING"), { sizeof(padding), padding }
    };
    static ngx_str_t  publish[] = {
        ngx_string("SPUBLISH"), ngx_string("ngxq:round"),
        { sizeof(padding), padding }
    };

    if (l->conf->ssl || ngx_current_msec - l->widened < l->widen_pause
        || !ngx_queues_redis_widen_has_backlog(l))
    {
        return;
    }

    /*
     * SPUBLISH is not echoed, and also widens the replicas' buffers.  A cluster
     * would send it over its bus instead.
     */

    rc = l->conf->mode == NGX_QUEUES_CONF_CLUSTER
         ? ngx_queues_redis_link_query(l, ping, 2, ngx_queues_redis_widen_done)
         : ngx_queues_redis_link_query(l, publish, 3,
                                       ngx_queues_redis_widen_done);
    if (rc == NGX_OK) {
        l->widened = ngx_current_msec;
        l->widen_pause = NGX_TIMER_INFINITE;
    }
}


static ngx_uint_t
ngx_queues_redis_widen_has_backlog(ngx_queues_redis_link_t *l)
{
    size_t                       bytes;
    ngx_queue_t                 *q;
    ngx_queues_redis_command_t  *cmd;

    bytes = 0;

    for (q = ngx_queue_head(&l->sent);
         q != ngx_queue_sentinel(&l->sent) && bytes < NGX_QUEUES_REDIS_BACKLOG;
         q = ngx_queue_next(q))
    {
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, queue);
        bytes += cmd->last - ngx_queues_redis_command_start(cmd);
    }

    return bytes >= NGX_QUEUES_REDIS_BACKLOG;
}


/* An error is no failure: Redis has read the padding. */

static void
ngx_queues_redis_widen_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_msec_t  round_trip, shorter;

    round_trip = reply ? ngx_current_msec - l->widened : 0;

    /* a slow network delays every padding, and a stall only one */

    shorter = ngx_min(round_trip, l->widen_trip);

    l->widen_trip = round_trip;
    l->widen_pause = ngx_max(NGX_QUEUES_REDIS_WIDEN_PAUSE,
                             NGX_QUEUES_REDIS_WIDEN_ROUND_TRIPS * shorter);
}
