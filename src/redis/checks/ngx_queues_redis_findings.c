
/* Keeps, logs and lists the results of the checks. */

#include "ngx_queues_redis_inspect.h"


#define NGX_QUEUES_REDIS_FINDING_MAX  512


static ngx_str_t
ngx_queues_redis_finding_message(u_char *buf, ngx_queues_check_e check,
    u_char *evidence)
{
    ngx_str_t  message;

    message.data = buf;
    message.len = ngx_snprintf(buf, NGX_QUEUES_REDIS_FINDING_MAX, "%s%s%s",
                               evidence, *evidence ? ": " : "",
                               ngx_queues_checks[check].message)
                  - buf;

    return message;
}


static void
ngx_queues_redis_finding_log(ngx_queues_redis_shard_t *shard,
    ngx_queues_check_e check)
{
    u_char      buf[NGX_QUEUES_REDIS_FINDING_MAX];
    ngx_str_t   message;
    ngx_uint_t  level;

    static const ngx_uint_t  levels[] = {
        [NGX_QUEUES_LEVEL_ERROR] = NGX_LOG_ERR,
        [NGX_QUEUES_LEVEL_WARN] = NGX_LOG_WARN,
        [NGX_QUEUES_LEVEL_NOTE] = NGX_LOG_NOTICE,
        [NGX_QUEUES_LEVEL_UNKNOWN] = NGX_LOG_INFO
    };

    /* all workers inspect the same servers, so one logs for the node */

    if (ngx_worker != 0
        || ngx_queues_check_accepted(ngx_queues_redis_map.conf, check))
    {
        return;
    }

    level = levels[ngx_queues_checks[check].level];
    message = ngx_queues_redis_finding_message(buf, check,
                                               shard->inspect->evidence[check]);

    ngx_log_error(level, ngx_cycle->log, 0,
                  "%V; %s (check \"%V\", Redis %V)", &message,
                  ngx_queues_checks[check].fix, &ngx_queues_checks[check].name,
                  &shard->node->address);
}


void
ngx_queues_redis_finding_set(ngx_queues_redis_shard_t *shard,
    ngx_queues_check_e check, ngx_uint_t failed, const char *fmt, ...)
{
    u_char                      *p;
    va_list                      args;
    uint64_t                     bit;
    ngx_queues_redis_inspect_t  *inspect;

    inspect = shard->inspect;
    bit = ngx_queues_check_bit(check);

    inspect->unknown &= ~bit;

    if (!failed) {
        inspect->failed &= ~bit;
        return;
    }

    p = inspect->evidence[check];

    va_start(args, fmt);
    *ngx_vslprintf(p, p + NGX_QUEUES_REDIS_EVIDENCE_MAX - 1, fmt, args) = '\0';
    va_end(args);

    if (!(inspect->failed & bit)) {
        inspect->failed |= bit;
        ngx_queues_redis_finding_log(shard, check);
    }
}


/* Whether some slot has no known primary. */

ngx_uint_t
ngx_queues_redis_inspect_map_incomplete(void)
{
    ngx_uint_t                 nslots;
    ngx_queues_redis_shard_t  *shard;

    nslots = 0;

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        nslots += shard->nslots;
    }

    return nslots < ngx_queues_redis_map.nslots;
}


/* Whether the check fails for the setup as a whole. */

static ngx_uint_t
ngx_queues_redis_finding_of_setup(ngx_queues_check_e check)
{
    ngx_queues_conf_redis_t  *conf;

    conf = ngx_queues_redis_map.conf;

    switch (check) {

    case NGX_QUEUES_CHECK_UNAVAILABLE:
    case NGX_QUEUES_CHECK_NOT_CHECKED:
        return ngx_queues_redis_inspect_map_incomplete();

    case NGX_QUEUES_CHECK_NO_REPLICA_WAIT:
        return ngx_queues_conf_lacks_replica_wait(conf);

    case NGX_QUEUES_CHECK_APPENDFSYNC:
        return 1;

    case NGX_QUEUES_CHECK_REPLICA_PERSISTENCE:
        return conf->replicas || !ngx_queues_redis_mode_is(STANDALONE);

    case NGX_QUEUES_CHECK_SENTINEL_QUORUM:
        return ngx_queues_redis_mode_is(SENTINEL);

    case NGX_QUEUES_CHECK_CLUSTER_COVERAGE:
        return ngx_queues_redis_mode_is(CLUSTER);

    default:
        return 0;
    }
}


/* Lists the names of a set of checks; NULL if it is empty. */

