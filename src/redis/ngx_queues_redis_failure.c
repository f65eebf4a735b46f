
/*
 * Logs why a connection failed, and keeps the cause for the diagnostics.
 *
 * A refusal is a failure that a retry cannot change, such as a wrong password.
 * It is logged seldom, and the pause between attempts grows with its duration.
 */

#include "ngx_queues_redis_shard.h"


/* seconds between two lines in the log about the same failure, or refusal */
#define NGX_QUEUES_REDIS_LOG_PERIOD          10
#define NGX_QUEUES_REDIS_REFUSAL_LOG_PERIOD  600

/* ms; the time for which a correction can go unnoticed, without the jitter */
#define NGX_QUEUES_REDIS_REFUSAL_MAX_DELAY   20000

/* seconds; discovery connects successfully between two useless replies */
#define NGX_QUEUES_REDIS_CAUSE_AGE           5

/* ms; the connections of a shard break one after the other */
#define NGX_QUEUES_REDIS_SAME_OUTAGE         1000


ngx_uint_t
ngx_queues_redis_link_loud(ngx_queues_redis_link_t *l, const char *reason)
{
    time_t  passed;

    passed = ngx_time() - l->logged;

    if (l->failure != reason) {
        return passed > 0;
    }

    return passed >= (l->refused_since ? NGX_QUEUES_REDIS_REFUSAL_LOG_PERIOD
                                       : NGX_QUEUES_REDIS_LOG_PERIOD);
}


void
ngx_queues_redis_link_explain(ngx_queues_redis_link_t *l, const char *fmt, ...)
{
    u_char   *p, *last;
    va_list   args;

    va_start(args, fmt);
    last = ngx_vslprintf(l->detail, l->detail + sizeof(l->detail) - 1, fmt,
                         args);
    va_end(args);

    *last = '\0';

    /* it quotes a server that may not be Redis, and becomes part of JSON */

    for (p = l->detail; p < last; p++) {
        if (*p < ' ' || *p > '~') {
            *p = '?';
        }
    }
}


void
ngx_queues_redis_link_record(ngx_queues_redis_link_t *l, ngx_err_t err,
    const char *reason)
{
    u_char  *p, *last;

    last = l->cause + sizeof(l->cause) - 1;

    p = ngx_slprintf(l->cause, last, "%s", reason);

    if (l->detail[0]) {
        p = ngx_slprintf(p, last, " (%s)", l->detail);

    } else if (err) {
        p = ngx_log_errno(p, last, err);
    }

    if (ngx_queues_redis_link_has_named_address(l)) {
        p = ngx_slprintf(p, last, " at %*s", l->peers.current.len,
                         l->peers.current.text);
    }

    *p = '\0';

    l->recorded = ngx_time();
    l->detail[0] = '\0';
}


u_char *
ngx_queues_redis_link_cause(ngx_queues_redis_link_t *l)
{
    return (l->failed || ngx_time() - l->recorded < NGX_QUEUES_REDIS_CAUSE_AGE)
           ? l->cause : (u_char *) "";
}


void
ngx_queues_redis_link_report(ngx_queues_redis_link_t *l, ngx_err_t err,
    const char *reason)
{
    ngx_uint_t  level;

    l->log.log_level = l->log_level;

    level = l->stopped ? NGX_LOG_INFO : NGX_LOG_ERR;

    if (l->state == NGX_QUEUES_REDIS_LINK_READY) {
        ngx_log_error(level, &l->log, err, "connection for %V lost: %s",
                      &l->role->name, reason);

    } else if (ngx_queues_redis_link_loud(l, reason)) {

        if (l->detail[0]) {
            ngx_log_error(level, &l->log, 0, "%s", l->detail);
        }

        ngx_log_error(level, &l->log, err, "no connection for %V: %s",
                      &l->role->name, reason);
        l->failure = reason;
        l->logged = ngx_time();
    }

    l->failed = 1;

    ngx_queues_redis_link_record(l, err, reason);
}


ngx_msec_t
ngx_queues_redis_link_refusal_delay(ngx_queues_redis_link_t *l)
{
    if (!l->refused) {
        l->refused_since = 0;
        return 0;
    }

    l->refused = 0;

    if (l->refused_since == 0) {
        l->refused_since = ngx_current_msec;
    }

    return ngx_min((ngx_current_msec - l->refused_since) / 4,
                   NGX_QUEUES_REDIS_REFUSAL_MAX_DELAY);
}


void
ngx_queues_redis_link_hurry(ngx_queues_redis_link_t *l)
{
    if (l && l->refused_since && l->retry.timer_set) {
        l->refused_since = 0;

        ngx_del_timer(&l->retry);
        ngx_add_timer(&l->retry, 1);
    }
}


/*
 * An outage begins when a working connection breaks, which every worker of
 * every node sees at the same time.  Failed attempts to connect do not count.
 */

void
ngx_queues_redis_outage_begin(ngx_queues_redis_shard_t *shard)
{
    if (shard->outage.began
        && ngx_current_msec - shard->outage.began
           < NGX_QUEUES_REDIS_SAME_OUTAGE)
    {
        return;
    }

    shard->outage.began = ngx_current_msec;
    shard->outage.calm = shard->failed ? ngx_current_msec - shard->failed
                                       : NGX_TIMER_INFINITE;
    shard->failed = ngx_current_msec;

    ngx_queues_stat_node->outage = shard->outage;
}
