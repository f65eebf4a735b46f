
/*
 * queues_zone keeps the replicas that are unsafe or cannot be read, so that all
 * workers report the same.  If they do not all fit, unsafe ones come first.
 */

#include "ngx_queues_redis_survey.h"


/* ms; no survey replaces the results of a former primary */
#define NGX_QUEUES_REDIS_SURVEY_HOLD  180000

#define NGX_QUEUES_REDIS_SURVEY_TEXT  512

#define ngx_queues_redis_survey_lasts(result)                                 \
    (((result)->failed || (result)->cause[0])                                 \
     && (ngx_msec_int_t) (ngx_current_msec - (result)->seen)                  \
        < NGX_QUEUES_REDIS_SURVEY_HOLD)

#define ngx_queues_redis_survey_fails(result, check)                          \
    ((result)->failed & ngx_queues_check_bit(NGX_QUEUES_CHECK_##check))


/* Copies the shard's results, and returns their number.  Needs the lock. */

static ngx_uint_t
ngx_queues_redis_survey_copy(uint32_t shard, ngx_queues_stat_surveyed_t *copy)
{
    ngx_queues_stat_surveyed_t *kept = ngx_queues_stat_node->surveyed;

    ngx_uint_t  i, count;

    count = 0;

    for (i = 0; i < NGX_QUEUES_STAT_NSURVEYED; i++) {
        if (kept[i].shard == shard && ngx_queues_redis_survey_lasts(&kept[i])) {
            copy[count++] = kept[i];
        }
    }

    return count;
}


static ngx_uint_t
ngx_queues_redis_survey_read(ngx_queues_redis_shard_t *shard,
    ngx_queues_stat_surveyed_t *copy)
{
    ngx_uint_t  count;

    if (!ngx_queues_redis_survey_enabled()) {
        return 0;
    }

    ngx_shmtx_lock(ngx_queues_stat_node->mutex);
    count = ngx_queues_redis_survey_copy(ngx_queues_redis_shard_hash(shard),
                                         copy);
    ngx_shmtx_unlock(ngx_queues_stat_node->mutex);

    return count;
}


/* Needs the lock.  NGX_DECLINED if the result is not kept. */

static ngx_int_t
ngx_queues_redis_survey_keep(ngx_queues_stat_surveyed_t *result)
{
    ngx_queues_stat_surveyed_t *kept = ngx_queues_stat_node->surveyed;

    ngx_uint_t                   i;
    ngx_queues_stat_surveyed_t  *place;

    if (!ngx_queues_redis_survey_lasts(result)) {
        return NGX_DECLINED;
    }

    place = NULL;

    for (i = 0; i < NGX_QUEUES_STAT_NSURVEYED; i++) {
        if (!ngx_queues_redis_survey_lasts(&kept[i])) {
            place = &kept[i];
            break;
        }

        if (result->failed && !kept[i].failed) {
            place = &kept[i];
        }
    }

    if (place == NULL) {
        return NGX_DECLINED;
    }

    *place = *result;

    return NGX_OK;
}


static ngx_str_t
ngx_queues_redis_survey_message(u_char *buf, ngx_queues_check_e check,
    ngx_queues_stat_surveyed_t *result)
{
    u_char *last = buf + NGX_QUEUES_REDIS_SURVEY_TEXT;

    u_char      *p;
    ngx_uint_t   i;
    const char  *noun, *separator;

    noun = *result->address ? "replica " : "a replica";

    if (check == NGX_QUEUES_CHECK_REPLICA_PERSISTENCE) {
        p = ngx_slprintf(buf, last, "this node cannot read the settings that "
                         "%s%s would have after a failover: %s",
                         noun, result->address, result->cause);

        return (ngx_str_t) { p - buf, buf };
    }

    p = ngx_slprintf(buf, last, "%s%s", noun, result->address);
    separator = " fails ";

    for (i = 0; i < NGX_QUEUES_NCHECKS; i++) {
        if (result->failed & ngx_queues_check_bit(i)) {
            p = ngx_slprintf(p, last, "%s%V", separator,
                             &ngx_queues_checks[i].name);
            separator = " and ";
        }
    }

    p = ngx_slprintf(p, last, ": %s", ngx_queues_checks[check].message);

    return (ngx_str_t) { p - buf, buf };
}


/* Beside a cache, the primary has everysec and a volatile-* policy. */

static const char *
ngx_queues_redis_survey_fix(u_char *buf, ngx_queues_redis_shard_t *shard,
    ngx_queues_stat_surveyed_t *result)
{
    u_char *last = buf + NGX_QUEUES_REDIS_SURVEY_TEXT - 1;
    char *policy = (char *) shard->inspect->volatile_policy;

    u_char  *p;

    p = ngx_slprintf(buf, last, "on %s, run \"CONFIG SET", result->address);

    if (ngx_queues_redis_survey_fails(result, NO_AOF)) {
        p = ngx_slprintf(p, last, " appendonly yes");
    }

    if ((ngx_queues_redis_survey_fails(result, NO_AOF)
         || ngx_queues_redis_survey_fails(result, APPENDFSYNC))
        && !ngx_queues_check_accepted(ngx_queues_redis_map.conf,
                                      NGX_QUEUES_CHECK_APPENDFSYNC))
    {
        p = ngx_slprintf(p, last,
                         " appendfsync always no-appendfsync-on-rewrite no");
    }

    if (ngx_queues_redis_survey_fails(result, EVICTION)) {
        p = ngx_slprintf(p, last, " maxmemory-policy %s",
                         *policy ? policy : "noeviction");
    }

    *ngx_slprintf(p, last, "\", and save that: run \"CONFIG REWRITE\" if it "
                  "has a config file, or add the settings to its start "
                  "command") = '\0';

    return (const char *) buf;
}


static void
ngx_queues_redis_survey_log(ngx_queues_redis_shard_t *shard,
    ngx_queues_stat_surveyed_t *result, ngx_queues_stat_surveyed_t *previous,
    ngx_uint_t nprevious)
{
    u_char              buf[NGX_QUEUES_REDIS_SURVEY_TEXT];
    u_char              fix[NGX_QUEUES_REDIS_SURVEY_TEXT];
    uint64_t            unreported;
    ngx_str_t           message;
    ngx_uint_t          i;
    ngx_queues_check_t  finding;

    unreported = result->failed;

    for (i = 0; i < nprevious; i++) {
        if (ngx_strcmp(previous[i].address, result->address) == 0) {
            unreported &= ~previous[i].failed;
        }
    }

    if (unreported) {
        message = ngx_queues_redis_survey_message(buf,
                                       NGX_QUEUES_CHECK_UNSAFE_REPLICA, result);

        finding = ngx_queues_checks[NGX_QUEUES_CHECK_UNSAFE_REPLICA];
        finding.fix = ngx_queues_redis_survey_fix(fix, shard, result);

        ngx_queues_redis_finding_log(shard, &finding, &message);
    }
}


void
ngx_queues_redis_survey_publish(ngx_queues_redis_shard_t *shard,
    ngx_queues_stat_surveyed_t *results, ngx_uint_t count)
{
    ngx_queues_stat_surveyed_t *kept = ngx_queues_stat_node->surveyed;

    uint32_t                    hash;
    ngx_uint_t                  i, nprevious;
    ngx_queues_stat_surveyed_t  previous[NGX_QUEUES_STAT_NSURVEYED];

    hash = ngx_queues_redis_shard_hash(shard);

    ngx_shmtx_lock(ngx_queues_stat_node->mutex);

    nprevious = ngx_queues_redis_survey_copy(hash, previous);

    for (i = 0; i < NGX_QUEUES_STAT_NSURVEYED; i++) {
        if (kept[i].shard == hash) {
            ngx_memzero(&kept[i], sizeof(ngx_queues_stat_surveyed_t));
        }
    }

    for (i = 0; i < count; i++) {
        results[i].shard = hash;
        results[i].seen = ngx_current_msec;

        /* otherwise, every survey would log it as new */

        if (ngx_queues_redis_survey_keep(&results[i]) != NGX_OK) {
            results[i].failed = 0;
        }
    }

    ngx_shmtx_unlock(ngx_queues_stat_node->mutex);

    for (i = 0; i < count; i++) {
        ngx_queues_redis_survey_log(shard, &results[i], previous, nprevious);
    }
}


void
ngx_queues_redis_survey_visit(ngx_queues_redis_shard_t *shard,
    ngx_queues_check_e check, ngx_queues_redis_finding_pt visit, void *data)
{
    u_char                      buf[NGX_QUEUES_REDIS_SURVEY_TEXT];
    u_char                      fix[NGX_QUEUES_REDIS_SURVEY_TEXT];
    ngx_str_t                   message;
    ngx_uint_t                  i, count;
    ngx_queues_check_t          finding;
    ngx_queues_stat_surveyed_t  results[NGX_QUEUES_STAT_NSURVEYED];

    count = ngx_queues_redis_survey_read(shard, results);
    finding = ngx_queues_checks[check];

    for (i = 0; i < count; i++) {
        if (check == NGX_QUEUES_CHECK_UNSAFE_REPLICA && results[i].failed) {
            finding.fix = ngx_queues_redis_survey_fix(fix, shard, &results[i]);

        } else if (check == NGX_QUEUES_CHECK_UNSAFE_REPLICA
                   || !results[i].cause[0])
        {
            continue;
        }

        message = ngx_queues_redis_survey_message(buf, check, &results[i]);

        visit(data, &finding, &shard->node->address, &message);
    }
}


ngx_int_t
ngx_queues_redis_survey_risk(ngx_queues_redis_shard_t *shard)
{
    ngx_uint_t                  i, count;
    ngx_queues_stat_surveyed_t  results[NGX_QUEUES_STAT_NSURVEYED];

    count = ngx_queues_redis_survey_read(shard, results);

    for (i = 0; i < count; i++) {
        if (results[i].failed) {
            return 1;
        }
    }

    return (count || !ngx_queues_redis_survey_enabled()) ? NGX_DECLINED : 0;
}
