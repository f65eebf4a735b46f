
/* The metrics and log lines of a finished delivery. */

#include "ngx_queues_push_engine.h"


/* seconds between a worker's warnings of responses that do not end */
#define NGX_QUEUES_PUSH_UNENDED_LOG  60


static void
ngx_queues_push_delivery_count(ngx_queues_push_delivery_t *d)
{
    ngx_uint_t             i, n;
    ngx_queues_stat_api_e  api;

    api = d->config->format->api;

    ngx_queues_stat_add(deliveries[api][d->success ? NGX_QUEUES_STAT_OK
                                                   : d->class],
                        1);

    ngx_queues_stat_observe(&ngx_queues_stat_counters->delivery,
                            (uint64_t) (ngx_current_msec - d->since) * 1000);

    if (d->begun && !d->undo) {
        ngx_queues_stat_add(messages[NGX_QUEUES_STAT_RECEIVED][api],
                            d->nmessages);
    }

    for (n = 0, i = 0; i < d->nmessages; i++) {
        n += !d->messages[i].failed;
    }

    if (n) {
        ngx_queues_stat_add(messages[NGX_QUEUES_STAT_ACKNOWLEDGED][api], n);
    }
}


static void
ngx_queues_push_delivery_log(ngx_queues_push_delivery_t *d)
{
    if (d->success) {
        ngx_log_debug3(NGX_LOG_DEBUG_CORE, ngx_cycle->log, 0,
                       "queues push delivery %*s status:%ui",
                       (size_t) NGX_QUEUES_BASE_UUID_LEN, d->uuid, d->status);
        return;
    }

    /* what an endpoint says is for its owner to read, and not for the log */

    ngx_log_error(NGX_LOG_INFO, ngx_cycle->log, 0,
                  "delivery %*s of \"%V\" of \"%V\" failed: %V %ui",
                  (size_t) NGX_QUEUES_BASE_UUID_LEN, d->uuid,
                  &d->config->name, &d->project->root,
                  &ngx_queues_stat_outcomes[d->class], d->status);
}


/* Such an endpoint is slow but has no failures, so only the log shows why. */

static void
ngx_queues_push_delivery_log_unended(ngx_queues_push_delivery_t *d)
{
    static time_t  logged_at;

    if (ngx_abs(ngx_time() - logged_at) < NGX_QUEUES_PUSH_UNENDED_LOG) {
        return;
    }

    logged_at = ngx_time();

    ngx_log_error(NGX_LOG_WARN, ngx_cycle->log, 0,
                  "subscription \"%V\" of \"%V\": its endpoint returned %ui, "
                  "but did not end the response within \"timeoutSeconds\" "
                  "(%M); nginx has disconnected, and counts the message as "
                  "delivered; fix the endpoint, or raise \"timeoutSeconds\"",
                  &d->config->name, &d->config->queue, d->status,
                  d->config->timeout / 1000);
}


void
ngx_queues_push_delivery_record(ngx_queues_push_delivery_t *d)
{
    ngx_queues_push_delivery_count(d);
    ngx_queues_push_delivery_log(d);

    if (d->success && d->body_timed_out) {
        ngx_queues_push_delivery_log_unended(d);
    }
}
