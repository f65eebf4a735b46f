
/* The check replica_lag, from INFO and from the waits of sends. */

#include "ngx_queues_redis_inspect.h"
#include "../ngx_queues_redis_text.h"


#define NGX_QUEUES_REDIS_MAX_LAG   5        /* seconds */
#define NGX_QUEUES_REDIS_LAG_HOLD  60       /* seconds after a failed wait */

#define ngx_queues_redis_shard_hash(shard)                                    \
    ngx_crc32_short((shard)->node->address.data, (shard)->node->address.len)


/* Returns the offset that a replica without lag has reached by now. */

static off_t
ngx_queues_redis_risks_due_offset(ngx_queues_redis_inspect_t *inspect,
    ngx_str_t *info)
{
    if (ngx_current_msec - inspect->offset_at
        >= NGX_QUEUES_REDIS_MAX_LAG * 1000)
    {
        inspect->due_offset = inspect->offset;
        inspect->offset_at = ngx_current_msec;
        inspect->offset = ngx_queues_redis_text_number(info,
                                                   "\nmaster_repl_offset:", CR);
    }

    return inspect->due_offset;
}


/* Returns whether a wait for the shard's replicas has timed out recently. */

static ngx_uint_t
ngx_queues_redis_risks_recent_wait(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_stat_wait_t *wait = &ngx_queues_stat_node->failed_wait;

    if (ngx_abs(ngx_time() - wait->at) >= NGX_QUEUES_REDIS_LAG_HOLD
        || wait->shard != ngx_queues_redis_shard_hash(shard))
    {
        return 0;
    }

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_REPLICA_LAG, 1,
                                 "in the last minute, %s%s did not confirm a "
                                 "send in time",
                                 *wait->replica ? "replica " : "a replica",
                                 wait->replica);
    return 1;
}


void
ngx_queues_redis_risks_wait_failed(ngx_queues_redis_shard_t *shard,
    const ngx_str_t *replica)
{
    ngx_queues_stat_wait_t *wait = &ngx_queues_stat_node->failed_wait;

    *ngx_snprintf(wait->replica, sizeof(wait->replica) - 1, "%V", replica)
        = '\0';

    wait->shard = ngx_queues_redis_shard_hash(shard);
    wait->at = ngx_time();

    (void) ngx_queues_redis_risks_recent_wait(shard);
}


ngx_uint_t
ngx_queues_redis_risks_lag(ngx_queues_redis_shard_t *shard, ngx_str_t *info)
{
    off_t       due;
    u_char      label[sizeof("\nslave:") + NGX_INT_T_LEN];
    ngx_str_t   line, state, lagging, ip, port;
    ngx_uint_t  i, online;

    due = ngx_queues_redis_risks_due_offset(shard->inspect, info);
    online = 0;

    ngx_str_set(&lagging, "");

    for (i = 0; /* void */ ; i++) {
        ngx_sprintf(label, "\nslave%ui:%Z", i);

        line = ngx_queues_redis_text_field(info, (char *) label, CR);

        if (line.len == 0) {
            break;
        }

        state = ngx_queues_redis_text_field(&line, ",state=", ',');

        if (!ngx_queues_text_is(&state, "online")) {
            lagging = line;
            continue;
        }

        online++;

        /* a proxy's placeholder has no port, and its offset stays 0 */

        if (ngx_queues_redis_text_number(&line, ",port=", ',') == 0) {
            continue;
        }

        if (ngx_queues_redis_text_number(&line, ",offset=", ',') < due
            || ngx_queues_redis_text_number(&line, ",lag=", ',')
               > NGX_QUEUES_REDIS_MAX_LAG)
        {
            lagging = line;
        }
    }

    if (lagging.len == 0 && ngx_queues_redis_risks_recent_wait(shard)) {
        return online;
    }

    ip = ngx_queues_redis_text_field(&lagging, "ip=", ',');
    port = ngx_queues_redis_text_field(&lagging, ",port=", ',');

    ngx_queues_redis_finding_set(shard, NGX_QUEUES_CHECK_REPLICA_LAG,
                                 lagging.len, "replica %V:%V is behind",
                                 &ip, &port);

    return online;
}
