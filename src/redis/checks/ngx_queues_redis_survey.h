
/*
 * A survey reads the settings of a shard's replicas, which apply after a
 * failover.  Its findings are unsafe_replica and replica_persistence.
 */

#ifndef _NGX_QUEUES_REDIS_SURVEY_H_INCLUDED_
#define _NGX_QUEUES_REDIS_SURVEY_H_INCLUDED_


#include "ngx_queues_redis_inspect.h"


/* In standalone mode, a person or a service does the failover. */
#define ngx_queues_redis_survey_enabled()                                     \
    (!ngx_queues_redis_mode_is(STANDALONE)                                    \
     && !ngx_queues_check_accepted(ngx_queues_redis_map.conf,                 \
                                   NGX_QUEUES_CHECK_UNSAFE_REPLICA))


#pragma GCC visibility push(hidden)

/* _survey.c */
ngx_int_t ngx_queues_redis_survey_open(ngx_queues_redis_shard_t *shard);
void ngx_queues_redis_survey_stop(ngx_queues_redis_shard_t *shard);

/* These start a survey unless one is running, and follow an inspection. */
void ngx_queues_redis_survey_start(ngx_queues_redis_shard_t *shard);
void ngx_queues_redis_survey_if_due(ngx_queues_redis_shard_t *shard);

/* Whether a diagnostics request with this ticket still lacks its survey. */
ngx_uint_t ngx_queues_redis_survey_awaited(ngx_queues_redis_shard_t *shard,
    ngx_uint_t ticket);

/* _survey_results.c: replaces the shard's results, and logs the new findings */
void ngx_queues_redis_survey_publish(ngx_queues_redis_shard_t *shard,
    ngx_queues_stat_surveyed_t *results, ngx_uint_t count);

/* Visits the shard's findings of one check, a finding per replica. */
void ngx_queues_redis_survey_visit(ngx_queues_redis_shard_t *shard,
    ngx_queues_check_e check, ngx_queues_redis_finding_pt visit, void *data);

/* 1 if a replica is unsafe, NGX_DECLINED if one is unknown, and otherwise 0. */
ngx_int_t ngx_queues_redis_survey_risk(ngx_queues_redis_shard_t *shard);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_SURVEY_H_INCLUDED_ */
