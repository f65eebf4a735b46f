
/* Which connections of the pool stay open once they are old, and how long. */

#include "ngx_queues_push_pool.h"


/* ms; otherwise an expired certificate could go unnoticed for good */
#define NGX_QUEUES_PUSH_LIFETIME        3600000

/* a crowded worker closes so many old connections per interval, in ms */
#define NGX_QUEUES_PUSH_SWEEP_COUNT     512
#define NGX_QUEUES_PUSH_SWEEP_INTERVAL  1000

#define NGX_QUEUES_PUSH_FILE_SAMPLES    7


static ngx_uint_t ngx_queues_push_idle_is_last(ngx_queues_push_kept_t *kept);
static ngx_uint_t ngx_queues_push_idle_is_crowded(void);
static void ngx_queues_push_idle_sweep_handler(ngx_event_t *ev);


static ngx_uint_t   ngx_queues_push_idle_files;
static ngx_event_t  ngx_queues_push_idle_sweep;


void
ngx_queues_push_idle_init(ngx_cycle_t *cycle, ngx_uint_t files)
{
    ngx_queues_push_idle_files = files;

    ngx_queues_net_event_init(&ngx_queues_push_idle_sweep,
                              ngx_queues_push_idle_sweep_handler, NULL,
                              cycle->log);
}


void
ngx_queues_push_idle_expire(ngx_queues_push_kept_t *kept)
{
    ngx_msec_t  idle;

    idle = ngx_current_msec - kept->idle_since;

    if (idle >= kept->idle_limit
        || ngx_current_msec - kept->opened >= NGX_QUEUES_PUSH_LIFETIME
        || !ngx_queues_push_idle_is_last(kept)
        || ngx_queues_push_idle_is_crowded())
    {
        ngx_queues_push_pool_close(kept);
        return;
    }

    ngx_add_timer(kept->connection->read, kept->idle_limit - idle);

    if (!ngx_queues_push_idle_sweep.timer_set) {
        ngx_add_timer(&ngx_queues_push_idle_sweep,
                      NGX_QUEUES_PUSH_SWEEP_INTERVAL);
    }
}


/* A server with few slots needs them back, and a burst must not fill the pool. */

static ngx_uint_t
ngx_queues_push_idle_is_last(ngx_queues_push_kept_t *kept)
{
    ngx_queue_t                *list, *q;
    ngx_queues_push_kept_t     *other;
    ngx_queues_push_attempt_t  *a;

    list = &kept->bucket->idle;

    for (q = ngx_queue_head(list);
         q != ngx_queue_sentinel(list);
         q = ngx_queue_next(q))
    {
        other = ngx_queue_data(q, ngx_queues_push_kept_t, bucket_link);

        if (other != kept
            && ngx_queues_push_pool_is_for(kept, &other->host, other->port))
        {
            return 0;
        }
    }

    list = &kept->bucket->busy;

    for (q = ngx_queue_head(list);
         q != ngx_queue_sentinel(list);
         q = ngx_queue_next(q))
    {
        a = ngx_queue_data(q, ngx_queues_push_attempt_t, busy_link);

        if (ngx_queues_push_pool_is_for(kept, &a->host,
                                        a->request.endpoint->port))
        {
            return 0;
        }
    }

    return 1;
}


/*
 * Whether three quarters of the connections or files are in use.  Near its
 * limits, nginx closes other sites' idle connections, or rejects their clients.
 */

static ngx_uint_t
ngx_queues_push_idle_is_crowded(void)
{
    int  first, fd, used;

    if (ngx_cycle->free_connection_n < ngx_cycle->connection_n / 4) {
        return 1;
    }

    /*
     * The kernel assigns the lowest free number, so the descriptors at that
     * mark show the use.  A single one can be left over from a peak.
     */

    first = (int) (ngx_queues_push_idle_files / 4 * 3);
    used = 0;

    for (fd = first; fd < first + NGX_QUEUES_PUSH_FILE_SAMPLES; fd++) {
        used += (fcntl(fd, F_GETFD) != -1);
    }

    return used > NGX_QUEUES_PUSH_FILE_SAMPLES / 2;
}


/* Old connections also give way to a site that becomes busy later. */

static void
ngx_queues_push_idle_sweep_handler(ngx_event_t *ev)
{
    ngx_uint_t               n;
    ngx_queues_push_kept_t  *kept;

    n = ngx_queues_push_idle_is_crowded() ? NGX_QUEUES_PUSH_SWEEP_COUNT : 0;

    while ((kept = ngx_queues_push_pool_oldest()) != NULL) {

        if (n-- == 0 || !ngx_queues_push_pool_is_old(kept)) {
            ngx_add_timer(ev, NGX_QUEUES_PUSH_SWEEP_INTERVAL);
            return;
        }

        ngx_queues_push_pool_close(kept);
    }
}