static u_char *
ngx_queues_redis_finding_names(u_char *buf, uint64_t checks)
{
    u_char      *p;
    ngx_uint_t   check;

    p = buf;

    for (check = 0; check < NGX_QUEUES_NCHECKS; check++) {
        if (checks & ngx_queues_check_bit(check)) {
            p = ngx_slprintf(p, buf + NGX_QUEUES_REDIS_FINDING_MAX - 1, "%s%V",
                             p == buf ? "" : ", ",
                             &ngx_queues_checks[check].name);
        }
    }

    *p = '\0';

    return checks ? buf : NULL;
}


/* The evidence if the check fails for the shard, or NULL. */

static u_char *
ngx_queues_redis_finding_of_shard(ngx_queues_redis_shard_t *shard,
    ngx_queues_check_e check, ngx_uint_t ticket, u_char *buf)
{
    uint64_t                     unknown;
    ngx_uint_t                   current;
    ngx_queues_redis_inspect_t  *inspect;

    inspect = shard->inspect;
    current = (inspect->responded >= ticket);
    unknown = current ? inspect->unknown : NGX_QUEUES_REDIS_INSPECTED;

    switch (check) {

    case NGX_QUEUES_CHECK_UNAVAILABLE:

        if (shard->fenced) {
            return (u_char *) "the primary is fenced, as it may have been "
                              "replaced";
        }

        return current && !inspect->busy && ngx_queues_redis_shard_ready(shard)
               ? NULL : (u_char *) "";

    case NGX_QUEUES_CHECK_NOT_CHECKED:
        return ngx_queues_redis_finding_names(buf,
                              unknown & ~ngx_queues_redis_map.conf->accepted);

    default:
        return (inspect->failed & ~unknown & ngx_queues_check_bit(check))
               ? inspect->evidence[check] : NULL;
    }
}


void
ngx_queues_redis_visit_findings(ngx_uint_t ticket,
    ngx_queues_redis_finding_pt visit, void *data)
{
    u_char                    *evidence;
    u_char                     buf[NGX_QUEUES_REDIS_FINDING_MAX];
    u_char                     names[NGX_QUEUES_REDIS_FINDING_MAX];
    ngx_str_t                  message;
    ngx_uint_t                 check;
    ngx_queues_redis_shard_t  *shard;

    for (check = 0; check < NGX_QUEUES_NCHECKS; check++) {

        if (ngx_queues_check_accepted(ngx_queues_redis_map.conf, check)) {
            continue;
        }

        if (ngx_queues_redis_finding_of_setup(check)) {
            evidence = (u_char *) "";

            if (check == NGX_QUEUES_CHECK_UNAVAILABLE) {
                evidence = (u_char *) "a primary has not been found";

            } else if (check == NGX_QUEUES_CHECK_NOT_CHECKED) {
                evidence = (u_char *) "all checks of the missing primary";
            }

            message = ngx_queues_redis_finding_message(buf, check, evidence);
            visit(data, &ngx_queues_checks[check], NULL, &message);
        }

        for (shard = ngx_queues_redis_next_owner(NULL);
             shard;
             shard = ngx_queues_redis_next_owner(shard))
        {
            evidence = ngx_queues_redis_finding_of_shard(shard, check, ticket,
                                                         names);
            if (evidence == NULL) {
                continue;
            }

            message = ngx_queues_redis_finding_message(buf, check, evidence);
            visit(data, &ngx_queues_checks[check], &shard->node->address,
                  &message);
        }
    }
}


ngx_int_t
ngx_queues_redis_risk(ngx_queues_check_e check)
{
    uint64_t                   bit;
    ngx_int_t                  risk;
    ngx_queues_redis_shard_t  *shard;

    if (check == NGX_QUEUES_CHECK_NO_REPLICA_WAIT) {
        return (ngx_int_t) ngx_queues_redis_finding_of_setup(check);
    }

    /* outages have their own metrics */

    if (check == NGX_QUEUES_CHECK_UNAVAILABLE
        || ngx_queues_checks[check].level == NGX_QUEUES_LEVEL_UNKNOWN)
    {
        return NGX_DECLINED;
    }

    bit = ngx_queues_check_bit(check);
    risk = ngx_queues_redis_inspect_map_incomplete() ? NGX_DECLINED : 0;

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        if (!shard->inspect->responded || (shard->inspect->unknown & bit)) {
            risk = NGX_DECLINED;

        } else if (shard->inspect->failed & bit) {
            return 1;
        }
    }

    return risk;
}


void
ngx_queues_redis_visit_memory(ngx_queues_redis_memory_pt visit, void *data)
{
    ngx_queues_redis_shard_t    *shard;
    ngx_queues_redis_inspect_t  *inspect;

    for (shard = ngx_queues_redis_next_owner(NULL);
         shard;
         shard = ngx_queues_redis_next_owner(shard))
    {
        inspect = shard->inspect;

        if (inspect->responded && ngx_queues_redis_memory_known(inspect)) {
            visit(data, &shard->node->address, inspect->used_memory,
                  inspect->max_memory);
        }
    }
}
