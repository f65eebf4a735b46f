
/*
 * A survey asks the primary for its replicas, and reads each one over a short
 * connection.  The first worker starts one every minute, and when the replicas
 * change.  Any worker starts one for a diagnostics request.
 */

#include "ngx_queues_redis_survey.h"
#include "../durability/ngx_queues_redis_fence.h"
#include "../durability/ngx_queues_redis_listing.h"
#include "../ngx_queues_redis_discovery.h"
#include "../ngx_queues_redis_text.h"


#define NGX_QUEUES_REDIS_SURVEY_INTERVAL  60000     /* ms */

/* ms; it doubles, up to the interval, while a replica is not ready */
#define NGX_QUEUES_REDIS_SURVEY_RETRY     2000

/* one more result can be about the list of replicas */
#define NGX_QUEUES_REDIS_SURVEY_RESULTS   (NGX_QUEUES_REDIS_MAX_REPLICAS + 1)

/* the replicas of a foreign Redis are to keep their settings too */
#define ngx_queues_redis_survey_applies(shard)                                \
    (ngx_queues_redis_survey_enabled() && !(shard)->inspect->safety.foreign)


struct ngx_queues_redis_survey_s {
    ngx_queues_redis_shard_t    *shard;

    /* of the survey in progress; a link's data is its result */
    ngx_pool_t                  *pool;      /* NULL: there is none */
    ngx_queues_stat_surveyed_t  *results;
    ngx_uint_t                   nresults;
    ngx_queues_redis_link_t     *links[NGX_QUEUES_REDIS_MAX_REPLICAS];
    ngx_uint_t                   nlinks;
    ngx_uint_t                   pending;
    ngx_uint_t                   is_early;  /* a replica was not ready */
    ngx_event_t                  finish;    /* posted */

    /* tickets of the current and the last finished survey */
    ngx_uint_t                   running;
    ngx_uint_t                   responded;

    ngx_msec_t                   started;
    ngx_msec_t                   pause;     /* 0: a survey is due */
    ngx_msec_t                   retry;
    uint32_t                     replicas;  /* a checksum of those in sync */
};


static void ngx_queues_redis_survey_listed(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_survey_ready(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_survey_info(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_survey_sync(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_survey_rewrite(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_survey_lost(ngx_queues_redis_link_t *l,
    ngx_queue_t *sent, ngx_queue_t *unsent);
static void ngx_queues_redis_survey_finish(ngx_event_t *ev);


static const ngx_queues_redis_role_t  ngx_queues_redis_survey_role = {
    ngx_string("checks"),
    ngx_string("ngx_queues-checks"),
    NGX_QUEUES_STAT_LINK_DISCOVERY,
    0,
    ngx_queues_redis_survey_ready,
    ngx_queues_redis_discovery_reply,
    ngx_queues_redis_survey_lost
};


ngx_int_t
ngx_queues_redis_survey_open(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_survey_t  *survey;

    survey = ngx_pcalloc(shard->pool, sizeof(ngx_queues_redis_survey_t));
    if (survey == NULL) {
        return NGX_ERROR;
    }

    survey->shard = shard;
    survey->retry = NGX_QUEUES_REDIS_SURVEY_RETRY;

    ngx_queues_net_event_init(&survey->finish, ngx_queues_redis_survey_finish,
                              survey, ngx_cycle->log);

    shard->inspect->survey = survey;

    return NGX_OK;
}


void
ngx_queues_redis_survey_stop(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_survey_t *survey = shard->inspect->survey;

    while (survey->nlinks) {
        ngx_queues_redis_link_destroy(survey->links[--survey->nlinks]);
    }

    ngx_queues_net_event_cancel(&survey->finish);

    if (survey->pool) {
        ngx_destroy_pool(survey->pool);
        survey->pool = NULL;
    }

    survey->pause = 0;
}


ngx_uint_t
ngx_queues_redis_survey_awaited(ngx_queues_redis_shard_t *shard,
    ngx_uint_t ticket)
{
    return ngx_queues_redis_survey_applies(shard)
           && shard->inspect->survey->responded < ticket;
}


static uint32_t
ngx_queues_redis_survey_checksum(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_replicas_t *replicas = &shard->fence->verdict.replicas;

    uint32_t    sum;
    ngx_uint_t  i;

    sum = 0;

    for (i = 0; i < replicas->nelts; i++) {
        sum += replicas->elts[i].in_service ? replicas->elts[i].address : 0;
    }

    return sum;
}


void
ngx_queues_redis_survey_if_due(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_survey_t *survey = shard->inspect->survey;

    if (ngx_worker == 0 && !ngx_exiting
        && ngx_queues_redis_survey_applies(shard)
        && (ngx_current_msec - survey->started >= survey->pause
            || ngx_queues_redis_survey_checksum(shard) != survey->replicas))
    {
        ngx_queues_redis_survey_start(shard);
    }
}


static void
ngx_queues_redis_survey_unknown(ngx_queues_stat_surveyed_t *result,
    const char *cause)
{
    *ngx_snprintf(result->cause, sizeof(result->cause) - 1, "%s", cause) = '\0';
}


void
ngx_queues_redis_survey_start(ngx_queues_redis_shard_t *shard)
{
    ngx_queues_redis_survey_t *survey = shard->inspect->survey;

    uint32_t  replicas;

    /* Sentinel takes its addresses from INFO, but a cluster has its own */

    static ngx_str_t  queries[][2] = {
        { ngx_string("INFO"), ngx_string("replication") },
        { ngx_string("CLUSTER"), ngx_string("SLOTS") }
    };

    if (survey->pool) {
        return;
    }

    survey->pool = ngx_create_pool(1024, ngx_cycle->log);
    if (survey->pool == NULL) {
        return;
    }

    survey->results = ngx_pcalloc(survey->pool, NGX_QUEUES_REDIS_SURVEY_RESULTS
                                         * sizeof(ngx_queues_stat_surveyed_t));
    if (survey->results == NULL) {
        ngx_queues_redis_survey_stop(shard);
        return;
    }

    replicas = ngx_queues_redis_survey_checksum(shard);

    if (replicas != survey->replicas) {
        survey->replicas = replicas;
        survey->retry = NGX_QUEUES_REDIS_SURVEY_RETRY;
    }

    survey->nresults = 0;
    survey->is_early = 0;
    survey->running = shard->inspect->responded;
    survey->started = ngx_current_msec;

    /* a denied command would add to the ACL log */

    if (shard->inspect->failed & ngx_queues_check_bit(NGX_QUEUES_CHECK_NO_INFO))
    {
        ngx_queues_redis_survey_unknown(&survey->results[survey->nresults++],
                                        "Redis denies INFO");
        ngx_post_event(&survey->finish, &ngx_posted_events);

    } else if (ngx_queues_redis_link_query(shard->commands.link,
                                    queries[ngx_queues_redis_mode_is(CLUSTER)],
                                    2, ngx_queues_redis_survey_listed)
               != NGX_OK)
    {
        ngx_queues_redis_survey_stop(shard);
    }
}


static void
ngx_queues_redis_survey_connect(ngx_queues_redis_survey_t *survey,
    ngx_str_t *host, int64_t port)
{
    ngx_queues_conf_node_t       *node;
    ngx_queues_redis_link_t      *l, *primary;
    ngx_queues_stat_surveyed_t   *result;
    ngx_queues_redis_endpoint_t   endpoint;

    if (survey->nresults == NGX_QUEUES_REDIS_MAX_REPLICAS) {
        return;
    }

    primary = survey->shard->commands.link;
    result = &survey->results[survey->nresults++];

    if (ngx_queues_redis_discovery_endpoint(primary, host, port, &endpoint)
        != NGX_OK)
    {
        ngx_queues_redis_survey_unknown(result, "its address is not valid");
        return;
    }

    node = ngx_queues_redis_node_create(survey->pool, primary->conf,
                                        &endpoint.host, endpoint.port);

    l = node ? ngx_queues_redis_link_create(primary->conf, node,
                                            &ngx_queues_redis_survey_role)
             : NULL;

    if (l == NULL) {
        ngx_queues_redis_survey_unknown(result, "the node is out of memory");
        return;
    }

    (void) ngx_snprintf(result->address, sizeof(result->address) - 1, "%V",
                        &node->address);

    /* one attempt, whose failure is a finding instead of a line in the log */

    l->stopped = 1;
    ngx_queues_redis_link_make_optional(l);

    l->shard = survey->shard;
    l->data = result;

    survey->links[survey->nlinks++] = l;
    survey->pending++;

    ngx_queues_redis_link_start(l);
}


/* A range is the first slot, the last slot, the primary and its replicas. */

static void
ngx_queues_redis_survey_cluster(ngx_queues_redis_survey_t *survey,
    ngx_queues_redis_reply_t *ranges)
{
    ngx_queues_redis_shard_t *shard = survey->shard;

    ngx_uint_t                 i, n;
    ngx_queues_redis_reply_t  *range;

    for (i = 0; i < ranges->nelts; i++) {
        range = &ranges->elts[i];

        if (range->nelts < 3
            || (uint64_t) range->elts[0].integer >= NGX_QUEUES_REDIS_SLOTS
            || ngx_queues_redis_owner(range->elts[0].integer) != shard)
        {
            continue;
        }

        for (n = 3; n < range->nelts && range->elts[n].nelts >= 2; n++) {
            ngx_queues_redis_survey_connect(survey, &range->elts[n].elts[0].str,
                                            range->elts[n].elts[1].integer);
        }

        break;
    }

    /* the map omits a replica until the cluster has heard of its offset */

    if (survey->nresults
        < ngx_queues_redis_replicas_census(&shard->fence->verdict.replicas)
              .following)
    {
        ngx_queues_redis_survey_unknown(&survey->results[survey->nresults++],
                                        "CLUSTER SLOTS does not list it");
        survey->is_early = 1;
    }
}


static void
ngx_queues_redis_survey_release(ngx_queues_redis_survey_t *survey)
{
    if (--survey->pending == 0) {
        ngx_post_event(&survey->finish, &ngx_posted_events);
    }
}


static void
ngx_queues_redis_survey_listed(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_uint_t                   i;
    ngx_queues_redis_survey_t   *survey;
    ngx_queues_redis_listing_t   listing;

    if (reply == NULL) {
        return;
    }

    survey = l->shard->inspect->survey;
    survey->pending = 1;

    if (reply->type == NGX_QUEUES_REDIS_ARRAY) {
        ngx_queues_redis_survey_cluster(survey, reply);

    } else if (reply->type == NGX_QUEUES_REDIS_STRING
               && ngx_queues_redis_listing_from_info(&reply->str, &listing)
                  == NGX_OK)
    {
        for (i = 0; i < listing.nelts; i++) {
            if (!listing.elts[i].silent) {
                ngx_queues_redis_survey_connect(survey, &listing.elts[i].host,
                                                (int64_t) listing.elts[i].port);
            }
        }

    } else {
        ngx_queues_redis_survey_unknown(&survey->results[survey->nresults++],
                                        "the primary does not list it");
        survey->is_early = 1;
    }

    ngx_queues_redis_survey_release(survey);
}


static void
ngx_queues_redis_survey_ask(ngx_queues_redis_link_t *l, ngx_str_t *args,
    ngx_uint_t nargs, ngx_queues_redis_done_pt done)
{
    if (ngx_queues_redis_discovery_query(l, args, nargs, done) != NGX_OK) {
        ngx_queues_redis_link_drop(l, "the node is out of memory");
    }
}


static void
ngx_queues_redis_survey_ready(ngx_queues_redis_link_t *l)
{
    static ngx_str_t  args[] = {
        ngx_string("INFO"), ngx_string("memory"), ngx_string("persistence"),
        ngx_string("replication")
    };

    /* each query has a time limit, and a PING would confuse the replies */

    ngx_del_timer(&l->alive);

    ngx_queues_redis_survey_ask(l, args, 4, ngx_queues_redis_survey_info);
}


static void
ngx_queues_redis_survey_set(ngx_queues_redis_link_t *l,
    ngx_queues_check_e check, ngx_uint_t failed)
{
    ngx_queues_stat_surveyed_t *result = l->data;

    if (failed && !ngx_queues_check_accepted(l->conf, check)) {
        result->failed |= ngx_queues_check_bit(check);
    }
}


static void
ngx_queues_redis_survey_info(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    off_t                        aof;
    ngx_str_t                   *info, status;
    ngx_queues_redis_inspect_t  *inspect;

    static ngx_str_t  args[] = {
        ngx_string("CONFIG"), ngx_string("GET"), ngx_string("appendfsync")
    };

    inspect = l->shard->inspect;
    info = &reply->str;

    status = ngx_queues_redis_text_field(info, "\nmaster_link_status:", CR);

    if (status.len == 0) {
        ngx_queues_redis_link_drop(l, reply->type == NGX_QUEUES_REDIS_ERROR
                                      ? "it denies INFO"
                                      : "that server is not a replica");
        return;
    }

    /* while it loads a copy, a correct replica reports aof_enabled:0 */

    if (!ngx_queues_text_is(&status, "up")) {
        inspect->survey->is_early = 1;
        ngx_queues_redis_link_leave(l);
        return;
    }

    /* a cluster ignores the priority */

    if (ngx_queues_redis_mode_is(SENTINEL)
        && ngx_queues_redis_text_number(info, "\nslave_priority:", CR) == 0)
    {
        ngx_queues_redis_link_leave(l);
        return;
    }

    aof = ngx_queues_redis_text_number(info, "\naof_enabled:", CR);

    ngx_queues_redis_survey_set(l, NGX_QUEUES_CHECK_NO_AOF, aof == 0);
    ngx_queues_redis_survey_set(l, NGX_QUEUES_CHECK_EVICTION,
                                ngx_queues_redis_risks_evicts_queues(info));

    if (aof == NGX_ERROR) {
        ngx_queues_redis_link_drop(l, "its INFO lacks aof_enabled");
        return;
    }

    /* if the primary hides CONFIG, not_checked already names this check */

    if (aof == 0
        || ((inspect->unknown | l->conf->accepted)
            & ngx_queues_check_bit(NGX_QUEUES_CHECK_APPENDFSYNC)))
    {
        ngx_queues_redis_link_leave(l);
        return;
    }

    ngx_queues_redis_survey_ask(l, args, 3, ngx_queues_redis_survey_sync);
}


static void
ngx_queues_redis_survey_sync(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    static ngx_str_t  args[] = {
        ngx_string("CONFIG"), ngx_string("GET"),
        ngx_string("no-appendfsync-on-rewrite")
    };

    if (reply->nelts != 2) {
        ngx_queues_redis_link_drop(l, "it denies CONFIG GET appendfsync");
        return;
    }

    ngx_queues_redis_survey_set(l, NGX_QUEUES_CHECK_APPENDFSYNC,
                            !ngx_queues_text_is(&reply->elts[1].str, "always"));

    ngx_queues_redis_survey_ask(l, args, 3, ngx_queues_redis_survey_rewrite);
}


static void
ngx_queues_redis_survey_rewrite(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    ngx_queues_redis_survey_set(l, NGX_QUEUES_CHECK_APPENDFSYNC,
                            reply->nelts == 2
                            && ngx_queues_text_is(&reply->elts[1].str, "yes"));

    ngx_queues_redis_link_leave(l);
}


static void
ngx_queues_redis_survey_lost(ngx_queues_redis_link_t *l, ngx_queue_t *sent,
    ngx_queue_t *unsent)
{
    ngx_queues_redis_survey_t *survey = l->shard->inspect->survey;

    ngx_queues_redis_link_discard(l, sent, unsent);

    if (l->failed) {
        ngx_queues_redis_survey_unknown(l->data, (char *) l->cause);
    }

    ngx_queues_redis_survey_release(survey);
}


static void
ngx_queues_redis_survey_finish(ngx_event_t *ev)
{
    ngx_queues_redis_survey_t *survey = ev->data;

    ngx_queues_redis_survey_publish(survey->shard, survey->results,
                                    survey->nresults);
    ngx_queues_redis_survey_stop(survey->shard);

    survey->responded = survey->running;
    survey->pause = NGX_QUEUES_REDIS_SURVEY_INTERVAL;

    if (survey->is_early) {
        survey->pause = survey->retry;
        survey->retry = ngx_min(2 * survey->retry,
                                NGX_QUEUES_REDIS_SURVEY_INTERVAL);
    }
}
